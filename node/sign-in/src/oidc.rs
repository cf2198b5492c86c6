//! The authorization code flow of OpenID Connect, with PKCE (RFC 7636) and a client secret.
//!
//! Nothing is kept between the steps, so each may run on another node. Each fetches the provider's current keys.

use std::error::Error;
use std::io;
use std::pin::Pin;

use data_encoding::BASE64URL_NOPAD;
use openidconnect::core::{CoreAuthPrompt, CoreAuthenticationFlow, CoreClient, CoreGenderClaim, CoreProviderMetadata};
use openidconnect::{
    AdditionalClaims, AsyncHttpClient, AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointMaybeSet,
    EndpointNotSet, EndpointSet, HttpRequest, HttpResponse, IssuerUrl, Nonce, OAuth2TokenResponse as _,
    PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, RequestTokenError, Scope, TokenResponse as _, UserInfoClaims,
};
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::Identity;

/// The response to an HTTP request that follows no redirect, and is bounded in time and size.
pub type Response = Pin<Box<dyn Future<Output = io::Result<HttpResponse>> + Send>>;

/// Bytes of the URL that a browser is sent to.
const URL_BYTES_MAX: usize = 2048;

type Discovered =
    CoreClient<EndpointSet, EndpointNotSet, EndpointNotSet, EndpointNotSet, EndpointMaybeSet, EndpointMaybeSet>;

/// Settings of a provider.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Provider {
    /// What users call it.
    pub name: String,
    /// The `iss` of its tokens.
    pub issuer: String,
    /// Our id there.
    pub client_id: String,
    /// Scopes besides `openid`, `profile` and `email`.
    pub scopes: Vec<String>,
    /// Claims, each with a value that it must have or contain. Without any, everybody may log in.
    pub required: Vec<(String, String)>,
    /// Days after which a device has to log in again; 0 for never.
    pub days: u16,
}

impl Provider {
    /// The [`Identity::subject`] of the person with this `sub`.
    pub fn subject(&self, sub: &str) -> Vec<u8> {
        digest(&SHA256, format!("{} {sub}", self.issuer).as_bytes()).as_ref().to_vec()
    }

    /// Milliseconds for which a login lasts; `None` for ever.
    pub fn lifetime_ms(&self) -> Option<u64> {
        (self.days != 0).then(|| u64::from(self.days) * 86_400_000)
    }

    /// The first required claim that does not hold.
    fn unmet(&self, claims: &Map<String, Value>) -> Option<String> {
        let holds = |name: &str, wanted: &str| {
            let values = claims
                .get(name)
                .map_or(&[][..], |claim| claim.as_array().map_or(std::slice::from_ref(claim), Vec::as_slice));
            // Many providers let people enter any address.
            (name != "email" || claims.get("email_verified") == Some(&Value::Bool(true)))
                && values.iter().any(|value| {
                    value == wanted
                        || (!value.is_string() && wanted.parse().is_ok_and(|wanted: Value| wanted == *value))
                })
        };
        self.required.iter().find(|(name, wanted)| !holds(name, wanted)).map(|(name, _)| name.clone())
    }
}

/// What a provider has made of an authorization code.
#[derive(Debug)]
pub enum Redeemed {
    /// This person has logged in.
    Person(Identity),
    /// Somebody has, who lacks the required value of this claim.
    Lacks(String),
    /// The code is wrong, used or expired.
    Invalid,
}

/// Access to a provider.
#[expect(missing_debug_implementations, reason = "it holds a secret")]
pub struct Client {
    /// Its settings.
    pub provider: Provider,
    /// The client secret.
    pub secret: String,
    /// Sends a request.
    pub send: Box<dyn Fn(HttpRequest) -> Response + Send + Sync>,
}

#[derive(Debug, Serialize, Deserialize)]
struct OtherClaims(Map<String, Value>);

impl AdditionalClaims for OtherClaims {}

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
    /// The URL at which a browser logs in, even if it has a session there when `is_forced`. The `verifier` has 43 to 128
    /// random characters.
    ///
    /// # Errors
    /// Discovery has failed.
    pub async fn begin(
        &self,
        redirect: &str,
        state: String,
        verifier: &str,
        is_forced: bool,
    ) -> Result<String, String> {
        let client = self.discover(redirect).await?;
        let nonce = nonce(verifier);
        let scopes = ["profile", "email"].map(String::from).into_iter().chain(self.provider.scopes.clone());
        let request = client
            .authorize_url(CoreAuthenticationFlow::AuthorizationCode, || CsrfToken::new(state), || nonce)
            .set_pkce_challenge(PkceCodeChallenge::from_code_verifier_sha256(&PkceCodeVerifier::new(verifier.into())))
            .add_scopes(scopes.map(Scope::new));
        let (url, ..) = if is_forced { request.add_prompt(CoreAuthPrompt::Login) } else { request }.url();
        if url.scheme() == "https" && url.as_str().len() <= URL_BYTES_MAX {
            Ok(url.into())
        } else {
            Err("the authorization endpoint is no valid HTTPS URL".into())
        }
    }

    /// Exchanges a code, and verifies the ID token (OpenID Connect Core, section 3.1.3.7).
    ///
    /// # Errors
    /// The provider does not answer, refuses this client, or has sent an invalid token.
    pub async fn redeem(&self, redirect: &str, code: &str, verifier: &str) -> Result<Redeemed, String> {
        let client = self.discover(redirect).await?;
        let request = client.exchange_code(AuthorizationCode::new(code.into())).map_err(causes)?;
        let tokens = match request.set_pkce_verifier(PkceCodeVerifier::new(verifier.into())).request_async(self).await {
            Ok(tokens) => tokens,
            Err(RequestTokenError::ServerResponse(refusal)) => {
                return match refusal.error().as_ref() {
                    "invalid_grant" => Ok(Redeemed::Invalid),
                    other => Err(format!("the provider has answered {other}; check --client-id and --secret-file")),
                };
            }
            Err(RequestTokenError::Request(error)) => return Err(error.to_string()),
            Err(_) => return Err("the token endpoint has sent a malformed reply".into()),
        };
        let token = tokens.id_token().ok_or("the provider has sent no ID token")?;
        let verified = token.claims(&client.id_token_verifier(), &nonce(verifier)).map_err(causes)?;
        if verified.authorized_party().is_some_and(|party| **party != self.provider.client_id)
            || verified.subject().is_empty()
        {
            return Err("the ID token is for another client, or has no subject".into());
        }
        let mut claims = payload(&token.to_string()).unwrap_or_default();
        let mut wanted = self.provider.required.iter().map(|(name, _)| &**name).chain(["name"]);
        if wanted.any(|name| !claims.contains_key(name))
            && let Ok(request) = client.user_info(tokens.access_token().clone(), Some(verified.subject().clone()))
        {
            let more: UserInfoClaims<OtherClaims, CoreGenderClaim> =
                request.request_async(self).await.map_err(causes)?;
            claims = serde_json::json!(more).as_object().cloned().into_iter().flatten().chain(claims).collect();
        }
        let text = |name| claims.get(name).and_then(Value::as_str);
        let identity = Identity {
            subject: self.provider.subject(verified.subject()),
            username: text("preferred_username").or(text("email")).unwrap_or_default().split('@').take(1).collect(),
            nickname: text("name").unwrap_or_default().into(),
        };
        Ok(self.provider.unmet(&claims).map_or(Redeemed::Person(identity), Redeemed::Lacks))
    }

    /// Sends a made-up code. A provider authenticates the client before it looks at that.
    ///
    /// # Errors
    /// As for [`Client::redeem`].
    pub async fn check(&self, redirect: &str) -> Result<(), String> {
        self.redeem(redirect, "test", &"test".repeat(11)).await.map(drop)
    }

    async fn discover(&self, redirect: &str) -> Result<Discovered, String> {
        let issuer = IssuerUrl::new(self.provider.issuer.clone()).map_err(|_| "--issuer must begin with https://")?;
        let metadata = CoreProviderMetadata::discover_async(issuer, self)
            .await
            .map_err(|error| format!("{}; check --issuer", causes(error)))?;
        let id = ClientId::new(self.provider.client_id.clone());
        let secret = ClientSecret::new(self.secret.clone());
        Ok(CoreClient::from_provider_metadata(metadata, id, Some(secret))
            .set_redirect_uri(RedirectUrl::new(redirect.into()).map_err(causes)?))
    }
}

/// The prefix keeps it apart from the PKCE challenge.
fn nonce(verifier: &str) -> Nonce {
    Nonce::new(BASE64URL_NOPAD.encode(digest(&SHA256, format!("nonce {verifier}").as_bytes()).as_ref()))
}

/// All claims of a token that has been verified.
fn payload(token: &str) -> Option<Map<String, Value>> {
    serde_json::from_slice(&BASE64URL_NOPAD.decode(token.split('.').nth(1)?.as_bytes()).ok()?).ok()
}

fn causes(error: impl Error) -> String {
    error.source().map_or_else(|| error.to_string(), |source| format!("{error}: {source}"))
}
