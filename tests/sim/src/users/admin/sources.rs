//! The writes that follow a login at a directory or provider. The simulation has neither, so this client proposes them
//! through the admin socket, as a node would after asking the source.

use std::net::SocketAddr;
use std::thread;

use anyhow::{Context, Result};
use chat_state::credential::StoredCredential;
use chat_state::features::accounts::password_digest;
use chat_state::features::guesses::Familiarity;
use chat_state::features::sign_in::Proof;
use chat_state::features::{
    AcceptAttempt, AddDevice, ClaimReservation, CountAttempt, FollowSource, ProviderSignIn, ReserveForDirectory,
    SignIn, Signup,
};
use chat_state::op::{EncodedOp, Op};
use chat_state::sign_in::{SourceNames, Target};
use fastrand::Rng;
use serde_json::json;
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;

use crate::checks::sign_in::BUDGET;
use crate::plan::pick;
use crate::servers;
use crate::watch;

const NETWORKS: [&str; 3] = ["192.0.2.1", "192.0.2.2", "2001:db8::/64"];

pub(super) fn visit(_: SocketAddr, rng: &mut Rng) -> Result<()> {
    match rng.u8(..6) {
        0..3 => guess(rng),
        3 => claim_imported_account(rng),
        4 => log_in_at_provider(rng),
        _ => {
            let resume = json!({ "command": "manage", "action": "administer", "act": AdminAct::ResumeLogins.number() });
            pick(rng, &servers::all()).ask(resume).map(drop)
        }
    }
}

/// Tries the password of one of two people at several nodes at once. Sometimes the owner logs in afterwards.
fn guess(rng: &mut Rng) -> Result<()> {
    let number = rng.u8(..2);
    let person = StoredCredential::directory(&[number]);
    let name = format!("{} {number}", pick(rng, &["uid", "address"]));
    let target = Target::new(&name, Some(person.as_deref()));
    thread::scope(|scope| {
        for _ in 0..3 {
            let attempt = CountAttempt {
                target,
                network: pick(rng, &NETWORKS),
                familiarity: pick(rng, &[Familiarity::Unknown, Familiarity::Network, Familiarity::Device]),
                budget: BUDGET,
            };
            let mut rng = rng.fork();
            scope.spawn(move || propose(Auth::Operator, &attempt, &mut rng));
        }
    });
    if rng.u8(..3) == 0 {
        propose(Auth::Operator, &AcceptAttempt { target, network: pick(rng, &NETWORKS) }, rng)?;
    }
    Ok(())
}

/// Reserves an account without a password. Two people who both have its key then try to claim it.
fn claim_imported_account(rng: &mut Rng) -> Result<()> {
    let name = &format!("imported{}", rng.u32(..));
    pick(rng, &servers::all()).ask(json!({ "command": "manage", "action": "add-account", "account": name }))?;
    propose(Auth::Operator, &ReserveForDirectory { user: id_of(name)?, key: name }, rng)?;
    for _ in 0..2 {
        let person = StoredCredential::directory(&rng.u64(..).to_le_bytes());
        propose(Auth::Operator, &ClaimReservation { key: name, identity: person.as_deref() }, rng)?;
    }
    Ok(())
}

/// Creates an account for a person at the provider, and logs in without the time of their login there.
fn log_in_at_provider(rng: &mut Rng) -> Result<()> {
    let name = &format!("external{}", rng.u32(..));
    let person = StoredCredential::provider(name.as_bytes());
    let identity = person.as_deref();
    // The second write stands for a login through another node at the same time.
    for _ in 0..2 {
        Signup::with_keys_in(name, name, identity, |signup| {
            let follow = FollowSource {
                identity,
                names: SourceNames { login: name.clone(), username: name.clone(), nickname: name.clone() },
                username_keys: signup.keys,
                nickname_search: signup.nickname_search,
                signup: Some(signup),
            };
            propose(Auth::Operator, &follow, rng)
        })?;
    }

    let new = AddDevice { device: rng.u64(1..1 << 53), name: "browser", token_hash: None };
    let login = ProviderSignIn { sign_in: SignIn { former: 0, new, proof: Proof::None }, authenticated_ms: None };
    propose(Auth::Password { user: id_of(name)?, digest: password_digest(&person) }, &login, rng)
}

fn id_of(name: &str) -> Result<u64> {
    let accounts = &watch::administration().accounts;
    accounts.iter().find(|(_, account)| account.name == name).map(|(&id, _)| id).context("the account is not applied")
}

/// Proposes a write through any node. A refusal is no error.
pub(super) fn propose(auth: Auth, op: &impl Op, rng: &mut Rng) -> Result<()> {
    let command = wire::replication::encode(&EncodedOp::new(op).command(auth));
    pick(rng, &servers::all()).ask(json!({ "command": "manage", "action": "simulate", "encoded": command })).map(drop)
}
