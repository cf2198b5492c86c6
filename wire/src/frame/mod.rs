//! Framing: splits a byte stream into messages.
//!
//! Neither JSON nor SAMIRA/1 puts a length before a message, so only the structure shows its end. A [`Splitter`]
//! follows that structure as bytes arrive. It looks at each byte once, however the stream is cut, and needs a few words
//! of memory. It fails at the first invalid byte. SAMIRA/2 does have a length, which [`body`]
//! removes; the splitter does not look at the message.
//!
//! Splitting does not replace decoding. A message from a splitter is within the limits, and has balanced brackets or
//! matching counts. It may still hold bad numbers, bad UTF-8 or bad escapes, and in SAMIRA/2 any bytes.
//!
//! # Example
//!
//! A read loop appends whatever arrives to a buffer, and then removes every complete frame from the front.
//!
//! ```
//! use wire::codec::Codec;
//! use wire::frame::{self, Splitter};
//! use wire::v2::FromClient;
//!
//! // The network may cut the stream anywhere.
//! let reads = [r#"{"id":1,"pi"#, r#"ng":{}}{"id":2,"#, r#""ping":{}}"#];
//!
//! let codec = Codec::Json2;
//! let mut splitter = Splitter::new(codec);
//! let mut buffer = Vec::new();
//! let mut request_ids = Vec::new();
//! for read in reads {
//!     buffer.extend_from_slice(read.as_bytes());
//!     while let Some(frame_len) = splitter.push(&buffer)? {
//!         let request: FromClient<'_> = codec.decode_v2(frame::body(codec, &mut buffer[..frame_len]))?;
//!         request_ids.push(request.id);
//!         buffer.drain(..frame_len);
//!     }
//! }
//! assert_eq!(request_ids, [1, 2]);
//! # Ok::<(), wire::DecodeError>(())
//! ```

mod json;
mod samira1;
mod samira2;

use crate::codec::Codec;
use crate::error::{DecodeError, DecodeErrorKind};
use crate::limits::{CLIENT_FRAME_BYTES_MAX, NODE_FRAME_BYTES_MAX, NODE_FRAME_JSON_BYTES_MAX, REQUEST_BYTES_MAX};

/// Message inside a whole frame that a [`Splitter`] has found. [`Codec::decode`] takes it.
#[must_use]
pub fn body(codec: Codec, frame: &mut [u8]) -> &mut [u8] {
    match codec {
        Codec::Json | Codec::Samira1 | Codec::Json2 => frame,
        Codec::Samira2 => {
            // The length ends with its first byte below 0x80.
            let digits = frame.iter().take_while(|byte| **byte >= 0x80).count();
            frame.get_mut(digits + 1..).unwrap_or_default()
        }
    }
}

/// Finds the ends of messages in a buffer that grows at its tail and is drained at its front.
///
/// ```
/// # use wire::{codec::Codec, frame::Splitter};
/// let mut splitter = Splitter::new(Codec::Json);
/// let mut buffer = Vec::from(&b"{\"action\": \"get_ch"[..]);
/// assert_eq!(splitter.push(&buffer), Ok(None));
/// buffer.extend_from_slice(b"ats\"}\n{");
/// assert_eq!(splitter.push(&buffer), Ok(Some(23)));
/// buffer.drain(..23);
/// assert_eq!(splitter.push(&buffer), Ok(None));
/// ```
#[derive(Debug, Clone)]
pub struct Splitter {
    codec: Codec,
    scan: Scan,
    /// Number of bytes at the front of the buffer that `scan` has seen.
    scanned: usize,
    bytes_max: usize,
}

/// The scan of one message, for each codec.
#[derive(Debug, Clone)]
enum Scan {
    Json(json::Scan),
    Samira1(samira1::Scan),
    Samira2(samira2::Scan),
}

impl Scan {
    const fn new(codec: Codec) -> Self {
        match codec {
            Codec::Json | Codec::Json2 => Self::Json(json::Scan::new()),
            Codec::Samira1 => Self::Samira1(samira1::Scan::new()),
            Codec::Samira2 => Self::Samira2(samira2::Scan::new()),
        }
    }
}

/// Result of one scan.
enum Progress {
    /// The message ends before this offset.
    End(usize),
    /// The scan has passed all bytes before this offset, which may lie after the end of the buffer.
    More(usize),
}

impl Splitter {
    /// Makes a splitter for requests. A frame has at most [`CLIENT_FRAME_BYTES_MAX`] bytes in SAMIRA/2, and
    /// [`REQUEST_BYTES_MAX`] in all other codecs.
    #[must_use]
    pub const fn new(codec: Codec) -> Self {
        let bytes_max = match codec {
            Codec::Json | Codec::Samira1 | Codec::Json2 => REQUEST_BYTES_MAX,
            Codec::Samira2 => CLIENT_FRAME_BYTES_MAX,
        };
        Self::with_bytes_max(codec, bytes_max)
    }

    /// Makes a splitter for frames of a v2 node. A frame has at most [`NODE_FRAME_BYTES_MAX`] bytes in SAMIRA/2, and
    /// [`NODE_FRAME_JSON_BYTES_MAX`] in JSON/2.
    #[must_use]
    pub const fn of_node(codec: Codec) -> Self {
        let bytes_max = match codec {
            Codec::Json | Codec::Samira1 | Codec::Json2 => NODE_FRAME_JSON_BYTES_MAX,
            Codec::Samira2 => NODE_FRAME_BYTES_MAX,
        };
        Self::with_bytes_max(codec, bytes_max)
    }

    /// Makes a splitter for frames of at most `bytes_max` bytes. JSON counts from bracket to bracket, SAMIRA/2 includes
    /// the length.
    #[must_use]
    pub const fn with_bytes_max(codec: Codec, bytes_max: usize) -> Self {
        Self { codec, scan: Scan::new(codec), scanned: 0, bytes_max }
    }

    /// Scans the bytes that are new since the last call. Returns the length of the first frame, or `None` if the frame
    /// has not ended yet. Spacing or a length before the message belongs to the frame.
    ///
    /// `buffer` must start where it started at the last call. Only after `Some(n)` the caller removes exactly `n` bytes
    /// from its front.
    ///
    /// # Errors
    /// Fails if no message starts like this, or if it breaks a bound. The offset counts from the start of `buffer`; for
    /// an announced length beyond the bound it may lie after the end. The rest of the stream cannot be read, so the
    /// caller closes it.
    pub fn push(&mut self, buffer: &[u8]) -> Result<Option<usize>, DecodeError> {
        // Bytes after the bound are not needed.
        let visible = &buffer[..buffer.len().min(self.bytes_max)];
        let progress = match &mut self.scan {
            Scan::Json(scan) => scan.run(buffer, self.scanned, self.bytes_max)?,
            Scan::Samira1(scan) => scan.run(visible, self.scanned, self.bytes_max)?,
            Scan::Samira2(scan) => scan.run(visible, self.scanned, self.bytes_max)?,
        };
        Ok(match progress {
            Progress::End(end) => {
                self.reset();
                Some(end)
            }
            Progress::More(scanned) => {
                self.scanned = scanned;
                None
            }
        })
    }

    /// Whether all bytes since the last message are spacing, like the line feed after a JSON message. The caller may
    /// then remove all bytes it has pushed, and must call [`Splitter::reset`].
    #[must_use]
    pub const fn is_idle(&self) -> bool {
        match &self.scan {
            Scan::Json(scan) => scan.is_idle(),
            Scan::Samira1(scan) => scan.is_idle(),
            Scan::Samira2(_) => self.scanned == 0,
        }
    }

    /// Starts again with an empty buffer.
    pub fn reset(&mut self) {
        *self = Self::with_bytes_max(self.codec, self.bytes_max);
    }

    /// Codec of the stream.
    #[must_use]
    pub const fn codec(&self) -> Codec {
        self.codec
    }
}

const fn too_long(max: usize) -> DecodeErrorKind {
    DecodeErrorKind::LimitExceeded { what: "message size", max }
}

#[cfg(all(test, feature = "std"))]
mod tests;
