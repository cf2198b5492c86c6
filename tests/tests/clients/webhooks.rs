//! Incoming webhooks, and their examples in the user guide.

use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::process::{Command, Stdio};
use std::{fs, io, thread};

use harness::cluster::{Cluster, Node, run_to_end};
use harness::http::{Response, dial, request};
use harness::{Running, example, wait_for, wait_until};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

use crate::chat_binary::{REFUSED, Terminal, signed_up};
use crate::chat_rooms::column;

/// A cluster in which ann owns the room "lab", and has added a webhook. Returns the webhook's URL too.
fn with_webhook(nodes: usize) -> (Cluster, Terminal, String) {
    let (cluster, [ann]) = signed_up(nodes, ["ann"]);
    ann.chat(&["room", "create", "lab"]).done();
    let url = ann.chat(&["room", "webhook", "lab", "Monitoring"]).done().trim().to_owned();
    (cluster, ann, url)
}

pub(crate) fn texts(person: &Terminal) -> Vec<String> {
    column(person, "history #lab", "message", "text").iter().map(|text| text.as_str().unwrap().to_owned()).collect()
}

/// The path of a webhook's URL, which works on every node.
fn path_of(url: &str) -> &str {
    &url[url.find("/hooks/").unwrap()..]
}

/// The head of a POST request to the path of `url`.
fn post_head(url: &str, headers: &[&str]) -> String {
    request(path_of(url), headers).replacen("GET", "POST", 1)
}

/// Posts to the path of `url` on this node. Returns the status and the body.
pub(crate) fn post(node: &Node, url: &str, header: &str, body: &str) -> (u16, String) {
    let response = response_to_post(node, url, header, body);
    (response.status, String::from_utf8(response.body).unwrap())
}

/// Like [`post`], but returns the whole response.
pub(crate) fn response_to_post(node: &Node, url: &str, header: &str, body: &str) -> Response {
    let length = format!("Content-Length: {}", body.len());
    let request = post_head(url, &[&length, header]) + body;
    Response::to(&request, &mut dial(Ipv4Addr::LOCALHOST, node.address()).unwrap()).unwrap()
}

#[test]
fn webhooks_and_topics_count_towards_the_quota_of_the_person_responsible() {
    let (mut cluster, ann, url) = with_webhook(1);
    cluster.stop();
    cluster.nodes[0].args.extend(["--account-quota".into(), "2K".into()]);
    let node = &cluster.nodes[0];
    node.start(None);
    let second = ann.chat(&["room", "webhook", "lab", "Builds"]).done().trim().to_owned();
    let fill = |url| post(node, url, "X: y", &format!(r#"{{"text": "{}"}}"#, "x".repeat(2048))).0;
    assert_eq!(fill(&url), 200);
    let name = column(&ann, "room members lab Monitoring", "member", "username").remove(0);
    ann.chat(&["room", "remove", "lab", name.as_str().unwrap()]).done();
    assert_eq!(fill(&second), 507);

    let number = column(&ann, "history #lab", "message", "number").remove(0).to_string();
    ann.chat(&["delete", "#lab", &number]).done();
    let set_topic = |digit: u8| ann.chat(&["room", "set", "lab", "--topic", &digit.to_string().repeat(256)]);
    (0..8).for_each(|digit| drop(set_topic(digit).done()));
    ann.chat(&["send", "#lab", "hello"]).failed(REFUSED, "quota");
    set_topic(8).failed(REFUSED, "quota");
    // An owner can still close the room.
    ann.chat(&["room", "archive", "lab"]).done();
}

#[test]
fn webhook_above_its_rate_limit_gets_429() {
    let (mut cluster, _ann, url) = with_webhook(1);
    cluster.stop();
    cluster.nodes[0].rate_limited = true;
    cluster.nodes[0].start(None);
    let status = || post(&cluster.nodes[0], &url, "X: y", &" ".repeat(250_000)).0;
    assert_eq!(wait_for("the limit", || (0..50).map(|_| status()).find(|&status| status != 400)), 429);
}

#[test]
fn webhook_requests_without_a_body_do_not_keep_browsers_out() {
    harness::raise_file_limit();
    let (cluster, _ann, url) = with_webhook(1);
    let connect = || dial(Ipv4Addr::LOCALHOST, cluster.nodes[0].address()).unwrap();
    let head = |length| post_head(&url, &[length]);
    let mut stalled = Vec::new();
    for _ in 0..1030 {
        let mut socket = connect();
        // The answer to the first request shows that the node has taken the connection.
        assert_eq!(Response::to(&head("Content-Length: 0"), &mut socket).unwrap().status, 400);
        stalled.push(socket);
    }
    stalled.iter_mut().for_each(|socket| drop(socket.write_all(head("Content-Length: 9").as_bytes())));
    assert_eq!(Response::to(&request("/node.json", &[]), &mut connect()).unwrap().status, 200);
}

#[test]
fn webhook_posts_once_on_every_node_until_it_is_revoked() {
    let (cluster, ann, url) = with_webhook(3);
    let check = |url: &str, header: &str, body: &str, (status, text): (u16, &str)| {
        let answer = post(&cluster.nodes[1], url, header, body);
        assert!(answer.0 == status && answer.1.contains(text), "{answer:?}");
    };
    for node in &cluster.nodes {
        assert_eq!(post(node, &url, "Idempotency-Key: 1", r#"{"text": "*down*"}"#), (200, "ok".into()));
    }
    let form = "Content-Type: application/x-www-form-urlencoded";
    check(&url, form, "payload=%7B%22text%22:%22up+again%22%7D", (200, "ok"));
    check(&url, "Idempotency-Key: 1", r#"{"text": "other"}"#, (422, "another message"));
    check(&url, form, r#"{"text": }"#, (400, "column 10"));
    check(&url, form, &" ".repeat((256 << 10) + 1), (413, "at most"));
    check(&format!("{url}x"), form, "", (404, "does not exist"));
    assert_eq!(texts(&ann), ["**down**", "up again"]);
    assert_eq!(column(&ann, "history #lab", "message", "bot"), [true, true]);

    let name = column(&ann, "room members lab Monitoring", "member", "username").remove(0);
    ann.chat(&["room", "remove", "lab", name.as_str().unwrap()]).done();
    check(&url, form, r#"{"text": "late"}"#, (404, "revoked"));
    ann.chat(&["room", "add", "lab", name.as_str().unwrap()]).failed(REFUSED, "no user");
    assert!(cluster.nodes.iter().all(|node| !node.printed().contains(url.rsplit('/').next().unwrap())));
    cluster.finish();
}

#[test]
fn webhook_mentions_by_the_rule_of_typed_text_and_names_the_words_that_reach_nobody() {
    let (cluster, [ann, bob, _]) = signed_up(1, ["ann", "bob", "cat"]);
    ann.chat(&["room", "create", "lab", "bob"]).done();
    let url = ann.chat(&["room", "webhook", "lab", "Monitoring"]).done().trim().to_owned();
    let node = &cluster.nodes[0];
    let check = |text: &str, unreached: Option<&str>| {
        let body = format!(r#"{{"text": "{text}"}}"#);
        let length = format!("Content-Length: {}", body.len());
        let key = format!("Idempotency-Key: {}", text.as_bytes().escape_ascii());
        let head = post_head(&url, &[&length, &key]);
        let mut socket = dial(Ipv4Addr::LOCALHOST, node.address()).unwrap();
        let response = Response::to(&(head + &body), &mut socket).unwrap();
        assert_eq!(response.body, b"ok");
        assert_eq!(response.header("samira-unreached"), unreached);
    };
    check("@channel down", None);
    check("@bob down", None);
    check("`@bob` @cat @ann", Some("@cat"));
    check("＠bob down", None);
    assert_eq!(column(&bob, "history #lab", "message", "mentions_me"), [true, true, false, true]);
    assert_eq!(column(&ann, "history #lab", "message", "mentions_me"), [true, false, true, false]);

    // A retry must not claim that the stored message has missed somebody who has left since.
    ann.chat(&["room", "remove", "lab", "bob"]).done();
    check("@bob down", None);
    check("@bob still down", Some("@bob"));
    cluster.finish();
}

#[test]
fn webhook_takes_the_bodies_of_other_services() {
    let (cluster, ann, url) = with_webhook(1);
    let cases = [
        (r#"{"message": "a"}"#, "a"),
        (r#"{"msg": "b"}"#, "b"),
        (r#"{"content": "c", "username": "bob"}"#, "**bob**: c"),
        ("text=d+e", "d e"),
        ("The backup failed", "The backup failed"),
        (r#"{"event":"push"}"#, "```json\n{\n  \"event\": \"push\"\n}\n```"),
        (r#"{"attachments": [{"title": "2**8", "text": "<http://a.io | log>"}]}"#, "**2**8**\nlog (http://a.io)"),
        (r#"{"text": "```python\npass```"}"#, "```python\npass\n```"),
    ];
    for (body, _) in cases {
        assert_eq!(post(&cluster.nodes[0], &url, "X: y", body), (200, "ok".into()), "{body}");
    }
    assert_eq!(texts(&ann), cases.map(|(_, text)| text));

    assert_eq!(post(&cluster.nodes[0], &url, "Title: Backup", "failed").0, 200);
    assert_eq!(texts(&ann).last().unwrap(), "**Backup**\nfailed");
    cluster.finish();
}

#[test]
#[ignore = "third-party"]
fn curl_posts_forms_and_plain_text() {
    let (cluster, ann, url) = with_webhook(1);
    let text = "R&D: 1+1 is 100%25";
    let field = format!("text={text}");
    for (option, value) in [("-d", text), ("-d", &field), ("--data-urlencode", &field), ("-F", &field)] {
        assert_eq!(run_to_end(Command::new("curl").args([&url, option, value])).stdout, b"ok", "{option} {value}");
    }
    assert_eq!(texts(&ann), [text; 4]);
    cluster.finish();
}

#[test]
#[ignore = "third-party"]
fn shell_example_of_the_guide_posts() {
    let (cluster, ann, url) = with_webhook(1);
    let mut shell = Command::new("sh");
    let output = run_to_end(shell.args(["-c", &example("user/webhooks.md", "sh")]).env("WEBHOOK_URL", url));
    assert_eq!((&output.stdout[..], texts(&ann)), (&b"ok"[..], vec!["The backup has **finished**".to_owned()]));
    cluster.finish();
}

/// Runs the guide's program for MicroPython with these servers, and the CA of `trusted`. Returns what it prints.
fn run_micropython(servers: &[SocketAddr], trusted: &Node, url: &str) -> String {
    let directory = tempfile::tempdir().unwrap();
    let certificate = CertificateDer::from_pem_slice(trusted.cli_stdout(&["ca", "export"]).as_bytes()).unwrap();
    fs::write(directory.path().join("samira-ca.der"), certificate).unwrap();

    let program = example("user/webhooks.md", "python");
    let own_servers = program.lines().find(|line| line.starts_with("SERVERS = ")).unwrap();
    let servers = Vec::from_iter(servers.iter().map(|address| (address.ip().to_string(), address.port())));
    let cluster = trusted.admin("status").unwrap()["cluster_id"].as_str().unwrap().to_owned();
    let program = program.replace(own_servers, &format!("SERVERS = {servers:?}")).replace("CLUSTER_ID", &cluster);
    let program = program.replace("/hooks/SECRET", path_of(url));

    let installed = rig::paths::target_dir().join("micropython/bin/micropython");
    let mut micropython = Command::new(if installed.exists() { installed } else { "micropython".into() });
    assert!(harness::succeeds(Command::new(micropython.get_program()).arg("-h")), "install MicroPython 1.23 or later");
    let output = run_to_end(micropython.args(["-c", &program]).current_dir(directory.path()));
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

/// Relays one connection with TLS 1.2 to `node`, and closes it in place of the answer.
fn drop_answer(listener: &TcpListener, node: SocketAddr) {
    /// First byte of a TLS record with application data.
    const APPLICATION_DATA: u8 = 23;
    let (board, _) = listener.accept().unwrap();
    let server = TcpStream::connect(node).unwrap();
    thread::scope(|scope| {
        scope.spawn(|| io::copy(&mut &board, &mut &server));
        let mut header = [0; 5];
        while (&server).read_exact(&mut header).is_ok() && header[0] != APPLICATION_DATA {
            (&board).write_all(&header).unwrap();
            let length = u16::from_be_bytes([header[3], header[4]]);
            io::copy(&mut (&server).take(length.into()), &mut &board).unwrap();
        }
        board.shutdown(Shutdown::Both).unwrap();
    });
}

#[test]
#[ignore = "third-party"]
fn micropython_example_of_the_guide_posts_once_across_failures_and_verifies_the_server() {
    let (cluster, ann, url) = with_webhook(2);
    let lossy = TcpListener::bind("127.0.0.1:0").unwrap();
    let closed = harness::ports::free_address();
    let servers = [closed, lossy.local_addr().unwrap(), cluster.nodes[1].address()];
    let printed = thread::scope(|scope| {
        scope.spawn(|| drop_answer(&lossy, cluster.nodes[0].address()));
        run_micropython(&servers, &cluster.nodes[0], &url)
    });
    assert!(printed.lines().count() == 3 && printed.ends_with("\n200\n"), "{printed}");

    let other = Cluster::start(1);
    let printed = run_micropython(&servers[2..], &other.nodes[0], &url);
    assert!(printed.contains("certificate") && printed.ends_with("\nNone\n"), "{printed}");
    assert_eq!(texts(&ann), ["Freezer 2: -79.5 °C"]);
    cluster.finish();
}

/// A configuration of Alertmanager that posts in Slack's format.
const SLACK_RECEIVER: &str = r#"
route:
  receiver: samira
  group_by: [alertname]
receivers:
  - name: samira
    slack_configs:
      - api_url: WEBHOOK_URL
        send_resolved: true
        username: ""
        text: "{{ range .Alerts }}{{ .Annotations.summary }}\n{{ end }}"
"#;

/// A real Alertmanager, without TLS and with short delays.
pub(crate) struct Alertmanager {
    _process: Running,
    address: SocketAddr,
}

impl Alertmanager {
    /// Starts it with the configuration of the guide, which posts in its own format.
    pub(crate) fn start(cluster: &Cluster, url: &str) -> Alertmanager {
        Self::with_config(cluster, url, &example("user/webhooks.md", "yaml"))
    }

    pub(crate) fn with_slack_receiver(cluster: &Cluster, url: &str) -> Alertmanager {
        Self::with_config(cluster, url, SLACK_RECEIVER)
    }

    fn with_config(cluster: &Cluster, url: &str, config: &str) -> Alertmanager {
        let directory = cluster.profile("alertmanager");
        fs::create_dir_all(&directory).unwrap();
        let config = config.replace("WEBHOOK_URL", url);
        let config = Vec::from_iter(config.lines().filter(|line| !line.contains("ca_file"))).join("\n");
        let config = config.replace("route:", "route:\n  group_wait: 0s\n  group_interval: 1s");
        fs::write(directory.join("config.yml"), config).unwrap();

        let address = harness::ports::free_address();
        let mut command = Command::new("prometheus-alertmanager");
        command.args(["--config.file=config.yml", "--storage.path=.", "--cluster.listen-address="]);
        command.arg(format!("--web.listen-address={address}")).current_dir(&directory).stderr(Stdio::null());
        Alertmanager { _process: Running(command.spawn().unwrap()), address }
    }

    /// Adds the alert `name`, and returns when Alertmanager has taken it.
    pub(crate) fn alert(&self, name: &str, options: &[&str]) {
        wait_until("Alertmanager to take the alert", || {
            let mut amtool = Command::new("amtool");
            amtool.arg(format!("--alertmanager.url=http://{}", self.address)).args(["alert", "add", name, "room=b12"]);
            run_to_end(amtool.arg("--annotation=summary=Freezer 2 is above -70 C").args(options)).status.success()
        });
    }

    /// Resolves the alert `name` that has these further labels.
    pub(crate) fn resolve(&self, name: &str, labels: &[&str]) {
        self.alert(name, &[labels, &["--start=2020-01-01T00:00:00Z", "--end=2020-01-02T00:00:00Z"]].concat());
    }
}

#[test]
#[ignore = "third-party"]
fn alertmanager_delivers_across_a_leader_kill() {
    let (cluster, ann, url) = with_webhook(3);
    let leader = cluster.leader();
    let follower = cluster.follower();
    let url = format!("http://{}{}", cluster.nodes[follower].address(), path_of(&url));
    let alertmanager = Alertmanager::start(&cluster, &url);
    // Alertmanager sends no idempotency key, so an alert may arrive more than once.
    let wait_for_alert = |name: &str| wait_until(name, || texts(&ann).iter().any(|text| text.contains(name)));
    alertmanager.alert("BeforeKill", &[]);
    wait_for_alert("BeforeKill");

    cluster.nodes[leader].kill();
    alertmanager.alert("DuringElection", &[]);
    cluster.wait_new_leader(leader);
    wait_for_alert("DuringElection");
    cluster.start_together(&[leader]);

    // The server in the URL may fail too. Alertmanager then retries until it is back.
    cluster.nodes[follower].kill();
    alertmanager.alert("WhileDown", &[]);
    cluster.start_together(&[follower]);
    wait_for_alert("WhileDown");
    cluster.finish();
}

#[test]
#[ignore = "third-party"]
fn alertmanager_posts_an_alert_once_through_its_slack_receiver() {
    let (cluster, ann, url) = with_webhook(1);
    let alertmanager = Alertmanager::with_slack_receiver(&cluster, &url);
    alertmanager.alert("FreezerWarm", &[]);
    wait_until("the alert", || !texts(&ann).is_empty());
    // Its end comes after any repetition of the alert.
    alertmanager.resolve("FreezerWarm", &[]);
    let all = wait_for("its end", || Some(texts(&ann)).filter(|all| all.len() > 1));
    let [firing, resolved] = &all[..] else { panic!("{all:?}") };
    assert!(
        firing.starts_with("🔴 **[FIRING:1] FreezerWarm") && firing.ends_with("\nFreezer 2 is above -70 C"),
        "{firing}"
    );
    assert!(resolved.starts_with("🟢 **[RESOLVED] FreezerWarm"), "{resolved}");
    cluster.finish();
}
