//! Interface between the closed-loop load generator and the protocols it drives.

use anyhow::Result;

/// The part of a connection that knows the protocol.
pub(super) trait Producer {
    /// Appends the next message to `output`.
    fn write(&mut self, output: &mut Vec<u8>) -> Result<()>;

    /// Reads the first frame of `input`, if it is complete. Returns its bytes, and the messages that it acknowledges.
    fn read(&mut self, input: &mut [u8]) -> Result<Option<(usize, usize)>>;
}
