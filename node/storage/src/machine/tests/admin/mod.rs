//! Tests of the rules of administration.

mod accounts;
mod alarms;
mod boards;
mod calls;
mod credentials;
mod directory;
mod invitations;
mod moderation;
mod name_erasure;
mod nicknames;
mod powers;
mod reach;
mod reports;
mod retention;
mod room_authors;
mod second_factors;
mod servers;

use chat_state::features::{Administer, SetPolicy};
use chat_state::op::{EncodedOp, Op};
use wire::replication::command::AdminRefusal;
use wire::v2::admin::{AdminAct, Setting};

use super::rooms::Fixture;
use super::*;

fn op(op: impl Op) -> EncodedOp {
    EncodedOp::new(&op)
}

fn no(why: AdminRefusal) -> Outcome {
    refused(why.into())
}

fn policy(setting: Setting, value: u64) -> EncodedOp {
    op(SetPolicy { setting, value, room: 0 })
}

impl Fixture {
    /// A state with these users, of whom the first is an administrator.
    fn administered<const N: usize>(names: [&str; N]) -> (Fixture, [u64; N]) {
        let (mut fixture, ids) = Fixture::with_users(names);
        assert_eq!(fixture.operate(op(Administer::SetAdmin { user: ids[0], admin: true })), Outcome::Done);
        (fixture, ids)
    }

    fn operate(&mut self, op: EncodedOp) -> Outcome {
        self.apply(as_operator(op))
    }

    fn reader(&self) -> StateReader {
        StateReader::open(&self.directory.path().join("state.db")).unwrap()
    }

    /// Act, actor and affected user of the newest row of the audit log.
    fn last_audited(&self) -> (AdminAct, u64, u64) {
        let column = |name| self.number(&format!("SELECT {name} FROM audit ORDER BY id DESC LIMIT 1"));
        (AdminAct::from_number(column("act")).unwrap(), column("by"), column("user"))
    }
}
