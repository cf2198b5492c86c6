//! An organisation, and what its people do when. Both depend only on their parameters, so every server gets the same load.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use fastrand::Rng;
use wire::limits::ROOM_MEMBERS_MAX;

use crate::search::Vocabulary;

/// Members of the smallest rooms.
const ROOM_SIZE_MIN: usize = 4;

/// Mean seconds between two messages of one person.
const MESSAGE_INTERVAL_S: f64 = 120.0;

/// What else people do, and the mean seconds between two times. Those who reconnect stand for phones.
const HABITS: [(Action, f64); 4] =
    [(Action::Look, 30.0), (Action::React, 600.0), (Action::Search, 3600.0), (Action::Reconnect, 900.0)];

/// Seconds before a message at which its writer is reported as typing. Clients repeat that every three.
const TYPING_S: [f64; 2] = [5.0, 2.0];

/// One of this many messages is a photo.
const PHOTO_SHARE: usize = 100;

/// People and conversations are numbered from 0.
pub(crate) struct Site {
    pub(crate) users: usize,
    /// Members of the rooms, the largest first, and then of the direct conversations.
    pub(crate) conversations: Vec<Vec<usize>>,
    pub(crate) rooms: usize,
    pub(crate) words: Vocabulary,
}

#[derive(Debug, Clone)]
pub(crate) enum Action {
    /// Opens the conversation that has been unread for longest.
    Look,
    /// Opens this conversation, and types.
    Type(usize),
    Send {
        conversation: usize,
        text: String,
        is_photo: bool,
    },
    /// Reacts to the last message in the open conversation.
    React,
    Search,
    Reconnect,
    /// Closes the open conversation.
    LookAway,
}

/// An action of a user, at a time from the beginning of its schedule.
pub(crate) type Step = (Duration, usize, Action);

impl Site {
    /// Room k has 1/k of all users (Zipf's law), and everybody has about four direct conversations.
    pub(crate) fn new(users: usize) -> Site {
        let rng = &mut Rng::with_seed(users as u64);
        let mut pick = |size: usize| {
            let mut members = BTreeSet::new();
            while members.len() < size {
                members.insert(rng.usize(..users));
            }
            Vec::from_iter(members)
        };
        let rooms = users / ROOM_SIZE_MIN;
        let mut conversations =
            Vec::from_iter((1..=rooms).map(|rank| pick((users / rank).min(ROOM_MEMBERS_MAX as usize))));
        conversations.extend(BTreeSet::from_iter((0..2 * users).map(|_| pick(2))));
        Site { users, conversations, rooms, words: Vocabulary::new(rng) }
    }

    /// Draws the conversation, the sender and the text of a message. Half are direct, and all rooms are equally busy.
    pub(crate) fn message(&self, rng: &mut Rng) -> (usize, usize, String) {
        let range = if rng.bool() { 0..self.rooms } else { self.rooms..self.conversations.len() };
        let conversation = rng.usize(range);
        (conversation, *rng.choice(&self.conversations[conversation]).expect("it has members"), self.words.text(rng))
    }

    /// A part of the working day. Arrivals are Poisson processes, which do not wait for the server (an open loop).
    pub(crate) fn schedule(&self, length: Duration) -> Vec<Step> {
        let (rng, mut steps) = (&mut Rng::with_seed(length.as_secs()), Vec::new());
        let count = |interval_s: f64| (self.users as f64 * length.as_secs_f64() / interval_s).ceil() as usize;
        for index in 1..=count(MESSAGE_INTERVAL_S) {
            let (at, (conversation, user, text)) = (length.mul_f64(rng.f64()), self.message(rng));
            let typing = TYPING_S.iter().filter_map(|&before| at.checked_sub(Duration::from_secs_f64(before)));
            steps.extend(typing.map(|at| (at, user, Action::Type(conversation))));
            steps.push((at, user, Action::Send { conversation, text, is_photo: index % PHOTO_SHARE == 0 }));
        }
        for (action, interval_s) in HABITS {
            steps.extend(
                (0..count(interval_s)).map(|_| (length.mul_f64(rng.f64()), rng.usize(..self.users), action.clone())),
            );
        }
        steps
    }
}

/// Which conversation a person has open. Its messages are read as they arrive.
#[derive(Default)]
pub(crate) struct Attention {
    pub(crate) open: Option<usize>,
    pub(crate) unread: VecDeque<usize>,
}

impl Attention {
    /// Notes a message, and returns whether it is read at once.
    pub(crate) fn receive(&mut self, conversation: usize) -> bool {
        if self.open != Some(conversation) && !self.unread.contains(&conversation) {
            self.unread.push_back(conversation);
        }
        self.open == Some(conversation)
    }

    /// The conversation that an action opens, unless it is open already.
    pub(crate) fn follow(&mut self, action: &Action) -> Option<usize> {
        let conversation = match *action {
            Action::Look => *self.unread.front()?,
            Action::Type(conversation) => conversation,
            _ => return None,
        };
        self.unread.retain(|&other| other != conversation);
        (self.open.replace(conversation) != Some(conversation)).then_some(conversation)
    }
}
