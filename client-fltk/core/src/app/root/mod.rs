//! The root of the view model. It owns all parts, and is the only code that sees more than one of them.
//!
//! * `state`: [`App`], and the session that a logout drops.
//! * `msg`: its inputs. `update` passes them on, `driver` handles those of the driver, and `actions` what parts ask for.
//! * `display`: what views read.
//! * `workspace`: the parts of the main page. `navigation` opens and closes them.
//! * `quit`: the question before the program ends, and the wait for the driver.
//! * `gallery`: the pictures that are shown, and the viewer.
//! * `notifier` and `subscriptions`: what the system and the driver are told because of what is on the screen.

mod actions;
mod display;
mod driver;
mod gallery;
mod msg;
mod navigation;
mod notifier;
mod quit;
mod state;
mod subscriptions;
mod update;
mod workspace;

pub use display::Banner;
pub use gallery::Gallery;
pub use msg::Msg;
pub use state::{App, Page};
pub use workspace::Top;
