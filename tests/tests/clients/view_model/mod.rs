//! Random actions on the view model of the graphical clients, with the real engine, store and node below it.
//!
//! The test remembers what a user would, and checks that:
//!
//! 1. what the others receive is what stood in that conversation's composer at Enter, in the order of Enter;
//! 2. no draft is lost;
//! 3. a message that arrives in the open conversation is shown;
//! 4. the others see exactly those messages pinned that the user has pinned.
//!
//! The seed decides the actions. The timing of the driver and the node is real, so a rare failure may need several runs.

mod window;

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use client_core::app::chat::RowId;
use client_core::app::describe::conversations::is_begun;
use client_core::app::files::Input;
use client_core::app::{Action, Compose, Destination, FileAction, Msg, Route, Screen, Tab, composer, login, settings};
use client_core::command::{Answer, Command};
use client_core::model::{Attachment, Composing, LinkState, Message, Prepared, Target};
use fastrand::Rng;
use harness::cluster::Cluster;
use harness::device::{Device, link};
use harness::rooms;
use harness::v2_client::Client;
use wire::codec::Codec;

use window::Window;

/// Seed of the run, unless `SAMIRA_TEST_SEED` is set.
const SEED: u64 = 63;

/// Actions in the run, unless `SAMIRA_TEST_STEPS` is set.
const STEPS: u64 = 300;

/// The other users. Their names end in a double letter, at which a change of the text does not tell the caret.
const PEERS: [&str; 2] = ["matt", "ann"];

/// Content of a composer or a message.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Content {
    text: String,
    files: Vec<String>,
    reply_to: u64,
}

impl Content {
    fn of(message: &Message) -> Self {
        let files = message.files().iter().map(|file| file.name.to_string()).collect();
        Self { text: message.caption().to_owned(), files, reply_to: message.details().references.reply_to }
    }
}

/// What the user remembers of a conversation.
#[derive(Default)]
struct Expected {
    /// Index of the user who answers there.
    peer: usize,
    composer: Content,
    sent: Vec<Content>,
    /// Numbers of the pinned messages.
    pinned: BTreeSet<u64>,
}

struct Run {
    rng: Rng,
    window: Window,
    peers: [Device; 2],
    expected: BTreeMap<u64, Expected>,
    open: u64,
    /// Number of the current action, which makes its texts and file names unique.
    step: u64,
    cluster: Cluster,
}

impl Run {
    fn start(seed: u64) -> Self {
        let (cluster, mut rng) = (Cluster::start(1), Rng::with_seed(seed));
        let node = &cluster.nodes[0];
        let mut window = Window::open(&cluster.profile("zoe"), Some(link(node)));
        window.post(login::Input::Submit {
            username: "zoe".into(),
            nickname: String::new(),
            password: "the password of zoe".into(),
        });
        window.wait("the sign-up", |window| window.app.model.synced);
        window.post(Destination::Tab(Tab::Settings));
        window.post(settings::Input::TypeViewLimit(rng.u8(1..7).to_string()));
        window.post(settings::Input::SaveViewLimit);
        let mut peers = PEERS.map(|name| Device::new_user(node, name));
        let mut owner = Client::logged_in(node.address(), Codec::Samira2, "joanna").unwrap();
        let room = rooms::create(&mut owner, "lab").unwrap();
        rooms::add(&mut owner, room, &[window.app.model.me(), peers[0].model.me(), peers[1].model.me()]).unwrap();
        let mut expected = BTreeMap::from([(room, Expected::default())]);
        for (peer, device) in peers.iter_mut().enumerate() {
            let Ok(Answer::Opened(id)) = device.ask(Command::OpenConversation { username: "zoe".into() }) else {
                panic!("no conversation")
            };
            expected.insert(id, Expected { peer, ..Expected::default() });
        }
        window.wait("the conversations", |it| expected.keys().all(|id| it.app.model.conversations.contains_key(id)));
        window.post(Destination::Conversation(room));
        Self { rng, window, peers, expected, open: room, step: 0, cluster }
    }

    fn here(&mut self) -> &mut Expected {
        self.expected.get_mut(&self.open).unwrap()
    }

    fn is_online(&self) -> bool {
        self.cluster.nodes[0].is_running()
    }

    fn act(mut self) -> Self {
        let (name, action): (_, fn(&mut Self)) = match self.rng.u8(..120) {
            0..20 => ("type", Self::write),
            20..24 => ("mention", Self::mention),
            24..40 => ("Enter", Self::enter),
            40..50 => ("switch", Self::switch),
            50..60 => ("attach", Self::attach),
            60..72 => ("finish reading", Self::finish_reading),
            72..76 => ("cancel a file", Self::cancel_file),
            76..79 => ("reply", Self::reply),
            79..82 => ("edit", Self::edit),
            82..92 => ("receive", Self::receive),
            92..94 => ("disconnect", Self::disconnect),
            94..97 => ("reconnect", Self::reconnect),
            97..101 => ("emoji", Self::emoji),
            101..104 => ("pin", Self::pin),
            104..107 => ("forward", Self::forward),
            107..111 => ("hide or mark", Self::tidy_list),
            111..116 => ("follow a link", Self::follow_link),
            _ => return self.restart(),
        };
        eprintln!("{}: {name} in {}", self.step, self.open);
        action(&mut self);
        self
    }

    fn write(&mut self) {
        let word = format!("w{} ", self.step);
        self.window.write(&word);
        self.here().composer.text += &word;
    }

    fn mention(&mut self) {
        self.write();
        let name = PEERS[self.here().peer];
        let mut typed = format!(" @{}", &name[..self.rng.usize(2..=name.len())]);
        self.window.write(&typed);
        if self.window.app.chat().unwrap().composer.completion().is_some() {
            self.window.post(composer::Input::Complete(None));
            typed = format!(" @{name}");
        } else {
            self.window.write(" ");
        }
        self.here().composer.text += &(typed + " ");
    }

    fn emoji(&mut self) {
        self.write();
        match self.rng.u8(..3) {
            0 => self.window.write(":tada: "),
            1 => {
                self.window.write(":tad");
                self.window.post(composer::Input::Complete(None));
            }
            _ => {
                self.window.post(Compose::Insert("🎉".into()));
                self.window.write(" ");
            }
        }
        self.here().composer.text += "🎉 ";
    }

    /// The newest message of somebody else, which no action changes.
    fn newest_received(&self) -> Option<Message> {
        let model = &self.window.app.model;
        model.conversations[&self.open].messages.values().rfind(|it| ![0, model.me()].contains(&it.sender)).cloned()
    }

    fn pin(&mut self) {
        let Some(Message { number, .. }) = self.newest_received() else { return };
        let pinned = self.here().pinned.insert(number) || !self.here().pinned.remove(&number);
        self.window.post(Action::Send(Command::pin_message(self.open, number, pinned)));
    }

    fn forward(&mut self) {
        let Some(message) = self.newest_received() else { return };
        // A forward does not pass through a composer, so it does not wait for the files that one is reading.
        self.finish_all_reading();
        let listed = Vec::from_iter(self.expected.keys().copied().filter(|&id| is_begun(&self.window.app.model, id)));
        let to = self.rng.choice(listed).unwrap();
        self.expected.get_mut(&to).unwrap().sent.push(Content::of(&message));
        self.window.post(Screen::Forward(vec![message.number]));
        for label in [&self.window.app.model.title(to), "Send", "Done"] {
            let rows = self.window.app.form().unwrap().rows;
            self.window.post(rows.into_iter().find(|row| row.label == label).unwrap().press.unwrap());
        }
    }

    fn tidy_list(&mut self) {
        let id = *self.rng.choice(self.expected.keys()).unwrap();
        self.window
            .post(self.rng.choice([Action::Hide(id), Action::MarkUnread(id), Action::MarkRead(vec![id])]).unwrap());
        self.switch();
    }

    /// Opens a link to a message, which may not exist, and perhaps presses Back.
    fn follow_link(&mut self) {
        let before = self.window.app.route();
        let id = *self.rng.choice(self.expected.keys()).unwrap();
        let model = &self.window.app.model;
        // A link beyond the end waits for the sync.
        let number = self.rng.u64(..=model.conversations[&id].last_number + u64::from(model.synced));
        self.window.post(Destination::Link(Route::parse(&model.url(id, Some(number))).place.unwrap()));
        if self.rng.bool() {
            self.window.post(Destination::Route(Box::new(before)));
        } else {
            self.open = id;
        }
    }

    fn press_enter(&mut self) {
        let text = take(&mut self.window.text);
        self.window.post(composer::Input::Send { conversation: self.window.recipient, text });
    }

    fn enter(&mut self) {
        // Several messages that have returned to one draft may have more files than one message can.
        while self.here().composer.files.len() > wire::limits::ATTACHMENTS_MAX {
            self.here().composer.files.pop();
            let staged = self.window.app.chat().unwrap().composer.staged(&self.window.app.model);
            self.window.post(FileAction::Remove(staged.last().unwrap().source));
        }
        self.press_enter();
        let Expected { composer, sent, .. } = self.here();
        if !composer.text.is_empty() || !composer.files.is_empty() {
            sent.push(Content { text: composer.text.trim().to_owned(), ..take(composer) });
        }
    }

    fn switch(&mut self) {
        self.open = *self.rng.choice(self.expected.keys()).unwrap();
        self.window.post(Msg::Focus(self.rng.bool()));
        self.window.post(Destination::Conversation(self.open));
    }

    fn attach(&mut self) {
        for source in (2 * self.step..).take(self.rng.usize(1..=2)) {
            if self.here().composer.files.len() < wire::limits::ATTACHMENTS_MAX {
                self.here().composer.files.push(format!("f{source}"));
                self.window.post(Input::Add { source, name: format!("f{source}"), size: 1 });
            }
        }
    }

    fn finish_reading(&mut self) {
        self.rng.shuffle(&mut self.window.reading);
        for (source, name) in self.window.reading.split_off(self.window.reading.len() / 3) {
            let content = self.window.blobs.add(name.as_bytes(), drop).unwrap();
            let file = Attachment { name, content, ..Attachment::default() };
            self.window.post(Input::Prepared(source, Ok(Box::new(Prepared { file, cleaned: None }))));
        }
    }

    /// Sends several files and cancels one. Only without a connection is that sure to be in time.
    fn cancel_file(&mut self) {
        self.attach();
        if self.is_online() || self.here().composer.files.len() < 2 {
            return;
        }
        self.enter();
        self.finish_all_reading();
        let (name, open) = (self.here().sent.last_mut().unwrap().files.remove(0), self.open);
        let card = |Window { app, .. }: &Window| {
            let mut cards =
                app.model.outgoing(open).flat_map(|one| app.chat().unwrap().cards(RowId::Outgoing(one.key)));
            cards.find(|card| card.name == name)
        };
        self.window.wait("the file to be queued", |window| card(window).is_some());
        self.window.post(card(&self.window).unwrap().press());
        self.window.wait("the file to be cancelled", |window| card(window).is_none());
    }

    fn finish_all_reading(&mut self) {
        while !self.window.reading.is_empty() {
            self.finish_reading();
        }
    }

    fn reply(&mut self) {
        if let Some(number) = self.window.app.model.conversations[&self.open].newest().map(|newest| newest.number) {
            self.window.post(Compose::Reply(number));
            self.here().composer.reply_to = number;
        }
    }

    /// Edits the last message, or gives that up. A file may become ready meanwhile.
    fn edit(&mut self) {
        let is_saved = self.rng.bool();
        let last = self.window.app.chat().unwrap().composer.last_editable(&self.window.app.model);
        let Some(number) = last else { return self.finish_reading() };
        let old = Content::of(&self.window.app.model.conversations[&self.open].messages[&number]);
        self.window.post(Compose::Edit(number));
        self.window.write("!");
        self.finish_reading();
        // It is not found while an earlier edit is under way.
        match self.here().sent.iter_mut().rfind(|sent| is_saved && **sent == old) {
            Some(sent) => {
                sent.text.push('!');
                self.press_enter();
            }
            None => {
                self.window.post(composer::Input::Cancel);
                self.window.wait("the question to be confirmed", |window| {
                    window.post(Msg::Confirm);
                    window.app.question().is_none()
                });
            }
        }
    }

    fn receive(&mut self) {
        if self.is_online() {
            // What the first sync brings was missed, and the view limit may hold it back.
            self.window.wait("the sync", |window| window.app.model.synced);
            self.wait_sent();
            let peer = self.here().peer;
            let texts = say(&mut self.peers[peer], self.open, self.step, self.rng.usize(1..4));
            self.window.wait("invariant 3: a live message is shown", |window| window.look().ends_with(&texts));
        }
    }

    fn disconnect(&mut self) {
        if self.is_online() {
            self.cluster.nodes[0].kill();
        }
    }

    fn reconnect(&mut self) {
        if !self.is_online() {
            self.window.wait("the outage", |window| window.app.model.link.state != LinkState::Online);
            self.cluster.nodes[0].start(None);
            self.window.post(Action::Send(Command::ConnectNow));
            self.peers.iter_mut().for_each(|peer| _ = peer.send(Command::ConnectNow));
        }
    }

    /// Waits until everything that the driver was given has been sent.
    fn wait_sent(&mut self) {
        self.window.wait("the outbox", |window| !window.is_sending());
    }

    /// Quits, and comes back to unread messages.
    fn restart(mut self) -> Self {
        eprintln!("{}: restart", self.step);
        let (is_online, reading) = (self.is_online(), take(&mut self.window.reading));
        self.window.quit();
        let mut newest = Vec::new();
        for (&id, Expected { peer, composer, sent, .. }) in &mut self.expected {
            // Files that were not read are lost. A message that waited for one returns to the draft, as do all after it.
            let is_unread = |file: &String| reading.iter().any(|(_, name)| name == file);
            let first_waiting = sent.iter().position(|sent| sent.files.iter().any(is_unread)).unwrap_or(sent.len());
            let mut drafted = sent.split_off(first_waiting);
            drafted.push(composer.clone());
            let texts = drafted.iter().map(|content| &*content.text).filter(|text| !text.is_empty());
            composer.text = Vec::from_iter(texts).join("\n");
            composer.files =
                drafted.into_iter().flat_map(|content| content.files).filter(|it| !is_unread(it)).collect();
            let count = if is_online { self.rng.usize(..16) } else { 0 };
            newest.extend(say(&mut self.peers[*peer], id, self.step, count).pop().map(|text| (id, text)));
        }
        self.window = Window::open(&self.cluster.profile("zoe"), None);
        for (id, text) in newest {
            self.window.wait("the newest message in the list", |window| {
                let entry = window.app.sidebar().entry(id).unwrap();
                entry.preview.ends_with(&text) || entry.is_highlighted || entry.delivery.is_some()
            });
        }
        self.switch();
        self
    }

    fn check_composer(&mut self) {
        let mode = self.window.app.chat().unwrap().composer.mode().clone();
        let reply_to = if let Composing::Reply(number) = mode { number } else { 0 };
        assert_eq!(reply_to, self.here().composer.reply_to, "invariant 2: the composer keeps its reply");
        let shown = (self.window.recipient, self.window.text.clone());
        assert_eq!(shown, (self.open, self.here().composer.text.clone()), "invariant 2: the composer has the draft");
    }

    fn finish(mut self) {
        self.reconnect();
        self.finish_all_reading();
        self.wait_sent();
        for (&conversation, Expected { peer, composer, sent, pinned }) in &mut self.expected {
            self.window.post(Destination::Conversation(conversation));
            assert_eq!(self.window.text, composer.text, "invariant 2: no draft is lost");
            let mut reader =
                Device::start(&self.cluster.profile(&conversation.to_string()), link(&self.cluster.nodes[0]));
            reader.log_in(PEERS[*peer]);
            let all = history(&mut reader, conversation);
            assert_eq!(
                BTreeSet::from_iter(all.iter().filter(|it| it.details().pinned).map(|it| it.number)),
                *pinned,
                "invariant 4"
            );
            let own = all.into_iter().filter(|it| it.sender == self.window.app.model.me());
            let received: Vec<_> = own.map(|message| Content::of(&message)).collect();
            assert_eq!(received, *sent, "invariant 1: what is sent is what stood in the composer of {conversation}");
        }
        self.cluster.stop();
    }
}

/// Sends `count` messages, and returns their texts.
fn say(peer: &mut Device, conversation: u64, step: u64, count: usize) -> Vec<String> {
    let texts: Vec<_> = (0..count).map(|at| format!("news {step}.{at}")).collect();
    for text in &texts {
        peer.ask(Command::Send { to: Target::Conversation(conversation), text: text.as_str().into() }).unwrap();
    }
    texts
}

/// All messages of a conversation, oldest first.
fn history(reader: &mut Device, conversation: u64) -> Vec<Message> {
    let mut all: Vec<Message> = Vec::new();
    loop {
        let page = Command::History { conversation, before: all.last().map_or(0, |last| last.number), limit: 200 };
        let Answer::Messages { messages, more, .. } = reader.ask_retrying(&page) else { panic!("no page") };
        all.extend(messages);
        if !more {
            all.reverse();
            return all;
        }
    }
}

#[test]
fn random_actions_send_what_was_typed_keep_drafts_and_show_live_messages() {
    let number = |name| std::env::var(name).ok().map(|value| value.parse().unwrap());
    let seed = number("SAMIRA_TEST_SEED").unwrap_or(SEED);
    eprintln!("to repeat this run: SAMIRA_TEST_SEED={seed}");
    let mut run = Run::start(seed);
    for step in 1..=number("SAMIRA_TEST_STEPS").unwrap_or(STEPS) {
        run.step = step;
        run = run.act();
        // The window may lag behind the driver.
        run.window.handle_events(run.rng.usize(..12));
        run.check_composer();
    }
    run.finish();
}
