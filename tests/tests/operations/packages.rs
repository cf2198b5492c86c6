//! The Debian packages, and the node as a systemd service.
#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

use std::fs;
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::process::Command;

use tests::WAIT_TIMEOUT;
use tests::cluster::{Cluster, Node, built, program, run_to_end, run_within};

fn succeeds(command: &mut Command) -> String {
    let output = run_to_end(command);
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// All files below a directory.
fn files(directory: &Path) -> Vec<String> {
    let listed = succeeds(Command::new("find").arg(directory).args(["-type", "f", "-printf", "%P\n"]));
    listed.lines().map(ToOwned::to_owned).collect()
}

#[test]
fn packages_install_and_purge_cleanly() {
    let place = tempfile::tempdir().unwrap();
    let (programs, out, machine) =
        (place.path().join("programs"), place.path().join("out"), place.path().join("machine"));
    fs::create_dir(&programs).unwrap();
    for name in ["node", "chat", "client-fltk"] {
        fs::copy(built(name), programs.join(name)).unwrap();
    }
    let mut dist = program("xtask");
    dist.arg("dist").arg("--programs").arg(&programs).arg("--out").arg(&out);
    // To compress the programs takes longer than anything else that a test waits for.
    let packed = run_within(4 * WAIT_TIMEOUT, &mut dist);
    assert!(packed.status.success(), "{packed:?}");
    let sums = succeeds(Command::new("sha256sum").current_dir(&out).args(["--check", "SHA256SUMS"]));
    let packages = sums.lines().filter_map(|line| line.strip_suffix(": OK")).filter(|file| file.ends_with(".deb"));

    let database = machine.join("var/lib/dpkg");
    for directory in ["info", "updates"] {
        fs::create_dir_all(database.join(directory)).unwrap();
    }
    for file in ["available", "status"] {
        fs::write(database.join(file), "").unwrap();
    }
    let dpkg = || {
        let mut dpkg = Command::new("dpkg");
        dpkg.arg("--root").arg(&machine).args(["--force-not-root", "--force-script-chrootless", "--force-depends"]);
        dpkg
    };
    succeeds(dpkg().arg("--install").args(packages.map(|package| out.join(package))));
    let installed = files(&machine);
    let expected = [
        "usr/bin/samira-node",
        "usr/bin/samira-chat",
        "usr/share/man/man1/samira-node.1",
        "usr/bin/samira-desktop",
        "usr/share/applications/samira.desktop",
        "usr/share/icons/hicolor/scalable/apps/samira.svg",
    ];
    for file in expected {
        assert!(installed.iter().any(|found| found == file), "{file} is not in {installed:#?}");
    }
    let config = machine.join("etc/samira/server.toml");
    let check = succeeds(Command::new(machine.join("usr/bin/samira-node")).args(["check", "--config"]).arg(config));
    assert!(check.starts_with("The configuration is fine"), "{check}");
    succeeds(dpkg().args(["--purge", "samira", "samira-desktop"]));
    let left: Vec<_> = files(&machine).into_iter().filter(|file| !file.starts_with("var/lib/dpkg")).collect();
    assert_eq!(left, Vec::<String>::new());
}

#[test]
fn notifies_systemd_of_ready_watchdog_and_stopping() {
    let place = tempfile::tempdir().unwrap();
    let path = place.path().join("notify");
    let socket = UnixDatagram::bind(&path).unwrap();
    socket.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
    let wait_for = |expected: &str| {
        let mut message = [0; 256];
        loop {
            let length = socket.recv(&mut message).unwrap();
            if &message[..length] == expected.as_bytes() {
                return;
            }
        }
    };
    let cluster = Cluster::start_prepared(1, |node| {
        node.env.push(("NOTIFY_SOCKET".into(), path.to_str().unwrap().into()));
        node.env.push(("WATCHDOG_USEC".into(), "200000".into()));
    });
    wait_for("READY=1");
    wait_for("WATCHDOG=1");
    wait_for("WATCHDOG=1");
    cluster.stop();
    wait_for("STOPPING=1");
}

#[test]
fn the_packaged_service_never_bootstraps_a_cluster() {
    let place = tempfile::tempdir().unwrap();
    let (mut node, config) = (Node::new(place.path(), "packaged"), place.path().join("server.toml"));
    fs::write(&config, "listen = '127.0.0.1:0'\ncluster_name = 'lab'").unwrap();
    let unit = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../xtask/dist/samira.service")).unwrap();
    let start = unit.lines().find_map(|line| line.strip_prefix("ExecStart=/usr/bin/samira-node ")).unwrap();
    let start = start.replace("/etc/samira/server.toml", config.to_str().unwrap());
    let start = start.replace("/var/lib/samira", node.dir.to_str().unwrap());
    node.typed = Some(start.split(' ').map(String::from).collect());
    let refused = node.fails(None, 1);
    assert!(refused.contains("node init") && !node.dir.join("node.json").exists(), "{refused}");

    let init = || run_to_end(program("node").args(["init", "--config"]).arg(&config).arg("--data-dir").arg(&node.dir));
    assert!(init().status.success());
    node.start(None);
    let status = node.admin("status").unwrap();
    assert_eq!((&status["cluster"], &status["role"]), (&"lab".into(), &"leader".into()));
    node.stop();
    assert!(String::from_utf8(init().stderr).unwrap().contains("already holds a server"));
    fs::remove_dir_all(&node.dir).unwrap();
    node.fails(None, 1);
}
