//! Goldens of the messages of legacy clients: the handshake and the fourteen actions.

use wire::legacy::field::{ChatKey, Field, Scalar};
use wire::legacy::request::{ChatIds, Indices};
use wire::legacy::{Hello, Request};

/// Hexadecimal SHA-256 of "secret", as clients send it.
const PASSWORD: &str = "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b";

#[test]
fn handshakes_match_the_goldens() {
    golden!("request_hello", Hello::new("client-1"), Hello<'_>);
}

fn check(name: &str, request: Request<'_>) {
    golden!(&format!("request_{name}"), request, Request<'_>);
}

#[test]
fn account_requests_match_the_goldens() {
    let (username, password) = (|| "alice".into(), || PASSWORD.into());
    check("signup", Request::Signup { username: username(), nickname: "Älice 🔥".into(), password: password() });
    check("login", Request::Login { username: username(), password: password() });
    check("delete_user", Request::DeleteUser { username: username() });
    check("get_user_message_limit", Request::GetUserMessageLimit { username: username() });
    check("update_view_limit", Request::UpdateViewLimit { username: username(), new_limit: Scalar::Integer(9).into() });
    let save = |limit: Scalar<'static>| Request::SaveSettings { username: username(), message_limit: limit.into() };
    check("save_settings", save(Scalar::Text("12")));
    check("save_settings_integer", save(Scalar::Integer(-3)));
    check("save_settings_float", save(Scalar::Float(2.5)));
}

#[test]
fn user_list_requests_match_the_goldens() {
    check("get_all_users", Request::GetAllUsers { exclude_username: "alice".into() });
    check("get_all_users_without_exclude_username", Request::GetAllUsers { exclude_username: Field::Missing });
    let search = |page, current_page| Request::GetUsersToDisplay {
        current_user: "alice".into(),
        search_pattern: "b".into(),
        page,
        current_page,
        users_per_page: 10.into(),
    };
    check("get_users_to_display", search(0.into(), Field::Missing));
    check("get_users_to_display_by_current_page", search(Field::Missing, 1.into()));
}

#[test]
fn conversation_requests_match_the_goldens() {
    check("get_chats", Request::GetChats { user_id: "alice".into() });
    check("start_chat", Request::StartChat { current_user: "alice".into(), other_user: "bob".into() });
    let chat_ids = ChatIds::from_slice(&["alice_bob", "alice_carol"]).expect("two fit").into();
    check("delete_chats", Request::DeleteChats { chat_ids });
}

#[test]
fn message_requests_match_the_goldens() {
    let get = |chat_id| Request::GetMessages { chat_id, current_user: "bob".into() };
    check("get_messages", get("alice_bob".into()));
    check("get_messages_by_list", get(ChatKey { id: "alice_bob", in_list: true }.into()));
    check("get_messages_by_null", get(Field::Null));
    let content = "tab\tquote\" back\\slash \u{7f} ü 日本 🔥\n".into();
    let send = Request::SendChatMessage { chat_id: "alice_bob".into(), sender: "alice".into(), content };
    check("send_chat_message", send);
    let message_indices = Indices::from_slice(&[0, 2, -1]).expect("three fit").into();
    let delete = Request::DeleteMessages { chat_id: "alice_bob".into(), message_indices, current_user: "alice".into() };
    check("delete_messages", delete);
}

#[test]
fn unknown_requests_match_the_goldens() {
    check("unknown", Request::Unknown);
}
