//! A node that resumes from a stall (SIGSTOP or system suspend) finds old requests in its sockets, which their clients
//! have abandoned. A token in such a request looks reused, but must not be treated as stolen.

use std::net::SocketAddr;
use std::time::Duration;

use harness::cluster::Cluster;
use harness::legacy_client::password;
use harness::v2_client::{Client, Session, signup};
use harness::{expect_reply, now, wait_for, wait_until};
use wire::codec::Codec;
use wire::v2::request::Resume;
use wire::v2::{Code, Request};

/// Length of a stall, long enough for the node to detect it.
const STALL: Duration = Duration::from_secs(4);

fn resume(session: Session) -> Request<'static> {
    Request::Resume(Resume { device: session.device, token: session.token, ..Resume::default() })
}

/// Resumes the session on a new connection, and returns it with the next token.
fn come_back(session: Session, address: SocketAddr) -> Session {
    wait_for("a session with a majority", || {
        match Client::connect(address, Codec::Samira2).unwrap().authenticate(resume(session)).unwrap() {
            Ok(next) => (!next.stale).then_some(next),
            Err(Code::Unavailable) => None,
            Err(code) => panic!("{code:?}"),
        }
    })
}

#[test]
fn resume_request_delayed_by_a_stall_is_not_token_reuse() {
    let cluster = Cluster::start(3);
    let leader = cluster.leader();
    let (elsewhere, frozen) = (cluster.nodes[leader].address(), &cluster.nodes[(leader + 1) % 3]);
    let signed_up = Client::connect(elsewhere, Codec::Samira2).unwrap().authenticate(signup("ann", &password("ann")));
    let mut ann = signed_up.unwrap().unwrap();
    for stays in [false, true] {
        let mut left = Client::connect(frozen.address(), Codec::Samira2).unwrap();
        frozen.freeze();
        let since = now();
        let asked = left.send(resume(ann)).unwrap();
        let left = stays.then_some(left);
        // The second login uses the next token, which makes the old one invalid.
        ann = come_back(ann, elsewhere);
        ann = come_back(ann, elsewhere);
        // If the client has closed its connection, only the elapsed time shows that its request is old.
        wait_until("the stall to last long enough", || !stays || since.elapsed() > STALL);
        frozen.thaw();
        if let Some(mut left) = left {
            let answer = left.answer(asked, expect_reply!(Error(error) => error.code));
            assert_eq!(answer.unwrap(), Code::Unavailable);
        }
        ann = come_back(ann, frozen.address());
        ann = come_back(ann, elsewhere);
    }
    cluster.stop();
}
