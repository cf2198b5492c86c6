//! Plots the benchmark results of all codecs for one message.

use super::{CodecRow, MEDIUM};
use crate::plot::{self, Bar, Panel};

/// Draws three panels of bars for `medium_messages_response` as an SVG file: size, time to write, time to read.
pub fn svg(rows: &[CodecRow]) -> String {
    let panel = |title: &str, unit: &str, figure: fn(&CodecRow) -> f64| {
        let bars = rows.iter().filter(|row| row.message == MEDIUM).map(|row| Bar {
            label: row.codec.into(),
            value: figure(row),
            text: format!("{:.0}", figure(row)),
            is_ours: row.codec.ends_with('2'),
        });
        Panel { title: format!("{title}, {MEDIUM} ({unit}; shorter is better)"), bars: bars.collect() }
    };
    plot::svg(&[
        panel("Size", "bytes", |row| row.bytes as f64),
        panel("Time to encode", "ns", |row| row.encode_ns),
        panel("Time to decode", "ns", |row| row.decode_ns),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_codec_has_a_bar_in_every_panel() {
        let row = |codec, bytes| CodecRow { message: MEDIUM, codec, bytes, encode_ns: 10.0, decode_ns: 20.0 };
        let other = CodecRow { message: "small_messages_response", ..row("samira2", 1) };
        let plot = svg(&[row("samira2", 100), row("prost", 200), other]);
        assert_eq!(plot.matches("<rect x=").count(), 6);
        assert_eq!(plot.matches(">samira2<").count(), 3);
    }
}
