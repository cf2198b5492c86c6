//! Finds people in an LDAP directory (RFC 4511) and checks their passwords, always over TLS.
//!
//! The `ldap3` crate panics on malformed replies, and limits neither their size nor their nesting. Each connection
//! therefore runs on its own thread with a large stack, and `ldap3` does not read from the network directly. It reads
//! from a local socket that is closed after [`RECEIVED_BYTES_MAX`] bytes.

mod error;
mod standing;

use std::collections::HashMap;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::thread;
use std::time::Duration;

use data_encoding::{BASE64, HEXLOWER};
use ldap3::{
    Ldap, LdapConnAsync, LdapConnSettings, Scope, SearchEntry, SearchOptions, SearchResult, StdStream, ldap_escape,
};
use openidconnect::url::Url;
use rustls::pki_types::ServerName;
use serde::{Deserialize, Serialize};
use tokio::io::{self, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::timeout;
use tokio_rustls::client::TlsStream;
use zeroize::Zeroizing;

pub use self::error::{ConnectError, DirectoryError, RequestError, ResultCode, ServerFailure};
pub use self::standing::Standing;
use crate::{ClientCertificate, Identity, SUBJECT_BYTES_MAX, tls};

/// Maximum number of server URLs that an operator may configure for the directory.
pub const URLS_MAX: usize = 3;

/// Maximum number of keys to pass to one call of [`Client::find`]. All their replies share one connection, and must
/// fit into [`RECEIVED_BYTES_MAX`].
pub const KEYS_MAX: usize = 16;

/// Name of the threads on which `ldap3` runs. A panic there is reported as [`DirectoryError::MalformedReply`], so a panic
/// hook should ignore it.
pub const THREAD_NAME: &str = "ldap";

/// Timeout for connecting to one LDAP server, and for each request to it.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Maximum number of bytes that are read from an LDAP server on one connection.
const RECEIVED_BYTES_MAX: u64 = 32 << 10;

/// Stack size of a connection's thread. `ldap3` parses recursively, so the stack must hold the deepest nesting that
/// fits into [`RECEIVED_BYTES_MAX`]. The operating system allocates only the pages that are used.
const STACK_BYTES: usize = 64 << 20;

/// Maximum number of concurrent LDAP connections in this process. Further requests wait for a free one.
const CONNECTIONS_MAX: usize = 32;

/// The StartTLS request in BER encoding (RFC 4511, section 4.14.1).
const START_TLS: &[u8] = b"\x30\x1d\x02\x01\x01\x77\x18\x80\x161.3.6.1.4.1.1466.20037";

const LDAP_PORT: u16 = 389;
const LDAPS_PORT: u16 = 636;

/// Settings of an LDAP directory. They are stored in a cluster record, so the order of the fields must not change.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Directory {
    /// The directory's name on the login page, as in "Log in with your NAME account".
    pub name: String,
    /// One URL for each server: `ldaps://HOST[:PORT]`, or `ldap://HOST[:PORT]` for StartTLS.
    pub urls: Vec<String>,
    /// Trusted certificates of CAs or of the servers themselves, in DER. If the list is empty, the system's root
    /// certificates are trusted.
    pub certificates: Vec<Vec<u8>>,
    /// Distinguished name of the service account that runs the searches. If it is empty, they run as the owner of the
    /// [`Client::certificate`], or anonymously without one.
    pub bind_dn: String,
    /// Distinguished name of the subtree that is searched.
    pub base: String,
    /// Search filter (RFC 4515) that matches the people who may log in.
    pub filter: String,
    /// Attributes with which the name that a person types is compared. The first one supplies the user name of a new
    /// account.
    pub name_attributes: Vec<String>,
    /// Attribute with a stable identifier, such as `entryUUID`. It supplies [`Identity::subject`].
    pub id_attribute: String,
    /// Number of wrong passwords for one person that are sent to the directory before a pause of 30 minutes. The caller
    /// of [`Client::verify`] enforces this limit.
    pub failures_max: u8,
}

/// What to search the directory for. Only entries that match [`Directory::filter`] are found.
#[derive(Debug, Clone)]
pub enum Key {
    /// The entry that has this name in one of the [`Directory::name_attributes`]. The name may be untrusted input.
    Name(String),
    /// The entry with this [`Identity::subject`].
    Subject(Vec<u8>),
    /// An arbitrary entry, in order to test the settings.
    Any,
}

/// A person's entry in the directory.
#[derive(Debug)]
pub struct Entry {
    /// The distinguished name, which [`Client::verify`] needs to check the person's password.
    pub dn: String,
    /// The identifier and the names from the entry's attributes.
    pub identity: Identity,
    /// The values of all [`Directory::name_attributes`].
    pub login_names: Vec<String>,
    /// Whether the account is disabled, locked or expired.
    pub standing: Standing,
}

impl Entry {
    /// The texts by which another system that used this directory may have identified the person, in lower case. The
    /// forms of the identifier come first, and then the login names.
    pub fn foreign_keys(&self) -> Vec<String> {
        let subject = &self.identity.subject;
        let mut keys = vec![HEXLOWER.encode(subject), BASE64.encode(subject)];
        keys.extend(String::from_utf8(subject.clone()).ok());
        if let Ok(guid) = <[u8; 16]>::try_from(subject.as_slice()) {
            keys.push(guid_text(guid));
        }
        keys.extend(self.login_names.iter().cloned());
        keys.iter().map(|key| key.to_lowercase()).collect()
    }
}

/// Formats an `objectGUID` as Windows shows it. Its first three fields are little-endian (MS-DTYP, section 2.3.4).
fn guid_text(mut bytes: [u8; 16]) -> String {
    for field in [0..4, 4..6, 6..8] {
        bytes[field].reverse();
    }
    [0..4, 4..6, 6..8, 8..10, 10..16].map(|field| HEXLOWER.encode(&bytes[field])).join("-")
}

/// A client for one LDAP directory. Each call opens a new connection, and closes it when it is done.
#[derive(Clone)]
#[expect(missing_debug_implementations, reason = "it holds a password")]
pub struct Client {
    /// The servers to connect to, and how to search them.
    pub directory: Directory,
    /// Password of the service account.
    pub password: Zeroizing<String>,
    /// The certificate to present to the servers, if any.
    pub certificate: Option<ClientCertificate>,
    /// Index in [`Directory::urls`] of the last server that accepted a connection. That server is tried first, so a
    /// server that is down does not delay every login. Share this value between clients.
    pub preferred: Arc<AtomicUsize>,
}

impl Client {
    /// Searches for each of the `keys`, and returns one result for each, in the same order. A result is `None` only if
    /// the search succeeded and found no entry.
    ///
    /// # Errors
    /// No server accepts a connection, a search fails, a key matches several entries, or an entry has no identifier.
    pub async fn find(&self, keys: Vec<Key>) -> Result<Vec<Option<Entry>>, DirectoryError> {
        self.with_connection(async move |directory, mut ldap| {
            let mut entries = Vec::new();
            for key in keys {
                entries.push(directory.search(&mut ldap, key).await?);
            }
            Ok(entries)
        })
        .await
    }

    /// Returns whether `password` is the password of the entry with the distinguished name `dn`, by binding as that entry.
    ///
    /// # Errors
    /// No server accepts a connection, or the bind fails for a reason other than a wrong password.
    pub async fn verify(&self, dn: String, password: Zeroizing<String>) -> Result<bool, DirectoryError> {
        // A server may treat a bind with an empty password as anonymous, and report success (RFC 4513, section 5.1.2).
        if password.is_empty() {
            return Ok(false);
        }

        self.with_connection(async move |_, mut ldap| match bind(&mut ldap, &dn, &password).await {
            Ok(()) => Ok(true),
            Err(RequestError::Refused(ResultCode::INVALID_CREDENTIALS)) => Ok(false),
            Err(error) => Err(DirectoryError::UserBind(error)),
        })
        .await
    }

    /// Runs `work` on a new thread, with a connection that is bound as the service account.
    async fn with_connection<T: Send + 'static>(
        &self,
        work: impl AsyncFnOnce(&Directory, Ldap) -> Result<T, DirectoryError> + Send + 'static,
    ) -> Result<T, DirectoryError> {
        static CONNECTIONS: Semaphore = Semaphore::const_new(CONNECTIONS_MAX);
        let permit = CONNECTIONS.acquire().await;

        let client = self.clone();
        let (result_sender, result_receiver) = oneshot::channel();
        let run = move || {
            // The thread keeps the permit, because the connection stays open even if the caller stops waiting.
            let _permit = permit;
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            let result = runtime.block_on(async {
                let ldap = client.connect().await?;
                work(&client.directory, ldap).await
            });
            _ = result_sender.send(result);
            io::Result::Ok(())
        };
        thread::Builder::new()
            .name(THREAD_NAME.into())
            .stack_size(STACK_BYTES)
            .spawn(run)
            .map_err(DirectoryError::Thread)?;

        result_receiver.await.unwrap_or(Err(DirectoryError::MalformedReply))
    }

    /// Tries each server once, beginning with the preferred one, and returns the first connection that succeeds.
    async fn connect(&self) -> Result<Ldap, DirectoryError> {
        let urls = &self.directory.urls;
        let first_index = self.preferred.load(Relaxed);

        let mut failures = Vec::new();
        for offset in 0..urls.len() {
            let index = (first_index + offset) % urls.len();
            let url = &urls[index];
            match timeout(TIMEOUT, self.connect_to(url)).await.unwrap_or(Err(ConnectError::Timeout)) {
                Ok(ldap) => {
                    self.preferred.store(index, Relaxed);
                    return Ok(ldap);
                }
                Err(error) => failures.push(ServerFailure { url: url.clone(), error }),
            }
        }
        Err(DirectoryError::Unreachable(failures))
    }

    /// Connects to the server at `url`, and binds as the service account.
    async fn connect_to(&self, url: &str) -> Result<Ldap, ConnectError> {
        let stream = open_tls(url, &self.directory.certificates, self.certificate.as_ref()).await?;
        let mut ldap = start_bounded_session(stream).await?;
        if !self.directory.bind_dn.is_empty() {
            bind(&mut ldap, &self.directory.bind_dn, &self.password).await.map_err(ConnectError::ServiceBind)?;
        } else if self.certificate.is_some() {
            bind_with_certificate(&mut ldap).await.map_err(ConnectError::CertificateBind)?;
        } else {
            // The anonymous bind changes nothing, but shows that the server answers, so that failover works.
            bind(&mut ldap, "", "").await.map_err(ConnectError::AnonymousBind)?;
        }
        Ok(ldap)
    }
}

/// Opens a TLS connection to an LDAP server: directly for an `ldaps://` URL, and with StartTLS for an `ldap://` URL.
async fn open_tls(
    url: &str,
    certificates: &[Vec<u8>],
    own: Option<&ClientCertificate>,
) -> Result<TlsStream<TcpStream>, ConnectError> {
    let url = Url::parse(url).map_err(|_| ConnectError::InvalidUrl)?;
    let needs_start_tls = match url.scheme() {
        "ldap" => true,
        "ldaps" => false,
        _ => return Err(ConnectError::InvalidUrl),
    };
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    let port = url.port().unwrap_or(if needs_start_tls { LDAP_PORT } else { LDAPS_PORT });

    let mut tcp = TcpStream::connect((host, port)).await.map_err(ConnectError::Tcp)?;
    tcp.set_nodelay(true)?;
    if needs_start_tls {
        tcp.write_all(START_TLS).await?;
        // The reply to StartTLS is not authenticated, so it is discarded without being parsed. If the server has refused
        // StartTLS, the TLS handshake fails.
        _ = tcp.read(&mut [0; 512]).await;
    }

    let connector = tls::connector(certificates, own)?;
    let server_name = ServerName::try_from(host.to_owned())?;
    connector.connect(server_name, tcp).await.map_err(|error| {
        match error.get_ref().and_then(|cause| cause.downcast_ref()) {
            Some(rustls::Error::InvalidCertificate(_)) => ConnectError::InvalidCertificate(error),
            _ => ConnectError::Handshake(error),
        }
    })
}

/// Hands a connection to `ldap3` through a local socket pair, which relays at most [`RECEIVED_BYTES_MAX`] bytes from the
/// server.
async fn start_bounded_session(stream: TlsStream<TcpStream>) -> Result<Ldap, ConnectError> {
    let (library_end, relay_end) = UnixStream::pair()?;
    relay_end.set_nonblocking(true)?;
    let mut relay_end = tokio::net::UnixStream::from_std(relay_end)?;

    let (reader, writer) = io::split(stream);
    let mut bounded_stream = io::join(reader.take(RECEIVED_BYTES_MAX), writer);
    tokio::spawn(async move { io::copy_bidirectional(&mut bounded_stream, &mut relay_end).await });

    let settings = LdapConnSettings::new().set_std_stream(StdStream::Unix(library_end));
    let (connection, ldap) = LdapConnAsync::with_settings(settings, "ldapi://pipe")
        .await
        .map_err(|error| ConnectError::Library(Box::new(error)))?;
    tokio::spawn(connection.drive());
    Ok(ldap)
}

async fn bind(ldap: &mut Ldap, dn: &str, password: &str) -> Result<(), RequestError> {
    ldap.with_timeout(TIMEOUT).simple_bind(dn, password).await?.success()?;
    Ok(())
}

/// Binds as the owner of the TLS client certificate, with SASL EXTERNAL (RFC 4513, section 5.2.3).
async fn bind_with_certificate(ldap: &mut Ldap) -> Result<(), RequestError> {
    ldap.with_timeout(TIMEOUT).sasl_external_bind().await?.success()?;
    Ok(())
}

impl Directory {
    async fn search(&self, ldap: &mut Ldap, key: Key) -> Result<Option<Entry>, DirectoryError> {
        let search_failed = |error| DirectoryError::Search(RequestError::from(error));
        let filter = self.filter_for(&key);
        let mut attributes = vec![self.id_attribute.as_str(), "displayName", "cn"];
        attributes.extend(self.name_attributes.iter().map(String::as_str));
        attributes.extend(standing::ATTRIBUTES);

        // Two entries are enough to detect that a key is ambiguous.
        ldap.with_timeout(TIMEOUT).with_search_options(SearchOptions::new().sizelimit(2));
        let SearchResult(mut entries, status) =
            ldap.search(&self.base, Scope::Subtree, &filter, attributes).await.map_err(search_failed)?;
        entries.retain(|entry| !entry.is_ref() && !entry.is_intermediate());

        // With several entries the status is not checked, because it may be `sizeLimitExceeded`.
        if entries.len() <= 1 {
            status.success().map_err(search_failed)?;
        } else if !matches!(key, Key::Any) {
            return Err(DirectoryError::Ambiguous);
        }

        match entries.pop() {
            Some(entry) => self.parse_entry(SearchEntry::construct(entry)).map(Some),
            None => Ok(None),
        }
    }

    /// Combines the operator's filter with a condition for `key`. Names and subjects are escaped (RFC 4515, section 3).
    fn filter_for(&self, key: &Key) -> String {
        let condition = match key {
            Key::Name(name) => {
                let name = ldap_escape(name);
                let alternatives: String =
                    self.name_attributes.iter().map(|attribute| format!("({attribute}={name})")).collect();
                format!("(|{alternatives})")
            }
            Key::Subject(subject) => {
                let escaped: String = subject.iter().map(|byte| format!("\\{byte:02x}")).collect();
                format!("({}={escaped})", self.id_attribute)
            }
            Key::Any => String::new(),
        };
        format!("(&{}{condition})", self.filter)
    }

    fn username_attribute(&self) -> &str {
        self.name_attributes.first().map_or("", String::as_str)
    }

    fn parse_entry(&self, entry: SearchEntry) -> Result<Entry, DirectoryError> {
        let SearchEntry { dn, attrs: text_attributes, bin_attrs: binary_attributes } = entry;
        let text = |name| values_of(&text_attributes, name).first().cloned();

        // `ldap3` treats every value that is valid UTF-8 as text, so a binary `objectGUID` can be in either map.
        let subject = match text(&self.id_attribute) {
            Some(subject) => subject.into_bytes(),
            None => values_of(&binary_attributes, &self.id_attribute).last().cloned().unwrap_or_default(),
        };
        if subject.is_empty() || subject.len() > SUBJECT_BYTES_MAX || dn.is_empty() {
            return Err(DirectoryError::MissingId { dn, attribute: self.id_attribute.clone() });
        }

        let username = text(self.username_attribute()).unwrap_or_default();
        let nickname = text("displayName").or_else(|| text("cn")).unwrap_or_default();
        let login_names = self.name_attributes.iter().flat_map(|name| values_of(&text_attributes, name));
        Ok(Entry {
            dn,
            identity: Identity { subject, login: username.clone(), username, nickname },
            login_names: login_names.cloned().collect(),
            standing: Standing::read(|name| values_of(&text_attributes, name)),
        })
    }
}

/// The values of the attribute `name`, or an empty slice if the entry lacks it. LDAP ignores the case of attribute names.
fn values_of<'a, T>(attributes: &'a HashMap<String, Vec<T>>, name: &str) -> &'a [T] {
    match attributes.iter().find(|(attribute, _)| attribute.eq_ignore_ascii_case(name)) {
        Some((_, values)) => values,
        None => &[],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn object_guid_is_formatted_as_windows_shows_it() {
        let bytes = *b"\x33\x22\x11\x00\x55\x44\x77\x66\x88\x99\xaa\xbb\xcc\xdd\xee\xff";
        assert_eq!(guid_text(bytes), "00112233-4455-6677-8899-aabbccddeeff");
    }
}
