//! Replies, edits, reactions, mentions, search and notification levels in the `chat` command line.

use serde_json::json;

use crate::chat_binary::{REFUSED, Terminal, USAGE, signed_up};
use crate::chat_rooms::column;

#[test]
fn messages_are_answered_edited_and_found_in_rooms_and_direct_conversations() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    let run = |person: &Terminal, command: &str| person.chat(&command.split(' ').collect::<Vec<_>>());
    run(&ann, "room create lab bob").done();
    for (anns, bobs) in [("bob", "ann"), ("room:lab", "room:lab")] {
        let number = column(&ann, &format!("send {anns} code 4711"), "stored", "number").remove(0);
        run(&bob, &format!("send {bobs} --reply-to {number} thanks @ann")).done();
        run(&bob, &format!("react {bobs} {number} 👍")).done();
        assert!(column(&ann, "conversations", "conversation", "mentions").contains(&json!(1)));
        // bob has the message in his cache by now, and is offline during the edit.
        run(&bob, &format!("history {bobs}")).done();
        run(&ann, &format!("edit {anns} {number} code 4712")).done();
        let history = run(&bob, &format!("history {bobs}")).done();
        assert!(
            history.contains("code 4712 (edited) [👍 1]") && history.contains(&format!("[re #{number}] thanks")),
            "{history}"
        );
        assert_eq!(column(&bob, &format!("search 471 --from ann --in {bobs}"), "message", "text"), ["code 4712"]);

        run(&bob, &format!("edit {bobs} {number} mine")).failed(REFUSED, "only your own");
        run(&ann, &format!("delete {anns} {number}")).done();
        run(&bob, &format!("react {bobs} {number} 🎉")).failed(REFUSED, "deleted");
        run(&bob, &format!("send {bobs} the outbox goes on")).done();
        assert!(column(&bob, "search 471", "message", "text").is_empty());
        run(&ann, &format!("read {anns}")).done();
    }
    run(&bob, "notify room:lab mentions --mute 60").done();
    assert_eq!(column(&bob, "notify room:lab", "notify", "notify"), ["mentions"]);
    cluster.finish();
}

#[test]
fn writer_is_warned_of_a_mention_that_notifies_nobody() {
    let (_cluster, [ann, bob, _]) = signed_up(1, ["ann", "bob", "cat"]);
    ann.chat(&["room", "create", "lab", "bob"]).done();
    ann.chat(&["send", "cat", "now this device knows cat"]).done();
    ann.chat(&["send", "#lab", "@bbo look"]).failed(0, "@bbo will not notify anybody");
    ann.chat(&["send", "#lab", "@cat look"]).failed(0, "is not in this room");
    ann.chat(&["send", "#lab", "@here look"]).done();
    assert_eq!(column(&bob, "search look --mentions", "message", "text"), ["@here look"]);
}

#[test]
fn queued_message_mentions_a_member_whom_the_profile_does_not_know() {
    let (_cluster, [ann, bob, cat]) = signed_up(1, ["ann", "bob", "cat"]);
    ann.chat(&["room", "create", "lab", "--public"]).done();
    cat.chat(&["room", "join", "lab"]).done();
    bob.chat(&["room", "join", "lab"]).done();
    bob.chat(&["send", "#lab", "--queue", "@cat look"]).done();
    bob.chat(&["send", "#lab", "this one waits for the outbox"]).done();
    assert_eq!(column(&cat, "search look --mentions", "message", "text"), ["@cat look"]);
}

#[test]
fn script_pins_forwards_and_lists_messages() {
    let (_cluster, [ann, bob, cat]) = signed_up(1, ["ann", "bob", "cat"]);
    let plot = concat!(env!("CARGO_MANIFEST_DIR"), "/fuzz/pictures/interlaced.png");
    ann.chat(&["send", "bob", "--file", plot, "the plot"]).done();
    bob.chat(&["send", "ann", "--reply-to", "1", "nice"]).done();
    bob.chat(&["pin", "ann", "1"]).done();
    bob.chat(&["forward", "ann", "1", "cat"]).done();
    let found = |filter| ann.chat(&["search", "--in", "bob", filter]).done();
    for (filter, is_plot) in [("--pinned", true), ("--has-file", true), ("--mentions", false), ("--reply-to=1", false)]
    {
        let found = found(filter);
        assert_eq!((found.contains("the plot"), found.contains("nice")), (is_plot, !is_plot), "{filter}: {found}");
    }
    ann.chat(&["delete", "bob", "1"]).done();
    assert!(!found("--pinned").contains("the plot"));
    assert!(cat.chat(&["--json", "history", "bob"]).done().contains(r#""media_type":"image/png""#));
    assert!(cat.chat(&["link", "bob", "1"]).done().contains("&m=1"));

    ann.chat(&["profile", "--status", "At sea", "--picture", plot]).done();
    assert!(cat.chat(&["--json", "users", "ann"]).done().contains("At sea"));
}

#[test]
fn search_takes_the_filters_of_the_search_field() {
    let (cluster, [ann, carol]) = signed_up(1, ["ann", "carol"]);
    carol.chat(&["nickname", "Carol Berg"]).done();
    ann.chat(&["room", "create", "Cold room", "carol"]).done();
    ann.chat(&["send", "room:Cold room", "freezer is at 12:30"]).done();
    carol.chat(&["send", "room:Cold room", "freezer is warm"]).done();
    carol.chat(&["send", "ann", "lunch"]).done();

    let search = |words: &[&str]| ann.chat(&[&["search", "--json"], words].concat());
    for (words, expected) in [
        (&["from:carol"][..], &["lunch", "freezer is warm"][..]),
        (&["freezer", "From:@carol"], &["freezer is warm"]),
        (&["from:carol \"is warm\""], &["freezer is warm"]),
        (&["from:Carol Berg", "in:Cold room"], &["freezer is warm"]),
        (&["from:me", "after:2020-01-01", "12:30"], &["freezer is at 12:30"]),
        (&["in:carol"], &["lunch"]),
        (&["freezer", "on:2020-01-01"], &[]),
    ] {
        let mut found = Vec::from_iter(search(words).json().iter().map(|hit| hit["text"].clone()));
        found.sort_by_key(|text| text != "lunch");
        assert_eq!(found, expected, "{words:?}");
    }
    search(&["from:nobody"]).failed(REFUSED, "no user called nobody");
    search(&["before:yesterday"]).failed(USAGE, "year-month-day");
    search(&["from:me", "--from", "carol"]).failed(USAGE, "only one sender");
    cluster.finish();
}
