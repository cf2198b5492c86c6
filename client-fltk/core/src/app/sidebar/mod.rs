//! The sidebar: the list of conversations or people, and the search field above it.
//!
//! * `state`: the search, its requests, and what Enter chooses.
//! * `entry`: what a row shows.
//! * `menus`: the menus above the list.

mod entry;
mod menus;
mod sections;
mod state;

pub use entry::ListEntry;
pub use menus::{main_menu, start_menu};
pub use state::{Input, Listed, SectionHead, Sidebar, SidebarView};
