//! Short runs of the benchmarks. They check sizes, never times.

use std::process::Command;
use std::time::Duration;

use bench::comparison::{self, System};
use bench::{Protocol, connections, day, deliveries, websockets};

#[test]
fn program_measures_the_codecs_and_a_cluster() {
    let directory = tempfile::tempdir().unwrap();
    let run = |line: &str| {
        let mut bench = Command::new(env!("CARGO_BIN_EXE_bench"));
        let output = bench.args(line.split(' ')).current_dir(&directory).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    };
    assert!(run("codec --samples 1").contains("medium_messages_response"));
    let cluster = "cluster --nodes 1 --seconds 1 --warm 0 --trials 0 --protocol samira2 --connections 0 --in-flight 1";
    assert!(!run(cluster).is_empty());
}

#[test]
fn growth_benchmark_fills_the_state_and_measures_a_join() {
    let cluster = harness::cluster::Cluster::start(3);
    let row = bench::growth::run(&cluster, 100, drop).unwrap();
    assert!(row.messages >= 100 && row.join.is_some(), "{row:?}");
    cluster.stop();
}

#[test]
fn comparison_benchmark_reports_and_plots_each_load() {
    let systems = [System::Samira(Protocol::Samira2)];
    let results = comparison::run(&systems, &[(1, 64), (4, 1)], 1, Duration::from_millis(250), |_, _| {}).unwrap();
    let in_flight: Vec<_> = results.iter().map(|load| load.systems[0].runs[0].in_flight).collect();
    assert_eq!(in_flight, [64, 4]);
    assert_eq!(comparison::svg(&results).matches(">Samira<").count(), 2);
}

#[test]
fn idle_connection_uses_little_memory_in_both_dialects() {
    for protocol in [Protocol::Json1, Protocol::Samira2] {
        let found = connections::run(protocol, 2_000).unwrap();
        assert!(found.rss_bytes_per_connection < 4096, "{}: {found:?}", protocol.name());
    }
}

#[test]
fn websocket_over_tls_takes_at_most_40_kb() {
    // More than the limit of HTTP connections, which must not apply.
    let found = websockets::measure(1_100).unwrap();
    println!("{found:?}");
    assert!(found.bytes_per_client <= 40_000, "{found:?}");
}

#[test]
fn messages_reach_every_member_on_each_path() {
    for path in [deliveries::Path::Bare, deliveries::Path::Native, deliveries::Path::Browser] {
        let found = path.measure(20, Duration::from_millis(300)).unwrap();
        assert!(found.messages > 0, "{found:?}");
    }
}

#[test]
fn alarm_benchmark_counts_every_answer() {
    let found = bench::alarm::run(10, 10).unwrap();
    assert!(found.answering.counted == 10 && found.answering.frames_to_others == 0, "{found:?}");
}

#[test]
fn working_day_delivers_every_message_and_survives_its_leader() {
    let found = day::samira(day::Plan { users: 60, history: 5, length: Duration::from_secs(4), fsync: Duration::ZERO })
        .unwrap();
    assert!(found.delivery_p99_ms() > 0.0 && found.failures.is_empty() && found.failover_s.is_some(), "{found:?}");
}
