//! `node push`, as it runs in the operator's own process.

use std::error::Error;
use std::path::{Path, PathBuf};

use node_base::program::NODE;

use super::admin::{self, Examined, Request};
use crate::config::push_command::{PushCommand, PushKind};
use crate::config::resolved::read_token;
use crate::push::{Change, Counts, Ntfy, PushStatus, WebPush, origin_of};

/// Runs a command. After one that turns a service on, the warnings say whether this server reaches it.
///
/// # Errors
/// An argument is wrong, or the node does not answer or refuses.
pub fn run(directory: &Path, command: Option<PushCommand>) -> Result<PushStatus, Box<dyn Error>> {
    let turns_on = matches!(command, Some(PushCommand::Web { .. } | PushCommand::Ntfy { .. }));
    let change = match command.unwrap_or(PushCommand::Show) {
        PushCommand::Show => None,
        PushCommand::Web { contact, allow } => Some(Change::Web(Some(WebPush {
            contact,
            allowed: allow.into_iter().map(origin).collect::<Result<_, _>>()?,
        }))),
        PushCommand::Ntfy { url, token_file, with_text } => Some(Change::Ntfy(
            Some(Ntfy { url: origin(url)?, with_text, is_suspended: false }),
            token_file.map(token).transpose()?,
        )),
        PushCommand::Off { kind: PushKind::Web } => Some(Change::Web(None)),
        PushCommand::Off { kind: PushKind::Ntfy } => Some(Change::Ntfy(None, None)),
    };
    let mut status: PushStatus = admin::ask(directory, &Request::Push { change })?;
    if turns_on {
        status.warnings.extend(admin::ask::<Examined>(directory, &Request::CheckPush)?.faults);
    }
    if let Some(Ntfy { url, with_text, .. }) = &status.settings.ntfy {
        let is_local = ["//localhost", "//127.", "//[::1]"].iter().any(|host| url.contains(host));
        status
            .warnings
            .extend(is_local.then(|| format!("phones cannot reach {url}: give the address of that machine")));
        status.warnings.extend(
            (*with_text && url.starts_with("http:"))
                .then(|| "names and text cross the network without encryption".into()),
        );
    }
    Ok(status)
}

fn origin(url: String) -> Result<String, &'static str> {
    let origin = origin_of(&url).filter(|_| url.trim_end_matches('/').matches('/').count() == 2);
    origin.ok_or("nothing was changed: expected only a scheme, a host and a port, like https://push.example.org or http://192.168.1.9:2586")
}

fn token(file: PathBuf) -> Result<String, String> {
    let wrong = |why: &dyn ToString| format!("--token-file {}: {}", file.display(), why.to_string());
    let token = read_token(&file).map_err(|error| wrong(&error))?;
    if token.bytes().all(|byte| byte.is_ascii_graphic()) {
        Ok(token)
    } else {
        Err(wrong(&"it must hold only the token"))
    }
}

/// Output of `node push`.
pub fn report(PushStatus { settings, subscriptions, is_sender, counts, warnings }: &PushStatus) -> String {
    let off = |command| format!("off; see `{NODE} push {command} --help`");
    let web = settings.web.as_ref().map(|WebPush { contact, allowed }| {
        allowed
            .iter()
            .fold(format!("on, with the contact {contact}"), |text, origin| format!("{text}; also to {origin}"))
    });
    let ntfy = settings
        .ntfy
        .as_ref()
        .map(|it| format!("{}, {} names and text", it.url, if it.with_text { "with" } else { "without" }));
    let Counts { sent, failed, dropped, queued, .. } = counts;
    let work = match is_sender {
        true => format!("{sent} sent, {failed} failed attempts, {dropped} given up, {queued} waiting"),
        false => "the leader sends them, so run this there for counts and failures".into(),
    };
    let mut facts = vec![
        ("Web Push", web.unwrap_or_else(|| off("web"))),
        ("ntfy", ntfy.unwrap_or_else(|| off("ntfy"))),
        ("devices", subscriptions.to_string()),
        ("pushes", work),
    ];
    facts.extend(warnings.iter().map(|warning| ("WARNING", warning.clone())));
    facts.iter().map(|(what, value)| format!("{what:<10}{value}\n")).collect()
}
