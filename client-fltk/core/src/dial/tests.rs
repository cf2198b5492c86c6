//! Runs a dialler and its engine in virtual time. The host name of a node selects its behaviour.

use std::collections::BTreeMap;

use wire::codec::Codec;
use wire::frame::{self, Splitter};
use wire::samira2::PREFACE;
use wire::v2::item::{Node, Token};
use wire::v2::reply::{Changes, Session, Welcome};
use wire::v2::{FromClient, FromNode, Reply, Request};

use super::*;
use crate::command::Event;
use crate::engine::Options;
use crate::link::Link;
use crate::model::{Delta, Model, Role, RoomSettings, Summary};
use crate::store::Identity;

struct Harness {
    engine: Engine,
    dialler: Dialler,
    now: Now,
    /// Answers a lookup; `None` never does.
    dns: fn(&Address) -> Option<&str>,
    /// Host that accepts connections and answers nothing.
    frozen: &'static str,
    /// Address of the one node that every `welcome` lists.
    listed: String,
    open: BTreeMap<Id, String>,
    /// Each connection attempt, as `HOST@MS`.
    attempts: Vec<String>,
}

impl Harness {
    fn new(link: &str, link_pin: LinkPin, dns_cache: &str) -> Self {
        Self::with(link, link_pin, dns_cache, false, Model::default())
    }

    fn in_browser(link: &str) -> Self {
        Self::with(link, LinkPin::Same, "", true, Model::default())
    }

    fn with(link: &str, link_pin: LinkPin, dns_cache: &str, in_browser: bool, model: Model) -> Self {
        let Link { addresses, pin, .. } = link.parse().unwrap();
        let (now, listed) = (Now::default(), addresses[0].to_string());
        let (device_name, plaintext_any) = (String::new(), !addresses[0].is_loopback() && !in_browser);
        let options =
            Options { codec: Codec::Samira2, device_name, plaintext_any, in_browser, addresses, incarnation: 1 };
        let token = Some(Token([1; 24]));
        let identity = Identity { cluster: "c".into(), pin, device: 1, token, ..Identity::default() };
        let engine = Engine::new(options, identity, &[], model, now);
        let (dialler, open, attempts) = (Dialler::new(link_pin, dns_cache), BTreeMap::new(), Vec::new());
        Self { engine, dialler, now, dns: |name| Some(&name.host), frozen: "frozen", listed, open, attempts }
    }

    fn of(link: &str) -> Self {
        Self::new(link, LinkPin::Same, "")
    }

    /// Runs up to and including `end_ms`, and returns the connection attempts since the last call.
    fn run(&mut self, end_ms: u64) -> String {
        while self.now.monotonic.as_ms() <= end_ms {
            self.engine.tick(self.now);
            self.dialler.handle_timeout(&mut self.engine, self.now);
            while self.step() {}
            let due = Millis::earlier(self.engine.deadline(), self.dialler.poll_timeout(&self.engine));
            self.now.monotonic = due.unwrap_or(Millis::from_ms(end_ms + 1)).max(self.now.monotonic.after(1));
        }
        mem::take(&mut self.attempts).join(" ")
    }

    fn step(&mut self) -> bool {
        let (engine, dialler, now) = (&mut self.engine, &mut self.dialler, self.now);
        engine.poll_batch(now);
        let bytes = engine.persisted(now).bytes;
        let send = dialler.connection().filter(|_| !bytes.is_empty()).map(|id| Action::Send(id, bytes));
        // Every backoff lasts 50 ms.
        let Some(action) = send.or_else(|| dialler.poll_action(engine, now, || 50)) else { return false };
        match action {
            Action::Resolve(lookups) => {
                for lookup in &lookups {
                    let Some(hosts) = (self.dns)(&lookup.address) else { continue };
                    dialler.handle_resolved(engine, lookup, Ok(hosts.parse::<Link>().unwrap().addresses), now);
                }
            }
            Action::Fetch(_, target) if target.host == self.frozen => {}
            Action::Fetch(id, target) => {
                let cluster = if target.host == "foreign" { "d" } else { "c" };
                let (leader, url) = (!target.host.starts_with("partitioned"), format!("https://{}", self.listed));
                let body = serde_json::json!({"cluster": cluster, "leader": leader, "url": url, "urls": [url]});
                let body =
                    if target.host == "refusing" { Err(FetchError::Unreachable) } else { Ok(body.to_string().into()) };
                dialler.handle_fetched(engine, id, body, now);
            }
            Action::Connect { id, target, .. } => {
                self.attempts.push(format!("{}@{}", target.host, now.monotonic.as_ms()));
                match &*target.host {
                    "refusing" => dialler.handle_error(engine, id, ErrorKind::Network, "refused", now),
                    "foreign" => dialler.handle_error(engine, id, ErrorKind::OtherCluster, "wrong name", now),
                    "unplugged" => {}
                    _ => dialler.handle_connected(engine, id, false, None, now),
                }
                self.open.insert(id, target.host);
            }
            Action::Send(id, _) if self.open[&id] == self.frozen => {}
            Action::Send(id, bytes) => {
                let mut replies = serve(&bytes, self.open[&id].starts_with("partitioned"), &self.listed);
                dialler.handle_received(engine, id, &mut replies, now);
            }
            Action::Close(id) => assert!(self.open.remove(&id).is_some()),
        }
        true
    }

    fn why(&self) -> String {
        let Event::Model(model) = self.engine.first_event() else { unreachable!() };
        model.link.why().unwrap_or_default().to_owned()
    }
}

fn serve(bytes: &[u8], stale: bool, listed: &str) -> Vec<u8> {
    let mut replies = if bytes.starts_with(&PREFACE) { PREFACE.to_vec() } else { Vec::new() };
    let (codec, mut rest) = (Codec::Samira2, bytes[replies.len()..].to_vec());
    while let Some(len) = Splitter::new(codec).push(&rest).unwrap() {
        let mut whole: Vec<_> = rest.drain(..len).collect();
        let FromClient { id, request } = codec.decode_v2(frame::body(codec, &mut whole)).unwrap();
        let nodes = vec![Node { name: "n", address: listed, leader: !stale }];
        let reply = match request.unwrap() {
            Request::Hello(_) => Reply::Welcome(Welcome { samira: 2, cluster: "c", nodes, ..Welcome::default() }),
            Request::Resume(it) => {
                Reply::Session(Session { user: 7, device: 1, token: it.token, stale, ..Session::default() })
            }
            Request::Sync(_) => Reply::Changes(Changes { stale, ..Changes::default() }),
            _ => Reply::Done(Default::default()),
        };
        codec.encode_v2(&FromNode::Reply { re: id, reply: Some(reply) }, &mut replies).unwrap();
    }
    replies
}

#[test]
fn fails_over_from_nodes_that_refuse_or_never_answer() {
    for (link, expected) in [
        ("refusing,a", "refusing@0 a@0"),
        ("frozen,a", "frozen@0 a@1000 a@1000"),
        ("unplugged,frozen,a", "unplugged@0 frozen@1000 a@1000 a@1000"),
    ] {
        let mut client = Harness::of(link);
        assert_eq!(client.run(60_000), expected);
        assert!(client.open.values().eq(["a"]), "{link}");
    }
}

#[test]
fn fails_over_to_the_ip_address_that_answered_the_probe() {
    let mut client = Harness::of("one,two");
    client.dns = |name| Some(if name.host == "one" { "unplugged" } else { "unplugged,b" });
    assert_eq!(client.run(60_000), "unplugged@0 unplugged@1000 b@1000 b@1000");
    assert!(client.open.values().eq(["b"]));
}

#[test]
fn slow_handshake_gets_the_whole_timeout_if_no_other_node_has_a_leader() {
    for slow in ["frozen", "unplugged"] {
        let mut client = Harness::of(&format!("{slow},partitioned"));
        assert_eq!(client.run(5_000), format!("{slow}@0 partitioned@1000 partitioned@5000"));
    }
}

#[test]
fn fails_over_from_a_node_that_freezes() {
    let mut client = Harness::of("a,b");
    assert_eq!(client.run(0), "a@0");
    client.frozen = "a";
    assert_eq!(client.run(60_000), "b@8000");
}

#[test]
fn backs_off_between_rounds() {
    let mut client = Harness::of("refusing");
    assert_eq!(client.run(100), "refusing@0 refusing@50 refusing@100");
    assert_eq!(client.why(), "refusing:5555: refused");
}

#[test]
fn leaves_a_partitioned_node_only_for_one_with_a_leader() {
    let mut client = Harness { frozen: "a", ..Harness::of("partitioned,partitioned2,a") };
    assert_eq!(client.run(0), "partitioned@0 partitioned2@0 a@0");
    assert!(client.open.values().eq(["partitioned", "a"]));
    client.frozen = "";
    assert_eq!(client.run(60_000), "partitioned2@5000 a@5000 a@5000");
    assert!(client.open.values().eq(["a"]));
}

#[test]
fn unanswered_request_leads_to_another_node_after_a_second() {
    let native = |link| (Harness::of(link), link);
    for ((mut client, link), expected) in [
        (native("a,b"), "b@1500 b@1500"),
        ((Harness::in_browser("a,b"), "a,b in a browser"), "b@1500"),
        (native("a,partitioned"), "partitioned@1500"),
    ] {
        client.run(0);
        (client.frozen, client.now.monotonic) = ("a", Millis::from_ms(500));
        client.engine.catch_up();
        assert_eq!(client.run(3_000), expected, "{link}");
        assert_eq!(client.open.values().any(|host| host == "a"), link.ends_with("partitioned"), "{link}");
    }
}

#[test]
fn slow_answer_is_no_reason_to_leave_a_node_that_answers_pings() {
    let mut client = Harness::of("a,b");
    client.run(0);
    (client.frozen, client.now.monotonic) = ("a", Millis::from_ms(500));
    client.engine.catch_up();
    while client.step() {}
    client.frozen = "";
    assert_eq!(client.run(7_000), "");
}

#[test]
fn dns_cache_is_used_only_when_dns_fails() {
    let mut cache = String::new();
    let mut start = |dns| {
        let mut client = Harness { dns, ..Harness::new("ship", LinkPin::Same, &cache) };
        let attempts = client.run(5_000);
        cache = client.dialler.poll_dns_cache(&mut client.engine).unwrap_or(cache.clone());
        attempts
    };
    assert_eq!(start(|_| Some("a")), "a@0");
    assert_eq!(start(|_| None), "a@500");
    assert_eq!(start(|_| Some("b")), "b@0");
    // The answer of a captive portal does not displace the address that worked.
    assert_eq!(start(|_| Some("refusing")), "refusing@0 b@0");
    assert_eq!(start(|_| None), "b@500");
}

/// A profile that was made on a server's own machine trusts this machine alone.
#[test]
fn client_without_a_pin_explains_that_failover_needs_the_link() {
    let mut client = Harness { listed: "remote".into(), dns: |_| Some("remote,localhost"), ..Harness::of("localhost") };
    assert_eq!(client.run(0), "localhost@0");
    client.frozen = "localhost";
    assert_eq!(client.run(13_000), "localhost@8000");
    assert!(client.why().contains("--connect"), "{}", client.why());
}

#[test]
fn link_of_another_cluster_stops_dialling() {
    let mut client = Harness::new("foreign,a", LinkPin::New(Pin([1; 16])), "");
    assert_eq!((client.run(60_000), client.why()), ("foreign@0".to_owned(), OTHER_CLUSTER.to_owned()));
}

#[test]
fn browser_dials_only_a_node_that_has_answered_and_prefers_one_with_a_leader() {
    for (link, expected) in [
        ("good,other", "good@0"),
        ("refusing,foreign,good", "good@0"),
        ("partitioned,good", "good@0"),
        ("frozen,good", "good@300"),
        ("partitioned,frozen", "partitioned@300"),
        ("frozen,partitioned", "partitioned@300"),
        ("frozen,refusing", ""),
    ] {
        assert_eq!(Harness::in_browser(link).run(20_000), expected, "{link}");
    }
}

#[test]
fn browser_leaves_a_partitioned_node_once_another_has_a_leader() {
    let mut harness = Harness::in_browser("partitioned,good");
    harness.frozen = "good";
    assert_eq!(harness.run(1_000), "partitioned@300");
    harness.frozen = "";
    assert_eq!(harness.run(20_000), "good@5300");
}

#[test]
fn browser_fails_over_to_a_url_that_it_learned_while_connected() {
    let mut harness = Harness::in_browser("first");
    while harness.step() {}
    harness.listed = "joined:1".into();
    assert_eq!(harness.run(2_000), "first@0");
    harness.frozen = "first";
    assert!(harness.run(20_000).starts_with("joined@"));
}

#[test]
fn addresses_of_a_name_are_raced() {
    let mut client = Harness::of("name");
    client.dns = |_| Some("unplugged,refusing,a,b");
    assert_eq!(client.run(60_000), "unplugged@0 refusing@250 a@250");
    assert!(client.open.values().eq(["a"]));
    assert_eq!(interleaved(vec![61, 62, 63, 41, 42, 64], |ip| *ip > 60), [61, 41, 62, 42, 63, 64]);
}

/// A member of a room of this size, whose connection to the first node has just been reset.
fn after_reset(link: &str, size: u64) -> Harness {
    let (mut model, room) = (Model::default(), Some(RoomSettings { size, ..RoomSettings::default() }));
    model.apply(&Delta::Conversation(Summary {
        conversation: 1,
        room,
        role: Some(Role::Member),
        ..Summary::default()
    }));
    let mut client = Harness::with(link, LinkPin::Same, "", false, model);
    client.run(10_000);
    let id = client.dialler.connection().unwrap();
    client.dialler.handle_error(&mut client.engine, id, ErrorKind::Network, "reset", client.now);
    while client.step() {}
    client
}

#[test]
fn client_of_a_large_site_waits_to_reconnect_unless_its_user_acts() {
    for (size, command, is_delayed) in [(499, None, false), (500, None, true), (500, Some(Command::View(None)), false)]
    {
        let mut client = after_reset("a,b", size);
        let reset_ms = client.now.monotonic.as_ms();
        command.inspect(|command| client.dialler.handle_command(&mut client.engine, command));
        assert_eq!(client.run(20_000), format!("b@{}", reset_ms + 50 * u64::from(is_delayed)));
    }
}

#[test]
fn client_of_a_large_site_gives_a_slow_node_time_after_a_failure() {
    for (link, size, wait_ms) in [("a,frozen", 499, 1_000), ("a,frozen", 5_000, 20_000), ("a,unplugged", 5_000, 20_000)]
    {
        let mut client = after_reset(link, size);
        let retry = format!("a@{}", client.now.monotonic.as_ms() + wait_ms);
        assert_eq!(client.run(60_000).split(' ').nth(1), Some(&*retry), "{link}, {size}");
    }
}

#[test]
fn retry_restores_the_usual_timeout_at_a_large_site() {
    let mut client = after_reset("a,unplugged", 5_000);
    let retry = format!("a@{}", client.now.monotonic.as_ms() + 50 + SLOW_HANDSHAKE_MS);
    client.now.monotonic = client.now.monotonic.after(50);
    client.dialler.handle_timeout(&mut client.engine, client.now);
    while client.step() {}
    client.dialler.handle_command(&mut client.engine, &Command::ConnectNow);
    assert_eq!(client.run(60_000).split(' ').nth(1), Some(&*retry));
}
