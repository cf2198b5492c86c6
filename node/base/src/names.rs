//! Formats several names as part of a sentence.

/// Joins names in alphabetical order, as in `n1, n2 and n3`. No names give an empty text.
pub fn joined(names: &[impl AsRef<str>]) -> String {
    let mut names: Vec<&str> = names.iter().map(AsRef::as_ref).collect();
    names.sort_unstable();
    match names.split_last() {
        None => String::new(),
        Some((only, [])) => (*only).to_owned(),
        Some((last, others)) => format!("{} and {last}", others.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_sorted_and_only_the_last_follows_an_and() {
        assert_eq!(joined(&[] as &[&str]), "");
        assert_eq!(joined(&["n1"]), "n1");
        assert_eq!(joined(&["n2", "n1"]), "n1 and n2");
        assert_eq!(joined(&["n1", "n3", "n2"]), "n1, n2 and n3");
    }
}
