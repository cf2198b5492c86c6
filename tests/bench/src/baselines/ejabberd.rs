//! Baseline: one ejabberd server without shapers. A room is a multi-user chat (XEP-0045) with an archive (XEP-0313) in
//! Mnesia, the package's default database, which does not fsync each message.

use std::fs;
use std::io::Write;
use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result};

use super::{Servers, find_program, free_addresses, read_until};
use crate::fan_out::{self, FanOut, Load, Members};

const ROOM: &str = "busy@conference.localhost";

/// Settings after the listener. Anonymous logins spare the registrations. Only the owner's presence is broadcast,
/// because a thousand joins would otherwise take longer than the measurement.
const SETTINGS: &str = "
loglevel: warning
hosts: [localhost]
auth_method: [anonymous]
anonymous_protocol: sasl_anon
modules:
  mod_mam: {}
  mod_muc:
    max_users: 5000
    max_users_presence: 5000
    default_room_options: {mam: true, max_users: 5000, presence_broadcast: [moderator]}
";

/// Path of the server's control script, if it is installed.
pub(crate) fn program() -> Result<PathBuf> {
    find_program("ejabberdctl", &["/usr/sbin"])
}

/// Starts a server, and runs a load on a room.
pub(crate) fn measure(connected: usize, load: Load) -> Result<FanOut> {
    let (mut servers, [address]) = (Servers::new()?, free_addresses()?);
    let (dir, port) = (servers.dir().to_owned(), address.port());
    let listen = format!("listen: [{{port: {port}, ip: 127.0.0.1, module: ejabberd_c2s}}]");
    fs::write(dir.join("ejabberd.yml"), listen + SETTINGS)?;
    // The script would change to the user of the system's own server, and start Erlang's port mapper.
    let script = fs::read_to_string(program()?)?;
    let libraries =
        script.lines().find_map(|line| line.strip_prefix("ERL_LIBS=")).context("no ERL_LIBS in ejabberdctl")?;
    let mut command = Command::new(find_program("erl", &[])?);
    command.args(["-noinput", "-mnesia", "dir", "\"mnesia\"", "-s", "ejabberd"]);
    command.env("ERL_LIBS", libraries.trim_matches(['\'', '"'])).env("ERL_CRASH_DUMP_BYTES", "0").env("HOME", &dir);
    command.env("EJABBERD_CONFIG_PATH", dir.join("ejabberd.yml")).env("EJABBERD_LOG_PATH", dir.join("ejabberd.log"));
    servers.start(&mut command)?;
    let mut sender = servers.wait_for("ejabberd", || join(address, 0))?;
    let post = |text: &str, out: &mut Vec<u8>| {
        out.extend(format!("<message type='groupchat' to='{ROOM}'><body>{text}</body></message>").bytes());
    };
    let mut first = Vec::new();
    post("hello", &mut first);
    sender.write_all(&first)?;
    read_until(&mut sender, "<stanza-id").context("the room has no archive")?;
    let mut receivers = (1..connected).map(|number| join(address, number)).collect::<Result<Vec<_>>>()?;
    receivers.push(sender.try_clone()?);
    fan_out::drive(Members { sender, receivers, post, server: servers.pid(), nagle: false }, || servers.meter(), load)
}

/// Logs in and enters the room.
fn join(address: SocketAddr, number: usize) -> Result<TcpStream> {
    let open = "<stream:stream to='localhost' version='1.0' xmlns='jabber:client' \
                xmlns:stream='http://etherx.jabber.org/streams'>";
    let enter = format!("<presence to='{ROOM}/m{number}'><x xmlns='http://jabber.org/protocol/muc'/></presence>");
    let mut stream = TcpStream::connect(address)?;
    for (request, reply) in [
        (open, "</stream:features>"),
        ("<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='ANONYMOUS'/>", "<success"),
        (open, "</stream:features>"),
        ("<iq type='set' id='bind'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/></iq>", "</iq>"),
        // The subject is the last that a new occupant receives.
        (&enter, "<subject"),
    ] {
        stream.write_all(request.as_bytes())?;
        read_until(&mut stream, reply)?;
    }
    Ok(stream)
}
