//! The commands for existing messages, notifications and the profile, and the mentions of `chat send`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use client_core::app::describe::notifications;
use client_core::app::{quiet_hours, strings};
use client_core::command::{Answer, Command, MessageSearch};
use client_core::format::MENTION_SIGNS;
use client_core::mentions::{ALL, SYNONYMS_OF_ALL};
use client_core::model::{LinkState, Message};
use client_core::{emoji, mentions};
use serde_json::json;
use wire::v2::Request;
use wire::v2::item::MENTION_ALL;
use wire::v2::notify::NotifyLevel;

use crate::client::{Client, unexpected_answer};
use crate::output::{Output, warn};
use crate::show::{self, Screen};
use crate::{CliError, input, room};

#[derive(Debug, Subcommand)]
pub(crate) enum MessagingCommand {
    /// Replace the text of one of your messages
    Edit {
        /// User name, room:NAME, or '#N' for conversation N
        who: String,
        /// Message number, as shown by history
        number: u64,
        /// The new text. With - or no text, read standard input
        text: Vec<String>,
    },
    /// React to a message with an emoji
    React {
        /// User name, room:NAME, or '#N' for conversation N
        who: String,
        /// Message number, as shown by history
        number: u64,
        /// The emoji, or its name, such as :tada:, tada or 'thumbs up'
        #[arg(allow_negative_numbers = true)]
        emoji: String,
        /// Remove your reaction instead
        #[arg(long)]
        remove: bool,
    },
    /// Send a copy of a message, with its files
    Forward {
        /// User name, room:NAME, or '#N' for conversation N
        who: String,
        /// Message number, as shown by history
        number: u64,
        /// Where to: a user name, room:NAME, or '#N'
        to: String,
    },
    /// Print the link to a conversation, or to a message in it
    Link {
        /// User name, room:NAME, or '#N' for conversation N
        who: String,
        /// Message number, as shown by history
        number: Option<u64>,
    },
    /// Set your status line or picture
    #[command(arg_required_else_help = true)]
    Profile {
        /// One short line; an empty one removes it
        #[arg(long, value_name = "TEXT")]
        status: Option<String>,
        /// A JPEG, PNG, GIF or WebP file, of which the middle square is used
        #[arg(long, value_name = "PATH")]
        picture: Option<PathBuf>,
        /// Remove your picture
        #[arg(long, conflicts_with = "picture")]
        no_picture: bool,
    },
    /// Search the messages that you may see, the newest first
    Search(Search),
    /// Show or choose when a conversation notifies, on all your devices
    Notify {
        /// User name, room:NAME, or '#N' for conversation N
        who: String,
        /// Which messages notify
        level: Option<Level>,
        /// Mute it for so many minutes; 0 unmutes
        #[arg(long, value_name = "MINUTES")]
        mute: Option<u32>,
    },
    /// Show or set the daily time in which none of your devices notifies
    Quiet {
        /// Its beginning and end in local time, such as 22:00 07:00
        #[arg(num_args = 2, value_names = ["FROM", "UNTIL"], value_parser = |text: &str| quiet_hours::parse(text).ok_or("expected a time such as 22:00"))]
        times: Vec<u64>,
        /// Turn quiet hours off
        #[arg(long, conflicts_with = "times")]
        off: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Search {
    /// Words or parts of words that must all occur. An argument with spaces is an exact phrase. Filters are from:NAME,
    /// in:ROOM, before:DATE, after:DATE, on:DATE, has:file and is:pinned
    words: Vec<String>,
    /// Only this conversation: a user name, room:NAME, or '#N'
    #[arg(long = "in", value_name = "WHO")]
    who: Option<String>,
    /// Only messages from this user
    #[arg(long, value_name = "NAME")]
    from: Option<String>,
    /// Only messages from this day on, such as 2026-01-31
    #[arg(long, value_name = "DATE", value_parser = |text: &str| day(text, 0))]
    since: Option<u64>,
    /// Only messages up to the end of this day
    #[arg(long, value_name = "DATE", value_parser = |text: &str| day(text, 1))]
    until: Option<u64>,
    /// Only pinned messages
    #[arg(long)]
    pinned: bool,
    /// Only messages with files
    #[arg(long)]
    has_file: bool,
    /// Only messages that mention you or reply to you
    #[arg(long)]
    mentions: bool,
    /// Only replies to the message with this number
    #[arg(long, value_name = "NUMBER", requires = "who")]
    reply_to: Option<u64>,
    /// Maximum number of messages
    #[arg(short, long, value_name = "N", default_value_t = 20)]
    number: usize,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum Level {
    All,
    Mentions,
    Nothing,
}

/// A command-line value is not a date.
#[derive(Debug, thiserror::Error)]
#[error("expected year-month-day, such as 2026-01-31")]
struct InvalidDay;

fn day(text: &str, later_days: u64) -> Result<u64, InvalidDay> {
    strings::parse_day(text, later_days).ok_or(InvalidDay)
}

pub(crate) fn run(mut client: Client, command: MessagingCommand, out: &mut Output) -> Result<(), CliError> {
    match command {
        MessagingCommand::Edit { who, number, text } => {
            let id = client.conversation(&who)?.id;
            let text = input::message(&text, false)?;
            let mentions = mentioned(&mut client, id, &text);
            let text = client.message(id, number)?.map_or_else(|| text.clone(), |message| message.with_caption(&text));
            client.write(Command::edit(id, number, &text, mentions))?;
            out.done(&format!("edited #{number}"));
        }
        MessagingCommand::React { who, number, emoji, remove } => {
            let unknown = || CliError::Usage(format!("no emoji is called {emoji:?}: give the emoji itself"));
            let emoji = find_emoji(&emoji).ok_or_else(unknown)?;
            client.write(Command::react(client.conversation(&who)?.id, number, emoji, !remove))?;
            out.done(&format!("{} {emoji}", if remove { "removed" } else { "added" }));
        }
        MessagingCommand::Forward { who, number, to } => {
            let source = (client.conversation(&who)?.id, number);
            let command = match client.conversation(&to).map(|found| found.id) {
                Ok(conversation) => Command::forward(source, conversation, 0),
                Err(error) => Command::forward(source, 0, room::person(&mut client, &to).map_err(|_| error)?.user),
            };
            client.write(command)?;
            out.done(&format!("forwarded #{number}"));
        }
        MessagingCommand::Link { who, number } => {
            let url = client.model.url(client.conversation(&who)?.id, number);
            out.either(&json!({"type": "link", "url": url}), &url);
        }
        MessagingCommand::Profile { status, picture, no_picture } => {
            let jpeg = picture.as_deref().map(crate::files::avatar).transpose()?.or(no_picture.then(Vec::new));
            for command in status
                .as_deref()
                .map(Command::set_status)
                .into_iter()
                .chain(jpeg.map(|jpeg| Command::set_picture(None, &jpeg)))
            {
                client.write(command)?;
            }
            out.done("changed");
        }
        MessagingCommand::Quiet { times, off } => match times.try_into().ok().or(off.then_some([0, 0])) {
            Some([start, end]) if start == end && !off => {
                return Err(CliError::Usage("give two different times, or --off".to_owned()));
            }
            Some([start, end]) => {
                client.write(quiet_hours::set(start, end, client_native::env::Clock::start().unix_ms()))?;
                out.done(&if off {
                    "off".to_owned()
                } else {
                    format!("quiet from {}", [start, end].map(quiet_hours::clock).join(" to "))
                });
            }
            None => {
                let (start, end) = quiet_hours::of(&client.model)
                    .map(|it| (quiet_hours::clock(it.start), quiet_hours::clock(it.end)))
                    .unzip();
                out.either(&json!({"type": "quiet", "start": start, "end": end}), &quiet_hours::summary(&client.model));
            }
        },
        MessagingCommand::Search(wanted) => search(client, &wanted, out)?,
        MessagingCommand::Notify { who, level, mute } => notify(client, &who, level, mute, out)?,
    }
    Ok(())
}

/// The emoji that an argument stands for. A short name comes first: a search would take `x` for an X-ray. A name between
/// colons must be complete.
fn find_emoji(typed: &str) -> Option<&str> {
    let name = typed.trim().trim_matches(':').to_lowercase();
    let is_wanted = |found: &&str| {
        !name.is_empty()
            && (!typed.starts_with(':') || emoji::name(found).eq_ignore_ascii_case(&name.replace('_', " ")))
    };
    emojis::get_by_shortcode(&name)
        .map(emojis::Emoji::as_str)
        .or_else(|| emoji::search(typed).into_iter().find(is_wanted))
}

/// Ids of those whom a text mentions. While connected, the members of a room are looked up first. It warns of each
/// mention that notifies nobody.
pub(crate) fn mentioned(client: &mut Client, conversation: u64, text: &str) -> Vec<u64> {
    let can_ask = client.model.room(conversation).is_some() && client.model.link.state == LinkState::Online;
    let mut known_members = vec![MENTION_ALL];
    if can_ask {
        for lookup in mentions::lookups(conversation, text) {
            // Without an answer, only those who are known already are found.
            if let Ok(Answer::Members { members, .. }) = client.ask(lookup) {
                known_members.extend(members.iter().map(|member| member.person.user));
            }
        }
    }
    let found = mentions::resolve(&client.model, conversation, text, &[]);
    for word in &found.unreached {
        warn(strings::notifies_nobody(word));
    }
    for &user in found.users.iter().filter(|user| can_ask && !known_members.contains(user)) {
        if let Ok(Answer::Members { members, .. }) = client.ask(mentions::membership_check(conversation, user))
            && members.iter().all(|member| member.person.user != user)
        {
            warn(strings::not_in_room(&client.model.name(user)));
        }
    }
    found.users
}

/// Takes [`MENTION_ALL`] out of the `mentions` of a reply, unless the message `number` is known not to have such a word. A bot
/// that repeats somebody's `@here` would otherwise notify the whole room in its own name.
pub(crate) fn drop_echoed_mention_of_everybody(
    client: &mut Client,
    conversation: u64,
    number: u64,
    mentions: &mut Vec<u64>,
) {
    if !mentions.contains(&MENTION_ALL) {
        return;
    }
    let page = client.ask(Command::History { conversation, before: number.saturating_add(1), limit: 1 });
    let is_own_choice = matches!(page, Ok(Answer::Messages { messages, .. }) if messages.iter().any(|original| {
        original.number == number && (original.sender == client.model.me() || !has_word_for_everybody(&original.text))
    }));
    if !is_own_choice {
        mentions.retain(|&user| user != MENTION_ALL);
        warn("this reply does not notify everybody, because it may only repeat what somebody else has written");
    }
}

/// This is wider than the rule for mentions, because a script may change what surrounds the word, such as backticks.
fn has_word_for_everybody(text: &str) -> bool {
    let text = text.to_lowercase();
    let mut after_signs = text.split(MENTION_SIGNS).skip(1);
    after_signs.any(|rest| [ALL].iter().chain(&SYNONYMS_OF_ALL).any(|word| rest.starts_with(word)))
}

fn search(mut client: Client, wanted: &Search, out: &mut Output) -> Result<(), CliError> {
    let mut search = MessageSearch {
        conversation: wanted.who.as_ref().map_or(Ok(0), |who| client.conversation(who).map(|found| found.id))?,
        sender: wanted.from.as_ref().map_or(Ok(0), |name| room::person(&mut client, name).map(|person| person.user))?,
        since_ms: wanted.since.unwrap_or(0),
        until_ms: wanted.until.unwrap_or(0),
        pinned: wanted.pinned,
        has_file: wanted.has_file,
        mentioned: wanted.mentions,
        reply_to: wanted.reply_to.unwrap_or(0),
        ..MessageSearch::default()
    };
    crate::filters::apply(&mut client, &wanted.words, &mut search)?;
    let mut screen = Screen::new();
    let mut left = wanted.number;
    let mut has_warned = false;
    while left > 0 {
        let Answer::Found { mut hits, before, indexing, is_local, .. } =
            client.ask(Command::read(Request::Search(search.wire())))?
        else {
            return Err(unexpected_answer());
        };
        if (indexing > 0 || is_local) && !std::mem::replace(&mut has_warned, true) {
            warn(if is_local { strings::FOUND_LOCALLY.to_string() } else { strings::indexing(&indexing) });
        }
        hits.truncate(left);
        client.fetch_names(&hits.iter().map(|(_, hit)| hit.clone()).collect::<Vec<Message>>());
        hits.iter().for_each(|(conversation, hit)| screen.print(out, &client.model, *conversation, hit, true));
        search.before = before;
        left -= hits.len();
        if before == 0 {
            break;
        }
    }
    if left == wanted.number && !out.json {
        warn("no messages found");
    }
    Ok(())
}

fn notify(
    mut client: Client,
    who: &str,
    level: Option<Level>,
    mute: Option<u32>,
    out: &mut Output,
) -> Result<(), CliError> {
    let id = client.conversation(who)?.id;
    let now_ms = client.model.cluster_time_ms(client_native::env::Clock::start().unix_ms());
    let (mut chosen, mut until_ms) = notifications::choice(&client.model, id);
    chosen = level.map_or(chosen, |level| match level {
        Level::All => NotifyLevel::All,
        Level::Mentions => NotifyLevel::Mentions,
        Level::Nothing => NotifyLevel::Nothing,
    });
    until_ms = mute.map_or(until_ms, |minutes| now_ms + 60_000 * u64::from(minutes));
    until_ms = if until_ms > now_ms { until_ms } else { 0 };
    if level.is_some() || mute.is_some() {
        client.write(Command::notify(id, chosen, until_ms))?;
    }
    let word = ["all", "mentions", "nothing"][chosen.number() as usize];
    let muted = if until_ms == 0 { String::new() } else { format!(", muted until {}", show::date_and_time(until_ms)) };
    let value = json!({"type": "notify", "conversation": id, "notify": word, "muted_until_ms": until_ms});
    out.either(&value, &format!("{}: {word}{muted}", show::title(&client.model, id)));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exact_short_name_wins_over_a_search() {
        let names = [":tada:", "tada", "x", "+1", ":-1:", "thumbs up", ":thumbs_up:", "👍🏽"];
        assert_eq!(names.map(find_emoji), ["🎉", "🎉", "❌", "👍", "👎", "👍", "👍", "👍🏽"].map(Some));
        assert_eq!([":tad:", "::", " ", "no such thing"].map(find_emoji), [None; 4]);
    }
}
