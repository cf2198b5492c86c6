//! Icons, which take the colour of the text around them.

pub(crate) use client_core::icon::Icon;

use crate::leptos::prelude::*;
use crate::leptos::svg;

/// Draws a symbol, `--icon-size` wide. Screen readers skip it.
pub(crate) fn icon(symbol: Icon) -> AnyView {
    // `style.css` mirrors these in a language that is written from right to left.
    let is_directional =
        matches!(symbol, Icon::Back | Icon::Forward | Icon::Leave | Icon::Reply | Icon::Send | Icon::Share);
    let class = if is_directional { "icon directional" } else { "icon" };
    let svg = svg::svg().attr("class", class).attr("viewBox", "0 0 24 24").attr("aria-hidden", "true");
    svg.child(svg::path().attr("d", symbol.path())).into_any()
}
