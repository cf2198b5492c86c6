//! A user who sends, cancels and deletes attachments with the client library.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{LazyLock, Mutex};
use std::thread::{self, sleep};

use anyhow::{Context, Result, ensure};
use client_core::command::{Command, Event};
use client_core::model::{
    Attachment, Blob, LinkState, Model, Outgoing, Playback, References, Target, Write, WriteState,
};
use client_native::net::driver::{Driver, Settings};
use client_native::net::files::Outbox;
use data_encoding::HEXLOWER;
use fastrand::Rng;
use sha2::{Digest as _, Sha256};
use sim_os::Machine;
use wire::v2::Code;

use super::{MARKER, READER, SENDER};
use crate::plan::pick;
use crate::run_outcome::{count, fail, lock, require};
use crate::time::{POLL_INTERVAL, ms};
use crate::users::workload::password_of;
use crate::users::workload::{is_workload_running, think_time};
use crate::watch;

const PROFILE: &str = "/profile";

/// Sizes around the bounds of chunks and ranges.
const SIZES: [usize; 5] = [40, 4096, 32 << 10, 40_000, 100_000];

/// Refusals that faults explain: full disks, and a logout by a wrong clock.
const REFUSALS: [Code; 5] = [Code::FilesFull, Code::DiskFull, Code::Malformed, Code::Undecided, Code::Revoked];

#[derive(Default)]
struct Sender {
    /// The model of the running process.
    model: Option<Model>,
    /// Captions of the messages that the outbox has had.
    expected: BTreeSet<String>,
    /// Those that were refused, or that the user has tried to cancel.
    cancelled: BTreeSet<String>,
    messages: u64,
}

static STATE: LazyLock<Mutex<Sender>> = LazyLock::new(Mutex::default);

pub(super) fn start(link: &str, mut rng: Rng) {
    let (machine, link) = (Machine::new(SENDER), link.to_owned());
    thread::spawn(move || {
        loop {
            let (link, mut own) = (link.clone(), rng.fork());
            let process = machine.start(move || require(run(&link, &mut own).context("a client can use its profile")));
            sleep(ms(rng.u64(500..8000)));
            if !is_workload_running() {
                return;
            }
            process.wait_slices(rng.u32(1..60), ms(1000));
            machine.cut_power();
            lock(&STATE).model = None;
        }
    });
}

fn run(link: &str, rng: &mut Rng) -> Result<()> {
    let settings = Settings { directory: Some(PROFILE.into()), link: Some(link.parse()?), ..Settings::default() };
    let (driver, mut model) = (Driver::start(settings, || ())?, Model::default());
    let (mut login, mut act_at) = (None, sim_os::now());
    loop {
        match driver.wait_event(POLL_INTERVAL) {
            Some(Event::Model(first)) => model = *first,
            Some(Event::Changed(deltas)) => model.apply_all(&deltas),
            Some(Event::Answer { ticket, .. }) => _ = login.take_if(|login| *login == ticket),
            Some(Event::Broken(why)) => fail(format_args!("a client can use its profile: {why}")),
            Some(Event::Queued { key, .. }) if rng.u8(..6) == 0 => {
                // It is cancelled before its upload, in the middle of it, or too late.
                lock(&STATE).cancelled.extend(attached(&model).filter(|it| it.0.key == key).map(|it| it.1.to_owned()));
                sleep(ms(rng.u64(..30)));
                driver.send(Command::Discard { key })?;
            }
            Some(Event::Queued { .. }) | None => {}
        }
        observe(&model);
        if sim_os::now() < act_at {
            continue;
        }
        act_at = sim_os::now() + think_time(rng) / 2;
        if login.is_none() && (model.account.is_none() || matches!(model.link.state, LinkState::LogInNeeded { .. })) {
            login = driver.send(Command::LogIn { username: SENDER.into(), password: password_of(SENDER) }).ok();
        } else if is_workload_running() && model.account.is_some() {
            act(&driver, &model, rng)?;
        }
    }
}

/// The messages with attachments in an outbox, with their captions.
fn attached(model: &Model) -> impl Iterator<Item = (&Outgoing, &str, &References)> {
    model.outbox.values().filter_map(|outgoing| match &outgoing.write {
        Write::Send { text, references, .. } if !references.files.is_empty() => Some((outgoing, &**text, references)),
        _ => None,
    })
}

fn observe(model: &Model) {
    let mut state = lock(&STATE);
    for (outgoing, caption, references) in attached(model) {
        let is_stored = |blob: &Blob| watch::files().ever_stored.iter().any(|it| HEXLOWER.encode(it) == blob.digest);
        if outgoing.seq != 0 && !references.blobs().all(is_stored) {
            fail(format_args!("an upload delays no text: {caption} has a sequence number before its files are stored"));
        }
        match &outgoing.state {
            WriteState::Refused(refusal) if !REFUSALS.contains(&refusal.code) => {
                fail(format_args!("one outbox item makes one message: {caption} is refused, {refusal:?}"));
            }
            WriteState::Refused(_) => _ = state.cancelled.insert(caption.to_owned()),
            _ => _ = state.expected.insert(caption.to_owned()),
        }
    }
    state.model = Some(model.clone());
}

fn act(driver: &Driver, model: &Model, rng: &mut Rng) -> Result<()> {
    let sent: Vec<(u64, u64)> = watch::files().rows.values().filter_map(|row| row.position).collect();
    let command = match rng.u8(..8) {
        0 | 1 if !sent.is_empty() => {
            let (conversation, number) = pick(rng, &sent);
            Command::delete(conversation, vec![number])
        }
        2 => Command::Send { to: Target::Username(READER.into()), text: "between files".into() },
        _ if attached(model).count() >= 3 => return Ok(()),
        _ => {
            let preview = (rng.u8(..4) == 0).then(|| blob(100, rng)).transpose()?;
            let content = blob(pick(rng, &SIZES), rng)?;
            let playback = preview.is_none().then(|| Playback { duration_ms: 1000, ..Playback::default() });
            let files = vec![Attachment { name: "a.bin".into(), content, preview, playback, ..Attachment::default() }];
            let (to, references) = (Target::Username(READER.into()), References { files, ..References::default() });
            Command::Write(Write::Send { to, text: next_caption().into(), references })
        }
    };
    driver.send(command)?;
    Ok(())
}

fn next_caption() -> String {
    let mut state = lock(&STATE);
    state.messages += 1;
    format!("file {}", state.messages)
}

/// Puts random bytes into the outbox.
fn blob(size: usize, rng: &mut Rng) -> Result<Blob> {
    let mut bytes = vec![0; size];
    rng.fill(&mut bytes);
    bytes[..MARKER.len()].copy_from_slice(MARKER);
    let blob = Outbox::of_profile(Path::new(PROFILE)).add(&bytes[..], drop)?;
    watch::files().contents.insert(Sha256::digest(&bytes).into(), bytes);
    count("files attached", 1);
    Ok(blob)
}

/// Succeeds once the outbox has nothing left to send, and the cluster has every message that it has had.
pub(super) fn is_done() -> Result<()> {
    let state = lock(&STATE);
    let outbox = &state.model.as_ref().context("the client is not running")?.outbox;
    let pending = outbox.values().find(|outgoing| !matches!(outgoing.state, WriteState::Refused(_)));
    ensure!(pending.is_none(), "the outbox still has {pending:?}");
    let lost = state.expected.difference(&state.cancelled).find(|caption| !watch::files().captions.contains(*caption));
    ensure!(lost.is_none(), "{lost:?} was not sent");
    Ok(())
}
