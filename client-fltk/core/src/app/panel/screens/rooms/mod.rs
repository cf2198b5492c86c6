//! The pages about rooms.

mod add;
mod directory;
mod members;
mod settings;
mod topic;

pub(super) use add::AddPeople;
pub(super) use directory::Directory;
pub(super) use members::{MemberSubset, Members, leave};
pub(super) use settings::{NewRoom, Settings};
pub(super) use topic::Topic;
