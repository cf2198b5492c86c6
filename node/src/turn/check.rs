//! The check of a relay, for `node doctor`. It takes the first steps of a browser: it authenticates, gets an allocation,
//! and asks for permission to send to peers (RFC 8656, sections 7 and 9). It sends nothing to any peer.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use futures_util::future::join_all;
use node_base::env::Entropy;
use node_base::host::is_loopback;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::connection::Connection;
use super::credentials::Credentials;
use super::stun::{Attribute, LongTermCredential, Method, Request, Response};
use super::url::{Transport, TurnUrl};
use crate::network::outbound::{self, Outbound, printable};

/// Timeout of the DNS lookup, and then of the whole exchange with an address. Both fit into one request to the admin socket.
const TIMEOUT: Duration = Duration::from_secs(4);

/// Time to wait for the relay to confirm a release. It is short, so that a lost reply does not make a good check time out.
const RELEASE_TIMEOUT: Duration = Duration::from_millis(500);

/// Most addresses of one name that are checked.
const ADDRESSES_MAX: usize = 8;

/// The value of REQUESTED-TRANSPORT that asks the relay to forward over UDP.
const UDP: [u8; 4] = [17, 0, 0, 0];

// Error codes of RFC 8489, section 14.8, and RFC 8656, section 19.
const UNAUTHENTICATED: u16 = 401;
const FORBIDDEN: u16 = 403;
const QUOTA_REACHED: u16 = 486;
const INSUFFICIENT_CAPACITY: u16 = 508;

/// Why calls cannot rely on a URL. The text follows that URL.
#[derive(Debug, thiserror::Error)]
pub(super) enum Fault {
    #[error("its name does not resolve. Correct the URL or the DNS record")]
    UnknownName,
    #[error("this server cannot reach it ({0}). Start the relay, and open its port")]
    Unreachable(#[from] io::Error),
    #[error("TLS has failed ({}). Check its port and its certificate, and see --outbound-ca", printable(&.0.to_string()))]
    Tls(io::Error),
    #[error("what answers there is no TURN relay. Check the port")]
    NotTurn,
    #[error("it asks for no credentials, so anybody can use it. Set use-auth-secret there")]
    Open,
    #[error("it refuses the credentials. Give it the same secret as the servers, and check its clock")]
    WrongCredentials,
    #[error("its quota is reached, or it has no free port. Raise total-quota there")]
    QuotaReached,
    #[error("it does not forward between its own users. Set allowed-peer-ip={0} there")]
    DeniesItself(IpAddr),
    #[error("it answers with error {0}. See its log")]
    Refused(u16),
    #[error("this server cannot check it: {0}")]
    Random(getrandom::Error),
}

/// Something that does not fail the check, but is probably a mistake. The text follows the URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum Advice {
    #[error("other devices cannot reach a loopback address. Give the address of that machine")]
    LoopbackUrl,
    #[error("it lets every user send packets to {0}. Set denied-peer-ip there: see docs/operations/calls.md")]
    Exposes(IpAddr),
}

/// What the checks of all URLs share.
pub(super) struct Check<'a> {
    pub(super) credentials: Credentials,
    pub(super) outbound: &'a Outbound,
    pub(super) entropy: Entropy,
}

impl Check<'_> {
    /// Checks the relay at the addresses of `url`.
    ///
    /// # Errors
    /// No address answers, or one that answers has a fault.
    pub(super) async fn run(&self, url: &TurnUrl) -> Result<Option<Advice>, Fault> {
        let lookup = timeout(TIMEOUT, outbound::lookup(url.host.clone(), url.port)).await;
        let Ok(Ok(addresses)) = lookup else { return Err(Fault::UnknownName) };
        let attempts = addresses.take(ADDRESSES_MAX).map(|address| async move {
            let attempt = timeout(TIMEOUT, self.run_at(url, address)).await;
            attempt.unwrap_or(Err(Fault::Unreachable(io::ErrorKind::TimedOut.into())))
        });

        let advice = combine(join_all(attempts).await)?;
        Ok(if is_loopback(&url.host) { advice.or(Some(Advice::LoopbackUrl)) } else { advice })
    }

    async fn run_at(&self, url: &TurnUrl, address: SocketAddr) -> Result<Option<Advice>, Fault> {
        let connection = match url.transport {
            Transport::Udp => Connection::udp(address).await?,
            Transport::Tcp => Connection::Tcp(TcpStream::connect(address).await?),
            Transport::Tls => {
                let stream = TcpStream::connect(address).await?;
                Connection::Tls(Box::new(self.outbound.start_tls(stream, &url.host).await.map_err(Fault::Tls)?))
            }
        };
        let mut client = Client { connection, entropy: self.entropy, credential: None };
        let relayed_address = client.allocate(&self.credentials).await?;
        let result = client.check_permissions(relayed_address).await;
        client.release().await;
        result
    }
}

/// Combines the results for the addresses of one name. An unreachable address counts only if all are, because this
/// server may lack IPv6, and browsers then use the other addresses too.
fn combine(results: Vec<Result<Option<Advice>, Fault>>) -> Result<Option<Advice>, Fault> {
    let mut combined: Result<Option<Advice>, Fault> = Err(Fault::UnknownName);
    for result in results {
        combined = match (combined, result) {
            (Ok(earlier), Ok(advice)) => Ok(earlier.or(advice)),
            (Ok(earlier), Err(Fault::Unreachable(_))) => Ok(earlier),
            (Err(_), result @ (Ok(_) | Err(Fault::Unreachable(_)))) => result,
            (_, Err(fault)) => return Err(fault),
        };
    }
    combined
}

/// A TURN client with at most one allocation.
struct Client {
    connection: Connection,
    entropy: Entropy,
    /// `None` until the relay has sent its challenge.
    credential: Option<LongTermCredential>,
}

impl Client {
    /// Authenticates and gets an allocation. Returns the address from which the relay would forward.
    async fn allocate(&mut self, Credentials { username, password }: &Credentials) -> Result<IpAddr, Fault> {
        let challenge = self.send_allocate().await?;
        match challenge.error {
            Some(UNAUTHENTICATED) => {}
            Some(code) => return Err(Fault::Refused(code)),
            None => {
                self.release().await;
                return Err(Fault::Open);
            }
        }
        self.credential =
            Some(LongTermCredential::for_challenge(&challenge, username, password).ok_or(Fault::NotTurn)?);

        let response = self.send_allocate().await?;
        match response.error {
            None => response.address(Attribute::XOR_RELAYED_ADDRESS).ok_or(Fault::NotTurn),
            Some(UNAUTHENTICATED) => Err(Fault::WrongCredentials),
            Some(QUOTA_REACHED | INSUFFICIENT_CAPACITY) => Err(Fault::QuotaReached),
            Some(code) => Err(Fault::Refused(code)),
        }
    }

    async fn send_allocate(&mut self) -> Result<Response, Fault> {
        self.send(self.request(Method::ALLOCATE)?.with(Attribute::REQUESTED_TRANSPORT, &UDP)).await
    }

    /// Checks that the relay forwards to its own address, as it must when both sides of a call use it, and that it does
    /// not forward to this server or to its loopback interface.
    async fn check_permissions(&mut self, relayed_address: IpAddr) -> Result<Option<Advice>, Fault> {
        match self.create_permission(relayed_address).await?.error {
            None => {}
            Some(FORBIDDEN) => return Err(Fault::DeniesItself(relayed_address)),
            Some(code) => return Err(Fault::Refused(code)),
        }
        for peer in [Ipv4Addr::LOCALHOST.into(), self.connection.local_address()?] {
            if peer != relayed_address && self.create_permission(peer).await?.error.is_none() {
                return Ok(Some(Advice::Exposes(peer)));
            }
        }
        Ok(None)
    }

    async fn create_permission(&mut self, peer: IpAddr) -> Result<Response, Fault> {
        self.send(self.request(Method::CREATE_PERMISSION)?.with_address(Attribute::XOR_PEER_ADDRESS, peer)).await
    }

    /// Deletes the allocation. A failure says nothing about calls, and the allocation then expires within ten minutes.
    async fn release(&mut self) {
        if let Ok(request) = self.request(Method::REFRESH) {
            let release = self.send(request.with(Attribute::LIFETIME, &0_u32.to_be_bytes()));
            _ = timeout(RELEASE_TIMEOUT, release).await;
        }
    }

    fn request(&self, method: Method) -> Result<Request, Fault> {
        Ok(Request::new(method, self.entropy.bytes().map_err(Fault::Random)?))
    }

    /// Sends a request, signed if there is a credential. A success must then prove that the relay knows the password.
    async fn send(&mut self, mut request: Request) -> Result<Response, Fault> {
        if let Some(credential) = &self.credential {
            request = request.signed(credential);
        }
        let response = self.connection.exchange(&request).await?.ok_or(Fault::NotTurn)?;
        let is_forged = self.credential.as_ref().is_some_and(|credential| !response.is_signed_with(&credential.key));
        if response.error.is_none() && is_forged {
            return Err(Fault::NotTurn);
        }
        Ok(response)
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn unreachable() -> Result<Option<Advice>, Fault> {
        Err(Fault::Unreachable(io::ErrorKind::NetworkUnreachable.into()))
    }

    #[test]
    fn unreachable_address_counts_only_if_no_other_answers() {
        assert_matches!(combine(vec![unreachable(), Ok(None), unreachable()]), Ok(None));
        assert_matches!(combine(vec![unreachable(), unreachable()]), Err(Fault::Unreachable(_)));
    }

    #[test]
    fn fault_at_one_address_is_not_hidden_by_the_others() {
        let results = vec![Ok(None), Err(Fault::WrongCredentials), Ok(None), unreachable()];
        assert_matches!(combine(results), Err(Fault::WrongCredentials));
    }
}
