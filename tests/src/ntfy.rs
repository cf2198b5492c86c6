//! A stand-in for an ntfy server, which reports the notifications that the nodes publish.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use wire::v2::Request;
use wire::v2::request::SetPush;

use crate::cluster::Node;
use crate::v2_client::Client;
use crate::{expect_reply, now};

/// A notification, with the keys that ntfy uses both for publishers and for subscribers.
#[derive(Debug, Deserialize)]
pub struct Notification {
    /// The topic, which belongs to one device.
    pub topic: String,
    /// Priority from 1 to 5.
    pub priority: u8,
    /// URL that a tap opens.
    pub click: String,
    /// When it has arrived.
    #[serde(skip, default = "now")]
    pub arrived: Instant,
}

impl Notification {
    /// Whether it has the priority of a loud alarm.
    pub fn rings(&self) -> bool {
        self.priority == 5
    }

    /// Whether it is about this conversation.
    pub fn is_about(&self, conversation: u64) -> bool {
        self.click.ends_with(&format!("?c={conversation}"))
    }
}

/// Starts the stand-in, and lets the cluster of `node` publish to it.
pub fn start(node: &Node) -> Result<Receiver<Notification>> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let address = listener.local_addr()?;
    let (published, notifications) = mpsc::channel();
    thread::spawn(move || {
        for socket in listener.incoming().flatten() {
            let published = published.clone();
            thread::spawn(move || serve(&socket, &published));
        }
    });
    configure(node, address)?;
    Ok(notifications)
}

/// Lets the cluster of `node` publish to the ntfy server at this address.
pub fn configure(node: &Node, address: SocketAddr) -> Result<()> {
    let output = node.cli(&["push", "ntfy", &format!("http://{address}")]);
    ensure!(output.status.success(), "{output:?}");
    Ok(())
}

/// Subscribes a client's device, and returns its topic.
pub fn subscribe(client: &mut Client) -> Result<String> {
    let subscribe = Request::SetPush(SetPush { ntfy: true, ..SetPush::default() });
    let url = client.ask(subscribe, expect_reply!(Push(push) => push.topic.to_owned()))?;
    Ok(url.rsplit_once('/').context("the device has no topic")?.1.to_owned())
}

fn serve(mut socket: &TcpStream, published: &Sender<Notification>) -> Result<()> {
    let mut reader = BufReader::new(socket);
    let mut body = Vec::new();
    while let Some(line) = reader.by_ref().lines().next().transpose()? {
        if let Some(length) = line.strip_prefix("content-length: ") {
            body.resize(length.parse()?, 0);
        } else if line.is_empty() {
            reader.read_exact(&mut body)?;
            socket.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")?;
            // The request that stops a siren has no body.
            if !body.is_empty() {
                published.send(serde_json::from_slice(&body)?)?;
            }
            body.clear();
        }
    }
    Ok(())
}
