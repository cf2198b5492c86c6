//! `cargo xtask po`: extracts the texts for translators from the source, and checks the catalogues (docs/translating.md).
//!
//! Debian's xgettext cannot read Rust, so `scan` and `extract` do its work. gettext's own tools merge and check the files.

mod bypass;
mod extract;
mod scan;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use clap::Parser;
use i18n::pseudo::Pseudo;
use i18n::{Catalogue, po};

use crate::extract::Template;

const FOLDER: &str = "client-fltk/po";
const TEMPLATE: &str = "client-fltk/po/samira.pot";

#[derive(Parser)]
#[command(
    name = "cargo xtask po",
    about = "Update client-fltk/po from the source, and show how complete each language is"
)]
struct Args {
    /// Change nothing, and fail if the template is out of date, a catalogue is invalid, or a text bypasses the catalogue
    #[arg(long)]
    check: bool,
    /// Only write the two generated languages for tests and screenshots to this directory
    #[arg(long, value_name = "DIRECTORY", conflicts_with = "check")]
    pseudo: Option<PathBuf>,
}

fn main() -> Result<()> {
    let args = Args::parse();
    let pseudo_directory = args.pseudo.map(std::path::absolute).transpose()?;
    std::env::set_current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../.."))?;
    let template = Template::extract()?;
    if let Some(directory) = pseudo_directory {
        return write_pseudo(&template, &directory);
    }

    if args.check {
        let is_current = fs::read_to_string(TEMPLATE)? == template.to_string();
        ensure!(is_current, "{TEMPLATE} is out of date: run `cargo xtask po`");
        bypass::check()?;
    } else {
        write_if_changed(Path::new(TEMPLATE), &template.to_string())?;
    }
    println!("   {} texts", template.len());
    for path in scan::files_in(FOLDER, "po")? {
        if !args.check {
            merge(&path)?;
        }
        check(&path, &template).with_context(|| path.display().to_string())?;
    }
    Ok(())
}

fn write_pseudo(template: &Template, directory: &Path) -> Result<()> {
    fs::create_dir_all(directory)?;
    let entries = template.entries();
    for language in [Pseudo::Accented, Pseudo::RightToLeft] {
        write_if_changed(&directory.join(format!("{}.po", language.tag())), &language.catalogue(&entries))?;
    }
    Ok(())
}

/// Leaves an unchanged file alone, because a new modification time would rebuild the programs.
fn write_if_changed(path: &Path, content: &str) -> Result<()> {
    if fs::read_to_string(path).ok().as_deref() != Some(content) {
        fs::write(path, content).with_context(|| format!("cannot write {}", path.display()))?;
    }
    Ok(())
}

/// Adds the template's new texts to a catalogue, and removes those that it no longer has.
fn merge(path: &Path) -> Result<()> {
    // gettext would guess the translation of a changed text, and programs use such guesses, because they are `fuzzy`.
    let merged = output(Command::new("msgmerge").args(["--quiet", "--no-fuzzy-matching"]).arg(path).arg(TEMPLATE))?;
    write_if_changed(path, &merged)?;
    let tidied = output(Command::new("msgattrib").args(["--no-obsolete", "--no-location", "--no-wrap"]).arg(path))?;
    write_if_changed(path, &tidied)
}

/// Checks the placeholders and plural forms of a catalogue, and prints how complete it is.
fn check(path: &Path, template: &Template) -> Result<()> {
    output(Command::new("msgfmt").args(["--check", "--use-fuzzy", "--output-file=/dev/null"]).arg(path))?;
    let source = fs::read_to_string(path)?;
    let catalogue = Catalogue::parse(&source)?;
    let tag = path.file_stem().unwrap_or_default().to_string_lossy().replace('_', "-");
    ensure!(catalogue.language() == tag, "the header must say `Language: {tag}`, like the name of the file");

    let is_usable = |entry: &po::Entry| catalogue.get(entry.key()).or(catalogue.get_plural(entry.key(), 1)).is_some();
    for entry in po::parse(&source).unwrap_or_default() {
        let is_translated = !entry.english.is_empty() && entry.forms.iter().any(|form| !form.is_empty());
        ensure!(!is_translated || is_usable(&entry), "a placeholder or a plural form is wrong in:\n{entry}");
    }
    let percent = 100 * template.entries().iter().filter(|entry| is_usable(entry)).count() / template.len();
    println!("   {tag:<8} {percent:>3}% translated, {} not reviewed", catalogue.fuzzy_count());
    Ok(())
}

fn output(command: &mut Command) -> Result<String> {
    let program = command.get_program().display().to_string();
    let output = command.output().with_context(|| format!("cannot run {program}: install gettext"))?;
    ensure!(output.status.success(), "{program} failed:\n{}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?)
}
