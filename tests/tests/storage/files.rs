//! Attachments survive what messages survive, and leave the disks with their messages.

use std::fs;
use std::os::unix::fs::{DirBuilderExt as _, symlink};
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use harness::cluster::{Cluster, Node, bare_command, json_answer, run_to_end};
use harness::faults::disk::{SmallDisk, on_small_disks};
use harness::files::{Upload, fetch, get, put};
use harness::v2_client::Client;
use harness::{administrator, wait_for, wait_until};
use sha2::{Digest as _, Sha256};
use wire::codec::Codec;
use wire::v2::request::Delete;
use wire::v2::{Code, Request};

fn user(node: &Node, name: &str) -> Client {
    wait_for("a login", || Client::logged_in(node.address(), Codec::Samira2, name).ok())
}

#[track_caller]
fn run(node: &Node, words: &[&str]) {
    json_answer(&node.cli(&[words, &["--json"]].concat())).unwrap();
}

/// Sends a file of ann to herself.
fn send(node: &Node, upload: &Upload) -> [u64; 3] {
    upload.send(&mut user(node, "ann"), node.address(), "ann", "a.bin", "").unwrap()
}

fn download(node: &Node, file: u64) -> Vec<u8> {
    let url = fetch(&mut user(node, "ann"), file).unwrap().unwrap().url;
    get(node.address(), &url, &[]).unwrap().body
}

/// Path of a node's complete copy, if it has one.
fn copy(node: &Node, file: u64) -> Option<PathBuf> {
    let directory = fs::read_dir(node.dir.join("files")).ok()?.next()?.ok()?.path();
    Some(directory.join(file.to_string())).filter(|path| path.exists())
}

fn has(node: &Node, file: u64, upload: &Upload) -> bool {
    copy(node, file).and_then(|path| fs::read(path).ok()).is_some_and(|bytes| bytes.starts_with(&upload.bytes))
}

#[test]
fn each_mistake_in_an_upload_has_its_status_and_can_be_corrected() {
    let cluster = Cluster::start(1);
    let (node, upload) = (cluster.nodes[0].address(), Upload::random(1, 5000));
    let mut ann = user(&cluster.nodes[0], "ann");
    let url = upload.ask(&mut ann).unwrap().unwrap().url;
    let check = |url: &str, offset, bytes: &[u8], expected: (u16, Option<&str>)| {
        let response = put(node, url, offset, bytes).unwrap();
        assert_eq!((response.status, response.header("upload-offset")), expected);
    };
    check(&url, 0, &[0; 1000], (204, Some("1000")));
    check(&url, 1001, b"x", (409, Some("1000")));
    check(&url, 1000, &upload.bytes, (413, None));
    check(&url, 0, &upload.bytes, (422, None));
    check(&url.replace("?t=", "?t=A"), 0, b"x", (401, None));
    assert_eq!(get(node, &url, &[]).unwrap().status, 401);

    run(&cluster.nodes[0], &["policy", "set", "file-max-mb", "1"]);
    assert_eq!(Upload::random(2, 2 << 20).ask(&mut ann).unwrap(), Err(Code::FileTooLarge));

    let [file, ..] = upload.send(&mut ann, node, "ann", "a\"b;.html", "text/html").unwrap();
    let url = fetch(&mut ann, file).unwrap().unwrap().url;
    let part = get(node, &url, &["Range: bytes=10-19"]).unwrap();
    assert_eq!((part.status, &part.body[..]), (206, &upload.bytes[10..20]));
    for (name, value) in [
        ("content-type", "application/octet-stream"),
        ("content-disposition", "attachment; filename*=UTF-8''a%22b%3B.html"),
        ("content-security-policy", "sandbox; default-src 'none'"),
        ("x-content-type-options", "nosniff"),
    ] {
        assert_eq!(part.header(name), Some(value));
    }
    assert_eq!(fetch(&mut user(&cluster.nodes[0], "eve"), file).unwrap(), Err(Code::NoSuchFile));
    cluster.finish();
}

#[test]
fn upload_continues_on_another_node_and_a_deletion_reaches_one_that_was_down() {
    let cluster = Cluster::start(3);
    let [first, second, third] = &cluster.nodes[..] else { unreachable!() };
    let upload = Upload::random(1, 8 << 20);
    let url = upload.ask(&mut user(first, "ann")).unwrap().unwrap().url;
    put(first.address(), &url, 0, &upload.bytes[..4 << 20]).unwrap();
    let mut ann = user(second, "ann");
    wait_until("the second node to have the first half", || upload.ask(&mut ann).unwrap().unwrap().offset == 4 << 20);
    first.kill();
    cluster.leader();
    let [file, conversation, number] = send(second, &upload);
    assert!(has(second, file, &upload) && has(third, file, &upload));
    first.start(None);
    assert!(download(first, file) == upload.bytes);
    wait_until("the repair", || has(first, file, &upload));

    first.kill();
    cluster.leader();
    let mut ann = user(second, "ann");
    let (url, seq) = (fetch(&mut ann, file).unwrap().unwrap().url, ann.take_seq());
    ann.ask(Request::Delete(Delete { conversation, numbers: vec![number], seq }), |_| Ok(())).unwrap();
    // A download is authorized from local state. This linearizable read waits until a follower has applied the deletion.
    assert_eq!(fetch(&mut ann, file).unwrap(), Err(Code::NoSuchFile));
    assert_eq!(get(second.address(), &url, &[]).unwrap().status, 404);
    first.start(None);
    assert_eq!(fetch(&mut user(first, "ann"), file).unwrap(), Err(Code::NoSuchFile));
    wait_until("all copies to go", || cluster.nodes.iter().all(|node| copy(node, file).is_none()));
    cluster.finish();
}

#[test]
fn flipped_byte_is_never_served_and_is_repaired() {
    let cluster = Cluster::start(2);
    let (node, upload) = (&cluster.nodes[1], Upload::random(1, 200_000));
    let [file, ..] = send(node, &upload);
    let flip = || {
        let path = copy(node, file).unwrap();
        let mut bytes = fs::read(&path).unwrap();
        bytes[100_000] ^= 1;
        fs::write(path, bytes).unwrap();
    };
    flip();
    assert!(download(node, file) == upload.bytes);
    wait_until("the repair after a download", || has(node, file, &upload));
    flip();
    assert_eq!(node.cli(&["files", "check"]).status.code(), Some(1));
    wait_until("the repair after a check", || has(node, file, &upload));
    run(node, &["files", "check"]);
    cluster.finish();
}

#[test]
fn files_survive_the_replacement_of_every_node() {
    let mut cluster = Cluster::start(2);
    let upload = Upload::random(1, 3 << 20);
    let [file, ..] = send(&cluster.nodes[0], &upload);
    for old in 0..2 {
        cluster.add_node();
        cluster.wait_voters(3);
        run(&cluster.nodes[old + 2], &["members", "remove", &cluster.nodes[old].name, "--wait", "--yes"]);
        cluster.nodes[old].wait_exit();
        assert!(cluster.nodes[old + 1..].iter().all(|node| has(node, file, &upload)));
    }
    assert!(download(&cluster.nodes[3], file) == upload.bytes);
}

#[test]
#[ignore = "namespaces"]
fn new_node_without_a_file_is_not_ready_and_replaces_nobody() {
    on_small_disks(|| {
        let (disk, upload) = (SmallDisk::of_mib(256), Upload::random(1, 8 << 20));
        let mut cluster = Cluster::start(1);
        let [file, ..] = send(&cluster.nodes[0], &upload);
        // That is enough for text, whose reserve is half as much.
        let ballast = disk.fill_up_to(64 << 20);
        let (mut small, join) = (cluster.new_node("small"), cluster.nodes[0].invite());
        disk.put_under(&mut small);
        small.args.extend(["--admin-http".into(), "127.0.0.1:0".into()]);
        cluster.start_node(small, Some(&join));
        cluster.wait_voters(2);
        let [old, small] = &cluster.nodes[..] else { unreachable!() };

        let refusal = json_answer(&old.cli(&["members", "remove", &old.name, "--yes", "--json"])).unwrap_err();
        assert!(refusal.contains("1 file that no majority of the remaining voters has"), "{refusal}");
        let (status, text) = small.http_get("/readyz");
        assert!(status == 503 && text.contains("has to copy 1 file"), "{text}");
        drop(ballast);
        wait_until("readiness", || small.http_get("/readyz").0 == 200);
        run(old, &["members", "remove", &old.name, "--wait", "--yes"]);
        assert!(has(small, file, &upload));
    });
}

#[test]
#[ignore = "namespaces"]
fn backups_and_exports_on_a_data_disk_that_is_half_full_of_files_do_not_stop_chat() {
    on_small_disks(|| {
        let (disk, upload) = (SmallDisk::of_mib(64), Upload::random(1, 35 << 20));
        let mut cluster = Cluster::start_prepared(1, |node| disk.put_under(node));
        let [file, ..] = send(&cluster.nodes[0], &upload);
        cluster.stop();
        let beside = |name| cluster.nodes[0].dir.with_file_name(name).display().to_string();
        let [backups, export, secret] = ["backups", "export", "secret"].map(beside);
        fs::write(&secret, "correct horse").unwrap();
        fs::create_dir(&backups).unwrap();
        cluster.nodes[0].args.extend(["--backup-dir", &backups, "--backup-passphrase-file", &secret].map(String::from));
        cluster.nodes[0].args.push("--backup-every=1s".into());
        let node = &cluster.nodes[0];
        node.start(None);
        let backup_after = |previous: String| {
            wait_for("a backup", || {
                let backups = node.admin("status").unwrap()["backups"].take();
                assert!(!backups["failure"].to_string().contains("space"), "{backups}");
                backups["newest"]["file"].as_str().map(str::to_owned).filter(|file| *file != previous)
            })
        };
        let backup = backup_after(String::new());
        let is_refused = |words: &[&str]| json_answer(&node.cli(words)).unwrap_err().contains("too little free space");
        assert!(is_refused(&["export", &export]) && !fs::exists(&export).unwrap());
        assert!(is_refused(&["backup", &export, "--passphrase-file", &secret]));
        assert!(disk.free() > 20 << 20);
        run(node, &["status"]);

        // Too full for uploads. Backups go on rotating, because only that frees the space of deleted files.
        let ballast = disk.fill_up_to(13 << 20);
        backup_after(backup_after(backup_after(backup)));
        drop(ballast);

        let ballast = disk.fill_up_to(6 << 20);
        wait_until("the status to fail", || node.cli(&["status"]).status.code() == Some(4));
        let backup = wait_for("backups to stop", || {
            let backups = node.admin("status").unwrap()["backups"].take();
            backups["failure"].as_str().and(backups["newest"]["file"].as_str()).map(str::to_owned)
        });
        let manual = cluster.profile("manual").display().to_string();
        assert!(
            node.cli_stdout(&["backup", &manual, "--without-files", "--json"]).contains("stream_bytes"),
            "it has the same passphrase"
        );
        node.stop();
        drop(ballast);
        assert!(json_answer(&node.cli(&["restore", &backups])).unwrap_err().contains(&backup));
        fs::remove_dir_all(&node.dir).unwrap();
        run(node, &["restore", &backup, "--passphrase-file", &secret, "--yes"]);
        node.start(None);
        assert!(download(node, file) == upload.bytes);
    });
}

#[test]
fn missing_file_is_reported_and_can_be_imported() {
    let mut cluster = Cluster::start(1);
    let [file, ..] = send(&cluster.nodes[0], &Upload::random(1, 1000));
    let (path, away) = (copy(&cluster.nodes[0], file).unwrap(), cluster.profile("away"));
    fs::create_dir_all(&away).unwrap();
    fs::rename(&path, away.join(file.to_string())).unwrap();
    cluster.add_node();
    cluster.wait_voters(2);
    let [old, new] = &cluster.nodes[..] else { unreachable!() };
    wait_until("a warning", || new.warnings().contains("no reachable server has 1 file"));
    administrator::wait_for_problem(&mut administrator::log_in(old), "No server has 1 file");
    run(old, &["files", "import", away.to_str().unwrap()]);
    run(old, &["members", "remove", &old.name, "--wait", "--yes"]);
    assert!(copy(new, file).is_some());
}

/// The directory with the attached files of the only backup in `directory`.
fn files_of_backup_in(directory: &Path) -> PathBuf {
    fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).find(|path| path.is_dir()).unwrap()
}

/// Moves a file or directory to `elsewhere`, and leaves a symbolic link to it.
fn replace_with_link(path: &Path, elsewhere: &Path) {
    fs::rename(path, elsewhere).unwrap();
    symlink(elsewhere, path).unwrap();
}

#[test]
fn backups_and_exports_write_through_no_symbolic_link() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let upload = Upload::random(1, 1000);
    let [file, ..] = send(node, &upload);
    let out = cluster.profile("out");
    let victim = cluster.profile("victim");
    fs::create_dir(&out).unwrap();
    fs::write(&victim, "precious").unwrap();
    let write =
        |command: &str, name: &str| json_answer(&node.cli(&[command, out.join(name).to_str().unwrap(), "--json"]));

    write("backup", "lab.backup").unwrap();
    let lock = files_of_backup_in(&out).join("lock");
    fs::remove_file(&lock).unwrap();
    symlink(&victim, &lock).unwrap();
    assert!(write("backup", "lab.backup").unwrap_err().contains("symbolic link"));
    fs::remove_file(&lock).unwrap();

    // A link is no copy, even if its target has the right bytes.
    let backed_up = lock.with_file_name(file.to_string());
    replace_with_link(&backed_up, &cluster.profile("moved"));
    write("backup", "lab.backup").unwrap();
    assert!(backed_up.is_file() && !backed_up.is_symlink());

    let partial = format!("first.files/{}.part", HEXLOWER.encode(&Sha256::digest(&upload.bytes)));
    fs::DirBuilder::new().mode(0o700).create(out.join("first.files")).unwrap();
    symlink(&victim, out.join(partial)).unwrap();
    write("export", "first").unwrap();
    symlink(out.join("first.files"), out.join("second.files")).unwrap();
    assert!(write("export", "second").unwrap_err().contains("symbolic link"));
    assert_eq!(fs::read(&victim).unwrap(), b"precious");
}

#[test]
fn files_import_follows_no_symbolic_link_in_the_data_directory() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let [file, ..] = send(node, &Upload::random(1, 1000));
    let own_copy = copy(node, file).unwrap();
    let away = cluster.profile("away");
    let victim = cluster.profile("victim");
    fs::create_dir(&away).unwrap();
    fs::write(&victim, "precious").unwrap();
    fs::rename(&own_copy, away.join(file.to_string())).unwrap();
    let import = || json_answer(&node.cli(&["files", "import", away.to_str().unwrap(), "--json"]));

    symlink(&victim, own_copy.with_extension("copy")).unwrap();
    import().unwrap();
    assert!(own_copy.is_file() && !own_copy.is_symlink());
    assert_eq!(fs::read(&victim).unwrap(), b"precious");

    // The command would give the target of this link to the owner of the data directory.
    replace_with_link(own_copy.parent().unwrap(), &cluster.profile("moved"));
    assert!(import().unwrap_err().contains("symbolic link"));
}

#[test]
fn export_reads_through_no_symbolic_link_in_the_data_directory() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let [file, ..] = send(node, &Upload::random(1, 1000));
    let own_copy = copy(node, file).unwrap();
    let export = |name: &str| json_answer(&node.cli(&["export", cluster.profile(name).to_str().unwrap(), "--json"]));
    node.stop();

    replace_with_link(&own_copy, &cluster.profile("moved"));
    assert!(export("first").unwrap_err().contains("the export lacks"));
    fs::rename(&own_copy, own_copy.with_extension("damaged")).unwrap();
    assert!(export("second").unwrap_err().contains("the export lacks"));
}

#[test]
fn restore_follows_only_the_symbolic_link_that_the_operator_names() {
    let cluster = Cluster::start(1);
    let [file, ..] = send(&cluster.nodes[0], &Upload::random(1, 1000));
    let out = cluster.profile("out");
    let named = cluster.profile("named");
    fs::create_dir(&out).unwrap();
    symlink(&out, &named).unwrap();
    run(&cluster.nodes[0], &["backup", named.join("lab.backup").to_str().unwrap()]);
    let backup = cluster.profile("latest.backup").display().to_string();
    symlink(out.join("lab.backup"), &backup).unwrap();
    cluster.stop();
    let restored = cluster.new_node("restored");
    let restore = |flags: &[&str]| json_answer(&restored.cli(&[&["restore", &backup, "--json"], flags].concat()));
    restore(&["--check"]).unwrap();

    let files = files_of_backup_in(&out);
    replace_with_link(&files.join(file.to_string()), &cluster.profile("moved file"));
    assert!(restore(&["--check"]).is_err());
    assert!(restore(&["--yes"]).is_err());
    restore(&["--yes", "--without-files"]).unwrap();
    assert_eq!(copy(&restored, file), None);

    replace_with_link(&files, &cluster.profile("moved directory"));
    assert!(restore(&["--check"]).unwrap_err().contains("symbolic link"));
    restore(&["--check", "--without-files"]).unwrap();
}

#[test]
fn backup_with_a_passphrase_is_encrypted_and_authenticated_as_a_whole() {
    let (cluster, upload) = (Cluster::start(1), Upload::random(1, 100_000));
    let (node, out) = (&cluster.nodes[0], cluster.profile("out"));
    let [file, ..] = send(node, &upload);
    fs::create_dir_all(&out).unwrap();
    let [backup, secret] = [out.join("lab.backup"), cluster.profile("secret")].map(|path| path.display().to_string());
    fs::write(&secret, "correct horse").unwrap();
    let with_secret =
        |words: &[&str]| json_answer(&node.cli(&[words, &["--json", "--passphrase-file", &secret]].concat()));
    // The second one replaces the first, and shares its files.
    (0..2).for_each(|_| drop(with_secret(&["backup", &backup]).unwrap()));
    let files = files_of_backup_in(&out);
    let (whole, copy) = (fs::read(&backup).unwrap(), fs::read(files.join(file.to_string())).unwrap());
    let contains = |bytes: &[u8], part: &[u8]| bytes.windows(part.len()).any(|window| window == part);
    assert!(!contains(&whole, b"argon2") && !contains(&whole, b"a.bin") && !contains(&copy, &upload.bytes[..16]));

    let (rest, magic) = whole.split_at(whole.len() - 16);
    let (rest, length) = rest.split_last_chunk().unwrap();
    let (body, manifest) = rest.split_at(rest.len() - u64::from_be_bytes(*length) as usize);
    for (key, value, is_same) in
        [("cluster_id", "0123456789abcdef", false), ("name", "n7", false), ("name", "n1", true)]
    {
        let mut forged: serde_json::Value = serde_json::from_slice(&manifest[..manifest.len() - 32]).unwrap();
        forged[key] = value.into();
        let forged = forged.to_string().into_bytes();
        fs::write(&backup, [body, &forged, &Sha256::digest(&forged), length, magic].concat()).unwrap();
        assert_eq!(with_secret(&["restore", &backup, "--check"]).is_ok(), is_same, "{key} {value}");
    }
    assert!(json_answer(&node.cli(&["restore", &backup, "--check"])).unwrap_err().contains("--passphrase-file"));

    node.stop();
    fs::remove_dir_all(&node.dir).unwrap();
    with_secret(&["restore", &backup, "--yes"]).unwrap();
    node.start(None);
    assert!(download(node, file) == upload.bytes);
    fs::remove_dir_all(node.dir.join("files")).unwrap();
    assert_eq!(with_secret(&["files", "import", files.to_str().unwrap()]).unwrap()["files"], 1);
}

#[test]
fn generated_passphrase_opens_a_backup_however_it_was_copied() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    send(node, &Upload::random(1, 1000));
    let out = cluster.profile("out");
    fs::create_dir_all(&out).unwrap();
    let backup = out.join("lab.backup").display().to_string();
    let secret = cluster.profile("secret").display().to_string();
    let with = |passphrase: &str, words: &[&str]| {
        fs::write(&secret, passphrase).unwrap();
        json_answer(&node.cli(&[words, &["--json", "--passphrase-file", &secret]].concat()))
    };
    let generated = "021g-2v43-3556-6dx0-kkj5-6c01";
    let copied = "  O2lG 2V43 3556 6DXO KKJ5 6COI ";

    with(generated, &["backup", &backup]).unwrap();
    with(copied, &["restore", &backup, "--check"]).unwrap();
    let refused = with("021g-2v43-3556-6dx0-kkj5-6c02", &["restore", &backup, "--check"]).unwrap_err();
    assert!(refused.contains("does not open"), "{refused}");
    fs::remove_dir_all(node.dir.join("files")).unwrap();
    let files = files_of_backup_in(&out).display().to_string();
    assert_eq!(with(copied, &["files", "import", &files]).unwrap()["files"], 1);

    // A passphrase that the operator has chosen is used as it is, even if it resembles a generated one.
    let other = out.join("other.backup").display().to_string();
    with(copied, &["backup", &other, "--without-files"]).unwrap();
    with(copied, &["restore", &other, "--check", "--without-files"]).unwrap();
    with(generated, &["restore", &other, "--check", "--without-files"]).unwrap_err();
}

#[test]
fn backup_and_export_hold_the_files() {
    let (cluster, upload) = (Cluster::start(1), Upload::random(1, 100_000));
    let (node, out) = (&cluster.nodes[0], cluster.profile("out"));
    let [file, ..] = send(node, &upload);
    fs::create_dir_all(&out).unwrap();
    let [backup, export] = ["lab.backup", "lab.jsonl"].map(|name| out.join(name).to_str().unwrap().to_owned());
    run(node, &["backup", &backup]);
    run(node, &["export", &export]);
    cluster.finish();

    let mut restored = Cluster::empty();
    let node = restored.new_node("restored");
    let mut restore = bare_command();
    restore.args(["restore", &backup, "--new-ca", "--yes", "--json", "--data-dir"]).arg(&node.dir);
    json_answer(&run_to_end(&mut restore)).unwrap();
    assert!(download(restored.start_node(node, None), file) == upload.bytes);

    let imported = Cluster::start_prepared(1, |node| node.env.push(("SAMIRA_TEST_FIRST_RUN".into(), "true".into())));
    let node = &imported.nodes[0];
    run(node, &["import", "--from", "samira", &export, "--yes"]);
    let directory = fs::read_dir(node.dir.join("files")).unwrap().next().unwrap().unwrap().path();
    let file = fs::read_dir(directory).unwrap().next().unwrap().unwrap().file_name();
    assert!(download(node, file.to_str().unwrap().parse().unwrap()) == upload.bytes);
}
