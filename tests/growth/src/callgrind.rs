//! Counts the instructions of parts of a test, by running that test again under Callgrind.

use std::hint::black_box;
use std::process::Command;
use std::{env, fs, thread};

/// Set in the process that is counted.
const COUNTING: &str = "SAMIRA_TEST_COUNTING";

/// Callgrind writes its count, and resets it, whenever this function is called.
#[inline(never)]
fn end_of_counted_part() {
    black_box(());
}

/// Whether this is the process under Callgrind.
pub(crate) fn is_counting() -> bool {
    env::var_os(COUNTING).is_some()
}

/// The instructions that `run` takes for each input; `None` in the process under Callgrind.
pub(crate) fn count_each<T>(inputs: &[T], run: impl Fn(&T)) -> Option<Vec<u64>> {
    if is_counting() {
        end_of_counted_part();
        for input in inputs {
            run(black_box(input));
            end_of_counted_part();
        }
        return None;
    }

    let directory = tempfile::tempdir().expect("there is a directory for temporary files");
    let counts = directory.path().join("counts");
    let mut callgrind = Command::new("valgrind");
    callgrind.args(["--tool=callgrind", "--dump-line=no", "--dump-before=*end_of_counted_part*"]);
    callgrind.arg(format!("--callgrind-out-file={}", counts.display()));
    callgrind.arg(env::current_exe().expect("a running program has a path"));
    callgrind.args([thread::current().name().expect("a test's thread has its name"), "--exact", "--include-ignored"]);
    let output = callgrind.env(COUNTING, "1").output().expect("valgrind is installed");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));

    let count = |part: usize| {
        let text = fs::read_to_string(counts.with_added_extension(part.to_string())).ok()?;
        text.lines().find_map(|line| line.strip_prefix("summary: "))?.parse().ok()
    };
    // Parts are numbered from 1, and the first is the start of the program.
    Some((2..inputs.len() + 2).map(|part| count(part).expect("Callgrind has counted each part")).collect())
}
