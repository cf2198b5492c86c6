//! The application's icon, for the window and the tray.

use fltk::image::SvgImage;

/// Side length of the icon in pixels. Desktops scale the icon themselves.
pub(crate) const SIDE: u32 = 64;

/// The icon as RGBA, with a dot if there are unread messages.
pub(crate) fn logo(has_unread: bool) -> SvgImage {
    let end = if has_unread { "<circle cx='50' cy='14' r='14' fill='#e5484d'/></svg>" } else { "</svg>" };
    let mut image = SvgImage::from_data(&include_str!("../../../xtask/dist/samira.svg").replace("</svg>", end))
        .expect("it is valid SVG");
    image.normalize();
    image
}
