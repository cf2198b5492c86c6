//! The root of the view model. It owns all parts, and is the only code that sees more than one of them.
//!
//! * `state`: [`App`], and the session that a logout drops.
//! * `msg`: the inputs. `update` routes them, `driver` handles the events of the driver, and `actions` the requests of parts.
//! * `display`: the getters that views use.
//! * `workspace`: the parts of the main page. `navigation` opens and closes them.
//! * `confirmation`: the prompt for a password that the cluster demands, and the requests that wait for it.
//! * `quit`: the question before the program ends, and the wait for the driver.
//! * `welcome`: a new user's first room, and the card that greets them. `new_user` has the state for that.
//! * `gallery`: the pictures that are shown, and the viewer.
//! * `notifier`: system notifications. `subscriptions`: the presence and room events that the driver is asked for.

mod actions;
mod confirmation;
mod display;
mod driver;
mod gallery;
mod msg;
mod navigation;
mod new_user;
mod notifier;
mod quit;
mod state;
mod subscriptions;
mod update;
mod welcome;
mod workspace;

pub use display::Banner;
pub use gallery::Gallery;
pub use msg::Msg;
pub use state::{App, Page};
pub use welcome::{Welcome, WelcomeButton};
pub use workspace::Top;
