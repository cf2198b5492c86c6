//! The login page: logging in and signing up, also with an invitation, a password reset link, a directory, a provider or a
//! second factor. A user who is logged in confirms who they are by logging in again, on the same page.
//!
//! * `state`: the form, its inputs and its requests.
//! * `steps`: the choice of a method, and what may follow the password.
//! * `view`: the texts and fields that follow from the state.

mod state;
mod steps;
mod view;

pub use state::{Input, Login, LoginError, LoginField};
pub use steps::authenticator_uri;
pub use view::LoginView;
