//! Finds statements like `let (a, b) = (x, y);`, which make the reader match each name with its value by counting.
//!
//! Taking a returned tuple apart is fine, and so is `let (Some(a), Some(b)) = (x, y) else { .. }`.

/// Numbers of the lines on which such a statement begins, counted from 1. The file's test module is not searched.
pub(super) fn find(text: &str) -> Vec<usize> {
    let product = text.split("\nmod tests {").next().unwrap_or_default();
    let mut found = Vec::new();
    let mut offset = 0;
    for (number, line) in (1..).zip(product.split_inclusive('\n')) {
        let rest_of_file = &product[offset..];
        if line.trim_start().starts_with("let (") && is_packed(rest_of_file.trim_start()) {
            found.push(number);
        }
        offset += line.len();
    }
    found
}

/// Whether the `let` statement at the start of `code` binds a tuple pattern to a tuple expression.
fn is_packed(code: &str) -> bool {
    let after_pattern = code.strip_prefix("let ").and_then(skip_tuple);
    let Some((_type, value)) = after_pattern.and_then(|rest| rest.split_once('=')) else {
        return false;
    };
    skip_tuple(value.trim_start()).is_some_and(|rest| rest.starts_with(';'))
}

/// The text after the parentheses with which `code` begins, or `None` if it begins with something else.
fn skip_tuple(code: &str) -> Option<&str> {
    let inside = code.strip_prefix('(')?;
    let mut depth = 1;
    for (index, character) in inside.char_indices() {
        match character {
            '(' => depth += 1,
            ')' => depth -= 1,
            _ => {}
        }
        if depth == 0 {
            return Some(&inside[index + 1..]);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_tuples_on_both_sides() {
        assert_eq!(find("fn f() {\n    let (a, mut b) = (x(1), y);\n}"), [2]);
        assert_eq!(find("let (a, b) =\n    (x, y);"), [1]);
        assert_eq!(find("let (a, b): (u8, Vec<u8>) = (\n    x,\n    y,\n);"), [1]);
    }

    #[test]
    fn accepts_other_uses_of_tuples() {
        let accepted = [
            "let (a, b) = pair();",
            "let (a, b) = (x + y).split();",
            "let (Some(a), Some(b)) = (x, y) else { return };",
            "let pair = (x, y);",
            "#[cfg(test)]\nmod tests {\n    let (a, b) = (x, y);\n}",
        ];
        for code in accepted {
            assert!(find(code).is_empty(), "{code}");
        }
    }
}
