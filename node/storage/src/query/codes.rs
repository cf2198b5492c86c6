//! Join code lookup. A joining node's code is checked here before any other work is done for it.

use super::{QueryError, StateReader};
use crate::tables::rows;
use chat_state::state::JoinCode;

impl StateReader {
    /// The join code with this hash.
    pub fn join_code(&self, hash: &[u8; 32]) -> Result<Option<JoinCode>, QueryError> {
        Ok(rows::join_code(&self.connection, hash)?)
    }
}
