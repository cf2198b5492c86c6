//! Data of pre-release builds: a backup restores, and a data directory is refused untouched.
//!
//! `tests/old/de20b69f.backup` was made by that commit, with the CA key, beside its directory of files. Ann wrote two
//! messages to bob, deleted the second, and sent a file to their room. Bob reacted, replied, and edited his reply, which
//! ann reported. A webhook has posted too.
#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::bail;
use harness::cluster::{Cluster, bare_command, copy_files, run_to_end};
use harness::files;
use harness::v2_client::Client;
use serde_json::Value;
use wire::codec::Codec;
use wire::v2::request::{History, Login, Send};
use wire::v2::{Reply, Request};

/// SHA-256 of `correct horse`, the password of all accounts in the backup.
const PASSWORD: &str = "4104d36f8da2c254349f85836793ebe029e0c957063a34c91c2e9203187b5631";

/// Passphrase of the CA key in the backup.
const PASSPHRASE: &str = "battery staple";

/// Id of the conversation of ann and bob.
const CONVERSATION: u64 = 2;
/// Id of their room.
const ROOM: u64 = 3;

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("old").join(name)
}

/// Numbers and texts of the messages in [`CONVERSATION`], oldest first.
fn history(client: &mut Client) -> Vec<String> {
    let history = Request::History(History { conversation: CONVERSATION, ..History::default() });
    let messages = client.ask(history, |reply| match reply {
        Reply::Messages(page) => Ok(page.messages.iter().map(|one| format!("{} {}", one.number, one.text)).collect()),
        other => bail!("to history: {other:?}"),
    });
    let mut messages: Vec<String> = messages.unwrap();
    messages.sort();
    messages
}

#[test]
fn backup_of_a_pre_release_build_restores() {
    let mut cluster = Cluster::empty();
    let node = cluster.new_node("old");
    let secret = node.dir.with_extension("secret");
    fs::write(&secret, PASSPHRASE).unwrap();
    let restore = |flags: &[&str]| -> Value {
        let mut command = bare_command();
        command.arg("restore").arg(fixture("de20b69f.backup")).arg("--passphrase-file").arg(&secret);
        let output = run_to_end(command.arg("--json").args(flags));
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        serde_json::from_slice(&output.stdout).unwrap()
    };
    let checked = restore(&["--check"]);
    let restored = restore(&["--yes", "--data-dir", node.dir.to_str().unwrap()]);
    assert_eq!(restored["new_pin"], checked["pin"], "client links stay valid");

    let node = cluster.start_node(node, None);
    let mut ann = Client::connect(node.address(), Codec::Samira2).unwrap();
    let login = Request::Login(Login { username: "ann", password: PASSWORD, ..Login::default() });
    ann.ask(login, |reply| if matches!(reply, Reply::Session(_)) { Ok(()) } else { bail!("{reply:?}") }).unwrap();
    assert_eq!(history(&mut ann), ["1 hello"]);
    let file = ann.ask(Request::History(History { conversation: ROOM, ..History::default() }), |reply| {
        let Reply::Messages(page) = reply else { bail!("to history: {reply:?}") };
        let [posted, _, reply, results, created] = &page.messages[..] else { bail!("{page:?}") };
        assert_eq!([posted.text, reply.text, created.text], ["build passed", "many thanks @ann", "Lab"]);
        assert_eq!((reply.reply_to, &reply.mentions[..], reply.edited_ms != 0), (2, &[1][..], true));
        assert_eq!((results.reactions[0].emoji, results.files[0].name), ("👍", "data.csv"));
        Ok(results.files[0].content.file)
    });
    let url = files::fetch(&mut ann, file.unwrap()).unwrap().unwrap().url;
    assert_eq!(files::get(node.address(), &url, &[]).unwrap().body, b"one,two\n1,2\n");

    let send = Send { conversation: CONVERSATION, text: "written after it", seq: ann.take_seq(), ..Send::default() };
    ann.ask(Request::Send(send), |reply| if matches!(reply, Reply::Sent(_)) { Ok(()) } else { bail!("{reply:?}") })
        .unwrap();
    assert_eq!(history(&mut ann)[1..], ["3 written after it"]);
    // A second server joins by a snapshot of the converted state.
    cluster.add_node();
    cluster.wait_voters(2);
    cluster.settle();
    cluster.stop();
}

#[test]
fn data_directory_of_a_pre_release_build_is_refused_untouched() {
    let cluster = Cluster::empty();
    let node = cluster.new_node("n1");
    let directory = node.dir.with_extension("old");
    // It has write-ahead logs, which opening a database would checkpoint.
    copy_files(&fixture("2026-12-20"), &directory);
    let files = || -> BTreeMap<OsString, Vec<u8>> {
        let files = fs::read_dir(&directory).unwrap().map(Result::unwrap);
        files.map(|file| (file.file_name(), fs::read(file.path()).unwrap())).collect()
    };
    let before = files();
    let backup = node.dir.with_extension("backup");
    let commands: [&[&str]; 8] = [
        &["--listen", "127.0.0.1:0"],
        &["--listen", "127.0.0.1:0", "--trust-data", "--yes"],
        &["init"],
        &["check"],
        &["doctor"],
        &["backup", backup.to_str().unwrap()],
        &["recover", "--plan"],
        &["recover", "--yes"],
    ];
    for command in commands {
        let output = run_to_end(bare_command().args(command).arg("--data-dir").arg(&directory));
        let printed = String::from_utf8_lossy(&output.stderr);
        // systemd does not restart the server after this exit code.
        assert_eq!(output.status.code(), Some(2), "{command:?}: {printed}");
        assert!(["pre-release", "node backup", "node restore"].iter().all(|text| printed.contains(text)), "{printed}");
        assert!(files() == before, "{command:?} has changed the directory");
    }
}
