//! The desktop client on a link with a round trip of one second, which is sometimes cut.

use std::time::Duration;

use client_core::model::{Model, WriteState};
use desktop::screen::{Screen, Window, held};
use harness::cluster::Cluster;
use harness::device::Device;
use harness::faults::relay::{self, Relay};
use harness::v2_client::Client;
use harness::{expect_reply, now, pass, wait_until};
use wire::codec::Codec;
use wire::v2::Request;
use wire::v2::request::History;

use crate::conversations::{log_in, open_login_page, say};
use crate::rooms::{screenshot, texts, wait_shown};

const ROUND_TRIP: Duration = Duration::from_secs(1);

/// Ann uses the window, behind the relay. Bob is scripted, and reaches the node directly.
struct Scene<'s> {
    ann: Window<'s>,
    bob: Client,
    /// The conversation of the two.
    conversation: u64,
    relay: Relay,
    cluster: Cluster,
}

impl<'s> Scene<'s> {
    /// Bob has written "hello" to Ann. She logs in over the slow link, and opens that conversation.
    fn start(screen: &'s Screen) -> Self {
        let (cluster, relay) = relay::start();
        let node = &cluster.nodes[0];
        drop(Device::signed_up(&cluster.profile("ann's phone"), node, "ann"));
        let mut bob = Client::logged_in(node.address(), Codec::Samira2, "bob").unwrap();
        let conversation = bob.open("ann").unwrap();
        bob.send_text(conversation, "hello").unwrap();

        relay.set_delay(ROUND_TRIP / 2);
        let ann = open_login_page(screen, &cluster.profile("ann"), &cluster);
        log_in(&ann, "ann");
        ann.wait_title("(1) Samira");
        ann.press("alt+Down");
        wait_shown(&ann, "bob");
        Self { ann, bob, conversation, relay, cluster }
    }

    /// Texts of the conversation as Bob gets them from the node, oldest first.
    fn bobs_texts(&mut self) -> Vec<String> {
        let history = History { conversation: self.conversation, ..History::default() };
        let read = expect_reply!(Messages(it) => it.messages.iter().map(|message| message.text.to_string()).collect());
        let mut texts: Vec<String> = self.bob.ask(Request::History(history), read).unwrap();
        texts.reverse();
        texts
    }

    /// Waits until Ann's profile has this text as a message that the node has stored.
    fn wait_ann_has(&self, text: &str) {
        wait_until(text, || texts(&self.ann).iter().any(|held| held == text));
    }

    /// Sends a text, and checks that its confirmation takes a round trip. It would not if the client had left the relay.
    fn say_and_assert_slow(&self, text: &str) {
        self.ann.write(text);
        let started = now();
        self.ann.press("Return");
        self.wait_ann_has(text);
        let elapsed = started.elapsed();
        assert!(elapsed >= ROUND_TRIP, "{text:?} was confirmed after {elapsed:?}");
    }

    fn stop(self) {
        self.ann.quit();
        self.cluster.stop();
    }
}

#[test]
fn messages_arrive_once_and_in_order_over_a_slow_link_that_is_cut() {
    let screen = Screen::start((1280, 800));
    let mut scene = Scene::start(&screen);

    scene.ann.write_lines(&["one", "two", ""]);
    scene.wait_ann_has("two");
    scene.bob.send_text(scene.conversation, "three").unwrap();
    scene.wait_ann_has("three");
    scene.say_and_assert_slow("before the cut");

    scene.relay.cut();
    say(&scene.ann, "during the cut");
    wait_until("the message to be queued", || {
        held(scene.ann.profile()).outbox.values().any(|one| one.write.is_send() && one.state == WriteState::Queued)
    });
    // A client that knew a way around the relay would use it in this time.
    pass(2 * ROUND_TRIP);
    assert_eq!(scene.bobs_texts(), ["hello", "one", "two", "three", "before the cut"]);

    scene.relay.restore();
    scene.wait_ann_has("during the cut");
    scene.say_and_assert_slow("after the cut");

    let expected = ["hello", "one", "two", "three", "before the cut", "during the cut", "after the cut"];
    assert_eq!(scene.bobs_texts(), expected);
    assert_eq!(texts(&scene.ann), expected);
    scene.stop();
}

#[test]
fn fast_typist_writes_to_a_new_contact_and_forwards_to_the_right_person() {
    let screen = Screen::start((1280, 800));
    let scene = Scene::start(&screen);
    let node = &scene.cluster.nodes[0];
    let mut cyd = Device::signed_up(&scene.cluster.profile("cyd"), node, "cyd");
    let mut zoe = Device::signed_up(&scene.cluster.profile("zoe"), node, "zoe");
    let received = |model: &Model| {
        let messages = model.conversations.values().flat_map(|conversation| conversation.messages.values());
        Vec::from_iter(messages.map(|message| message.text.0.clone()))
    };

    // Forward is the second item below the emoji in the menu of Bob's message.
    for key in ["shift+Tab", "Menu", "Down", "Down", "Down", "Return"] {
        scene.ann.press(key);
    }
    scene.ann.write_lines(&["zoe", "\tfrom Bob", ""]);
    zoe.wait("the message and the comment", |model| received(model) == ["hello", "from Bob"]);
    screenshot(&scene.ann, "forwarded");
    // Done has focus.
    scene.ann.press("Return");
    wait_shown(&scene.ann, "bob");

    scene.ann.press("ctrl+k");
    scene.ann.write_lines(&["cyd", "do not open the valve", "it is ho"]);
    cyd.wait("the first message", |model| !received(model).is_empty());
    // The conversation has got its id meanwhile.
    say(&scene.ann, "t");
    cyd.wait("the second message", |model| received(model).len() == 2);
    assert_eq!(received(&cyd.model), ["do not open the valve", "it is hot"]);
    drop((cyd, zoe));
    scene.stop();
}
