//! Health and metrics endpoints, `node doctor`, and the files in `docs/monitoring` that use the metrics.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, Stdio};

use harness::cluster::{Cluster, Node, bare_command, run_to_end};
use harness::faults::disk::cluster_on_bad_disks;
use harness::legacy_client::Client;
use harness::{Running, example, wait_for, wait_until};
use serde_json::Value;
use wire::codec::Codec;

/// Runs a command about a node. Returns its exit code and its JSON answer.
fn ask(words: &[&str], about: &[&str]) -> (i32, Value) {
    let output = run_to_end(bare_command().args(words).args(about).arg("--json"));
    let answer = serde_json::from_slice(&output.stdout);
    (output.status.code().unwrap(), answer.unwrap_or_else(|_| String::from_utf8_lossy(&output.stderr).into()))
}

/// Texts of the findings about `what` that `node doctor` reports as problems.
fn problems(node: &Node, what: &str) -> Vec<String> {
    let (code, found) = ask(&["doctor"], &["--data-dir", node.dir.to_str().unwrap()]);
    let problems = found["findings"].as_array().unwrap().iter().filter(|finding| finding["fine"] == false);
    assert_eq!(code == 1, problems.clone().count() > 0, "{found}");
    let about = problems.filter(|finding| finding["what"].as_str().unwrap().starts_with(what));
    about.map(|finding| finding["text"].as_str().unwrap().to_owned()).collect()
}

fn value(metrics: &str, name: &str) -> f64 {
    let line = metrics.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    line.unwrap_or_else(|| panic!("no {name} in {metrics}")).parse().unwrap()
}

/// All words that look like metric names.
fn names(text: &str) -> BTreeSet<&str> {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    let words = words.filter(|word| word.starts_with("samira_") || word.starts_with("process_"));
    // A package is called `samira_0.1.0_amd64.deb`.
    words.filter(|word| !word.contains(|letter: char| letter.is_ascii_digit())).collect()
}

#[test]
fn serves_liveness_readiness_and_metrics() {
    let cluster = Cluster::start_with_args(3, &["--admin-http", "127.0.0.1:0"]);
    Client::with_conversation(cluster.nodes[0].address(), Codec::Json, ["ann", "bob"]).unwrap();
    for node in &cluster.nodes {
        assert_eq!(node.http_get("/livez"), (200, "ok\n".into()));
        assert_eq!(node.http_get("/readyz"), (200, "ok\n".into()));
        assert_eq!(node.http_get("/elsewhere").0, 404);
    }
    let (code, metrics) = cluster.nodes[0].http_get("/metrics");
    assert_eq!(code, 200);
    assert_eq!(value(&metrics, "samira_voters_reached"), 3.0);
    assert!(value(&metrics, "samira_write_seconds_count") >= 2.0, "two accounts were made here");
    assert!(value(&metrics, "samira_log_fsync_seconds_count") > 0.0);
    assert!(metrics.ends_with("# EOF\n"));

    cluster.nodes[1].kill();
    cluster.nodes[2].kill();
    wait_until("the survivor to notice", || {
        let (code, why) = cluster.nodes[0].http_get("/readyz?verbose");
        code == 503 && why.contains("majority failed: 1 of 3 servers can be reached") && why.contains("disk ok")
    });
    assert_eq!(cluster.nodes[0].http_get("/livez").0, 200, "a restart would not help");
}

#[test]
fn docs_alerts_and_dashboard_match_the_exported_metrics() {
    let backups = tempfile::tempdir().unwrap();
    let args = ["--admin-http", "127.0.0.1:0", "--backup-dir", backups.path().to_str().unwrap()];
    let cluster = Cluster::start_with_args(2, &args);
    let metrics = wait_for("a comparison of the clocks", || {
        let (_, metrics) = cluster.nodes[0].http_get("/metrics");
        metrics.contains("samira_member_clock_ahead_seconds{").then_some(metrics)
    });
    let there: BTreeSet<&str> =
        metrics.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next()).collect();
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
    let manual = fs::read_to_string(docs.join("operations/monitoring.md")).unwrap();
    assert_eq!(names(&manual), there);
    for file in ["alerts.yml", "dashboard.json"] {
        let text = fs::read_to_string(docs.join("monitoring").join(file)).unwrap();
        let used = names(&text);
        assert!(!used.is_empty(), "{file} uses nothing");
        for name in used {
            // Counters and histograms have several series, each with its own suffix.
            let base = ["_total", "_bucket", "_count", "_sum"].iter().find_map(|ending| name.strip_suffix(ending));
            assert!(there.contains(name) || base.is_some_and(|base| there.contains(base)), "{file} has {name}");
        }
    }
    let alerts = fs::read_to_string(docs.join("monitoring/alerts.yml")).unwrap();
    assert!(alerts.contains(r#"up{job="samira"} == 0"#), "a node that is down exports no metric of its own");
    cluster.stop();
}

#[test]
#[ignore = "third-party"]
fn prometheus_scrapes_with_the_token_and_accepts_the_alert_rules() {
    let place = tempfile::tempdir().unwrap();
    let (token, rules) =
        (place.path().join("token"), Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/monitoring/alerts.yml"));
    fs::write(&token, "sixteen letters or more\n").unwrap();
    let cluster =
        Cluster::start_with_args(3, &["--admin-http", "0.0.0.0:0", "--admin-http-token-file", token.to_str().unwrap()]);
    assert_eq!(["/metrics", "/livez"].map(|path| cluster.nodes[0].http_get(path).0), [401, 200]);

    let mut config = example("operations/monitoring.md", "yaml").replace("/etc/prometheus/samira-token", "token");
    for (node, name) in cluster.nodes.iter().zip(["n1", "n2", "n3"]) {
        let address = node.admin("status").unwrap()["admin_http"].as_str().unwrap().replace("0.0.0.0", "127.0.0.1");
        config = config.replace(&format!("{name}:9555"), &address);
    }
    fs::write(place.path().join("config.yml"), config + "global: { scrape_interval: 1s }").unwrap();
    fs::copy(rules, place.path().join("alerts.yml")).unwrap();
    let promtool = |words: &[&str]| run_to_end(Command::new("promtool").args(words).current_dir(&place));
    let checked = promtool(&["check", "config", "config.yml"]);
    assert!(
        checked.status.success() && String::from_utf8_lossy(&checked.stdout).contains("rules found"),
        "{checked:?}"
    );

    let address = harness::ports::free_address();
    let mut prometheus = Command::new("prometheus");
    prometheus.args([
        "--config.file=config.yml",
        "--storage.tsdb.path=data",
        &format!("--web.listen-address={address}"),
    ]);
    let _prometheus = Running(prometheus.current_dir(&place).stderr(Stdio::null()).spawn().unwrap());
    wait_until("all three to be scraped", || {
        promtool(&["query", "instant", &format!("http://{address}"), "sum(samira_voters_reached)"])
            .stdout
            .starts_with(b"{} => 9 ")
    });
    cluster.stop();
}

#[test]
fn doctor_reports_a_dead_node() {
    let cluster = Cluster::start(3);
    let directory = cluster.nodes[0].dir.to_str().unwrap();
    let examine = || {
        let (code, found) = ask(&["doctor"], &["--data-dir", directory]);
        let findings = found["findings"].as_array().unwrap().clone();
        let of =
            |what: &str| findings.iter().find(|one| one["what"].as_str().unwrap().starts_with(what)).unwrap().clone();
        (code, of("majority"), of("n3"))
    };
    wait_until("all ways to be found", || {
        let (_, majority, third) = examine();
        majority["fine"] == true && third["fine"] == true
    });
    cluster.nodes[2].kill();
    wait_until("the loss to be found", || {
        let (code, majority, third) = examine();
        code == 1 && majority["fine"] == false && third["fine"] == false
    });
    let bundle = cluster.nodes[0].dir.with_file_name("bundle.json");
    let output = run_to_end(bare_command().args(["doctor", "--data-dir", directory, "--bundle"]).arg(&bundle));
    assert!(String::from_utf8_lossy(&output.stdout).contains("LOOK AT   n3"), "{output:?}");
    assert!(fs::read_to_string(&bundle).unwrap().contains("cluster_id"));
    let key = cluster.nodes[0].dir.join("ca.key");
    let output = run_to_end(bare_command().args(["doctor", "--data-dir", directory, "--bundle"]).arg(&key));
    assert!(String::from_utf8_lossy(&output.stderr).contains("choose another name"), "{output:?}");
    assert!(fs::read_to_string(&key).unwrap().contains("PRIVATE KEY"));
}

#[test]
fn doctor_reports_voters_on_one_host_and_a_last_voter() {
    let cluster = Cluster::start(1);
    assert_eq!(problems(&cluster.nodes[0], "redundancy"), [""; 0], "a single node by choice");

    let cluster = Cluster::start(2);
    let found = problems(&cluster.nodes[0], "redundancy").concat();
    assert!(found.contains("n1 and n2 run on one machine"), "{found}");

    cluster.nodes[0].remove_member("n2").unwrap();
    wait_until("the last voter to be reported", || {
        problems(&cluster.nodes[0], "redundancy").concat().contains("only one voter is left")
    });
}

#[test]
fn doctor_reports_a_hung_disk_on_another_node() {
    let (cluster, disks) = cluster_on_bad_disks(3);
    let hung = cluster.follower();
    let other = (0..3).find(|&node| node != hung && node != cluster.leader()).unwrap();
    let (asked, name) = (&cluster.nodes[other], format!("{} at", cluster.nodes[hung].name));
    wait_until("a healthy cluster", || problems(asked, &name).is_empty());
    disks[hung].set("* fsync 1+ slow:600000");
    let found = problems(asked, &name).concat();
    assert!(found.contains("did not store a test write"), "{found}");
}

#[test]
fn doctor_reports_database_files_that_were_deleted_or_replaced() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let reports = |file| {
        problems(node, "warning").iter().any(|text| text.starts_with(&format!("{file} was deleted or replaced")))
    };
    assert!(!reports("log.db") && !reports("state.db"));
    fs::copy(node.dir.join("log.db"), node.dir.join("copy")).unwrap();
    fs::rename(node.dir.join("copy"), node.dir.join("log.db")).unwrap();
    assert!(reports("log.db"));
    for file in ["log.db-wal", "state.db", "state.db-wal"] {
        fs::remove_file(node.dir.join(file)).unwrap();
        assert!(reports(file), "{file}");
    }
}

#[test]
fn status_works_remotely_with_connect() {
    let cluster = Cluster::start(2);
    let address = cluster.nodes[1].address().to_string();
    let (code, status) = ask(&["status", "--connect", &address], &[]);
    assert_eq!((code, status["members"].as_array().unwrap().len()), (0, 2));
    assert_eq!(status["cluster_id"], cluster.nodes[0].admin("status").unwrap()["cluster_id"]);
    cluster.nodes[0].kill();
    wait_until("the other one to miss its leader", || ask(&["status", "--connect", &address], &[]).0 == 4);
    let own = ["--data-dir", cluster.nodes[1].dir.to_str().unwrap()];
    assert_eq!(ask(&["status"], &own).0, 4);
    cluster.nodes[1].kill();
    assert_eq!(ask(&["status", "--connect", &address], &[]).0, 1);
}

#[test]
fn log_level_can_be_changed_at_runtime() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let own = ["--data-dir", node.dir.to_str().unwrap()];
    assert!(!node.printed().contains(" DEBUG "));
    for wrong in ["node::transport=loud", "debgu"] {
        assert_eq!(ask(&["log-level", wrong], &own).0, 1, "{wrong}");
    }
    assert_eq!(ask(&["log-level", "debug"], &own).0, 0);
    wait_until("more in the log", || {
        let _ = TcpStream::connect(node.address()).unwrap().write_all(b"not a protocol");
        node.printed().contains(" DEBUG ")
    });
    cluster.stop();
}
