//! Calls for descriptors of every kind, and epoll.

use std::time::Duration;

use libc::{EAGAIN, EINVAL, c_void, epoll_event, iovec};

use super::define::{calls, gather, input, is_ours, output};
use super::sockets::{recv, send};
use crate::event_queue::{Awaited, Outcome};
use crate::kernel::{Interest, Kernel, Object, OpenFile};
use crate::running::{allow_preemption, retry, with};

calls! {
    fn close(fd: i32) -> i32, if is_ours(fd) => with(|kernel| kernel.close(fd)).map(|()| 0);
    fn read(fd: i32, buffer: *mut c_void, count: usize) -> isize, if is_ours(fd) => {
        if with(|kernel| kernel.socket(fd)).is_ok() {
            return Ok(recv(fd, buffer, count, 0).cast_signed());
        }
        in_sequence(fd, |kernel, inode, offset| Ok(kernel.disk().read(inode, offset, output(buffer, count))))
            .map(usize::cast_signed)
    };
    fn write(fd: i32, bytes: *const c_void, count: usize) -> isize, if is_ours(fd) || is_output(fd) =>
        write_bytes(fd, input(bytes, count)).map(usize::cast_signed);
    fn writev(fd: i32, pieces: *const iovec, count: i32) -> usize, if is_ours(fd) || is_output(fd) =>
        write_bytes(fd, &gather(pieces, count as usize));
    fn isatty(fd: i32) -> i32 => Ok(0);

    fn fcntl(fd: i32, command: i32, argument: usize) -> i32, if is_ours(fd) => Ok(fcntl64(fd, command, argument));
    fn fcntl64(fd: i32, command: i32, argument: usize) -> i32, if is_ours(fd) => with(|kernel| {
        match (command, kernel.object(fd)?) {
            (libc::F_DUPFD_CLOEXEC, object) => return Ok(kernel.open(object)),
            (libc::F_GETFL, Object::Socket(id)) if kernel.network.sockets[id].timeout == Some(Duration::ZERO) => {
                return Ok(libc::O_NONBLOCK);
            }
            (libc::F_SETFL, Object::Socket(id)) => {
                kernel.network.sockets[id].timeout = (argument as i32 & libc::O_NONBLOCK != 0).then_some(Duration::ZERO);
            }
            // Every lock is granted. Two processes must not use one database at the same time.
            (libc::F_GETLK, _) => (*(argument as *mut libc::flock)).l_type = libc::F_UNLCK as i16,
            _ => {}
        }
        Ok(0)
    });
    fn ioctl(fd: i32, request: u64, argument: *mut i32) -> i32, if is_ours(fd) => match request {
        libc::FIONBIO => Ok(fcntl64(fd, libc::F_SETFL, if *argument == 0 { 0 } else { libc::O_NONBLOCK as usize })),
        _ => Err(libc::ENOTTY),
    };

    fn eventfd(count: u32, flags: i32) -> i32 => with(|kernel| Ok(kernel.open(Object::EventFd(kernel.opened))));
    fn epoll_create1(flags: i32) -> i32 => with(|kernel| {
        kernel.pollers.push(Vec::new());
        Ok(kernel.open(Object::Poller(kernel.pollers.len() - 1)))
    });
    fn epoll_ctl(epoll: i32, operation: i32, fd: i32, event: *mut epoll_event) -> i32, if is_ours(epoll) => with(|kernel| {
        // tokio watches a real socket for signals, and none arrives.
        let (Object::Poller(poller), Ok(object)) = (kernel.object(epoll)?, kernel.object(fd)) else { return Ok(0) };
        if operation == libc::EPOLL_CTL_DEL {
            kernel.interests.remove(&(object, fd));
            return Ok(0);
        }
        kernel.interests.insert((object, fd), Interest { poller, events: (*event).events as i32, token: (*event).u64 });
        if let Object::Socket(_) = object {
            kernel.signal_edge(object);
        }
        Ok(0)
    });
    fn epoll_wait(epoll: i32, found: *mut epoll_event, most: i32, timeout_ms: i32) -> i32, if is_ours(epoll) => {
        let Object::Poller(poller) = with(|kernel| kernel.object(epoll))? else { return Err(EINVAL) };
        if timeout_ms == 0 {
            allow_preemption();
        }
        let count = retry(Awaited::Poller(poller), timeout(timeout_ms), |kernel| {
            let mut count = 0;
            while count < most && let Some((events, token)) = kernel.take_edge(poller) {
                found.add(count as usize).write(epoll_event { events: events as u32, u64: token });
                count += 1;
            }
            if count > 0 { Ok(count) } else { Err(EAGAIN) }
        });
        count.or(Ok(0))
    };
    fn poll(asked: *mut libc::pollfd, count: u64, timeout_ms: i32) -> i32, if count == 1 && is_ours((*asked).fd) => {
        let (id, asked) = (with(|kernel| kernel.socket((*asked).fd))?, &mut *asked);
        let count = retry(Awaited::Socket(id), timeout(timeout_ms), |kernel| {
            asked.revents = kernel.network.sockets[id].readiness() as i16 & (asked.events | libc::POLLERR | libc::POLLHUP);
            if asked.revents != 0 { Ok(1) } else { Err(EAGAIN) }
        });
        count.or(Ok(0))
    };
}

fn is_output(fd: i32) -> bool {
    fd == libc::STDOUT_FILENO || fd == libc::STDERR_FILENO
}

fn timeout(milliseconds: i32) -> Option<Duration> {
    u64::try_from(milliseconds).ok().map(Duration::from_millis)
}

unsafe fn write_bytes(fd: i32, bytes: &[u8]) -> Outcome<usize> {
    if is_output(fd) {
        // No preemption here: all processes share std's output lock, and a killed one would keep it.
        with(|kernel| kernel.print(&String::from_utf8_lossy(bytes)));
        return Ok(bytes.len());
    }
    allow_preemption();
    match with(|kernel| kernel.object(fd))? {
        Object::Socket(_) => Ok(send(fd, bytes.as_ptr().cast(), bytes.len(), 0)),
        event_fd @ Object::EventFd(_) => {
            with(|kernel| kernel.signal_edge(event_fd));
            Ok(bytes.len())
        }
        _ => in_sequence(fd, |kernel, inode, offset| kernel.disk().write(inode, offset, bytes)),
    }
}

/// Calls `transfer` with the inode and the offset of a file, and advances the offset by its result.
fn in_sequence(fd: i32, transfer: impl FnOnce(&mut Kernel, usize, usize) -> Outcome<usize>) -> Outcome<usize> {
    with(|kernel| {
        let &mut OpenFile { inode, offset, .. } = kernel.file(fd)?;
        let count = transfer(kernel, inode, offset)?;
        kernel.file(fd)?.offset += count;
        Ok(count)
    })
}
