//! An ntfy server that often fails, so that pushes wait while the rooms change. The members of rooms subscribe to it.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};

use anyhow::Result;
use fastrand::Rng;
use serde_json::json;
use sim_os::Machine;

use crate::plan::pick;
use crate::run_outcome::count;
use crate::servers;

/// Starts the server, and turns push on.
pub(crate) fn set_up(mut rng: Rng) -> Result<()> {
    let machine = Machine::new("ntfy");
    let address = (machine.address(), 80);
    machine.start(move || {
        for socket in TcpListener::bind(address).expect("the machine is new").incoming().flatten() {
            let status = pick(&mut rng, &[200, 200, 429, 503]);
            std::thread::spawn(move || -> io::Result<()> {
                read_request(&socket)?;
                count("pushes received", 1);
                (&socket).write_all(format!("HTTP/1.0 {status} -\r\nContent-Length: 0\r\n\r\n").as_bytes())
            });
        }
    });
    let ntfy = json!({ "url": format!("http://{}", address.0), "with_text": false, "is_suspended": false });
    servers::all()[0].ask(json!({ "command": "push", "change": { "ntfy": [ntfy, null] } })).map(drop)
}

/// Reads a notification, which is a JSON object, or the `PUT` without a body that stops a siren.
fn read_request(socket: &TcpStream) -> io::Result<()> {
    let mut reader = BufReader::new(socket);
    if reader.fill_buf()?.starts_with(b"PU") {
        let mut line = String::new();
        while reader.read_line(&mut line)? > "\r\n".len() {
            line.clear();
        }
    } else {
        reader.skip_until(b'}')?;
    }
    Ok(())
}
