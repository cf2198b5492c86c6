//! The HTTP client for other services, such as a certificate authority. A node sends no request unless an operator has
//! turned such a service on.
//!
//! Unlike peers, these servers are verified with the system's roots and the real clock. Redirects are not followed.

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
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::{ClientConfig, RootCertStore};
use tokio::net::TcpStream;
use tokio::sync::{OnceCell, Semaphore, oneshot};
use tower::util::BoxCloneSyncService;
use tower::{BoxError, ServiceExt as _, service_fn};

/// Timeout of a whole request.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Bytes of a response's body.
const BODY_BYTES_MAX: usize = 256 << 10;

/// DNS lookups at once, each on a thread.
const LOOKUPS_MAX: usize = 32;

/// Characters of another server's error message that are kept.
const ERROR_CHARS_MAX: usize = 400;

type Connector = BoxCloneSyncService<Uri, TokioIo<TcpStream>, BoxError>;

/// The `--outbound-*` settings.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Settings {
    /// PEM file with roots to trust besides the system's.
    pub ca: Option<PathBuf>,
    /// `http://[USER:PASSWORD@]HOST:PORT` of a proxy for HTTPS requests.
    pub proxy: Option<String>,
}

impl Settings {
    /// Checks the settings.
    ///
    /// # Errors
    /// The text names the wrong one.
    pub fn check(&self) -> Result<(), String> {
        if self.proxy.is_some() && self.proxy_address().is_none() {
            return Err("--outbound-proxy must be like http://proxy.example.org:3128".into());
        }
        self.roots().map(drop)
    }

    /// The proxy without its credentials.
    pub fn proxy_address(&self) -> Option<Uri> {
        let proxy = self.matcher().intercept(&Uri::from_static("https://example.invalid"))?;
        Some(proxy.uri().clone()).filter(|uri| uri.scheme_str() == Some("http"))
    }

    fn matcher(&self) -> Matcher {
        Matcher::builder().https(self.proxy.as_deref().unwrap_or_default()).build()
    }

    fn roots(&self) -> Result<RootCertStore, String> {
        let mut roots = RootCertStore::empty();
        let Some(file) = &self.ca else { return Ok(roots) };
        let wrong = |why: &dyn ToString| format!("--outbound-ca {}: {}", file.display(), why.to_string());
        let found = CertificateDer::pem_file_iter(file).and_then(Iterator::collect::<Result<Vec<_>, _>>);
        roots.add_parsable_certificates(found.map_err(|error| wrong(&error))?);
        if roots.is_empty() { Err(wrong(&"it holds no PEM certificate")) } else { Ok(roots) }
    }
}

/// A pool of connections.
#[derive(Debug)]
pub struct Outbound {
    settings: Settings,
    /// Built on first use, because parsing the system's roots would double the time of a start.
    client: OnceCell<Client<HttpsConnector<Connector>, Full<Bytes>>>,
}

impl Outbound {
    /// Creates the client. This does no I/O.
    pub fn new(settings: Settings) -> Arc<Outbound> {
        Arc::new(Outbound { settings, client: OnceCell::new() })
    }

    /// Sends a request, and returns the response whatever its status.
    ///
    /// # Errors
    /// There is no complete response within [`TIMEOUT`], or it is too long. The text names only the host, because a path
    /// may be a secret.
    pub async fn send(&self, request: Request<Bytes>) -> Result<Response<Bytes>, String> {
        let host = request.uri().host().unwrap_or_default().to_owned();
        let exchange = async {
            let client = self.client.get_or_try_init(|| self.build()).await?;
            // hyper's own text is only "client error".
            let cause = |error: &(dyn Error + 'static)| causes(error.source().unwrap_or(error));
            let (head, body) =
                client.request(request.map(Full::new)).await.map_err(|error| cause(&error))?.into_parts();
            Ok::<_, BoxError>(Response::from_parts(
                head,
                Limited::new(body, BODY_BYTES_MAX).collect().await?.to_bytes(),
            ))
        };
        let response = tokio::time::timeout(TIMEOUT, exchange).await.unwrap_or_else(|_| Err("timed out".into()));
        response.map_err(|error| {
            let advice = if error.to_string().contains("UnknownIssuer") { "; see --outbound-ca" } else { "" };
            printable(&format!("cannot reach {host}: {error}{advice}"))
        })
    }

    /// Writes the body of the response to a GET into `file`, whatever its status, and returns its head.
    ///
    /// # Errors
    /// Nothing arrives for [`TIMEOUT`], or the body is too long or cannot be written. The text does not quote the URL.
    pub async fn download(
        &self,
        url: Uri,
        bytes_max: usize,
        file: &mut impl io::Write,
    ) -> Result<http::response::Parts, String> {
        let exchange = async {
            let client = self.client.get_or_try_init(|| self.build()).await?;
            let (head, body) = tokio::time::timeout(TIMEOUT, client.get(url)).await??.into_parts();
            let mut body = Limited::new(body, bytes_max);
            while let Some(frame) = tokio::time::timeout(TIMEOUT, body.frame()).await? {
                file.write_all(&frame?.into_data().unwrap_or_default())?;
            }
            Ok::<_, BoxError>(head)
        };
        exchange.await.map_err(|error| printable(&causes(error.source().unwrap_or(&*error))))
    }

    async fn build(&self) -> Result<Client<HttpsConnector<Connector>, Full<Bytes>>, BoxError> {
        let mut roots = self.settings.roots()?;
        roots.add_parsable_certificates(on_thread(rustls_native_certs::load_native_certs).await?.certs);
        // With all groups, because many servers lack X25519.
        #[expect(deprecated, reason = "ring has no post-quantum keys; docs/dependencies.md says why it stays")]
        let provider = rustls::crypto::ring::default_provider();
        let tls = ClientConfig::builder_with_provider(provider.into()).with_safe_default_protocol_versions()?;
        let tls = tls.with_root_certificates(roots).with_no_client_auth();
        let mut tcp = HttpConnector::new_with_resolver(service_fn(resolve));
        let proxies = Arc::new(self.settings.matcher());
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(TIMEOUT));
        let connector = Connector::new(service_fn(move |uri: Uri| {
            let tcp = tcp.clone();
            let proxy = proxies.intercept(&uri);
            async move {
                let Some(proxy) = proxy else { return Ok(tcp.oneshot(uri).await?) };
                let tunnel = Tunnel::new(proxy.uri().clone(), tcp);
                Ok(proxy.basic_auth().cloned().into_iter().fold(tunnel, Tunnel::with_auth).oneshot(uri).await?)
            }
        }));
        Ok(Client::builder(TokioExecutor::new()).pool_timer(TokioTimer::new()).build((connector, tls).into()))
    }
}

async fn resolve(name: dns::Name) -> io::Result<vec::IntoIter<SocketAddr>> {
    static LOOKUPS: Semaphore = Semaphore::const_new(LOOKUPS_MAX);
    let permit = LOOKUPS.acquire().await.map_err(io::Error::other)?;
    on_thread(move || ((name.as_str(), 0).to_socket_addrs(), permit).0).await?
}

/// Runs blocking work outside of tokio's pool, which storage needs.
async fn on_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> io::Result<T> {
    let (done, result) = oneshot::channel();
    thread::Builder::new().name("outbound".into()).spawn(move || drop(done.send(work())))?;
    result.await.map_err(io::Error::other)
}

/// The delay that a response asks for at `now_ms` since 1970 (RFC 9110, section 10.2.3).
pub fn retry_after(headers: &HeaderMap, now_ms: u64) -> Option<Duration> {
    let value = headers.get(RETRY_AFTER)?.to_str().ok()?;
    let until =
        || httpdate::parse_http_date(value).ok()?.duration_since(UNIX_EPOCH + Duration::from_millis(now_ms)).ok();
    value.parse().ok().map(Duration::from_secs).or_else(until)
}

/// Makes a text that quotes another server fit for one line of a log or a status.
pub fn printable(text: &str) -> String {
    text.chars().take(ERROR_CHARS_MAX).map(|c| if c.is_ascii_graphic() { c } else { ' ' }).collect()
}
