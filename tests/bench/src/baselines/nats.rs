//! Baseline: one NATS server with WebSockets over TLS. A room is a subject, and nothing is stored.

use std::fs;
use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::Command;

use anyhow::Result;
use harness::http::{Tls, WebSocket, dial, tls};

use super::{Servers, find_program, free_addresses, skip_until};

const SUBJECT: &str = "busy";

/// Path of the server's program, if it is installed.
pub(crate) fn program() -> Result<PathBuf> {
    find_program("nats-server", &["/usr/sbin"])
}

pub(crate) struct Nats {
    servers: Servers,
    /// Where it accepts WebSockets.
    address: SocketAddr,
}

impl Nats {
    pub(crate) fn start() -> Result<Self> {
        let mut servers = Servers::new()?;
        let [unused, address] = free_addresses()?;
        let identity = rcgen::generate_simple_self_signed(["nats.test".to_owned()])?;
        fs::write(servers.dir().join("certificate.pem"), identity.cert.pem())?;
        fs::write(servers.dir().join("key.pem"), identity.signing_key.serialize_pem())?;
        let settings = format!(
            "listen: \"{unused}\"\nping_interval: \"1h\"\n\
             websocket {{ listen: \"{address}\", tls {{ cert_file: certificate.pem, key_file: key.pem }} }}\n"
        );
        fs::write(servers.dir().join("nats.conf"), settings)?;
        servers.start(Command::new(program()?).args(["--config", "nats.conf"]))?;
        servers.wait_for("NATS", || Ok(TcpStream::connect(address)?))?;
        Ok(Self { servers, address })
    }

    pub(crate) fn pid(&self) -> u32 {
        self.servers.pid()
    }

    pub(crate) fn connect(&self) -> Result<WebSocket<Tls>> {
        let stream = tls(dial(Ipv4Addr::LOCALHOST, self.address)?, "nats.test", &["http/1.1"])?;
        let mut client = WebSocket::open(stream, &[])?;
        client.write_all(b"CONNECT {\"verbose\":false}\r\n")?;
        Ok(client)
    }

    /// Connects a member, and waits until the server has its subscription.
    pub(crate) fn subscribe(&self) -> Result<WebSocket<Tls>> {
        let mut client = self.connect()?;
        client.write_all(format!("SUB {SUBJECT} 1\r\nPING\r\n").as_bytes())?;
        skip_until(&mut client, "PONG")?;
        Ok(client)
    }
}

pub(crate) fn publish(client: &mut impl Write, text: &str) -> Result<()> {
    Ok(client.write_all(format!("PUB {SUBJECT} {}\r\n{text}\r\n", text.len()).as_bytes())?)
}
