//! Rooms: conversations with roles (docs/adr/0048).
//!
//! * [`settings`]: creating, configuring and deleting a room.
//! * [`roles`]: joining, leaving, and every other change of a role.
//! * `limit`: how many rooms a user can be in.
//! * `members`: the changes of membership that other features make.
//! * [`timeline`]: who may post and delete, read positions, and notices.
//!
//! Invariants: a room with members has an owner, unless it is the default room or an administrator has
//! removed the owner. Its `size` is the number of its members. No rule but the end of a roll call
//! reads the list of members, and a message changes no membership.

pub(crate) mod limit;
pub(crate) mod members;
pub mod roles;
pub mod settings;
pub(crate) mod timeline;

pub use roles::SetRole;
pub use settings::{ConfigureRoom, CreateRoom};
