//! Tests of the view model. They use it as a view does, through a [`window::Window`].

mod administration;
mod chat;
mod composer;
mod confirmation;
mod files;
mod forward;
mod login;
mod navigation;
mod notifications;
mod reach;
mod recipients;
mod rooms;
mod search;
mod servers;
mod settings;
mod window;
