//! What CSS media queries say about the screen and the main input.

use crate::leptos::prelude::*;

fn matches(query: &str) -> bool {
    window().match_media(query).ok().flatten().is_some_and(|list| list.matches())
}

/// Whether the main input is a finger, so that focusing a field would open a keyboard over the page.
pub(crate) fn is_touch() -> bool {
    matches("(pointer: coarse)")
}

/// Whether the list and the conversation are side by side. `style.css` has the same width.
pub(crate) fn is_wide() -> bool {
    matches("(min-width: 720px)")
}
