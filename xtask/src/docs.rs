//! `cargo xtask docs`: checks the links of the documentation, and builds it as a site with mdBook.
//!
//! The site has the layout of the repository and a copy of every linked file, so relative links work in both. Its table
//! of contents is derived from docs/README.md.

mod markdown;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Component, Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::cargo::{empty_directory, files_in, root, target_dir};
use crate::set_up::{is_at_least, tool};
use crate::steps::step;

/// A version that conda-forge has, so that CI need not compile it.
const MDBOOK: &str = "0.5.2";

const README: &str = "README.md";
const INDEX: &str = "docs/README.md";

/// The page that is all a small site has to read, and its limit in words. Everything else belongs in the reference pages.
const SMALL_SITES: &str = "docs/operations/small-sites.md";
const SMALL_SITES_WORDS_MAX: usize = 1500;

/// The text of each page, by its path from the root of the repository.
type Pages = BTreeMap<PathBuf, String>;

pub(crate) fn run() -> Result<()> {
    build(&checked_pages()?)
}

/// Checks the links. Builds the site only if mdBook is installed, because compiling it takes minutes.
pub(crate) fn lint() -> Result<()> {
    let pages = checked_pages()?;
    if is_at_least(Path::new("mdbook"), MDBOOK, &["--version"]) {
        return build(&pages);
    }
    println!("   the site is not built, because mdbook {MDBOOK} is not installed");
    Ok(())
}

fn checked_pages() -> Result<Pages> {
    let mut pages = Pages::new();
    read_pages(Path::new(""), &mut pages)?;
    let decisions = listing(Path::new("docs/adr"), &pages);
    pages.insert("docs/adr/README.md".into(), format!("# Architecture decision records\n\n{decisions}"));
    let findings = check(&pages);
    ensure!(findings.is_empty(), "the documentation has errors:\n{}", findings.join("\n"));
    println!("   the links of {} pages are valid", pages.len());
    Ok(pages)
}

/// Reads the pages at the top level and below docs/.
fn read_pages(folder: &Path, pages: &mut Pages) -> Result<()> {
    for file in files_in(&root().join(folder))? {
        let path = file.strip_prefix(root())?;
        if file.is_dir() && path.starts_with("docs") {
            read_pages(path, pages)?;
        } else if is_markdown(path) {
            let text = fs::read_to_string(&file).with_context(|| format!("cannot read {}", file.display()))?;
            pages.insert(path.into(), text);
        }
    }
    Ok(())
}

fn is_markdown(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "md")
}

fn listing(folder: &Path, pages: &Pages) -> String {
    pages.iter().filter_map(|(path, text)| Some(list_item(path.strip_prefix(folder).ok()?, text))).collect()
}

fn list_item(path: &Path, text: &str) -> String {
    format!("- [{}]({})\n", markdown::headings(text).next().unwrap_or("Untitled"), path.display())
}

/// The path that a link on `page` leads to, or `None` if it leaves the repository.
fn resolve(page: &Path, target: &str) -> Option<PathBuf> {
    let file = target.split('#').next()?;
    let mut path = if file.is_empty() { page } else { page.parent()? }.to_owned();
    for component in Path::new(file).components() {
        match component {
            Component::Normal(name) => path.push(name),
            Component::ParentDir => path = path.parent()?.to_owned(),
            Component::CurDir => {}
            Component::RootDir | Component::Prefix(_) => return None,
        }
    }
    Some(path)
}

fn check(pages: &Pages) -> Vec<String> {
    let summary = summary(pages);
    let mut findings = Vec::new();
    for (page, text) in pages {
        if !lists(&summary, page) {
            findings.push(format!("{}: not in {INDEX} or the index of its folder", page.display()));
        }
        if page == Path::new(SMALL_SITES) && text.split_whitespace().count() > SMALL_SITES_WORDS_MAX {
            findings.push(format!("{SMALL_SITES}: over {SMALL_SITES_WORDS_MAX} words; move details to another page"));
        }
        for (at, target) in markdown::links(text) {
            if let Err(error) = check_link(page, target, pages) {
                findings.push(format!("{}:{}: {target}: {error}", page.display(), text[..at].lines().count()));
            }
        }
    }
    findings
}

fn check_link(page: &Path, target: &str, pages: &Pages) -> Result<()> {
    let path = resolve(page, target).context("outside of the repository")?;
    let Some(text) = pages.get(&path) else {
        ensure!(root().join(&path).exists(), "no such file");
        ensure!(!is_markdown(&path), "not a page of the site; move it to docs/");
        return Ok(());
    };
    let anchor = target.split_once('#').map(|(_, anchor)| anchor);
    ensure!(anchor.is_none_or(|anchor| markdown::anchors(text).contains(anchor)), "no such heading");
    Ok(())
}

/// The table of contents. Each section of the index is a part, and the README of a folder adds that folder's pages.
fn summary(pages: &Pages) -> String {
    let mut summary = format!("[Samira]({README})\n[Contents]({INDEX})\n");
    for section in pages[Path::new(INDEX)].split("\n## ").skip(1) {
        summary.extend(["\n# ", section.lines().next().unwrap_or_default(), "\n\n"]);
        add_chapters(Path::new(INDEX), section, 0, pages, &mut summary);
    }
    summary
}

fn add_chapters(index: &Path, text: &str, depth: usize, pages: &Pages, summary: &mut String) {
    for path in markdown::links(text).into_iter().filter_map(|(_, target)| resolve(index, target)) {
        if let Some((path, text)) = pages.get_key_value(&path).or_else(|| pages.get_key_value(&path.join(README)))
            && (depth == 0 || path.parent() == index.parent())
            && !lists(summary, path)
        {
            summary.extend(["  ".repeat(depth), list_item(path, text)]);
            if path.ends_with(README) {
                add_chapters(path, text, depth + 1, pages, summary);
            }
        }
    }
}

fn lists(summary: &str, page: &Path) -> bool {
    summary.contains(&format!("]({})", page.display()))
}

fn build(pages: &Pages) -> Result<()> {
    let mdbook = tool("mdbook", MDBOOK, &["--version"])?;
    let book = target_dir().join("book");
    let source = book.join("src");
    empty_directory(&source)?;
    write(&book.join("book.toml"), include_str!("docs/book.toml"))?;
    write(&source.join("SUMMARY.md"), summary(pages))?;
    for (page, text) in pages {
        let mut copy = text.clone();
        for (at, target) in markdown::links(text).into_iter().rev() {
            let path = resolve(page, target).expect("the links are checked");
            let file = root().join(&path);
            let end = at + target.len();
            if pages.contains_key(&path.join(README)) {
                copy.insert_str(end, &format!("/{README}"));
            } else if file.is_dir() {
                // The site has no directory listings, so only the text of the link remains.
                copy.replace_range(at - "](".len()..=end, "");
                copy.remove(text[..at].rfind('[').context("a link has no text")?);
            } else if !pages.contains_key(&path) {
                write(&source.join(path), fs::read(file)?)?;
            }
        }
        write(&source.join(page), copy)?;
    }
    step("site", Command::new(mdbook).arg("build").arg(&book))?;
    println!("   {}", book.join("html/index.html").display());
    Ok(())
}

fn write(path: &Path, contents: impl AsRef<[u8]>) -> Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(path, contents).with_context(|| format!("cannot write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_dead_links_and_unlisted_pages() {
        let pages = [
            (INDEX, "# Index\n## Part\n[a](a/README.md)"),
            ("docs/a/README.md", "# A\n[b](b.md#b) [c](../c.md)"),
            ("docs/a/b.md", "# B\n[x](#x)\n[y](y.png)\n[z](../../../z)"),
            ("docs/c.md", "# C"),
        ];
        let expected = [
            "docs/a/b.md:2: #x: no such heading",
            "docs/a/b.md:3: y.png: no such file",
            "docs/a/b.md:4: ../../../z: outside of the repository",
            "docs/c.md: not in docs/README.md or the index of its folder",
        ];
        assert_eq!(check(&pages.map(|(path, text)| (path.into(), text.into())).into()), expected);
    }
}
