//! The view model with the catalogues that are shipped.

use i18n::pseudo::Pseudo;
use i18n::{Catalogue, Locale};
use wire::v2::Code;
use wire::v2::room::Act;

use super::window::{Window, refused};
use crate::app::{Action, Cmd, LanguageChoice, Languages, Msg, Screen, strings};
use crate::model::tests::{BO, CHAT, ME, person};
use crate::model::{Delta, Message, Notice, Person, Role};

fn in_language<T>(tag: &str, body: impl FnOnce() -> T) -> T {
    i18n::scoped(Locale { catalogue: Some(catalogues::load(tag).unwrap()), ..Locale::default() }, body)
}

fn in_accented_language<T>(body: impl FnOnce() -> T) -> T {
    let catalogue = Catalogue::parse(&catalogues::pseudo(Pseudo::Accented)).unwrap();
    i18n::scoped(Locale { catalogue: Some(catalogue), ..Locale::default() }, body)
}

fn has_english(text: &str) -> bool {
    text.contains(|c: char| c.is_ascii_alphabetic())
}

#[test]
fn ukrainian_has_the_right_forms_for_members_and_months() {
    in_language("uk", || {
        let members = [1, 2, 5, 11, 21].map(strings::member_count);
        assert_eq!(members, ["1 учасник", "2 учасники", "5 учасників", "11 учасників", "21 учасник"]);
        let noon_ms = strings::parse_day("2026-11-03", 0).unwrap() + 12 * 60 * 60 * 1000;
        assert!(strings::calendar_day(noon_ms).starts_with("3 листопада 2026"));
    });
}

#[test]
fn refusals_are_explained_in_every_language_and_keep_their_values() {
    let refusals = [
        (Code::WrongPassword, "wrong password"),
        (Code::QuotaReached, "your storage quota is used up: delete some of your messages first"),
        (Code::NotAllowed, "Settings {name} is banned from this room: a moderator can lift the ban"),
    ];
    for language in catalogues::LANGUAGES {
        for (code, english) in refusals {
            let failure = refused(code, english).unwrap_err();
            let explanation = in_language(language.tag, || strings::failure(&failure));
            assert_ne!(explanation, strings::failure(&failure), "{}", language.tag);
            assert_eq!(explanation.contains("Settings {name}"), code == Code::NotAllowed, "{explanation}");
        }
    }
}

#[test]
fn unknown_error_stays_in_english_and_an_address_stays_as_it_is() {
    in_accented_language(|| {
        assert_eq!(strings::error("a newer server's reason"), "A newer server's reason.");
        assert!(!has_english(&strings::error("10.0.0.5:5555: it cannot be reached")));
    });
}

#[test]
fn every_notice_is_translated_whoever_reads_it() {
    let mut window = Window::logged_in();
    window.receive([Delta::Person(Person { nickname: "Ω".into(), ..person(BO) })]);
    let acts = (0..100).filter(|&act| Act::from_number(act).is_some_and(|act| act != Act::WebhookEnded));
    in_accented_language(|| {
        for act in acts {
            for (by, user, count) in [(ME, BO, 1), (ME, BO, 3), (BO, ME, 1), (BO, ME, 2), (BO, BO, 1)] {
                let notice = Some(Notice { act, by, user, count });
                let text = window.app.model.notice_text(&Message { notice, text: "7".into(), ..Message::default() });
                assert!(!has_english(text.as_ref().unwrap()), "{text:?}");
            }
        }
    });
}

#[test]
fn room_that_is_called_like_a_text_keeps_its_name() {
    let settings = crate::model::RoomSettings { name: "Settings".into(), ..super::window::lab() };
    in_accented_language(|| {
        let mut window = Window::logged_in();
        window.receive([super::window::room(Role::Member, settings)]);
        assert_eq!(window.app.model.title(CHAT), "Settings");
    });
}

#[test]
fn machine_translation_of_a_question_comes_with_the_english_one() {
    in_language("de", || {
        let mut window = Window::in_room(Role::Member);
        let english = window.input(Screen::Leave).labels()[1].clone();
        assert!(english.starts_with("You will get no more messages from"), "{english}");

        let wording = window.input(Msg::LogOut).app.question().unwrap().wording();
        assert_eq!(wording.english.as_deref(), Some("Log out? Your messages stay on the servers."));
        assert_ne!(Some(wording.text), wording.english);
    });
}

#[test]
fn choice_is_saved_and_announced_for_the_next_start() {
    let mut window = Window::logged_in();
    window.app.device.languages = Languages::new(catalogues::LANGUAGES, &["fr-CA".to_owned()], None);
    let accept = window.app.device.languages.offer().unwrap().accept;
    window.input(Screen::Language).input(Action::SetLanguage(accept));
    assert!(window.cmds.contains(&Cmd::SaveLanguage(LanguageChoice::Bundled("fr"))));
    assert!(window.has(strings::LANGUAGE_AT_NEXT_START.tr()));
    assert_eq!(window.app.device.languages.offer(), None);
}

#[test]
fn user_cannot_pass_for_the_operator_in_a_translated_audit_log() {
    use wire::v2::admin::{AdminAct, AuditEntry};
    in_language("uk", || {
        let by_operator = AuditEntry { act: AdminAct::BackUp.number(), ..AuditEntry::default() };
        let text = strings::audit_entry(&by_operator);
        let by = Some(wire::v2::item::Person { username: text.split(' ').next().unwrap(), ..Default::default() });
        assert_ne!(strings::audit_entry(&AuditEntry { by, ..by_operator }), text);
    });
}
