//! The transfer of attachments, step by step and without the client library (docs/wire.md, section 27).

use std::io::Write as _;
use std::net::{Ipv4Addr, SocketAddr, TcpStream};

use anyhow::{Result, anyhow, bail, ensure};
use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};
use wire::v2::file::{Attachment, Blob};
use wire::v2::request::{Fetch, Send};
use wire::v2::{Code, Reply, Request};

use crate::http::{Response, dial, request};
use crate::v2_client::Client;

/// The fields of a `transfer` reply that tests use.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs)]
pub struct Transfer {
    pub file: u64,
    pub offset: u64,
    pub stored: bool,
    pub url: String,
}

/// A file to upload.
pub struct Upload {
    /// Its content.
    pub bytes: Vec<u8>,
    /// Its key, which is also the seed of its content.
    pub key: u64,
    digest: String,
}

impl Upload {
    /// A file of `size` random bytes.
    pub fn random(key: u64, size: usize) -> Upload {
        let mut bytes = vec![0; size];
        fastrand::Rng::with_seed(key).fill(&mut bytes);
        Upload { digest: HEXLOWER.encode(&Sha256::digest(&bytes)), bytes, key }
    }

    /// Its key, size and digest.
    pub fn blob(&self) -> Blob<'_> {
        Blob { file: 0, key: self.key, size: self.bytes.len() as u64, digest: &self.digest }
    }

    /// Sends the request `upload`, and returns the reply or the code of the refusal.
    ///
    /// # Errors
    /// When the connection fails.
    pub fn ask(&self, client: &mut Client) -> Result<Result<Transfer, Code>> {
        transfer(client, Request::Upload(self.blob()))
    }

    /// Uploads the rest of the file to the node of `client`, sends it to the user `to`, and returns its id and the
    /// conversation and number of its message.
    ///
    /// # Errors
    /// When a step is refused, or a connection fails.
    pub fn send(
        &self,
        client: &mut Client,
        node: SocketAddr,
        to: &str,
        name: &str,
        media_type: &str,
    ) -> Result<[u64; 3]> {
        let file = loop {
            let Transfer { file, offset, stored, url } = self.ask(client)?.map_err(|code| anyhow!("{code:?}"))?;
            if stored {
                break file;
            }
            let status = put(node, &url, offset, &self.bytes[offset as usize..])?.status;
            ensure!(status == 204, "the upload got status {status}");
        };
        let files = vec![Attachment { name, media_type, content: self.blob(), ..Attachment::default() }];
        let send = Send { username: to, files, seq: client.take_seq(), ..Send::default() };
        client.ask(Request::Send(send), |reply| match reply {
            Reply::Sent(sent) => Ok([file, sent.conversation, sent.number]),
            other => bail!("the file was not sent: {other:?}"),
        })
    }
}

/// The URLs for ten transfers of one account that never end: five downloads and five uploads.
pub struct Stalled {
    download: String,
    uploads: Vec<String>,
}

impl Stalled {
    /// Bytes of each file. A download of that size does not fit into the kernel's buffers.
    const BYTES: usize = 6 << 20;

    /// Sends a file of the user `name` to that user, and begins the uploads.
    ///
    /// # Errors
    /// When a step is refused, or a connection fails.
    pub fn prepare(client: &mut Client, node: SocketAddr, name: &str) -> Result<Stalled> {
        let mut upload = Upload::random(1, Stalled::BYTES);
        let [file, ..] = upload.send(client, node, name, "a.bin", "")?;
        let url = |transfer: Result<Transfer, Code>| transfer.map(|it| it.url).map_err(|code| anyhow!("{code:?}"));
        let download = url(fetch(client, file)?)?;
        let begin = |key| {
            upload.key = key;
            url(upload.ask(client)?)
        };
        Ok(Stalled { download, uploads: (2..7).map(begin).collect::<Result<_>>()? })
    }

    /// Begins the transfers. Each upload stops in the middle of its second chunk.
    ///
    /// # Errors
    /// When a connection fails.
    pub fn open(&self, node: SocketAddr) -> Result<Vec<TcpStream>> {
        let pair =
            |url: &String| [put_head(url, 0, Stalled::BYTES) + &"x".repeat(60_000), request(&self.download, &[])];
        let send = |bytes: String| {
            let mut socket = dial(Ipv4Addr::LOCALHOST, node)?;
            socket.write_all(bytes.as_bytes())?;
            Ok(socket)
        };
        self.uploads.iter().flat_map(pair).map(send).collect()
    }
}

/// Sends the request `fetch`, and returns the reply or the code of the refusal.
///
/// # Errors
/// When the connection fails.
pub fn fetch(client: &mut Client, file: u64) -> Result<Result<Transfer, Code>> {
    transfer(client, Request::Fetch(Fetch { file }))
}

fn transfer(client: &mut Client, request: Request<'_>) -> Result<Result<Transfer, Code>> {
    client.ask(request, |reply| match reply {
        Reply::Transfer(it) => {
            Ok(Ok(Transfer { file: it.file, offset: it.offset, stored: it.stored, url: it.url.into() }))
        }
        Reply::Error(error) => Ok(Err(error.code)),
        other => bail!("a transfer was expected: {other:?}"),
    })
}

/// The head of a PUT request with a body of `length` bytes.
fn put_head(url: &str, offset: u64, length: usize) -> String {
    request(&format!("{url}&offset={offset}"), &[&format!("Content-Length: {length}")]).replacen("GET", "PUT", 1)
}

/// Uploads `bytes`, which are at `offset` in their file.
///
/// # Errors
/// When the connection fails.
pub fn put(node: SocketAddr, url: &str, offset: u64, bytes: &[u8]) -> Result<Response> {
    let mut socket = dial(Ipv4Addr::LOCALHOST, node)?;
    socket.write_all(put_head(url, offset, bytes.len()).as_bytes())?;
    // A node that refuses the request does not read all of it.
    let _ = socket.write_all(bytes);
    Response::to_sent(&mut socket)
}

/// Downloads from `url`, with these header lines.
///
/// # Errors
/// When the connection fails.
pub fn get(node: SocketAddr, url: &str, headers: &[&str]) -> Result<Response> {
    Response::to(&request(url, headers), &mut dial(Ipv4Addr::LOCALHOST, node)?)
}
