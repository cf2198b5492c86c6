//! Attachments in the `chat` command line.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;

use harness::files::Upload;
use harness::wait_until;

use crate::chat_binary::{REFUSED, Ran, Tail, Terminal, USAGE, signed_up};
use crate::chat_rooms::column;

#[test]
fn files_arrive_byte_for_byte_and_replace_nothing() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    let (from, to) = (cluster.profile("from"), cluster.profile("to"));
    let (names, bytes) = (["要求.txt", "a\"b;.txt", ".profile"], Upload::random(1, 1_500_000).bytes);
    [&from, &to].into_iter().for_each(|directory| fs::create_dir_all(directory).unwrap());
    let paths = names.map(|name| from.join(name).to_str().unwrap().to_owned());
    paths.iter().for_each(|path| fs::write(path, &bytes).unwrap());
    ann.chat(&["send", "bob", "--file", &paths[0], "--file", &paths[1], "--file", &paths[2], "see these"]).done();
    assert!(bob.chat(&["history", "ann"]).done().contains("[file: 要求.txt, 1.5 MB]"));
    assert_eq!(column(&bob, "search 要求", "message", "number"), [1]);

    fs::write(to.join(names[0]), "mine").unwrap();
    let saved = bob.chat(&["get", "ann", "1", "-o", to.to_str().unwrap(), "--json"]).json();
    let saved: Vec<_> = saved.iter().map(|file| to.join(file["path"].as_str().unwrap())).collect();
    assert_eq!(saved, ["要求 (2).txt", "a_b;.txt", "profile"].map(|name| to.join(name)));
    assert!(saved.iter().all(|path| fs::read(path).unwrap() == bytes));
    assert_eq!(fs::read(to.join(names[0])).unwrap(), b"mine");

    cluster.nodes[0].cli_stdout(&["policy", "set", "file-max-mb", "1"]);
    ann.chat(&["send", "bob", "--file", &paths[0]]).failed(REFUSED, "1 MiB");
    ann.chat(&["send", "bob", "text goes on"]).done();
    bob.chat(&["get", "ann", "2"]).failed(REFUSED, "has no files");
    cluster.finish();
}

#[test]
fn file_that_no_node_can_store_is_refused() {
    let (cluster, [ann, _bob]) = signed_up(1, ["ann", "bob"]);
    let (store, path) = (cluster.nodes[0].dir.join("files"), cluster.profile("plan.txt"));
    fs::write(&path, "the plan").unwrap();
    let send = || ann.chat(&["--timeout", "60", "send", "bob", "--file", path.to_str().unwrap()]);
    send().done();
    fs::rename(&store, store.with_extension("gone")).unwrap();
    fs::write(&store, "not a directory").unwrap();
    send().failed(REFUSED, "could not be uploaded");
    ann.chat(&["send", "bob", "text goes on"]).done();
}

#[test]
fn photos_and_videos_lose_their_position_unless_the_original_is_asked_for() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("geotags");
    let mut number = 0;
    for name in ["photo.jpg", "photo.heic", "iphone.mov"] {
        for (expected, flags) in [("blank", &[][..]), ("tagged", &["--original"])] {
            let tagged = File::open(samples.join("tagged").join(name)).unwrap();
            Ran::of(ann.command(&["send", "bob", "--file", "/dev/stdin"]).args(flags).stdin(tagged)).done();
            number += 1;
            let to = cluster.profile(&format!("saved-{number}"));
            fs::create_dir(&to).unwrap();
            bob.chat(&["get", "ann", &number.to_string(), "-o", to.to_str().unwrap()]).done();
            let received = fs::read(to.join("stdin")).unwrap();
            assert!(received == fs::read(samples.join(expected).join(name)).unwrap(), "{expected} {name}");
        }
    }
}

/// Runs `chat` with 1 GB of address space, and with files of at most 10 MB.
fn with_little_room(person: &Terminal, words: &[&str]) -> Command {
    let chat = person.command(words);
    let mut shell = Command::new("sh");
    shell.args(["-c", r#"ulimit -v 1000000 && ulimit -f 20000 && exec "$@" </dev/zero"#, "sh"]);
    shell.arg(chat.get_program()).args(chat.get_args());
    shell.envs(chat.get_envs().filter_map(|(name, value)| Some((name, value?))));
    shell
}

#[test]
fn input_past_a_limit_is_refused_before_it_is_read() {
    let (cluster, [ann, _bob]) = signed_up(1, ["ann", "bob"]);
    let path = cluster.profile("huge.jpg");
    fs::write(&path, b"\xff\xd8\xff").unwrap();
    File::options().write(true).open(&path).unwrap().set_len(1100 << 20).unwrap();
    let huge = path.to_str().unwrap();
    let long = "x".repeat(100_000);
    for (words, code, error) in [
        (&["send", "bob", "--file", huge][..], REFUSED, "at most 1024 MiB"),
        (&["send", "bob", "--queue", "--file", huge], REFUSED, "at most 1024 MiB"),
        (&["report", "bob", "--file", huge], REFUSED, "at most 1024 MiB"),
        (&["profile", "--picture", huge], REFUSED, "64 MiB"),
        (&["profile", "--picture", "/dev/zero"], REFUSED, "64 MiB"),
        (&["--password-stdin", "passwd"], USAGE, "too long"),
        (&["search", long.as_str()], REFUSED, "at most 256 bytes"),
        (&["users", long.as_str()], REFUSED, "at most 256 bytes"),
    ] {
        Ran::of(&mut with_little_room(&ann, words)).failed(code, error);
    }
    ann.chat(&["search", &long[..256]]).done();
}

#[test]
fn running_client_keeps_no_deleted_or_edited_text() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    let _tail = Tail::start(&bob, &["tail"]);
    let is_on_disk = |text: &str| {
        let files = fs::read_dir(cluster.profile("bob")).unwrap().flatten();
        files.flat_map(|file| fs::read(file.path())).any(|bytes| String::from_utf8_lossy(&bytes).contains(text))
    };
    for (text, change) in
        [("first secret", &["delete", "bob", "1"][..]), ("second secret", &["edit", "bob", "2", "new"])]
    {
        ann.chat(&["send", "bob", text]).done();
        wait_until("the message to be stored", || is_on_disk(text));
        ann.chat(change).done();
        wait_until("its text to be erased", || !is_on_disk(text));
    }
}
