//! `cargo xtask cluster`: a cluster of real nodes on loopback, shown in a live table.
//!
//! The first node bootstraps the cluster. Each further node joins with a code from the first. Nodes that already have
//! data are just started. All nodes are child processes. On Linux they end with this process even when it is killed.

mod node;
mod page;
mod table;

use std::collections::VecDeque;
use std::fs;
use std::io::{self, BufRead, IsTerminal, Write};
use std::net::{TcpListener, UdpSocket};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use rig::admin;
use rig::node::{Join, Ready, log_path};
use rig::wait::now;
use rustix::process::Signal;

use self::node::Node;
use self::page::PageBuild;
use crate::cargo::{Profile, build_binary};
use crate::steps::{heading, timed};
use crate::web::PageProfile;

/// Interval between status requests.
const REFRESH: Duration = Duration::from_secs(1);

/// Time limit for a status request. It is short, because a frozen node must not hold up the table.
const STATUS_TIMEOUT: Duration = Duration::from_millis(300);

/// Time limit for a join code, which has to be committed first.
const JOIN_CODE_TIMEOUT: Duration = Duration::from_secs(15);

/// Time within which a new node should become a voter. After it a note is printed.
const VOTE_TIMEOUT: Duration = Duration::from_secs(20);

/// Default directory of the nodes' data.
pub(crate) const DATA_DIR: &str = "samira-data";

/// Subdirectory with the profiles of this cluster's desktop clients.
pub(crate) const CLIENTS_DIR: &str = "clients";

#[derive(clap::Args)]
pub(crate) struct Args {
    /// How many nodes
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=99))]
    nodes: u16,
    /// Node i listens on 127.0.0.1:(base-port + i - 1)
    #[arg(long, default_value_t = 5555, value_parser = clap::value_parser!(u16).range(1..))]
    base_port: u16,
    /// Directory of the nodes' data; node i uses nodeI/
    #[arg(long, default_value = DATA_DIR)]
    data_dir: PathBuf,
    /// Delete what former runs left in the data directory first
    #[arg(long)]
    fresh: bool,
    /// Build with optimisation
    #[arg(long)]
    release: bool,
    /// Run this server program instead of building one, and do not build the browser client
    #[arg(long, value_name = "PATH", conflicts_with = "release")]
    program: Option<PathBuf>,
}

enum Input {
    /// A line that the user has typed.
    Line(String),
    /// Ctrl-C, or a signal to end.
    Stop,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    let data_dir = std::path::absolute(&args.data_dir)?;
    if args.fresh {
        remove_former(&data_dir)?;
    }
    let count = args.nodes.max(existing_nodes(&data_dir)?.into_iter().max().unwrap_or(0));
    if count > args.nodes {
        println!("{} holds {count} nodes; starting all of them (--fresh starts over)", args.data_dir.display());
    }
    if u32::from(args.base_port) + u32::from(count) > 65536 {
        bail!("{count} nodes do not fit between port {} and 65535; choose a lower --base-port", args.base_port);
    }
    (0..count).try_for_each(|i| check_port(args.base_port + i, count))?;

    let Programs { server: binary, page } = match &args.program {
        Some(program) => Programs { server: std::path::absolute(program)?, page: None },
        None => build(args.release)?,
    };
    let (input_tx, input) = mpsc::channel();
    let signals = input_tx.clone();
    // An error means that the program is ending already.
    ctrlc::set_handler(move || drop(signals.send(Input::Stop))).context("cannot catch Ctrl-C")?;
    let mut cluster = Cluster {
        nodes: (1..=count).map(|i| Node::new(&binary, &data_dir, i, args.base_port + i - 1)).collect(),
        page,
        input,
        pending: VecDeque::new(),
        stopping: false,
    };
    let result = cluster.start().and_then(|()| {
        thread::spawn(move || read_lines(&input_tx));
        cluster.print_welcome()?;
        cluster.watch()
    });
    let interrupted = cluster.stopping;
    cluster.stop();
    if interrupted { Ok(()) } else { result }
}

/// What the cluster runs.
struct Programs {
    server: PathBuf,
    /// The thread that builds the browser client, unless that is not built.
    page: Option<JoinHandle<Result<()>>>,
}

/// Builds the server. The build of the browser client begins at the same time, and goes on afterwards.
fn build(release: bool) -> Result<Programs> {
    println!("Building the server and the browser client. The first time, this takes 5 to 15 minutes on two cores.");
    let page = PageBuild::start(if release { PageProfile::Release } else { PageProfile::Quick });
    let profile = if release { Profile::Release } else { Profile::Dev };
    let server = timed("server", || build_binary("node", profile))?;
    heading("cluster");
    Ok(Programs { server, page: Some(thread::spawn(|| page?.finish())) })
}

/// What to tell the user when the build of the browser client has ended.
fn page_report(result: Result<()>) -> String {
    match result {
        Ok(()) => "The browser client is ready.".to_owned(),
        Err(error) => format!(
            "The browser client could not be built: {error:#}\n\
             The other clients work. The link will too, once `cargo xtask web` has succeeded."
        ),
    }
}

/// Numbers of the nodes that have a directory.
fn existing_nodes(data_dir: &Path) -> Result<Vec<u16>> {
    let entries = match fs::read_dir(data_dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.with_context(|| format!("cannot read {}", data_dir.display()))?,
    };
    let mut numbers = Vec::new();
    for entry in entries {
        let name = entry?.file_name();
        numbers.extend(name.to_str().and_then(|name| name.strip_prefix("node")?.parse::<u16>().ok()));
    }
    Ok(numbers)
}

/// Removes node1/, node2/ and so on, and the clients' profiles. Other files stay, because the user may have chosen any
/// directory.
fn remove_former(data_dir: &Path) -> Result<()> {
    let nodes = existing_nodes(data_dir)?.into_iter().map(|number| data_dir.join(format!("node{number}")));
    if nodes.clone().any(|node| fs::File::open(node.join("lock")).is_ok_and(|lock| lock.try_lock().is_err())) {
        bail!("a cluster is running in {}. Stop it before --fresh deletes its data", data_dir.display());
    }
    let clients = data_dir.join(CLIENTS_DIR);
    for path in nodes.chain(clients.exists().then_some(clients)) {
        fs::remove_dir_all(&path).with_context(|| format!("cannot remove {}", path.display()))?;
    }
    Ok(())
}

/// Client link of the cluster that runs on `data_dir`, from the first node that answers.
///
/// # Errors
/// When the directory cannot be read.
pub(crate) fn client_link(data_dir: &Path) -> Result<Option<String>> {
    let mut numbers = existing_nodes(data_dir)?;
    numbers.sort_unstable();
    let statuses = numbers
        .into_iter()
        .filter_map(|number| admin::status(&data_dir.join(format!("node{number}")), STATUS_TIMEOUT).ok());
    Ok(statuses.map(|status| status.client_link).next())
}

/// Checks that the port is free for TCP, which clients use, and for UDP, which other nodes use.
fn check_port(port: u16, count: u16) -> Result<()> {
    let free = TcpListener::bind(("127.0.0.1", port)).map(drop).and(UdpSocket::bind(("127.0.0.1", port)).map(drop));
    free.map_err(|error| {
        let other = if port < 50_000 { port + 100 } else { port - 100 - count };
        anyhow!(
            "port {port} cannot be used ({error}). Is another cluster running? Stop it, or choose other ports: \
             cargo xtask cluster --base-port {other}"
        )
    })
}

fn read_lines(input: &mpsc::Sender<Input>) {
    for line in io::stdin().lock().lines().map_while(Result::ok) {
        if input.send(Input::Line(line)).is_err() {
            return;
        }
    }
}

struct Cluster {
    nodes: Vec<Node>,
    /// The build of the browser client, until its result has been printed.
    page: Option<JoinHandle<Result<()>>>,
    input: mpsc::Receiver<Input>,
    /// Lines that were typed while the nodes started.
    pending: VecDeque<String>,
    stopping: bool,
}

impl Cluster {
    /// Starts the nodes that have data, then the others one by one, because a node can only join a cluster that serves.
    fn start(&mut self) -> Result<()> {
        let (mut known, mut new): (Vec<_>, Vec<_>) = (0..self.nodes.len()).partition(|&i| self.nodes[i].has_data());
        if known.is_empty() {
            known.push(new.remove(0));
        }
        let starting: Vec<_> = known.iter().map(|&i| Ok((i, self.nodes[i].start(None)?))).collect::<Result<_>>()?;
        for (i, starting) in &starting {
            self.wait_ready(*i, starting)?;
        }
        let contact = known[0];
        for i in new {
            let code = admin::join_code(&self.nodes[contact].data_dir, JOIN_CODE_TIMEOUT)
                .with_context(|| format!("{} gives no join code", self.nodes[contact].name))?;
            let join = Join { peer: self.nodes[contact].address.clone(), code };
            let starting = self.nodes[i].start(Some(&join))?;
            self.wait_ready(i, &starting)?;
        }
        self.wait_until_all_vote(contact)
    }

    /// Waits until every node is a voter. A new node has to catch up first, and cannot replace the vote of a dead one
    /// before that.
    fn wait_until_all_vote(&mut self, contact: usize) -> Result<()> {
        let deadline = now() + VOTE_TIMEOUT;
        loop {
            let status = admin::status(&self.nodes[contact].data_dir, STATUS_TIMEOUT);
            let voters = status.map_or(0, |status| status.members.iter().filter(|member| member.voter).count());
            if voters >= self.nodes.len() {
                return Ok(());
            }
            if now() > deadline {
                println!("only {voters} of {} nodes vote so far", self.nodes.len());
                return Ok(());
            }
            match self.input.recv_timeout(Duration::from_millis(50)) {
                Ok(Input::Line(line)) => self.pending.push_back(line),
                Ok(Input::Stop) => {
                    self.stopping = true;
                    bail!("interrupted");
                }
                Err(_) => {}
            }
        }
    }

    fn wait_ready(&mut self, i: usize, ready: &Ready) -> Result<()> {
        let Self { nodes, input, pending, stopping, .. } = self;
        nodes[i].wait_ready(ready, || {
            for input in input.try_iter() {
                match input {
                    Input::Line(line) => pending.push_back(line),
                    Input::Stop => *stopping = true,
                }
            }
            *stopping
        })?;
        println!("{} serves on {}", nodes[i].name, nodes[i].address);
        Ok(())
    }

    /// Prints the link to open. It creates the first administrator, if there is none.
    fn print_welcome(&self) -> Result<()> {
        let first = &self.nodes[0];
        if admin::status(&first.data_dir, JOIN_CODE_TIMEOUT)?.needs_administrator {
            println!("\nSamira is running. Open this link to create the administrator's account:\n");
            println!("    {}\n", first.invite_administrator()?);
        } else {
            println!("\nSamira is running:\n\n    {}\n", first.url());
        }
        if self.page.as_ref().is_some_and(|page| !page.is_finished()) {
            println!("The browser client is still compiling. You can open the link now: it continues by itself.\n");
        }
        println!("Type `kill 1` or `restart 1` and press Enter to watch a failover. Ctrl-C stops the cluster.");
        println!("`cargo xtask client` starts the desktop client. Other clients can connect to any address below.");
        println!("Logs: {}\n", log_path(&first.data_dir.with_file_name("node*")).display());
        Ok(())
    }

    fn watch(&mut self) -> Result<()> {
        let mut screen = Screen::default();
        loop {
            let died: Vec<_> = (0..self.nodes.len()).filter(|&i| self.nodes[i].reap()).collect();
            for node in &mut self.nodes {
                node.refresh(STATUS_TIMEOUT);
            }
            for i in died {
                let node = &self.nodes[i];
                let end = node.ended.as_deref().unwrap_or("ended");
                screen.print(&format!(
                    "{} is down ({end}). Type `restart {}`, or start it by hand:\n  {}",
                    node.name,
                    i + 1,
                    node.command_line()
                ));
            }
            if let Some(page) = self.page.take_if(|page| page.is_finished()) {
                screen.print(&page_report(page.join().expect("the thread does not panic")));
            }
            screen.show(&self.nodes)?;
            let line = match self.pending.pop_front() {
                Some(line) => line,
                None => match self.input.recv_timeout(REFRESH) {
                    Ok(Input::Line(line)) => line,
                    Ok(Input::Stop) | Err(RecvTimeoutError::Disconnected) => {
                        self.stopping = true;
                        return Ok(());
                    }
                    Err(RecvTimeoutError::Timeout) => continue,
                },
            };
            screen.scroll();
            if let Some(answer) = self.execute(&line)? {
                screen.print(&answer);
            }
        }
    }

    /// Runs a typed command, and returns the text to print.
    fn execute(&mut self, line: &str) -> Result<Option<String>> {
        let mut words = line.split_whitespace();
        let Some(verb) = words.next() else { return Ok(None) };
        let number = words.next().map(|word| word.trim_prefix("node").parse::<usize>());
        let Some(node) = number.and_then(Result::ok).and_then(|number| self.nodes.get_mut(number.checked_sub(1)?))
        else {
            return Ok(Some(format!(
                "which node? `{verb} 1` .. `{verb} {}`; verbs: kill, restart, stop",
                self.nodes.len()
            )));
        };
        match verb {
            "kill" => _ = node.process.signal(Signal::KILL),
            "stop" => _ = node.process.signal(Signal::TERM),
            "restart" if node.pid().is_some() => {
                return Ok(Some(format!("{} is running; `kill` or `stop` it first", node.name)));
            }
            // The table shows when the node serves, so nothing waits for it here.
            "restart" => drop(node.start(None)?),
            _ => return Ok(Some(format!("`{verb}` is unknown; there are kill, restart, stop"))),
        }
        Ok(None)
    }

    fn stop(&self) {
        if self.nodes.iter().all(|node| node.pid().is_none()) {
            return;
        }
        println!("\nstopping ...");
        thread::scope(|scope| {
            for node in &self.nodes {
                scope.spawn(|| node.stop());
            }
        });
        println!("stopped");
    }
}

/// Output of the table: redrawn in place on a terminal, otherwise one line for each change.
#[derive(Default)]
struct Screen {
    /// Number of rows above the cursor that belong to the last table.
    drawn: usize,
    printed: Vec<String>,
}

impl Screen {
    fn print(&mut self, text: &str) {
        self.scroll();
        println!("{text}");
    }

    /// Leaves the last table on the screen, so that the next one is drawn below.
    fn scroll(&mut self) {
        if std::mem::take(&mut self.drawn) > 0 {
            println!();
        }
    }

    fn show(&mut self, nodes: &[Node]) -> Result<()> {
        let mut out = io::stdout().lock();
        if out.is_terminal() {
            let width = rustix::termios::tcgetwinsize(&out).map_or(80, |size| usize::from(size.ws_col).max(20));
            let rows = table::rows(nodes, width);
            if self.drawn == rows.len() {
                // The cursor is saved and restored, so that a half-typed line survives.
                write!(out, "\x1b7\x1b[{}A", rows.len())?;
                rows.iter().try_for_each(|row| write!(out, "\r\x1b[2K{row}\x1b[1B"))?;
                write!(out, "\x1b8")?;
            } else {
                rows.iter().try_for_each(|row| writeln!(out, "{row}"))?;
                self.drawn = rows.len();
            }
        } else {
            self.printed.resize(nodes.len(), String::new());
            for (printed, node) in self.printed.iter_mut().zip(nodes) {
                let summary = table::summary(node);
                if *printed != summary {
                    writeln!(out, "{summary}")?;
                    *printed = summary;
                }
            }
        }
        Ok(out.flush()?)
    }
}
