//! The node of these tests under the checks that the real one passes too (`tests/tests/clients/contract.rs`).

use std::error::Error;

use wire::codec::Codec;
use wire::v2::item::Token;
use wire::v2::{Code, Reply};

use super::node::{Kindness, Node};

fn check(codec: Codec, kindness: Option<Kindness>) -> Result<(), Box<dyn Error>> {
    let node = Node::start();
    node.world().kindness = kindness;
    let connector = contract::Connector { address: node.address, codec };
    let known = contract::with_a_majority(connector)?;
    node.world().stale = true;
    contract::without_a_majority(connector, &known)?;
    node.world().stale = false;
    Ok(contract::again_with_a_majority(connector, &known)?)
}

#[test]
fn the_node_of_these_tests_keeps_what_the_real_one_keeps() {
    for codec in Codec::V2 {
        check(codec, None).unwrap();
    }
}

#[test]
fn a_kinder_node_fails() {
    let breaks = |rule: &str, kindness: Kindness| {
        let error = check(Codec::Samira2, Some(kindness)).expect_err(rule).to_string();
        assert!(error.contains(rule), "{rule}: {error}");
    };
    breaks("keeps what it holds", |reply| {
        if let Reply::Session(session) = reply {
            session.token.get_or_insert(Token([1; 24]));
        }
    });
    breaks("keeps what it holds", |reply| {
        if let Reply::Session(session) = reply {
            session.stale = false;
        }
    });
    breaks("goes on with its numbers", |reply| {
        if let Reply::Session(session) = reply {
            session.last_seq = 0;
        }
    });
    breaks("no other history", |reply| {
        if let Reply::Changes(changes) = reply {
            changes.stale = false;
        }
    });
    breaks("marked as stale", |reply| {
        if let Reply::Messages(messages) = reply {
            messages.stale = false;
        }
    });
    breaks("a gap is refused", |reply| {
        if let Reply::Error(error) = reply
            && error.code == Code::OutOfOrder
        {
            error.code = Code::Unavailable;
        }
    });
    breaks("may be news", |reply| {
        if let Reply::Error(error) = reply
            && error.code == Code::Unavailable
        {
            error.code = Code::NoSuchConversation;
        }
    });
}
