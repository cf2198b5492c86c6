//! Password hashing, on a thread of its own. One hash takes tens of milliseconds and 9 MiB of memory.
//!
//! Clients send the SHA-256 of the password in lowercase hexadecimal, and this text is the secret that is hashed here.
//! The service hashes on only one thread, so that consensus always has a core of a small machine to itself.
//!
//! The queue is bounded and fair, by subnet and then by connection ([`FairQueue`]). A client with many hashes therefore
//! waits for its own, and is the first to be refused when the queue is full. Connections that recently sent a wrong
//! password form a separate group, so attackers do not starve the rest of their subnet. A job that has not begun after
//! [`PASSWORD_WAIT_MAX`] is refused.
//!
//! A client that times out disconnects and retries with the same password. If the queue served abandoned jobs in order,
//! waiting clients would get no answer and time out as well, without end. Abandoned jobs therefore come last
//! ([`Passwords::while_connected`]), and a full queue drops them first.

use std::collections::VecDeque;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, Weak};
use std::time::Duration;
use std::{fmt, io, thread};

use argon2::password_hash::phc::{Output, ParamsString, PasswordHash, Salt};
use argon2::{Algorithm, Argon2, Block, Params, Version};
use chat_state::credential::StoredCredential;
use data_encoding::HEXLOWER;
use node_base::env::{Clock, Entropy};
use node_base::fairness::fair_queue::{Bounds, FairQueue};
use node_base::fairness::network::Network;
use node_base::limits::{AUTH_FAILURE_DELAY, PASSWORD_WAIT_MAX};
use node_base::tunables::{Argon2Cost, tunables};
use node_storage::lower_thread_priority;
use sha2::{Digest, Sha256};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, timeout_at};
use wire::limits::PASSWORD_DIGITS;
use zeroize::Zeroizing;

use crate::connection::bridge::{ConnKey, Origin};
use crate::service::auth::login_throttle::LoginAttempt;

/// Passwords that wait to be hashed, at a few KiB each. [`PASSWORD_WAIT_MAX`] is the usual limit: this one is far
/// higher, so that a flood from one address cannot refuse others at that address a place in the queue.
const PASSWORDS_WAITING_MAX: usize = 2048;

/// Passwords of one connection that wait to be hashed. Further ones are refused as busy. A client on a socket needs
/// one, while an HTTP/2 connection may carry the logins of many people.
const PASSWORDS_PER_CONNECTION_MAX: usize = 8;

/// Niceness of the thread that hashes passwords. Somebody who logs in waits a tenth of a second in any case.
const PASSWORD_NICE: i32 = 7;

/// Highest cost of a stored hash: memory in KiB, passes, and lanes. No release has made a more expensive one.
const COST_MAX: (u32, u32, u32) = (64 * 1024, 16, 4);

/// Blocks of 1 KiB that are reserved for a hash, more than it needs. Unused blocks are never touched and cost no
/// memory.
///
/// Allocators map an area of this size separately (glibc: always above 32 MiB), and return it to the system when it is
/// dropped. A smaller area would stay with the process for good.
const RESERVED_BLOCKS: usize = 33 * 1024;

/// Error text for a password that [`is_digest`] refuses.
pub(in crate::service) const NO_DIGEST: &str = "a password is sent as 64 lowercase hexadecimal digits: the SHA-256 of its UTF-8 text in \
                                    normal form C, and never in clear";

/// Whether `password` has the form that clients send: [`PASSWORD_DIGITS`] lowercase hexadecimal digits.
pub(crate) fn is_digest(password: &str) -> bool {
    password.len() == PASSWORD_DIGITS && password.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

/// Reason why a password was not checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum PasswordError {
    /// Too many passwords wait already.
    #[error("too many passwords are waiting to be hashed")]
    Busy,
    /// The account was throttled for the whole wait. The next check is possible after this time.
    #[error("too many failed logins")]
    Throttled(Duration),
    /// The thread has stopped, a stored hash is damaged, or the operating system has no randomness for a salt.
    #[error("passwords cannot be hashed")]
    Failed,
}

type Work = Box<dyn FnOnce(&mut Hasher) + Send>;

/// Password in the queue.
struct PasswordJob {
    id: u64,
    work: Work,
    requester: Requester,
}

/// Client that waits for a hash.
#[derive(Clone)]
struct Requester {
    /// Subnet and connection, the keys in the fair queue.
    origin: Origin,
    /// Reference to a value that is dropped when the client disconnects; `None` if nothing reports that.
    connected: Option<Weak<()>>,
    /// Whether the connection recently gave a wrong password.
    has_failed: bool,
}

impl Requester {
    const NODE: Requester = Requester { origin: Origin::NODE, connected: None, has_failed: false };

    /// Whether the client has disconnected.
    fn has_disconnected(&self) -> bool {
        self.connected.as_ref().is_some_and(|connected| connected.strong_count() == 0)
    }

    fn group(&self) -> Group {
        (self.origin.network, self.has_failed)
    }
}

/// Group in the fair queue: a subnet, and [`Requester::has_failed`].
type Group = (Network, bool);

/// Queue in front of the password thread.
#[derive(Default)]
struct Queue {
    state: Mutex<QueueState>,
    changed: Condvar,
}

struct QueueState {
    jobs: FairQueue<Group, ConnKey, PasswordJob>,
    /// Jobs whose clients had disconnected when they reached the head of the queue.
    left: VecDeque<PasswordJob>,
    last_id: u64,
    closed: bool,
}

impl Default for QueueState {
    fn default() -> QueueState {
        let bounds = Bounds {
            waiting_max: PASSWORDS_WAITING_MAX,
            waiting_per_key_max: PASSWORDS_PER_CONNECTION_MAX,
            in_flight_per_key_max: 1,
        };
        QueueState { jobs: FairQueue::new(bounds), left: VecDeque::new(), last_id: 0, closed: false }
    }
}

impl QueueState {
    /// Adds a job and returns its id. When the queue is full, this job or another one is dropped, and the dropped one's
    /// client receives [`PasswordError::Busy`].
    fn push(&mut self, work: Work, requester: Requester) -> u64 {
        if self.jobs.len() + self.left.len() >= PASSWORDS_WAITING_MAX && self.left.pop_front().is_none() {
            self.jobs.take_if(|job| job.requester.has_disconnected());
        }
        self.last_id += 1;
        self.jobs.push(
            requester.group(),
            requester.origin.connection,
            PasswordJob { id: self.last_id, work, requester },
        );
        self.last_id
    }

    /// Drops a job, unless it has begun.
    fn cancel(&mut self, id: u64, requester: &Requester) {
        if self.jobs.take_of(requester.group(), requester.origin.connection, |job| job.id == id).is_none() {
            self.left.retain(|job| job.id != id);
        }
    }

    fn next(&mut self) -> Option<PasswordJob> {
        let mut begun = self.jobs.begin();
        while let Some((group, connection, job)) = begun {
            // The job is reported as done at once: with one thread, no other job begins before it ends.
            self.jobs.done(group, connection);
            if !job.requester.has_disconnected() {
                return Some(job);
            }
            self.left.push_back(job);
            // An abandoned job does not use up the turn, or a flood of them would starve the others of its group.
            begun = self.jobs.begin_where(usize::MAX, |other, _, _| other == group).or_else(|| self.jobs.begin());
        }
        self.left.pop_front()
    }
}

impl Queue {
    fn lock(&self) -> MutexGuard<'_, QueueState> {
        self.state.lock().expect("nobody panics while holding this lock")
    }

    fn push(&self, work: Work, requester: Requester) -> Result<u64, PasswordError> {
        let mut state = self.lock();
        if state.closed {
            return Err(PasswordError::Failed);
        }
        let id = state.push(work, requester);
        drop(state);
        self.changed.notify_one();
        Ok(id)
    }
}

/// Shared handle; its drop ends the thread.
struct Handle(Arc<Queue>);

impl Drop for Handle {
    fn drop(&mut self) {
        self.0.lock().closed = true;
        self.0.changed.notify_one();
    }
}

/// Handle to the password thread, which ends when the last clone is dropped.
#[derive(Clone)]
pub(in crate::service) struct Passwords {
    clock: Clock,
    /// Cost of new hashes.
    cost: Argon2Cost,
    handle: Arc<Handle>,
    requester: Requester,
}

impl fmt::Debug for Passwords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Passwords(..)")
    }
}

impl Passwords {
    /// Starts the thread, which makes new hashes at this `cost`. While idle it holds no memory for hashing.
    ///
    /// # Errors
    /// The thread cannot be started.
    pub(in crate::service) fn start(clock: Clock, entropy: Entropy, cost: Argon2Cost) -> io::Result<Passwords> {
        let queue = Arc::new(Queue::default());
        let served = Arc::clone(&queue);
        thread::Builder::new().name("password".into()).spawn(move || serve(&served, Hasher::new(entropy, cost)))?;
        Ok(Passwords { clock, cost, handle: Arc::new(Handle(queue)), requester: Requester::NODE })
    }

    /// Returns a handle for a request from `origin`.
    pub(in crate::service) fn asked_from(&self, origin: Origin) -> Passwords {
        Passwords { requester: Requester { origin, ..Requester::NODE }, ..self.clone() }
    }

    /// Returns a handle for a client that may disconnect. Once `connected` is dropped, all other jobs come first.
    pub(in crate::service) fn while_connected(mut self, connected: &Arc<()>) -> Passwords {
        self.requester.connected = Some(Arc::downgrade(connected));
        self
    }

    /// Whether a stored hash is cheaper to attack than a new one would be.
    pub(in crate::service) fn is_weak(&self, credential: &StoredCredential) -> bool {
        let StoredCredential::Argon2(hash) = credential else { return true };
        let (memory, passes, _) = self.cost;
        parse_hash(hash).is_none_or(|(params, ..)| params.m_cost().saturating_mul(params.t_cost()) < memory * passes)
    }

    /// Hashes a new password, under a random salt, into PHC text form.
    ///
    /// # Errors
    /// See [`PasswordError`].
    pub(in crate::service) async fn hash(&self, password: String) -> Result<StoredCredential, PasswordError> {
        let password = Zeroizing::new(password);
        let work = move |hasher: &mut Hasher| {
            hasher.hash(&password).map(StoredCredential::Argon2).ok_or(PasswordError::Failed)
        };
        self.run(&self.requester, self.deadline(), work).await
    }

    /// Checks `password` against `hash`. Without a hash (no account has that name) the answer is `false`, after the
    /// same time. While the account is throttled the check waits, for up to [`PASSWORD_WAIT_MAX`].
    ///
    /// # Errors
    /// See [`PasswordError`].
    pub(in crate::service) async fn verify(
        &self,
        attempt: LoginAttempt,
        password: String,
        hash: Option<StoredCredential>,
    ) -> Result<bool, PasswordError> {
        let requester = Requester { has_failed: attempt.connection_has_failed(), ..self.requester.clone() };
        let shared = Arc::new((attempt, Zeroizing::new(password), hash));
        let attempt = &shared.0;
        let deadline = self.deadline();
        loop {
            let delay = attempt.delay();
            if delay.is_zero() {
                let shared = Arc::clone(&shared);
                let work = move |hasher: &mut Hasher| hasher.check(&shared.0, &shared.1, shared.2.as_ref());
                if let Some(right) = self.run(&requester, deadline, work).await? {
                    return Ok(right);
                }
                continue;
            }
            // A client that has left gives up too, so that only open connections compete for the next check.
            if timeout_at(deadline, sleep(delay)).await.is_err() || requester.has_disconnected() {
                attempt.was_refused();
                return Err(PasswordError::Throttled(attempt.delay()));
            }
        }
    }

    fn deadline(&self) -> Instant {
        self.clock.now() + PASSWORD_WAIT_MAX
    }

    /// Runs `work` on the thread, unless `deadline` comes before its start.
    async fn run<T: Send + 'static>(
        &self,
        requester: &Requester,
        deadline: Instant,
        work: impl FnOnce(&mut Hasher) -> Result<T, PasswordError> + Send + 'static,
    ) -> Result<T, PasswordError> {
        let (answer, mut answered) = oneshot::channel();
        let work = Box::new(move |hasher: &mut Hasher| {
            // If the requesting task has ended, the work is skipped.
            if !answer.is_closed() {
                let _ = answer.send(work(hasher));
            }
        });
        let queue = &self.handle.0;
        let id = queue.push(work, requester.clone())?;
        if let Ok(answer) = timeout_at(deadline, &mut answered).await {
            // The channel closes without an answer when the job was dropped from the full queue.
            let Ok(result) = answer else {
                sleep(AUTH_FAILURE_DELAY).await;
                return Err(PasswordError::Busy);
            };
            return result;
        }
        // A hash that has begun is awaited. Under overload every job begins just before its deadline.
        queue.lock().cancel(id, requester);
        answered.await.unwrap_or(Err(PasswordError::Busy))
    }
}

fn serve(queue: &Queue, mut hasher: Hasher) {
    lower_thread_priority(PASSWORD_NICE);
    let mut state = queue.lock();
    loop {
        if let Some(job) = state.next() {
            drop(state);
            (job.work)(&mut hasher);
            state = queue.lock();
        } else if state.closed {
            return;
        } else {
            hasher.memory = Vec::new();
            state = queue.changed.wait(state).expect("nobody panics while holding this lock");
        }
    }
}

/// Splits an Argon2id hash in PHC form. `None` if it is malformed, or too costly to verify.
pub(crate) fn parse_hash(hash: &str) -> Option<(Params, Salt, Output)> {
    let hash = PasswordHash::new(hash).ok()?;
    let params = Params::try_from(&hash).ok()?;
    let is_known = hash.algorithm == Algorithm::Argon2id.ident() && hash.version == Some(Version::V0x13.into());
    // Somebody may have changed the backup from which this hash comes.
    let is_bounded = params.m_cost() <= COST_MAX.0 && params.t_cost() <= COST_MAX.1 && params.p_cost() <= COST_MAX.2;
    let output = hash.hash.filter(|output| output.len() == Params::DEFAULT_OUTPUT_LEN)?;
    (is_known && is_bounded).then_some((params, hash.salt?, output))
}

/// Hashes a new password on the calling thread, for a command that runs outside the node. `None` without randomness.
pub(crate) fn hash_password(entropy: Entropy, password: &str) -> Option<StoredCredential> {
    Hasher::new(entropy, tunables().password_cost).hash(password).map(StoredCredential::Argon2)
}

/// Argon2id with its working memory, which is kept from one hash to the next while jobs wait.
struct Hasher {
    entropy: Entropy,
    cost: Argon2Cost,
    memory: Vec<Block>,
}

impl Hasher {
    fn new(entropy: Entropy, cost: Argon2Cost) -> Hasher {
        Hasher { entropy, cost, memory: Vec::new() }
    }

    fn params(&self) -> Option<Params> {
        let (memory, passes, lanes) = self.cost;
        Params::new(memory, passes, lanes, None).ok()
    }

    fn hash(&mut self, password: &str) -> Option<String> {
        let params = self.params()?;
        let salt = self.entropy.bytes::<16>().ok()?;
        let output = self.derive(&params, password, &salt)?;
        let hash = PasswordHash {
            algorithm: Algorithm::Argon2id.ident(),
            version: Some(Version::V0x13.into()),
            params: ParamsString::try_from(&params).ok()?,
            salt: Some(Salt::new(&salt).ok()?),
            hash: Some(output),
        };
        Some(hash.to_string())
    }

    /// Checks and counts one attempt. `None` if another attempt has throttled the account since this one was queued.
    fn check(
        &mut self,
        attempt: &LoginAttempt,
        password: &str,
        hash: Option<&StoredCredential>,
    ) -> Result<Option<bool>, PasswordError> {
        if !attempt.delay().is_zero() {
            return Ok(None);
        }
        let right = match hash {
            Some(StoredCredential::Argon2(hash)) => self.verify(password, hash),
            Some(StoredCredential::Token(digest)) if is_token(password, digest) => Some(true),
            // The password is hashed anyway, so that the time reveals neither an unknown name nor the kind of account.
            Some(_) | None => self.params().and_then(|params| self.derive(&params, password, &[0; 16])).map(|_| false),
        };
        let right = right.ok_or(PasswordError::Failed)?;
        if !right {
            attempt.was_wrong();
        }
        Ok(Some(right))
    }

    fn verify(&mut self, password: &str, hash: &str) -> Option<bool> {
        let (params, salt, expected) = parse_hash(hash)?;
        let output = self.derive(&params, password, &salt)?;
        // The comparison of two `Output`s takes constant time.
        Some(output == expected)
    }

    fn derive(&mut self, params: &Params, password: &str, salt: &[u8]) -> Option<Output> {
        let blocks = params.block_count();
        self.memory.reserve_exact(RESERVED_BLOCKS.saturating_sub(self.memory.len()));
        self.memory.resize(blocks, Block::new());
        let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params.clone());
        let mut output = [0; Params::DEFAULT_OUTPUT_LEN];
        argon2
            .hash_password_into_with_memory(password.as_bytes(), salt, &mut output, &mut self.memory[..blocks])
            .ok()?;
        Output::new(&output).ok()
    }
}

/// Whether the SHA-256 of `password` is the hexadecimal `digest` of a bot's token. An empty digest matches nothing.
fn is_token(password: &str, digest: &str) -> bool {
    let stored = HEXLOWER.decode(digest.as_bytes()).ok().and_then(|bytes| Output::new(&bytes).ok());
    // The comparison of two `Output`s takes constant time.
    stored.is_some() && stored == Output::new(&Sha256::digest(password)).ok()
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt;

    use argon2::password_hash::{PasswordHasher, PasswordVerifier};

    use super::*;
    use crate::service::auth::login_throttle::{AccountHash, AttemptSource, LoginThrottle};

    fn start() -> Passwords {
        Passwords::start(Clock::system(), Entropy::system(), tunables().password_cost).unwrap()
    }

    fn attempt() -> LoginAttempt {
        LoginThrottle::new(Clock::system(), Entropy::seeded(1))
            .attempt(AccountHash::of("alice"), AttemptSource { origin: Origin::NODE, device: 0 })
    }

    /// Keeps the thread busy until the returned sender is dropped.
    fn kept_busy(queue: &Queue) -> std::sync::mpsc::Sender<()> {
        let (free, busy) = std::sync::mpsc::channel();
        let (begun, has_begun) = std::sync::mpsc::channel();
        let work = Box::new(move |_: &mut Hasher| {
            begun.send(()).unwrap();
            let _ = busy.recv();
        });
        queue.push(work, Requester::NODE).unwrap();
        has_begun.recv().unwrap();
        free
    }

    #[tokio::test]
    async fn passwords_are_zeroized() {
        let passwords = start();
        let digest = "0123456789abcdef".repeat(4);
        let at = digest.as_ptr().addr() as u64;
        let memory = std::fs::File::open("/proc/self/mem").unwrap();
        passwords.hash(digest.clone()).await.unwrap();
        let mut found = [0; 64];
        memory.read_exact_at(&mut found, at).unwrap();
        assert_eq!(found, digest.as_bytes(), "this one is still in use");
        passwords.hash(digest).await.unwrap();
        memory.read_exact_at(&mut found, at).unwrap();
        // The allocator overwrites the beginning of freed memory with its own data.
        assert_ne!(&found[16..], &b"0123456789abcdef".repeat(3)[..]);
    }

    #[tokio::test]
    async fn only_the_right_password_verifies() {
        let passwords = start();
        let hash = passwords.hash("secret".into()).await.unwrap();
        assert!(hash.encode().starts_with("$argon2id$v=19$m=9216,t=4,p=1$"), "{}", hash.encode());
        assert_ne!(hash, passwords.hash("secret".into()).await.unwrap(), "salts differ");
        assert_eq!(passwords.verify(attempt(), "secret".into(), Some(hash.clone())).await, Ok(true));
        assert_eq!(passwords.verify(attempt(), "Secret".into(), Some(hash)).await, Ok(false));
        assert_eq!(passwords.verify(attempt(), "secret".into(), None).await, Ok(false));
        let damaged = passwords.verify(attempt(), "secret".into(), Some(StoredCredential::Argon2("damaged".into())));
        assert_eq!(damaged.await, Err(PasswordError::Failed));
    }

    /// A client with a connection of its own.
    fn requester(network: u8, connection: u64, connected: &Arc<()>) -> Requester {
        let network = Network::V4([192, 0, 2, network]);
        let origin = Origin { network, connection: ConnKey::Channel(connection) };
        Requester { origin, connected: Some(Arc::downgrade(connected)), has_failed: false }
    }

    /// Returns the order in which the thread does jobs that were queued while it was busy.
    fn order(ask: impl FnOnce(&dyn Fn(u64, Requester))) -> Vec<u64> {
        let passwords = start();
        let queue = &passwords.handle.0;
        let free = kept_busy(queue);
        let (order, done) = std::sync::mpsc::channel();
        ask(&|name, requester| {
            let order = order.clone();
            queue.push(Box::new(move |_| order.send(name).unwrap()), requester).unwrap();
        });
        drop((free, order));
        done.iter().collect()
    }

    #[test]
    fn abandoned_jobs_run_last_and_are_dropped_first() {
        let (connected, gone) = (Arc::new(()), Arc::new(()));
        let count = PASSWORDS_WAITING_MAX as u64;
        let order = order(|ask| {
            for name in 0..count {
                ask(name, requester(1, name, if name < 3 { &gone } else { &connected }));
            }
            ask(count, requester(1, count, &connected));
            drop(gone);
            ask(count + 1, requester(1, count + 1, &connected));
        });
        let expected = (3..count).chain([count + 1, 1, 2]);
        assert_eq!(order, expected.collect::<Vec<_>>(), "a full queue accepts a job only in place of an abandoned one");
    }

    #[test]
    fn busy_connection_delays_only_itself() {
        let connected = Arc::new(());
        let order = order(|ask| {
            for name in 0..400 {
                ask(name, requester(1, 1, &connected));
            }
            ask(1000, requester(1, 2, &connected));
            ask(2000, requester(2, 1, &connected));
        });
        assert_eq!(order[..3], [0, 2000, 1000]);
        assert_eq!(order.len(), PASSWORDS_PER_CONNECTION_MAX + 2);
    }

    #[test]
    fn attackers_and_abandoned_jobs_do_not_starve_their_subnet() {
        let (connected, gone) = (Arc::new(()), Arc::new(()));
        let order = order(|ask| {
            for name in 0..300 {
                ask(name, Requester { has_failed: true, ..requester(1, name, &connected) });
                ask(name + 300, requester(1, name + 300, &gone));
            }
            ask(1000, requester(1, 1000, &connected));
            drop(gone);
        });
        assert_eq!(order[..3], [0, 1000, 1]);
    }

    #[tokio::test]
    async fn queued_job_is_dropped_at_its_deadline() {
        let passwords = start();
        let _free = kept_busy(&passwords.handle.0);
        let answer = passwords.run(&Requester::NODE, passwords.clock.now(), |_| Ok(())).await;
        assert_eq!(answer, Err(PasswordError::Busy));
        assert!(passwords.handle.0.lock().jobs.is_empty());
    }

    #[test]
    fn hashes_are_compatible_with_the_argon2_crate() {
        let mut hasher = Hasher::new(Entropy::system(), tunables().password_cost);
        let ours = hasher.hash("secret").unwrap();
        let library = Argon2::default();
        assert_eq!(library.verify_password(b"secret", &PasswordHash::new(&ours).unwrap()), Ok(()));
        let (memory, passes, lanes) = (64, 2, 1);
        let params = Params::new(memory, passes, lanes, None).unwrap();
        let library = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
        let theirs: PasswordHash = library.hash_password_with_salt(b"secret", b"some salt").unwrap();
        assert_eq!(hasher.verify("secret", &theirs.to_string()), Some(true));
        assert_eq!(hasher.verify("other", &theirs.to_string()), Some(false));
        for cost in ["m=4294967295,t=1,p=1", "m=9216,t=4294967295,p=1"] {
            assert_eq!(hasher.verify("secret", &ours.replace("m=9216,t=4,p=1", cost)), None, "{cost}");
        }
    }

    #[test]
    fn unknown_name_costs_as_much_as_a_real_one() {
        let mut hasher = Hasher::new(Entropy::system(), tunables().password_cost);
        assert_eq!(hasher.check(&attempt(), "anything", None), Ok(Some(false)));
        assert_eq!(hasher.memory.len(), tunables().password_cost.0 as usize, "one block for each KiB");
    }

    #[test]
    fn wrong_or_revoked_token_costs_as_much_as_a_wrong_password() {
        let stored = StoredCredential::Token(HEXLOWER.encode(&Sha256::digest("token")));
        let cases = [
            ("token", &stored, true),
            ("other", &stored, false),
            ("token", &StoredCredential::Unset, false),
            ("", &StoredCredential::Unset, false),
        ];
        for (password, hash, is_right) in cases {
            let mut hasher = Hasher::new(Entropy::system(), tunables().password_cost);
            assert_eq!(hasher.check(&attempt(), password, Some(hash)), Ok(Some(is_right)), "{password} for {hash:?}");
            assert_eq!(hasher.memory.is_empty(), is_right, "{password} for {hash:?}");
        }
    }

    #[tokio::test]
    async fn concurrent_attempts_do_not_bypass_login_throttling() {
        let passwords = start();
        // The clock of the throttle stands still, and clients that have left do not wait for it.
        let (login_throttle, passwords) =
            (LoginThrottle::new(Clock::manual(0), Entropy::seeded(1)), passwords.while_connected(&Arc::new(())));
        let attempt =
            login_throttle.attempt(AccountHash::of("alice"), AttemptSource { origin: Origin::NODE, device: 0 });
        let mut attempts = tokio::task::JoinSet::new();
        for _ in 0..PASSWORDS_PER_CONNECTION_MAX {
            let (passwords, attempt) = (passwords.clone(), attempt.clone());
            attempts.spawn(async move { passwords.verify(attempt, "guess".into(), None).await });
        }
        let answers = attempts.join_all().await;
        let refused = answers.iter().filter(|answer| matches!(answer, Err(PasswordError::Throttled(_)))).count();
        assert_eq!((login_throttle.counts().wrong, login_throttle.counts().refused, refused), (5, 3, 3), "{answers:?}");
    }

    #[tokio::test]
    async fn full_queue_returns_busy() {
        let passwords = start();
        let queue = &passwords.handle.0;
        let _free = kept_busy(queue);
        for _ in 0..PASSWORDS_PER_CONNECTION_MAX {
            queue.push(Box::new(|_| {}), Requester::NODE).unwrap();
        }
        assert_eq!(passwords.verify(attempt(), "x".into(), None).await, Err(PasswordError::Busy));
    }
}
