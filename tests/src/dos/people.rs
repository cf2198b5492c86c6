//! Thousands of accounts, written into the databases of a stopped cluster. Signing them up would take minutes, because
//! each password is hashed.

use std::path::Path;

use anyhow::{Context, Result};
use rusqlite::{Connection, params};
use wire::codec::Codec;
use wire::names::{Keys, search_key};

use crate::cluster::Cluster;
use crate::v2_client::Client;

/// Name of the account from which the others copy their password.
pub const MODEL: &str = "model";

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
        id += 1;
    }
    drop(insert);
    transaction.execute("UPDATE progress SET next_user = ?1", [id])?;
    transaction.commit()
}
