//! Certificates and names for browsers. `tests/web/certificates.test.js` has the same certificates in a real browser.

use std::collections::BTreeSet;
use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{IpAddr, Ipv4Addr, TcpStream, UdpSocket};
use std::sync::Arc;
use std::time::Duration;

use harness::cluster::{Cluster, Node, json_answer};
use harness::machines::cluster_on;
use harness::netns::Lan;
use harness::{wait_for, wait_until};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection, RootCertStore};
use serde_json::{Value, json};

/// Arguments that give a loopback cluster a web CA.
const WEB_CA: [&str; 4] = ["--web-name", "chat.test", "--web-network", "127.0.0.0/8"];

fn show(node: &Node) -> Value {
    node.admin("web").unwrap()
}

/// Downloads the root over plain HTTP, as a device does.
fn root(node: &Node) -> Option<CertificateDer<'static>> {
    let (mut socket, mut reply) = (TcpStream::connect(node.address()).unwrap(), Vec::new());
    write!(socket, "GET /root.crt HTTP/1.1\r\nHost: {}\r\nConnection: close\r\n\r\n", node.address()).unwrap();
    socket.read_to_end(&mut reply).unwrap();
    let body = reply.windows(4).position(|window| window == b"\r\n\r\n").unwrap() + 4;
    reply.starts_with(b"HTTP/1.1 200").then(|| reply.split_off(body).into())
}

/// The leaf that a node presents, if a client that trusts only `root` accepts it for `host`.
fn accepted(node: &Node, root: &CertificateDer<'static>, host: &str) -> Option<CertificateDer<'static>> {
    let mut roots = RootCertStore::empty();
    roots.add(root.clone()).unwrap();
    let builder = ClientConfig::builder_with_provider(harness::impostor::provider());
    let mut config =
        builder.with_safe_default_protocol_versions().unwrap().with_root_certificates(roots).with_no_client_auth();
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    let mut tls = ClientConnection::new(Arc::new(config), ServerName::try_from(host.to_owned()).unwrap()).unwrap();
    tls.complete_io(&mut TcpStream::connect(node.address()).unwrap()).ok()?;
    Some(tls.peer_certificates()?[0].clone())
}

/// Waits until all running nodes present one leaf for `host`, and returns it.
fn shared_leaf(cluster: &Cluster, root: &CertificateDer<'static>, host: &str) -> CertificateDer<'static> {
    wait_for("one leaf on all nodes", || {
        let leaves: Vec<_> = cluster.running().map(|node| accepted(node, root, host)).collect::<Option<_>>()?;
        leaves.iter().all(|leaf| *leaf == leaves[0]).then(|| leaves[0].clone())
    })
}

#[test]
fn root_survives_failover_joins_and_ca_rotation_until_it_is_rotated() {
    let mut cluster = Cluster::start_with_args(3, &WEB_CA);
    let installed = root(&cluster.nodes[0]).unwrap();
    let leaf = shared_leaf(&cluster, &installed, "chat.test");
    let leader = cluster.leader();
    cluster.nodes[leader].kill();
    cluster.wait_new_leader(leader);
    assert_eq!(shared_leaf(&cluster, &installed, "127.0.0.1"), leaf);

    // The new leader extends the leaf for a node that has none of the flags of the others.
    let (mut joiner, join) = (cluster.new_node("n4"), cluster.nodes[cluster.leader()].invite());
    joiner.set_address(([127, 0, 0, 4], 0).into());
    joiner.args = ["--web-url".into(), "https://n4.chat.test".into()].into();
    cluster.start_node(joiner, Some(&join));
    cluster.nodes[leader].start(None);
    shared_leaf(&cluster, &installed, "127.0.0.4");
    let leaf = shared_leaf(&cluster, &installed, "n4.chat.test");
    assert!(show(&cluster.nodes[leader])["urls"].as_array().unwrap().contains(&json!("https://n4.chat.test")));

    // After a restart the keys must be readable with the new cluster CA alone.
    cluster.nodes[0].cli_stdout(&["ca", "rotate"]);
    cluster.nodes[0].cli_stdout(&["ca", "rotate", "--finish", "--yes"]);
    cluster.nodes[3].stop();
    cluster.nodes[3].start(None);
    assert_eq!(shared_leaf(&cluster, &installed, "chat.test"), leaf);

    let node = &cluster.nodes[1];
    let declined = node.cli(&["web", "rotate"]);
    assert!(!declined.status.success() && String::from_utf8_lossy(&declined.stderr).contains("EVERY DEVICE"));
    assert_eq!(root(node).as_ref(), Some(&installed));
    node.cli_stdout(&["web", "rotate", "--yes"]);
    shared_leaf(&cluster, &root(node).unwrap(), "n4.chat.test");
    assert_eq!(accepted(&cluster.nodes[3], &installed, "chat.test"), None);
}

#[test]
fn restore_keeps_the_root_only_with_the_cluster_ca() {
    let cluster = Cluster::start_with_args(1, &WEB_CA);
    let installed = root(&cluster.nodes[0]).unwrap();
    let [backup, passphrase] = ["backup", "passphrase"].map(|name| cluster.profile(name).display().to_string());
    fs::write(&passphrase, "correct horse").unwrap();
    cluster.nodes[0].cli_stdout(&["backup", &backup, "--passphrase-file", &passphrase]);
    cluster.stop();
    for (name, choice) in [("same", &[][..]), ("new", &["--new-ca"])] {
        let mut node = cluster.new_node(name);
        node.args = WEB_CA.map(Into::into).into();
        node.cli_stdout(&[&["restore", &backup, "--passphrase-file", &passphrase, "--yes"], choice].concat());
        node.start(None);
        wait_until("a usable leaf", || root(&node).is_some_and(|root| accepted(&node, &root, "chat.test").is_some()));
        assert_eq!(root(&node).as_ref() == Some(&installed), name == "same");
        node.stop();
    }
}

#[test]
fn reload_replaces_the_operators_certificate_only_by_a_usable_one() {
    let mut cluster = Cluster::empty();
    let [chain, key] = ["chain.pem", "key.pem"].map(|name| cluster.profile(name).display().to_string());
    let issue = |name: &str, year| {
        let mut params = rcgen::CertificateParams::new([name.to_owned()]).unwrap();
        params.not_after = rcgen::date_time_ymd(year, 1, 1);
        let pair = rcgen::KeyPair::generate().unwrap();
        let certificate = params.self_signed(&pair).unwrap();
        fs::write(&chain, certificate.pem()).unwrap();
        fs::write(&key, pair.serialize_pem()).unwrap();
        certificate.der().clone()
    };
    issue("chat.test", 2020);
    let mut node = cluster.new_node("n1");
    node.args = ["--web-cert", &chain, "--web-key", &key, "--web-url", "https://chat.test"].map(Into::into).into();
    let node = cluster.start_node(node, None);
    assert_eq!(root(node), None);
    let doctor = node.cli(&["doctor"]);
    assert!(!doctor.status.success() && String::from_utf8_lossy(&doctor.stdout).contains("renew --web-cert"));

    let renewed = issue("chat.test", 4000);
    assert!(node.cli_stdout(&["reload"]).contains("a new certificate"));
    assert!(accepted(node, &renewed, "chat.test").is_some() && !node.warnings().contains("--web-cert"));

    for (name, year, reason) in [("other.test", 4000, "not valid for"), ("chat.test", 2020, "only from")] {
        issue(name, year);
        assert!(String::from_utf8_lossy(&node.cli(&["reload"]).stderr).contains(reason), "{reason}");
    }
    fs::write(&key, rcgen::KeyPair::generate().unwrap().serialize_pem()).unwrap();
    assert!(String::from_utf8_lossy(&node.cli(&["reload"]).stderr).contains("not the key of the certificate"));
    assert!(accepted(node, &renewed, "chat.test").is_some());
    let invitation = json_answer(&node.cli(&["invite", "create", "--json"])).unwrap();
    let link = invitation["link"].as_str().unwrap();
    assert!(link.starts_with(&format!("https://chat.test/?nodes={}#", node.address())), "{link}");
}

/// Sends a one-shot mDNS query for the A records of `name` (RFC 6762, section 5.1), and returns which of the
/// `candidates` are in the first answer.
fn resolve(name: &str, own: Ipv4Addr, candidates: &BTreeSet<Ipv4Addr>) -> BTreeSet<Ipv4Addr> {
    let mut query = vec![0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    for label in name.split('.') {
        query.push(u8::try_from(label.len()).unwrap());
        query.extend(label.bytes());
    }
    query.extend([0, 0, 1, 0, 1]);
    let (socket, mut answer) = (UdpSocket::bind((IpAddr::V4(own), 0)).unwrap(), [0; 1500]);
    socket.set_read_timeout(Some(Duration::from_millis(500))).unwrap();
    socket.send_to(&query, "224.0.0.251:5353").unwrap();
    let len = socket.recv(&mut answer).unwrap_or(0);
    let is_named = |ip: &Ipv4Addr| answer[..len].windows(6).any(|data| data[..2] == [0, 4] && data[2..] == ip.octets());
    candidates.iter().copied().filter(is_named).collect()
}

#[test]
#[ignore = "namespaces"]
fn mdns_name_lists_the_running_members() {
    let Some(lan) = Lan::for_test(4) else { return };
    let cluster = cluster_on(&lan, 3);
    let url = show(&cluster.nodes[2])["url"].as_str().unwrap().to_owned();
    let name = url.strip_prefix("https://").unwrap().strip_suffix(":5555").unwrap();
    let (client, all) = (&lan.machines[3], lan.machines[..3].iter().map(|machine| machine.ip()).collect());
    for (killed, node) in cluster.nodes.iter().enumerate() {
        let running = lan.machines[killed..3].iter().map(|machine| machine.ip()).collect();
        wait_until("their addresses under the name", || client.run(|| resolve(name, client.ip(), &all)) == running);
        node.kill();
    }
}
