//! Parses the journal of a node's disk calls. The `journal` module of the `diskfaults` crate documents the format.

use std::fmt;

/// A change of a file's content.
#[derive(Debug, Clone)]
pub(super) enum Change {
    Write { offset: usize, bytes: Vec<u8> },
    Truncate { length: usize },
}

/// A call that changes a data directory. Files are given by their names.
#[derive(Debug, Clone)]
pub(super) enum DiskCall {
    Change(String, Change),
    Fsync(String),
    Rename(String, String),
    Remove(String),
    /// An fsync of the directory, which contains these files.
    FsyncDirectory(Vec<String>),
}

impl DiskCall {
    pub(super) fn kind(&self) -> &'static str {
        match self {
            Self::Change(_, Change::Write { .. }) => "write",
            Self::Change(_, Change::Truncate { .. }) => "truncate",
            Self::Fsync(_) | Self::FsyncDirectory(_) => "fsync",
            Self::Rename(..) => "rename",
            Self::Remove(_) => "remove",
        }
    }

    pub(super) fn file(&self) -> &str {
        match self {
            Self::Change(name, _) | Self::Fsync(name) | Self::Rename(_, name) | Self::Remove(name) => name,
            Self::FsyncDirectory(_) => "directory",
        }
    }
}

impl fmt::Display for DiskCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind(), self.file())
    }
}

/// Whether a file matters after a crash. SQLite rebuilds the index of a write-ahead log.
pub(super) fn is_persistent(name: &str) -> bool {
    !name.ends_with("-shm") && !["node.log", "admin.sock", "lock"].contains(&name)
}

/// All calls on files that matter, each with the offset of its record in the journal.
pub(super) fn parse(journal: &[u8]) -> Vec<(u64, DiskCall)> {
    let (mut calls, mut at) = (Vec::new(), 0);
    while let Some(length) = journal[at..].iter().position(|&byte| byte == b'\n') {
        let (offset, line) = (at as u64, String::from_utf8_lossy(&journal[at..at + length]));
        at += length + 1;
        let number = |word: &str| word.parse::<usize>().expect("the record has a number here");
        let call = match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["write", name, offset, count] => {
                let bytes = journal[at..at + number(count)].to_vec();
                at += bytes.len() + 1;
                DiskCall::Change(name.into(), Change::Write { offset: number(offset), bytes })
            }
            ["truncate", name, length] => DiskCall::Change(name.into(), Change::Truncate { length: number(length) }),
            ["fsync", name] => DiskCall::Fsync(name.into()),
            ["rename", old, new] => DiskCall::Rename(old.into(), new.into()),
            ["remove", name] => DiskCall::Remove(name.into()),
            ["fsync-directory", ref names @ ..] => DiskCall::FsyncDirectory(
                names.iter().filter(|name| is_persistent(name)).map(|&name| name.into()).collect(),
            ),
            _ => panic!("not a record: {line}"),
        };
        if is_persistent(call.file()) {
            calls.push((offset, call));
        }
    }
    calls
}
