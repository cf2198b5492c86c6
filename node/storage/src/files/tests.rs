use std::assert_matches;
use std::os::unix::fs::symlink;

use chat_state::file::Stage;
use proptest::prelude::*;
use sha2::{Digest as _, Sha256};
use tempfile::TempDir;

use super::*;

/// A file of two and a half chunks.
fn sample() -> (File, Vec<u8>) {
    let bytes: Vec<u8> = (0..CHUNK_BYTES * 5 / 2).map(|at| (at % 251) as u8).collect();
    let sha256 = Sha256::digest(&bytes).into();
    (File { id: 7, owner: 1, size: bytes.len() as u64, sha256, stage: Stage::Open }, bytes)
}

fn empty() -> (TempDir, Directory, Writer) {
    let root = TempDir::new().unwrap();
    let directory = Directory::of_node(root.path(), "cluster");
    (root, directory.clone(), Writer::open(directory).unwrap())
}

fn flip(path: &Path, at: usize) {
    let mut bytes = fs::read(path).unwrap();
    bytes[at] ^= 1;
    fs::write(path, bytes).unwrap();
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn overlapping_appends_give_the_same_bytes_to_every_read(
        parts in prop::collection::vec((0..90_000_usize, 0..50_000_usize), 0..12),
        (offset, count) in (0..90_000_usize, 0..90_000_usize),
    ) {
        let ((file, bytes), (_root, directory, mut writer)) = (sample(), empty());
        let part = |from: usize, count: usize| &bytes[from.min(bytes.len())..(from + count).min(bytes.len())];
        let mut expected = 0;
        for (from, count) in parts.into_iter().chain([(0, bytes.len())]) {
            if from <= expected {
                expected = expected.max(from + part(from, count).len());
            }
            prop_assert_eq!(writer.append(&file, from as u64, part(from, count)).unwrap(), expected as u64);
        }
        let range = directory.read(&file, offset as u64, count);
        prop_assert!(range.bytes == part(offset, count) && !range.is_damaged && directory.verify(&file));
    }
}

#[test]
fn wrong_bytes_are_discarded_and_the_upload_can_restart() {
    let ((file, bytes), (_root, directory, mut writer)) = (sample(), empty());
    writer.append(&file, 0, b"wrong").unwrap();
    assert_matches!(writer.append(&file, 0, &bytes), Err(WriteError::WrongHash));
    assert_eq!((writer.progress(&file), directory.list().unwrap()), (0, vec![]));
    assert_eq!(writer.append(&file, 0, &[&bytes[..], b"surplus"].concat()).unwrap(), file.size);
    assert!(directory.verify(&file));
}

#[test]
fn partial_file_of_an_earlier_process_is_not_trusted() {
    let ((file, bytes), (_root, directory, mut writer)) = (sample(), empty());
    writer.append(&file, 0, &vec![0; bytes.len() - 1]).unwrap();
    let mut writer = Writer::open(directory.clone()).unwrap();
    assert_eq!(writer.append(&file, 100, &bytes[100..]).unwrap(), 0);
    assert_eq!(writer.append(&file, 0, &bytes).unwrap(), file.size);
    assert_eq!(directory.list().unwrap(), [(7, true)]);
}

#[test]
fn damaged_copy_serves_only_its_good_chunks_until_it_is_replaced() {
    let ((file, bytes), (_root, directory, mut writer)) = (sample(), empty());
    writer.append(&file, 0, &bytes).unwrap();
    flip(&directory.path_of(7), CHUNK_BYTES + 5);
    let range = directory.read(&file, 10, bytes.len());
    assert!(range.is_damaged && range.bytes == bytes[10..CHUNK_BYTES] && !directory.verify(&file));

    writer.mark_damaged(7).unwrap();
    assert_eq!((writer.progress(&file), directory.list().unwrap()), (0, vec![(7, false)]));
    assert!(directory.read(&file, CHUNK_BYTES as u64, 1).bytes.is_empty());
    assert!(directory.read(&file, 2 * CHUNK_BYTES as u64, CHUNK_BYTES).bytes == bytes[2 * CHUNK_BYTES..]);

    writer.append(&file, 0, &bytes).unwrap();
    assert_eq!(directory.list().unwrap(), [(7, true)]);
    writer.remove(7).unwrap();
    assert_eq!(directory.list().unwrap(), []);
}

#[test]
fn copy_takes_only_a_source_with_the_right_bytes() {
    let ((file, bytes), (root, directory, mut writer)) = (sample(), empty());
    let source = root.path().join("source");
    assert!(!writer.copy(&file, &source).unwrap());
    fs::write(&source, &bytes).unwrap();
    flip(&source, 3);
    assert!(!writer.copy(&file, &source).unwrap());
    flip(&source, 3);
    assert!(writer.copy(&file, &source).unwrap() && directory.verify(&file));
}

#[test]
fn symbolic_link_counts_as_a_missing_copy() {
    let (file, bytes) = sample();
    let (root, directory, mut writer) = empty();
    let target = root.path().join("target");
    writer.append(&file, 0, &bytes).unwrap();
    fs::rename(directory.path_of(7), &target).unwrap();
    for suffix in [COMPLETE, DAMAGED, PARTIAL] {
        symlink(&target, directory.named(7, suffix)).unwrap();
    }

    assert!(!directory.has(7) && !directory.verify(&file));
    assert_eq!(directory.list().unwrap(), [(7, false); 3]);
    assert!(directory.read(&file, 0, 10).bytes.is_empty());
    directory.read_partial(&file, 0, 10).unwrap_err();

    let (other_root, _, mut other_writer) = empty();
    assert!(!other_writer.copy(&file, &directory.path_of(7)).unwrap());
    assert!(!other_writer.link(&file, &directory));
    assert!(Directory::of_node(other_root.path(), "cluster").list().unwrap().is_empty());
}

#[test]
fn nothing_is_written_through_a_symbolic_link() {
    let (file, bytes) = sample();
    let (root, directory, mut writer) = empty();
    let victim = root.path().join("victim");
    fs::write(&victim, "precious").unwrap();
    let partial = directory.named(7, PARTIAL);

    // The link appears in the middle of an upload.
    writer.append(&file, 0, &bytes[..10]).unwrap();
    fs::remove_file(&partial).unwrap();
    symlink(&victim, &partial).unwrap();
    writer.append(&file, 0, &bytes).unwrap_err();

    for path in [partial, directory.path_of(7), directory.path().join("probe")] {
        symlink(&victim, path).unwrap();
    }
    directory.probe().unwrap();
    writer.append(&file, 0, &bytes).unwrap();
    assert!(directory.verify(&file));
    assert_eq!(fs::read(victim).unwrap(), b"precious");
}
