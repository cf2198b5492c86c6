//! Tests of the view model. They use it as a view does, through a [`window::Window`].

mod administration;
mod alarms;
mod calls;
mod chat;
mod composer;
mod confirmation;
mod emoji;
mod files;
mod forward;
mod languages;
mod login;
mod media;
mod meetings;
mod menus;
mod navigation;
mod notifications;
mod pins;
mod reach;
mod recipients;
mod rooms;
mod search;
mod servers;
mod settings;
mod threads;
mod welcome;
mod window;
