//! Slack's message formats, for imports and incoming webhooks.

mod body;
pub(crate) mod emoji;
pub(crate) mod markup;
pub(crate) mod payload;
