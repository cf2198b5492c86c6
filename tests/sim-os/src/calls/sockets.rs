//! IPv4 and Unix domain sockets. There is no IPv6, no DNS and no interface list.

use std::mem::zeroed;
use std::net::SocketAddrV4;
use std::time::Duration;

use libc::{AF_INET, AF_UNIX, EAGAIN, SOL_SOCKET, c_void, msghdr, sockaddr_in};

use super::define::{calls, gather, input, is_ours, output};
use super::files::path;
use crate::event_queue::{Awaited, Outcome};
use crate::kernel::{Kernel, Object, address_of};
use crate::network::{Phase, Protocol, Socket};
use crate::running::{allow_preemption, retry, with};

type Address = *mut sockaddr_in;

calls! {
    fn socket(family: i32, kind: i32, protocol: i32) -> i32 => with(|kernel| {
        let protocol = match (family, kind & !(libc::SOCK_CLOEXEC | libc::SOCK_NONBLOCK)) {
            (AF_INET, libc::SOCK_DGRAM) => Protocol::Udp,
            (AF_INET, libc::SOCK_STREAM) => Protocol::Tcp,
            (AF_UNIX, libc::SOCK_STREAM) => Protocol::Unix,
            _ => return Err(libc::EAFNOSUPPORT),
        };
        let id = kernel.network.open(protocol, address_of(kernel.host()));
        Ok(hand_out(kernel, id, kind))
    });
    fn bind(fd: i32, address: Address, size: u32) -> i32, if is_ours(fd) => with(|kernel| {
        if let Some(name) = unix_name(address) {
            let (path, now) = (path(kernel, libc::AT_FDCWD, name)?, kernel.events.now);
            kernel.disk().create(&path, libc::S_IFSOCK | 0o755, now)?;
        }
        let (id, port) = (kernel.socket(fd)?, read_address(kernel, address)?.port());
        kernel.network.bind(id, port).map(|()| 0)
    });
    fn listen(fd: i32, queue: i32) -> i32, if is_ours(fd) => of_socket(fd, |socket| {
        socket.phase = Phase::Listening;
        Ok(0)
    });
    fn accept4(fd: i32, address: Address, size: *mut u32, flags: i32) -> i32, if is_ours(fd) => {
        let id = of_socket(fd, |listener| listener.accept_queue.pop_front().ok_or(EAGAIN))?;
        with(|kernel| {
            let Socket { protocol, remote, .. } = kernel.network.sockets[id];
            write_address(protocol, remote, address, size)?;
            Ok(hand_out(kernel, id, flags))
        })
    };
    fn connect(fd: i32, address: Address, size: u32) -> i32, if is_ours(fd) => {
        let (id, remote) = (with(|kernel| kernel.socket(fd))?, with(|kernel| read_address(kernel, address))?);
        with(|kernel| kernel.network.connect(&mut kernel.events, id, remote));
        let connected = of_socket(fd, |socket| match socket.phase {
            Phase::Connecting => Err(EAGAIN),
            Phase::Failed(error) => Err(error),
            _ => Ok(0),
        });
        connected.map_err(|error| if error == EAGAIN { libc::EINPROGRESS } else { error })
    };
    fn shutdown(fd: i32, sides: i32) -> i32, if is_ours(fd) => with(|kernel| {
        let id = kernel.socket(fd)?;
        if sides != libc::SHUT_RD {
            kernel.network.finish(&mut kernel.events, id);
        }
        Ok(0)
    });

    fn send(fd: i32, bytes: *const c_void, count: usize, flags: i32) -> usize, if is_ours(fd) =>
        with(|kernel| kernel.socket(fd).and_then(|id| kernel.network.send(&mut kernel.events, id, input(bytes, count))));
    fn recv(fd: i32, buffer: *mut c_void, count: usize, flags: i32) -> usize, if is_ours(fd) =>
        of_socket(fd, |socket| socket.receive(output(buffer, count), flags & libc::MSG_PEEK != 0));
    fn sendto(fd: i32, bytes: *const c_void, count: usize, flags: i32, to: Address, size: u32) -> usize, if is_ours(fd) =>
        send_to(fd, input(bytes, count).to_vec(), to);
    fn sendmsg(fd: i32, message: *const msghdr, flags: i32) -> usize, if is_ours(fd) =>
        send_to(fd, gather((*message).msg_iov, (*message).msg_iovlen), (*message).msg_name.cast());
    fn recvfrom(fd: i32, buffer: *mut c_void, count: usize, flags: i32, from: Address, size: *mut u32) -> usize, if is_ours(fd) =>
        receive_from(fd, output(buffer, count), from, size);
    fn recvmmsg(fd: i32, messages: *mut libc::mmsghdr, most: u32, flags: i32, timeout: *mut c_void) -> i32, if is_ours(fd) => {
        let libc::mmsghdr { msg_hdr: header, msg_len: count } = &mut *messages;
        let buffer = output((*header.msg_iov).iov_base, (*header.msg_iov).iov_len);
        *count = receive_from(fd, buffer, header.msg_name.cast(), &mut header.msg_namelen)? as u32;
        (header.msg_controllen, header.msg_flags) = (0, 0);
        Ok(1)
    };

    fn getsockname(fd: i32, address: Address, size: *mut u32) -> i32, if is_ours(fd) =>
        of_socket(fd, |socket| write_address(socket.protocol, socket.local, address, size));
    fn getpeername(fd: i32, address: Address, size: *mut u32) -> i32, if is_ours(fd) => of_socket(fd, |socket| match socket.phase {
        Phase::Connected | Phase::Finished => write_address(socket.protocol, socket.remote, address, size),
        _ => Err(libc::ENOTCONN),
    });
    fn setsockopt(fd: i32, level: i32, option: i32, value: *const c_void, size: u32) -> i32, if is_ours(fd) => match (level, option) {
        // Without these options quinn sends its datagrams one by one.
        (libc::SOL_UDP, _) => Err(libc::ENOPROTOOPT),
        (SOL_SOCKET, libc::SO_RCVTIMEO) => of_socket(fd, |socket| {
            let time = *value.cast::<libc::timeval>();
            let time = Duration::new(time.tv_sec as u64, time.tv_usec as u32 * 1000);
            socket.timeout = (!time.is_zero()).then_some(time);
            Ok(0)
        }),
        _ => Ok(0),
    };
    fn getsockopt(fd: i32, level: i32, option: i32, value: *mut i32, size: *mut u32) -> i32, if is_ours(fd) => match (level, option) {
        (SOL_SOCKET, libc::SO_ERROR) => of_socket(fd, |socket| {
            *value = if let Phase::Failed(error) = socket.phase { error } else { 0 };
            Ok(0)
        }),
        _ => Err(libc::ENOPROTOOPT),
    };
    fn getifaddrs(list: *mut c_void) -> i32 => Err(libc::ENOSYS);
    fn getaddrinfo(host: *const c_void, service: *const c_void, hints: *const c_void, list: *mut c_void) -> i32 =>
        Ok(libc::EAI_NONAME);
}

fn hand_out(kernel: &mut Kernel, id: usize, flags: i32) -> i32 {
    kernel.network.sockets[id].timeout = (flags & libc::SOCK_NONBLOCK != 0).then_some(Duration::ZERO);
    kernel.open(Object::Socket(id))
}

/// Calls `call` until its result is not `EAGAIN`, for as long as the socket blocks.
fn of_socket<T>(fd: i32, mut call: impl FnMut(&mut Socket) -> Outcome<T>) -> Outcome<T> {
    let (id, timeout) = with(|kernel| kernel.socket(fd).map(|id| (id, kernel.network.sockets[id].timeout)))?;
    retry(Awaited::Socket(id), timeout, |kernel| call(&mut kernel.network.sockets[id]))
}

unsafe fn send_to(fd: i32, bytes: Vec<u8>, to: Address) -> Outcome<usize> {
    allow_preemption();
    with(|kernel| {
        let (id, count) = (kernel.socket(fd)?, bytes.len());
        if to.is_null() {
            return kernel.network.send(&mut kernel.events, id, &bytes);
        }
        let to = read_address(kernel, to)?;
        kernel.network.send_datagram(&mut kernel.events, id, to, bytes);
        Ok(count)
    })
}

unsafe fn receive_from(fd: i32, buffer: &mut [u8], from: Address, size: *mut u32) -> Outcome<usize> {
    let (sender, bytes) = of_socket(fd, |socket| socket.datagrams.pop_front().ok_or(EAGAIN))?;
    let count = bytes.len().min(buffer.len());
    buffer[..count].copy_from_slice(&bytes[..count]);
    write_address(Protocol::Udp, sender, from, size).map(|_| count)
}

unsafe fn unix_name(address: Address) -> Option<*const libc::c_char> {
    let address = address.cast::<libc::sockaddr_un>();
    (i32::from((*address).sun_family) == AF_UNIX).then(|| (&raw const (*address).sun_path).cast())
}

unsafe fn read_address(kernel: &mut Kernel, address: Address) -> Outcome<SocketAddrV4> {
    let Some(name) = unix_name(address) else {
        return Ok(SocketAddrV4::new(
            u32::from_be((*address).sin_addr.s_addr).into(),
            u16::from_be((*address).sin_port),
        ));
    };
    let path = path(kernel, libc::AT_FDCWD, name)?;
    Ok(SocketAddrV4::new(address_of(kernel.host()), kernel.disk().find(&path)? as u16))
}

unsafe fn write_address(protocol: Protocol, address: SocketAddrV4, to: Address, size: *mut u32) -> Outcome<i32> {
    if to.is_null() {
        return Ok(0);
    }
    let mut written = sockaddr_in { sin_family: AF_UNIX as u16, ..zeroed() };
    let capacity = *size;
    *size = size_of::<libc::sa_family_t>() as u32;
    if protocol != Protocol::Unix {
        (written.sin_family, written.sin_port) = (AF_INET as u16, address.port().to_be());
        (written.sin_addr.s_addr, *size) = (address.ip().to_bits().to_be(), size_of::<sockaddr_in>() as u32);
    }
    to.cast::<u8>().copy_from((&raw const written).cast(), capacity.min(*size) as usize);
    Ok(0)
}
