//! Byte stream I/O over a terminal device or a socket. All errors are OS errors.

use std::io;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::time::Duration;

use rustix::fs::{FlockOperation, Mode, OFlags};
use rustix::termios::{self, ControlModes, InputModes, OptionalActions};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::net::TcpStream;

/// Timeout for writing one packet. The kernel buffers many, so a timeout means that the other end has stopped reading.
const SERIAL_WRITE_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct Port(AsyncFd<OwnedFd>);

impl Port {
    /// Opens a serial port exclusively: 8N1, no flow control.
    pub(super) fn terminal(path: &Path, baud: u32) -> io::Result<Port> {
        let file =
            rustix::fs::open(path, OFlags::RDWR | OFlags::NOCTTY | OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty())?;
        rustix::fs::flock(&file, FlockOperation::NonBlockingLockExclusive)?;
        let mut settings = termios::tcgetattr(&file)?;
        settings.make_raw();
        settings.set_speed(baud)?;
        settings.input_modes -= InputModes::IXOFF;
        settings.control_modes -= ControlModes::CRTSCTS | ControlModes::CSTOPB;
        settings.control_modes |= ControlModes::CLOCAL | ControlModes::CREAD;
        termios::tcsetattr(&file, OptionalActions::Now, &settings)?;
        Port::of(file)
    }

    pub(super) fn socket(socket: TcpStream) -> io::Result<Port> {
        socket.set_nodelay(true)?;
        Port::of(socket.into_std()?.into())
    }

    #[expect(deprecated, reason = "its successor is `unsafe`, and asks for an open file, which `OwnedFd` always is")]
    fn of(file: OwnedFd) -> io::Result<Port> {
        AsyncFd::new(file).map(Port)
    }

    /// Reads at least one byte. End of file is an error.
    pub(super) async fn read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        match self.0.async_io(Interest::READABLE, |file| Ok(rustix::io::read(file, &mut *buffer)?)).await? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            len => Ok(len),
        }
    }

    pub(super) async fn write(&self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let write = self.0.async_io(Interest::WRITABLE, |file| Ok(rustix::io::write(file, bytes)?));
            let written = tokio::time::timeout(SERIAL_WRITE_TIMEOUT, write).await??;
            bytes = &bytes[written..];
        }
        Ok(())
    }
}
