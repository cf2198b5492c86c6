//! Detects import cycles among files and among folders. Two files form a cycle if each imports the other, directly or
//! transitively.
//!
//! An import is a path that begins with `crate`, `super` or `self`, in a `use` or elsewhere. A `pub use` is no import,
//! because its users depend on the file that defines the item. Tests do not count.

use std::collections::{BTreeMap, BTreeSet};

/// Path of a module in its crate; `[]` for the crate itself.
type Module = Vec<String>;

/// All modules, each with those that it imports.
type Graph<T> = BTreeMap<T, BTreeSet<T>>;

/// Cycles among nested folders of the server that are older than the check for them. Their files form no cycle. An entry
/// must match exactly, so no folder can join one, and none may be added.
const TOLERATED: [&str; 3] = [
    "features/accounts, features/rooms",
    "raft/adapter, raft/election, raft/incoming, raft/io, raft/membership, raft/monitor",
    "service/auth, service/backend, service/legacy, service/policy, service/sessions, service/v2, service/work",
];

/// Describes every import cycle among the files of each crate, and among its folders.
pub(super) fn find(sources: &[(String, String)]) -> Vec<String> {
    let mut crates: BTreeMap<String, BTreeMap<Module, &str>> = BTreeMap::new();
    for (path, text) in sources {
        if let Some((root, module)) = place(path) {
            crates.entry(root).or_default().insert(module, text);
        }
    }
    let mut found = Vec::new();
    for (root, files) in &crates {
        let graph: Graph<Module> =
            files.iter().map(|(module, text)| (module.clone(), imports(module, text, files))).collect();
        let names = |cycle: &[Module]| Vec::from_iter(cycle.iter().map(|module| module.join("/"))).join(", ");
        let of_files = cycles(&graph);
        for cycle in &of_files {
            found.push(format!("{root}: these files import each other: {}", names(cycle)));
        }
        for cycle in &cycles(&siblings(&graph)) {
            if !of_files.contains(cycle) && !TOLERATED.contains(&names(cycle).as_str()) {
                found.push(format!("{root}: these folders import each other: {}", names(cycle)));
            }
        }
    }
    found
}

/// Crate of a source file, and its module there; `None` for tests and build scripts.
fn place(path: &str) -> Option<(String, Module)> {
    let (package, inside) = path.split_once("/src/")?;
    let (root, inside) = match inside.strip_prefix("bin/").and_then(|rest| rest.split_once('/')) {
        Some((program, rest)) => (format!("{package}/src/bin/{program}"), rest),
        None => (format!("{package}/src"), inside),
    };
    let mut module: Module = inside.strip_suffix(".rs")?.split('/').map(ToOwned::to_owned).collect();
    if module.iter().any(|name| name == "tests") {
        return None;
    }
    if module.last().is_some_and(|last| ["mod", "lib", "main"].contains(&last.as_str())) {
        module.pop();
    }
    Some((root, module))
}

/// Files of the same crate that a module imports.
fn imports(module: &Module, text: &str, files: &BTreeMap<Module, &str>) -> BTreeSet<Module> {
    let mut found = BTreeSet::new();
    for path in paths(&code_of(text)) {
        let mut base = match path.first().map(String::as_str) {
            Some("crate") => Module::new(),
            Some("self" | "super") => module.clone(),
            _ => continue,
        };
        let mut rest = path.iter().peekable();
        while let Some(step) = rest.next_if(|step| ["crate", "self", "super"].contains(&step.as_str())) {
            if step == "super" {
                base.pop();
            }
        }
        base.extend(rest.cloned());
        while !files.contains_key(&base) && !base.is_empty() {
            base.pop();
        }
        if base != *module && files.contains_key(&base) {
            found.insert(base);
        }
    }
    found
}

/// Code of a file without comments, string literals, tests and `pub use`.
fn code_of(text: &str) -> String {
    let mut code = String::new();
    for line in text.lines() {
        // By convention the tests are the last item in a file.
        if line.ends_with("mod tests {") {
            break;
        }
        let line = line.split("//").next().unwrap_or_default();
        // Every second part is inside quotation marks.
        code.extend(line.split('"').step_by(2));
        code.push('\n');
    }
    let mut kept = String::new();
    let mut rest = code.as_str();
    while let Some(at) = rest.find("pub") {
        let (before, from) = rest.split_at(at);
        kept.push_str(before);
        let visibility = if from.starts_with("pub(") { from.find(')').map_or(3, |end| end + 1) } else { 3 };
        let after = &from[visibility..];
        rest = match after.trim_start().strip_prefix("use ") {
            Some(handed_on) => handed_on.split_once(';').map_or("", |(_, rest)| rest),
            None => after,
        };
    }
    kept + rest
}

/// All paths in the code. A grouped import counts as several paths.
fn paths(code: &str) -> Vec<Module> {
    let mut found = Vec::new();
    let mut groups: Vec<Module> = Vec::new();
    let mut path = Module::new();
    let mut rest = code;
    while let Some(first) = rest.chars().next() {
        if first.is_alphabetic() || first == '_' {
            let end = rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len());
            path.push(rest[..end].to_owned());
            rest = &rest[end..];
            if let Some(after) = rest.strip_prefix("::") {
                rest = after;
                if let Some(group) = rest.strip_prefix('{') {
                    groups.push(std::mem::take(&mut path));
                    path.clone_from(groups.last().expect("it was just put there"));
                    rest = group;
                }
                continue;
            }
        } else {
            rest = &rest[first.len_utf8()..];
            if first == '}' {
                groups.pop();
                path = groups.last().cloned().unwrap_or_default();
                continue;
            }
        }
        let root = groups.last().cloned().unwrap_or_default();
        if path.len() > root.len() {
            found.push(std::mem::replace(&mut path, root));
        } else {
            path = root;
        }
    }
    found
}

/// Imports between the folders and files that have the same parent, at any depth.
fn siblings(graph: &Graph<Module>) -> Graph<Module> {
    let mut between = Graph::new();
    for (from, imported) in graph {
        for to in imported {
            if let Some(depth) = from.iter().zip(to).position(|(one, other)| one != other) {
                between.entry(from[..=depth].to_vec()).or_insert_with(BTreeSet::new).insert(to[..=depth].to_vec());
            }
        }
    }
    between
}

/// Strongly connected components that contain a cycle.
fn cycles<T: Ord + Clone>(graph: &Graph<T>) -> Vec<Vec<T>> {
    let reaches: BTreeMap<&T, BTreeSet<&T>> = graph.keys().map(|from| (from, reached(graph, from))).collect();
    let mut found: Vec<Vec<T>> = Vec::new();
    for (&from, seen) in &reaches {
        if seen.contains(from) && !found.iter().any(|cycle| cycle.contains(from)) {
            let both = seen.iter().filter(|to| reaches.get(**to).is_some_and(|back| back.contains(from)));
            found.push(both.map(|to| (*to).clone()).collect());
        }
    }
    found
}

/// Everything that `from` imports, directly or not.
fn reached<'g, T: Ord>(graph: &'g Graph<T>, from: &'g T) -> BTreeSet<&'g T> {
    let mut seen = BTreeSet::new();
    let mut next = vec![from];
    while let Some(at) = next.pop() {
        let onwards = graph.get(at).into_iter().flatten();
        next.extend(onwards.filter(|to| seen.insert(*to)));
    }
    seen
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(files: &[(&str, &str)]) -> usize {
        let sources: Vec<_> = files.iter().map(|(path, text)| ((*path).to_owned(), (*text).to_owned())).collect();
        find(&sources).len()
    }

    #[test]
    fn detects_file_cycles_in_every_import_syntax() {
        let b = ("x/src/a/b.rs", "use super::c::{D, E};\nuse super::{d, e::F};");
        for back in ["use crate::a::{c, b::F};", "fn f() { super::b::f() }", "use super::b;"] {
            assert_eq!(found(&[b, ("x/src/a/c.rs", back)]), 1, "{back}");
        }
        for fine in [
            "use crate::a::d::F;",
            "// super::b",
            "\"super::b\"",
            "pub use super::b::F;",
            "pub(crate) mod tests {\nuse super::b;",
        ] {
            assert_eq!(found(&[b, ("x/src/a/c.rs", fine)]), 0, "{fine}");
        }
    }

    #[test]
    fn detects_folder_cycles_without_file_cycles() {
        let files = [("x/src/a/b.rs", "use crate::c::d::E;"), ("x/src/c/f.rs", "use crate::a::g::H;")];
        let others = [("x/src/c/d.rs", ""), ("x/src/a/g.rs", "")];
        assert_eq!(found(&[files, others].concat()), 1);
    }

    #[test]
    fn detects_cycles_between_nested_folders() {
        let panel = ("x/src/app/panel/form.rs", "use crate::app::files::Card;");
        let others = [("x/src/app/files/mod.rs", ""), ("x/src/app/panel/state.rs", "")];
        for (back, count) in [("use crate::app::panel::state::Screen;", 1), ("use crate::model::Blob;", 0)] {
            assert_eq!(found(&[&[panel, ("x/src/app/files/staging.rs", back)], &others[..]].concat()), count, "{back}");
        }
    }
}
