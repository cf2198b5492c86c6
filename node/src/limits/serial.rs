//! Bounds and times of serial lines. Those that a device must know are in [`wire::limits`].

use std::time::Duration;

/// Speed of a port whose operator has named none, in baud. Nearly every board and adapter has it.
pub const SERIAL_BAUD: u32 = 115_200;

/// Lowest speed of a port, in baud. On a slower one a packet is repeated before its answer can have come.
pub const SERIAL_BAUD_MIN: u32 = 9600;

/// Lines over TCP at once, of which one network gets half of what is free. Their files take half of `FILES_RESERVED`.
pub const SERIAL_LINES_MAX: usize = 64;

/// Time for which a line over TCP may carry no connection. A device that is awake calls within 5 seconds.
pub const SERIAL_UNUSED_MAX: Duration = Duration::from_secs(15);

/// Time from a proved key to a login. The key of a device that was logged out meanwhile then holds no seat.
pub const SERIAL_LOGIN_PATIENCE: Duration = Duration::from_secs(60);

/// Bytes that are read from one line before [`SERIAL_READ_PAUSE`]. That is about a megabaud, also for a flood over TCP.
pub const SERIAL_READ_BYTES: usize = 1024;

/// Pause after [`SERIAL_READ_BYTES`].
pub const SERIAL_READ_PAUSE: Duration = Duration::from_millis(10);

/// Least time between two calls of one line whose keys are looked up. It is half of that between a device's attempts.
pub const SERIAL_CALL_PAUSE: Duration = Duration::from_millis(200);

/// Time that the system may take to accept one packet. Its buffers hold many, so the other end has stopped reading.
pub const SERIAL_WRITE_PATIENCE: Duration = Duration::from_secs(5);

/// Time between two attempts to open a port that is unplugged, or to accept after an error.
pub const SERIAL_REOPEN_PAUSE: Duration = Duration::from_secs(1);

/// Frames of the service that wait for one line. At 115 200 baud so many short ones take half a minute.
pub const SERIAL_FRAMES_MAX: usize = 2048;
