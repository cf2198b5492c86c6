//! The authorization code flow of OpenID Connect, with PKCE (RFC 7636) and a client secret.
//!
//! A login has two steps: [`Client::begin`] builds the URL to which the browser is sent, and [`Client::redeem`] exchanges
//! the authorization code with which the browser returns. The browser keeps all state between the steps, so they may
//! run on different nodes. Nothing is cached: each step fetches the provider's discovery document and signing keys.

use std::error::Error;
use std::io;
use std::pin::Pin;
use std::time::Duration;

use data_encoding::BASE64URL_NOPAD;
use openidconnect::core::{
    CoreAuthPrompt, CoreAuthenticationFlow, CoreClient, CoreErrorResponseType, CoreGenderClaim, CoreProviderMetadata,
    CoreTokenResponse,
};
use openidconnect::{
    AccessToken, AdditionalClaims, AsyncHttpClient, AuthorizationCode, ClaimsVerificationError, ClientId, ClientSecret,
    ConfigurationError, CsrfToken, DiscoveryError, EndpointMaybeSet, EndpointNotSet, EndpointSet, HttpRequest,
    HttpResponse, IssuerUrl, Nonce, OAuth2TokenResponse as _, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl,
    RequestTokenError, Scope, SubjectIdentifier, TokenResponse as _, UserInfoClaims, UserInfoError, url,
};
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::Identity;

/// The future that [`Client::send`] returns for an HTTP request.
pub type Response = Pin<Box<dyn Future<Output = io::Result<HttpResponse>> + Send>>;

/// Maximum length, in bytes, of the authorization URL to which a browser is sent.
const URL_BYTES_MAX: usize = 2048;

/// The PKCE code verifier for requests that only test the settings. RFC 7636 requires at least 43 characters.
const TEST_VERIFIER: &str = "testtesttesttesttesttesttesttesttesttesttest";

/// The `max_age` of an ordinary login. It lets the provider accept any session that it has, but obliges it to say in
/// `auth_time` when that session began (OpenID Connect Core, section 3.1.2.1).
const ANY_AGE: Duration = Duration::from_hours(10 * 365 * 24);

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// A client of the `openidconnect` crate, with the endpoints and keys from the provider's discovery document.
type DiscoveredClient =
    CoreClient<EndpointSet, EndpointNotSet, EndpointNotSet, EndpointNotSet, EndpointMaybeSet, EndpointMaybeSet>;

/// The provider's statements about a person, such as `email` or `groups`, by name.
type Claims = Map<String, Value>;

/// Reasons why a request to the OpenID Connect provider failed.
#[derive(Debug, thiserror::Error)]
pub enum ProviderError {
    /// The configured issuer is not a URL.
    #[error("--issuer must begin with https://")]
    InvalidIssuer,
    /// The provider's discovery document or signing keys could not be fetched, or are invalid.
    #[error("{}; check --issuer", with_cause(.0))]
    Discovery(DiscoveryError<io::Error>),
    /// The redirect URI that the caller passed is not a URL.
    #[error(transparent)]
    InvalidRedirectUri(url::ParseError),
    /// The authorization URL does not use HTTPS, or is longer than [`URL_BYTES_MAX`].
    #[error("the authorization endpoint is not a valid HTTPS URL")]
    InvalidAuthorizationUrl,
    /// The discovery document names no token endpoint.
    #[error("{}", with_cause(.0))]
    NoTokenEndpoint(ConfigurationError),
    /// The HTTP request to the token endpoint failed.
    #[error(transparent)]
    TokenRequest(io::Error),
    /// The token endpoint answered with an error other than `invalid_grant` (RFC 6749, section 5.2).
    #[error("the provider has answered {0}; check --client-id and --secret-file")]
    TokenRefused(CoreErrorResponseType),
    /// The reply of the token endpoint could not be parsed.
    #[error("the token endpoint has sent a malformed reply")]
    MalformedTokenReply,
    /// The reply of the token endpoint contains no ID token.
    #[error("the provider has sent no ID token")]
    NoIdToken,
    /// The ID token has expired, or has a wrong signature, issuer, audience or nonce.
    #[error("{}", with_cause(.0))]
    InvalidIdToken(ClaimsVerificationError),
    /// The ID token's `azp` (authorized party) claim names a different client.
    #[error("the ID token is for another client")]
    WrongAuthorizedParty,
    /// The ID token's `sub` claim is empty.
    #[error("the ID token has no subject")]
    EmptySubject,
    /// The request to the UserInfo endpoint failed, or its reply describes a different person than the ID token.
    #[error("{}", with_cause(.0))]
    UserInfo(UserInfoError<io::Error>),
}

/// Formats an error followed by its direct cause. Messages of `openidconnect`, such as "Request failed", say too little
/// without the cause.
fn with_cause(error: &dyn Error) -> String {
    match error.source() {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    }
}

/// Settings of an OpenID Connect provider. They are stored in a cluster record, so the order of the fields must not
/// change.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Provider {
    /// The provider's name on the login page, as in "Log in with NAME".
    pub name: String,
    /// The provider's URL, which must equal the `iss` claim of its ID tokens.
    pub issuer: String,
    /// The client id under which this cluster is registered at the provider.
    pub client_id: String,
    /// Scopes to request in addition to `openid`, `profile` and `email`.
    pub scopes: Vec<String>,
    /// Conditions that a person must all meet to log in. If the list is empty, everybody with an account at the provider
    /// may log in.
    pub required: Vec<RequiredClaim>,
    /// Number of days after which a device has to log in again. The value 0 means that logins never expire.
    pub days: u16,
}

impl Provider {
    /// Returns the [`Identity::subject`] of the person whose ID tokens have the claim `sub`. It is a SHA-256 digest that
    /// includes the issuer, because `sub` is unique only within one issuer.
    pub fn subject(&self, sub: &str) -> Vec<u8> {
        digest(&SHA256, format!("{} {sub}", self.issuer).as_bytes()).as_ref().to_vec()
    }

    /// How long a device stays logged in, in milliseconds, or `None` if logins never expire.
    pub fn lifetime_ms(&self) -> Option<u64> {
        match self.days {
            0 => None,
            days => Some(u64::from(days) * DAY_MS),
        }
    }
}

/// A condition for logging in: the claim `name` must equal `value`, or be an array that contains `value`.
///
/// It is serialized as the pair `(name, value)`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(from = "(String, String)", into = "(String, String)")]
pub struct RequiredClaim {
    /// Name of the claim, such as `groups`.
    pub name: String,
    /// The required value. To compare it with a claim that is not a string, such as `true`, it is parsed as JSON.
    pub value: String,
}

impl RequiredClaim {
    fn is_met_by(&self, claims: &Claims) -> bool {
        // Many providers let people enter any email address, so an address counts only if the provider has verified it.
        if self.name == "email" && claims.get("email_verified") != Some(&Value::Bool(true)) {
            return false;
        }

        match claims.get(&self.name) {
            Some(Value::Array(values)) => values.iter().any(|value| self.accepts(value)),
            Some(value) => self.accepts(value),
            None => false,
        }
    }

    fn accepts(&self, actual: &Value) -> bool {
        match actual {
            Value::String(actual) => *actual == self.value,
            _ => self.value.parse::<Value>().is_ok_and(|required| required == *actual),
        }
    }
}

impl From<(String, String)> for RequiredClaim {
    fn from((name, value): (String, String)) -> RequiredClaim {
        RequiredClaim { name, value }
    }
}

impl From<RequiredClaim> for (String, String) {
    fn from(claim: RequiredClaim) -> (String, String) {
        (claim.name, claim.value)
    }
}

/// When the provider should ask a person for their credentials.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Prompt {
    /// The provider may skip its login page if the browser already has a session there.
    IfNeeded,
    /// The provider is asked to show its login page even if the browser has a session there (`prompt=login` and
    /// `max_age=0`). The browser can remove both parameters, so only the `auth_time` in the ID token proves anything.
    Always,
}

/// The result of exchanging an authorization code at the provider.
#[derive(Debug)]
pub enum Redeemed {
    /// The provider has authenticated this person, and they meet all conditions in [`Provider::required`].
    Admitted {
        /// The person.
        identity: Identity,
        /// When they last entered their credentials at the provider, in milliseconds since 1970. It is the claim
        /// `auth_time` of the ID token, and `None` if the token lacks it.
        authenticated_ms: Option<u64>,
    },
    /// The provider has authenticated a person who does not meet a condition in [`Provider::required`].
    ClaimNotMet {
        /// Name of the first claim that lacks its required value.
        claim: String,
    },
    /// The authorization code is wrong, already used or expired.
    InvalidCode,
}

/// A client for one OpenID Connect provider.
#[expect(missing_debug_implementations, reason = "it holds a secret")]
pub struct Client {
    /// The provider to ask, and the conditions for logging in.
    pub provider: Provider,
    /// The client secret with which this cluster authenticates itself to the provider.
    pub secret: String,
    /// Sends an HTTPS request. The function must not follow redirects, and must limit the time and size of the response.
    pub send: Box<dyn Fn(HttpRequest) -> Response + Send + Sync>,
}

/// The claims in a UserInfo reply that OpenID Connect does not standardize, such as `groups`.
#[derive(Debug, Serialize, Deserialize)]
struct NonStandardClaims(Claims);

impl AdditionalClaims for NonStandardClaims {}

impl AsyncHttpClient<'_> for Client {
    type Error = io::Error;
    type Future = Response;

    fn call(&self, request: HttpRequest) -> Response {
        match request.uri().scheme_str() {
            Some("https") => (self.send)(request),
            _ => Box::pin(async { Err(io::Error::other("every endpoint must use HTTPS")) }),
        }
    }
}

impl Client {
    /// Starts a login, and returns the URL of the provider's login page.
    ///
    /// After the login, the provider sends the browser to `redirect_uri`, with an authorization code and the unchanged
    /// `state`. `verifier` is the PKCE code verifier: 43 to 128 random characters, which [`Client::redeem`] needs again.
    ///
    /// # Errors
    /// Discovery fails, or the resulting URL does not use HTTPS or is too long.
    pub async fn begin(
        &self,
        redirect_uri: &str,
        state: String,
        verifier: &str,
        prompt: Prompt,
    ) -> Result<String, ProviderError> {
        let client = self.discover(redirect_uri).await?;

        let nonce = nonce_from(verifier);
        let challenge = PkceCodeChallenge::from_code_verifier_sha256(&PkceCodeVerifier::new(verifier.into()));
        let mut request = client
            .authorize_url(CoreAuthenticationFlow::AuthorizationCode, || CsrfToken::new(state), || nonce)
            .set_pkce_challenge(challenge)
            .add_scope(Scope::new("profile".into()))
            .add_scope(Scope::new("email".into()))
            .add_scopes(self.provider.scopes.iter().cloned().map(Scope::new));
        request = match prompt {
            Prompt::IfNeeded => request.set_max_age(ANY_AGE),
            Prompt::Always => request.set_max_age(Duration::ZERO).add_prompt(CoreAuthPrompt::Login),
        };

        let (url, _state, _nonce) = request.url();
        if url.scheme() != "https" || url.as_str().len() > URL_BYTES_MAX {
            return Err(ProviderError::InvalidAuthorizationUrl);
        }
        Ok(url.into())
    }

    /// Finishes a login: exchanges the authorization `code` for an ID token, verifies the token (OpenID Connect Core,
    /// section 3.1.3.7), and checks the required claims. `redirect_uri` and `verifier` must be the values that were passed
    /// to [`Client::begin`].
    ///
    /// # Errors
    /// The provider does not answer, refuses the client id or secret, or sends an invalid token.
    pub async fn redeem(&self, redirect_uri: &str, code: &str, verifier: &str) -> Result<Redeemed, ProviderError> {
        let client = self.discover(redirect_uri).await?;
        let Some(tokens) = self.exchange_code(&client, code, verifier).await? else {
            return Ok(Redeemed::InvalidCode);
        };

        let id_token = tokens.id_token().ok_or(ProviderError::NoIdToken)?;
        let verified = id_token
            .claims(&client.id_token_verifier(), &nonce_from(verifier))
            .map_err(ProviderError::InvalidIdToken)?;
        if verified.authorized_party().is_some_and(|party| **party != self.provider.client_id) {
            return Err(ProviderError::WrongAuthorizedParty);
        }
        let sub = verified.subject();
        if sub.is_empty() {
            return Err(ProviderError::EmptySubject);
        }

        let mut claims = decode_claims(&id_token.to_string()).unwrap_or_default();
        if self.needs_user_info(&claims) {
            // If a claim is in both places, the value in the signed ID token takes precedence.
            for (name, value) in self.fetch_user_info(&client, tokens.access_token(), sub).await? {
                claims.entry(name).or_insert(value);
            }
        }

        if let Some(unmet) = self.provider.required.iter().find(|required| !required.is_met_by(&claims)) {
            return Ok(Redeemed::ClaimNotMet { claim: unmet.name.clone() });
        }
        let authenticated_ms = verified.auth_time().and_then(|time| u64::try_from(time.timestamp_millis()).ok());
        Ok(Redeemed::Admitted { identity: self.identity_from(sub, &claims), authenticated_ms })
    }

    /// Tests that the provider's discovery document can be fetched, and that it names a usable authorization endpoint.
    ///
    /// # Errors
    /// The same as for [`Client::begin`].
    pub async fn check_discovery(&self, redirect_uri: &str) -> Result<(), ProviderError> {
        self.begin(redirect_uri, String::new(), TEST_VERIFIER, Prompt::IfNeeded).await?;
        Ok(())
    }

    /// Tests the client id and secret by redeeming a made-up authorization code. A provider authenticates the client
    /// before it looks at the code, so the answer "invalid code" shows that the id and the secret are right.
    ///
    /// # Errors
    /// The same as for [`Client::redeem`].
    pub async fn check_credentials(&self, redirect_uri: &str) -> Result<(), ProviderError> {
        self.redeem(redirect_uri, "test", TEST_VERIFIER).await?;
        Ok(())
    }

    /// Fetches the provider's endpoints and signing keys (OpenID Connect Discovery, section 4).
    async fn discover(&self, redirect_uri: &str) -> Result<DiscoveredClient, ProviderError> {
        let issuer = IssuerUrl::new(self.provider.issuer.clone()).map_err(|_| ProviderError::InvalidIssuer)?;
        let metadata = CoreProviderMetadata::discover_async(issuer, self).await.map_err(ProviderError::Discovery)?;

        let client_id = ClientId::new(self.provider.client_id.clone());
        let secret = ClientSecret::new(self.secret.clone());
        let redirect_uri = RedirectUrl::new(redirect_uri.into()).map_err(ProviderError::InvalidRedirectUri)?;
        Ok(CoreClient::from_provider_metadata(metadata, client_id, Some(secret)).set_redirect_uri(redirect_uri))
    }

    /// Sends an authorization code to the token endpoint. Returns `None` if the provider rejects the code as invalid.
    async fn exchange_code(
        &self,
        client: &DiscoveredClient,
        code: &str,
        verifier: &str,
    ) -> Result<Option<CoreTokenResponse>, ProviderError> {
        let request = client
            .exchange_code(AuthorizationCode::new(code.into()))
            .map_err(ProviderError::NoTokenEndpoint)?
            .set_pkce_verifier(PkceCodeVerifier::new(verifier.into()));

        match request.request_async(self).await {
            Ok(tokens) => Ok(Some(tokens)),
            Err(RequestTokenError::ServerResponse(refusal)) => match refusal.error() {
                CoreErrorResponseType::InvalidGrant => Ok(None),
                other => Err(ProviderError::TokenRefused(other.clone())),
            },
            Err(RequestTokenError::Request(error)) => Err(ProviderError::TokenRequest(error)),
            Err(RequestTokenError::Parse(..) | RequestTokenError::Other(_)) => Err(ProviderError::MalformedTokenReply),
        }
    }

    /// Whether the ID token lacks the person's name or a required claim, so that the UserInfo endpoint must be asked.
    fn needs_user_info(&self, id_token_claims: &Claims) -> bool {
        !id_token_claims.contains_key("name")
            || self.provider.required.iter().any(|required| !id_token_claims.contains_key(&required.name))
    }

    /// Fetches the claims about the person `sub` from the UserInfo endpoint. The result is empty if the provider has no
    /// such endpoint.
    async fn fetch_user_info(
        &self,
        client: &DiscoveredClient,
        access_token: &AccessToken,
        sub: &SubjectIdentifier,
    ) -> Result<Claims, ProviderError> {
        let Ok(request) = client.user_info(access_token.clone(), Some(sub.clone())) else {
            return Ok(Claims::new());
        };
        let user_info: UserInfoClaims<NonStandardClaims, CoreGenderClaim> =
            request.request_async(self).await.map_err(ProviderError::UserInfo)?;

        match serde_json::json!(user_info) {
            Value::Object(claims) => Ok(claims),
            _ => Ok(Claims::new()),
        }
    }

    fn identity_from(&self, sub: &str, claims: &Claims) -> Identity {
        let text = |name| claims.get(name).and_then(Value::as_str);
        let login_name = text("preferred_username").or(text("email")).unwrap_or_default();
        let username = login_name.split_once('@').map_or(login_name, |(local_part, _domain)| local_part);

        Identity {
            subject: self.provider.subject(sub),
            login: login_name.into(),
            username: username.into(),
            nickname: text("name").unwrap_or_default().into(),
        }
    }
}

/// Derives the OpenID Connect nonce from the PKCE code verifier, so that the browser has only one secret to keep. The
/// PKCE challenge is also a SHA-256 digest of the verifier; the prefix "nonce " makes the two digests differ.
fn nonce_from(verifier: &str) -> Nonce {
    let hash = digest(&SHA256, format!("nonce {verifier}").as_bytes());
    Nonce::new(BASE64URL_NOPAD.encode(hash.as_ref()))
}

/// Decodes all claims of a JWT, including the non-standard ones. The caller must have verified the token's signature.
fn decode_claims(jwt: &str) -> Option<Claims> {
    let payload = jwt.split('.').nth(1)?;
    let json = BASE64URL_NOPAD.decode(payload.as_bytes()).ok()?;
    serde_json::from_slice(&json).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn required(name: &str, value: &str) -> RequiredClaim {
        RequiredClaim { name: name.into(), value: value.into() }
    }

    fn is_met(name: &str, value: &str, claims: Value) -> bool {
        required(name, value).is_met_by(claims.as_object().unwrap())
    }

    #[test]
    fn required_claim_must_equal_or_contain_the_value() {
        assert!(is_met("hd", "example.org", json!({ "hd": "example.org" })));
        assert!(is_met("groups", "chat", json!({ "groups": ["staff", "chat"] })));
        assert!(is_met("active", "true", json!({ "active": true })));
        assert!(!is_met("groups", "chat", json!({ "groups": "chatter" })));
        assert!(!is_met("groups", "chat", json!({})));
    }

    #[test]
    fn email_address_counts_only_if_it_is_verified() {
        let address = "ann@example.org";
        assert!(is_met("email", address, json!({ "email": address, "email_verified": true })));
        assert!(!is_met("email", address, json!({ "email": address, "email_verified": false })));
        assert!(!is_met("email", address, json!({ "email": address })));
    }

    #[test]
    fn required_claim_is_serialized_as_a_pair() {
        assert_eq!(json!(required("groups", "chat")), json!(["groups", "chat"]));
    }
}
