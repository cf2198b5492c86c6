//! Name resolution and staggered connection attempts to all addresses of a name (Happy Eyeballs).

use std::collections::VecDeque;
use std::future::Future;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use node_base::host::{literal, unmapped};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

/// Delay before the next address of a host name or member is tried, unless the previous one has already failed. Longer
/// than a LAN round trip, and too short to notice.
const DIAL_STAGGER: Duration = Duration::from_millis(250);

/// Addresses that one attempt tries: several names with several addresses each.
const DIAL_TARGETS_MAX: usize = 16;

/// Maximum concurrent DNS lookups. Each can hang for as long as the system resolver does, and holds one of four shared
/// blocking threads.
const RESOLVES_MAX: usize = 2;

/// Limits concurrent DNS lookups. One that hangs holds a thread until the system gives up, even if it was cancelled.
static RESOLVES: LazyLock<Arc<Semaphore>> = LazyLock::new(|| Arc::new(Semaphore::new(RESOLVES_MAX)));

/// Splits `HOST:PORT`. An IPv6 address is written in brackets, and may name its interface (`[fe80::1%eth0]:5555`).
pub fn split(address: &str) -> Option<(&str, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    let bare = host.strip_circumfix('[', ']');
    Some((bare.unwrap_or(host), port.parse().ok()?))
}

/// Resolves `HOST:PORT` to all its addresses, alternating between IPv4 and IPv6.
///
/// # Errors
/// The text is not `HOST:PORT`, or the lookup fails or finds no address.
pub async fn resolve(address: &str) -> io::Result<Vec<SocketAddr>> {
    if let Some(literal) = literal(address) {
        return Ok(vec![literal]);
    }
    let Some((host, port)) = split(address) else {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, "this is not HOST:PORT"));
    };
    let permit = RESOLVES.clone().acquire_owned().await.map_err(io::Error::other)?;
    let host = host.to_owned();
    let looked_up = move || {
        let _permit = permit;
        (host.as_str(), port).to_socket_addrs().map(|found| found.map(unmapped).collect::<Vec<_>>())
    };
    let found = tokio::task::spawn_blocking(looked_up).await.map_err(io::Error::other)??;
    if found.is_empty() {
        return Err(io::Error::new(io::ErrorKind::NotFound, "the name does not resolve to any address"));
    }
    Ok(interleave_families(found))
}

/// Interleaves the address families, starting with that of the first address, and removes duplicates. If one family is
/// unroutable, only every other attempt fails.
fn interleave_families(found: Vec<SocketAddr>) -> Vec<SocketAddr> {
    let first = found.first().is_some_and(SocketAddr::is_ipv6);
    let (mut of_first, mut of_other): (VecDeque<_>, VecDeque<_>) =
        found.into_iter().partition(|address| address.is_ipv6() == first);
    let mut interleaved = Vec::with_capacity(of_first.len() + of_other.len());
    while !of_first.is_empty() || !of_other.is_empty() {
        interleaved.extend(of_first.pop_front());
        interleaved.extend(of_other.pop_front());
    }
    let mut known = Vec::new();
    interleaved.retain(|address| !known.contains(address) && (known.push(*address), true).1);
    interleaved
}

/// Result of a lookup or of an attempt.
enum DialEvent<T> {
    Found(String, io::Result<Vec<SocketAddr>>),
    Tried(SocketAddr, io::Result<T>),
}

/// Tries every address of the `candidates`, and returns the first success with its address.
///
/// The next attempt begins [`DIAL_STAGGER`] after the one before, or at once when that one has failed. Lookups run
/// beside the attempts. The first success ends all others.
///
/// # Errors
/// All attempts have failed. The text lists each address with its error.
pub async fn first<T, F>(candidates: &[String], attempt: impl Fn(SocketAddr) -> F) -> io::Result<(T, SocketAddr)>
where
    T: Send + 'static,
    F: Future<Output = io::Result<T>> + Send + 'static,
{
    let mut steps = JoinSet::new();
    for candidate in candidates {
        let candidate = candidate.clone();
        steps.spawn(async move {
            let found = resolve(&candidate).await;
            DialEvent::Found(candidate, found)
        });
    }
    let mut waiting = VecDeque::new();
    let mut known = Vec::new();
    let mut errors = Vec::new();
    let mut in_flight = 0_usize;
    let mut is_due = false;
    loop {
        if (std::mem::take(&mut is_due) || in_flight == 0)
            && let Some(address) = waiting.pop_front()
        {
            let trying = attempt(address);
            steps.spawn(async move { DialEvent::Tried(address, trying.await) });
            in_flight += 1;
        }
        let step = tokio::select! {
            step = steps.join_next() => step,
            () = tokio::time::sleep(DIAL_STAGGER), if !waiting.is_empty() => {
                is_due = true;
                continue;
            }
        };
        match step {
            None => return Err(io::Error::other(errors.join("; "))),
            Some(Err(error)) => return Err(io::Error::other(error)),
            Some(Ok(DialEvent::Found(_, Ok(found)))) => {
                for address in found {
                    if known.len() < DIAL_TARGETS_MAX && !known.contains(&address) {
                        known.push(address);
                        waiting.push_back(address);
                    }
                }
            }
            Some(Ok(DialEvent::Found(candidate, Err(error)))) => errors.push(format!("{candidate}: {error}")),
            Some(Ok(DialEvent::Tried(address, Ok(done)))) => return Ok((done, address)),
            Some(Ok(DialEvent::Tried(address, Err(error)))) => {
                in_flight -= 1;
                errors.push(format!("{address}: {error}"));
                is_due = true;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use node_base::env::Clock;
    use node_base::host::is_link_local;

    use super::*;

    fn at(text: &str) -> SocketAddr {
        text.parse().unwrap()
    }

    #[test]
    fn splits_host_and_port() {
        assert_eq!(split("name:1"), Some(("name", 1)));
        assert_eq!(split("[::1]:2"), Some(("::1", 2)));
        assert_eq!(split("[fe80::1%eth0]:2"), Some(("fe80::1%eth0", 2)));
        assert_eq!((split("name"), split("name:x")), (None, None));
        assert_eq!(literal("[::ffff:127.0.0.1]:3"), Some(at("127.0.0.1:3")), "the same machine has one spelling");
        assert_eq!(literal("localhost:3"), None);
    }

    #[test]
    fn detects_link_local_addresses() {
        for (text, expected) in [
            ("fe80::1", true),
            ("169.254.7.7", true),
            ("::ffff:169.254.7.7", true),
            ("10.0.0.1", false),
            ("fd00::1", false),
        ] {
            assert_eq!(is_link_local(text.parse().unwrap()), expected, "{text}");
        }
    }

    #[test]
    fn interleaves_address_families() {
        let found = ["[::1]:1", "[::2]:1", "1.0.0.1:1", "[::2]:1", "1.0.0.2:1", "1.0.0.3:1"].map(at);
        let expected = ["[::1]:1", "1.0.0.1:1", "[::2]:1", "1.0.0.2:1", "1.0.0.3:1"].map(at);
        assert_eq!(interleave_families(found.to_vec()), expected);
    }

    #[tokio::test]
    async fn next_attempt_starts_after_the_stagger_or_a_refusal() {
        let tried = Arc::new(Mutex::new(Vec::new()));
        let clock = Clock::system();
        let begun = clock.now();
        let candidates = ["1.0.0.1:1", "1.0.0.2:1", "1.0.0.3:1", "1.0.0.1:1"].map(str::to_owned);
        let record = tried.clone();
        let (found, address) = first(&candidates, move |address| {
            record.lock().unwrap().push((address, clock.now() - begun));
            async move {
                match address.to_string().as_str() {
                    "1.0.0.1:1" => std::future::pending().await,
                    "1.0.0.2:1" => Err(io::ErrorKind::ConnectionRefused.into()),
                    _ => Ok("here"),
                }
            }
        })
        .await
        .unwrap();
        assert_eq!((found, address), ("here", at("1.0.0.3:1")));
        let tried = tried.lock().unwrap();
        let order: Vec<String> = tried.iter().map(|(address, _)| address.to_string()).collect();
        assert_eq!(order, ["1.0.0.1:1", "1.0.0.2:1", "1.0.0.3:1"], "each once");
        assert!(tried[0].1 < tried[1].1 && tried[1].1 >= DIAL_STAGGER, "{tried:?}");
    }

    #[tokio::test]
    async fn error_lists_every_address() {
        let candidates = ["1.0.0.1:1", "1.0.0.2:1"].map(str::to_owned);
        let error = first(&candidates, |_| async { Err::<(), _>(io::ErrorKind::ConnectionRefused.into()) }).await;
        let errors = error.unwrap_err().to_string();
        assert!(errors.contains("1.0.0.1:1: ") && errors.contains("1.0.0.2:1: "), "{errors}");
        assert!(first(&[], |_| async { Ok(()) }).await.is_err());
    }
}
