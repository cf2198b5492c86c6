//! A node that resumes from a stall (SIGSTOP or system suspend) finds old requests in its sockets, which their clients
//! have abandoned. A token in such a request looks reused, but must not be treated as stolen.
#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::bail;
use tests::cluster::Cluster;
use tests::legacy_client::password;
use tests::v2_client::Client;
use tests::{now, wait_for, wait_until};
use wire::codec::Codec;
use wire::v2::item::Token;
use wire::v2::reply::Session;
use wire::v2::request::{Resume, Signup};
use wire::v2::{Code, Reply, Request};

/// Length of a stall, long enough for the node to detect it.
const STALL: Duration = Duration::from_secs(4);

/// A device with its newest token.
#[derive(Clone, Copy)]
struct DeviceLogin {
    device: u64,
    token: Option<Token>,
}

fn of_session(session: &Session<'_>) -> DeviceLogin {
    DeviceLogin { device: session.device, token: session.token }
}

impl DeviceLogin {
    fn signed_up(address: SocketAddr) -> DeviceLogin {
        let password = password("ann");
        let signup = Request::Signup(Signup { username: "ann", password: &password, ..Signup::default() });
        let mut client = Client::connect(address, Codec::Samira2).unwrap();
        let session = client.ask(signup, |reply| match reply {
            Reply::Session(session) => Ok(of_session(&session)),
            other => bail!("{other:?}"),
        });
        session.unwrap()
    }

    fn request(&self) -> Request<'static> {
        Request::Resume(Resume { device: self.device, token: self.token, ..Resume::default() })
    }

    /// Resumes the session on a new connection, and keeps the new token.
    fn come_back(&mut self, address: SocketAddr) {
        *self = wait_for("a session with a majority", || {
            let mut client = Client::connect(address, Codec::Samira2).unwrap();
            let answer = client.ask(self.request(), |reply| match reply {
                Reply::Session(session) if session.stale => Ok(None),
                Reply::Session(session) => Ok(Some(of_session(&session))),
                Reply::Error(error) if error.code == Code::Unavailable => Ok(None),
                other => bail!("{other:?}"),
            });
            answer.unwrap()
        });
    }
}

#[test]
fn resume_request_delayed_by_a_stall_is_not_token_reuse() {
    let cluster = Cluster::start(3);
    let leader = cluster.leader();
    let (elsewhere, frozen) = (cluster.nodes[leader].address(), &cluster.nodes[(leader + 1) % 3]);
    let mut ann = DeviceLogin::signed_up(elsewhere);
    for stays in [false, true] {
        let mut left = Client::connect(frozen.address(), Codec::Samira2).unwrap();
        frozen.freeze();
        let since = now();
        let asked = left.send(ann.request()).unwrap();
        let left = stays.then_some(left);
        // The second login uses the next token, which makes the old one invalid.
        ann.come_back(elsewhere);
        ann.come_back(elsewhere);
        // If the client has closed its connection, only the elapsed time shows that its request is old.
        wait_until("the stall to last long enough", || !stays || since.elapsed() > STALL);
        frozen.thaw();
        if let Some(mut left) = left {
            let answer = left.answer(asked, |reply| match reply {
                Reply::Error(error) => Ok(error.code),
                other => bail!("{other:?}"),
            });
            assert_eq!(answer.unwrap(), Code::Unavailable);
        }
        ann.come_back(frozen.address());
        ann.come_back(elsewhere);
    }
    cluster.stop();
}
