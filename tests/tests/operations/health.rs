//! Whenever users cannot connect, send, upload or download, `node doctor` says so at its first run. Administrators are
//! alerted to the problems of every server.

use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::net::UnixListener;
use std::{fs, thread};

use harness::administrator;
use harness::cluster::{Cluster, Node, ask};
use harness::faults::clock::cluster_with_clocks;
use harness::files::Upload;
use harness::v2_client::Client;
use serde_json::{Value, json};
use wire::codec::Codec;

fn user(node: &Node) -> Client {
    Client::logged_in(node.address(), Codec::Samira2, "ann").unwrap()
}

/// The texts of the failed checks.
fn faults(node: &Node) -> String {
    let output = node.cli(&["doctor", "--json"]);
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let failed = report["findings"].as_array().unwrap().iter().filter(|finding| finding["fine"] == false);
    let faults: String = failed.map(|finding| finding["text"].to_string()).collect();
    assert_eq!(output.status.success(), faults.is_empty());
    faults
}

fn restart_with(node: &mut Node, args: &[&str]) {
    node.stop();
    node.args.extend(args.iter().map(|&arg| arg.to_owned()));
    node.start(None);
}

/// Gives the node a certificate for `name` that expires in `year`, and the URL `https://chat.test`.
fn certify(node: &mut Node, name: &str, year: i32) {
    let (mut params, pair) =
        (rcgen::CertificateParams::new([name.to_owned()]).unwrap(), rcgen::KeyPair::generate().unwrap());
    params.not_after = rcgen::date_time_ymd(year, 1, 1);
    let both = node.dir.with_extension("pem").display().to_string();
    fs::write(&both, params.self_signed(&pair).unwrap().pem() + &pair.serialize_pem()).unwrap();
    restart_with(node, &["--web-cert", &both, "--web-key", &both, "--web-url", "https://chat.test"]);
}

fn send_file(node: &Node) {
    Upload::random(1, 1000).send(&mut user(node), node.address(), "ann", "a.bin", "").unwrap();
}

/// Breaks a cluster.
type Harm = fn(&mut [Node]);

#[test]
fn doctor_reports_every_state_in_which_users_are_not_served() {
    let cases: [(&str, usize, Harm); _] = [
        ("no node is running", 1, |nodes| nodes[0].kill()),
        ("nothing listens there", 2, |nodes| nodes[1].kill()),
        ("certificate only from", 1, |nodes| certify(&mut nodes[0], "chat.test", 2020)),
        ("certificate is not valid for", 1, |nodes| certify(&mut nodes[0], "other.test", 4000)),
        ("nothing listens at", 1, |nodes| restart_with(&mut nodes[0], &["--web-url", "https://127.0.0.1:1"])),
        ("refuses browsers", 1, |nodes| restart_with(&mut nodes[0], &["--plaintext", "off"])),
        ("browsers get no page", 1, |nodes| restart_with(&mut nodes[0], &["--web-files", "/usr"])),
        ("messages and new accounts are refused", 1, |nodes| {
            restart_with(&mut nodes[0], &["--disk-reserve", "999999G"])
        }),
        ("takes no more files", 1, |nodes| {
            let disk = rustix::fs::statvfs(&nodes[0].dir).unwrap();
            restart_with(
                &mut nodes[0],
                &["--disk-reserve", &format!("{}K", disk.f_bavail * disk.f_frsize / 1024 / 20 * 19)],
            );
        }),
        ("uploads fail", 1, |nodes| fs::write(nodes[0].dir.join("files"), "").unwrap()),
        ("no reachable server has 1 file", 1, |nodes| {
            send_file(&nodes[0]);
            fs::remove_dir_all(nodes[0].dir.join("files")).unwrap();
        }),
        ("connection limit", 1, |nodes| {
            restart_with(&mut nodes[0], &["--max-clients", "1"]);
            std::mem::forget(user(&nodes[0]));
        }),
    ];
    let missed = cases.into_iter().filter_map(|(expected, nodes, harm)| {
        let mut cluster = Cluster::start(nodes);
        harm(&mut cluster.nodes);
        Some((expected, faults(&cluster.nodes[0]))).filter(|(_, found)| !found.contains(expected))
    });
    assert_eq!(Vec::from_iter(missed), []);
}

#[test]
fn doctor_reports_checks_that_it_could_not_run() {
    let cluster = Cluster::start(1);
    let (socket, moved) = (cluster.nodes[0].dir.join("admin.sock"), cluster.profile(""));
    fs::rename(&socket, moved.join("admin.sock")).unwrap();
    let proxy = UnixListener::bind(socket).unwrap();
    thread::spawn(move || {
        for mut client in proxy.incoming().map(Result::unwrap) {
            let Some(Ok(request)) = BufReader::new(&client).lines().next() else { continue };
            let answer = match ["sign-in", "push"].into_iter().find(|check| request.contains(check)) {
                Some(check) => json!({"error": format!("{check} is broken")}),
                None => ask(&moved, &request.parse().unwrap()).unwrap(),
            };
            writeln!(client, "{answer}").unwrap();
        }
    });
    let faults = faults(&cluster.nodes[0]);
    assert!(faults.contains("sign-in is broken") && faults.contains("push is broken"), "{faults}");
}

#[test]
fn doctor_reports_a_clock_jump_at_its_first_run() {
    let (cluster, clocks) = cluster_with_clocks(2);
    for clock in &clocks {
        assert!(!faults(&cluster.nodes[0]).contains("its clock is"));
        clock.move_by(40 * 24 * 60 * 60);
        assert!(faults(&cluster.nodes[0]).contains("its clock is"));
        clock.move_by(0);
    }
}

#[test]
fn administrator_is_alerted_to_the_problems_of_other_servers() {
    let mut cluster = Cluster::start(3);
    let mut root = administrator::log_in(&cluster.nodes[0]);
    let cases: [(&str, Harm); _] = [
        ("Backups are failing on n2.", |nodes| restart_with(&mut nodes[1], &["--backup-dir", "/no/such/disk"])),
        ("The web certificate of n2 needs attention.", |nodes| certify(&mut nodes[1], "chat.test", 2020)),
        ("The disk of n2 is nearly full.", |nodes| restart_with(&mut nodes[1], &["--disk-reserve", "999999G"])),
        ("Server n2 is down. Start it again, or replace it. If another", |nodes| nodes[1].kill()),
    ];
    for (expected, harm) in cases {
        harm(&mut cluster.nodes);
        administrator::wait_for_problem(&mut root, expected);
    }
}

#[test]
fn doctor_mentions_disk_encryption_and_never_fails_for_it() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let report: Value = serde_json::from_slice(&node.cli(&["doctor", "--json"]).stdout).unwrap();
    let findings = report["findings"].as_array().unwrap();
    let finding = findings.iter().find(|finding| finding["what"] == "encryption").expect("a finding about encryption");
    assert_eq!(finding["fine"], true);

    // The machine that runs this test may have an encrypted disk.
    let text = finding["text"].as_str().unwrap();
    let expected = if finding["advice"] == true { "\"Disk encryption\" in the manual" } else { "dm-crypt" };
    assert!(text.contains(expected), "{text}");
}
