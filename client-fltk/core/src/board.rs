//! Keys of boards (docs/embedded.md). The client generates a key, and nodes store only the hash of its token.

use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};
use wire::device::Key;
use wire::limits::TOKEN_BYTES;
use wire::serial::LinkKey;
use wire::v2::item::Token;
use wire::v2::{Request, request};

use crate::command::Command;
use crate::model::Text;
use crate::secret::Secret;

/// Bits of a device id. Every program that reads JSON can hold that many without rounding.
const DEVICE_ID_BITS: u32 = 53;

/// The credentials of a board, for any cluster.
pub struct BoardKey {
    /// Id of the board's device.
    pub device: u64,
    /// Its token.
    pub token: Token,
}

impl BoardKey {
    /// Derives a new key from a random secret.
    #[must_use]
    pub fn from_secret(secret: &Secret) -> Self {
        let bytes: [u8; TOKEN_BYTES + 8] = Sha256::digest(secret.as_str()).into();
        let (token, device) = bytes.split_first_chunk().expect("the array is longer than a token");
        let device = u64::from_be_bytes(device.try_into().expect("eight bytes are left"));
        Self { device: (device >> (u64::BITS - DEVICE_ID_BITS)).max(1), token: Token(*token) }
    }

    /// The text that goes into the board's settings; `None` if `cluster` is not the id of a cluster.
    #[must_use]
    pub fn text(&self, cluster: &str) -> Option<Text> {
        let &Self { device, token } = self;
        let cluster = cluster.as_bytes().try_into().ok()?;
        let link = Sha256::new().chain_update(LinkKey::LABEL).chain_update(self.token_hash()).finalize().into();
        Some(Key { cluster, device, token, link }.reveal().to_string().into())
    }

    fn token_hash(&self) -> [u8; 32] {
        Sha256::digest(self.token.0).into()
    }

    fn register(&self, user: u64, username: &str) -> Command {
        let digest = &HEXLOWER.encode(&self.token_hash());
        Command::write(Request::Board(request::Board { user, username, device: self.device, digest, seq: 0 }), None)
    }
}

impl Command {
    /// Creates a bot whose only device is a board with this key.
    #[must_use]
    pub fn add_board(username: &str, key: &BoardKey) -> Self {
        key.register(0, username)
    }

    /// Logs out all devices of a bot, and gives it a board with this key.
    #[must_use]
    pub fn replace_board_key(user: u64, key: &BoardKey) -> Self {
        key.register(user, "")
    }

    /// Makes this device a board, so that its token can be a board's key.
    #[must_use]
    pub fn declare_board() -> Self {
        Self::write(Request::Board(request::Board::default()), None)
    }
}
