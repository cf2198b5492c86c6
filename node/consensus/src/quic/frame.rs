//! Frames on a stream between nodes: a `u32` length, big-endian, and that many bytes of versioned postcard.

use std::io;

use quinn::{RecvStream, SendStream};
use serde::Serialize;
use serde::de::DeserializeOwned;
use wire::replication::{decode, encode_into};

/// Encodes `value` as one frame, so that it leaves in one write.
pub fn encode_frame<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    let mut frame = encode_into(value, vec![0; 4]);
    let length = u32::try_from(frame.len() - 4).expect("frames are bounded far below 4 GiB");
    frame[..4].copy_from_slice(&length.to_be_bytes());
    frame
}

/// Writes one frame made by [`encode_frame`].
///
/// # Errors
/// The stream or its connection has ended.
pub async fn write_frame(stream: &mut SendStream, frame: &[u8]) -> io::Result<()> {
    stream.write_all(frame).await.map_err(io::Error::other)
}

/// Reads one frame and decodes its message. `None` when the stream ended before it.
///
/// # Errors
/// As for [`read_frame`], or the message is not as expected.
pub async fn read_message<T: DeserializeOwned>(stream: &mut RecvStream, bytes_max: usize) -> io::Result<Option<T>> {
    let mut buffer = Vec::new();
    let frame = read_frame(stream, &mut buffer, bytes_max).await?;
    frame.map(|frame| decode(frame).map_err(io::Error::other)).transpose()
}

/// Reads a message that has to come.
///
/// # Errors
/// As for [`read_message`], or the stream ended before the message.
pub async fn expect_message<T: DeserializeOwned>(stream: &mut RecvStream, bytes_max: usize) -> io::Result<T> {
    Ok(read_message(stream, bytes_max).await?.ok_or(io::ErrorKind::UnexpectedEof)?)
}

/// Reads the content of one frame into `buffer`. `None` when the stream ended between frames.
///
/// # Errors
/// The stream or its connection ended inside a frame, or the frame is longer than `bytes_max`.
pub async fn read_frame<'a>(
    stream: &mut RecvStream,
    buffer: &'a mut Vec<u8>,
    bytes_max: usize,
) -> io::Result<Option<&'a [u8]>> {
    let mut length = [0; 4];
    match stream.read_exact(&mut length).await {
        Ok(()) => {}
        Err(quinn::ReadExactError::FinishedEarly(0)) => return Ok(None),
        Err(error) => return Err(io::Error::other(error)),
    }
    let length = u32::from_be_bytes(length) as usize;
    if length > bytes_max {
        let reason = format!("a frame of {length} bytes was announced, the limit is {bytes_max}");
        return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
    }
    buffer.clear();
    buffer.resize(length, 0);
    stream.read_exact(buffer).await.map_err(io::Error::other)?;
    Ok(Some(buffer))
}
