//! Data of a build before 0.1.0 is refused, and left unchanged.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::path::Path;

use harness::cluster::{Cluster, bare_command, run_to_end};

/// Writes the header of a state database in the last pre-release format
/// (<https://sqlite.org/fileformat.html#the_database_header>). The refusal reads no more than that.
fn write_pre_release_header(path: &Path) {
    let mut header = [0; 100];
    header[..16].copy_from_slice(b"SQLite format 3\0");
    header[60..64].copy_from_slice(&26_u32.to_be_bytes());
    header[68..72].copy_from_slice(b"Smra");
    fs::write(path, header).unwrap();
}

#[test]
fn backup_of_a_pre_release_build_is_refused() {
    let cluster = Cluster::empty();
    let node = cluster.new_node("n1");
    let backup = node.dir.with_extension("backup");
    let directory = node.dir.with_extension("new");
    write_pre_release_header(&backup);
    for flag in ["--check", "--yes"] {
        let output = run_to_end(bare_command().arg("restore").arg(&backup).arg(flag).arg("--data-dir").arg(&directory));
        let printed = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && printed.contains("pre-release build"), "{printed}");
        assert!(!directory.exists());
    }
}

#[test]
fn data_directory_of_a_pre_release_build_is_refused_untouched() {
    let cluster = Cluster::empty();
    let node = cluster.new_node("n1");
    let directory = node.dir.with_extension("old");
    fs::create_dir(&directory).unwrap();
    write_pre_release_header(&directory.join("state.db"));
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
        assert!(printed.contains("pre-release build"), "{printed}");
        assert!(files() == before, "{command:?} has changed the directory");
    }
}
