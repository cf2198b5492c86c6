//! Searches and binds in an LDAP directory (RFC 4511), always over TLS.
//!
//! `ldap3` panics on malformed replies, and bounds neither their size nor their nesting. So each connection has a thread
//! of its own, and the library reads from a pipe that ends after a fixed number of bytes.

use std::error::Error;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::thread;
use std::time::Duration;

use ldap3::{
    Ldap, LdapConnAsync, LdapConnSettings, LdapError, Scope, SearchEntry, SearchOptions, StdStream, ldap_escape,
};
use openidconnect::url::Url;
use serde::{Deserialize, Serialize};
use tokio::io::{self, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::timeout;
use zeroize::Zeroizing;

use crate::{Identity, SUBJECT_BYTES_MAX, tls};

/// Servers of one directory.
pub const URLS_MAX: usize = 3;

/// Keys of one [`Client::find`].
pub const KEYS_MAX: usize = 16;

/// Timeout for connecting to one server, and for each request.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Bytes that are read from one connection, and a stack for the deepest nesting in them. It takes memory only when used.
const RECEIVED_BYTES_MAX: u64 = 32 << 10;
const STACK_BYTES: usize = 64 << 20;

/// Connections of this process.
const CONNECTIONS_MAX: usize = 32;

/// The request of RFC 4511, section 4.14.1.
const START_TLS: &[u8] = b"\x30\x1d\x02\x01\x01\x77\x18\x80\x161.3.6.1.4.1.1466.20037";

/// Result code of a bind.
const INVALID_CREDENTIALS: u32 = 49;

/// Settings of a directory.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Directory {
    /// What users call it.
    pub name: String,
    /// `ldaps://HOST[:PORT]`, or `ldap://` for StartTLS.
    pub urls: Vec<String>,
    /// Trusted CAs or servers, in DER. Without any, the system's roots are trusted.
    pub certificates: Vec<Vec<u8>>,
    /// The service account.
    pub bind_dn: String,
    /// Root of the searches.
    pub base: String,
    /// Selects those who may log in (RFC 4515).
    pub filter: String,
    /// Attributes that a typed name is compared with. The first is the user name.
    pub name_attributes: Vec<String>,
    /// Attribute that never changes.
    pub id_attribute: String,
    /// Failed binds that each entry gets in 30 minutes.
    pub failures_max: u8,
}

/// What an entry is found by.
#[derive(Debug)]
pub enum Key {
    /// A name as somebody has typed it.
    Name(String),
    /// Its [`Identity::subject`].
    Subject(Vec<u8>),
    /// Nothing: any entry that passes the filter.
    Any,
}

/// A person in the directory.
#[derive(Debug)]
pub struct Entry {
    /// The distinguished name.
    pub dn: String,
    /// The attributes.
    pub identity: Identity,
}

/// Access to a directory.
#[derive(Clone)]
#[expect(missing_debug_implementations, reason = "it holds a password")]
pub struct Client {
    /// Its settings.
    pub directory: Directory,
    /// Password of the service account.
    pub password: Zeroizing<String>,
    /// Index of the URL that is tried first, so that a server that is down delays only one login.
    pub preferred: Arc<AtomicUsize>,
}

impl Client {
    /// Finds the entries under the filter. `None` means that the search has succeeded, and was empty.
    ///
    /// # Errors
    /// No server answers, a search fails, or a key matches several entries.
    pub async fn find(&self, keys: Vec<Key>) -> Result<Vec<Option<Entry>>, String> {
        self.connected(async move |directory, mut ldap| {
            let mut found = Vec::new();
            for key in keys {
                found.push(directory.search(&mut ldap, key).await?);
            }
            Ok(found)
        })
        .await
    }

    /// Whether `password` is that of the entry `dn`.
    ///
    /// # Errors
    /// No server answers, or it refuses for another reason.
    pub async fn verify(&self, dn: String, password: Zeroizing<String>) -> Result<bool, String> {
        // A directory may accept it as an anonymous bind (RFC 4513, section 5.1.2).
        if password.is_empty() {
            return Ok(false);
        }
        self.connected(async move |_, mut ldap| match bind(&mut ldap, &dn, &password).await {
            Ok(()) => Ok(true),
            Err(LdapError::LdapResult { result }) if result.rc == INVALID_CREDENTIALS => Ok(false),
            Err(error) => Err(format!("the user's bind has failed: {}", describe(error))),
        })
        .await
    }

    async fn connected<T: Send + 'static>(
        &self,
        work: impl AsyncFnOnce(&Directory, Ldap) -> Result<T, String> + Send + 'static,
    ) -> Result<T, String> {
        static CONNECTIONS: Semaphore = Semaphore::const_new(CONNECTIONS_MAX);
        let permit = CONNECTIONS.acquire().await;
        let client = self.clone();
        let (done, result) = oneshot::channel();
        let run = move || {
            let _permit = permit;
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            _ = done.send(runtime.block_on(async { work(&client.directory, client.connect().await?).await }));
            io::Result::Ok(())
        };
        thread::Builder::new()
            .name("ldap".into())
            .stack_size(STACK_BYTES)
            .spawn(run)
            .map_err(|error| error.to_string())?;
        result.await.unwrap_or_else(|_| Err("the directory has sent a malformed reply".into()))
    }

    async fn connect(&self) -> Result<Ldap, String> {
        let urls = &self.directory.urls;
        let mut errors = Vec::new();
        for (index, url) in urls.iter().enumerate().cycle().skip(self.preferred.load(Relaxed)).take(urls.len()) {
            match timeout(TIMEOUT, self.connect_to(url)).await.unwrap_or_else(|_| Err("timed out; check --url".into()))
            {
                Ok(ldap) => {
                    self.preferred.store(index, Relaxed);
                    return Ok(ldap);
                }
                Err(error) => errors.push(format!("{url}: {error}")),
            }
        }
        Err(errors.join(". "))
    }

    async fn connect_to(&self, url: &str) -> Result<Ldap, Box<dyn Error>> {
        let url = Url::parse(url)
            .ok()
            .filter(|url| matches!(url.scheme(), "ldap" | "ldaps"))
            .ok_or("--url must begin with ldaps:// or ldap://")?;
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        let is_plain = url.scheme() == "ldap";
        let tcp = TcpStream::connect((host, url.port().unwrap_or(if is_plain { 389 } else { 636 }))).await;
        let mut tcp = tcp.map_err(|error| format!("{error}; check --url"))?;
        tcp.set_nodelay(true)?;
        if is_plain {
            tcp.write_all(START_TLS).await?;
            // The reply is not authenticated, so it is not parsed. After a refusal the handshake fails.
            _ = tcp.read(&mut [0; 512]).await;
        }
        let stream = tls::connector(&self.directory.certificates)?
            .connect(host.to_owned().try_into()?, tcp)
            .await
            .map_err(|error| {
                let is_untrusted = matches!(
                    error.get_ref().and_then(|it| it.downcast_ref()),
                    Some(rustls::Error::InvalidCertificate(_))
                );
                format!(
                    "TLS has failed: {error}; check {}",
                    if is_untrusted { "--ca-file" } else { "the scheme and port of --url" }
                )
            })?;
        let (near, far) = UnixStream::pair()?;
        far.set_nonblocking(true)?;
        let (reader, writer) = io::split(stream);
        let mut far = tokio::net::UnixStream::from_std(far)?;
        tokio::spawn(async move {
            io::copy_bidirectional(&mut io::join(reader.take(RECEIVED_BYTES_MAX), writer), &mut far).await
        });
        let (connection, mut ldap) =
            LdapConnAsync::with_settings(LdapConnSettings::new().set_std_stream(StdStream::Unix(near)), "ldapi://pipe")
                .await?;
        tokio::spawn(connection.drive());
        bind(&mut ldap, &self.directory.bind_dn, &self.password).await.map_err(|error| {
            format!("the bind has failed: {}; check --bind-dn and --password-file", describe(error))
        })?;
        Ok(ldap)
    }
}

impl Directory {
    async fn search(&self, ldap: &mut Ldap, key: Key) -> Result<Option<Entry>, String> {
        let Directory { base, filter, name_attributes, id_attribute, .. } = self;
        let condition = match &key {
            Key::Name(name) => format!(
                "(|{})",
                String::from_iter(name_attributes.iter().map(|it| format!("({it}={})", ldap_escape(name))))
            ),
            Key::Subject(id) => {
                format!("({id_attribute}={})", String::from_iter(id.iter().map(|byte| format!("\\{byte:02x}"))))
            }
            Key::Any => String::new(),
        };
        let username = name_attributes.first().map_or("", String::as_str);
        let failed = |error| format!("the search has failed: {}; check --base and --filter", describe(error));
        ldap.with_timeout(TIMEOUT).with_search_options(SearchOptions::new().sizelimit(2));
        let filter = format!("(&{filter}{condition})");
        let wanted = [id_attribute, username, "displayName", "cn"];
        let mut found = ldap.search(base, Scope::Subtree, &filter, wanted).await.map_err(failed)?;
        found.0.retain(|entry| !entry.is_ref() && !entry.is_intermediate());
        if found.0.len() > 1 && !matches!(key, Key::Any) {
            return Err("several entries match; check --name-attribute and --filter".into());
        }
        if found.0.len() < 2 {
            found.1.success().map_err(failed)?;
        }
        let Some(SearchEntry { dn, attrs, bin_attrs }) = found.0.pop().map(SearchEntry::construct) else {
            return Ok(None);
        };
        let text = |name: &str| attrs.iter().find(|it| it.0.eq_ignore_ascii_case(name))?.1.first().cloned();
        // An `objectGUID` is in the other map unless it happens to be UTF-8.
        let binary = || bin_attrs.into_iter().find(|it| it.0.eq_ignore_ascii_case(id_attribute))?.1.pop();
        let subject = text(id_attribute)
            .map(String::into_bytes)
            .or_else(binary)
            .filter(|id| (1..=SUBJECT_BYTES_MAX).contains(&id.len()) && !dn.is_empty());
        let identity = Identity {
            subject: subject.ok_or_else(|| format!("{dn} has no {id_attribute}; check --preset and --id-attribute"))?,
            username: text(username).unwrap_or_default(),
            nickname: text("displayName").or_else(|| text("cn")).unwrap_or_default(),
        };
        Ok(Some(Entry { dn, identity }))
    }
}

async fn bind(ldap: &mut Ldap, dn: &str, password: &str) -> Result<(), LdapError> {
    ldap.with_timeout(TIMEOUT).simple_bind(dn, password).await?.success().map(drop)
}

/// Leaves out the server's own text, which might repeat what was typed.
fn describe(error: LdapError) -> String {
    match error {
        LdapError::LdapResult { result } => result.to_string().split(',').take(1).collect(),
        LdapError::FilterParsing => "the filter is malformed".into(),
        LdapError::Timeout { .. } => "timed out".into(),
        _ => "there is no valid reply".into(),
    }
}
