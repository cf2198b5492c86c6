//! Imports, each with a room and a direct conversation whose messages are decades old.
//!
//! The first one precedes the faults, and creates the account of two devices. The second one is sent during the faults,
//! in small batches to any node, some of them twice. In half of the runs it is a later export of the first one's source,
//! whose messages must still be stored only once. After it, operators offer late files for the messages of the first one.

use std::sync::Mutex;

use anyhow::{Result, ensure};
use chat_state::credential::StoredCredential;
use chat_state::features::Signup;
use chat_state::features::admin::invitations::code_digest;
use chat_state::features::import::Member;
use chat_state::features::import::incremental::Post;
use chat_state::features::import::late::{LateFiles, text_digest};
use chat_state::features::import::{Import, Item};
use chat_state::features::rooms::settings::Settings;
use chat_state::file::{Attachment, Blob};
use chat_state::message::Message;
use chat_state::state::NameKeys;
use contract::client::password;
use data_encoding::{BASE64, HEXLOWER};
use fastrand::Rng;
use wire::limits::VIEW_LIMIT_DEFAULT;
use wire::names::Keys;
use wire::v2::room::Role;

use super::accounts;
use crate::run_outcome::{count, lock};
use crate::servers::Server;
use crate::users::workload::PEOPLE;
use crate::users::workload::password_of;
use crate::watch::{self, messages};

/// Name of the imported rooms.
pub(super) const ROOM: &str = "archive";

/// Years of the imported messages. A run is in 2030. One message is out of order, and shields those behind it.
const YEARS: [u64; 6] = [1975, 1976, 1995, 1977, 1985, 2000];

/// Retention periods that expire more and more of [`YEARS`], but no new message, even if a clock is ten years ahead.
pub(super) const PERIODS_DAYS: [u64; 4] = [0, 50 * 365, 32 * 365, 25 * 365];

const YEAR_MS: u64 = 365 * 24 * 60 * 60 * 1000;

/// Numbers of the two conversations of an import.
const CONVERSATIONS: [u64; 2] = [1, 2];

/// The second import, and the number of its items that were acknowledged.
static UNDER_WAY: Mutex<Option<(Source, usize)>> = Mutex::new(None);

/// The first import.
static FIRST: Mutex<Option<Source>> = Mutex::new(None);

/// The content of an imported file. The direct conversation is between the first two people.
#[derive(Clone)]
struct Source {
    /// User names and password hashes.
    people: Vec<(String, String)>,
    /// Texts of each of [`CONVERSATIONS`].
    texts: [Vec<String>; 2],
}

/// Imports the account of two devices, and the first accounts of this workload.
pub(super) fn first(server: &Server) -> Result<()> {
    let device = (PEOPLE[0].to_owned(), password_of(PEOPLE[0]).wire().to_owned());
    let source = Source::new([device].into_iter().chain((0..5).map(|_| new_person())));
    *lock(&FIRST) = Some(source.clone());
    source.send(server, 0, usize::MAX).map(drop)
}

/// Sends the next batch of the second import, which may overlap the previous one.
pub(super) fn resume(server: &Server, rng: &mut Rng) -> Result<()> {
    let start = || {
        let first = lock(&FIRST).clone().filter(|_| rng.bool());
        (first.map_or_else(|| Source::new([new_person(), new_person()].into_iter()), Source::later), 0)
    };
    let (source, done) = lock(&UNDER_WAY).get_or_insert_with(start).clone();
    if done == usize::MAX {
        return offer_late_files(server, rng);
    }
    let from = done.saturating_sub(rng.usize(..4));
    let until = from + rng.usize(4..20);
    let is_last = source.send(server, from, until)?;
    count("imports finished during faults", usize::from(is_last));
    *lock(&UNDER_WAY) = Some((source, if is_last { usize::MAX } else { until }));
    Ok(())
}

/// Sends the late files of one message in the room of the first import.
///
/// The oracle of files knows only uploads, so a message that may still exist gets an empty list, which revises it all the
/// same. A deleted one is offered a real file, which must leave no trace.
fn offer_late_files(server: &Server, rng: &mut Rng) -> Result<()> {
    let Some(Source { texts: [texts, _], .. }) = lock(&FIRST).clone() else { return Ok(()) };
    let key = rng.usize(..texts.len());
    let text = texts[key].clone();
    let found = watch::rooms().all.iter().find_map(|(&id, room)| {
        let message = room.messages.iter().find(|message| message.text == text && !message.references.forwarded)?;
        Some((id, message.deleted.is_some()))
    });
    let Some((conversation, is_deleted)) = found else { return Ok(()) };

    let former_text = text_digest(&text);
    let mut late =
        LateFiles { conversation, key: key as u64, former_text, text, files: Vec::new(), hashes: Vec::new() };
    if is_deleted {
        late.hashes.push(former_text);
        late.files.push(Attachment {
            name: "late".into(),
            media_type: String::new(),
            content: Blob { file: 0, size: 1 },
            preview: None,
            width: 0,
            height: 0,
            description: String::new(),
            playback: None,
        });
    }
    let items = vec![Item::Begin { people: 0, conversations: 0, items: 2 }, Item::LateFiles(late)];
    send_batch(server, &Import { digest: code_digest(&rng.u64(..).to_string()), position: 0, items })
}

fn send_batch(server: &Server, batch: &Import<'_>) -> Result<()> {
    let batch = BASE64.encode(&postcard::to_vec(batch)?);
    let answer = server.ask(serde_json::json!({ "command": "import", "batch": batch }))?;
    ensure!(answer["refused"].is_null(), "to an import: {answer}");
    Ok(())
}

fn new_person() -> (String, String) {
    let name = accounts::new_name();
    let password = password(&name);
    (name, password)
}

impl Source {
    /// A file with these user names and passwords. The passwords are hashed like tokens, so the first login rehashes them.
    fn new(people: impl Iterator<Item = (String, String)>) -> Source {
        let hash = |password: &str| StoredCredential::Token(HEXLOWER.encode(&code_digest(password))).encode();
        let people = people.map(|(name, password)| (name, hash(&password))).collect();
        let texts = ["a room", PEOPLE[0]].map(|to| YEARS.map(|_| messages().write("import", ["user", to], 0)).to_vec());
        Source { people, texts }
    }

    /// A later export, with one more person, and more messages in the room.
    fn later(mut self) -> Source {
        let Source { people, texts: [texts, _] } = Source::new([new_person()].into_iter());
        self.people.extend(people);
        self.texts[0].extend(texts);
        self
    }

    /// Sends the items `from..until`, and returns whether they include the last one.
    fn send(&self, server: &Server, from: usize, until: usize) -> Result<bool> {
        let keys = Vec::from_iter(self.people.iter().map(|(name, _)| Keys::of(name)));
        let all = self.items(&keys);
        let items = all[from..until.min(all.len())].to_vec();
        let batch = Import { digest: code_digest(&self.people[self.people.len() - 1].0), position: from as u64, items };
        send_batch(server, &batch)?;
        Ok(until >= all.len())
    }

    fn items<'a>(&'a self, keys: &'a [Keys]) -> Vec<Item<'a>> {
        let ([room, direct], people) = (CONVERSATIONS, self.people.len() as u64);
        let key = |name: &str| u64::from_be_bytes(*code_digest(name).first_chunk().expect("it has 32 bytes"));
        let mut items = vec![Item::RoomKey { conversation: room, key: key(&self.people[0].0) }];
        for ((person, (name, _)), Keys { fold, skeleton, search }) in (1..).zip(&self.people).zip(keys) {
            let keys = NameKeys { fold, skeleton, search };
            let names = Signup {
                username: name,
                keys,
                nickname: name,
                nickname_search: search,
                password_hash: StoredCredential::Argon2(""),
            };
            let view_limit = VIEW_LIMIT_DEFAULT;
            items.push(Item::PersonKey { person, key: key(name) });
            items.push(Item::Person { person, names, view_limit, bot: false, created_ms: 0, deleted_ms: None });
        }
        let (public, history, announce, archived) = (true, true, false, false);
        let settings = Settings { name: ROOM, search: ROOM, topic: "", public, history, announce, archived };
        items.push(Item::Room { conversation: room, settings });
        items.push(Item::Direct { conversation: direct, people: [1, 2], created_ms: 0 });
        for (conversation, texts) in CONVERSATIONS.into_iter().zip(&self.texts) {
            for ((key, text), year) in (0..).zip(texts).zip(YEARS.iter().cycle()) {
                let message = Message::new(conversation, 2, (year - 1970) * YEAR_MS, text);
                let (thread, hashes, reactions) = ((key % 3 == 2).then_some(1), Vec::new(), Vec::new());
                items.push(Item::Post(Post { key, thread, message, hashes, reactions }));
            }
        }
        // Most messages are unread, so expiry overtakes the read positions.
        for (conversation, person) in (1..=people).map(|person| (room, person)).chain([(direct, 1)]) {
            let role = if person == 2 { Role::Owner } else { Role::Member };
            items.push(Item::Member(Member {
                conversation,
                person,
                role,
                floor: 0,
                read: 1,
                delivered: 1,
                pinned: false,
                notify: 0,
                marked_by: 0,
                hidden: false,
            }));
        }
        items.push(Item::Block { person: people, blocked: people - 1 });
        items.push(Item::Publish { conversation: room, settings, history_from: 0, days: 0 });
        for (person, (_, password_hash)) in (1..).zip(&self.people) {
            items.push(Item::Activate {
                person,
                password_hash: StoredCredential::parse(password_hash),
                admin: false,
                suspended: person == 4,
                reset_ms: 0,
                promoted_ms: 0,
            });
        }
        items.insert(0, Item::Begin { people, conversations: 2, items: items.len() as u64 + 1 });
        items
    }
}
