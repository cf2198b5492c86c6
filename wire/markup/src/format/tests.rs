use std::ops::Range;

use super::text::PARTS_MAX;
use super::*;

/// The result with tags in place of its ranges.
fn tagged(formatted: &Formatted) -> String {
    let part = |(range, style, _): (Range<usize>, Style, _)| {
        let tags = [
            (style.is_bold, "b"),
            (style.is_italic, "i"),
            (style.is_struck, "s"),
            (style.kind == SpanKind::Code, "c"),
            (style.kind == SpanKind::Link, "a"),
        ];
        let tags: String = tags.into_iter().filter_map(|(is_on, tag)| is_on.then_some(tag)).collect();
        let text = &formatted.text[range];
        if tags.is_empty() { text.to_owned() } else { format!("{tags}({text})") }
    };
    let block = |block: &Block| {
        let parts: String = formatted.parts(block.range.clone()).map(part).collect();
        match block.kind {
            BlockKind::Text => parts,
            BlockKind::Item { marker_bytes } => format!("Item{marker_bytes}[{parts}]"),
            kind => format!("{kind:?}[{parts}]"),
        }
    };
    formatted.blocks.iter().map(block).collect::<Vec<_>>().join("|")
}

fn check(cases: &[(&str, &str)]) {
    for (source, expected) in cases {
        assert_eq!(tagged(&Formatted::parse(source)), *expected, "{source}");
    }
}

#[test]
fn readers_see_what_people_type() {
    for line in include_str!("cases.jsonl").lines() {
        let case: serde_json::Value = serde_json::from_str(line).unwrap();
        let formatted = Formatted::parse(case["typed"].as_str().unwrap());
        assert_eq!(case["shown"], formatted.text);
        let check = |key: &str, has: fn(Style) -> bool| {
            let spans = formatted.spans.iter().filter(|(_, style)| has(*style));
            let found = Vec::from_iter(spans.map(|(range, _)| &formatted.text[range.clone()]));
            assert_eq!(case[key].as_array().cloned().unwrap_or_default(), found, "{key} of {line}");
        };
        check("bold", |style| style.is_bold);
        check("italic", |style| style.is_italic);
        check("struck", |style| style.is_struck);
        check("code", |style| style.kind == SpanKind::Code);
        check("links", |style| style.kind == SpanKind::Link);
    }
}

#[test]
fn signs_that_only_resemble_marks_stay() {
    for text in [
        "rm *.tmp log*",
        "cp *a /tmp/*",
        "find -name '*log*'",
        "**/build/**",
        "src/**/*.rs and **/x",
        "0 */5 * * *",
        "/* note */",
        "/** doc **/",
        "SELECT count(*), max(*)",
        "f(*args, **kwargs)",
        "char *p = (char*) q",
        "x**2 + (y)**(z)",
        "长*宽*高",
        "Lehrer*innen und Schüler*innen",
        "p < .05*, p < .01**",
        "f**k, ****, *****x*****",
        "(*^_^*) *_*",
        "~/a ~5 ~b~ ~~~",
        "it`s Bob`s",
        "x=`date`",
        "` `",
        "\\*a\\*",
        "_a_ __b__",
        "*one\nline*",
        "[x](javascript:y) [a]: b",
        ">",
        ">>> 1",
        "```",
        "```\n```",
        "type ``` before\nand ``` after",
        "a | b\nc | d",
        "  a  \n\n\n\tb",
        "",
    ] {
        check(&[(text, text)]);
    }
}

#[test]
fn marks_at_word_edges_become_styles() {
    check(&[
        ("**a** *b* `c` ***d***\nnext", "b(a) i(b) c(c) bi(d)\nnext"),
        ("**a *b*** ~~*c* `d`~~", "b(a )bi(b) is(c)s( )sc(d)"),
        ("**Ann**'s **Note:** “*so*” 🔴**/dev/sda**", "b(Ann)'s b(Note:) “i(so)” 🔴b(/dev/sda)"),
        ("*a *b* and **2*3**", "*a i(b) and b(2*3)"),
        ("`a`/`b` ``c`d`` ```e``` `F`s `g`", "c(a)/c(b) c(c`d) c(e) `F`s c(g)"),
        ("**중요**합니다 นี่**มาก**นะ 用`ls`看，*好*。", "b(중요)합니다 นี่b(มาก)นะ 用c(ls)看，i(好)。"),
        ("a\u{202e}b\u{2069}c \u{200f}1 \u{61c}2", "abc 1 2"),
        (&format!("a{}b\u{301}", "\u{301}\u{316}".repeat(99)), &format!("a{}b\u{301}", "\u{301}\u{316}".repeat(4))),
    ]);
}

#[test]
fn lines_form_blocks() {
    check(&[
        ("see\n```rust\n  a;\n\n*b*\n```\ndone", "see|Code[c(  a;\n\n*b*)]|done"),
        ("```reboot\nuptime\n```", "Code[c(reboot\nuptime)]"),
        ("```python\nexit()```", "Code[c(python\nexit())]"),
        ("log: ```a\nb``` ok", "log:|Code[c(a\nb)]|ok"),
        ("```\nsplit(\"```\")\n```\n```\nopen", "Code[c(split(\"```\"))]|Code[c(open)]"),
        ("````\n```\na\n```\n````", "Code[c(```\na\n```)]"),
        ("> one\n>\n> > *two*\nyes", "Quote[one\n\n> i(two)]|yes"),
        ("to do:\n* a\n  12. *b*\n\nend", "to do:|Item2[* a]|Item6[  12. i(b)]|\nend"),
        ("| a | **b** |\n|---|--:|\n| `x|y` | |\n| 1 | 2 | 3 |", "Table[b(a)\tb(b)\nc(x|y)\t]|| 1 | 2 | 3 |"),
        (" id | v\n----+---\n  1 | -5\n(1 row)", "Table[b(id)\tb(v)\n1\t-5]|(1 row)"),
    ]);
}

#[test]
fn links_end_before_punctuation_and_show_their_targets() {
    check(&[
        ("[*the* docs](https://a.org/x_(y))", "i(the) docs (a(https://a.org/x_(y)))"),
        ("[https://good.org](https://evil.org)", "a(https://good.org) (a(https://evil.org))"),
        ("![cat](https://a.org/c.png)", "![cat](a(https://a.org/c.png))"),
        (
            "<https://a.org> **https://b.org/** `https://c.org`",
            "<a(https://a.org)> ba(https://b.org/) c(https://c.org)",
        ),
        ("https://a.org/*x*/__y__?a&amp;b", "a(https://a.org/*x*/__y__?a&amp;b)"),
        ("“https://a.org/ü” «www.a.org» 'http://nas:80/a'", "“a(https://a.org/ü)” «a(www.a.org)» 'a(http://nas:80/a)'"),
        (
            "看https://a.org吧 https://a.org/中文。给a@b.org写",
            "看a(https://a.org)吧 a(https://a.org/中文)。给a(a@b.org)写",
        ),
        ("see.https://10.0.0.1:5555/#a/b👍 http://[::1]/", "see.a(https://10.0.0.1:5555/#a/b)👍 a(http://[::1]/)"),
        ("x?bcc=a@b.org", "x?bcc=a(a@b.org)"),
    ]);
    assert_eq!(
        ["Https://a.org/@B", "www.a.org/?u=ftp://b", "a@b.org"].map(link_target),
        ["https://a.org/@B", "https://www.a.org/?u=ftp://b", "mailto:a@b.org"]
    );
}

#[test]
fn plain_text_keeps_only_the_marks_that_change_its_meaning() {
    for (text, plain) in [
        ("**do** *not* `open`", "do not open"),
        ("~~I **really** resign~~ I stay", "~~I really resign~~ I stay"),
        ("> I resign\nDid she say that?", "“I resign”\nDid she say that?"),
        ("```\nls *\n```", "ls *"),
    ] {
        assert_eq!(Formatted::parse(text).to_plain_text(), plain);
    }
}

#[test]
fn mentions_are_whole_names_outside_code_and_links() {
    let names = [(0, "all"), (2, "bob"), (3, "Zoë"), (4, "Zoë Müller")];
    for (text, expected) in [
        ("@bob lunch? (@Bob, **@all**)", &[2, 0][..]),
        ("`@all` ann@bob.org https://x.org/@bob https://x.org/?@bob @bobby @bob.org", &[]),
        ("```\n@bob\n```", &[]),
        ("@Zoë Müller, hi", &[4]),
        ("@Zoë Müllerin", &[3]),
        ("请@bob看", &[2]),
    ] {
        assert_eq!(Formatted::parse(text).mark_mentions(&names), expected, "{text}");
    }
}

#[test]
fn pathological_markup_yields_few_parts() {
    for unit in
        ["*", "*a* ", "> ", "[", "- ", "`a`b", "**a ", "[a](", "1. a\n", "> a\n\nb\n\n", "@bob ", "http", "http://@"]
    {
        let mut formatted = Formatted::parse(&unit.repeat(65_536 / unit.len()));
        formatted.mark_mentions(&[(2, "bob")]);
        assert!(formatted.spans.len() + formatted.blocks.len() <= 3 * PARTS_MAX, "{unit}");
        assert!(formatted.text.len() <= 65_536, "{unit}");
    }
}

#[test]
fn unsafe_or_unlikely_address_is_no_link() {
    for text in [
        "https://a.org∕b.test/",
        "https://a.org@b.test/",
        "https://аpple.com",
        "https:///b.test",
        "file:///etc/passwd",
        "javascript://a.org/",
        "notes.txt",
        "git@a.org:b/c",
    ] {
        check(&[(text, text)]);
    }
}

/// Fragments of markup. A message that repeats one of them is a worst case for some part of the parser.
#[rustfmt::skip]
const FRAGMENTS: &[&str] = &[
    " ", "\n", "\t", "*", "**", " *a", "a* ", "~~", "~*", "`", "` ``", "```", "\n```\n", "a ```b\n", "sh", "> ", "- ",
    "1. ", "[", "](", "[a](", "(", "(*", ")", "|", "a|b\n-|-\n", ".", "\\", "http://a.org/", "www.", "1.1:", "@bob",
    "שם", "重", "ที่", "\u{301}", "\u{200d}", "\u{202e}", "\u{2029}", "🇩",
];

/// Returns the parser's steps for a message of a `prefix`, `count` copies of `fragment`, and `count` plain lines.
fn parsing_steps(prefix: &str, fragment: &str, count: usize) -> usize {
    let text = [prefix, &fragment.repeat(count), &"a\n".repeat(count)].concat();
    work::take();
    let formatted = Formatted::parse(&text);
    assert!(formatted.text.len() <= text.len(), "{fragment:?}");
    work::take()
}

/// Four times the text takes about 4 times the steps if parsing is linear, and up to 16 times if it is quadratic. The
/// texts are small enough to stay below [`PARTS_MAX`], at which the parser would stop early.
#[track_caller]
fn check_linear(prefix: &str, fragment: &str) {
    let small = parsing_steps(prefix, fragment, 50);
    let large = parsing_steps(prefix, fragment, 200);
    assert!(
        small > 0 && large <= 5 * small,
        "{prefix:?}, {fragment:?}: {small} steps, and {large} for 4 times the text"
    );
}

#[test]
fn parsing_is_linear_for_every_pair_of_fragments() {
    for first in FRAGMENTS {
        for second in FRAGMENTS {
            check_linear("", &[*first, second].concat());
            check_linear(first, second);
        }
    }
}

#[test]
fn parsing_is_linear_for_random_fragments() {
    let mut rng = fastrand::Rng::with_seed(1);
    let mut text = |count_max: usize| -> String {
        (0..rng.usize(1..=count_max)).map(|_| FRAGMENTS[rng.usize(..FRAGMENTS.len())]).collect()
    };
    for _ in 0..1000 {
        check_linear(&text(3), &text(4));
    }
}
