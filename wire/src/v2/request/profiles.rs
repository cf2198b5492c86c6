//! The fields of the requests for profile pictures and status lines (docs/wire.md, section 29).

#[cfg(doc)]
use super::Request;
use crate::v2::content::messages;

messages! {
    /// Content of [`Request::Picture`].
    Picture {
        /// Id of the picture to fetch, from the `picture` field of a person or a room.
        picture: u64,
    }

    /// Content of [`Request::SetStatus`].
    SetStatus<'a> {
        /// The new status: one line of at most 128 bytes. An empty text removes the status.
        status: &'a str => private,
        /// The device's sequence number for this write, which makes a retry idempotent.
        seq: u64,
    }

    /// Content of [`Request::SetPicture`].
    SetPicture<'a> {
        /// Id of the room whose picture is set, or 0 for the picture of an account.
        conversation: u64,
        /// Id of another account whose picture and status an administrator removes; otherwise 0.
        user: u64,
        /// The new picture: a square JPEG of at most 8 KiB, in base64. An empty text removes the picture.
        jpeg: &'a str => private,
        /// The device's sequence number for this write, which makes a retry idempotent.
        seq: u64,
    }
}
