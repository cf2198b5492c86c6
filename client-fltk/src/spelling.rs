//! Checks spelling with the Hunspell dictionaries that the system has for the user's languages.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Once, OnceLock};
use std::{env, fs, thread};

use encoding_rs::{Encoding, UTF_8};
use spellbook::Dictionary;
use unicode_segmentation::UnicodeSegmentation;

use crate::signal::{self, Signal};

/// Where the packages of Linux put dictionaries.
const SYSTEM_DIRECTORIES: [&str; 4] =
    ["/usr/share/hunspell", "/usr/local/share/hunspell", "/usr/share/myspell", "/usr/share/myspell/dicts"];

/// Each dictionary takes some megabytes of memory.
const DICTIONARIES_MAX: usize = 3;

const SUGGESTIONS_MAX: usize = 5;

/// Longest word that is checked, in bytes. A longer one is a code or a key.
const WORD_BYTES_MAX: usize = 64;

/// The dictionaries of the user's languages. A word is right if one of them has it.
pub(crate) struct Speller(Vec<Dictionary>);

impl Speller {
    /// The speller of this user; `None` while it is being loaded, which the first call begins.
    pub(crate) fn of_system() -> Option<&'static Self> {
        static LOADING: Once = Once::new();
        static LOADED: OnceLock<Speller> = OnceLock::new();
        LOADING.call_once(|| {
            thread::spawn(|| {
                LOADED.get_or_init(|| Self::load(&directories(), sys_locale::get_locales()));
                signal::send(Signal::SpellerLoaded);
            });
        });
        LOADED.get()
    }

    /// Loads the dictionaries for languages with tags such as `de-AT`, as far as `directories` have them.
    fn load(directories: &[PathBuf], languages: impl Iterator<Item = String>) -> Self {
        let mut installed = Vec::new();
        for entries in directories.iter().filter_map(|directory| fs::read_dir(directory).ok()) {
            let mut paths = Vec::from_iter(entries.flatten().map(|entry| entry.path()));
            paths.retain(|path| path.extension().is_some_and(|extension| extension == "aff"));
            paths.sort();
            installed.append(&mut paths);
        }
        let mut chosen = Vec::new();
        for path in languages.filter_map(|tag| closest(&installed, &tag)) {
            if !chosen.contains(&path) {
                chosen.push(path);
            }
        }
        Self(chosen.into_iter().filter_map(|path| read(path)).take(DICTIONARIES_MAX).collect())
    }

    /// Whether the system has no dictionary for the user.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The misspelt words of `text`, in bytes. `own_words` count as right.
    pub(crate) fn mistakes(&self, text: &str, own_words: &[String]) -> Vec<Range<usize>> {
        let is_wrong = |word: &str| {
            let word = word.replace('’', "'");
            !own_words.iter().any(|own| own.replace('’', "'") == word) && !self.0.iter().any(|it| it.check(&word))
        };
        prose_words(text).into_iter().filter(|word| !self.is_empty() && is_wrong(&text[word.clone()])).collect()
    }

    /// What may have been meant by a misspelt word, the most likely first.
    pub(crate) fn suggestions(&self, word: &str) -> Vec<String> {
        let mut all = Vec::new();
        for dictionary in &self.0 {
            let mut found = Vec::new();
            dictionary.suggest(word, &mut found);
            found.retain(|suggestion| !all.contains(suggestion));
            all.extend(found.into_iter().take(SUGGESTIONS_MAX.div_ceil(self.0.len())));
        }
        all
    }
}

/// The directories with dictionaries, in the order in which Hunspell prefers them.
fn directories() -> Vec<PathBuf> {
    let mut directories = Vec::from_iter(env::var_os("DICPATH").iter().flat_map(env::split_paths));
    directories.extend(dirs::data_dir().map(|data| data.join("hunspell")));
    directories.extend(SYSTEM_DIRECTORIES.map(PathBuf::from));
    if let Some(programs) = env::var_os("ProgramFiles") {
        let extensions = fs::read_dir(Path::new(&programs).join("LibreOffice/share/extensions"));
        directories.extend(extensions.into_iter().flatten().flatten().map(|extension| extension.path()));
    }
    directories
}

/// The affix file for a language: that of its region, or else that of its home country, or else of any.
fn closest<'p>(installed: &'p [PathBuf], tag: &str) -> Option<&'p PathBuf> {
    let language = tag.split('-').next()?;
    let prefixes = [tag.replace('-', "_"), format!("{language}_{}", language.to_uppercase()), language.to_owned()];
    prefixes.iter().find_map(|prefix| {
        installed.iter().find(|path| {
            let rest = path.file_name().and_then(|name| name.to_str()?.strip_prefix(prefix));
            rest.is_some_and(|rest| rest.starts_with(['.', '_', '-']))
        })
    })
}

/// Reads an affix file and the list of words beside it, in the encoding that the former names.
fn read(affix_file: &Path) -> Option<Dictionary> {
    let affixes = fs::read(affix_file).ok()?;
    let words = fs::read(affix_file.with_extension("dic")).ok()?;
    let label = affixes.split(|&byte| byte == b'\n').find_map(|line| line.strip_prefix(b"SET "));
    let encoding = label.and_then(Encoding::for_label).unwrap_or(UTF_8);
    Dictionary::new(&encoding.decode(&affixes).0, &encoding.decode(&words).0).ok()
}

/// The words of a message that a dictionary could have. That leaves out code, links, mentions, the names of emoji and of
/// files, abbreviations in capitals, and scripts without spaces between words.
fn prose_words(text: &str) -> Vec<Range<usize>> {
    let mut words = Vec::new();
    let mut is_in_code = false;
    for token in text.split_whitespace() {
        let start = text.substr_range(token).map_or(0, |range| range.start);
        let core = token.trim_matches(|c: char| !c.is_alphanumeric() && !matches!(c, '@' | '#' | '`'));
        let is_technical =
            token.starts_with(':') || core.contains(|c: char| c.is_numeric() || "@#`/\\_.:=".contains(c));
        if !is_in_code && !is_technical {
            let is_prose = |word: &str| word.len() <= WORD_BYTES_MAX && word.contains(char::is_lowercase);
            let found = token.unicode_word_indices().filter(|(_, word)| is_prose(word));
            words.extend(found.map(|(at, word)| start + at..start + at + word.len()));
        }
        is_in_code ^= token.matches('`').count() % 2 == 1;
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    fn speller(languages: &[&str]) -> Speller {
        let directory = tempfile::tempdir().unwrap();
        let files: [(&str, &[u8]); 6] = [
            ("en_GB.aff", b"SET UTF-8\nTRY eo\nSFX S Y 1\nSFX S 0 s .\n"),
            ("en_GB.dic", b"4\nthe\nfreezer/S\nisn't\ncolour\n"),
            ("en_US.aff", b"SET UTF-8\n"),
            ("en_US.dic", b"1\ncolor\n"),
            ("de_DE.aff", b"SET ISO8859-1\r\n"),
            ("de_DE.dic", b"1\r\nK\xfchlschrank\r\n"),
        ];
        for (name, content) in files {
            fs::write(directory.path().join(name), content).unwrap();
        }
        Speller::load(&[directory.path().to_owned()], languages.iter().map(ToString::to_string))
    }

    fn mistakes<'t>(speller: &Speller, text: &'t str) -> Vec<&'t str> {
        speller.mistakes(text, &["Samira".to_owned()]).into_iter().map(|word| &text[word]).collect()
    }

    #[test]
    fn word_is_right_in_any_language_of_the_user() {
        let text = "The freezers isn’t Kühlschrank, *tqe* colour color Samira.";
        assert_eq!(mistakes(&speller(&["en-GB", "de-AT"]), text), ["tqe", "color"]);
        assert_eq!(mistakes(&speller(&["en-GB"]), text), ["Kühlschrank", "tqe", "color"]);
        assert!(mistakes(&speller(&["fr-FR"]), text).is_empty());
    }

    #[test]
    fn only_prose_is_checked() {
        let text = "@jrgn #lab :smiel: https://exmple.org/x `rm frzr now` data.csv PCR 7b 冰箱\n```\nlet x\n```\nwrng";
        assert_eq!(mistakes(&speller(&["en-GB"]), text), ["wrng"]);
    }

    #[test]
    fn suggests_what_was_meant() {
        assert_eq!(speller(&["en-GB"]).suggestions("frezer").first().unwrap(), "freezer");
    }
}
