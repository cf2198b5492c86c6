//! Keeps secrets from other local users: hides the join code from the process list, and disables core dumps.

use std::ffi::OsString;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::os::{systemd, terminal};

/// The join code flag. Any local user can read a running server's arguments in the process list.
const OPTION: &str = "--join-code";

/// Environment variable for the same code. Only this user and root can read the environment of a process.
const VARIABLE: &str = "SAMIRA_JOIN_CODE";

/// Moves a join code from the arguments into the environment.
///
/// A process cannot change what `ps` shows for it, so the program re-executes itself with the code in [`VARIABLE`];
/// this function then finds no code and returns. If the exec fails, it prints a warning with the remedy.
pub fn hide_join_code() {
    let Some((arguments, code)) = without_code(std::env::args_os()) else { return };
    let error = start_with(arguments, Some(code));
    terminal::complain(format_args!(
        "other users can read the join code with `ps` until it is used ({error}); use --join-code-file instead"
    ));
}

/// Re-executes the program with the same arguments. Returns only if that fails.
///
/// `--trust-data` is dropped: it was confirmed for one start, and nobody is there to confirm it again.
pub fn start_again() -> io::Error {
    systemd::suspend_watchdog();
    start_with(std::env::args_os().filter(|word| word != "--trust-data" && word != "--yes").collect(), None)
}

fn start_with(arguments: Vec<OsString>, code: Option<OsString>) -> io::Error {
    let program = match std::env::current_exe() {
        Ok(program) if program.exists() => program,
        // An upgrade has replaced the file.
        Ok(_) => "/proc/self/exe".into(),
        Err(error) => return error,
    };
    let mut again = Command::new(program);
    let mut arguments = arguments.into_iter();
    if let Some(name) = arguments.next() {
        again.arg0(name);
    }
    again.args(arguments).envs(code.map(|code| (VARIABLE, code))).exec()
}

/// The arguments without the join code, and the code, if there is one.
fn without_code(arguments: impl Iterator<Item = OsString>) -> Option<(Vec<OsString>, OsString)> {
    let mut others = Vec::new();
    let mut code = None;
    let mut is_next = false;
    for argument in arguments {
        if is_next {
            is_next = false;
            code = Some(argument);
        } else if argument == OPTION {
            is_next = true;
        } else if let Some(joined) =
            argument.to_str().and_then(|text| text.strip_prefix(OPTION)).and_then(|text| text.strip_prefix('='))
        {
            code = Some(joined.into());
        } else {
            others.push(argument);
        }
    }
    code.map(|code| (others, code))
}

/// Disables core dumps, because the memory holds keys and passwords.
///
/// An operator can still get one: `prlimit --pid PID --core=unlimited`, then SIGQUIT.
pub fn without_core_dumps() {
    let maximum = getrlimit(Resource::Core).maximum;
    // With 0 the system writes no file, but still hands the memory to a collector such as `systemd-coredump`. With 1 it
    // does neither.
    let current = Some(maximum.map_or(1, |maximum| maximum.min(1)));
    // Lowering the own limit is always allowed.
    let _ = setrlimit(Resource::Core, Rlimit { current, maximum });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removes_only_the_join_code_from_the_arguments() {
        let check = |given: &[&str], expected: Option<(&[&str], &str)>| {
            let expected = expected.map(|(others, code)| (others.iter().map(OsString::from).collect(), code.into()));
            assert_eq!(without_code(given.iter().map(OsString::from)), expected, "{given:?}");
        };
        check(&["node", "--join-code", "a-b", "--peers", "h:1"], Some((&["node", "--peers", "h:1"], "a-b")));
        check(&["node", "--peers", "h:1", "--join-code=a-b"], Some((&["node", "--peers", "h:1"], "a-b")));
        check(&["node", "--join-code-file", "-", "--name", "x"], None);
        check(&["node"], None);
    }
}
