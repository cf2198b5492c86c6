//! An operator's requests about the directory, the provider, and how an account logs in.

use chat_state::features::admin::invitations::code_digest;
use chat_state::features::{External, MakeLoginLink, ResetSecondFactor, SetPolicy};
use chat_state::op::EncodedOp;
use chat_state::sign_in::external_hash;
use chat_state::state::Lookup as _;
use sign_in::ldap::{Directory, Entry, Key};
use sign_in::oidc::Provider;
use wire::v2::admin::{Setting, SignupMode};
use wire::v2::request::Method;

use super::Operator;
use super::protocol::{Secret, SignIn, Steps};
use crate::cluster_records::Record;
use crate::service::auth::sources::{Source, Sources};
use crate::service::maintenance::sources::sync_directory;

/// Validity of an operator's login link, which has to be carried to somebody.
const LINK_VALID_MS: u64 = 10 * 60 * 1000;

impl Steps {
    fn add(&mut self, name: &str, result: impl Into<String>) {
        self.steps.push([name.into(), result.into()]);
    }
}

impl Operator<'_> {
    pub(super) async fn sign_in(&self, request: SignIn) -> Steps {
        let mut done = Steps::default();
        done.error = self.take_steps(request, &mut done).await.err();
        done
    }

    fn sources(&self) -> &Sources {
        &self.backend.cluster.sources
    }

    async fn take_steps(&self, request: SignIn, done: &mut Steps) -> Result<(), String> {
        let sources = self.sources();
        sources.records.barrier().await?;
        match request {
            SignIn::Show => self.show(done).await?,
            SignIn::SetDirectory(new) => {
                let new = new.map(|(directory, password)| (directory, password.0));
                if let Some(new) = &new {
                    self.test_directory(new.clone(), Key::Any, done).await?;
                }
                self.set(Source::Directory, new, done).await?;
            }
            SignIn::SetProvider(new) => {
                let new = new.map(|(provider, secret)| (provider, secret.0));
                if let Some(new) = &new {
                    self.test_provider(new.clone(), done).await?;
                }
                self.set(Source::Provider, new, done).await?;
            }
            SignIn::TestDirectory(name, password) => {
                let Entry { dn, .. } =
                    self.test_directory(sources.settings()?, name.map_or(Key::Any, Key::Name), done).await?;
                if let Some(Secret(password)) = password {
                    done.add(
                        "password",
                        sources
                            .ldap(sources.settings()?)
                            .verify(dn, password.into())
                            .await?
                            .then_some("accepted")
                            .ok_or("the directory refuses this password")?,
                    );
                }
            }
            SignIn::TestProvider => self.test_provider(sources.settings()?, done).await?,
            SignIn::TestAll => {
                if sources.records.read::<Directory>().value.is_some() {
                    self.test_directory(sources.settings()?, Key::Any, done).await?;
                }
                if sources.records.read::<Provider>().value.is_some() {
                    self.test_provider(sources.settings()?, done).await?;
                }
            }
            SignIn::Sync(confirmed) => {
                match sync_directory(self.backend, sources, &confirmed).await.map_err(|error| error.to_string())? {
                    (names, true) => {
                        sources.note_failure(Source::Directory, None);
                        done.add("suspended", if names.is_empty() { "nobody".into() } else { names.join(", ") })
                    }
                    (names, false) => done.unconfirmed = names,
                }
            }
            SignIn::LinkToDirectory(account, name) => {
                let Entry { dn, identity } = self.find(sources.settings()?, Key::Name(name)).await?;
                self.write(EncodedOp::new(&External::Link(
                    self.user(&account).await?,
                    &external_hash(Method::Directory, &identity.subject),
                )))
                .await?;
                done.add(&account, format!("linked to {dn}"));
            }
            SignIn::LinkToProvider(account, sub) => {
                let hash = external_hash(Method::Provider, &sources.settings::<Provider>()?.0.subject(&sub));
                self.write(EncodedOp::new(&External::Link(self.user(&account).await?, &hash))).await?;
                done.add(&account, format!("linked to {sub}"));
            }
            SignIn::Unlink(account) => {
                self.write(EncodedOp::new(&External::Unlink(self.user(&account).await?))).await?
            }
            SignIn::LoginLink(account) => {
                let code = self.new_code()?;
                let link = MakeLoginLink {
                    digest: code_digest(&code.0),
                    user: self.user(&account).await?,
                    device: 0,
                    valid_ms: LINK_VALID_MS,
                };
                done.add("link", self.store_link(&code, EncodedOp::new(&link)).await?.link);
                done.add("valid", format!("once, for {} minutes", LINK_VALID_MS / 60_000));
            }
            SignIn::ResetSecondFactor(account) => {
                self.write(EncodedOp::new(&ResetSecondFactor(self.user(&account).await?))).await?;
                done.add(&account, "two-factor authentication is off");
            }
        }
        Ok(())
    }

    async fn user(&self, name: &str) -> Result<u64, String> {
        Ok(self.account(name).await?.person.user)
    }

    async fn show(&self, done: &mut Steps) -> Result<(), String> {
        let records = &self.sources().records;
        let count = |method| self.query(move |reader| Ok(reader.linked(method)?.len()));
        done.add(
            "LDAP",
            records.read().value.map_or("off".into(), |Directory { name, urls, base, filter, .. }| {
                format!("{name} at {}, for {filter} in {base}", urls.join(", "))
            }),
        );
        done.add("LDAP accounts", count(Method::Directory).await?.to_string());
        done.add(
            "OIDC",
            records.read().value.map_or("off".into(), |Provider { name, issuer, required, .. }| {
                required.iter().fold(format!("{name} at {issuer}, for anybody"), |text, (claim, value)| {
                    format!("{text} with {claim}={value}")
                })
            }),
        );
        done.add("OIDC accounts", count(Method::Provider).await?.to_string());
        self.sources().redirect_uris().into_iter().for_each(|uri| done.add("redirect URI", uri));
        Ok(())
    }

    async fn find(&self, settings: (Directory, String), key: Key) -> Result<Entry, String> {
        let missing = if matches!(key, Key::Any) {
            "the search finds nobody; check --base, --filter and --preset"
        } else {
            "the directory has nobody of that name; check it, and then --filter and --name-attribute"
        };
        Ok(self.sources().ldap(settings).find(vec![key]).await?.pop().flatten().ok_or(missing)?)
    }

    async fn test_directory(
        &self,
        (directory, password): (Directory, String),
        key: Key,
        done: &mut Steps,
    ) -> Result<Entry, String> {
        for url in &directory.urls {
            self.sources()
                .ldap((Directory { urls: vec![url.clone()], ..directory.clone() }, password.clone()))
                .find(Vec::new())
                .await?;
            done.add("connect", format!("{url}, with a trusted certificate"));
            done.add("bind", &directory.bind_dn);
        }
        let entry = self.find((directory, password), key).await?;
        done.add("search", &entry.dn);
        if entry.identity.username.is_empty() {
            return Err("this entry has no user name; check --name-attribute and --filter".into());
        }
        done.add("names", format!("{} ({})", entry.identity.username, entry.identity.nickname));
        Ok(entry)
    }

    async fn test_provider(&self, settings: (Provider, String), done: &mut Steps) -> Result<(), String> {
        let client = self.sources().oidc(settings);
        let uris = self.sources().redirect_uris();
        client.begin(&uris[0], String::new(), &"test".repeat(11), false).await?;
        done.add("discovery", &client.provider.issuer);
        client.check(&uris[0]).await?;
        done.add("client", &client.provider.client_id);
        uris.into_iter().for_each(|uri| done.add("redirect URI", format!("{uri} must be registered there")));
        Ok(())
    }

    async fn set<R: Record>(
        &self,
        source: Source,
        new: Option<(R, R::Secret)>,
        done: &mut Steps,
    ) -> Result<(), String> {
        // Otherwise anybody could take a colleague's name.
        if new.is_some() && self.query(|reader| reader.setting(Setting::Signup)).await? == SignupMode::Open.number() {
            self.write(EncodedOp::new(&SetPolicy {
                setting: Setting::Signup,
                value: SignupMode::Invitation.number(),
                room: 0,
            }))
            .await?;
            done.add("sign-up", "local accounts now need an invitation");
        }
        let result = if new.is_some() { "people can log in" } else { "turned off; devices stay logged in" };
        self.write(EncodedOp::new(&External::Configure)).await?;
        self.sources().note_failure(source, None);
        self.replace(new).await.map(|()| done.add("saved", result))
    }

    pub(super) async fn replace<R: Record>(&self, new: Option<(R, R::Secret)>) -> Result<(), String> {
        let records = &self.sources().records;
        match (new, records.read::<R>().revision) {
            (Some((public, secret)), revision) => records.write(revision, &public, &secret).await,
            (None, 0) => Ok(()),
            (None, revision) => records.delete::<R>(revision).await,
        }
    }
}
