//! Icons, which take the colour of the text around them.

pub(crate) use client_core::icon::Icon;

use crate::leptos::prelude::*;
use crate::leptos::svg;

/// Draws a symbol, `--icon-size` wide. Screen readers skip it.
pub(crate) fn icon(symbol: Icon) -> AnyView {
    let svg = svg::svg().attr("class", "icon").attr("viewBox", "0 0 24 24").attr("aria-hidden", "true");
    svg.child(svg::path().attr("d", symbol.path())).into_any()
}
