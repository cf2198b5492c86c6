//! Simulates separate machines with Linux network namespaces, joined by a bridge that can be partitioned.
//!
//! A namespace lives as long as a process in it. Each is held by a process that exits with the test, even if the test
//! is killed, so no cleanup is needed. Creating namespaces requires root or user namespaces. In the second case the
//! test re-executes itself inside a user namespace, where it is root.

use std::fs::File;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, Ipv6Addr};
use std::os::fd::AsFd;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::thread;

use rig::child::enter_namespace;
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use crate::{Running, rerun_unshared, succeeds};

/// Environment variable that marks the run of a test inside a user namespace.
const INSIDE: &str = "SAMIRA_TEST_INSIDE";

/// First bytes of the addresses on a [`Lan`]. Machine `n` is 10.77.0.n.
const NETWORK: [u8; 3] = [10, 77, 0];

/// First group of the IPv6 addresses on a [`Lan`]. Machine `n` is fd77::n.
const NETWORK6: u16 = 0xfd77;

/// Whether this process can make a [`Lan`] as it is, without a user namespace.
pub fn can_make_machines() -> bool {
    succeeds(Command::new("unshare").args(["--net", "ip", "link", "add", "type", "veth"]))
}

/// A namespace, and the process that holds it.
#[derive(Debug)]
struct Namespace {
    holder: Running,
    file: File,
}

impl Namespace {
    fn new() -> Self {
        let namespace = Namespace::held(&["--net"], "echo up; exec cat", "net");
        namespace.ip("link set lo up");
        namespace
    }

    /// A namespace of the kind that /proc calls `kind`. The shell that holds it runs `script`, which prints `up` once
    /// the namespace is ready.
    fn held(unshare: &[&str], script: &str, kind: &str) -> Self {
        let mut holder = Command::new("unshare")
            .args(unshare)
            .args(["--", "sh", "-c", script])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("unshare runs");
        // Before that line the process may still be in our namespace.
        let mut up = [0; 3];
        holder.stdout.as_mut().expect("asked for").read_exact(&mut up).expect("a namespace can be made");
        let file = File::open(format!("/proc/{}/ns/{kind}", holder.id())).expect("it runs");
        Namespace { holder: Running(holder), file }
    }

    /// Runs `ip` inside the namespace.
    fn ip(&self, words: &str) {
        let output = self.command("ip").args(words.split_whitespace()).output().expect("nsenter runs");
        assert!(output.status.success(), "ip {words}: {}", String::from_utf8_lossy(&output.stderr));
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new("nsenter");
        command.arg("--target").arg(self.holder.0.id().to_string()).args(["--net", "--", program]);
        command
    }
}

/// A machine with its own addresses, its own loopback, and one cable to the switch.
#[derive(Debug, Clone)]
pub struct Machine {
    namespace: Arc<Namespace>,
    /// Present if the machine has an `/etc/hosts` of its own.
    namespace_of_files: Option<Arc<OwnFiles>>,
    number: u8,
}

/// A mount namespace in which `/etc/hosts` is another file.
#[derive(Debug)]
struct OwnFiles {
    namespace: Namespace,
    hosts: tempfile::NamedTempFile,
}

impl OwnFiles {
    fn new(hosts: tempfile::NamedTempFile) -> Self {
        let mount = format!("mount --bind {} /etc/hosts && echo up; exec cat", hosts.path().display());
        OwnFiles { namespace: Namespace::held(&["--mount"], &mount, "mnt"), hosts }
    }
}

impl Machine {
    /// Address of the machine on the [`Lan`].
    pub fn ip(&self) -> Ipv4Addr {
        let [a, b, c] = NETWORK;
        Ipv4Addr::new(a, b, c, self.number)
    }

    /// IPv6 address of the machine on the [`Lan`], valid after [`Machine::add_ipv6`].
    pub fn ip6(&self) -> Ipv6Addr {
        Ipv6Addr::new(NETWORK6, 0, 0, 0, 0, 0, 0, self.number.into())
    }

    /// Adds an address to `eth0`, which is the cable to the switch, or to a new interface that leads nowhere.
    ///
    /// # Panics
    /// When the system refuses the address.
    pub fn add_address(&self, address: &str, interface: &str) {
        if interface != "eth0" {
            self.namespace.ip(&format!("link add {interface} type bridge"));
            self.namespace.ip(&format!("link set {interface} up"));
        }
        // `nodad` makes an IPv6 address usable at once, without a search for another owner.
        let flags = if address.contains(':') { "nodad" } else { "" };
        self.namespace.ip(&format!("address add {address} dev {interface} {flags}"));
    }

    /// Plugs a new TAP device into the machine's cable. The machine gives up its address, for a program on that device to take.
    ///
    /// # Panics
    /// When the system has no TAP devices.
    pub fn replace_by_tap(&self, name: &str) {
        self.namespace.ip("address flush dev eth0");
        self.namespace.ip(&format!("tuntap add {name} mode tap"));
        self.namespace.ip("link add radio up type bridge");
        for interface in ["eth0", name] {
            self.namespace.ip(&format!("link set {interface} master radio up"));
        }
    }

    /// Adds the address [`Machine::ip6`]. Machines of a new LAN have only IPv4 addresses.
    ///
    /// # Panics
    /// When the system refuses the address.
    pub fn add_ipv6(&self) {
        self.add_address(&format!("{}/64", self.ip6()), "eth0");
    }

    /// Link-local address of the machine, valid on its cable only. Waits until the address is usable.
    ///
    /// # Panics
    /// When the system assigns none in time.
    pub fn link_local(&self) -> Ipv6Addr {
        let found = || {
            let mut command = self.namespace.command("ip");
            command.args(["-6", "-o", "address", "show", "dev", "eth0", "scope", "link"]);
            let output = command.output().expect("nsenter runs");
            let text = String::from_utf8_lossy_owned(output.stdout);
            let (_, rest) = text.split_once("inet6 ").filter(|_| !text.contains("tentative"))?;
            rest.split('/').next()?.parse().ok()
        };
        crate::wait_for("a link-local address", found)
    }

    /// Replaces the address `from` on the LAN by `to`.
    ///
    /// # Panics
    /// When the system refuses the change.
    pub fn renumber(&self, from: Ipv4Addr, to: Ipv4Addr) {
        self.namespace.ip(&format!("address del {from}/24 dev eth0"));
        self.namespace.ip(&format!("address add {to}/24 dev eth0"));
        self.namespace.ip(&default_route());
    }

    /// Sets the lines of the machine's `/etc/hosts`, for programs that start from now on.
    ///
    /// # Panics
    /// When no temporary file can be written.
    pub fn set_hosts(&mut self, lines: &str) {
        let mut hosts = tempfile::NamedTempFile::new().expect("a temporary directory");
        hosts.write_all(lines.as_bytes()).expect("a temporary file can be written");
        self.namespace_of_files = Some(Arc::new(OwnFiles::new(hosts)));
    }

    /// Adds lines to the machine's `/etc/hosts`, also for programs that run.
    ///
    /// # Panics
    /// Before [`Machine::set_hosts`].
    pub fn add_hosts(&self, lines: &str) {
        let mut hosts = &self.namespace_of_files.as_ref().expect("the machine has its own file").hosts;
        hosts.write_all(lines.as_bytes()).expect("a temporary file can be written");
    }

    /// Makes a command run on this machine: the child enters the machine's namespaces between fork and exec.
    ///
    /// # Panics
    /// When no descriptor is free.
    pub fn prepare(&self, command: &mut Command) {
        let enter = |command: &mut Command, namespace: &Namespace, kind| {
            let file = namespace.file.try_clone().expect("a descriptor is free");
            enter_namespace(command, file.into(), kind);
        };
        enter(command, &self.namespace, LinkNameSpaceType::Network);
        if let Some(files) = &self.namespace_of_files {
            enter(command, &files.namespace, LinkNameSpaceType::Mount);
        }
    }

    /// Runs `work` on a thread of this machine. Connections that it makes belong to this machine, whichever thread uses
    /// them later.
    ///
    /// # Panics
    /// When `work` panics.
    pub fn run<T: Send>(&self, work: impl FnOnce() -> T + Send) -> T {
        let file = &self.namespace.file;
        thread::scope(|scope| {
            let handle = scope.spawn(|| {
                enter(file).expect("a thread may enter what its process made");
                work()
            });
            handle.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    }
}

fn default_route() -> String {
    let [a, b, c] = NETWORK;
    format!("route replace default via {a}.{b}.{c}.254")
}

fn enter(namespace: &File) -> std::io::Result<()> {
    Ok(move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network))?)
}

/// Machines on one switch.
#[derive(Debug)]
pub struct Lan {
    /// Machines in the order of their numbers, which start at 1.
    pub machines: Vec<Machine>,
    switch: Namespace,
}

impl Lan {
    /// Makes a LAN for the current test, which must return at once on `None`. The test has then passed inside a user
    /// namespace.
    ///
    /// # Panics
    /// When namespaces are not permitted, or the inner run of the test fails.
    pub fn for_test(machines: u8) -> Option<Self> {
        if can_make_machines() {
            return Some(Self::new(machines));
        }
        assert!(std::env::var_os(INSIDE).is_none(), "cannot make network namespaces with `unshare` and `ip`");
        rerun_unshared(&["--map-root-user", "--net"], INSIDE);
        None
    }

    /// Makes `machines` machines that reach each other.
    ///
    /// # Panics
    /// When the system refuses; [`Lan::for_test`] checks that first.
    pub fn new(machines: u8) -> Self {
        let switch = Namespace::new();
        for bridge in ["main", "island"] {
            switch.ip(&format!("link add {bridge} type bridge"));
            switch.ip(&format!("link set {bridge} up"));
        }
        let machines = (1..=machines).map(|number| {
            let machine = Machine { namespace: Arc::new(Namespace::new()), namespace_of_files: None, number };
            let holder = machine.namespace.holder.0.id();
            switch.ip(&format!("link add port{number} type veth peer name eth0 netns {holder}"));
            switch.ip(&format!("link set port{number} master main"));
            switch.ip(&format!("link set port{number} up"));
            machine.namespace.ip(&format!("address add {}/24 dev eth0", machine.ip()));
            machine.namespace.ip("link set eth0 up");
            // Nodes look for the address of the default route, as on a machine with a way to the internet.
            machine.namespace.ip(&default_route());
            machine
        });
        Lan { machines: machines.collect(), switch }
    }

    /// Partitions the machines with these indices from the others. Packets are dropped silently.
    ///
    /// # Panics
    /// When the system refuses the change.
    pub fn cut_off(&self, machines: &[usize]) {
        self.plug(machines, "island");
    }

    /// Connects the machines with these indices to the others again.
    ///
    /// # Panics
    /// When the system refuses the change.
    pub fn reconnect(&self, machines: &[usize]) {
        self.plug(machines, "main");
    }

    fn plug(&self, machines: &[usize], bridge: &str) {
        for &machine in machines {
            self.switch.ip(&format!("link set port{} master {bridge}", self.machines[machine].number));
        }
    }
}
