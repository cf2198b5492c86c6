//! Translates Mattermost's permissions, and its users' settings for a channel.

use std::collections::BTreeMap;

use serde_json::Value;
use wire::v2::notify::NotifyLevel;

use crate::import_export::readers::workspace::MemberSettings;
use crate::slack::payload::{items, text_of};

/// What the lines of the types `role` and `scheme` say about who may write.
#[derive(Default)]
pub(super) struct Permissions {
    /// Whether the system's own role for the members of channels forbids writing.
    is_read_only_by_default: bool,
    /// For each scheme by its name, whether it forbids members to write.
    read_only_schemes: BTreeMap<String, bool>,
}

impl Permissions {
    pub(super) fn add_role(&mut self, role: &Value) {
        if role["name"] == "channel_user" {
            self.is_read_only_by_default = forbids_writing(role);
        }
    }

    pub(super) fn add_scheme(&mut self, scheme: &Value) {
        let name = text_of(&scheme["name"]).to_owned();
        self.read_only_schemes.insert(name, forbids_writing(&scheme["default_channel_user_role"]));
    }

    /// Whether a channel or team refers to a scheme that the export lacks. The name is empty if it has no scheme.
    pub(super) fn lacks(&self, scheme: &str) -> bool {
        !scheme.is_empty() && !self.read_only_schemes.contains_key(scheme)
    }

    /// Whether ordinary members may only read a channel. The scheme of a team replaces the system's roles, and that of a
    /// channel can only take further rights away.
    pub(super) fn is_read_only(&self, team_scheme: &str, channel_scheme: &str) -> bool {
        let in_team = self.read_only_schemes.get(team_scheme).copied().unwrap_or(self.is_read_only_by_default);
        in_team || self.read_only_schemes.get(channel_scheme) == Some(&true)
    }
}

fn forbids_writing(role: &Value) -> bool {
    role.get("permissions").is_some_and(|permissions| !items(permissions).iter().any(|it| it == "create_post"))
}

/// The notification levels that apply to a channel for which a user has chosen none.
#[derive(Clone, Copy, Default)]
pub(super) struct DefaultLevels {
    desktop: Option<NotifyLevel>,
    mobile: Option<NotifyLevel>,
}

impl DefaultLevels {
    pub(super) fn of(user: &Value) -> DefaultLevels {
        let props = &user["notify_props"];
        DefaultLevels { desktop: level(&props["desktop"]), mobile: level(&props["mobile"]) }
    }
}

/// Parses a level of Mattermost. Returns `None` for `default`.
fn level(value: &Value) -> Option<NotifyLevel> {
    match text_of(value) {
        "all" => Some(NotifyLevel::All),
        "mention" => Some(NotifyLevel::Mentions),
        "none" => Some(NotifyLevel::Nothing),
        _ => None,
    }
}

/// The settings of a user's `membership` in a channel.
pub(super) fn in_channel(membership: &Value, defaults: DefaultLevels) -> MemberSettings {
    let props = &membership["notify_props"];
    let desktop = level(&props["desktop"]).or(defaults.desktop);
    let mobile = level(&props["mobile"]).or(defaults.mobile);
    // Samira has one level for all devices. The one that notifies more is taken, so that nobody misses a message.
    let loudest = desktop.into_iter().chain(mobile).min_by_key(|level| level.number());
    let is_muted = props["mark_unread"] == "mention";
    let notify = if is_muted { NotifyLevel::Nothing } else { loudest.unwrap_or_default() };

    // Without a time of the last visit, the whole history is left unread only if a mention waits in it.
    let has_mentions = membership["mention_count"].as_u64() > Some(0);
    let last_viewed_ms = membership["last_viewed_at"].as_u64().filter(|&time_ms| time_ms > 0);
    let read_until_ms = last_viewed_ms.or(has_mentions.then_some(0));
    MemberSettings { is_favourite: membership["favorite"] == true, is_closed: false, notify, read_until_ms }
}

/// The settings of the user `name` in the direct conversation or group chat `channel`.
pub(super) fn in_direct_channel(channel: &Value, name: &str, defaults: DefaultLevels) -> MemberSettings {
    let participant = items(&channel["participants"]).iter().find(|participant| participant["username"] == name);
    let mut settings = in_channel(participant.unwrap_or(&Value::Null), defaults);
    // Mattermost treats every message of these conversations as a mention.
    if settings.notify == NotifyLevel::Mentions {
        settings.notify = NotifyLevel::All;
    }
    let is_in = |key: &str| items(&channel[key]).iter().any(|listed| listed == name);
    settings.is_favourite = is_in("favorited_by");
    settings.is_closed = channel["shown_by"].is_array() && !is_in("shown_by");
    settings
}

/// Whether a user is notified of words other than their own name.
pub(super) fn has_keywords(user: &Value) -> bool {
    let name = text_of(&user["username"]);
    let mut keywords = text_of(&user["notify_props"]["mention_keys"]).split(',');
    keywords.any(|keyword| !keyword.is_empty() && keyword.trim_start_matches('@') != name)
}
