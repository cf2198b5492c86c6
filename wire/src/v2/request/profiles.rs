//! Contents of the requests for pictures and status lines (docs/wire.md, section 29).

#[cfg(doc)]
use super::Request;
use crate::v2::content::messages;

messages! {
    /// Content of [`Request::Picture`].
    Picture {
        /// Id of the picture.
        picture: u64,
    }

    /// Content of [`Request::SetStatus`].
    SetStatus<'a> {
        /// One line of at most 128 bytes; empty for none.
        status: &'a str => private,
        /// Sequence number of the write.
        seq: u64,
    }

    /// Content of [`Request::SetPicture`].
    SetPicture<'a> {
        /// Id of a room; 0 for an account.
        conversation: u64,
        /// Id of an account whose picture and status an administrator removes; 0 for the own.
        user: u64,
        /// A square JPEG of at most 8 KiB, in base64; empty for none.
        jpeg: &'a str => private,
        /// Sequence number of the write.
        seq: u64,
    }
}
