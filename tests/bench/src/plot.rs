//! Panels of horizontal bars, as an SVG file.

use std::fmt::Write as _;

const WIDTH: f64 = 720.0;
const LABEL: f64 = 112.0;
const BAR: f64 = 14.0;
const GAP: f64 = 8.0;
const TITLE: f64 = 34.0;

/// Width of the longest bar of a panel. It leaves space for the text after it.
const LONGEST: f64 = WIDTH - LABEL - 150.0;

/// Colours of Samira's bars and of all others.
const OURS: &str = "#2a9d8f";
const OTHERS: &str = "#8d99ae";

/// Bars with one scale. No text may contain `<` or `&`.
pub(super) struct Panel {
    pub(super) title: String,
    pub(super) bars: Vec<Bar>,
}

pub(super) struct Bar {
    pub(super) label: String,
    pub(super) value: f64,
    /// Text after the end of the bar, with the value in it.
    pub(super) text: String,
    pub(super) is_ours: bool,
}

/// Draws the panels one below the other.
pub(super) fn svg(panels: &[Panel]) -> String {
    let (mut shapes, mut y) = (String::new(), 0.0);
    let mut draw = |shape: std::fmt::Arguments<'_>| writeln!(shapes, "{shape}").expect("a string takes everything");
    for Panel { title, bars } in panels {
        draw(format_args!(r#"<text x="{GAP}" y="{}" font-weight="bold">{title}</text>"#, y + 22.0));
        y += TITLE;
        let largest = bars.iter().map(|bar| bar.value).fold(1.0, f64::max);
        for Bar { label, value, text, is_ours } in bars {
            let (width, baseline) = (value / largest * LONGEST, y + 11.5);
            let colour = if *is_ours { OURS } else { OTHERS };
            draw(format_args!(r#"<text x="{}" y="{baseline}" text-anchor="end">{label}</text>"#, LABEL - 6.0));
            draw(format_args!(r#"<rect x="{LABEL}" y="{y}" width="{width:.1}" height="{BAR}" fill="{colour}"/>"#));
            draw(format_args!(r#"<text x="{:.1}" y="{baseline}">{text}</text>"#, LABEL + width + 5.0));
            y += BAR + GAP;
        }
    }
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {}\" font-family=\"sans-serif\" font-size=\"12\" \
         fill=\"#222222\">\n<rect width=\"100%\" height=\"100%\" fill=\"#ffffff\"/>\n{shapes}</svg>\n",
        y + GAP
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_panel_has_a_scale_of_its_own() {
        let panel = |values: [f64; 2]| {
            let bars = values.map(|value| Bar { label: "bar".into(), value, text: String::new(), is_ours: false });
            Panel { title: String::new(), bars: bars.into() }
        };
        let plot = svg(&[panel([100.0, 200.0]), panel([10.0, 10.0])]);
        let bars_of = |width: f64| plot.matches(&format!("width=\"{width:.1}\"")).count();
        assert_eq!((bars_of(LONGEST), bars_of(LONGEST / 2.0)), (3, 1), "{plot}");
        assert!(plot.starts_with("<svg ") && plot.ends_with("</svg>\n"));
    }
}
