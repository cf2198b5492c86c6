//! Distances and sizes in pixels at 100 % scale, on a four-pixel grid.

/// Distance between the edge of a panel and its contents.
pub(crate) const PAD: i32 = 16;
/// Distance between parts that belong together.
pub(crate) const GAP: i32 = 4;
/// Radius of the corners of fields and buttons.
pub(crate) const FIELD_RADIUS: i32 = 8;
/// Radius of the corners of messages.
pub(crate) const BUBBLE_RADIUS: i32 = 16;
/// Font size of ordinary text.
pub(crate) const TEXT: i32 = 14;
/// Font size of times, hints and errors.
pub(crate) const SMALL: i32 = 12;
/// Font size of a page's name.
pub(crate) const TITLE: i32 = 25;
/// Distance between the tops of two lines of text.
pub(crate) const LINE: i32 = 20;
/// Side of an icon in front of a label.
pub(crate) const ICON: i32 = 20;
/// Distance from the left edge of that icon to its label.
pub(crate) const ICON_INDENT: i32 = 32;
/// Diameter of an avatar.
pub(crate) const AVATAR: i32 = 36;
/// Height of a field or a button.
pub(crate) const FIELD: i32 = 40;
/// Height of the bar above a conversation.
pub(crate) const HEADER: i32 = 60;
/// Height of a line in the sidebar's list.
pub(crate) const ROW: i32 = 58;
/// Width of the sidebar beside a conversation.
pub(crate) const SIDEBAR: i32 = 300;
/// Width from which on a window shows the sidebar and a conversation side by side.
pub(crate) const WIDE: i32 = 680;
/// Width of the panel beside a room.
pub(crate) const PANEL: i32 = 340;
/// Width of a thread beside its conversation.
pub(crate) const THREAD: i32 = 400;
/// Width from which on a window shows the panel beside the room, and not in its place.
pub(crate) const WIDE_WITH_PANEL: i32 = 1_040;
/// Width of a form on a page of its own.
pub(crate) const FORM: i32 = 340;
/// Width of a message at most.
pub(crate) const BUBBLE: i32 = 560;
/// Height of the bar at the bottom of the sidebar.
pub(crate) const TABS: i32 = 56;
/// Width and height of a button with an icon.
pub(crate) const ICON_BUTTON: i32 = 36;
/// Width of a switch.
pub(crate) const SWITCH: i32 = 42;
/// Radius of the corners of cards, menus and popovers.
pub(crate) const CARD_RADIUS: i32 = 12;
/// Width of the content of a page at most. Wider fields and buttons look stretched, and wider lines are hard to read.
pub(crate) const COLUMN: i32 = 560;
/// The same for a page that only asks for a confirmation.
pub(crate) const CONFIRMATION: i32 = 456;
/// Space above and below the text of a banner.
pub(crate) const BANNER_EDGE: i32 = 6;
