//! `cargo xtask fuzz http`: sends mutated HTTP and WebSocket input to a node.

use anyhow::Result;
use clap::Parser;

#[derive(Parser)]
struct Cli {
    /// How long to run
    seconds: u64,
    /// Repeat the inputs of an earlier run [default: the process id]
    #[arg(long)]
    seed: Option<u64>,
}

fn main() -> Result<()> {
    let (Cli { seconds, seed }, began) = (Cli::parse(), harness::now());
    let seed = seed.unwrap_or_else(|| std::process::id().into());
    let inputs = dos::http_fuzz::run(seed, |_| began.elapsed().as_secs() < seconds)?;
    println!("{inputs} inputs with seed {seed}, no finding");
    Ok(())
}
