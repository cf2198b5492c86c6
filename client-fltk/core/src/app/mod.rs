//! View model of a graphical client. Its parts are moving here from [`crate::old_app`].

pub mod strings;
