//! Removal of positions, on the samples in `tests/geotags`, whose `check.sh` has other programs judge the results.

use std::fs;
use std::io::{self, Cursor, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use fuzz_targets::picture::without_geotags;
use pictures::geotags;
use proptest::prelude::*;
use proptest::sample::Index;

fn sample(folder: &str, name: impl AsRef<Path>) -> Vec<u8> {
    fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../geotags").join(folder).join(name)).unwrap()
}

fn names() -> Vec<PathBuf> {
    let files = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../geotags/tagged")).unwrap();
    let mut names = Vec::from_iter(files.map(|file| PathBuf::from(file.unwrap().file_name())));
    names.sort();
    assert!(!names.is_empty());
    names
}

/// A file that counts how it is read.
struct Counted {
    file: Cursor<Vec<u8>>,
    bytes: usize,
    longest_read: usize,
}

impl Counted {
    fn new(bytes: Vec<u8>) -> Self {
        Self { file: Cursor::new(bytes), bytes: 0, longest_read: 0 }
    }
}

impl Read for Counted {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.bytes += buffer.len();
        self.longest_read = self.longest_read.max(buffer.len());
        self.file.read(buffer)
    }
}

impl Seek for Counted {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file.seek(to)
    }
}

#[test]
fn geotags_are_removed_from_every_format() {
    for name in names() {
        let blank = sample("blank", &name);
        assert!(without_geotags(&sample("tagged", &name)).unwrap() == blank, "{name:?}");
        assert!(without_geotags(&blank).unwrap() == blank, "{name:?}");
    }
}

#[test]
fn geotags_stay_in_files_that_only_contain_a_photo() {
    for start in [&b"PK\x03\x04"[..], b"%PDF-1.7\n", b"The free text", b"MMORPG"] {
        let file = [start, &sample("tagged", "motion.jpg")].concat();
        assert!(without_geotags(&file).unwrap() == file);
    }
}

#[test]
fn geotags_are_found_across_the_border_of_a_window_without_loading_the_file() {
    const WINDOW_BYTES: usize = 1 << 20;
    let [tagged, blank] = ["tagged", "blank"].map(|folder| sample(folder, "iphone.mov"));
    for before_border in 4..=8 {
        let mut pixels = b"\xff\xd8\xff".to_vec();
        pixels.resize(WINDOW_BYTES - before_border, 0);
        assert!(without_geotags(&[&pixels[..], &tagged].concat()).unwrap().ends_with(&blank));
    }

    let mut file = Counted::new([tagged, vec![0; 3 * WINDOW_BYTES]].concat());
    geotags::find_in(&mut file).unwrap();
    assert!(file.longest_read < 2 * WINDOW_BYTES);
}

#[test]
fn geotags_behind_a_dangling_pointer_cost_no_pixels() {
    let pointer = b"II*\0\x08\0\0\0\x01\0\x25\x88\x04\0\x01\0\0\0\x1a\0\0\0\0\0\0\0";
    let pixels_like_a_directory = b"\x01\0\x01\0\x02\0\x02\0\0\0N\0\0\0\0\0\0\0";
    let jpeg = [&b"\xff\xd8\xff\xe1\0\x22Exif\0\0"[..], pointer, pixels_like_a_directory].concat();
    assert_eq!(without_geotags(&jpeg).unwrap(), jpeg);
}

#[test]
fn search_for_geotags_gives_up_before_it_takes_quadratic_time() {
    // Each box looks like the start of a video that has all later boxes.
    let mut file = Counted::new(b"\0\0\0\x10ftypisom\0\0\0\0".repeat(10_000));
    assert_eq!(geotags::find_in(&mut file).unwrap_err().kind(), io::ErrorKind::InvalidData);
    assert!(file.bytes < 20 << 20);
}

proptest! {
    #[test]
    fn geotags_of_a_damaged_file_are_found_in_linear_time(
        name in prop::sample::select(names()),
        changes in prop::collection::vec((any::<Index>(), prop_oneof![Just(0), Just(1), Just(255), any::<u8>()]), 0..40),
        length: Option<Index>,
    ) {
        let mut bytes = sample("tagged", name);
        for (at, byte) in changes {
            *at.get_mut(&mut bytes) = byte;
        }
        bytes.truncate(length.map_or(usize::MAX, |length| length.index(bytes.len())));
        prop_assert_eq!(without_geotags(&bytes).unwrap().len(), bytes.len());

        let bytes_max = 20 * bytes.len() + 1024;
        let mut file = Counted::new(bytes);
        geotags::find_in(&mut file).unwrap();
        prop_assert!(file.bytes <= bytes_max);
    }
}
