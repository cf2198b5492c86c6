//! Runs the mock node through the contract tests that the real node passes (`tests/tests/clients/contract.rs`).

use std::error::Error;

use wire::codec::Codec;
use wire::v2::item::Token;
use wire::v2::{Code, Reply};

use super::mock_node::{Leniency, Node};

fn check(codec: Codec, leniency: Option<Leniency>) -> Result<(), Box<dyn Error>> {
    let node = Node::start();
    node.state().leniency = leniency;
    let connector = contract::Connector { address: node.address, codec };
    let known = contract::with_a_majority(connector)?;
    node.state().stale = true;
    contract::without_a_majority(connector, &known)?;
    node.state().stale = false;
    Ok(contract::again_with_a_majority(connector, &known)?)
}

#[test]
fn mock_node_passes_the_contract() {
    for codec in Codec::V2 {
        check(codec, None).unwrap();
    }
}

#[test]
fn lenient_mock_fails_the_contract() {
    let breaks = |rule: &str, leniency: Leniency| {
        let error = check(Codec::Samira2, Some(leniency)).expect_err(rule).to_string();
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
