//! `cargo xtask bench web`: the browser client in Chromium, and what its connections cost a node.

use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use bench::websockets;
use harness::cluster::{PROGRAMS, built};
use rig::child::die_with_parent;
use serde_json::{Value, json};

use crate::goal_row;

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Messages in the conversation that is scrolled
    #[arg(long, default_value_t = 100_000)]
    messages: u32,
    /// WebSocket clients on one node
    #[arg(long, default_value_t = 5_000, value_parser = clap::value_parser!(u32).range(1..))]
    clients: u32,
    /// Measure only the memory per WebSocket, without a browser
    #[arg(long)]
    only_sockets: bool,
}

pub(crate) fn run(args: &Args) -> Result<Value> {
    let mut results = if args.only_sockets { json!({}) } else { in_browser(args.messages)? };
    let sockets = websockets::measure(args.clients as usize)?;
    let what = format!("memory of a node for each of {} WebSockets over TLS", sockets.clients);
    goal_row(&what, format!("{} B", sockets.bytes_per_client), "40 KB");
    results["websockets"] = json!(sockets);
    Ok(results)
}

/// Runs `tests/web/bench.js` with Node.js, and prints and returns its results.
fn in_browser(messages: u32) -> Result<Value> {
    println!("in headless Chromium, against one node on the same machine");
    let found = run_script("bench.js", &[messages.to_string()])?;

    let scroll = &found["scroll"];
    let scrolled = format!("longest task while scrolling {} of {messages} messages", scroll["rows_scrolled"]);
    for (what, value, unit, goal) in [
        ("all files, with Brotli", &found["brotli_kb"], "KB", "1,300 KB"),
        ("  with gzip", &found["gzip_kb"], "KB", "-"),
        ("from the cache to a drawn list, 10 x 1 000 messages", &found["start_ms"], "ms", "500 ms"),
        ("  in a room of 200 photos with 200 avatars", &found["photo_start_ms"], "ms", "500 ms"),
        ("  with 4x CPU throttling", &found["throttled_start_ms"], "ms", "1500 ms"),
        (&scrolled, &scroll["task_ms_max"], "ms", "50 ms"),
        ("  most in the DOM", &scroll["dom_rows_max"], "rows", "-"),
        ("  memory of the tab early on", &scroll["memory_mb_early"], "MB", "-"),
        ("  and at the end", &scroll["memory_mb_end"], "MB", "no growth"),
        ("longest task for five collapsed messages of 63 kB", &scroll["collapsed_ms"], "ms", "50 ms"),
    ] {
        goal_row(what, format!("{value} {unit}"), goal);
    }
    Ok(found)
}

/// Runs a script of `tests/web` with Node.js, and returns what it prints.
pub(crate) fn run_script(name: &str, args: &[String]) -> Result<Value> {
    let mut script = Command::new("node");
    script.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("../web").join(name)).args(args);
    script.env(PROGRAMS, built("node").with_file_name("")).stderr(Stdio::inherit());
    die_with_parent(&mut script);
    let output = script.output().context("cannot run Node.js")?;
    ensure!(output.status.success(), "{name} failed ({})", output.status);
    serde_json::from_slice(&output.stdout).context("the script has printed no JSON")
}
