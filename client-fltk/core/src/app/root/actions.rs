//! Carries out what parts and views ask of the root.

use super::new_user::NewUser;
use super::state::{App, Parts};
use crate::app::base::{
    Action, AvatarOwner, CacheUpdate, Cmd, Destination, FileAction, Output, Place, Route, Task, Use,
};
use crate::app::login::Login;
use crate::app::{files, strings};
use crate::command::Command;
use crate::model::{Contact, Model, Person, Renumbered};

impl App {
    pub(super) fn act(&mut self, action: Action) {
        let Parts { cx, alarms, login, meetings, workspace, out, .. } = self.parts();
        match action {
            Action::Go(destination) => self.go(destination),
            Action::Replace { conversation, destination } => {
                if workspace.is_on_top(conversation) {
                    self.go(Destination::List);
                    self.go(destination);
                }
            }
            Action::Identify(conversation, person) => self.identify(conversation, *person),
            Action::Ask(question) => workspace.ask(question, cx.now_ms, out),
            Action::Notice(text) => workspace.show_notice(text),
            Action::AppendNotice(sentence) => workspace.append_notice(sentence),
            Action::Send(command) => _ = out.send(command),
            Action::Copy(text) => workspace.copy(text, strings::COPIED.tr(), cx.now_ms, out),
            Action::CopyLink(url) => workspace.copy(url.into(), strings::LINK_COPIED_TOAST.tr(), cx.now_ms, out),
            Action::OpenUrl(url) => match self.linked_place(&url) {
                Some(place) => self.go(Destination::Link(place)),
                None => self.out.push(Cmd::OpenUrl(url)),
            },
            Action::MarkRead(conversations) => {
                for conversation in conversations {
                    mark_read(conversation, cx.model, out);
                }
            }
            Action::MarkUnread(conversation) => {
                workspace.leave_if_open(conversation, cx, out);
                out.send(Command::mark_unread(conversation, true, cx.model.me()));
            }
            Action::MarkUnreadFrom { conversation, number } => {
                // A queued write shows only one record before it is stored, so the mark and its position each need one.
                workspace.leave_if_open(conversation, cx, out);
                out.send(Command::mark_unread(conversation, true, cx.model.me()));
                out.send_quietly(Command::mark_unread_from(conversation, number));
            }
            Action::PickEmoji(target) => workspace.toggle_emoji_picker(target, cx, out),
            Action::CloseEmoji => workspace.close_emoji_picker(out),
            Action::SetSkinTone(tone) => {
                self.device.skin_tone = tone;
                self.out.push(Cmd::SaveSkinTone(tone));
            }
            Action::KeepLanguage => self.device.languages.choose(self.device.languages.shown()),
            Action::SetLanguage(choice) => {
                self.device.languages.choose(choice);
                self.out.push(Cmd::SaveLanguage(choice));
            }
            Action::SaveTranslation(tag) => self.out.push(Cmd::SaveTranslation(tag)),
            Action::TryTranslation => self.out.push(Cmd::PickTranslation),
            Action::Hide(conversation) => {
                workspace.leave_if_open(conversation, cx, out);
                mark_read(conversation, cx.model, out);
                out.send(Command::hide(conversation, true));
            }
            Action::Compose(change) => workspace.compose(change, cx, out),
            Action::TypeIntoPanel(typed) => workspace.panel.type_ahead(typed, cx, out),
            Action::File(action) => self.act_on_file(action),
            Action::Cache(update) => {
                if update == CacheUpdate::Refresh {
                    self.about.ask(Command::About, &mut self.out);
                }
                self.session.cache.update(update, self.now_ms, &mut self.out);
            }
            Action::SetNotifications(preferences) => {
                self.device.notifications = preferences;
                self.out.push(Cmd::SaveNotifications(preferences));
                self.out.act(CacheUpdate::CheckPush);
            }
            Action::Reauthenticate(intent) => *login = Login::again(intent),
            Action::Welcome(rooms) => self.session.new_user = Some(NewUser::new(rooms)),
            Action::BeginSetup => self.begin_setup(),
            Action::Confirm(step) => self.handle_confirmation(step),
            Action::UseLink(code, invitation) => *login = Login::with_link(code, invitation),
            Action::RaiseAlarm(alarm) => {
                alarms.raise(alarm.clone(), cx.model, out);
                self.session.cache.alarm_drafts.note(alarm, self.now_ms, &self.model);
            }
            Action::StartMeeting(conversation) => meetings.start(conversation, cx, out),
        }
    }

    /// Moves what the user has entered in the conversation `from` to the direct conversation with `person`. If `from`
    /// stood only for a typed name, it is replaced entirely.
    fn identify(&mut self, from: u64, person: Person) {
        let was_only_a_name = self.model.unconfirmed_name(from).is_some();
        let to = self.model.begin_direct(&Contact::Person(person));
        if was_only_a_name {
            self.model.end_provisional(from);
        }
        let Parts { cx, workspace, out, .. } = self.parts();
        if was_only_a_name {
            workspace.renumber(Renumbered { from, to }, cx, out);
        } else if to != from {
            workspace.composers.move_content(from, to, cx, out);
        }
    }

    /// The conversation or message to which a URL links; `None` unless the URL's host belongs to this cluster.
    pub fn linked_place(&self, url: &str) -> Option<Place> {
        let (_, address) = url.split_once("://")?;
        let (host, query) = address.split_once("/?")?;
        let origin = self.model.origin().map(|origin| origin.to_string()).unwrap_or_default();
        let nodes = self.model.nodes.iter().map(|node| &*node.address);
        let mut known_hosts = nodes.chain([&*self.server]).chain(origin.rsplit('/').next());
        Route::parse(query).place.filter(|_| known_hosts.any(|known| known.eq_ignore_ascii_case(host)))
    }

    fn act_on_file(&mut self, action: FileAction) {
        let Parts { cx, workspace, out, .. } = self.parts();
        match action {
            FileAction::Choose => out.push(Cmd::Files(Task::Choose)),
            FileAction::ChooseAvatar(owner) => out.push(Cmd::Files(Task::ChooseAvatar(owner))),
            FileAction::ShowFolder(path) => out.push(Cmd::Files(Task::ShowFolder(path))),
            FileAction::Remove(source) => workspace.remove_file(source, cx, out),
            FileAction::ToggleAsFiles => {
                if let Some(files) = workspace.composers.staging(cx) {
                    files.toggle_as_files();
                }
            }
            FileAction::Open(file) => {
                self.session.downloads.start(Use::Open, &file.content, &file.name, None, &mut self.out)
            }
            FileAction::Save(file) => {
                self.session.downloads.start(Use::Save, &file.content, &file.name, None, &mut self.out)
            }
            FileAction::SaveAll(files) => files.into_iter().for_each(|file| out.act(FileAction::Save(Box::new(file)))),
            FileAction::Describe(source, description) => {
                if !workspace.composers.describe(source, &description, cx.now_ms) {
                    out.notice(strings::DESCRIPTION_TOO_LATE.tr());
                }
            }
            FileAction::DownloadBackup => self.session.downloads.start_backup(&mut self.out),
            FileAction::Cancel(serial) => self.session.downloads.cancel_one(serial, &mut self.out),
            FileAction::View(id) => {
                workspace.viewed = Some(id);
                if let Some(content) = workspace.gallery(cx).viewed_content().cloned() {
                    self.session.downloads.start(Use::View, &content, "", None, &mut self.out);
                }
            }
        }
    }

    pub(super) fn handle_file_report(&mut self, report: files::Input) {
        let Parts { cx, workspace, out, .. } = self.parts();
        match report {
            files::Input::Add { source, name, size } => workspace.add_file(source, &name, size, cx, out),
            files::Input::Prepared(source, outcome) => workspace.handle_prepared(source, outcome, cx, out),
            // Another user may have logged in while the picture was being read.
            files::Input::AvatarChosen(AvatarOwner::User(user), _) if user != cx.model.me() => {}
            files::Input::AvatarChosen(AvatarOwner::Room(room), _) if cx.model.room(room).is_none() => {}
            files::Input::AvatarChosen(owner, Some(jpeg)) => {
                workspace.panel.set_picture(Command::set_picture(owner.room(), &jpeg), cx, out);
            }
            files::Input::AvatarChosen(_, None) => out.notice(strings::CHOOSE_A_PICTURE.tr()),
            files::Input::NeedPreview(blob, key) => {
                self.session.downloads.start(Use::Preview, &blob, "", key, &mut self.out)
            }
            files::Input::NeedAvatar(file) => self.session.downloads.start_avatar(file, &mut self.out),
            files::Input::Progress(serial, bytes) => self.session.downloads.handle_progress(serial, bytes),
            files::Input::Ended(serial, ended) => self.session.downloads.handle_ended(serial, ended, &mut self.out),
        }
    }
}

fn mark_read(conversation: u64, model: &Model, out: &mut Output) {
    if let Some(found) = model.conversations.get(&conversation) {
        out.send_quietly(Command::MarkRead { conversation, upto: found.last_number });
    }
    if model.is_marked_unread(conversation) {
        out.send_quietly(Command::mark_unread(conversation, false, model.me()));
    }
}
