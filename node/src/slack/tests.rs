//! Tests of the conversion, by the text that is stored and by what clients show of it.

use markup::format::{BlockKind, Formatted, SpanKind};
use proptest::prelude::*;
use serde_json::{Value, json};
use wire::limits::MESSAGE_TEXT_BYTES_MAX;
use wire::v2::item::MENTION_ALL;

use super::markup::{Converter, Directory, replace_mentions};
use super::payload::dot;
use super::webhook::{MentionOfAll, Parsed, parse};

struct Ann;

impl Directory for Ann {
    fn person(&self, id: &str) -> Option<(u64, &str)> {
        matches!(id, "U1" | "ann").then_some((7, "ann"))
    }
}

#[track_caller]
fn check_mrkdwn(mrkdwn: &str, text: &str, mentions: &[u64]) {
    let mut converter = Converter::new(&Ann);
    assert_eq!((&*converter.mrkdwn(mrkdwn), &*Vec::from_iter(converter.mentions)), (text, mentions));
}

/// The text that a webhook posts for a body.
#[track_caller]
fn posted(body: &str) -> String {
    parse(body.as_bytes(), "").unwrap().text
}

/// The text for a body, and what it says about mentioning everybody.
#[track_caller]
fn with_mention(body: &str) -> (String, MentionOfAll) {
    let Parsed { text, mention_of_all, .. } = parse(body.as_bytes(), "").unwrap();
    (text, mention_of_all)
}

#[track_caller]
fn check(payload: Value, expected: &str) {
    assert_eq!(posted(&payload.to_string()), expected);
}

/// What a client makes of the message for a payload.
#[track_caller]
fn shown(payload: Value) -> Formatted {
    Formatted::parse(&posted(&payload.to_string()))
}

fn spans(formatted: &Formatted, kind: SpanKind) -> Vec<&str> {
    let parts = formatted.parts(0..formatted.text.len()).filter(|part| part.1.kind == kind);
    parts.map(|part| &formatted.text[part.0]).collect()
}

fn text(kind: &str, text: &str) -> Value {
    json!({"type": kind, "text": text})
}

fn styled(text: &str, style: &str) -> Value {
    json!({"type": "text", "text": text, "style": {style: true}})
}

fn section(elements: Value) -> Value {
    json!({"type": "rich_text_section", "elements": elements})
}

fn rich_text(parts: Value) -> Value {
    json!({"blocks": [{"type": "rich_text", "elements": parts}]})
}

#[test]
fn converts_mentions_outside_code() {
    check_mrkdwn("<@U1>, <@U9|old> and <@U8> in <#C9|lab>", "@ann, @old and @U8 in #lab", &[7]);
    for tag in ["<!channel|channel>", "<!here|@here>", "<!everyone>"] {
        check_mrkdwn(&format!("can`t: {tag} <!subteam^S1|@staff>"), "can`t: @all @staff", &[MENTION_ALL]);
    }
    check_mrkdwn("`<!here>` @here ```<@U1>```", "`@here` @here\n```\n@ann\n```", &[]);
}

#[test]
fn mentions_and_links_do_not_merge_with_their_neighbours() {
    check_mrkdwn("cc/<!channel>Down, <@U1>'s<@bob>.", "cc/ @all Down, @ann's @bob.", &[MENTION_ALL, 7]);
    let links = shown(json!({"text": "see<http://a.io/x>,<http://b.io>now (<http://c.io>)."}));
    assert_eq!(spans(&links, SpanKind::Link), ["http://a.io/x", "http://b.io", "http://c.io"]);
}

#[test]
fn converts_links_entities_and_marks() {
    for (mrkdwn, text) in [
        ("<https://a.example/?x&amp;y> <http://setup.py|setup.py>", "https://a.example/?x&y setup.py"),
        ("<mailto:a@b.org|a@b.org> <https://a.example/ann|ann>", "a@b.org ann (https://a.example/ann)"),
        ("<http://a.example|free < 5%> <|no link>", "free < 5% (http://a.example) no link"),
        ("<http://a.io/x | a | b > < http://b.io |c>", "a | b (http://a.io/x) c (http://b.io)"),
        ("<!date^1^{date} at {time}|May 1> <!date^1^{date}^http://a.io|then>", "May 1 then (http://a.io)"),
        ("<!date^86461^Since {date} at {time}.>", "Since 1970-01-02 00:01:01 UTC."),
        ("1 &lt; 2 &amp;lt; <é> < 3 > <std::vec> <!-- a -->", "1 < 2 &lt; <é> < 3 > <std::vec> <!-- a -->"),
        ("*Down:* _db1_ (*twice*), **already**", "**Down:** *db1* (**twice**), **already**"),
        ("~old~ *_both_* ~5 ~/a __init__ /a/*/b/* max(*)", "~~old~~ ***both*** ~5 ~/a __init__ /a/*/b/* max(*)"),
        ("_*both*_ :x:*Down*", "***both*** ❌**Down**"),
        ("2 * 3 * 4, a*b*c, `*p* :x:` *one\nline*", "2 * 3 * 4, a*b*c, `*p* :x:` *one\nline*"),
        ("&gt;said\n&gt;90% full", "> said\n>90% full"),
        ("log: ```*a* &lt; :x:``` end ``` open", "log:\n```\n*a* < :x:\n```\nend ``` open"),
    ] {
        check_mrkdwn(mrkdwn, text, &[]);
    }
}

#[test]
fn keeps_what_only_looks_like_markup() {
    for text in [
        "<!doctype html> <#1 of 3> <|> <|end|> <://> <!here <b>",
        "a <http://a.io or b > c",
        "_$HOME_ and _a_.txt",
        "http://a.io/(_x_)",
        "``a `_b_` :x:``",
    ] {
        check_mrkdwn(text, text, &[]);
    }
    check_mrkdwn("*Cost:* _$5_", "**Cost:** _$5_", &[]);
}

#[test]
fn titles_keep_their_characters() {
    for title in ["2**8", "**kwargs", "a ** b", "x**", "**/build/**", "C:\\", "f(", "/var/"] {
        for payload in [
            json!({"attachments": [{"title": title}]}),
            json!({"blocks": [{"type": "header", "text": text("plain_text", title)}]}),
            json!({"blocks": [text("markdown", &format!("# {title}"))]}),
            json!({"embeds": [{"title": title}]}),
        ] {
            assert_eq!(shown(payload).text, title);
        }
    }
    check(json!({"attachments": [{"fields": [{"title": "2**8", "value": true}]}]}), "**2**8**: true");
}

#[test]
fn clients_find_whole_links() {
    let all = shown(
        json!({"text": "[<http://git.lan/a/b|a/b>:<http://git.lan/a/b/src/main|main>] *<http://ci.lan:8080>* \
         <http://am.lan/#/s?f={job=\"a b\"}|`x`> <https://a.example/:x:/A_(b)|c> <http://w.io/Inc.> <http://w.io/a)|d>"}),
    );
    let expected = [
        "http://git.lan/a/b",
        "http://git.lan/a/b/src/main",
        "http://ci.lan:8080",
        "http://am.lan/#/s?f={job=%22a%20b%22}",
        "https://a.example/:x:/A_(b)",
        "http://w.io/Inc%2E",
        "http://w.io/a%29",
    ];
    assert_eq!(spans(&all, SpanKind::Link), expected);
}

#[test]
fn clients_show_code_blocks_as_they_were_typed() {
    let check = |mrkdwn: &str, code: &[&str]| assert_eq!(spans(&shown(json!({"text": mrkdwn})), SpanKind::Code), code);
    check("try```go\n  a &amp;&amp; *b*```or ```pip <http://a.io/x|a.io/x>```!", &["  a && *b*", "pip a.io/x"]);
    check("```Python\nx\n``` ```ls\n-l``` ```\ngo\nx``` ```bash\n```", &["x", "ls\n-l", "go\nx", "bash"]);
    check("````\n```\n_a_\n```\n````", &["```\n_a_\n```"]);
    check("cut:\n```sh\n*a* :x: _b_", &["*a* :x: _b_"]);
    check("`pip install <git+git://a.io/b>`", &["pip install git+git://a.io/b"]);
    check("``````\n```a```", &["a"]);
}

#[test]
fn converts_markdown() {
    let mut converter = Converter::new(&Ann);
    converter.links_names = true;
    let text = converter.markdown("## Plan\n*a* _b_ @Ann. a@here `@here :x:` :x: &amp;\n```\n# _c_\n```");
    assert_eq!(text, "**Plan**\n*a* *b* @ann. a@here `@here :x:` ❌ &amp;\n```\n# _c_\n```");
    assert_eq!(converter.markdown("~~~sh\n# _c_ @here\n~~~\n_d_"), "```sh\n# _c_ @here\n```\n*d*");
    assert_eq!(converter.markdown("a\n\n    _b_ :x:\n- c\n    - _d_"), "a\n\n    _b_ :x:\n- c\n    - *d*");
    assert_eq!(converter.markdown("```\n# cut :x:"), "```\n# cut :x:");
    assert_eq!(converter.mentions, [7].into());
}

#[test]
fn flattens_attachments() {
    let fields = json!([{"title": "Host", "value": "db1"}, {"title": "Load", "value": 9.5}, {"value": ["late"]}]);
    let alert = json!({"color": "danger", "title": "[FIRING:1] Down", "title_link": "http://am/#/a", "text": "",
        "fallback": "not shown", "fields": fields, "actions": [{"text": "Runbook", "url": "http://wiki"}]});
    check(
        json!({"text": "*Alerts*", "attachments": [alert, {"fallback": "only <http://a|this>"}]}),
        "**Alerts**\n\n🔴 **[FIRING:1] Down** (http://am/#/a)\n**Host**: db1\n**Load**: 9.5\n`[\"late\"]`\n\
         Runbook (http://wiki)\n\nonly this (http://a)",
    );
}

#[test]
fn flattens_blocks_in_place_of_the_text() {
    let item = json!({"elements": [text("text", "see "), {"type": "link", "url": "http://b"}]});
    let blocks = json!([
        {"type": "header", "text": text("plain_text", "Build :x:")},
        {"type": "section", "text": text("mrkdwn", "*failed*"), "fields": [text("plain_text", "*main*")]},
        {"type": "divider"},
        {"type": "context", "elements": [{"type": "image", "image_url": "http://icon"}, text("mrkdwn", "by ann")]},
        {"type": "actions", "elements": [{"type": "button", "text": text("plain_text", "Log"), "url": "http://ci"}]},
        {"type": "rich_text", "elements": [{"type": "rich_text_list", "elements": [item]}]},
    ]);
    check(
        json!({"text": "summary", "blocks": blocks}),
        "**Build ❌**\n**failed**\n*main*\nby ann\nLog (http://ci)\n- see http://b",
    );
    check(json!({"text": "summary", "blocks": [{"type": "future"}]}), "summary");

    let button = json!({"type": "button", "text": text("plain_text", "Approve")});
    check(json!({"text": "Deploy?", "blocks": [{"type": "actions", "elements": [button]}]}), "Deploy?\n[Approve]");
}

#[test]
fn every_kind_of_block_is_shown() {
    let plain = |label| text("plain_text", label);
    let rich = json!({"type": "rich_text", "elements": [section(json!([styled("db1", "bold")]))]});
    let rows =
        json!([[text("raw_text", "Host"), text("raw_text", "Load")], [rich, {"type": "raw_number", "value": 9}]]);
    let graph = json!({"type": "image", "alt_text": "graph", "image_url": "http://g"});
    let menu = json!({"type": "overflow", "options": [{"text": plain("Mute"), "value": "m", "url": "http://m"}]});
    let card = json!({"type": "card", "title": plain("A"), "body": plain("B"), "hero_image": graph});
    for (block, expected) in [
        (json!({"type": "table", "rows": rows}), "| Host | Load |\n| --- | --- |\n| **db1** | 9 |"),
        (json!({"type": "section", "text": plain("A"), "accessory": graph}), "A\ngraph (http://g)"),
        (
            json!({"type": "image", "title": plain("A"), "alt_text": "b", "slack_file": {"url": "http://f"}}),
            "A\nb (http://f)",
        ),
        (json!({"type": "actions", "elements": [menu]}), "Mute (http://m)"),
        (
            json!({"type": "video", "title": plain("A"), "description": plain("B"), "video_url": "http://v"}),
            "A\nB\nhttp://v",
        ),
        (json!({"type": "file", "external_id": "F1", "source": "remote"}), "[file F1]"),
        (json!({"type": "alert", "level": "error", "text": plain("A")}), "error\nA"),
        (json!({"type": "carousel", "elements": [card]}), "A\nB\ngraph (http://g)"),
        (json!({"type": "container", "title": plain("A"), "child_blocks": [rich]}), "A\n**db1**"),
        (
            json!({"type": "plan", "title": "A", "tasks": [{"title": "B", "status": "error", "output": rich}]}),
            "A\nB\nerror\n**db1**",
        ),
        (json!({"type": "input", "label": plain("A"), "element": {"placeholder": plain("B")}}), "A\nB"),
        (
            json!({"type": "data_visualization", "title": "A", "chart": {"segments": [{"label": "b", "value": 2}]}}),
            "A\n**b**: 2",
        ),
    ] {
        check(json!({"blocks": [block]}), expected);
    }
}

#[test]
fn every_element_of_rich_text_is_shown() {
    for (element, expected) in [
        (json!({"type": "broadcast", "range": "here"}), "@all"),
        (json!({"type": "user", "user_id": "ann"}), "@ann"),
        (json!({"type": "usergroup", "usergroup_id": "S1"}), "@S1"),
        (json!({"type": "channel", "channel_id": "C1"}), "#C1"),
        (json!({"type": "team", "team_id": "T1"}), "[team T1]"),
        (json!({"type": "color", "value": "#F405B3"}), "#F405B3"),
        (
            json!({"type": "date", "timestamp": 0, "format": "{ago}", "fallback": "then", "url": "http://d"}),
            "then (http://d)",
        ),
        (json!({"type": "date", "timestamp": 60, "format": "{ago}"}), "1970-01-01 00:01:00 UTC"),
        (json!({"type": "date", "timestamp": i64::MAX}), "9223372036854775807"),
        (json!({"type": "emoji", "name": "+1", "skin_tone": 2}), "👍🏻"),
        (json!({"type": "emoji", "name": "new-one", "unicode": "1f44d-1f3fb"}), "👍🏻"),
        (json!({"type": "emoji", "name": "our-siren"}), ":our-siren:"),
        (json!({"type": "link", "url": "http://a ", "text": "b"}), "b (http://a)"),
        (json!({"type": "message_mention", "channel_id": "C1", "url": "http://m"}), "http://m"),
        (json!({"type": "canvas", "file_id": "F1", "label": "Plan"}), "Plan"),
        (json!({"type": "citation", "text": "[1]", "url": "http://c"}), "[1] (http://c)"),
        (json!({"type": "tag", "text": "P1"}), "P1"),
        (json!({"type": "list_record", "file_id": "F1"}), "[list record F1]"),
        (json!({"type": "future"}), "[future]"),
    ] {
        check(rich_text(json!([section(json!([text("text", "a "), element]))])), &format!("a {expected}"));
    }
}

#[test]
fn rich_text_keeps_its_styles_and_structure() {
    let space = text("text", " ");
    let styles = json!([styled("a \nb", "bold"), space, styled("c", "italic"), space, styled("old", "strike")]);
    check(rich_text(json!([section(styles)])), "**a** \n**b** *c* ~~old~~");
    check(rich_text(json!([section(json!([text("text", "un"), styled("real", "bold")]))])), "unreal");
    check(rich_text(json!([section(json!([text("text", "x="), styled("*p* `q`", "code")]))])), "x= `` *p* `q` ``");

    let items = json!([section(json!([text("text", "a")])), section(json!([text("text", "b")]))]);
    let code = json!([text("text", "```\n&amp; "), {"type": "link", "url": "http://a/'"}, {"type": "broadcast"}]);
    let parts = json!([
        {"type": "rich_text_list", "style": "ordered", "offset": 2, "indent": 1, "elements": items},
        {"type": "rich_text_quote", "elements": [text("text", "c\n\nd")]},
        {"type": "rich_text_preformatted", "language": "sh", "elements": code},
    ]);
    let payload = rich_text(json!([section(json!([text("text", "List:\n")])), {"elements": parts}]));
    let expected = "List:\n  3. a\n  4. b\n> c\n> \n> d\n````sh\n```\n&amp; http://a/'@channel\n````";
    assert_eq!(with_mention(&payload.to_string()), (expected.into(), MentionOfAll::ByText));
}

#[test]
fn mentions_notify_wherever_they_stand() {
    let section = json!([{"type": "section", "text": text("mrkdwn", "down")}]);
    for payload in [
        json!({"attachments": [{"pretext": "<!channel|channel>", "text": "down"}]}),
        json!({"text": "<!here>", "blocks": section}),
        json!({"text": "@channel\r\n\x07\x1b[1;31mdown\x1b[0m", "link_names": 1}),
        json!({"content": "@everyone\ndown"}),
    ] {
        assert_eq!(with_mention(&payload.to_string()), ("@all\ndown".into(), MentionOfAll::Tagged));
    }
    check(json!({"text": "<@ann>", "blocks": section}), "@ann\ndown");
    for allowed in [json!({"parse": []}), json!({}), json!({"users": ["1"]})] {
        let body = json!({"content": "@everyone", "allowed_mentions": allowed}).to_string();
        assert_eq!(with_mention(&body), ("@everyone".into(), MentionOfAll::Forbidden));
    }
}

#[test]
fn fullwidth_sign_is_treated_like_an_ordinary_one() {
    check(json!({"text": "hello", "username": "＠all"}), "`＠all`: hello");
    check(json!({"text": "＠ann", "blocks": [{"type": "section", "text": text("mrkdwn", "down")}]}), "＠ann\ndown");
    let relayed = json!({"content": "＠everyone", "allowed_mentions": {}}).to_string();
    assert_eq!(with_mention(&relayed), ("＠everyone".into(), MentionOfAll::Forbidden));
    assert_eq!(replace_mentions("＠ann @ann a＠ann", |_| Some("ann-2")), "＠ann-2 @ann-2 a＠ann");
}

#[test]
fn nested_quotations_are_marked_once() {
    let quote = |inner| json!({"type": "rich_text_quote", "elements": [inner]});
    let nested = quote(quote(quote(json!({"type": "text", "text": "a\nb"}))));
    check(json!({"blocks": [{"type": "rich_text", "elements": [nested]}]}), "> a\n> b");
}

#[test]
fn alarm_differs_from_its_end() {
    for (text, gap) in [("[db1] load", " "), ("⚠️ load", " "), ("> load", "\n"), ("```\nload\n```", "\n")] {
        check(json!({"attachments": [{"color": "danger", "text": text}]}), &format!("🔴{gap}{text}"));
    }
    check(json!({"text": "db1", "attachments": [{"color": "good"}]}), "db1\n\n🟢");
    check(json!({"text": "db1", "icon_emoji": ":frowning:"}), "😦 db1");
    check(json!({"attachments": {"text": "db1"}, "icon_emoji": ":our-siren:"}), ":our-siren: db1");
    check(json!({"attachments": [{"author_name": "db1", "fallback": "down"}]}), "db1\ndown");
}

#[test]
fn marks_the_colours_of_alerts() {
    for (colours, expected) in [
        ("#D63232 #e01e5a #f00 Red #E45959 #FF9999", "🔴"),
        ("#daa038 #FFA059", "🟡"),
        ("#36a64f 2eb886", "🟢"),
        ("#439FE0", "🔵"),
        ("#cccccc none", ""),
    ] {
        colours.split(' ').for_each(|colour| assert_eq!(dot(colour), expected, "{colour}"));
    }
}

#[test]
fn accepts_the_json_of_other_services() {
    for key in ["message", "msg", "content", "body"] {
        check(json!({key: "2**8 &lt; <b> **is** full"}), "2**8 &lt; <b> **is** full");
    }
    let grafana = json!({"title": "[FIRING:1] Disk", "message": "**Firing**", "state": "alerting", "groupKey": "{}",
        "alerts": [{"status": "firing"}]});
    check(grafana, "**[FIRING:1] Disk**\n**Firing**");
    let uptime_kuma = json!({"msg": "[db1] [🔴 Down] timeout", "heartbeat": {"status": 0}, "monitor": {"id": 1}});
    check(uptime_kuma, "[db1] [🔴 Down] timeout");
    check(json!({"topic": "a", "title": "Disk", "message": "full", "priority": 5, "token": "t"}), "**Disk**\nfull");

    let apprise = json!({"version": "1.0", "title": "", "message": "full", "type": "failure",
        "attachments": [{"filename": "df.txt", "base64": "AA=="}]});
    check(apprise, "full\n**type**: failure\n\n📎 df.txt (a webhook cannot post files)");

    let embed = json!({"title": "Down", "url": "http://a", "description": "_db1_", "color": 0xe7_4c3c,
        "fields": [{"name": "Load", "value": 9}], "footer": {"text": "Gatus"}});
    check(json!({"content": null, "embeds": [embed]}), "🔴 **Down** (http://a)\n*db1*\n**Load**: 9\nGatus");
}

#[test]
fn keys_beside_a_message_are_shown() {
    check(
        json!({"message": "full", "host": "db1", "free": 0, "note": null, "disks": ["sda"]}),
        "full\n**free**: 0\n**host**: db1\n```json\n{\n  \"disks\": [\n    \"sda\"\n  ]\n}\n```",
    );
}

#[test]
fn secrets_of_the_sender_are_never_shown() {
    let too_long_to_indent = json!({"values": vec![1; 20_000], "secret": "s3cr3t", "host": "db1"}).to_string();
    for body in [
        r#"{"host": "db1", "secret": "s3cr3t", "token" : "s3cr3t"}"#,
        r#"[{"host": "db1", "db": {"accessToken": "s3cr3t\"", "X-API-Key": "s3cr3t", "credentials": {"a": "s3cr3t"}}}]"#,
        r#"{"message": "db1", "client_secret": "s3cr3t", "login": {"PASSWORD": "s3cr3t"}}"#,
        r#"{"attachments": [{"fields": [{"title": "db1", "value": {"token": "s3cr3t"}}]}]}"#,
        r#"{"text": "db1 is 19" wide", "token": "s3cr3t"}"#,
        "{'host': 'db1', 'secret': 's3cr3t'}",
        "host=db1&api_key=s3cr3t",
        "message=db1 is full&password=s3cr3t",
        "text=db1 is full&api_key=s3cr3t s3cr3t",
        r"{'text': 'db1's disk is full', 'token':'a\'s3cr3t'}",
        r#"{"message": "db1", "token": s3cr3t}"#,
        r#"'{"message": "db1", "token": "s3cr3t"}'"#,
        "{message: db1 is full, token: s3cr3t}",
        "[{'token': b's3cr3t, s3cr3t', 'message': 'db1'}]",
        r#"data={"message":"db1","token":"s3cr3t"}"#,
        r#"{"secret": ["s3cr3t", {"a": 1, "b": "s3cr3t"}], "message": "a "db1" c"}"#,
        r#"{"message": "db1 said "hi"", "password": "ab"s3cr3t"}"#,
        "message=db1 is full& token=s3cr3t",
        "message=db1 is full;token=s3cr3t",
        r#"{"message": "db1", "data": "{\"token\":\"s3cr3t\"}"}"#,
        &too_long_to_indent,
    ] {
        let text = posted(body);
        assert!(text.contains("db1") && !text.contains("s3cr3t"), "{text}");
    }
}

#[test]
fn what_only_resembles_a_secret_is_shown() {
    let body = r#"{"token_count": 5, "bypass": "on", "has_password": true, "note": "a \"token\": 1", "key": "LAB-7"}"#;
    assert!(!posted(body).contains("[hidden]"));
    assert_eq!(posted("the new password=short"), "the new password=short");
    assert_eq!(posted("login failed, password: expired"), "login failed, password: expired");
}

#[test]
fn unknown_json_is_shown_as_code() {
    assert_eq!(
        posted(r#"{"z":1.10,"id":123456789012345678901234,"a":["\u00e4 \"@all\", ```",{}],"e":[]}"#),
        "````json\n{\n  \"z\": 1.10,\n  \"id\": 123456789012345678901234,\n  \"a\": [\n    \"ä \\\"@all\\\", ```\",\n    {}\n  ],\n  \
         \"e\": []\n}\n````"
    );
    for payload in [
        json!([{"text": "a"}]),
        json!({"text": ["a"]}),
        json!({"title": "a"}),
        json!({"message": {"host": "a"}}),
        json!({"type": "message", "attachments": [{"content": {"body": "a"}}]}),
        json!({"username": "a", "version": 2}),
    ] {
        let shown = shown(payload.clone());
        assert_eq!(Vec::from_iter(shown.blocks.iter().map(|block| block.kind)), [BlockKind::Code]);
        assert_eq!(serde_json::from_str::<Value>(&shown.text).unwrap(), payload);
    }
}

#[test]
fn json_that_is_too_long_with_indentation_is_shown_as_it_was_sent() {
    let json = format!("{}{}0{}", "[".repeat(100), "0,".repeat(20_000), "]".repeat(100));
    assert_eq!(posted(&json), format!("```json\n{json}\n```"));
}

#[test]
fn accepts_forms() {
    let part = |parameters, value| format!("--x\r\nContent-Disposition: form-data; {parameters}\r\n\r\n{value}\r\n");
    let multipart =
        part("name=\"message\"", "a\r\n\r\nb") + &part("name=\"f\"; filename=\"c.png\"", "\0") + "--x--\r\n";
    for (body, expected) in [
        ("text=a", "a"),
        ("channel=%23lab&text=*1%2B1*+is%0A2&username=Big+Bob&", "**Big Bob**: **1+1** is\n2"),
        ("version=1.0&title=Disk&message=is+full", "**Disk**\nis full"),
        ("text=R&D is 100%25 + more&username=bob", "**bob**: R&D is 100%25 + more"),
        ("text=http://a.io/?b=c+d&e=f", "http://a.io/?b=c+d&e=f"),
        ("text=a&text=b", "a\nb"),
        ("text=R&D=5 is fine", "R&D=5 is fine"),
        ("message=a b&host=x", "a b&host=x"),
        ("payload={db1} is down", "{db1} is down"),
        ("message=full&blocks=none", "full\n**blocks**: none"),
        ("attachments=%5B%7B%22text%22%3A%22a%22%7D%5D", "a"),
        (r#"payload={"text":"http://a.io/?b&text=c"}"#, "http://a.io/?b&text=c"),
        (&multipart, "a\n\nb\n📎 c.png (a webhook cannot post files)"),
    ] {
        assert_eq!(posted(body), expected);
    }
}

#[test]
fn plain_text_is_posted_as_it_was_sent() {
    for body in [
        "The backup failed: 100% + 2**8 &lt; <@x> :x: _a_",
        "[FIRING] db1",
        "{db1} is down",
        "{db1} down {prod}",
        "{text: down}",
        r#"{"db1"} is down"#,
        r#"{"host": "db1"} is down"#,
        "{\"up\": 0}\n{\"up\": 1}",
        "load=5&free=0",
        "see http://a.io/?b=c&text=d",
        "--- report ---\n\nfine",
        "42",
    ] {
        assert_eq!(posted(body), body);
    }
    assert_eq!(parse(b"failed\r\n", "Backup").unwrap().text, "**Backup**\nfailed");
}

#[test]
fn bridged_author_is_a_prefix() {
    check(json!({"text": "hello", "username": "Zoë O'Neil"}), "**Zoë O'Neil**: hello");
    check(json!({"content": "> hello", "username": "bob"}), "**bob**:\n> hello");
    check(json!({"text": "hello", "username": "@all\n**`x`**"}), "`@all **'x'**`: hello");
    check(json!({"text": "hello", "username": " \u{202e}"}), "hello");
    check(json!({"text": "hello", "username": "é".repeat(81)}), &format!("**{}…**: hello", "é".repeat(80)));
}

#[test]
fn long_alarm_is_cut() {
    let text = posted(&"é".repeat(50_000));
    assert!(text.len() <= MESSAGE_TEXT_BYTES_MAX && text.starts_with('é') && text.ends_with("for one message.]"));
}

#[test]
fn says_why_a_body_is_no_message() {
    for (body, reason) in [
        ("\x1f\0\0a", "not text"),
        (r#"{"text": }"#, "line 1"),
        (r#"payload={"text": "cut"#, "line 1"),
        ("payload=[]", "nothing"),
        ("{}", "nothing"),
        ("text=", "nothing"),
        (" \r\n", "nothing"),
        (r##"{"text": "", "username": "bob", "channel": "#lab"}"##, "nothing"),
    ] {
        assert!(parse(body.as_bytes(), "").is_err_and(|error| error.to_string().contains(reason)), "{body}");
    }
}

/// Texts with the marks of all dialects, but without tags, entities and names of emoji.
const MARKED: &str = r"(```|\*\*|[*_~`()/$.#\n]|[ aé2]|[ aé2]){0,20}";

/// Whether the characters of `text` that are not in `ignored` appear in `shown`, in the same order.
fn appears_in(text: &str, ignored: &str, shown: &str) -> bool {
    let mut shown = shown.chars();
    text.chars().filter(|&c| !c.is_whitespace() && !ignored.contains(c)).all(|c| shown.any(|other| other == c))
}

proptest! {
    #[test]
    fn any_body_gives_a_valid_text(text in r#"(```|~~~|text=|payload=|\r\n|[<>|*_`:!@&é\r\n\x1b x{}\[\]"=-]){0,24}"#) {
        let blocks = json!([self::text("markdown", &text), {"type": "rich_text", "elements": [styled(&text, "code")]}]);
        let payload = json!({"text": text, "username": text, "attachments": [{"title": text, "text": text, "blocks": blocks}]});
        for body in [payload.to_string(), json!({"other": text}).to_string(), text] {
            if let Ok(Parsed { text, .. }) = parse(body.as_bytes(), "") {
                prop_assert_eq!(wire::text::check(&text), Ok(()));
            }
        }
    }

    #[test]
    fn only_marks_are_hidden(text in MARKED) {
        let mut converter = Converter::new(&());
        let mrkdwn = Formatted::parse(&converter.mrkdwn(&text)).text;
        prop_assert!(appears_in(&text, "*_~`", &mrkdwn), "{mrkdwn:?}");
        let markdown = Formatted::parse(&converter.markdown(&text)).text;
        prop_assert!(appears_in(&text, "*_~`#", &markdown), "{markdown:?}");
    }

    #[test]
    fn conversion_shows_no_mark_that_the_sender_did_not_write(text in r"[*_~()/$. aé2]{0,20}") {
        let shown = Formatted::parse(&Converter::new(&()).mrkdwn(&text)).text;
        prop_assert!(appears_in(&shown, "", &text), "{shown:?}");
    }

    #[test]
    fn title_shows_what_the_same_typed_text_shows(title in r"a(\*\*|[*_~`()/$. aé2]){0,16}a") {
        let header = shown(json!({"blocks": [{"type": "header", "text": text("plain_text", &title)}]}));
        prop_assert_eq!(header.text, Formatted::parse(&title).text);
    }

    #[test]
    fn code_is_left_alone(code in r"a(```|:x:|@all|&amp;|[*_~`<> a])*a") {
        let block = json!({"type": "rich_text_preformatted", "elements": [text("text", &code)]});
        let inline = section(json!([text("text", "b"), styled(&code, "code"), styled("c", "bold")]));
        for part in [block, inline] {
            let shown = shown(rich_text(json!([part])));
            prop_assert_eq!(spans(&shown, SpanKind::Code), [code.as_str()]);
        }
    }

    #[test]
    fn author_forms_no_mention_link_or_mark(name in r"(@all|＠all|www\.a\.io|http://a\.io|```|[*_~`|>\[\]()'\x07\n a-]){1,8}") {
        let mut shown = shown(json!({"text": "a *b* `c`\n--- | ---\n```\nd\n```", "username": name}));
        prop_assert!(shown.mark_mentions(&[(MENTION_ALL, "all")]).is_empty());
        prop_assert!(spans(&shown, SpanKind::Link).is_empty());
        prop_assert!(shown.text.ends_with("a b c\n--- | ---\nd"), "{:?}", shown.text);
        prop_assert!(appears_in(&name, "`\x07", &shown.text), "{:?}", shown.text);
    }
}

#[test]
#[ignore = "third-party"]
fn work_is_linear_in_webhook_bodies() {
    let samples = [
        r#"{"text":"*a* _b_ ~c~ `d` ```e``` <http://a.org|f> <@U1> <!here> :tada: &amp;\n> g\n• h"}"#,
        r#"{"content":"**a** __b__ ~~c~~ [d](http://a.org) @ann # e\n- f\n|g|\\*"}"#,
        r#"{"blocks":[{"type":"section","fields":[{"type":"mrkdwn","text":"*a"}]}],"attachments":[{"title":"b"}]}"#,
        r#"{"alerts":[{"status":"firing","labels":{"alertname":"a"},"annotations":{"summary":"b"}}],"status":"firing"}"#,
        r#"{"a":[{"token":"b","c":"http://d:e@a.org/?key=f"}]}"#,
        "text=*a*+%2Ab&payload=%7B%7D",
        "plain *text* with `marks` @all\n",
    ];
    growth::assert_linear(&samples.map(Vec::from), 100, |body| drop(parse(body, "")));
}

#[test]
#[ignore = "third-party"]
fn work_is_linear_in_imported_markdown() {
    let samples = ["**a** _b_ ~~c~~ `d` [e](http://a.org) ![f](g) @ann :tada:\n# h\n> i\n```\nj\n```\n|k|\\*"];
    growth::assert_linear(&samples.map(Vec::from), 60, |text| {
        Converter::new(&Ann).markdown(&String::from_utf8_lossy(text));
    });
}
