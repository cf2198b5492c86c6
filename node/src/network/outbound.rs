//! The HTTP client for external services, such as a certificate authority or a push service. A node sends no request
//! unless an operator has turned such a service on.
//!
//! Unlike the other nodes of the cluster, these servers are verified with the system's root certificates and the
//! system's clock. Redirects are not followed.

use std::error::Error;
use std::net::{SocketAddr, ToSocketAddrs as _};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};
use std::{io, thread, vec};

use http::header::RETRY_AFTER;
use http::{HeaderMap, Request, Response, Uri};
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::body::Bytes;
use hyper_rustls::HttpsConnector;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::client::legacy::connect::{HttpConnector, dns};
use hyper_util::client::proxy::matcher::Matcher;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use node_base::causes::causes;
use rustls::pki_types::pem::{self, PemObject as _};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{CertificateError, ClientConfig, RootCertStore};
use tokio::net::TcpStream;
use tokio::sync::{OnceCell, Semaphore, oneshot};
use tokio::time::error::Elapsed;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tower::util::BoxCloneSyncService;
use tower::{BoxError, ServiceExt as _, service_fn};

/// Timeout of a whole request, from the DNS lookup to the last byte of the response. A download may take longer, as
/// long as no single step or pause exceeds this time.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Largest response body that [`Outbound::send`] accepts.
const BODY_BYTES_MAX: usize = 256 << 10;

/// Most DNS lookups that run at the same time in this process. Each lookup blocks a thread of its own.
const LOOKUPS_MAX: usize = 32;

/// Length to which [`printable`] truncates a text, in characters.
const ERROR_CHARS_MAX: usize = 400;

/// Opens a TCP connection to the host of a URL, directly or through the proxy.
type Connector = BoxCloneSyncService<Uri, TokioIo<TcpStream>, BoxError>;

type HttpsClient = Client<HttpsConnector<Connector>, Full<Bytes>>;

/// The `--outbound-*` settings.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Settings {
    /// PEM file with root certificates to trust in addition to those of the system.
    pub ca: Option<PathBuf>,
    /// URL of a proxy for HTTPS requests, in the form `http://[USER:PASSWORD@]HOST:PORT`.
    pub proxy: Option<String>,
}

/// An `--outbound-*` setting cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    /// `--outbound-proxy` is not an `http://` URL.
    #[error("--outbound-proxy must be like http://proxy.example.org:3128")]
    InvalidProxy,
    /// The file of `--outbound-ca` cannot be read, or is not valid PEM.
    #[error("--outbound-ca {file}: {error}")]
    UnreadableCa {
        /// The value of `--outbound-ca`.
        file: PathBuf,
        /// The error of reading or parsing the file.
        error: pem::Error,
    },
    /// The file of `--outbound-ca` contains no usable certificate.
    #[error("--outbound-ca {file}: it holds no PEM certificate")]
    EmptyCa {
        /// The value of `--outbound-ca`.
        file: PathBuf,
    },
}

/// Why a request has no complete response. The text never contains the URL, whose path may be a secret.
///
/// Texts that may quote the other server pass through [`printable`]. For that reason no variant exposes its cause as
/// [`Error::source`].
#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    /// The file of `--outbound-ca` has become unusable since the start.
    #[error("{0}")]
    Settings(SettingsError),
    /// rustls has refused the client's configuration.
    #[error("{0}")]
    TlsSetup(rustls::Error),
    /// A local operation has failed: starting a thread, or writing a download to its file.
    #[error("{0}")]
    Io(io::Error),
    /// The DNS lookup, the connection or the TLS handshake has failed, or the server has sent no valid HTTP response.
    #[error("{}", describe_client_error(.0))]
    Client(hyper_util::client::legacy::Error),
    /// The body of the response has ended early, or exceeds the size limit.
    #[error("{}", printable(&causes(&**.0)))]
    Body(BoxError),
    /// The server has not answered within [`TIMEOUT`].
    #[error("timed out")]
    TimedOut,
}

impl From<Elapsed> for RequestError {
    fn from(_: Elapsed) -> Self {
        RequestError::TimedOut
    }
}

/// A request of [`Outbound::send`] has failed.
#[derive(Debug, thiserror::Error)]
#[error("cannot reach {}: {reason}{}", printable(.host), advice(.reason))]
pub struct Unreachable {
    host: String,
    reason: RequestError,
}

impl Settings {
    /// Checks the proxy's URL, and reads the file with the root certificates.
    ///
    /// # Errors
    /// [`SettingsError`] names the setting that is wrong.
    pub fn check(&self) -> Result<(), SettingsError> {
        if self.proxy.is_some() && self.proxy_address().is_none() {
            return Err(SettingsError::InvalidProxy);
        }
        self.extra_roots()?;
        Ok(())
    }

    /// The proxy's URL without user name and password; `None` if no proxy is set, or its URL is not `http://`.
    pub fn proxy_address(&self) -> Option<Uri> {
        let proxy = self.proxy_matcher().intercept(&Uri::from_static("https://example.invalid"))?;
        Some(proxy.uri().clone()).filter(|uri| uri.scheme_str() == Some("http"))
    }

    /// The rule that sends HTTPS requests, and no others, through the proxy.
    fn proxy_matcher(&self) -> Matcher {
        Matcher::builder().https(self.proxy.as_deref().unwrap_or_default()).build_lossy()
    }

    /// The root certificates in the file of `--outbound-ca`. Without that setting, the store is empty.
    fn extra_roots(&self) -> Result<RootCertStore, SettingsError> {
        let mut roots = RootCertStore::empty();
        let Some(file) = &self.ca else { return Ok(roots) };
        let certificates = CertificateDer::pem_file_iter(file)
            .and_then(Iterator::collect::<Result<Vec<_>, _>>)
            .map_err(|error| SettingsError::UnreadableCa { file: file.clone(), error })?;
        roots.add_parsable_certificates(certificates);
        if roots.is_empty() {
            return Err(SettingsError::EmptyCa { file: file.clone() });
        }
        Ok(roots)
    }
}

/// An HTTP and HTTPS client with a pool of connections.
#[derive(Debug)]
pub struct Outbound {
    settings: Settings,
    /// The client is built on first use, because parsing the system's root certificates would double the time that a
    /// node takes to start.
    client: OnceCell<HttpsClient>,
}

impl Outbound {
    /// Creates the client. This does no I/O.
    pub fn new(settings: Settings) -> Arc<Outbound> {
        Arc::new(Outbound { settings, client: OnceCell::new() })
    }

    /// Sends a request and returns the complete response, even if its status code is an error.
    ///
    /// # Errors
    /// There is no complete response within [`TIMEOUT`], or its body exceeds [`BODY_BYTES_MAX`].
    pub async fn send(&self, request: Request<Bytes>) -> Result<Response<Bytes>, Unreachable> {
        let host = request.uri().host().unwrap_or_default().to_owned();
        let result = timeout(TIMEOUT, self.exchange(request)).await.unwrap_or(Err(RequestError::TimedOut));
        result.map_err(|reason| Unreachable { host, reason })
    }

    async fn exchange(&self, request: Request<Bytes>) -> Result<Response<Bytes>, RequestError> {
        let response = self.client().await?.request(request.map(Full::new)).await.map_err(RequestError::Client)?;
        let (head, body) = response.into_parts();
        let body = Limited::new(body, BODY_BYTES_MAX).collect().await.map_err(RequestError::Body)?;
        Ok(Response::from_parts(head, body.to_bytes()))
    }

    /// Sends a GET request and streams the response's body into `file`, even if the status code is an error. Returns
    /// the status code and the headers.
    ///
    /// # Errors
    /// Nothing arrives for [`TIMEOUT`], the body exceeds `bytes_max`, or `file` cannot be written.
    pub async fn download(
        &self,
        url: Uri,
        bytes_max: usize,
        file: &mut impl io::Write,
    ) -> Result<http::response::Parts, RequestError> {
        let client = self.client().await?;
        let (head, body) = timeout(TIMEOUT, client.get(url)).await?.map_err(RequestError::Client)?.into_parts();
        let mut body = Limited::new(body, bytes_max);
        while let Some(frame) = timeout(TIMEOUT, body.frame()).await? {
            let data = frame.map_err(RequestError::Body)?.into_data().unwrap_or_default();
            file.write_all(&data).map_err(RequestError::Io)?;
        }
        Ok(head)
    }

    async fn client(&self) -> Result<&HttpsClient, RequestError> {
        self.client.get_or_try_init(|| self.build_client()).await
    }

    async fn build_client(&self) -> Result<HttpsClient, RequestError> {
        let connector = HttpsConnector::from((connector(self.settings.proxy_matcher()), self.tls_config().await?));
        Ok(Client::builder(TokioExecutor::new()).pool_timer(TokioTimer::new()).build(connector))
    }

    /// Performs a TLS handshake on a connection of another protocol than HTTP, and verifies that the server has a
    /// certificate for `host`. It has no timeout, and reads the root certificates again each time.
    ///
    /// # Errors
    /// The root certificates cannot be read, or the handshake fails. The error's text may quote the server.
    pub async fn start_tls(&self, stream: TcpStream, host: &str) -> io::Result<TlsStream<TcpStream>> {
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let config = self.tls_config().await.map_err(io::Error::other)?;
        TlsConnector::from(Arc::new(config)).connect(name, stream).await
    }

    /// Builds a TLS configuration that trusts the system's root certificates and those of `--outbound-ca`.
    async fn tls_config(&self) -> Result<ClientConfig, RequestError> {
        let mut roots = self.settings.extra_roots().map_err(RequestError::Settings)?;
        let system_roots = on_thread(rustls_native_certs::load_native_certs).await.map_err(RequestError::Io)?;
        roots.add_parsable_certificates(system_roots.certs);

        // The default provider offers all of ring's key exchange groups, which matters because many servers lack X25519.
        #[expect(deprecated, reason = "ring has no post-quantum keys; docs/dependencies.md says why it stays")]
        let provider = rustls::crypto::ring::default_provider();
        let tls = ClientConfig::builder_with_provider(provider.into())
            .with_safe_default_protocol_versions()
            .map_err(RequestError::TlsSetup)?
            .with_root_certificates(roots)
            .with_no_client_auth();
        Ok(tls)
    }
}

/// Builds a connector that uses an HTTP `CONNECT` tunnel for the URLs that `proxies` matches, and plain TCP for others.
fn connector(proxies: Matcher) -> Connector {
    let mut tcp = HttpConnector::new_with_resolver(service_fn(|name: dns::Name| lookup(name.to_string(), 0)));
    tcp.enforce_http(false);
    tcp.set_nodelay(true);
    tcp.set_connect_timeout(Some(TIMEOUT));

    let proxies = Arc::new(proxies);
    Connector::new(service_fn(move |uri: Uri| {
        let tcp = tcp.clone();
        let proxy = proxies.intercept(&uri);
        async move {
            let Some(proxy) = proxy else { return Ok(tcp.oneshot(uri).await?) };
            let mut tunnel = Tunnel::new(proxy.uri().clone(), tcp);
            if let Some(credentials) = proxy.basic_auth() {
                tunnel = tunnel.with_auth(credentials.clone());
            }
            Ok(tunnel.oneshot(uri).await?)
        }
    }))
}

/// Looks up a host name with the system's resolver, and returns its addresses with `port`. It has no timeout.
///
/// # Errors
/// The name does not resolve, or no thread can be started.
pub async fn lookup(host: String, port: u16) -> io::Result<vec::IntoIter<SocketAddr>> {
    static LOOKUPS: Semaphore = Semaphore::const_new(LOOKUPS_MAX);
    let permit = LOOKUPS.acquire().await.map_err(io::Error::other)?;
    let lookup = move || {
        // The thread holds the permit, because a lookup goes on after its request has timed out.
        let _permit = permit;
        (host, port).to_socket_addrs()
    };
    on_thread(lookup).await?
}

/// Runs blocking work on a new thread. It avoids tokio's pool of blocking threads, which must stay free for storage.
async fn on_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> io::Result<T> {
    let (done, result) = oneshot::channel();
    thread::Builder::new().name("outbound".into()).spawn(move || drop(done.send(work())))?;
    result.await.map_err(io::Error::other)
}

/// Describes an error of hyper's client by its causes, because the error's own text is only "client error".
fn describe_client_error(error: &hyper_util::client::legacy::Error) -> String {
    printable(&causes(error.source().unwrap_or(error)))
}

/// The advice to append to the text of a failed request; empty if there is none.
fn advice(reason: &RequestError) -> &'static str {
    match reason {
        RequestError::Client(error) if is_unknown_issuer(error) => "; see --outbound-ca",
        _ => "",
    }
}

/// Whether an error, or one of its causes, says that the server's certificate is not from a trusted CA.
fn is_unknown_issuer(error: &(dyn Error + 'static)) -> bool {
    if let Some(tls_error) = error.downcast_ref::<rustls::Error>() {
        return matches!(tls_error, rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer));
    }
    match error.downcast_ref::<io::Error>() {
        // `io::Error::source` would skip the error that is wrapped directly.
        Some(io_error) => io_error.get_ref().is_some_and(|wrapped| is_unknown_issuer(wrapped)),
        None => error.source().is_some_and(is_unknown_issuer),
    }
}

/// The delay that a response asks for in its `Retry-After` header, which holds either seconds or a date (RFC 9110,
/// section 10.2.3). `now_ms` is the current time in milliseconds since 1970. Returns `None` if the header is missing or
/// malformed, or if its date is in the past.
pub fn retry_after(headers: &HeaderMap, now_ms: u64) -> Option<Duration> {
    let value = headers.get(RETRY_AFTER)?.to_str().ok()?;
    if let Ok(seconds) = value.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let now = UNIX_EPOCH + Duration::from_millis(now_ms);
    httpdate::parse_http_date(value).ok()?.duration_since(now).ok()
}

/// Makes a text from another server safe to show on one line of a log or a terminal. The text is truncated to
/// [`ERROR_CHARS_MAX`] characters, and everything but printable ASCII is replaced by spaces.
pub fn printable(text: &str) -> String {
    text.chars().take(ERROR_CHARS_MAX).map(|c| if c.is_ascii_graphic() { c } else { ' ' }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_issuer_is_found_inside_nested_io_errors() {
        // tokio-rustls and hyper-rustls each wrap the error of the handshake in an `io::Error`.
        let wrapped = |error| io::Error::other(io::Error::other(rustls::Error::InvalidCertificate(error)));
        assert!(is_unknown_issuer(&wrapped(CertificateError::UnknownIssuer)));
        assert!(!is_unknown_issuer(&wrapped(CertificateError::Expired)));
    }
}
