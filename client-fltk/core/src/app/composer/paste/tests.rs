//! The HTML here is written by hand, in the shape that each program puts on the clipboard.

use proptest::prelude::*;
use proptest::sample::select;

use super::*;

/// Plain text without letters, which any HTML has all of.
const ANY_PLAIN: &str = ".";

fn convert(html: &str) -> Option<String> {
    Clipboard { html, plain: ANY_PLAIN }.markup("", 0..0)
}

#[track_caller]
fn check(html: &str, expected: &str) {
    assert_eq!(convert(html).as_deref(), Some(expected));
}

#[test]
fn keeps_styles() {
    check("<b>a </b>b <em>c</em> <del>d</del> <code>e`f</code>", "**a** b *c* ~~d~~ ``e`f``");
    check("<h2>Plan</h2><p>one<br>two &amp;\n three</p><p>four", "**Plan**\n\none\ntwo & three\n\nfour");
    check("<blockquote><p>a</p><p>b</p></blockquote>c", "> a\n>\n> b\n\nc");
    check("Run<pre>\nif a:\n\n  <b>b</b>()\n</pre>", "Run\n```\nif a:\n\n  b()\n```");
}

#[test]
fn neither_shows_marks_nor_hides_signs() {
    check("<b>H</b>ello <i>you</i>", "Hello *you*");
    check("<b>Note:</b>this", "**Note**:this");
    check("<b>a</b> *b* 2*3", "**a** `*b*` `2*3`");
    check("<s>un</s>safe", "~~un~~safe");
}

#[test]
fn keeps_the_targets_of_links() {
    check("see <a href='https://a.org/x y'><b>this</b> </a>now", "see [**this**](https://a.org/x%20y) now");
    check("<b>see <a href=https://a.org>this</a></b>", "**see [this](https://a.org)**");
    check("fact<a href='https://a.org/#1'>[1]</a>", "fact[1] (https://a.org/#1)");
    check("<a href='mailto:ann@a.org'>Ann</a>", "[Ann](ann@a.org)");
    check("<a href=https://a.org><div>Card</div></a>", "[Card](https://a.org)");
    check("a <a href=https://a.org>list<br></a>next", "a [list](https://a.org)\nnext");
}

#[test]
fn keeps_superscripts_and_pictures() {
    check("10<sup>3</sup> H<sub>2</sub>O 10<sup>−6</sup> 2<sup>k+1</sup> 1<sup>st</sup>", "10³ H₂O 10⁻⁶ 2^(k+1) 1st");
    check(
        "<math><msup><mn>10</mn><mn>3</mn></msup><mo>+</mo><mfrac><mn>1</mn><mn>2</mn></mfrac></math>",
        "10³+(1)/(2)",
    );
    check("ok<img alt='👍'><img src=x>, see<img alt='a red door'>here", "ok👍, see a red door here");
}

#[test]
fn keeps_list_markers() {
    check("<ol start=9><li>a<ul><li>b<br>c</ul><li><p>d</p><li value=20>e</ol>", "9. a\n  - b\n    c\n10. d\n20. e");
    check("<ol type=I start=4><li>a</ol><ul><li><input type=checkbox checked>b</ul>", "IV. a\n\n- ☑ b");
}

#[test]
fn keeps_cells_in_their_columns() {
    check(
        "<table><tr><th colspan=2>a<th>b<tr><td rowspan=2>c<td><td>d<br>e<tr><td>f<td>g</table>after",
        "| a |  | b |\n| --- | --- | --- |\n| c |  | d / e |\n|  | f | g |\n\nafter",
    );
    check("<tr><td>a|b<td>c<tr><td>d<td>e", "a|b\tc\nd\te");
    check("<table><tr><td><b>Hello</b><tr><td>layout</table>", "**Hello**\nlayout");
}

#[test]
fn reads_office_programs() {
    let word = "<head><style><!-- /* Styles */ p.MsoNormal, li.MsoNormal {margin:0cm;} --></style></head>\
        <p class=MsoNormal>Buy<o:p></o:p></p>\
        <p style='mso-list:l0 level1 lfo1'><![if !supportLists]><span style='mso-list:Ignore'>3.<span>&nbsp;\n</span>\
        </span><![endif]>milk</p><p style='mso-list:l0 level2 lfo1'><span style='font-family:\"Courier New\"'>\
        <span style='mso-list:\nIgnore'>o<span>&nbsp; </span></span></span>fresh</p>";
    check(word, "Buy\n3. milk\n  - fresh");
    let google_docs = "<b style='font-weight:normal'><p style='margin-bottom:0pt'><span style='font-weight:700'>Area\
        </span><span style='white-space:pre-wrap'> 5 m</span><span style='vertical-align:super'>2</span></p></b>";
    check(google_docs, "**Area** 5 m²");
    let excel = "<style><!--td {font-family:Gothic, monospace} .xl65 {text-decoration:line-through}--></style>\
        <table><tr><td>Item</td><td>Price</td></tr><tr><td>Tea</td><td class=xl65>4</td></tr></table>";
    check(excel, "| Item | Price |\n| --- | --- |\n| Tea | ~~4~~ |");
}

#[test]
fn leaves_code_and_unstyled_text_plain() {
    let editor =
        "<div style='font-family:Iosevka;white-space:pre'><div><span style='font-style:italic'># a</span></div>";
    assert_eq!(convert(editor), None);
    assert_eq!(convert("<pre><b>fn</b> main()</pre>"), None);
    assert_eq!(convert("<p style='color:red'>a *b*</p><p><a href='https://a.org/'>https://a.org</a></p>"), None);
    assert_eq!(convert("<table><tr><td>one cell</td></tr></table>"), None);
    assert_eq!(Clipboard { html: "<b>cut</b>", plain: "cut short" }.markup("", 0..0), None);
}

#[test]
fn fits_the_place_of_the_caret() {
    let list = Clipboard { html: "<ul><li>a</ul>", plain: "a" };
    assert_eq!(list.markup("xy", 1..1).as_deref(), Some("\n- a\n"));
    assert_eq!(list.markup("```\n\n```", 4..4), None);
    assert_eq!(list.markup("``", 1..1), None);
}

#[test]
fn gives_up_beyond_its_limits() {
    assert_eq!(convert(&("<b>".repeat(10_000) + "a")), None);
    assert_eq!(convert("<tr><td colspan=4000000000>a<td>b"), None);
    assert_eq!(convert(&format!("<a href=https://a.org/{}>a</a>", "b".repeat(500_000))), None);
    assert_eq!(convert(&format!("<b>a</b>{}", " ".repeat(HTML_BYTES_MAX))), None);
    assert!(convert(&"<b>a</b>b".repeat(5000)).is_some());
}

const TAGS: &[&str] = &[
    "<b>",
    "</b>",
    "<i>",
    "</i>",
    "<s>",
    "</s>",
    "<code>",
    "</code>",
    "<p>",
    "</p>",
    "<br>",
    "<ol>",
    "<li>",
    "</ol>",
    "<table>",
    "<tr>",
    "<td>",
    "<td rowspan=2>",
    "</table>",
    "<pre>",
    "</pre>",
    "<blockquote>",
    "<sup>",
    "</sup>",
    "<a href=https://a.org>",
    "</a>",
    "<h1>",
    " ",
    "&nbsp;",
    "*",
    "`",
    "|",
    "ж",
    "ж",
    "中",
    "中",
];

proptest! {
    #[test]
    fn keeps_every_letter_in_order(pieces in prop::collection::vec(select(TAGS), 0..30)) {
        let html = pieces.concat();
        let letters = |text: &str| String::from_iter(text.matches(['ж', '中']));
        if let Some(markup) = convert(&html) {
            prop_assert_eq!(letters(&Formatted::parse(&markup).text), letters(&html), "{:?}", markup);
        }
    }
}
