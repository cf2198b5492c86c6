//! File access that does not follow symbolic links (CWE-59).
//!
//! A path that the operator names may be a link. The entries inside an import, download or backup directory may come from
//! somebody else, who could link one to the cluster's CA key in order to have it published or overwritten.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::fd::{AsFd as _, BorrowedFd};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use node_base::env::Entropy;
use rustix::fs::{CWD, Mode, OFlags, openat};
use rustix::io::Errno;

/// The file that a path of the operator stands for. If it is a link, the attachments lie beside its target.
pub fn resolve_named(path: &Path) -> PathBuf {
    match path.canonicalize() {
        Ok(target) if path.is_symlink() => target,
        _ => path.to_owned(),
    }
}

/// Opens the regular file at `path` for reading. Only the last component is checked for being a link.
///
/// # Errors
/// The file cannot be opened, or is a link, a pipe or a device.
pub fn open(path: &Path) -> io::Result<File> {
    require_regular(open_at(CWD, path, OFlags::RDONLY)?, path)
}

/// Opens the regular file at the path `relative` below `directory` for reading. No component of `relative` may be a link.
///
/// # Errors
/// As [`open`].
pub fn open_beneath(directory: &Path, relative: &Path) -> io::Result<File> {
    // The dot makes an empty path stand for the current directory.
    let mut opened = File::open(directory.join("."))?;
    for name in relative {
        opened = open_at(opened.as_fd(), Path::new(name), OFlags::RDONLY)?;
    }
    require_regular(opened, relative)
}

/// Creates an empty file that only this user can read. A file or link with that name is unlinked first, so that nothing
/// is written through it.
///
/// # Errors
/// The directory cannot be written, or somebody has taken the name again meanwhile.
pub fn create(path: &Path) -> io::Result<File> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => open_at(CWD, path, OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL),
    }
}

/// Opens the existing regular file at `path` for writing, and keeps its content.
///
/// # Errors
/// As [`open`].
pub fn open_to_write(path: &Path) -> io::Result<File> {
    require_regular(open_at(CWD, path, OFlags::WRONLY)?, path)
}

/// Opens the regular file at `path` for appending or locking. If it is missing, it is created so that only this user can
/// read it.
///
/// # Errors
/// As [`open`].
pub fn open_to_append(path: &Path) -> io::Result<File> {
    require_regular(open_at(CWD, path, OFlags::WRONLY | OFlags::CREATE | OFlags::APPEND)?, path)
}

/// Whether `path` is a regular file, and not a link to one.
pub fn is_file(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|found| found.is_file())
}

/// Checks that `path` is not a link. It need not exist.
///
/// # Errors
/// It is a link.
pub fn refuse_link(path: &Path) -> io::Result<()> {
    if path.is_symlink() { Err(link_error(path)) } else { Ok(()) }
}

/// Creates `directory` if it is missing, and checks that no other user can replace a file while it is being written.
///
/// # Errors
/// It cannot be created or written, is a link, has another owner, or is writable by other users.
pub fn make_private_directory(directory: &Path) -> io::Result<()> {
    refuse_link(directory)?;
    match fs::DirBuilder::new().mode(0o700).create(directory) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }

    let found = fs::symlink_metadata(directory)?;
    if found.is_dir() {
        let probe = metadata_of_new_file(directory)?;
        if is_private((found.uid(), found.mode()), (probe.uid(), probe.mode())) {
            return Ok(());
        }
    }
    let directory = directory.display();
    Err(io::Error::other(format!(
        "{directory} has another owner, or is writable by other users. Make the server's user its owner, with mode 700"
    )))
}

/// Creates and removes a file in `directory`, to see which owner and mode the file system gives it.
fn metadata_of_new_file(directory: &Path) -> io::Result<fs::Metadata> {
    let random = Entropy::system().bytes::<8>().map_err(|error| io::Error::other(error.to_string()))?;
    let path = directory.join(format!(".samira-probe-{}.part", HEXLOWER.encode(&random)));
    let metadata = create(&path)?.metadata();
    // An empty file that stays does no harm.
    let _ = fs::remove_file(path);
    metadata
}

/// Whether a directory is as private as its file system allows. Both arguments are an owner and a mode, and `probe` is
/// that of a file that this process has created with mode 600.
///
/// exFAT, FAT and SMB show the owner and modes of their mount options, and NFS may map this user to another one.
fn is_private((owner, mode): (u32, u32), probe: (u32, u32)) -> bool {
    let has_modes = probe.1 & 0o777 == 0o600;
    owner == probe.0 && (!has_modes || mode & 0o022 == 0)
}

fn open_at(directory: BorrowedFd<'_>, path: &Path, access: OFlags) -> io::Result<File> {
    // Without `NONBLOCK`, opening a named pipe would wait for its other end. The flag has no effect on regular files.
    let flags = access | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    match openat(directory, path, flags, Mode::RUSR | Mode::WUSR) {
        Ok(descriptor) => Ok(descriptor.into()),
        Err(Errno::LOOP) => Err(link_error(path)),
        Err(errno) => Err(errno.into()),
    }
}

fn require_regular(file: File, path: &Path) -> io::Result<File> {
    if file.metadata()?.is_file() {
        return Ok(file);
    }
    Err(io::Error::other(format!("{} is not a regular file. Remove it", path.display())))
}

fn link_error(path: &Path) -> io::Error {
    let path = path.display();
    io::Error::other(format!(
        "{path} is a symbolic link, which is not followed here. Remove the link, or put its target there"
    ))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{PermissionsExt as _, symlink};
    use std::process::Command;

    use super::*;

    #[test]
    fn named_directory_may_be_a_link_but_nothing_beneath_it() {
        let temporary = tempfile::tempdir().unwrap();
        let at = |name: &str| temporary.path().join(name);
        fs::create_dir_all(at("export/lab")).unwrap();
        fs::write(at("export/lab/a"), "a").unwrap();
        symlink(at("export"), at("named")).unwrap();
        symlink(at("export/lab"), at("export/folder")).unwrap();
        symlink(at("export/lab/a"), at("export/lab/b")).unwrap();

        let read = |relative: &str| open_beneath(&at("named"), Path::new(relative)).and_then(io::read_to_string);
        assert_eq!(read("lab/a").unwrap(), "a");
        for relative in ["lab/b", "folder/a"] {
            assert!(read(relative).unwrap_err().to_string().contains("symbolic link"), "{relative}");
        }
    }

    #[test]
    fn rejects_a_directory_that_others_may_change() {
        let parent = tempfile::tempdir().unwrap();
        let own = parent.path().join("own");
        let link = parent.path().join("link");
        symlink(parent.path(), &link).unwrap();
        assert!(make_private_directory(&link).unwrap_err().to_string().contains("symbolic link"));
        make_private_directory(&own).unwrap();
        fs::set_permissions(&own, fs::Permissions::from_mode(0o777)).unwrap();
        assert!(make_private_directory(&own).unwrap_err().to_string().contains("writable by other users"));
    }

    #[test]
    fn accepts_file_systems_without_unix_permissions() {
        assert!(is_private((0, 0o40777), (0, 0o100_777)), "exFAT");
        assert!(is_private((1000, 0o40775), (1000, 0o100_664)), "SMB with dir_mode and file_mode");
        assert!(is_private((65534, 0o40700), (65534, 0o100_600)), "NFS with all_squash");
        assert!(!is_private((1001, 0o40755), (1000, 0o100_600)), "a directory of another user");
    }

    #[test]
    fn named_pipe_is_refused_without_waiting_for_a_writer() {
        let temporary = tempfile::tempdir().unwrap();
        let pipe = temporary.path().join("pipe");
        assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
        assert!(open(&pipe).unwrap_err().to_string().contains("not a regular file"));
    }
}
