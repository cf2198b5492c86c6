//! Writes the list of the emoji picker. The tables of the `emojis` crate would add 100 KB to the browser client.

use std::fmt::Write as _;
use std::path::Path;

use emojis::{Emoji, Group, UnicodeVersion};

fn main() -> std::io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");
    let groups = Group::iter().map(|group| {
        // Fonts lack newer emoji for years. The variants of people by gender and hair would bury everything else.
        let offered = group.emojis().filter(|emoji| {
            emoji.unicode_version() <= UnicodeVersion::new(15, 0)
                && !(group == Group::PeopleAndBody && emoji.as_str().contains('\u{200d}'))
        });
        offered.fold(String::new(), |mut lines, emoji| {
            // Slack names many faces as Unicode does.
            let face = emoji.name().ends_with(" face").then(|| emoji.name().replace(' ', "_"));
            let names = Vec::from_iter(emoji.shortcodes().chain(face.as_deref()));
            _ = writeln!(lines, "{emoji} {}\t{}", emoji.name(), names.join(" "));
            lines
        })
    });
    let directory = std::env::var_os("OUT_DIR").ok_or(std::io::ErrorKind::NotFound)?;
    std::fs::write(Path::new(&directory).join("emoji.txt"), groups.collect::<Vec<_>>().join("\n"))?;

    let modifier_bases = emojis::iter().filter(|emoji| takes_one_skin_tone(emoji));
    let modifier_bases = String::from_iter(modifier_bases.filter_map(|emoji| emoji.as_str().chars().next()));
    std::fs::write(Path::new(&directory).join("modifier_bases.txt"), modifier_bases)
}

/// Whether an emoji is a single character that a skin tone may follow (Unicode Technical Standard #51, section 2.4).
fn takes_one_skin_tone(emoji: &Emoji) -> bool {
    emoji.skin_tones().is_some() && !emoji.as_str().contains('\u{200d}')
}
