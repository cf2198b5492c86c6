//! The command `node push`. It runs in the operator's own process, and talks to the node over the admin socket.

use std::io;
use std::path::{Path, PathBuf};

use node_base::program::NODE;

use super::admin::{self, AskError, Examined, Request};
use crate::config::push_command::{PushCommand, PushKind};
use crate::config::resolved::read_token;
use crate::push::{Change, Counts, Ntfy, PushStatus, WebPush, origin_of};

/// Why `node push` has failed.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// The URL of a push service or of the ntfy server is malformed, or has a path.
    #[error(
        "nothing was changed: expected only a scheme, a host and a port, like https://push.example.org or \
         http://192.168.1.9:2586"
    )]
    NotAnOrigin,
    /// The file with the access token for ntfy cannot be read, or the token is too short.
    #[error("--token-file {file}: {error}")]
    UnreadableToken {
        /// The value of `--token-file`.
        file: PathBuf,
        /// Why the file could not be used.
        error: io::Error,
    },
    /// The file with the access token for ntfy contains characters that no token has, such as spaces between words.
    #[error("--token-file {file}: it must hold only the token")]
    MalformedToken {
        /// The value of `--token-file`.
        file: PathBuf,
    },
    /// The node does not answer, or has refused the request.
    #[error(transparent)]
    Ask(#[from] AskError),
}

/// Runs `node push` against the node in `directory`, and returns the resulting status. If the command turns a kind of
/// push on, the node also contacts the push services, and the status has a warning for each that it cannot reach.
///
/// # Errors
/// See [`CommandError`].
pub fn run(directory: &Path, command: Option<PushCommand>) -> Result<PushStatus, CommandError> {
    let command = command.unwrap_or(PushCommand::Show);
    let turns_on = matches!(command, PushCommand::Web { .. } | PushCommand::Ntfy { .. });
    let change = change_of(command)?;

    let mut status: PushStatus = admin::ask(directory, &Request::Push { change })?;
    if turns_on {
        let Examined { faults, .. } = admin::ask(directory, &Request::CheckPush)?;
        status.warnings.extend(faults);
    }
    if let Some(ntfy) = &status.settings.ntfy {
        status.warnings.extend(ntfy_warnings(ntfy));
    }
    Ok(status)
}

/// Replaces the cluster's VAPID key, if it has one. Whoever has the old key and a copy of the state can show any
/// notification on the subscribed browsers.
///
/// # Errors
/// The node does not answer, or cannot read or write the push settings.
pub(super) fn replace_vapid_key(directory: &Path) -> Result<(), AskError> {
    let status: PushStatus = admin::ask(directory, &Request::Push { change: None })?;
    if !status.settings.vapid.is_empty() {
        admin::ask::<PushStatus>(directory, &Request::Push { change: Some(Change::NewVapidKey) })?;
    }
    Ok(())
}

/// Converts a command to the change that it asks for; `None` if it only shows the settings.
fn change_of(command: PushCommand) -> Result<Option<Change>, CommandError> {
    let change = match command {
        PushCommand::Show => return Ok(None),
        PushCommand::Web { contact, allow } => {
            let allowed = allow.iter().map(|url| parse_origin(url)).collect::<Result<_, _>>()?;
            Change::Web(Some(WebPush { contact, allowed }))
        }
        PushCommand::Ntfy { url, token_file, with_text } => {
            let ntfy = Ntfy { url: parse_origin(&url)?, with_text, is_suspended: false };
            let token = token_file.map(read_ntfy_token).transpose()?;
            Change::Ntfy(Some(ntfy), token)
        }
        PushCommand::Off { kind: PushKind::Web } => Change::Web(None),
        PushCommand::Off { kind: PushKind::Ntfy } => Change::Ntfy(None, None),
    };
    Ok(Some(change))
}

/// Normalises a URL that must have no path, apart from trailing slashes.
fn parse_origin(url: &str) -> Result<String, CommandError> {
    let has_only_the_slashes_after_the_scheme = url.trim_end_matches('/').matches('/').count() == 2;
    origin_of(url).filter(|_| has_only_the_slashes_after_the_scheme).ok_or(CommandError::NotAnOrigin)
}

fn read_ntfy_token(file: PathBuf) -> Result<String, CommandError> {
    match read_token(&file) {
        Ok(token) if token.bytes().all(|byte| byte.is_ascii_graphic()) => Ok(token),
        Ok(_) => Err(CommandError::MalformedToken { file }),
        Err(error) => Err(CommandError::UnreadableToken { file, error }),
    }
}

/// Warnings about ntfy settings that the node accepts, but that are probably mistakes.
fn ntfy_warnings(Ntfy { url, with_text, .. }: &Ntfy) -> Vec<String> {
    let mut warnings = Vec::new();
    let is_loopback = ["//localhost", "//127.", "//[::1]"].iter().any(|host| url.contains(host));
    if is_loopback {
        warnings.push(format!("phones cannot reach {url}: give the address of that machine"));
    }
    if *with_text && url.starts_with("http:") {
        warnings.push("names and text cross the network without encryption".into());
    }
    warnings
}

/// Formats the output of `node push` as a table with two columns.
pub fn report(PushStatus { settings, subscriptions, is_sender, counts, warnings }: &PushStatus) -> String {
    let off = |command| format!("off; see `{NODE} push {command} --help`");
    let web = settings.web.as_ref().map_or_else(|| off("web"), describe_web_push);
    let ntfy = settings.ntfy.as_ref().map_or_else(|| off("ntfy"), describe_ntfy);
    let pushes = if *is_sender {
        let Counts { sent, failed, dropped, queued, .. } = counts;
        format!("{sent} sent, {failed} failed attempts, {dropped} given up, {queued} waiting")
    } else {
        "the leader sends them, so run this there for counts and failures".into()
    };

    let mut rows = vec![("Web Push", web), ("ntfy", ntfy), ("devices", subscriptions.to_string()), ("pushes", pushes)];
    rows.extend(warnings.iter().map(|warning| ("WARNING", warning.clone())));
    rows.iter().map(|(label, value)| format!("{label:<10}{value}\n")).collect()
}

fn describe_web_push(WebPush { contact, allowed }: &WebPush) -> String {
    let mut text = format!("on, with the contact {contact}");
    for origin in allowed {
        text.push_str(&format!("; also to {origin}"));
    }
    text
}

fn describe_ntfy(Ntfy { url, with_text, .. }: &Ntfy) -> String {
    format!("{url}, {} names and text", if *with_text { "with" } else { "without" })
}
