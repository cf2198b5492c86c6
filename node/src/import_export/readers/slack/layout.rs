//! Where things are in a Slack export, and what it holds that is not imported.
//!
//! The export of an Enterprise Grid has the people of the organisation in `org_users.json`. Direct conversations and
//! shared channels are beside that file, and each folder `teams/NAME/` is laid out like the export of one workspace.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use sha2::Sha256;

use super::json;
use super::post::is_event;
use crate::import_export::archive::Archive;
use crate::import_export::readers::workspace::Workspace;
use crate::import_export::report::counted;
use crate::slack::payload::text_of;

/// The file that lists the users of a workspace.
pub(super) const USERS: &str = "users.json";

/// The file that lists the users of an Enterprise Grid.
pub(super) const ORG_USERS: &str = "org_users.json";

/// The files that list conversations, each with the kind of conversation that it lists.
pub(super) const LISTS: [(&str, Kind); 4] = [
    ("channels.json", Kind::Public),
    ("groups.json", Kind::Private),
    ("mpims.json", Kind::GroupChat),
    ("dms.json", Kind::Direct),
];

/// The files that list things for which Samira has no place, each with the heading under which the report lists them.
const OMITTED_LISTS: [(&str, &str); 4] = [
    ("canvases.json", "Canvases omitted"),
    ("canvas_in_the_conversation.json", "Canvases omitted"),
    ("lists.json", "Lists of tasks omitted"),
    ("huddle_transcripts.json", "Transcripts of huddles omitted"),
];

/// The kinds of conversation in Slack.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Public,
    Private,
    /// A direct conversation of more than two people. It is imported as a private room.
    GroupChat,
    Direct,
}

/// The names of the workspaces below `teams/`. The export of a single workspace has none.
pub(super) fn team_names(archive: &Archive) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for path in archive.names() {
        if let Some((team, file)) = path.strip_prefix("teams/").and_then(|rest| rest.split_once('/'))
            && (file == USERS || LISTS.iter().any(|&(list, _)| list == file))
        {
            names.insert(team.to_owned());
        }
    }
    names
}

/// The folder of a file such as `lab/2026-01-31.json`, which has the messages of one day. `None` for any other file.
pub(super) fn folder_of_day(path: &str) -> Option<&str> {
    let (folder, file) = path.rsplit_once('/')?;
    let day = file.strip_suffix(".json")?;
    day.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-').then_some(folder)
}

/// Reports what is in the files that the import has not read, in terms of messages and canvases where it can.
pub(super) fn report_unread_files(archive: &mut Archive, workspace: &mut Workspace) {
    let unread = archive.names().filter(|&path| !workspace.attachments.used.contains(path));
    let unread: Vec<String> = unread.map(str::to_owned).collect();

    let mut messages_by_folder = BTreeMap::<&str, u64>::new();
    let mut listed = BTreeSet::new();
    for path in &unread {
        let file = path.rsplit('/').next().unwrap_or(path);
        let is_reported = if let Some(folder) = folder_of_day(path) {
            let messages = messages_by_folder.entry(folder).or_default();
            visit_objects(archive, path, |post| *messages += u64::from(!is_event(post)))
        } else if let Some(&(_, heading)) = OMITTED_LISTS.iter().find(|&&(list, _)| list == file) {
            visit_objects(archive, path, |entry| {
                listed.insert((heading, text_of(&entry["id"]).to_owned()));
            })
        } else if file == "integration_logs.json" {
            let heading = "Apps and integrations omitted; add their bots and webhooks again";
            visit_objects(archive, path, |entry| {
                let app = entry["app_type"].as_str().or(entry["service_type"].as_str());
                listed.extend(app.map(|app| (heading, app.to_owned())));
            })
        } else {
            // This file lists the threads of comments on canvases, whose folders are reported.
            file == "file_conversations.json"
        };
        if is_reported {
            workspace.attachments.used.insert(path.clone());
        }
    }

    let data = &mut workspace.data;
    for (heading, name) in listed {
        data.changes.note(heading, name);
    }
    for (folder, messages) in messages_by_folder {
        let name = folder.rsplit('/').next().unwrap_or(folder);
        let heading = if name.starts_with("FC:") || name.starts_with("FC_") {
            "Comments on canvases omitted"
        } else {
            "Conversations omitted, because the export does not say who may read them"
        };
        data.changes.note(heading, format_args!("{folder} ({})", counted(messages, "message")));
        data.omitted.conversations += 1;
        data.omitted.messages += messages;
    }
}

/// Passes each object of the JSON list in the file at `path` to `visit`. Returns `false` if the file is not such a list,
/// which is no reason to refuse an export that does not need it.
fn visit_objects(archive: &mut Archive, path: &str, mut visit: impl FnMut(&Value)) -> bool {
    let Ok(input) = archive.read(path) else { return false };
    // These files are no part of the import, and so none of its digest.
    let parsed = json::for_each(input, &mut Sha256::default(), |element| {
        if element.is_object() {
            visit(element);
        }
        Ok(())
    });
    parsed.is_ok()
}
