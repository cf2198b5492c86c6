//! Slack's message formats, for imports and incoming webhooks.

pub(crate) mod markup;
pub(crate) mod payload;
