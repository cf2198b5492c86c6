//! The work of each parser grows no faster than its input.

use client_core::app::composer::Clipboard;
use client_core::link::Link;
use fuzz_targets::TARGETS;

fn check_target(name: &str, patterns: usize) {
    let target = TARGETS.iter().find(|target| target.name == name).expect("a target of this name");
    growth::assert_linear(&(target.seeds)(), patterns, target.run);
}

macro_rules! targets {
    ($($name:ident: $patterns:literal,)*) => {
        mod work_is_linear {
            $(
                #[test]
                #[ignore = "third-party"]
                fn $name() {
                    super::check_target(stringify!($name), $patterns);
                }
            )*
        }

        #[test]
        fn work_is_counted_for_every_target() {
            assert_eq!(Vec::from_iter(TARGETS.iter().map(|target| target.name)), [$(stringify!($name)),*]);
        }
    };
}

targets! {
    splitter: 20,
    json: 20,
    samira1: 20,
    json2: 20,
    samira2: 20,
    replication: 20,
    sniffer: 20,
    session: 20,
    message: 60,
    name: 20,
    catalogue: 20,
    picture: 20,
    device: 20,
    serial: 20,
}

#[test]
#[ignore = "third-party"]
fn work_is_linear_in_pasted_html() {
    let samples = [
        "<p>a <b>b</b> <i>*c</i> <s>d</s> <code>`e</code></p><pre>f\n</pre>",
        "<ul><li>a<ol><li><a href='http://a.org'>b</a></li></ol></li></ul><blockquote>c<br></blockquote>",
        "<table><tr><th>a|</th><td style='font-weight:700'>&amp;b</td></tr></table><style>.a{}</style><!--c-->",
    ];
    growth::assert_linear(&samples.map(Vec::from), 40, |html| {
        let html = String::from_utf8_lossy(html);
        Clipboard { html: &html, plain: &html }.markup("", 0..0);
    });
}

#[test]
#[ignore = "third-party"]
fn work_is_linear_in_links() {
    let samples =
        ["samira://a.org:5555,[::1]:5556#abcdefghijklmnopqrstuvwxyz/code", "https://a.org/?nodes=b:1,c:2#pin/code"];
    growth::assert_linear(&samples.map(Vec::from), 20, |link| drop(String::from_utf8_lossy(link).parse::<Link>()));
}
