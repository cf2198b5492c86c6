//! `cargo xtask bench all`: every benchmark, one after the other.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use rig::child::die_with_parent;
use rig::wait::now;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Measure briefly, with a small state: enough to see that everything works, too little to compare figures
    #[arg(long)]
    quick: bool,
    /// Benchmarks to leave out
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = PARTS.map(|part| part.name))]
    skip: Vec<String>,
}

/// A benchmark, under the name of its command.
struct Part {
    name: &'static str,
    /// Arguments for `--quick`, with spaces between them.
    quick: &'static str,
    has_plot: bool,
}

/// `failover` is a part of `cluster`. The longest come last.
const PARTS: [Part; 20] = [
    Part { name: "codec", quick: "", has_plot: true },
    Part { name: "cluster", quick: "--seconds 1 --warm 0 --trials 1", has_plot: false },
    Part { name: "latency", quick: "--seconds 1", has_plot: false },
    Part { name: "connections", quick: "--idle 200", has_plot: false },
    Part { name: "rolling", quick: "--rounds 1", has_plot: false },
    Part { name: "client", quick: "--idle 1", has_plot: false },
    Part { name: "web", quick: "--messages 5000 --clients 200", has_plot: false },
    Part { name: "backup", quick: "--messages 10000 --seconds 1", has_plot: false },
    Part { name: "links", quick: "--seconds 1", has_plot: false },
    Part { name: "files", quick: "--mib 8", has_plot: false },
    Part { name: "rooms", quick: "--sizes 10/10 --seconds 1", has_plot: false },
    Part { name: "deliveries", quick: "--members 100 --seconds 1", has_plot: false },
    Part { name: "push", quick: "--subscribers 100 --rounds 1", has_plot: false },
    Part { name: "alarm", quick: "--members 20 --answers 20", has_plot: false },
    Part { name: "calls", quick: "--seconds 2", has_plot: false },
    Part { name: "sign-in", quick: "", has_plot: false },
    Part { name: "search", quick: "--messages 5000 --accounts 1000 --seconds 1", has_plot: false },
    Part { name: "compare", quick: "--runs 1 --seconds 1", has_plot: true },
    Part { name: "day", quick: "--users 100 --history 10 --seconds 4 --only samira", has_plot: true },
    Part { name: "growth", quick: "--messages 1000,10000", has_plot: false },
];

/// Runs each benchmark in a process of its own, so that the others go on when one fails.
pub(crate) fn run(args: &Args, json: Option<&Path>) -> Result<()> {
    if let Some(dir) = json {
        std::fs::create_dir_all(dir).with_context(|| format!("cannot create {}", dir.display()))?;
    }
    let chosen: Vec<&Part> = PARTS.iter().filter(|part| !args.skip.iter().any(|name| name == part.name)).collect();
    let (began, mut failed) = (now(), Vec::new());
    for (number, part) in (1..).zip(&chosen) {
        println!("\n== {} ({number} of {}, after {} min)", part.name, chosen.len(), began.elapsed().as_secs() / 60);
        let mut command = Command::new(std::env::current_exe()?);
        die_with_parent(command.args(part.arguments(args.quick, json)));
        if !command.status().context("cannot run this program again")?.success() {
            failed.push(part.name);
        }
    }
    ensure!(failed.is_empty(), "these benchmarks have failed, for the reasons above: {}", failed.join(", "));
    Ok(())
}

impl Part {
    fn arguments(&self, quick: bool, json: Option<&Path>) -> Vec<std::ffi::OsString> {
        let mut arguments = vec![self.name.into()];
        if quick {
            arguments.extend(self.quick.split_whitespace().map(Into::into));
        }
        if let Some(file) = json.map(|dir| dir.join(self.name)) {
            arguments.extend(["--json".into(), file.with_extension("json").into()]);
            if self.has_plot {
                arguments.extend(["--svg".into(), file.with_extension("svg").into()]);
            }
        }
        arguments
    }
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory, Parser};

    use super::*;
    use crate::Cli;

    #[test]
    fn all_covers_every_benchmark_with_valid_arguments() {
        for part in &PARTS {
            let line = ["bench".into()].into_iter().chain(part.arguments(true, Some(Path::new("results"))));
            assert!(Cli::try_parse_from(line).is_ok(), "{}", part.name);
        }
        let command = Cli::command();
        let names = command.get_subcommands().map(clap::Command::get_name);
        let others: Vec<_> = names.filter(|name| PARTS.iter().all(|part| part.name != *name)).collect();
        assert_eq!(others, ["all", "failover"]);
    }
}
