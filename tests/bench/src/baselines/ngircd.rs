//! Baseline: one ngIRCd server without flood penalties. A room is a channel, and nothing is stored.

use std::fs;
use std::io::Write;
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::Command;

use anyhow::Result;
use rustix::process::{getgid, getuid};

use super::{Servers, find_program, free_addresses, read_until};
use crate::fan_out::{self, FanOut, Load, Members};

/// Path of the server's program, if it is installed.
pub(crate) fn program() -> Result<PathBuf> {
    find_program("ngircd", &["/usr/sbin"])
}

/// Starts a server, and runs a load on a channel.
pub(crate) fn measure(connected: usize, load: Load) -> Result<FanOut> {
    let (mut servers, [address]) = (Servers::new()?, free_addresses()?);
    let (port, user, group) = (address.port(), getuid().as_raw(), getgid().as_raw());
    let settings = format!(
        "[Global]\nName = irc.bench.test\nInfo = bench\nMotdPhrase = bench\nListen = 127.0.0.1\nPorts = {port}\n\
         ServerUID = {user}\nServerGID = {group}\n\
         [Limits]\nMaxConnections = 0\nMaxConnectionsIP = 0\nMaxPenaltyTime = 0\nPingTimeout = 3600\n\
         [Options]\nDNS = no\nIdent = no\nPAM = no\n"
    );
    let path = servers.dir().join("ngircd.conf");
    fs::write(&path, settings)?;
    servers.start(Command::new(program()?).args(["--nodaemon", "--config"]).arg(path))?;
    servers.wait_for("ngIRCd", || Ok(TcpStream::connect(address)?))?;
    let join = |number| {
        let mut stream = TcpStream::connect(address)?;
        stream.write_all(format!("NICK m{number}\r\nUSER m 0 * :m\r\nJOIN #busy\r\n").as_bytes())?;
        // RPL_ENDOFNAMES ends the reply to JOIN.
        read_until(&mut stream, " 366 ")?;
        Ok(stream)
    };
    let receivers = (1..connected).map(join).collect::<Result<_>>()?;
    // IRC does not return a message to its sender.
    let sender = join(0)?;
    let post = |text: &str, out: &mut Vec<u8>| out.extend(format!("PRIVMSG #busy :{text}\r\n").bytes());
    fan_out::drive(Members { sender, receivers, post, server: servers.pid(), nagle: true }, || servers.meter(), load)
}
