//! Limits and timeouts of serial links. Those that a device must know are in [`wire::limits`].

use std::time::Duration;

/// Default baud rate. Nearly every board and adapter supports it.
pub const SERIAL_BAUD: u32 = 115_200;

/// Minimum baud rate. On a slower port a packet is retransmitted before its answer can arrive.
pub const SERIAL_BAUD_MIN: u32 = 9600;

/// Maximum serial links over TCP; one network gets half of the free slots. They use half of `FILES_RESERVED`.
pub const SERIAL_LINKS_MAX: usize = 64;

/// Timeout of a serial link over TCP that carries no connection. A device that is awake calls within 5 seconds.
pub const SERIAL_UNUSED_MAX: Duration = Duration::from_secs(15);

/// Timeout from key authentication to login, so that the key of a device revoked meanwhile holds no connection slot.
pub const SERIAL_LOGIN_TIMEOUT: Duration = Duration::from_secs(60);

/// Bytes read from one link per [`SERIAL_READ_INTERVAL`]. That limits it to about a megabaud, even in a flood over TCP.
pub const SERIAL_READ_BYTES: usize = 1024;

/// Delay after reading [`SERIAL_READ_BYTES`].
pub const SERIAL_READ_INTERVAL: Duration = Duration::from_millis(10);

/// Minimum interval between key lookups for calls on one link: half of a device's retry interval.
pub const SERIAL_CALL_INTERVAL: Duration = Duration::from_millis(200);

/// Timeout for writing one packet. The kernel buffers many, so a timeout means that the other end has stopped reading.
pub const SERIAL_WRITE_TIMEOUT: Duration = Duration::from_secs(5);

/// Time between two attempts to open a port that is unplugged, or to accept after an error.
pub const SERIAL_REOPEN_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum frames queued for one link. At 115 200 baud this many short ones take half a minute.
pub const SERIAL_FRAMES_MAX: usize = 2048;
