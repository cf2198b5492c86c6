//! `cargo xtask dos`: runs DoS attacks against a local cluster, and prints their effects on other users.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Parser;
use clap::builder::PossibleValuesParser;
use dos::attacks::ALL;
use dos::row::AttackRow;
use harness::raise_file_limit;

#[derive(Parser)]
#[command(
    name = "cargo xtask dos",
    about = "Run each DoS attack against a fresh three-node cluster on this machine, while control clients use it. \
             Fails when a bound is exceeded. TMPDIR chooses the disk, SAMIRA_TEST_PROGRAMS a directory with another `node`.",
    after_help = attacks()
)]
struct Cli {
    /// Length of each attack in seconds
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=600))]
    seconds: u64,
    /// Only this attack; may be given several times
    #[arg(long, value_name = "NAME", value_parser = PossibleValuesParser::new(ALL.iter().map(|attack| attack.name)))]
    attack: Vec<String>,
    /// Write the results to this file as well
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

fn attacks() -> String {
    let lines = ALL.iter().map(|attack| format!("\n  {:<20} {}", attack.name, attack.about));
    format!("Attacks:{}", lines.collect::<String>())
}

fn main() -> Result<ExitCode> {
    let cli = Cli::parse();
    // Attackers hold thousands of connections. The nodes inherit this limit, because they need as many.
    raise_file_limit();
    println!(
        "3 nodes; others log in, send and read meanwhile, from another address and from the attacker's own (beside)"
    );
    println!("times in ms, p50/p99; memory in MB above idle; back: s until everything was as before");
    println!("{}", AttackRow::heading());
    let mut rows = Vec::new();
    let is_wanted = |name: &str| cli.attack.is_empty() || cli.attack.iter().any(|wanted| wanted == name);
    for attack in ALL.iter().filter(|attack| is_wanted(attack.name)) {
        let row = dos::run(attack, Duration::from_secs(cli.seconds)).context(attack.name)?;
        println!("{row}");
        println!("    {}", row.did);
        for failure in row.failures() {
            println!("    {failure}");
        }
        rows.push(row);
    }
    let all_held = rows.iter().all(|row| row.broken.is_empty());
    if let Some(path) = &cli.json {
        let report = serde_json::json!({ "bench": "dos", "seconds": cli.seconds, "rows": rows });
        std::fs::write(path, format!("{report}\n")).with_context(|| format!("cannot write {}", path.display()))?;
    }
    Ok(if all_held { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
