//! Runs every command in the indented code blocks of `docs/operations/`. Only directories, addresses, names and codes
//! are substituted.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::path::Path;

use harness::cluster::{Node, program, run_to_end};
use harness::{terminal, v2_client, wait_for};
use wire::codec::Codec;

/// Beginnings of lines that no test can run on every machine. `tests/web/packages.js` runs those with `sudo` in containers,
/// and the build is what all tests run.
const ELSEWHERE: &[&str] = &[
    "tar ",
    "sudo ",
    "cargo ",
    "SAMIRA_WEB_FILES=",
    // These need three machines, which `cluster/joining.rs` has.
    "(umask 077; openssl ",
    "node --data-dir samira-data --peers a.lab",
];

/// All pages of the manual, concatenated, and the commands that have been run.
struct Page {
    text: String,
    run: RefCell<BTreeSet<String>>,
}

impl Page {
    fn read() -> Page {
        let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/operations");
        let pages = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
        let pages = pages.filter(|path| path.extension().is_some_and(|extension| extension == "md"));
        let text = pages.map(|path| fs::read_to_string(path).unwrap().replace("samira-node ", "node ")).collect();
        Page { text, run: RefCell::default() }
    }

    /// Lines of all indented blocks, without comments.
    fn blocks(&self) -> impl Iterator<Item = &str> {
        let outside_fences = self.text.split("```").step_by(2);
        let lines = outside_fences.flat_map(str::lines).filter_map(|line| line.strip_prefix("    "));
        lines.map(|line| line.split("  #").next().unwrap().trim())
    }

    /// Returns the words of a command, after changes of the form "the page's text, the text here". The page must have this
    /// command in a block, or within a sentence.
    fn words(&self, command: &str, changes: &[(&str, &str)]) -> Vec<String> {
        let is_there = self.blocks().any(|line| line.trim_start_matches("sudo ") == command)
            || self.text.contains(&format!("`{command}`"));
        assert!(is_there, "docs/operations no longer has {command:?}");
        self.run.borrow_mut().insert(command.to_owned());
        let changed = changes.iter().fold(command.to_owned(), |line, (from, to)| {
            assert!(line.contains(from), "{line:?} has no {from:?}");
            line.replace(from, to)
        });
        changed.split(' ').map(ToOwned::to_owned).collect()
    }

    /// Runs a command that ends by itself, on the data directory of `node`, and returns its output.
    fn run(&self, node: &Node, command: &str, changes: &[(&str, &str)]) -> String {
        let words = self.words(command, changes);
        // The operator sits at a terminal, and confirms if asked.
        let (mut keyboard, stdin) = terminal::open();
        keyboard.write_all(b"yes\n").unwrap();
        let output = run_to_end(program("node").args(&words[1..]).env("SAMIRA_DATA_DIR", &node.dir).stdin(stdin));
        assert!(output.status.success(), "{words:?}: {output:?}");
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    }

    /// Starts a server with a command, and waits until it serves. It keeps the port of its first start.
    fn serve(&self, node: &mut Node, command: &str, changes: &[(&str, &str)]) {
        let mut words = self.words(command, changes);
        let program = words.iter().position(|word| word.ends_with("node")).unwrap();
        let variables = words.drain(..=program).collect::<Vec<_>>();
        node.env = variables
            .iter()
            .filter_map(|word| word.split_once('='))
            .filter(|(name, _)| name.starts_with("SAMIRA_"))
            .map(|(name, value)| (name.to_owned(), value.into()))
            .collect();
        node.typed = Some(words);
        let listen =
            if node.dir.join("node.json").exists() { node.address().to_string() } else { "127.0.0.1:0".into() };
        node.env.push(("SAMIRA_LISTEN".into(), listen.into()));
        node.start(None);
    }
}

/// The word after `option` in a text.
fn after<'t>(text: &'t str, option: &str) -> &'t str {
    text.split_once(option).unwrap_or_else(|| panic!("no {option} in {text}")).1.split_whitespace().next().unwrap()
}

#[test]
fn every_command_of_the_manual_works() {
    let (page, place) = (Page::read(), tempfile::tempdir().unwrap());
    let [mut first, mut second, mut third] = ["first", "second", "third"].map(|name| Node::new(place.path(), name));
    let path = |name: &str| place.path().join(name).to_str().unwrap().to_owned();
    let here = |node: &Node| node.dir.to_str().unwrap().to_owned();

    // The first servers.
    let srv = here(&first);
    let at_first = [("/srv/samira", srv.as_str())];
    page.serve(&mut first, "node --data-dir /srv/samira", &at_first);
    let id = first.admin("status").unwrap()["cluster_id"].as_str().unwrap().to_owned();
    first.stop();
    let pinned = "node --data-dir /srv/samira --expect-cluster 0123456789abcdef";
    page.serve(&mut first, pinned, &[at_first[0], ("0123456789abcdef", &id)]);
    for node in [&mut second, &mut third] {
        let code = page.run(&first, "node join-code", &[]);
        let address = first.address().to_string();
        let changes = [
            ("/srv/samira", here(node)),
            ("192.168.1.5:5555", address),
            ("CODE", after(&code, "--join-code ").to_owned()),
        ];
        let changes = changes.each_ref().map(|(from, to)| (*from, to.as_str()));
        page.serve(node, "node --data-dir /srv/samira --peers 192.168.1.5:5555 --join-code CODE", &changes);
    }

    // Accounts, invitations and the policy.
    page.run(&first, "node invite create --admin", &[]);
    v2_client::Client::logged_in(first.address(), Codec::Json2, "ann").unwrap();
    let reset = page.run(&first, "node account password ann", &[]);
    assert!(reset.contains("has this password"), "{reset}");
    let invited = page.run(&first, "node invite create --uses 30 --valid 2d --room General", &[]);
    page.run(
        &first,
        "node invite revoke ID",
        &[("ID", after(&invited, "(id ").trim_end_matches([')', '.', ',', ':']))],
    );
    for (command, expected) in [
        ("node invite list", "first administrator"),
        ("node account promote ann", "ann is an administrator"),
        ("node account add bob", "/#"),
        ("node account add alerts --bot", "alerts uses this token"),
        ("node account reset ann", "/#"),
        ("node account suspend bob", "bob is suspended"),
        ("node account list", "user, suspended"),
        ("node account unsuspend bob", "bob is not suspended"),
        ("node account delete bob --with-messages", "are being deleted"),
        ("node policy set file-max-mb 100", "file-max-mb is 100"),
        ("node policy set file-quota-mb 20480", "file-quota-mb is 20480"),
        ("node policy set signup invitation", "signup is invitation"),
        ("node policy set calls off", "calls is off"),
        ("node policy set message-days 30 --room General", "message-days of General is 30"),
        ("node policy get", "message-days of General"),
        ("node audit --limit 20", "An operator suspended deleted-"),
    ] {
        let output = page.run(&first, command, &[]);
        assert!(output.contains(expected), "{command}: {output}");
    }
    page.run(&first, "node policy meeting-url 'https://meet.example.org/{id}'", &[("'", "")]);
    page.run(&first, "node files import /mnt/backup/samira-files-ID", &[("/mnt/backup/samira-files-ID", &srv)]);

    // Settings and logs.
    let config = path("samira.toml");
    fs::write(&config, "signup = 'closed'\n").unwrap();
    let checked = page.run(&first, "node check", &[("check", &format!("check --config {config}"))]);
    assert!(checked.contains("closed"), "{checked}");
    first.stop();
    let logged = "SAMIRA_LOG_FILTER=info,node_consensus::quic=debug,openraft=off node --data-dir /srv/samira";
    page.serve(&mut first, logged, &at_first);

    // Backups, and the removal of a server.
    let (backup, usb, passphrase) = (path("samira.backup"), path("usb"), path("passphrase"));
    page.run(&first, "node backup /mnt/usb/samira.backup", &[("/mnt/usb/samira.backup", &backup)]);
    fs::create_dir(&usb).unwrap();
    page.run(&first, "node passphrase change", &[]);
    fs::write(&passphrase, after(&page.run(&first, "node passphrase show", &[]), "is\n\n  ")).unwrap();
    first.stop();
    page.serve(
        &mut first,
        "node --data-dir /srv/samira --backup-dir /mnt/usb --backup-every 24h --backup-keep 7",
        &[at_first[0], ("/mnt/usb", &usb)],
    );
    let own = wait_for("the server's own backup", || {
        let directory = fs::read_dir(&usb).unwrap().next()?.unwrap().path();
        let files = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
        files.into_iter().find(|file| file.extension().is_some_and(|end| end == "backup"))
    });
    wait_for("a majority", || first.status()?.leader);

    // A drill beside the running cluster.
    let mut drill = Node::new(place.path(), "drill");
    let drill_dir = here(&drill);
    let at_drill = ("/var/tmp/drill", drill_dir.as_str());
    page.run(
        &drill,
        "node restore /mnt/usb/samira.backup --drill --data-dir /var/tmp/drill",
        &[("/mnt/usb/samira.backup", &backup), at_drill],
    );
    drill.set_address(([127, 0, 0, 1], 0).into());
    page.serve(
        &mut drill,
        "node --data-dir /var/tmp/drill --listen 127.0.0.1:5556 --backup-dir off",
        &[at_drill, (":5556", ":0")],
    );
    drill.stop();

    page.run(&first, "node members remove NAME", &[("NAME", "third")]);
    third.wait_exit();

    // One of two servers is lost, and the other one goes on alone.
    second.kill();
    first.stop();
    let plan = page.run(&first, "node recover --plan", &[]);
    assert!(plan.contains("last entry"), "{plan}");
    page.run(&first, "node recover", &[]);
    page.serve(&mut first, "node --data-dir /srv/samira", &at_first);
    wait_for("the server to lead alone", || first.leads().then_some(()));
    first.stop();

    // All servers are lost, and the cluster is restored from a backup.
    let mut restored = Node::new(place.path(), "restored");
    let again = here(&restored);
    page.run(
        &restored,
        "node restore /mnt/usb/samira.backup --passphrase-file FILE",
        &[("/mnt/usb/samira.backup", own.to_str().unwrap()), ("FILE", &passphrase)],
    );
    restored.set_address(first.address());
    page.serve(&mut restored, "node --data-dir /srv/samira", &[("/srv/samira", &again)]);
    page.run(&restored, "node join-code", &[]);

    let run = page.run.borrow();
    let forgotten: Vec<_> = page
        .blocks()
        .filter(|line| !run.contains(*line) && !ELSEWHERE.iter().any(|begin| line.starts_with(begin)))
        .collect();
    assert_eq!(forgotten, Vec::<&str>::new(), "docs/operations has untested commands");
}
