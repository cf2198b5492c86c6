//! Thousands of accounts, written into the databases of a stopped cluster. Signing them up would take minutes, because
//! each password is hashed.

use std::io::{Read, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use rusqlite::{Connection, params};
use sha2::{Digest, Sha256};
use wire::codec::Codec;
use wire::limits::TOKEN_BYTES;
use wire::names::{Keys, search_key};
use wire::v2::Request;
use wire::v2::item::Token;
use wire::v2::request::Resume;

use crate::cluster::Cluster;
use crate::rooms;
use crate::v2_client::Client;

/// Name of the account from which the others copy their password.
pub const MODEL: &str = "model";

/// Number of added accounts that have a device, see [`Login`].
pub const DEVICES_MAX: usize = 5_000;

/// Device of an added account, with its current token. It logs in without the cost of a password check.
#[derive(Debug)]
pub struct Login {
    device: u32,
    token: Token,
}

impl Login {
    /// The device of the account with this number, which must be below [`DEVICES_MAX`], as [`add`] has written it.
    pub fn of(number: usize) -> Self {
        let device = u32::try_from(1_000_000 + number).expect("few accounts have a device");
        let mut token = Token([0; TOKEN_BYTES]);
        token.0[..4].copy_from_slice(&device.to_be_bytes());
        Self { device, token }
    }

    /// Connects as a client with rooms and resumes the session. Returns the client and the id of its user. Ids are
    /// consecutive, in the order of the accounts' numbers.
    ///
    /// # Errors
    /// When the connection fails, or the node refuses or has no quorum.
    pub fn resume(&mut self, from: Ipv4Addr, to: SocketAddr) -> Result<(Client, u64)> {
        let mut client = rooms::greet(from, to)?;
        let user = self.resume_on(&mut client)?;
        Ok((client, user))
    }

    /// Like [`Login::resume`], on a connection that has exchanged its greeting. Returns the id of the user.
    ///
    /// # Errors
    /// As for [`Login::resume`].
    pub fn resume_on(&mut self, client: &mut Client<impl Read + Write>) -> Result<u64> {
        let resume = Resume { device: self.device.into(), token: Some(self.token), ..Resume::default() };
        let session = client.authenticate(Request::Resume(resume))?.map_err(|code| anyhow!("refused: {code:?}"))?;
        self.token = session.token.unwrap_or(self.token);
        ensure!(!session.stale, "the node has no quorum");
        client.continue_after(session.last_seq);
        Ok(session.user)
    }
}

/// Name of an added account. Its last four letters are spread over the alphabet.
pub fn name(number: usize) -> String {
    // The step has no factor in common with 26^4, so no name occurs twice.
    let mut rest = number * 100_003 % 26_usize.pow(4);
    let mut name = String::from("pupil-");
    for _ in 0..4 {
        name.push(char::from(b'a' + u8::try_from(rest % 26).expect("a remainder of 26")));
        rest /= 26;
    }
    name
}

/// Adds `count` accounts to the database of every node, and starts the cluster again.
///
/// # Errors
/// When the model account cannot be made, or a database has other tables.
///
/// # Panics
/// When the cluster does not stop or start.
pub fn add(cluster: &Cluster, count: usize) -> Result<()> {
    Client::connect(cluster.nodes[0].address(), Codec::Samira2)?.sign_up(MODEL)?;
    cluster.finish();
    for node in &cluster.nodes {
        let path = node.dir.join("state.db");
        write(&path, count).with_context(|| format!("writing people into {}", path.display()))?;
    }
    cluster.restart(&(0..cluster.nodes.len()).collect::<Vec<_>>());
    Ok(())
}

fn write(path: &Path, count: usize) -> rusqlite::Result<()> {
    let mut database = Connection::open(path)?;
    let transaction = database.transaction()?;
    let mut id: i64 = transaction.query_row("SELECT next_user FROM progress", [], |row| row.get(0))?;
    // No index has the plain name, and a search for each account would take minutes.
    let model: i64 = transaction.query_row("SELECT id FROM users WHERE name = ?1", [MODEL], |row| row.get(0))?;
    let mut insert = transaction.prepare(
        "INSERT INTO users (id, name, nickname, password_hash, view_limit, created_ms, fold, skeleton, search, nickname_search)
         SELECT ?1, ?2, ?3, password_hash, view_limit, created_ms, ?4, ?5, ?6, ?7 FROM users WHERE id = ?8",
    )?;
    for number in 0..count {
        let (name, nickname) = (name(number), format!("Pupil {number}"));
        let (keys, nickname_search) = (Keys::of(&name), search_key(&nickname));
        insert.execute(params![id, name, nickname, keys.fold, keys.skeleton, keys.search, nickname_search, model])?;
        if number < DEVICES_MAX {
            let Login { device, token } = Login::of(number);
            let add_device = "INSERT INTO devices (id, user, name, created_ms, seen_ms)
                              SELECT ?1, id, '', created_ms, created_ms FROM users WHERE id = ?2";
            transaction.prepare_cached(add_device)?.execute(params![device, id])?;
            let add_token = "INSERT INTO device_tokens (hash, device, role, rank) VALUES (?1, ?2, 0, 0)";
            transaction.prepare_cached(add_token)?.execute(params![Sha256::digest(token.0).to_vec(), device])?;
        }
        id += 1;
    }
    drop(insert);
    transaction.execute("UPDATE progress SET next_user = ?1", [id])?;
    transaction.commit()
}
