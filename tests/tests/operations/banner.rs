//! Compares a node's startup banner with the golden files `snapshots/start-up/*.txt`. Addresses, names and codes are
//! replaced by placeholders. `UPDATE_GOLDENS=1` rewrites the files.

use std::fs;
use std::path::Path;

use harness::cluster::{Cluster, Join, Node};
use harness::wait_for;

/// Banner of the most recent start.
fn last_banner(node: &Node) -> String {
    let first = format!("Samira server {} of cluster", node.name);
    wait_for("the start-up text", || {
        let printed = node.printed();
        // The text follows the ready line after a moment. It is missing if the next start came first.
        let ready = printed.rfind("ready name=")?;
        let from = ready + printed[ready..].find(&first)?;
        let (begin, rest) = printed[from..].split_once('\n')?;
        let belongs = |line: &&str| {
            let text = line.starts_with("  ") || line.starts_with("To add") || line.starts_with("The code works");
            text && !line.contains(" INFO ") && !line.contains(" WARN ")
        };
        let lines: Vec<_> = rest.lines().take_while(belongs).collect();
        // One of these lines ends the text, the first after a first start, the second after a later one.
        lines.last().filter(|line| line.starts_with("The code works") || line.contains("prints the line to run"))?;
        Some(format!("{begin}\n{}\n", lines.join("\n")))
    })
}

/// Text after `after`, up to the next character in `ends`.
fn between<'t>(text: &'t str, after: &str, ends: &[char]) -> &'t str {
    let from = text.find(after).unwrap_or_else(|| panic!("no {after:?} in:\n{text}")) + after.len();
    text[from..].split(ends).next().unwrap().trim()
}

#[track_caller]
fn check(golden: &str, node: &Node, others: &[(&Node, &str)]) {
    let text = last_banner(node);
    let port = node.address().port();
    let pin = between(&text, "#", &['\n']).to_owned();
    let mut normal = text.clone();
    if text.contains("--join-code ") {
        let code = between(&text, "--join-code ", &['\n']).to_owned();
        assert!(code.starts_with(&format!("{pin}-")), "the link's pin is that of the code");
        let next: u16 = between(&text, "--data-dir samira-data-", &[' ']).parse().unwrap();
        assert_ne!(next, port);
        normal = normal.replace(&code, "CODE").replace(&format!("{next}"), "NEXT-PORT");
    }
    normal = normal.replace(&pin, "PIN").replace(&harness::cluster::built("node").display().to_string(), "node");
    normal = normal.replace(&node.dir.display().to_string(), "DATA-DIR");
    for (other, name) in others {
        normal = normal.replace(&format!(":{}", other.address().port()), &format!(":{name}"));
    }
    normal = normal.replace(&format!(":{port}"), ":PORT");

    let term = between(&normal, ", term ", &['\n']).to_owned();
    normal = normal.replace(&format!(", term {term}"), ", term TERM");
    // A node that has just joined may be a voter already.
    normal = normal.replace("role          follower", "role          learner");

    // The text must list exactly the addresses of this machine that are not loopback. They are replaced by a single
    // line.
    let interfaces = if_addrs::get_if_addrs().unwrap();
    let foreign = interfaces.iter().filter(|interface| !interface.is_loopback() && !interface.is_link_local());
    let mut expected: Vec<_> = foreign.map(if_addrs::Interface::ip).collect();
    let reached = |line: &&str| line.trim_start().starts_with("reached at");
    if normal.contains("listening on  0.0.0.0") {
        expected.retain(std::net::IpAddr::is_ipv4);
        let own = normal.lines().filter(reached).map(|line| line.replace("reached at", "").trim().to_owned());
        let own: std::collections::BTreeSet<_> = own.collect();
        assert_eq!(own, expected.iter().map(|ip| format!("{ip}:PORT")).collect());
        // A machine without a network has no web CA, so the lines about it are checked apart from the golden.
        let web = node.admin("web").unwrap();
        let fingerprint = web["root_sha256"].as_str().map(|fingerprint| fingerprint.split_at(48));
        if let Some((first, second)) = fingerprint {
            let page = web["trust_url"].as_str().unwrap().replace(&format!(":{port}"), ":PORT");
            normal =
                normal.replace(&format!("  trust page    {page}\n  root SHA-256  {first}\n{:16}{second}\n", ""), "");
        }
        normal = normal.replace(&web["url"].as_str().unwrap().replace(&format!(":{port}"), ":PORT"), "URL");
        let mut lines: Vec<_> = normal.lines().filter(|line| !reached(line)).map(ToOwned::to_owned).collect();
        lines.insert(2, "  reached at    ADDRESS:PORT, for every address of this machine".into());
        normal = lines.join("\n") + "\n";
        for ip in &expected {
            normal = normal.replace(&ip.to_string(), "ADDRESS");
        }
        normal = normal.replace("127.0.0.1", "ADDRESS");
    }

    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../snapshots/start-up").join(golden);
    if std::env::var_os("UPDATE_GOLDENS").is_some() {
        fs::write(&path, &normal).unwrap();
    }
    assert_eq!(normal, fs::read_to_string(path).unwrap(), "{golden}");
}

/// Starts a node with the arguments that the last one has printed for other machines.
fn join_by_banner(cluster: &mut Cluster, name: &str) {
    let text = last_banner(cluster.nodes.last().unwrap());
    let join =
        Join { peer: between(&text, "--peers ", &[' ']).into(), code: between(&text, "--join-code ", &['\n']).into() };
    let mut joiner = cluster.new_node(name);
    joiner.set_address(([0, 0, 0, 0], 0).into());
    joiner.on_terminal = true;
    cluster.start_node(joiner, Some(&join));
}

#[test]
fn startup_banner_matches_the_goldens() {
    let mut cluster = Cluster::empty();
    let mut first = cluster.new_node("alpha");
    first.set_address(([0, 0, 0, 0], 0).into());
    first.on_terminal = true;
    cluster.start_node(first, None);
    check("first.txt", &cluster.nodes[0], &[]);

    join_by_banner(&mut cluster, "beta");
    check("joiner.txt", &cluster.nodes[1], &[(&cluster.nodes[0], "FIRST-PORT")]);

    // With two servers a joining node prints a warning, with three it does not, even before they are voters.
    join_by_banner(&mut cluster, "gamma");
    let text = last_banner(&cluster.nodes[2]);
    assert!(!text.contains("WARNING"), "{text}");
    cluster.stop();

    // A single node restarts on the address that it had before.
    let mut lone = Cluster::empty();
    let address = lone.add_node().address();
    lone.nodes[0].stop();
    lone.nodes[0].start(None);
    assert_eq!(lone.nodes[0].address(), address);
    check("restarted.txt", &lone.nodes[0], &[]);
    lone.stop();
}
