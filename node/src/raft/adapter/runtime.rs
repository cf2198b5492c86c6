//! openraft's async runtime: tokio, with two timeouts disabled.
//!
//! openraft allows a peer one heartbeat to answer an append, and the shortest election timeout to answer a vote. It
//! then cancels the call and sends everything again. On a slow link, or with large entries, it would retry forever. A
//! [`super::network::Link`] applies its own adaptive timeouts, so these two timeouts do not fire here. All others do.

use std::future::Future;
use std::time::Duration;

use openraft::{AsyncRuntime, OptionalSend, TokioInstant, TokioRuntime};

use crate::limits::{CALL_BACKSTOP, ELECTION_TIMEOUT_MIN, HEARTBEAT};
use crate::task;

/// Type of the runtime; see the module.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Runtime;

/// Replaces the two timeouts for peers by [`CALL_BACKSTOP`].
fn time_for(wanted: Duration) -> Duration {
    // They are recognised by their lengths, because openraft passes no purpose. Its only other timeout, for the end of
    // its own task, is one second.
    if wanted == HEARTBEAT || wanted == ELECTION_TIMEOUT_MIN { CALL_BACKSTOP } else { wanted }
}

impl AsyncRuntime for Runtime {
    type JoinError = <TokioRuntime as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::JoinHandle<T>;
    type Sleep = <TokioRuntime as AsyncRuntime>::Sleep;
    type Instant = TokioInstant;
    type TimeoutError = <TokioRuntime as AsyncRuntime>::TimeoutError;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = <TokioRuntime as AsyncRuntime>::Timeout<R, T>;
    type ThreadLocalRng = <TokioRuntime as AsyncRuntime>::ThreadLocalRng;
    type OneshotSender<T: OptionalSend> = <TokioRuntime as AsyncRuntime>::OneshotSender<T>;
    type OneshotReceiver<T: OptionalSend> = <TokioRuntime as AsyncRuntime>::OneshotReceiver<T>;
    type OneshotReceiverError = <TokioRuntime as AsyncRuntime>::OneshotReceiverError;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        task::spawn(future)
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        TokioRuntime::sleep(duration)
    }

    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        TokioRuntime::sleep_until(deadline)
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(duration: Duration, future: F) -> Self::Timeout<R, F> {
        TokioRuntime::timeout(time_for(duration), future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(deadline: Self::Instant, future: F) -> Self::Timeout<R, F> {
        TokioRuntime::timeout_at(deadline, future)
    }

    fn is_panic(join_error: &Self::JoinError) -> bool {
        TokioRuntime::is_panic(join_error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        TokioRuntime::thread_rng()
    }

    fn oneshot<T: OptionalSend>() -> (Self::OneshotSender<T>, Self::OneshotReceiver<T>) {
        TokioRuntime::oneshot()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_peer_timeouts_are_overridden() {
        for peers in [HEARTBEAT, ELECTION_TIMEOUT_MIN] {
            assert_eq!(time_for(peers), CALL_BACKSTOP);
        }
        // openraft's timeout for the end of its core task.
        assert_eq!(time_for(Duration::from_secs(1)), Duration::from_secs(1));
    }
}
