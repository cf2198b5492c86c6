//! Reasons for which a connection is closed.

/// Reason for which a connection is closed.
#[derive(Debug, PartialEq, Eq, Clone, Copy)]
pub(super) enum CloseReason {
    /// The client has closed the connection.
    EndOfInput,
    /// The client or the network has reset the connection.
    Reset,
    /// The first bytes belong to no protocol that is served here.
    Unrecognised,
    /// The server's own TLS configuration does not work. No client can cause this.
    Tls,
    /// The last reply is sent, and the connection is closed as planned.
    Finished,
    /// More bytes wait for the client than its outbox may hold.
    OutboxFull,
    /// The first frame was not complete in time.
    HandshakeTimeout,
    /// A later frame was not complete in time.
    FrameTimeout,
    /// The client did not read its replies in time.
    Stalled,
    /// The connection had no login in time.
    NoLogin,
    /// The connection was evicted to free its slot for another.
    Displaced,
    /// The idle timeout of the client's dialect has expired.
    Silent,
    /// All clients together hold too much memory, and this one holds the most.
    MemoryFull,
    /// The server stops.
    Stopping,
}
