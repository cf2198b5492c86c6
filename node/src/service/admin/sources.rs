//! Handles an operator's requests about the LDAP directory, the OpenID Connect provider, login links and second factors.

use chat_state::credential::StoredCredential;
use chat_state::features::admin::invitations::code_digest;
use chat_state::features::{External, MakeLoginLink, SetPolicy};
use chat_state::op::EncodedOp;
use chat_state::state::Lookup as _;
use sign_in::ldap::{self, Directory, Entry, Key, Standing};
use sign_in::oidc::{self, Provider, RequiredClaim};
use wire::v2::admin::{Setting, SignupMode};
use wire::v2::request::Method;

use super::Operator;
use super::error::OperatorError;
use super::protocol::{DirectoryAccess, Secret, SignIn, Step, Steps};
use crate::cluster_records::{Record, RecordId};
use crate::service::auth::source_names;
use crate::service::auth::sources::{DirectoryCertificate, Source, Sources};
use crate::service::backend::Cluster as _;
use crate::service::maintenance::sources::{SyncOutcome, sync_directory};

/// Minutes for which a login link from an operator is valid. The operator needs that time to pass it to the account's owner.
const LINK_VALID_MINUTES: u64 = 10;

impl Steps {
    fn add(&mut self, name: &str, result: impl Into<String>) {
        self.steps.push(Step { name: name.into(), result: result.into() });
    }
}

impl Operator<'_> {
    /// Carries out `request`. The answer lists the steps that succeeded even if a later step fails, which shows the
    /// operator how far a connection test got.
    pub(super) async fn sign_in(&self, request: SignIn) -> Steps {
        let mut steps = Steps::default();
        if let Err(error) = self.run_steps(request, &mut steps).await {
            steps.error = Some(error.to_string());
        }
        steps
    }

    async fn run_steps(&self, request: SignIn, steps: &mut Steps) -> Result<(), OperatorError> {
        let sources = self.sources();
        sources.records.barrier().await?;

        match request {
            SignIn::Show => self.show_sources(steps).await,
            SignIn::SetDirectory(Some(access)) => self.set_directory(access, steps).await,
            SignIn::SetDirectory(None) => {
                self.disable_source::<Directory>(Source::Directory, steps).await?;
                Ok(sources.records.revoke(RecordId::DirectoryCertificate).await?)
            }
            SignIn::SetProvider(Some((provider, Secret(secret)))) => {
                let client = sources.oidc_client_with(provider.clone(), secret.clone());
                self.test_provider(&client, steps).await?;
                self.enable_source(Source::Provider, &provider, &secret, steps).await
            }
            SignIn::SetProvider(None) => self.disable_source::<Provider>(Source::Provider, steps).await,
            SignIn::TestDirectory(name, password) => self.test_directory_login(name, password, steps).await,
            SignIn::TestProvider => self.test_provider(&sources.oidc_client()?, steps).await,
            SignIn::TestAll => self.test_configured_sources(steps).await,
            SignIn::Sync(confirmed) => self.sync(&confirmed, steps).await,
            SignIn::RequireInDirectory(name) => {
                find_entry(&sources.ldap_client()?, Key::Name(name)).await?;
                Ok(())
            }
            SignIn::RequireProvider => {
                sources.oidc_client()?;
                Ok(())
            }
            SignIn::LinkToDirectory(account, name) => self.link_to_directory(&account, name, steps).await,
            SignIn::LinkToProvider(account, sub) => self.link_to_provider(&account, &sub, steps).await,
            SignIn::Unlink(account) => {
                let user = self.user_id(&account).await?;
                self.write(EncodedOp::new(&External::Unlink(user))).await
            }
            SignIn::LoginLink(account) => self.create_login_link(&account, steps).await,
        }
    }

    async fn set_directory(&self, access: DirectoryAccess, steps: &mut Steps) -> Result<(), OperatorError> {
        let DirectoryAccess { directory, password: Secret(password), certificate } = access;
        let client = self.sources().ldap_client_with(directory.clone(), password.clone(), certificate.clone());
        test_directory(&client, Key::Any, steps).await?;

        let records = &self.sources().records;
        match certificate {
            Some(certificate) => {
                let revision = records.read::<DirectoryCertificate>()?.revision;
                records.write(revision, &DirectoryCertificate, &certificate).await?;
                steps.add("certificate", "saved");
            }
            None => records.revoke(RecordId::DirectoryCertificate).await?,
        }
        self.enable_source(Source::Directory, &directory, &password, steps).await
    }

    async fn show_sources(&self, steps: &mut Steps) -> Result<(), OperatorError> {
        let records = &self.sources().records;
        let count_accounts = |method| self.query(move |reader| Ok(reader.linked(method)?.len()));

        steps.add("LDAP", describe_directory(records.read()?.value));
        steps.add("LDAP accounts", count_accounts(Method::Directory).await?.to_string());
        steps.add("OIDC", describe_provider(records.read()?.value));
        steps.add("OIDC accounts", count_accounts(Method::Provider).await?.to_string());
        for uri in self.sources().redirect_uris() {
            steps.add("redirect URI", uri);
        }
        Ok(())
    }

    /// Stores the settings of the directory or the provider. If sign-up is open to anybody, this first restricts it to
    /// people with an invitation.
    async fn enable_source<R: Record>(
        &self,
        source: Source,
        settings: &R,
        secret: &R::Secret,
        steps: &mut Steps,
    ) -> Result<(), OperatorError> {
        // An unreadable record cannot be replaced, so read it before anything else is changed.
        let records = &self.sources().records;
        let revision = records.read::<R>()?.revision;

        // With open sign-up, anybody could create a local account under the name of a colleague who has not logged in yet.
        if self.query(|reader| reader.setting(Setting::Signup)).await? == SignupMode::Open.number() {
            let op = SetPolicy { setting: Setting::Signup, value: SignupMode::Invitation.number(), room: 0 };
            self.write(EncodedOp::new(&op)).await?;
            steps.add("sign-up", "local accounts now need an invitation");
        }

        self.begin_source_change(source).await?;
        records.write(revision, settings, secret).await?;
        steps.add("saved", "people can log in");
        Ok(())
    }

    async fn disable_source<R: Record>(&self, source: Source, steps: &mut Steps) -> Result<(), OperatorError> {
        let records = &self.sources().records;
        let revision = records.read::<R>()?.revision;
        self.begin_source_change(source).await?;
        // A record that has never been written has revision 0, and nothing to delete.
        if revision > 0 {
            records.delete::<R>(revision).await?;
        }
        steps.add("saved", "turned off; devices stay logged in");
        Ok(())
    }

    /// Records in the audit log that the settings of a source are about to change, and clears the warning about the old ones.
    async fn begin_source_change(&self, source: Source) -> Result<(), OperatorError> {
        self.write(EncodedOp::new(&External::Configure)).await?;
        self.sources().clear_warning(source);
        Ok(())
    }

    async fn test_configured_sources(&self, steps: &mut Steps) -> Result<(), OperatorError> {
        let sources = self.sources();
        if sources.is_configured(Source::Directory) {
            test_directory(&sources.ldap_client()?, Key::Any, steps).await?;
        }
        if sources.is_configured(Source::Provider) {
            self.test_provider(&sources.oidc_client()?, steps).await?;
        }
        Ok(())
    }

    /// Tests the stored directory settings by looking up the person `name`, or an arbitrary person without a name. If a
    /// `password` is given, it is checked too.
    async fn test_directory_login(
        &self,
        name: Option<String>,
        password: Option<Secret>,
        steps: &mut Steps,
    ) -> Result<(), OperatorError> {
        let client = self.sources().ldap_client()?;
        let is_named = name.is_some();
        let entry = test_directory(&client, name.map_or(Key::Any, Key::Name), steps).await?;
        if is_named {
            steps.add("account", describe_standing(entry.standing, self.backend.cluster.now_ms()));
        }

        if let Some(Secret(password)) = password {
            if !client.verify(entry.dn, password.into()).await? {
                return Err(OperatorError::WrongDirectoryPassword);
            }
            steps.add("password", "accepted");
        }
        Ok(())
    }

    /// Tests the provider's discovery document and the client credentials, and lists the redirect URIs that the operator
    /// must register at the provider.
    async fn test_provider(&self, client: &oidc::Client, steps: &mut Steps) -> Result<(), OperatorError> {
        let redirect_uris = self.sources().redirect_uris();
        let main_uri = &redirect_uris[0];

        client.check_discovery(main_uri).await?;
        steps.add("discovery", &client.provider.issuer);
        client.check_credentials(main_uri).await?;
        steps.add("client", &client.provider.client_id);

        for uri in &redirect_uris {
            steps.add("redirect URI", format!("{uri} must be registered there"));
        }
        Ok(())
    }

    async fn sync(&self, confirmed: &[String], steps: &mut Steps) -> Result<(), OperatorError> {
        match sync_directory(self.backend, self.sources(), confirmed).await? {
            SyncOutcome::Done { suspended } => {
                self.sources().clear_warning(Source::Directory);
                steps.add("suspended", if suspended.is_empty() { "nobody".into() } else { suspended.join(", ") });
            }
            SyncOutcome::NeedsConfirmation { missing } => steps.unconfirmed = missing,
        }
        Ok(())
    }

    async fn link_to_directory(&self, account: &str, name: String, steps: &mut Steps) -> Result<(), OperatorError> {
        let Entry { dn, identity, .. } = find_entry(&self.sources().ldap_client()?, Key::Name(name)).await?;
        let hash = StoredCredential::directory(&identity.subject);

        self.write(EncodedOp::new(&External::Link(self.user_id(account).await?, hash.as_deref()))).await?;
        source_names::follow(self.backend, hash.as_deref(), None, &identity).await?;
        steps.add(account, format!("linked to {dn}"));
        Ok(())
    }

    async fn link_to_provider(&self, account: &str, sub: &str, steps: &mut Steps) -> Result<(), OperatorError> {
        let subject = self.sources().oidc_client()?.provider.subject(sub);
        let hash = StoredCredential::provider(&subject);

        self.write(EncodedOp::new(&External::Link(self.user_id(account).await?, hash.as_deref()))).await?;
        steps.add(account, format!("linked to {sub}"));
        Ok(())
    }

    async fn create_login_link(&self, account: &str, steps: &mut Steps) -> Result<(), OperatorError> {
        let code = self.new_code()?;
        let op = MakeLoginLink {
            digest: code_digest(&code.0),
            user: self.user_id(account).await?,
            device: 0,
            valid_ms: LINK_VALID_MINUTES * 60 * 1000,
        };
        let link = self.store_link(&code, EncodedOp::new(&op)).await?;

        steps.add("link", link.link);
        steps.add("valid", format!("once, for {LINK_VALID_MINUTES} minutes"));
        Ok(())
    }

    async fn user_id(&self, name: &str) -> Result<u64, OperatorError> {
        Ok(self.account(name).await?.person.user)
    }

    pub(super) fn sources(&self) -> &Sources {
        &self.backend.cluster.sources
    }
}

/// Connects to every server of the directory, and then returns the entry that `key` finds.
async fn test_directory(client: &ldap::Client, key: Key, steps: &mut Steps) -> Result<Entry, OperatorError> {
    // Each server is tested alone, because failover would hide a server that does not work.
    for url in &client.directory.urls {
        let mut single_server = client.clone();
        single_server.directory.urls = vec![url.clone()];
        // A search for no keys only connects and binds as the service account.
        single_server.find(Vec::new()).await?;
        steps.add("connect", format!("{url}, with a trusted certificate"));
        steps.add("bind", describe_bind(client));
    }

    let entry = find_entry(client, key).await?;
    steps.add("search", &entry.dn);
    if entry.identity.username.is_empty() {
        return Err(OperatorError::EntryWithoutUserName);
    }
    steps.add("names", format!("{} ({})", entry.identity.username, entry.identity.nickname));
    Ok(entry)
}

async fn find_entry(client: &ldap::Client, key: Key) -> Result<Entry, OperatorError> {
    let not_found = match key {
        Key::Any => OperatorError::DirectoryIsEmpty,
        Key::Name(_) | Key::Subject(_) => OperatorError::NotInDirectory,
    };
    client.find(vec![key]).await?.pop().flatten().ok_or(not_found)
}

fn describe_bind(client: &ldap::Client) -> &str {
    match (client.directory.bind_dn.as_str(), &client.certificate) {
        ("", None) => "anonymous",
        ("", Some(_)) => "with the client certificate",
        (dn, _) => dn,
    }
}

fn describe_standing(standing: Standing, now_ms: u64) -> &'static str {
    if standing.is_disabled {
        "disabled or locked by an administrator of the directory"
    } else if !standing.is_active(now_ms) {
        "expired"
    } else if standing.is_locked_out {
        "locked out after wrong passwords, now or earlier; its devices stay logged in"
    } else {
        "active"
    }
}

fn describe_directory(directory: Option<Directory>) -> String {
    let Some(Directory { name, urls, base, filter, .. }) = directory else { return "off".to_owned() };
    format!("{name} at {}, for {filter} in {base}", urls.join(", "))
}

fn describe_provider(provider: Option<Provider>) -> String {
    let Some(Provider { name, issuer, required, .. }) = provider else { return "off".to_owned() };
    let mut text = format!("{name} at {issuer}, for anybody");
    for RequiredClaim { name, value } in required {
        text += &format!(" with {name}={value}");
    }
    text
}
