//! Appearance of the window. [`palette`] has the colours by role, [`paint`] the shapes, and [`sizes`] the distances.
//! [`toolkit`] passes text to FLTK.

pub(crate) mod avatars;
pub(crate) mod images;
pub(crate) mod logo;
pub(crate) mod paint;
pub(crate) mod palette;
mod shapes;
pub(crate) mod sizes;
pub(crate) mod toolkit;

pub(crate) use palette::{Palette, Rgb};
