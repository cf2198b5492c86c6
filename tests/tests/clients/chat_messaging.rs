//! Replies, edits, reactions, mentions, search and notification levels in the `chat` command line.

use serde_json::json;

use crate::chat_binary::{REFUSED, Terminal, signed_up};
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
