//! The legacy client in long use, with conversations far larger than the 2048 bytes it reads at once. The guarantees
//! and their limits are in docs/adr/0007-legacy-message-polling.md.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::net::SocketAddr;

use harness::cluster::{Cluster, Node};
use harness::legacy_client::Client;
use harness::legacy_page::{AfterDeletion, Counting, Original, Page};
use harness::oracle::stored_texts;
use proptest::prelude::*;
use proptest::test_runner::{Config, TestCaseResult, TestRunner, contextualize_config};
use wire::codec::Codec;
use wire::limits::LEGACY_REPLY_BYTES_MAX;

/// Two users of the legacy client, with a history that is too long for one reply.
struct Pair {
    /// The user whose page is checked.
    me: Original,
    peer: Original,
    chat: String,
    sent: usize,
}

impl Pair {
    fn new(address: SocketAddr, codec: Codec, tag: &str, history: usize) -> Self {
        let (me, peer) = (format!("me-{tag}"), format!("peer-{tag}"));
        for name in [&me, &peer] {
            Client::connect(address, codec).unwrap().signup(name).unwrap();
        }
        let mut me = Original::login(address, codec, &me).unwrap();
        let peer = Original::login(address, codec, &peer).unwrap();
        let chat = me.start_chat(&peer.name).unwrap();
        let mut pair = Self { me, peer, chat, sent: 0 };
        for place in 0..history {
            pair.say(place % 2 == 0, 10);
        }
        pair
    }

    /// Sends the next message. Its text begins with its number, followed by `length` letters.
    fn say(&mut self, mine: bool, length: usize) -> String {
        let text = format!("{}:{}", self.sent, "x".repeat(length));
        self.sent += 1;
        let sender = if mine { &mut self.me } else { &mut self.peer };
        assert!(sender.send(&self.chat, &text).unwrap());
        text
    }

    fn open(&mut self, counting: Counting) -> Page {
        Page::open(&mut self.me, &self.peer.name, counting).unwrap()
    }

    /// Numbers of the messages that exist, read from the database.
    fn exist(&self, node: &Node) -> BTreeSet<usize> {
        node.status().unwrap();
        stored_texts(node, &self.chat).iter().map(|text| number(text).unwrap()).collect()
    }
}

/// Number of the message in a row; `None` for a row that the server itself has added.
fn number(content: &str) -> Option<usize> {
    content.split_once(':')?.0.parse().ok()
}

fn numbers(page: &Page) -> Vec<usize> {
    page.rows.iter().filter_map(|row| number(&row.content)).collect()
}

/// Number of "page is full" notices on the page.
fn notices(page: &Page) -> usize {
    page.rows.iter().filter(|row| row.sender.is_empty() && row.content.contains("open it again")).count()
}

/// Polls until nothing new arrives. A list that restarts returns nothing once, so two empty replies are needed.
fn read_on(pair: &mut Pair, page: &mut Page) {
    let mut silent = 0;
    while silent < 2 {
        silent = if page.poll(&mut pair.me).unwrap() == 0 { silent + 1 } else { 0 };
    }
}

/// Each codec once and each way of counting once. All combinations are unnecessary, because the two do not affect each
/// other.
fn combinations() -> [(&'static str, Codec, Counting); 2] {
    [("json", Codec::Json, Counting::Always), ("samira", Codec::Samira1, Counting::OnGrowth)]
}

#[test]
fn new_messages_keep_appearing_in_a_conversation_that_outgrew_a_reply() {
    let mut cluster = Cluster::empty();
    let address = cluster.add_node().address();
    for (tag, codec, counting) in combinations() {
        let mut pair = Pair::new(address, codec, tag, 30);
        let mut page = pair.open(counting);
        read_on(&mut pair, &mut page);
        let first = page.rows.len();
        for new in 0..15 {
            let text = pair.say(new % 3 == 0, 10 + new);
            assert_eq!(page.poll(&mut pair.me).unwrap(), 1, "{tag}: {text}");
            assert_eq!(page.rows.last().unwrap().content, text);
        }
        assert_eq!(numbers(&page), (30 - first..45).collect::<Vec<_>>(), "{tag}");
        assert_eq!((notices(&page), page.poll(&mut pair.me).unwrap()), (0, 0));
        let mut page = pair.open(counting);
        // Texts that are too long are cut, and later messages are shown as well.
        for length in [150, 3000, 60_000, 10] {
            let text = pair.say(false, length);
            read_on(&mut pair, &mut page);
            let shown = &page.rows.last().unwrap().content;
            assert!(*shown == text || text.starts_with(shown.strip_suffix('…').unwrap()), "{tag}: {length}");
        }
        assert!(pair.me.longest_reply <= LEGACY_REPLY_BYTES_MAX);
    }
    cluster.stop();
}

#[test]
fn long_open_page_keeps_updating_or_shows_a_notice() {
    let mut cluster = Cluster::empty();
    let address = cluster.add_node().address();
    for (tag, codec, counting) in combinations() {
        let mut pair = Pair::new(address, codec, tag, 16);
        let mut page = pair.open(counting);
        let first = numbers(&page)[0];
        for new in 0..120 {
            pair.say(new % 2 == 0, 15);
            page.poll(&mut pair.me).unwrap();
        }
        read_on(&mut pair, &mut page);
        let shown = numbers(&page);
        assert_eq!(notices(&page), 1, "{tag}");
        let last = *shown.last().unwrap();
        assert_eq!(shown, (first..=last).collect::<Vec<_>>(), "{tag}: in order, each once");
        match counting {
            Counting::Always => assert_eq!(last, 135, "{tag}"),
            // The server can show this page nothing more, but has added a notice about it.
            Counting::OnGrowth => assert!(shown.len() >= 40, "{tag}: {}", shown.len()),
        }
        // Rows and list no longer match, so a deletion that could hit another message is refused.
        let before = pair.exist(&cluster.nodes[0]);
        let mine = page.rows.iter().position(|row| row.sender == pair.me.name).unwrap();
        assert!(!page.delete(&mut pair.me, mine, AfterDeletion::Reload).unwrap(), "{tag}");
        assert_eq!(pair.exist(&cluster.nodes[0]), before, "{tag}");
        // A page that is opened again shows the newest messages and continues.
        let mut page = pair.open(counting);
        assert_eq!(numbers(&page).last(), Some(&135), "{tag}");
        let text = pair.say(false, 15);
        page.poll(&mut pair.me).unwrap();
        assert_eq!(page.rows.last().unwrap().content, text);
        assert!(page.delete(&mut pair.me, page.rows.len() - 2, AfterDeletion::Reload).is_ok());
    }
    cluster.stop();
}

#[derive(Debug, Clone)]
enum UserAction {
    /// One of the two users sends a text of this length.
    Say {
        mine: bool,
        length: usize,
    },
    Poll,
    /// The user deletes the message in a row.
    Delete {
        row: prop::sample::Index,
    },
    /// The peer deletes one of their own messages.
    PeerDeletes {
        which: prop::sample::Index,
    },
    Reopen,
}

fn steps() -> impl Strategy<Value = Vec<UserAction>> {
    let length = prop_oneof![8 => 0..60_usize, 1 => 60..700_usize, 1 => 1500..5000_usize];
    let step = prop_oneof![
        6 => (any::<bool>(), length).prop_map(|(mine, length)| UserAction::Say { mine, length }),
        6 => Just(UserAction::Poll),
        2 => any::<prop::sample::Index>().prop_map(|row| UserAction::Delete { row }),
        1 => any::<prop::sample::Index>().prop_map(|which| UserAction::PeerDeletes { which }),
        1 => Just(UserAction::Reopen),
    ];
    prop::collection::vec(step, 1..60)
}

/// Checks that rows appear in order and once each, and that a deletion removes exactly the message in its row, or
/// nothing.
fn page_is_right(
    pair: &mut Pair,
    node: &Node,
    counting: Counting,
    after: AfterDeletion,
    steps: &[UserAction],
) -> TestCaseResult {
    let mut page = pair.open(counting);
    for step in steps {
        match step {
            UserAction::Say { mine, length } => drop(pair.say(*mine, *length)),
            UserAction::Poll => drop(page.poll(&mut pair.me).unwrap()),
            UserAction::Reopen => page = pair.open(counting),
            UserAction::Delete { row } => {
                if page.rows.is_empty() {
                    continue;
                }
                let row = row.index(page.rows.len());
                let meant = number(&page.rows[row].content);
                let mine = page.rows[row].sender == pair.me.name;
                let exist_before = pair.exist(node);
                let mut expected = exist_before.clone();
                if page.delete(&mut pair.me, row, after).unwrap()
                    && let Some(meant) = meant
                {
                    // The sender may have deleted the message meanwhile, which has the same result.
                    expected.remove(&meant);
                    prop_assert!(mine || !exist_before.contains(&meant), "{meant}");
                } else if after == AfterDeletion::RemoveRow && meant.is_none() {
                    // The page removed a row that the server keeps, so rows and list no longer match.
                    page = pair.open(counting);
                }
                // A reloaded page may have placeholders as rows. Deleting one deletes the message it stands for.
                let exist = pair.exist(node);
                if meant.is_some() {
                    prop_assert!(exist == expected || !mine && exist.is_subset(&expected), "{row} {meant:?}");
                }
            }
            UserAction::PeerDeletes { which } => {
                let (peer, me) = (pair.peer.name.clone(), pair.me.name.clone());
                let mut theirs = Page::open(&mut pair.peer, &me, counting).unwrap();
                let rows: Vec<usize> = (0..theirs.rows.len()).filter(|&row| theirs.rows[row].sender == peer).collect();
                if !rows.is_empty() {
                    theirs.delete(&mut pair.peer, rows[which.index(rows.len())], AfterDeletion::Reload).unwrap();
                }
            }
        }
        let shown = numbers(&page);
        prop_assert!(shown.is_sorted_by(|one, other| one < other), "{shown:?}");
    }
    read_on(pair, &mut page);
    let (shown, exist) = (numbers(&page), pair.exist(node));
    prop_assert!(shown.is_sorted_by(|one, other| one < other), "{shown:?}");
    if let (Some(&newest), Some(&first)) = (exist.last(), shown.first())
        && (counting == Counting::Always || notices(&page) == 0)
        && after == AfterDeletion::RemoveRow
    {
        let missing: Vec<_> =
            exist.iter().filter(|&number| (first..=newest).contains(number) && !shown.contains(number)).collect();
        prop_assert!(missing.is_empty(), "{missing:?} are not shown");
    }
    Ok(())
}

#[test]
fn random_steps_keep_rows_ordered_and_deletions_hit_the_selected_message() {
    let mut cluster = Cluster::empty();
    let address = cluster.add_node().address();
    let run = Cell::new(0);
    for (tag, codec, counting) in combinations() {
        for after in [AfterDeletion::Reload, AfterDeletion::RemoveRow] {
            let config = Config { cases: 2, max_shrink_iters: 60, failure_persistence: None, ..Config::default() };
            // As in `proptest!`, the environment overrides the configuration.
            TestRunner::new(contextualize_config(config))
                .run(&steps(), |steps| {
                    run.set(run.get() + 1);
                    let mut pair = Pair::new(address, codec, &format!("{tag}-{}", run.get()), 24);
                    page_is_right(&mut pair, &cluster.nodes[0], counting, after, &steps)
                })
                .unwrap();
        }
    }
    cluster.stop();
}
