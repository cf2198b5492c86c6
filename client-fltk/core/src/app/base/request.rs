//! Requests to the driver, which belong to the part that made them (ADR 69).
//!
//! A part keeps a [`Request`], or [`Requests`] for several at a time. The root offers each [`Reply`] to all parts, and
//! only the holder of the matching request can claim it. A late reply therefore needs no other check: it is ignored
//! once the part has been dropped or has replaced its request.

use wire::v2::Code;

use super::cmd::RequestId;
use super::output::Output;
use crate::command::{Answer, Command, Failure};

/// How a command has ended.
pub type Outcome = Result<Answer, Failure>;

/// The driver's answer, on its way to the part that asked.
#[derive(Debug)]
pub(in crate::app) struct Reply {
    id: RequestId,
    /// `None` once a part has claimed the reply.
    outcome: Option<Outcome>,
}

impl Reply {
    pub(in crate::app) fn new(id: RequestId, outcome: Outcome) -> Self {
        Self { id, outcome: Some(outcome) }
    }

    /// The code with which the cluster has refused the request, unless a part has claimed the reply.
    pub(in crate::app) fn refusal_code(&self) -> Option<Code> {
        if let Some(Err(Failure::Refused(refusal))) = &self.outcome { Some(refusal.code) } else { None }
    }

    /// The outcome, if no part has claimed it.
    pub(in crate::app) fn into_unclaimed(self) -> Option<Outcome> {
        self.outcome
    }
}

/// The requests of a part that are in flight, each with a `T` that says what it is for.
#[derive(Debug)]
pub(in crate::app) struct Requests<T> {
    in_flight: Vec<(RequestId, T)>,
}

impl<T> Default for Requests<T> {
    fn default() -> Self {
        Self { in_flight: Vec::new() }
    }
}

impl<T> Requests<T> {
    /// Sends a command, and keeps waiting for the earlier ones too.
    pub(in crate::app) fn add(&mut self, command: Command, purpose: T, out: &mut Output) -> RequestId {
        let id = if is_users_write(&command) { out.send(command) } else { out.send_quietly(command) };
        self.in_flight.push((id, purpose));
        id
    }

    /// Sends a command. Replies to the earlier ones will be ignored.
    pub(in crate::app) fn replace(&mut self, command: Command, purpose: T, out: &mut Output) {
        self.cancel();
        self.add(command, purpose, out);
    }

    /// Stops waiting for all replies. Writes that were already sent still take effect.
    pub(in crate::app) fn cancel(&mut self) {
        self.in_flight.clear();
    }

    /// Takes over the requests of a part that is merged into this one.
    pub(in crate::app) fn absorb(&mut self, other: Self) {
        self.in_flight.extend(other.in_flight);
    }

    /// Takes the reply if it answers one of these requests.
    pub(in crate::app) fn claim(&mut self, reply: &mut Reply) -> Option<(T, Outcome)> {
        let index = self.in_flight.iter().position(|(id, _)| *id == reply.id)?;
        let (_, purpose) = self.in_flight.remove(index);
        Some((purpose, reply.outcome.take()?))
    }

    pub(in crate::app) fn is_waiting(&self) -> bool {
        !self.in_flight.is_empty()
    }

    /// What the requests in flight are for, oldest first.
    pub(in crate::app) fn purposes(&self) -> impl Iterator<Item = &T> {
        self.in_flight.iter().map(|(_, purpose)| purpose)
    }
}

/// At most one request in flight.
#[derive(Debug, Default)]
pub(in crate::app) struct Request(Requests<()>);

impl Request {
    /// Sends a command. The reply to an earlier command will be ignored.
    pub(in crate::app) fn ask(&mut self, command: Command, out: &mut Output) {
        self.0.replace(command, (), out);
    }

    /// Takes the reply if it answers the latest command.
    pub(in crate::app) fn claim(&mut self, reply: &mut Reply) -> Option<Outcome> {
        self.0.claim(reply).map(|((), outcome)| outcome)
    }

    pub(in crate::app) fn is_waiting(&self) -> bool {
        self.0.is_waiting()
    }
}

/// Whether a command makes a change that the user has asked for. Its failure must be shown even if the part that sent
/// it is gone.
fn is_users_write(command: &Command) -> bool {
    matches!(
        command,
        Command::Write(_)
            | Command::Revoke { .. }
            | Command::ChangePassword { .. }
            | Command::DeleteAccount { confirm: true, .. }
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::app::base::{Cmd, RandomnessError};

    fn output() -> Output {
        Output::new(|| Err(RandomnessError::Browser))
    }

    fn replies(out: &mut Output) -> Vec<Reply> {
        let ids = out.take_cmds().into_iter().filter_map(|cmd| if let Cmd::Ask(_, id) = cmd { Some(id) } else { None });
        ids.map(|id| Reply::new(id, Ok(Answer::Done))).collect()
    }

    #[test]
    fn only_the_latest_request_of_the_owner_claims_a_reply() {
        let mut out = output();
        let mut owner = Request::default();
        let mut other = Request::default();
        owner.ask(Command::devices(), &mut out);
        owner.ask(Command::devices(), &mut out);
        let [mut superseded, mut latest] = replies(&mut out).try_into().unwrap();
        other.ask(Command::devices(), &mut out);

        assert_eq!(other.claim(&mut latest), None);
        assert_eq!(owner.claim(&mut superseded), None);
        assert_eq!(owner.claim(&mut latest), Some(Ok(Answer::Done)));
        assert!(!owner.is_waiting() && other.is_waiting());
    }

    #[test]
    fn only_writes_are_reported_without_their_owner() {
        let mut out = output();
        let mut requests = Requests::default();
        requests.add(Command::devices(), "read", &mut out);
        requests.add(Command::nickname("Ann"), "write", &mut out);
        let reported = Vec::from_iter(replies(&mut out).iter().map(|reply| out.finish(reply.id)));
        assert_eq!(reported, [false, true]);
    }
}
