//! Converts the messages of Slack and of other programs into our formatting, for imports and incoming webhooks.
//!
//! The result follows the rule of typed text (ADR 60): in doubt a character is shown, and code is left alone.
//!
//! * [`body`]: reads the body of a webhook request, which is JSON, a form or plain text.
//! * [`webhook`]: turns that body into one message.
//! * [`secrets`]: hides the credentials in what is shown as it was sent.
//! * [`alert`]: derives what the request reports to an alarm room.
//! * [`payload`], [`blocks`], [`rich_text`]: flatten a message of Slack with its attachments and blocks.
//! * [`markup`], [`emoji`]: convert Slack's mrkdwn and Mattermost's Markdown.
//! * [`compose`]: writes our formatting, and checks it with the parser of the clients.

pub(crate) mod alert;
mod blocks;
mod body;
mod compose;
pub(crate) mod emoji;
pub(crate) mod markup;
pub(crate) mod payload;
mod rich_text;
mod secrets;
#[cfg(test)]
mod tests;
pub(crate) mod webhook;
