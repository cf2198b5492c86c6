//! The pages of the panel, by subject.

mod account;
mod links;
mod messages;
mod people;
mod admin;
mod rooms;
