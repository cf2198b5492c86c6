use std::collections::VecDeque;
use std::vec::Vec;

use proptest::prelude::*;

use super::*;

type Small = Writes<4>;

fn at(ms: u64) -> Millis {
    Millis::from_ms(ms)
}

fn session(last_seq: u64) -> Session<'static> {
    Session { last_seq, ..Default::default() }
}

fn refusal(code: Code, retry_ms: u64) -> Error<'static> {
    Error { code, text: "", retry_ms }
}

/// Writes on a connection, of which `count` are unanswered, after number 10.
fn writes(count: u64) -> Small {
    let mut writes = Small::new();
    writes.handle_session(&session(10)).expect("a new device");
    for seq in 11..11 + count {
        assert_eq!(writes.assign(), Some(seq));
    }
    writes
}

fn sent(writes: &mut Small, now: Millis) -> Vec<u64> {
    core::iter::from_fn(|| writes.poll_send(now)).map(|due| due.seq).collect()
}

fn answer(writes: &mut Small, seq: u64, code: Option<Code>, now: Millis) -> Disposition {
    let error = code.map(|code| refusal(code, 0));
    writes.handle_answer(seq, error.as_ref().map_or(Ok(()), Err), now)
}

#[test]
fn window_slides_when_the_oldest_write_is_answered() {
    let mut writes = writes(7);
    assert_eq!(sent(&mut writes, at(0)), [11, 12, 13, 14]);
    assert_eq!(answer(&mut writes, 12, None, at(1)), Disposition::Final);
    assert_eq!(sent(&mut writes, at(1)), [], "the first is still open");
    assert_eq!(answer(&mut writes, 11, None, at(2)), Disposition::Final);
    assert_eq!(sent(&mut writes, at(2)), [15, 16]);
    assert_eq!((writes.first_unanswered(), writes.unanswered(), writes.in_flight()), (13, 5, 4));
    for seq in 13..=16 {
        assert_eq!(answer(&mut writes, seq, None, at(3)), Disposition::Final);
        assert_eq!(answer(&mut writes, seq, None, at(3)), Disposition::Nothing, "a second time");
    }
    assert_eq!(sent(&mut writes, at(3)), [17]);
}

#[test]
fn retryable_error_drains_then_retries_from_the_oldest_write() {
    let mut writes = writes(5);
    assert_eq!(sent(&mut writes, at(0)), [11, 12, 13, 14]);
    assert_eq!(answer(&mut writes, 11, None, at(0)), Disposition::Final);
    assert_eq!(writes.handle_answer(12, Err(&refusal(Code::Busy, 700)), at(5)), Disposition::Again);
    assert_eq!(sent(&mut writes, at(5)), [], "others are in flight");
    assert_eq!(answer(&mut writes, 13, Some(Code::OutOfOrder), at(6)), Disposition::Again);
    assert_eq!(writes.poll_timeout(), None);
    assert_eq!(answer(&mut writes, 14, Some(Code::OutOfOrder), at(8)), Disposition::Again);
    assert_eq!(writes.poll_timeout(), Some(at(708)));
    assert_eq!(sent(&mut writes, at(707)), []);
    assert_eq!(sent(&mut writes, at(708)), [12, 13, 14, 15]);
}

#[test]
fn backoff_is_capped_and_resets_on_success() {
    let mut writes = writes(1);
    let mut now = 0;
    for expected in [50, 100, 200, 400, 800, 1600, 3200, 5000, 5000] {
        assert_eq!(sent(&mut writes, at(now)), [11]);
        answer(&mut writes, 11, Some(Code::Unavailable), at(now));
        now += expected;
        assert_eq!(sent(&mut writes, at(now - 1)), []);
        assert_eq!(writes.poll_timeout(), Some(at(now)));
    }
    assert_eq!(sent(&mut writes, at(now)), [11]);
    writes.handle_answer(11, Err(&refusal(Code::Busy, u64::MAX)), at(now));
    assert_eq!(writes.poll_timeout(), Some(at(now + RETRY_MS_MAX)), "a node cannot delay a device indefinitely");
    now += RETRY_MS_MAX;
    sent(&mut writes, at(now));
    answer(&mut writes, 11, None, at(now));
    writes.assign();
    assert_eq!(sent(&mut writes, at(now)), [12]);
    answer(&mut writes, 12, Some(Code::Undecided), at(now));
    assert_eq!(writes.poll_timeout(), Some(at(now + WRITE_BACKOFF_MS_MIN)));
}

#[test]
fn permanent_refusal_does_not_block_later_writes() {
    let mut writes = writes(5);
    sent(&mut writes, at(0));
    assert_eq!(answer(&mut writes, 11, Some(Code::PeerGone), at(1)), Disposition::Final);
    assert_eq!(sent(&mut writes, at(1)), [15]);
    assert_eq!(writes.first_unanswered(), 12);
}

#[test]
fn no_op_write_consumes_an_unused_sequence_number() {
    let mut writes = writes(2);
    assert_eq!(sent(&mut writes, at(0)), [11, 12]);
    assert_eq!(answer(&mut writes, 11, Some(Code::UnknownRequest), at(0)), Disposition::Final);
    assert_eq!(answer(&mut writes, 12, Some(Code::OutOfOrder), at(0)), Disposition::Again);
    let now = writes.poll_timeout().expect("a wait");
    assert_eq!(writes.poll_send(now), Some(Due { seq: 11, blank: true }));
    assert_eq!(writes.poll_send(now), Some(Due { seq: 12, blank: false }));
    writes.handle_lost();
    writes.handle_session(&session(10)).expect("its own numbers");
    assert_eq!(writes.poll_send(now), Some(Due { seq: 11, blank: true }), "it stays one");
    assert_eq!(answer(&mut writes, 11, Some(Code::NoSuchConversation), now), Disposition::Nothing);
    assert_eq!(writes.first_unanswered(), 12);
    assert_eq!(blank(11).seq(), Some(11));
}

#[test]
fn number_consumed_by_a_malformed_write_does_not_block_later_writes() {
    let mut writes = writes(2);
    let now = at(0);
    assert_eq!(sent(&mut writes, now), [11, 12]);
    assert_eq!(answer(&mut writes, 11, Some(Code::Malformed), now), Disposition::Final);
    assert_eq!(answer(&mut writes, 12, Some(Code::OutOfOrder), now), Disposition::Again);
    let now = writes.poll_timeout().expect("it waits");
    assert_eq!(writes.poll_send(now), Some(Due { seq: 11, blank: true }));
    // The node has kept its answer to the write.
    assert_eq!(answer(&mut writes, 11, Some(Code::Malformed), now), Disposition::Nothing);
    assert_eq!((writes.first_unanswered(), writes.poll_send(now)), (12, Some(Due { seq: 12, blank: false })));
}

#[test]
fn in_flight_writes_are_retried_after_reconnecting() {
    let mut writes = writes(4);
    sent(&mut writes, at(0));
    answer(&mut writes, 12, None, at(0));
    writes.handle_lost();
    assert_eq!((sent(&mut writes, at(0)), writes.in_flight()), (Vec::new(), 0));
    assert_eq!(writes.assign(), Some(15), "writing goes on without a connection");
    let stale = Session { stale: true, last_seq: 2, ..Default::default() };
    writes.handle_session(&stale).expect("a session without a majority proves nothing");
    assert_eq!(sent(&mut writes, at(0)), []);
    writes.handle_session(&session(13)).expect("its own numbers");
    assert_eq!(
        sent(&mut writes, at(0)),
        [11, 13, 14],
        "only the reply shows what was applied; 15 is outside the window"
    );
}

#[test]
fn no_writes_are_sent_while_logged_out() {
    let mut writes = writes(3);
    sent(&mut writes, at(0));
    assert_eq!(answer(&mut writes, 11, Some(Code::Revoked), at(0)), Disposition::Again);
    assert_eq!(
        answer(&mut writes, 12, Some(Code::NotLoggedIn), at(0)),
        Disposition::Nothing,
        "it is not in flight any more"
    );
    assert_eq!((sent(&mut writes, at(u64::MAX)), writes.poll_timeout()), (Vec::new(), None));
    writes.handle_session(&session(10)).expect("its own numbers");
    assert_eq!(sent(&mut writes, at(0)), [11, 12, 13]);
}

#[test]
fn detects_sequence_numbers_from_another_history() {
    for (last_seq, fits) in [(9, false), (10, true), (13, true), (14, false), (u64::MAX, false)] {
        let mut writes = writes(3);
        let result = writes.handle_session(&session(last_seq));
        assert_eq!(result, if fits { Ok(()) } else { Err(Mismatch { first: 11, last: 13, last_seq }) });
        assert_eq!(sent(&mut writes, at(0)).is_empty(), !fits);
    }
    for last_seq in [0, 9, 10, 14, u64::MAX - 1] {
        let mut writes = writes(0);
        assert_eq!(writes.handle_session(&session(last_seq)), Ok(()), "nothing depends on it");
        assert_eq!(writes.assign(), (last_seq < u64::MAX - 1).then_some(last_seq + 1));
    }
    assert!(writes(0).handle_session(&session(u64::MAX)).is_err());
    assert_eq!(Small::new().assign(), None, "the node has not sent its session yet");
}

#[test]
fn unanswered_writes_are_restored_from_disk() {
    let mut writes = Small::restored([5, 7, 8, 9, 10]).expect("rising");
    assert_eq!((writes.first_unanswered(), writes.unanswered(), writes.assign()), (5, 6, Some(11)));
    writes.handle_session(&session(6)).expect("its own numbers");
    assert_eq!(sent(&mut writes, at(0)), [5, 7, 8], "a window from 5 on");
    for (unanswered, bad) in
        [(&[0][..], 0), (&[5, 5], 5), (&[5, 4], 4), (&[5, 6, 10], 10), (&[5, 10], 10), (&[u64::MAX], u64::MAX)]
    {
        assert_eq!(Small::restored(unanswered.iter().copied()).err(), Some(bad), "{unanswered:?}");
    }
    assert!(Small::restored([5, 9]).is_ok(), "5 to 8 were in flight");
    assert!(Small::restored([]).is_ok_and(|writes| writes.unanswered() == 0));
}

#[test]
fn handles_every_input_in_every_phase() {
    let phases: [fn() -> Small; 6] = [
        Small::new,
        || writes(0),
        || writes(6),
        || {
            let mut in_flight = writes(6);
            sent(&mut in_flight, at(0));
            in_flight
        },
        || {
            let mut draining = writes(6);
            sent(&mut draining, at(0));
            answer(&mut draining, 12, Some(Code::Busy), at(0));
            draining
        },
        || {
            let mut waiting = writes(1);
            sent(&mut waiting, at(0));
            answer(&mut waiting, 11, Some(Code::Malformed), at(0));
            waiting
        },
    ];
    let codes = Code::ALL.iter().copied().chain([Code::Unknown(0), Code::Unknown(150), Code::Unknown(u16::MAX)]);
    for phase in phases {
        for code in codes.clone().map(Some).chain([None]) {
            for seq in [0, 10, 11, 12, 13, 14, 15, 16, 17, u64::MAX] {
                let mut writes = phase();
                answer(&mut writes, seq, code, at(u64::MAX));
                let _ = (writes.poll_timeout(), writes.poll_send(at(u64::MAX)), writes.assign());
                writes.handle_lost();
                assert_eq!(writes.in_flight(), 0);
                let _ = writes.handle_session(&session(seq));
                assert!(sent(&mut writes, at(0)).len() <= 4);
            }
        }
    }
}

// ---- a simulated node and link -----------------------------------------------------------------------------

/// Numbers of a device in the cluster, under the rules of the replicated state.
#[derive(Debug, Default)]
struct Cluster {
    /// Writes that were applied, each with whether the rules refused it.
    applied: Vec<(Content, bool)>,
}

/// Content of a write. It is the number of the write, so that the order shows; a blank has none.
type Content = Option<u64>;

/// Number of outcomes that are kept, fewer than in a real cluster.
const KEPT: u64 = 8;

impl Cluster {
    fn last_seq(&self) -> u64 {
        self.applied.len() as u64
    }

    fn take(&mut self, seq: u64, content: Content) -> Result<(), Code> {
        let place = usize::try_from(seq - 1).expect("a small number");
        if seq == self.last_seq() + 1 {
            // A blank names no conversation, and every fifth write breaks a rule.
            self.applied.push((content, content.is_none_or(|content| content % 5 == 0)));
        } else if seq > self.last_seq() {
            return Err(Code::OutOfOrder);
        } else if seq <= self.last_seq().saturating_sub(KEPT) {
            return Err(Code::AlreadyDone);
        }
        if self.applied[place].1 { Err(Code::NoSuchConversation) } else { Ok(()) }
    }
}

/// Result of a run, and each of its steps.
#[derive(Debug, PartialEq)]
struct Run {
    applied: Vec<(Content, bool)>,
    answers: Vec<(u64, Option<u16>)>,
    trace: Vec<std::string::String>,
}

const WRITES: u64 = 40;

/// Sends [`WRITES`] writes over connections that break, to nodes that refuse. The last steps have no faults.
fn run(seed: u64) -> Run {
    let mut random = fastrand::Rng::with_seed(seed);
    let mut cluster = Cluster::default();
    let mut writes = Small::new();
    let mut trace = Vec::new();
    let mut answers = Vec::new();
    let mut now = at(0);
    // The connection keeps the order in both directions. `late` has the writes that reach the log after the connection
    // broke.
    let mut to_node = VecDeque::<(u64, Content)>::new();
    let mut to_client = VecDeque::<(u64, Result<(), Code>)>::new();
    let mut late = Vec::<(u64, Content)>::new();
    let mut connected = false;
    let mut highest_on_connection = None::<u64>;
    for step in 0..20_000_u64 {
        let faults = step < 2_000;
        now = now.after(random.u64(..40));
        if !connected {
            writes.handle_session(&session(cluster.last_seq())).expect("one history");
            (connected, highest_on_connection) = (true, None);
        }
        if answers.len() as u64 + writes.unanswered() < WRITES && random.u64(..3) == 0 {
            writes.assign().expect("a session");
        }
        while let Some(Due { seq, blank }) = writes.poll_send(now) {
            // All numbers between two that are sent were answered.
            let from = highest_on_connection.map_or(writes.first_unanswered(), |highest| highest + 1);
            assert!((from..seq).all(|skipped| answers.iter().any(|&(done, _)| done == skipped)), "{seq} before {from}");
            highest_on_connection = highest_on_connection.max(Some(seq));
            trace.push(std::format!("{now} send {seq} {blank}"));
            to_node.push_back((seq, (!blank).then_some(seq)));
        }
        if random.bool()
            && let Some((seq, content)) = to_node.pop_front()
        {
            let outcome = match if faults { random.u64(..12) } else { 12 } {
                0 => Err(Code::Busy),
                // No answer and no decision: the write may be applied later, or never.
                1 => {
                    late.push((seq, content));
                    Err(Code::Undecided)
                }
                2 => {
                    let _answer_lost = cluster.take(seq, content);
                    Err(Code::Undecided)
                }
                // A node that does not know this request.
                3 if content.is_some_and(|content| content % 7 == 0) => Err(Code::UnknownRequest),
                _ => cluster.take(seq, content),
            };
            to_client.push_back((seq, outcome));
        }
        if random.bool()
            && let Some((seq, outcome)) = to_client.pop_front()
        {
            let error = outcome.err().map(|code| refusal(code, random.u64(..200)));
            let disposition = writes.handle_answer(seq, error.as_ref().map_or(Ok(()), Err), now);
            trace.push(std::format!("{now} answer {seq} {outcome:?} {disposition:?}"));
            if disposition == Disposition::Final {
                answers.push((seq, outcome.err().map(Code::number)));
            }
        }
        if !late.is_empty() && random.u64(..10) == 0 {
            let (seq, content) = late.swap_remove(random.usize(..late.len()));
            let _nobody_waits = cluster.take(seq, content);
            // A log may hold the write more than once.
            let _nobody_waits = cluster.take(seq, content);
        }
        if faults && random.u64(..40) == 0 {
            trace.push(std::format!("{now} lost"));
            // Requests on their way to the node may still arrive, in any order. Answers do not.
            late.extend(to_node.drain(..).filter(|_| random.bool()));
            to_client.clear();
            writes.handle_lost();
            connected = false;
        }
        if answers.len() as u64 == WRITES && writes.unanswered() == 0 {
            break;
        }
    }
    assert_eq!(writes.unanswered(), 0, "everything is answered in the end");
    Run { applied: cluster.applied, answers, trace }
}

/// Checks that every write was applied once and in order, and answered once with its true outcome.
fn check(seed: u64) {
    let outcome = run(seed);
    assert_eq!(outcome.applied.len() as u64, WRITES);
    for (place, (content, refused)) in outcome.applied.iter().enumerate() {
        let seq = place as u64 + 1;
        let answers: Vec<_> = outcome.answers.iter().filter(|(answered, _)| *answered == seq).collect();
        assert_eq!(answers.len(), 1, "write {seq}");
        let code = answers[0].1.map(Code::from_number);
        match content {
            Some(content) => {
                assert_eq!(*content, seq);
                let by_rule = if *refused { Some(Code::NoSuchConversation) } else { None };
                // One node did not know the request, but another had applied it before.
                let by_node = code == Some(Code::UnknownRequest);
                assert!(code == by_rule || code == Some(Code::AlreadyDone) || by_node, "write {seq}: {code:?}");
            }
            None => assert_eq!(code, Some(Code::UnknownRequest), "a blank in place of write {seq}"),
        }
    }
    assert_eq!(run(seed), outcome, "the same seed gives the same run");
}

#[test]
fn writes_are_applied_once_and_in_order_for_the_first_seeds() {
    (0..40).for_each(check);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    #[test]
    fn writes_are_applied_once_and_in_order(seed in any::<u64>()) {
        check(seed);
    }
}
