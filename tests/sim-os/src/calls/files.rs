//! Files and directories. Every path is on the disk of the calling machine, and there are no links.

use std::ffi::{CStr, OsStr};
use std::mem::zeroed;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use libc::{AT_FDCWD, EEXIST, EINVAL, S_IFDIR, S_IFMT, S_IFREG, c_char, c_void, dirent64};

use super::define::{calls, input, is_ours, output};
use crate::disk::{BLOCK_BYTES, DiskHealth};
use crate::event_queue::Outcome;
use crate::kernel::{Kernel, Object, OpenFile};
use crate::running::{allow_preemption, sleep, with};

/// Permissions that a new file can have, as with a umask of 022.
const PERMITTED: u32 = 0o755;

type Name = *const c_char;

/// A directory that is being read.
pub(super) struct Listing {
    fd: i32,
    entries: Vec<dirent64>,
    read: usize,
}

/// rustc rejects an `open` that is not variadic like that of libc, and `calls!` can only define fixed arguments.
#[unsafe(no_mangle)]
unsafe extern "C" fn open(name: Name, flags: i32, mut optional: ...) -> i32 {
    let creates = flags & libc::O_CREAT != 0 || flags & libc::O_TMPFILE == libc::O_TMPFILE;
    let mode = if creates { optional.next_arg() } else { 0 };
    open64(name, flags, mode)
}

calls! {
    fn open64(name: Name, flags: i32, mode: u32) -> i32 => Ok(openat64(AT_FDCWD, name, flags, mode));
    fn openat64(directory: i32, name: Name, flags: i32, mode: u32) -> i32 => with(|kernel| {
        let (path, now, has) = (path(kernel, directory, name)?, kernel.events.now, |flag| flags & flag != 0);
        let disk = kernel.disk();
        let inode = match disk.find(&path) {
            Ok(_) if has(libc::O_EXCL) => Err(EEXIST),
            Ok(inode) if has(libc::O_DIRECTORY) && !disk.inodes[inode].is_directory() => Err(libc::ENOTDIR),
            Err(_) if has(libc::O_CREAT) => disk.create(&path, S_IFREG | mode & PERMITTED, now),
            found => found,
        }?;
        if has(libc::O_TRUNC) {
            disk.resize(inode, 0)?;
        }
        let offset = if has(libc::O_APPEND) { disk.inodes[inode].bytes.len() } else { 0 };
        kernel.files.push(OpenFile { path, inode, offset });
        Ok(kernel.open(Object::File(kernel.files.len() - 1)))
    });

    fn pread64(fd: i32, buffer: *mut c_void, count: usize, offset: usize) -> usize, if is_ours(fd) =>
        of_file(fd, |kernel, inode| Ok(kernel.disk().read(inode, offset, output(buffer, count))));
    fn pwrite64(fd: i32, bytes: *const c_void, count: usize, offset: usize) -> usize, if is_ours(fd) => {
        // SQLite grows its shared memory with single-byte writes, while holding a mutex.
        if count > 1 {
            allow_preemption();
        }
        of_file(fd, |kernel, inode| kernel.disk().write(inode, offset, input(bytes, count)))
    };
    fn lseek64(fd: i32, by: i64, from: i32) -> i64, if is_ours(fd) => of_file(fd, |kernel, inode| {
        let base = match from {
            libc::SEEK_SET => 0,
            libc::SEEK_CUR => kernel.file(fd)?.offset,
            _ => kernel.disk().inodes[inode].bytes.len(),
        };
        kernel.file(fd)?.offset = base.checked_add_signed(by as isize).ok_or(EINVAL)?;
        Ok(base as i64 + by)
    });
    fn ftruncate64(fd: i32, length: usize) -> i32, if is_ours(fd) =>
        of_file(fd, |kernel, inode| kernel.disk().resize(inode, length).map(|()| 0));
    fn fdatasync(fd: i32) -> i32, if is_ours(fd) => Ok(fsync(fd));
    fn fsync(fd: i32) -> i32, if is_ours(fd) => {
        let DiskHealth { fsync_min, fsync_max, .. } = with(|kernel| kernel.disk().health);
        sleep(fsync_min + with(|kernel| kernel.events.up_to(fsync_max.saturating_sub(fsync_min))));
        let (observer, path) = of_file(fd, |kernel, inode| {
            let path = kernel.file(fd)?.path.clone();
            kernel.disk().fsync(inode, &path)?;
            Ok((kernel.fsynced.clone(), path))
        })?;
        observer(&path);
        Ok(0)
    };
    // There is no page cache to drop.
    fn posix_fadvise64(fd: i32, offset: i64, count: i64, advice: i32) -> i32, if is_ours(fd) => Ok(0);
    fn posix_fadvise(fd: i32, offset: i64, count: i64, advice: i32) -> i32, if is_ours(fd) => Ok(0);
    fn flock(fd: i32, operation: i32) -> i32, if is_ours(fd) => Ok(0);
    // Only SQLite maps a file: the WAL index, which the first connection of a process rebuilds.
    fn mmap64(at: *mut c_void, count: usize, access: i32, flags: i32, fd: i32, offset: i64) -> *mut c_void, if is_ours(fd) =>
        Ok(mmap64(at, count, access, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS, -1, 0));

    fn stat64(name: Name, found: *mut libc::stat64) -> i32 => of_name(name, |kernel, inode| describe(kernel, inode, found));
    fn lstat64(name: Name, found: *mut libc::stat64) -> i32 => Ok(stat64(name, found));
    fn fstat64(fd: i32, found: *mut libc::stat64) -> i32, if is_ours(fd) =>
        of_file(fd, |kernel, inode| describe(kernel, inode, found));
    fn statx(directory: i32, name: Name, flags: i32, wanted: u32, found: *mut libc::statx) -> i32 => with(|kernel| {
        // std passes a null pointer to probe whether the call exists.
        let inode = match *name.as_ref().ok_or(libc::EFAULT)? {
            0 => kernel.file(directory)?.inode,
            _ => path(kernel, directory, name).and_then(|path| kernel.disk().find(&path))?,
        };
        found.write(zeroed());
        let (found, file) = (&mut *found, &kernel.disk().inodes[inode]);
        (found.stx_mask, found.stx_nlink, found.stx_uid) = (libc::STATX_ALL, 1, libc::geteuid());
        (found.stx_ino, found.stx_mode, found.stx_size) = (inode as u64, file.mode as u16, file.bytes.len() as u64);
        (found.stx_btime.tv_sec, found.stx_btime.tv_nsec) = (file.created.as_secs() as i64, file.created.subsec_nanos());
        Ok(0)
    });
    fn statvfs64(name: Name, found: *mut libc::statvfs64) -> i32 => of_name(name, |kernel, _| {
        found.write(zeroed());
        ((*found).f_frsize, (*found).f_blocks) = (1, 2 * DiskHealth::HEALTHY.free_bytes);
        (*found).f_bavail = kernel.disk().health.free_bytes;
        Ok(0)
    });
    fn access(name: Name, mode: i32) -> i32 => of_name(name, |_, _| Ok(0));
    fn readlink(name: Name, target: *mut c_char, count: usize) -> usize => of_name(name, |_, _| Err(EINVAL));
    fn realpath(name: Name, buffer: *mut c_char) -> *mut c_char =>
        of_name(name, |_, _| Ok(if buffer.is_null() { libc::strdup(name) } else { libc::strcpy(buffer, name) }));
    fn getcwd(buffer: *mut c_char, count: usize) -> *mut c_char => Ok(libc::strncpy(buffer, c"/".as_ptr(), count));
    fn chmod(name: Name, mode: u32) -> i32 => of_name(name, |kernel, inode| permit(kernel, inode, mode));
    fn fchmod(fd: i32, mode: u32) -> i32, if is_ours(fd) => of_file(fd, |kernel, inode| permit(kernel, inode, mode));
    fn fchown(fd: i32, user: u32, group: u32) -> i32, if is_ours(fd) => Ok(0);

    fn mkdir(name: Name, mode: u32) -> i32 => with(|kernel| {
        let (path, now) = (path(kernel, AT_FDCWD, name)?, kernel.events.now);
        kernel.disk().create(&path, S_IFDIR | mode & PERMITTED, now).map(|_| 0)
    });
    fn rename(from: Name, to: Name) -> i32 => {
        allow_preemption();
        with(|kernel| {
            let (from, to) = (path(kernel, AT_FDCWD, from)?, path(kernel, AT_FDCWD, to)?);
            kernel.disk().rename(&from, &to).map(|()| 0)
        })
    };
    fn linkat(from: i32, name: Name, to: i32, link: Name, flags: i32) -> i32 => Err(libc::EPERM);
    fn rmdir(name: Name) -> i32 => Ok(unlinkat(AT_FDCWD, name, 0));
    fn unlink(name: Name) -> i32 => Ok(unlinkat(AT_FDCWD, name, 0));
    fn unlinkat(directory: i32, name: Name, flags: i32) -> i32 =>
        with(|kernel| path(kernel, directory, name).and_then(|path| kernel.disk().remove(&path)).map(|()| 0));

    fn opendir(name: Name) -> *mut Listing => match open64(name, libc::O_DIRECTORY, 0) {
        -1 => Ok(std::ptr::null_mut()),
        fd => Ok(fdopendir(fd)),
    };
    fn fdopendir(fd: i32) -> *mut Listing => with(|kernel| {
        let (directory, disk) = (kernel.file(fd)?.path.clone(), &*kernel.disk());
        let entries = disk.children(&directory).map(|(path, &inode)| {
            let mut entry = dirent64 { d_ino: inode as u64, d_type: (disk.inodes[inode].mode >> 12) as u8, ..zeroed() };
            let name = path.file_name().unwrap_or_default().as_bytes();
            entry.d_name[..255].iter_mut().zip(name).for_each(|(to, &from)| *to = from as c_char);
            entry
        });
        Ok(Box::into_raw(Box::new(Listing { fd, entries: entries.collect(), read: 0 })))
    });
    fn readdir64(listing: *mut Listing) -> *mut dirent64 => {
        let listing = &mut *listing;
        listing.read += 1;
        Ok(listing.entries.get_mut(listing.read - 1).map_or(std::ptr::null_mut(), std::ptr::from_mut))
    };
    fn dirfd(listing: *mut Listing) -> i32 => Ok((*listing).fd);
    fn closedir(listing: *mut Listing) -> i32 => with(|kernel| kernel.close(Box::from_raw(listing).fd)).map(|()| 0);
}

/// The absolute path of a name, which may be relative to an open directory.
pub(super) unsafe fn path(kernel: &mut Kernel, directory: i32, name: Name) -> Outcome<PathBuf> {
    let base = if directory == AT_FDCWD { Path::new("/") } else { &kernel.file(directory)?.path };
    Ok(base.join(OsStr::from_bytes(CStr::from_ptr(name).to_bytes())))
}

fn of_file<T>(fd: i32, call: impl FnOnce(&mut Kernel, usize) -> Outcome<T>) -> Outcome<T> {
    with(|kernel| kernel.file(fd).map(|file| file.inode).and_then(|inode| call(kernel, inode)))
}

unsafe fn of_name<T>(name: Name, call: impl FnOnce(&mut Kernel, usize) -> Outcome<T>) -> Outcome<T> {
    with(|kernel| {
        let path = path(kernel, AT_FDCWD, name)?;
        kernel.disk().find(&path).and_then(|inode| call(kernel, inode))
    })
}

unsafe fn describe(kernel: &mut Kernel, inode: usize, found: *mut libc::stat64) -> Outcome<i32> {
    found.write(zeroed());
    let found = &mut *found;
    // SQLite keeps its locks in a static table, by device and inode. A killed process's locks must not block the next.
    found.st_dev = kernel.process() as u64;
    let file = &kernel.disk().inodes[inode];
    (found.st_ino, found.st_mode, found.st_size) = (inode as u64, file.mode, file.bytes.len() as i64);
    (found.st_nlink, found.st_uid, found.st_blksize) = (1, libc::geteuid(), BLOCK_BYTES as _);
    Ok(0)
}

fn permit(kernel: &mut Kernel, inode: usize, mode: u32) -> Outcome<i32> {
    let file = &mut kernel.disk().inodes[inode];
    file.mode = file.mode & S_IFMT | mode & !S_IFMT;
    Ok(0)
}
