//! The login page. It handles logging in and signing up, including invitations, password reset links, directories,
//! identity providers and second factors. A user who is already logged in reauthenticates on the same page.
//!
//! * `state`: the form, its inputs and its requests.
//! * `steps`: the choice of a method, and what may follow the password.
//! * `authenticator`: the URI with which an app takes a new second factor.
//! * `view`: the texts and fields that follow from the state.

mod authenticator;
mod state;
mod steps;
mod view;

pub use authenticator::authenticator_uri;
pub use state::{Input, Login, LoginError, LoginField};
pub use view::{HelpLink, LoginView};
