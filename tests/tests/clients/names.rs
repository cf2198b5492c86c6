//! Names and passwords on real servers: rules for new names, searches by name, and imported names.

use anyhow::bail;
use harness::cluster::{Cluster, Node};
use harness::expect_reply;
use harness::legacy_client::{self, password};
use harness::v2_client::{Client, login, signup};
use rusqlite::{Connection, params};
use wire::codec::Codec;
use wire::names::Keys;
use wire::v2::request::{DeleteAccount, Nickname, Password, Send, Signup, Users};
use wire::v2::{Code, Reply, Request};

const CODECS: [Codec; 2] = [Codec::Samira2, Codec::Json2];

/// Code of a refusal, with its text.
#[track_caller]
fn refused(client: &mut Client, request: Request<'_>) -> (Code, String) {
    client.ask(request, expect_reply!(Error(error) => (error.code, error.text.to_owned()))).unwrap()
}

/// Logs in and returns the name as the server stores it.
#[track_caller]
fn logged_in_as(client: &mut Client, name: &str, password: &str) -> String {
    client.ask(login(name, password), expect_reply!(Session(session) => session.username.to_owned())).unwrap()
}

fn found(client: &mut Client, pattern: &str) -> Vec<String> {
    let users = Request::Users(Users { pattern, ..Users::default() });
    let names = expect_reply!(Users(users) => users.people.iter().map(|person| person.username.to_owned()).collect());
    client.ask(users, names).unwrap()
}

fn send_to<'a>(user: u64, username: &'a str, seq: u64) -> Request<'a> {
    Request::Send(Send { username, user, text: "hello", seq, ..Send::default() })
}

#[test]
fn usernames_are_unique_and_matched_after_normalization() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    let mut ann = Client::logged_in(address, Codec::Samira2, "Ann").unwrap();
    for codec in CODECS {
        let mut other = Client::connect(address, codec).unwrap();
        for like in ["ann", "ANN", "Ａｎｎ"] {
            assert_eq!(refused(&mut other, signup(like, &password(like))).0, Code::NameTaken, "{like}");
        }
        for bad in ["Ann\u{200d}", "\u{2800}", "#1", "@ann", "Pаul", "\u{e000}"] {
            assert_eq!(refused(&mut other, signup(bad, &password(bad))).0, Code::NameRefused, "{bad:?}");
        }
        assert_eq!(logged_in_as(&mut other, "ANN", &password("Ann")), "Ann");
    }
    let mut bob = Client::logged_in(address, Codec::Json2, "bob").unwrap();
    let seq = ann.take_seq();
    let nickname = Request::Nickname(Nickname { nickname: "Łukasz Müller", seq });
    ann.ask(nickname, expect_reply!(Done(_) => ())).unwrap();
    for pattern in ["ANN", "lukasz", "MULLER", "l*müller", "łukasz"] {
        assert_eq!(found(&mut bob, pattern), ["Ann"], "{pattern}");
    }
    assert!(found(&mut bob, "l*mull").is_empty());
    // There is only one conversation with her, however her name is typed.
    let open = ["Ann", "ANN", "ann"].map(|name| bob.open(name).unwrap());
    assert_eq!(open, [open[0]; 3]);
    let seq = bob.take_seq();
    let sent = bob.ask(send_to(0, "aNN", seq), expect_reply!(Sent(sent) => sent.conversation));
    assert_eq!(sent.unwrap(), open[0]);
    // The same rule applies to legacy clients, with the text of their dialect.
    let mut legacy = legacy_client::Client::connect(address, Codec::Json).unwrap();
    let refusal = legacy.signup("ANN").unwrap_err().to_string();
    assert!(refusal.contains("Username already taken."), "{refusal}");
}

#[test]
fn confusable_name_resolves_to_its_owner_in_both_dialects() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    let connect = || Client::connect(address, Codec::Json2).unwrap();
    let mut bob = Client::logged_in(address, Codec::Samira2, "bob").unwrap();
    let mut legacy = legacy_client::Client::connect(address, Codec::Json).unwrap();
    legacy.login("bob").unwrap();
    for (name, typed) in [("O’Brien", "O'Brien"), ("O’Malley", "o'malley"), ("сосо", "coco")] {
        Client::logged_in(address, Codec::Samira2, name).unwrap();
        assert_eq!(logged_in_as(&mut connect(), typed, &password(name)), name);
        assert_eq!(refused(&mut connect(), signup(typed, &password(typed))).0, Code::NameTaken);
        assert_eq!(found(&mut bob, typed), [name]);
        let seq = bob.take_seq();
        let sent = bob.ask(send_to(0, typed, seq), expect_reply!(Sent(sent) => sent.conversation));
        assert_eq!([sent.unwrap(), bob.open(typed).unwrap()], [bob.open(name).unwrap(); 2]);
        assert_eq!(legacy.start_chat("bob", typed).unwrap(), legacy.start_chat("bob", name).unwrap());
        let mut other = legacy_client::Client::connect(address, Codec::Json).unwrap();
        let refusal = other.login_with(typed, &password(name)).unwrap_err().to_string();
        assert!(refusal.contains(&format!("spelled {name}")), "{refusal}");
    }
    // Look-alike spellings share one login rate limit, and exhausting it does not lock the owner out.
    for typed in ["cосо", "сoсо", "соcо", "сосo", "coсо"] {
        assert_eq!(refused(&mut connect(), login(typed, &password("wrong"))).0, Code::BadCredentials);
    }
    assert_eq!(refused(&mut connect(), login("соco", &password("сосо"))).0, Code::BadCredentials);
    assert_eq!(logged_in_as(&mut connect(), "сосо", &password("сосо")), "сосо");
}

#[test]
fn real_names_are_accepted() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    let connect = || Client::connect(address, Codec::Json2).unwrap();
    let names = ["Ian", "Lan", "\u{d05}\u{d35}\u{d28}\u{d4d}\u{200d}", "\u{9b0}\u{200d}\u{9cd}\u{9af}"];
    let accounts: Vec<_> = names
        .iter()
        .map(|&username| {
            let signup =
                Signup { username, nickname: "Иван (IT)", password: &password(username), ..Signup::default() };
            connect().ask(Request::Signup(signup), |reply| Ok(matches!(reply, Reply::Session(_)))).unwrap()
        })
        .collect();
    assert_eq!(accounts, [true; 4]);
    assert_eq!(logged_in_as(&mut connect(), "IAN", &password("Ian")), "Ian");
    assert_eq!(logged_in_as(&mut connect(), "lan", &password("Lan")), "Lan");
    let (_, why) = refused(&mut connect(), signup("Ann\u{200b}e", &password("Anne")));
    assert!(why.ends_with("U+200B (zero width space) at position 4"), "{why}");
}

#[test]
fn deleted_account_keeps_its_name_and_refuses_messages() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    let mut ann = Client::logged_in(address, Codec::Samira2, "ann").unwrap();
    let mut bob = Client::logged_in(address, Codec::Samira2, "bob").unwrap();
    let delete = DeleteAccount { password: &password("bob"), confirm: true };
    bob.ask(Request::DeleteAccount(delete), |_| Ok(())).unwrap();
    let mut next = Client::connect(address, Codec::Json2).unwrap();
    assert_eq!(refused(&mut next, signup("Bob", &password("Bob"))).0, Code::NameTaken);
    let seq = ann.take_seq();
    let (code, why) = refused(&mut ann, send_to(2, "", seq));
    assert_eq!((code, why.as_str()), (Code::PeerGone, "bob has deleted the account"));
}

#[test]
fn password_must_be_a_hex_digest() {
    let cluster = Cluster::start(1);
    let address = cluster.nodes[0].address();
    let right = password("ann");
    let mut ann = Client::logged_in(address, Codec::Samira2, "ann").unwrap();
    let wrong = ["secret", "", &right[1..], &right.to_uppercase(), &format!("{right}0"), &format!("{}g", &right[1..])];
    for bad in wrong {
        for codec in CODECS {
            let mut client = Client::connect(address, codec).unwrap();
            for request in [login("ann", bad), signup("carl", bad)] {
                let (code, why) = refused(&mut client, request);
                assert_eq!(code, Code::Malformed, "{bad}");
                assert!(why.contains("64 lowercase hexadecimal digits") && why.contains("normal form C"), "{why}");
            }
        }
        for (old, new) in [(bad, &*right), (&*right, bad)] {
            let change = Request::Password(Password { password: old, new_password: new });
            assert_eq!(refused(&mut ann, change).0, Code::Malformed, "{bad}");
        }
        let delete = Request::DeleteAccount(DeleteAccount { password: bad, confirm: true });
        assert_eq!(refused(&mut ann, delete).0, Code::Malformed, "{bad}");
    }
    assert_eq!(logged_in_as(&mut Client::connect(address, Codec::Json2).unwrap(), "ann", &right), "ann");
}

/// Renames an account in the database of a stopped node, without the checks of a sign-up.
fn rename(node: &Node, from: &str, to: &str) {
    let (state, keys) = (Connection::open(node.dir.join("state.db")).unwrap(), Keys::of(to));
    let update = "UPDATE users SET name = ?2, fold = ?3, skeleton = ?4, search = ?5 WHERE name = ?1";
    assert_eq!(state.execute(update, params![from, to, keys.fold, keys.skeleton, keys.search]).unwrap(), 1);
}

/// A pre-release backup may hold names that a sign-up refuses today.
#[test]
fn users_with_colliding_or_invalid_imported_names_log_in() {
    let cluster = Cluster::start(1);
    for name in ["Ann", "anna", "one", "Zoë"] {
        Client::logged_in(cluster.nodes[0].address(), Codec::Samira2, name).unwrap();
    }
    cluster.nodes[0].stop();
    rename(&cluster.nodes[0], "anna", "ANN");
    rename(&cluster.nodes[0], "one", "#1");
    cluster.nodes[0].start(None);
    let address = cluster.nodes[0].address();
    let log_in = |name: &str, of: &str| {
        logged_in_as(&mut Client::connect(address, Codec::Samira2).unwrap(), name, &password(of))
    };
    // An exact match comes first. Otherwise the key decides, if it belongs to one account only.
    for (typed, of) in [("Ann", "Ann"), ("ANN", "anna"), ("#1", "one"), ("Zoë", "Zoë"), ("ZOË", "Zoë")] {
        log_in(typed, of);
    }
    let mut client = Client::connect(address, Codec::Samira2).unwrap();
    assert_eq!(refused(&mut client, login("aNN", &password("Ann"))).0, Code::BadCredentials);
    assert_eq!(refused(&mut client, signup("ann", &password("ann"))).0, Code::NameTaken);
    assert_eq!(refused(&mut client, signup("zoë", &password("zoë"))).0, Code::NameTaken);
    let mut new = Client::logged_in(address, Codec::Samira2, "new").unwrap();
    assert_eq!(found(&mut new, "zoe"), ["Zoë"]);
    // A user whose name looks like a conversation number can be reached by name.
    let seq = new.take_seq();
    new.ask(send_to(0, "#1", seq), |reply| if matches!(reply, Reply::Sent(_)) { Ok(()) } else { bail!("{reply:?}") })
        .unwrap();
}
