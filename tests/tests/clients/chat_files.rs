//! Attachments in the `chat` command line.

use std::fs;

use harness::files::Upload;

use crate::chat_binary::{REFUSED, signed_up};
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
