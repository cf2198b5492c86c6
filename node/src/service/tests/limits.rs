//! Tests of the view limit, and of the size of replies.

use super::*;

/// Creates the texts for a range of message numbers.
fn texts(range: std::ops::Range<usize>) -> Vec<String> {
    range.map(|number| format!("message {number}")).collect()
}

async fn send(server: &mut Server, client: Client, name: &str, texts: &[String]) {
    for text in texts {
        assert_eq!(server.say(client, name, "alice_bob", text).await, done());
    }
}

async fn unread(server: &mut Server, client: Client, name: &str) -> Value {
    server.ask(client, chats(name)).await["chats"][0]["unread_count"].clone()
}

#[tokio::test]
async fn one_request_returns_at_most_the_view_limit_oldest_first() {
    let (mut server, alice, bob) = Server::with_alice_and_bob().await;
    let save = json!({"action": "save_settings", "username": "bob", "message_limit": "2"});
    server.ask(bob, save).await;
    send(&mut server, alice, "alice", &texts(0..5)).await;
    server.say(bob, "bob", "alice_bob", "mine, behind the backlog").await;

    let shown = server.messages(bob, "bob", "alice_bob").await;
    assert_eq!(contents(&shown), texts(0..2));
    assert_eq!(unread(&mut server, bob, "bob").await, 3);
    // While older messages are unread, a new one only raises the count.
    send(&mut server, alice, "alice", &texts(6..7)).await;
    let shown = server.messages(bob, "bob", "alice_bob").await;
    assert_eq!(contents(&shown), texts(0..4));
    assert_eq!(flags(&shown), [1, 1, 0, 0]);
    assert_eq!(unread(&mut server, bob, "bob").await, 2);
    let shown = server.messages(bob, "bob", "alice_bob").await;
    let all = [&texts(0..5)[..], &["mine, behind the backlog".to_owned()], &texts(6..7)].concat();
    assert_eq!(contents(&shown), all);
    assert_eq!(unread(&mut server, bob, "bob").await, 0);
    assert_eq!(flags(&server.messages(bob, "bob", "alice_bob").await), [1, 1, 1, 1, 1, 0, 1]);
}

#[tokio::test]
async fn history_returns_the_newest_messages_that_fit() {
    let (mut server, alice, bob) = Server::with_alice_and_bob().await;
    let save = json!({"action": "save_settings", "username": "bob", "message_limit": 1000});
    server.ask(bob, save).await;
    let all = texts(0..60);
    send(&mut server, alice, "alice", &all).await;
    // Alice's own messages count as read, so the newest that fit are shown.
    let shown = server.messages(alice, "alice", "alice_bob").await;
    let count = contents(&shown).len();
    assert!((12..20).contains(&count), "{count}");
    assert_eq!(contents(&shown), all[60 - count..]);

    // For Bob the messages are unread. The oldest come first, and only those in a reply are marked as read.
    let mut seen = 0;
    while seen < 60 {
        server.ask(bob, start_chat("bob", "alice")).await;
        let shown = server.messages(bob, "bob", "alice_bob").await;
        let new: Vec<usize> = (0..flags(&shown).len()).filter(|&at| flags(&shown)[at] == 0).collect();
        assert!(!new.is_empty());
        assert_eq!(contents(&shown)[new[0]], all[seen]);
        assert_eq!(*contents(&shown).last().unwrap(), all[seen + new.len() - 1]);
        seen += new.len();
        assert_eq!(unread(&mut server, bob, "bob").await, 60 - seen);
    }
    let shown = server.messages(bob, "bob", "alice_bob").await;
    assert_eq!(*contents(&shown).last().unwrap(), "message 59");

    // Positions refer to the list that was sent, not to the whole history.
    assert_eq!(server.ask(alice, delete_messages("alice", "alice_bob", json!([0]))).await, done());
    server.ask(alice, start_chat("alice", "bob")).await;
    let after = server.messages(alice, "alice", "alice_bob").await;
    assert!(!contents(&after).contains(&all[60 - count].as_str()));
    assert!(contents(&after).contains(&all[60 - count - 1].as_str()));
}

#[tokio::test]
async fn open_page_grows_and_keeps_its_positions() {
    let (mut server, alice, bob) = Server::with_alice_and_bob().await;
    let all = texts(0..40);
    send(&mut server, alice, "alice", &all).await;
    let first = server.messages(alice, "alice", "alice_bob").await;
    let count = contents(&first).len();
    assert_eq!(server.messages(alice, "alice", "alice_bob").await, first, "nothing is new");
    for number in 0..20 {
        server.say(bob, "bob", "alice_bob", &format!("new {number}")).await;
        let list = server.messages(alice, "alice", "alice_bob").await;
        assert_eq!(
            (contents(&list).len(), contents(&list)[count + number]),
            (count + number + 1, &*format!("new {number}"))
        );
        let kept = contents(&list).iter().position(|&text| text != "...").unwrap();
        assert!(kept <= (number + 1) * 3 / 2 + 1, "as much as fits is there in full");
    }
    // Alice's oldest message is only a placeholder in the list, but can still be deleted.
    let list = server.messages(alice, "alice", "alice_bob").await;
    assert_eq!(list["messages"][0], json!({"sender": "", "content": "..."}));
    assert_eq!(server.ask(alice, delete_messages("alice", "alice_bob", json!([0]))).await, done());
    let left = server.texts(1);
    assert!(!left.contains(&all[40 - count]) && left.len() == 59);
    // Alice's own deletion removes the position from her list; Bob's deletion keeps it.
    assert_eq!(contents(&server.messages(alice, "alice", "alice_bob").await).len(), count + 19);
    let device = server.reader().devices(2).unwrap()[0].device;
    let his = command(Auth::Device { device }, ops::delete(Chat::Id(1), vec![60]));
    assert_eq!(server.with(|inner| inner.machine.apply(his)), Outcome::Deleted { count: 1 });
    let list = server.messages(alice, "alice", "alice_bob").await;
    assert_eq!((contents(&list).len(), *contents(&list).last().unwrap()), (count + 19, "(deleted)"));
}

#[tokio::test]
async fn oversized_text_is_truncated_at_a_character_boundary() {
    let (mut server, alice, bob) = Server::with_alice_and_bob().await;
    let longest = "\u{1f525}".repeat(wire::limits::MESSAGE_TEXT_BYTES_MAX / 4);
    assert_eq!(server.say(alice, "alice", "alice_bob", &longest).await, done());
    let too_long = refused("The message is longer than 65536 bytes.");
    assert_eq!(server.say(alice, "alice", "alice_bob", &format!("{longest}x")).await, too_long);
    server.say(alice, "alice", "alice_bob", "behind").await;

    let check = |shown: &Value| {
        let text = contents(shown)[0].to_owned();
        let kept = text.strip_suffix('…').unwrap();
        assert!(kept.chars().all(|c| c == '\u{1f525}'));
        kept.chars().count()
    };
    let shown = server.messages(bob, "bob", "alice_bob").await;
    assert_eq!(contents(&shown).len(), 1, "the truncated text took the whole budget");
    assert!(check(&shown) > 100);
    assert_eq!(unread(&mut server, bob, "bob").await, 1);
    let shown = server.messages(bob, "bob", "alice_bob").await;
    assert_eq!(contents(&shown)[1], "behind");
    assert!(check(&shown) > 100);

    // In SAMIRA/1 a character takes a third of the bytes, so more of the text fits.
    let samira = server.connect(Codec::Samira1).await;
    server.ask(samira, login("bob")).await;
    assert!(check(&server.messages(samira, "bob", "alice_bob").await) > 300);
    assert_eq!(unread(&mut server, samira, "bob").await, 0);
}

#[tokio::test]
async fn lists_are_truncated_to_the_reply_size() {
    let mut server = Server::start().await;
    let me = server.join("me").await;
    let names: Vec<String> = (0..60).map(|number| format!("{}{number:02}", "x".repeat(60))).collect();
    let ids: Vec<u64> = names.iter().map(|name| server.with(|inner| inner.machine.signup(name))).collect();
    let all = server.ask(me, json!({"action": "get_all_users", "exclude_username": "me"})).await;
    let shown = all["users"].as_array().unwrap();
    assert!((25..32).contains(&shown.len()), "{}", shown.len());
    assert_eq!(shown[0], names[0].as_str());
    for (id, name) in ids.iter().zip(&names) {
        let chat = Chat::Legacy(&format!("me_{name}"));
        server.with(|inner| inner.machine.apply(as_device(*id, ops::send(chat, "x"))));
    }
    let chats = server.ask(me, chats("me")).await;
    let shown = chats["chats"].as_array().unwrap();
    assert!((9..14).contains(&shown.len()), "{}", shown.len());
    assert_eq!(shown[0]["other_user"], names[59].as_str());
}

#[tokio::test]
async fn longest_names_fit_every_reply() {
    let mut server = Server::start().await;
    // Each of these characters takes twelve bytes in JSON.
    let (one, two) = ("\u{1f525}".repeat(64), "\u{1f30a}".repeat(64));
    let first = server.join(&one).await;
    server.join(&two).await;
    let chat = server.ask(first, start_chat(&one, &two)).await["chat_id"].as_str().unwrap().to_owned();
    assert_eq!(server.say(first, &one, &chat, "x").await, done());
    // The conversation is too large for the list, which is no error.
    assert_eq!(server.ask(first, chats(&one)).await["chats"], json!([]));
    server.messages(first, &one, &chat).await;
    let nobody = "\u{1f4a7}".repeat(64);
    assert_eq!(server.ask(first, start_chat(&one, &nobody)).await["success"], true);
    let chat = format!("{one}_{nobody}");
    assert_eq!(server.say(first, &one, &chat, "x").await["success"], false);
    let too_long = start_chat(&one, &format!("{nobody}x"));
    assert_eq!(server.ask(first, too_long).await, refused("This user name is longer than 64 characters."));
}
