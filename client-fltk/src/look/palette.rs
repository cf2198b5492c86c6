//! Colours by role, in a dark, a light and a high-contrast set. No other module names a colour.

use client_core::app::describe::Avatar;

/// Colour as red, green and blue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Rgb(pub(crate) u8, pub(crate) u8, pub(crate) u8);

/// Colours of an alarm's banner. Its answers have them the other way round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BannerColours {
    pub(crate) ground: Rgb,
    pub(crate) text: Rgb,
}

/// Set of colours, by role.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Palette {
    /// Background of the window and of the messages.
    pub(crate) surface: Rgb,
    /// Background of the sidebar.
    pub(crate) panel: Rgb,
    /// Background of fields.
    pub(crate) raised: Rgb,
    /// Background of other people's messages.
    pub(crate) bubble_in: Rgb,
    /// Background of own messages.
    pub(crate) bubble_out: Rgb,
    /// Background of the open conversation in the list.
    pub(crate) selected: Rgb,
    /// Colour of separators, which are one pixel wide.
    pub(crate) line: Rgb,
    /// Edge of menus and popovers, which has to stand out from anything below them.
    pub(crate) floating_edge: Rgb,
    /// Colour of ordinary text.
    pub(crate) text: Rgb,
    /// Colour of less important text.
    pub(crate) text_dim: Rgb,
    /// Colour of less important text on own messages.
    pub(crate) text_dim_out: Rgb,
    /// Colour of lines, links and icons that should be noticed.
    pub(crate) accent: Rgb,
    /// Colour of links on own messages.
    pub(crate) link_out: Rgb,
    /// Background of buttons and badges, with [`Palette::on_fill`] on them.
    pub(crate) accent_fill: Rgb,
    /// Background of buttons under the mouse.
    pub(crate) accent_hover: Rgb,
    /// Background of buttons that delete something.
    pub(crate) danger_fill: Rgb,
    /// Background of the button that answers a call.
    pub(crate) good_fill: Rgb,
    /// Colour of text on filled buttons, badges and circles.
    pub(crate) on_fill: Rgb,
    /// Edge of fields with errors.
    pub(crate) danger: Rgb,
    /// Colour of error texts.
    pub(crate) danger_text: Rgb,
    /// Colour of error texts on own messages.
    pub(crate) danger_text_out: Rgb,
    /// Colour of the text under a field after a success.
    pub(crate) good_text: Rgb,
    /// Background of the banner.
    pub(crate) warning: Rgb,
    /// Colour of text on the banner.
    pub(crate) warning_text: Rgb,
    /// Banner of a real alarm.
    pub(crate) alarm: BannerColours,
    /// Banner of a drill.
    pub(crate) drill: BannerColours,
    /// Banner of an alarm that has not reached anybody, and whatever is about a call for help.
    pub(crate) unsent_alarm: BannerColours,
    /// Banner of an alarm that somebody has taken on.
    pub(crate) taken_alarm: BannerColours,
    /// Banner of an alarm that has ended.
    pub(crate) ended_alarm: BannerColours,
    /// Backgrounds of avatars.
    pub(crate) avatars: [Rgb; Avatar::COLOURS],
    /// Background of the avatar of a deleted account.
    pub(crate) avatar_gone: Rgb,
}

/// Dark modules of a QR code.
pub(crate) const QR_DARK: Rgb = Rgb(0, 0, 0);

/// Light modules of a QR code.
pub(crate) const QR_LIGHT: Rgb = Rgb(0xff, 0xff, 0xff);

/// Background of what is drawn on a picture or a video, and of a video without a poster. It is dark in every theme.
pub(crate) const ON_MEDIA: Rgb = Rgb(0x10, 0x12, 0x16);

/// Backgrounds on which white letters can be read.
const AVATARS: [Rgb; Avatar::COLOURS] = [
    Rgb(0x6d, 0x4a, 0xff),
    Rgb(0xc2, 0x3f, 0x7c),
    Rgb(0x1f, 0x7d, 0x57),
    Rgb(0xa1, 0x5a, 0x12),
    Rgb(0x25, 0x6f, 0xc4),
    Rgb(0xb0, 0x3d, 0x3d),
    Rgb(0x0f, 0x79, 0x86),
    Rgb(0x7a, 0x5c, 0x2e),
];

/// The banners of alarms look the same in the dark and the light theme, so that they are recognised on any screen.
const ALARM: BannerColours = white_on(Rgb(0xc0, 0x1c, 0x28));
const DRILL: BannerColours = white_on(Rgb(0x1c, 0x56, 0xc0));
const UNSENT_ALARM: BannerColours = BannerColours { ground: Rgb(0xff, 0xc1, 0x3b), text: Rgb(0x24, 0x1a, 0x00) };
const TAKEN_ALARM: BannerColours = white_on(Rgb(0x41, 0x4b, 0x5c));
const ENDED_ALARM: BannerColours = white_on(Rgb(0x1a, 0x6e, 0x43));

const fn white_on(ground: Rgb) -> BannerColours {
    BannerColours { ground, text: Rgb(0xff, 0xff, 0xff) }
}

/// Dark theme, the default.
pub(crate) static DARK: Palette = Palette {
    surface: Rgb(0x16, 0x18, 0x1d),
    panel: Rgb(0x1b, 0x1e, 0x24),
    raised: Rgb(0x24, 0x28, 0x31),
    bubble_in: Rgb(0x26, 0x2b, 0x34),
    bubble_out: Rgb(0x2c, 0x4a, 0x80),
    selected: Rgb(0x25, 0x2b, 0x38),
    line: Rgb(0x2e, 0x33, 0x3d),
    floating_edge: Rgb(0x48, 0x4f, 0x5c),
    text: Rgb(0xe6, 0xe8, 0xec),
    text_dim: Rgb(0x9a, 0xa2, 0xb0),
    text_dim_out: Rgb(0xc0, 0xcf, 0xec),
    accent: Rgb(0x6f, 0xa2, 0xff),
    link_out: Rgb(0xbf, 0xd6, 0xff),
    accent_fill: Rgb(0x2f, 0x6a, 0xdb),
    accent_hover: Rgb(0x29, 0x5f, 0xc6),
    danger_fill: Rgb(0xc2, 0x3b, 0x42),
    good_fill: Rgb(0x1a, 0x7f, 0x4b),
    on_fill: Rgb(0xff, 0xff, 0xff),
    danger: Rgb(0xe5, 0x64, 0x6a),
    danger_text: Rgb(0xff, 0x8a, 0x8f),
    danger_text_out: Rgb(0xff, 0xb8, 0xbb),
    good_text: Rgb(0x6f, 0xd0, 0x9d),
    warning: Rgb(0x3a, 0x2f, 0x16),
    warning_text: Rgb(0xf0, 0xc6, 0x74),
    alarm: ALARM,
    drill: DRILL,
    unsent_alarm: UNSENT_ALARM,
    taken_alarm: TAKEN_ALARM,
    ended_alarm: ENDED_ALARM,
    avatars: AVATARS,
    avatar_gone: Rgb(0x5b, 0x63, 0x70),
};

/// Light theme.
pub(crate) static LIGHT: Palette = Palette {
    surface: Rgb(0xff, 0xff, 0xff),
    panel: Rgb(0xf4, 0xf5, 0xf7),
    raised: Rgb(0xee, 0xf0, 0xf3),
    bubble_in: Rgb(0xec, 0xee, 0xf2),
    bubble_out: Rgb(0xd6, 0xe4, 0xff),
    selected: Rgb(0xe3, 0xe9, 0xf5),
    line: Rgb(0xdb, 0xde, 0xe4),
    floating_edge: Rgb(0xb4, 0xba, 0xc4),
    text: Rgb(0x1b, 0x1e, 0x24),
    text_dim: Rgb(0x58, 0x5f, 0x6b),
    text_dim_out: Rgb(0x43, 0x50, 0x69),
    accent: Rgb(0x1f, 0x59, 0xc9),
    link_out: Rgb(0x1b, 0x4d, 0xb0),
    accent_fill: Rgb(0x2f, 0x6a, 0xdb),
    accent_hover: Rgb(0x29, 0x5f, 0xc6),
    danger_fill: Rgb(0xc2, 0x3b, 0x42),
    good_fill: Rgb(0x1a, 0x7f, 0x4b),
    on_fill: Rgb(0xff, 0xff, 0xff),
    danger: Rgb(0xc9, 0x2a, 0x33),
    danger_text: Rgb(0xb3, 0x1f, 0x28),
    danger_text_out: Rgb(0x9c, 0x16, 0x1f),
    good_text: Rgb(0x1a, 0x6e, 0x43),
    warning: Rgb(0xff, 0xf0, 0xcc),
    warning_text: Rgb(0x6b, 0x4a, 0x00),
    alarm: ALARM,
    drill: DRILL,
    unsent_alarm: UNSENT_ALARM,
    taken_alarm: TAKEN_ALARM,
    ended_alarm: ENDED_ALARM,
    avatars: AVATARS,
    avatar_gone: Rgb(0x5b, 0x63, 0x70),
};

/// High-contrast theme. All text has a contrast ratio of at least 7:1, and edges are visible.
pub(crate) static CONTRAST: Palette = Palette {
    surface: Rgb(0x00, 0x00, 0x00),
    panel: Rgb(0x00, 0x00, 0x00),
    raised: Rgb(0x10, 0x10, 0x10),
    bubble_in: Rgb(0x26, 0x26, 0x26),
    bubble_out: Rgb(0x00, 0x32, 0x6e),
    selected: Rgb(0x00, 0x32, 0x6e),
    line: Rgb(0xb4, 0xb4, 0xb4),
    floating_edge: Rgb(0xff, 0xff, 0xff),
    text: Rgb(0xff, 0xff, 0xff),
    text_dim: Rgb(0xe6, 0xe6, 0xe6),
    text_dim_out: Rgb(0xe6, 0xee, 0xff),
    accent: Rgb(0xff, 0xdc, 0x1e),
    link_out: Rgb(0xff, 0xe9, 0x7a),
    accent_fill: Rgb(0x00, 0x4a, 0xa8),
    accent_hover: Rgb(0x00, 0x3a, 0x86),
    danger_fill: Rgb(0x9b, 0x00, 0x10),
    good_fill: Rgb(0x0a, 0x5c, 0x36),
    on_fill: Rgb(0xff, 0xff, 0xff),
    danger: Rgb(0xff, 0x6e, 0x6e),
    danger_text: Rgb(0xff, 0x9c, 0x9c),
    danger_text_out: Rgb(0xff, 0xc4, 0xc4),
    good_text: Rgb(0x7d, 0xff, 0xa8),
    warning: Rgb(0x33, 0x28, 0x00),
    warning_text: Rgb(0xff, 0xee, 0x9c),
    alarm: white_on(Rgb(0xa8, 0x00, 0x12)),
    drill: white_on(Rgb(0x00, 0x4a, 0xa8)),
    unsent_alarm: UNSENT_ALARM,
    taken_alarm: TAKEN_ALARM,
    ended_alarm: white_on(Rgb(0x0a, 0x5c, 0x36)),
    avatars: [
        Rgb(0x3d, 0x1f, 0xb8),
        Rgb(0x8a, 0x12, 0x50),
        Rgb(0x0a, 0x52, 0x36),
        Rgb(0x6e, 0x3a, 0x00),
        Rgb(0x0d, 0x4a, 0x94),
        Rgb(0x8a, 0x1c, 0x1c),
        Rgb(0x05, 0x50, 0x58),
        Rgb(0x57, 0x3e, 0x10),
    ],
    avatar_gone: Rgb(0x40, 0x48, 0x54),
};

impl Palette {
    /// Colour of an avatar, always the same for the same name.
    pub(crate) fn avatar(&self, name: &str) -> Rgb {
        self.avatars[Avatar::colour_of(name)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Relative luminance, as WCAG 2.2 defines it.
    fn luminance(Rgb(red, green, blue): Rgb) -> f64 {
        let linear = |value: u8| {
            let value = f64::from(value) / 255.0;
            if value <= 0.040_45 { value / 12.92 } else { ((value + 0.055) / 1.055).powf(2.4) }
        };
        0.2126 * linear(red) + 0.7152 * linear(green) + 0.0722 * linear(blue)
    }

    fn contrast(one: Rgb, other: Rgb) -> f64 {
        let (one, other) = (luminance(one), luminance(other));
        (one.max(other) + 0.05) / (one.min(other) + 0.05)
    }

    /// Contrast that WCAG AA requires for text of ordinary size.
    const TEXT_MIN: f64 = 4.5;
    /// Contrast that WCAG AAA requires for such text.
    const TEXT_MIN_CONTRAST: f64 = 7.0;
    /// Contrast that WCAG AA requires for shapes that have to be seen.
    const SHAPE_MIN: f64 = 3.0;

    #[test]
    fn palettes_meet_wcag_contrast() {
        let palettes =
            [("dark", &DARK, TEXT_MIN), ("light", &LIGHT, TEXT_MIN), ("contrast", &CONTRAST, TEXT_MIN_CONTRAST)];
        for (name, p, text_min) in palettes {
            let grounds = [
                ("surface", p.surface),
                ("panel", p.panel),
                ("raised", p.raised),
                ("selected", p.selected),
                ("bubble_in", p.bubble_in),
            ];
            let texts = [("text", p.text), ("text_dim", p.text_dim), ("accent", p.accent)];
            let mut pairs: Vec<_> =
                grounds.iter().flat_map(|ground| texts.iter().map(move |text| (*text, *ground))).collect();
            pairs.extend([
                (("text", p.text), ("bubble_out", p.bubble_out)),
                (("text_dim_out", p.text_dim_out), ("bubble_out", p.bubble_out)),
                (("link_out", p.link_out), ("bubble_out", p.bubble_out)),
                (("on_fill", p.on_fill), ("accent_fill", p.accent_fill)),
                (("on_fill", p.on_fill), ("accent_hover", p.accent_hover)),
                (("on_fill", p.on_fill), ("danger_fill", p.danger_fill)),
                (("on_fill", p.on_fill), ("good_fill", p.good_fill)),
                (("danger_text", p.danger_text), ("bubble_in", p.bubble_in)),
                (("on_fill", p.on_fill), ("avatar_gone", p.avatar_gone)),
                (("danger_text", p.danger_text), ("surface", p.surface)),
                (("danger_text", p.danger_text), ("panel", p.panel)),
                (("warning_text", p.warning_text), ("surface", p.surface)),
                (("on_fill", p.on_fill), ("on_media", ON_MEDIA)),
                (("danger_text_out", p.danger_text_out), ("bubble_out", p.bubble_out)),
                (("good_text", p.good_text), ("surface", p.surface)),
                (("warning_text", p.warning_text), ("warning", p.warning)),
                (("accent", p.accent), ("warning", p.warning)),
            ]);
            let banners = [p.alarm, p.drill, p.unsent_alarm, p.taken_alarm, p.ended_alarm];
            pairs.extend(banners.map(|banner| (("text", banner.text), ("an alarm's banner", banner.ground))));
            pairs.extend(p.avatars.iter().map(|&avatar| (("on_fill", p.on_fill), ("avatar", avatar))));
            for ((text, one), (ground, other)) in pairs {
                let contrast = contrast(one, other);
                assert!(contrast >= text_min, "{name}: {text} on {ground}: {contrast:.2}");
            }
            for (shape, one) in [("danger", p.danger), ("accent", p.accent)] {
                let contrast = contrast(one, p.surface);
                assert!(contrast >= SHAPE_MIN, "{name}: {shape}: {contrast:.2}");
            }
        }
    }

    #[test]
    fn high_contrast_edges_are_visible() {
        for ground in [CONTRAST.surface, CONTRAST.panel, CONTRAST.raised] {
            assert!(contrast(CONTRAST.line, ground) >= TEXT_MIN);
        }
    }

    #[test]
    fn avatar_colours_are_stable_and_varied() {
        assert_eq!(DARK.avatar("sam"), DARK.avatar("sam"));
        let colours = ["ann", "bob", "cyd", "dan", "eve", "fay", "gus", "hal"].map(|name| DARK.avatar(name));
        let distinct = colours.iter().enumerate().filter(|(at, colour)| !colours[..*at].contains(colour)).count();
        assert!(distinct >= 4, "{distinct}");
    }
}
