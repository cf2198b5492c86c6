//! What the views show of calls.

use wire::limits::CALL_PARTICIPANTS_MAX;
use wire::v2::call::EndCause;

use super::handoff::HandoffView;
use super::rules;
use super::state::{CallsPart, Input};
use crate::app::context::Context;
use crate::app::describe::Avatar;
use crate::app::strings;
use crate::call::{
    CAMERAS_PARTICIPANTS_MAX, Call, ConnectionId, DirectStage, EndReason, Participant, ParticipantStatus, Sharing,
    Source, TrackState,
};
use crate::model::{LinkState, Model};

/// The buttons for calls in the header of a conversation.
#[derive(Debug, Clone, PartialEq)]
pub struct CallButtons {
    /// Starts or joins a call without the camera.
    pub voice: Input,
    /// Starts or joins a call with the camera.
    pub video: Input,
}

/// The bar in a conversation that has a call, unless the user is in that call in this window.
#[derive(Debug, Clone, PartialEq)]
pub struct RoomCallBar {
    /// The people in the call, in the order of joining.
    pub avatars: Vec<Avatar>,
    /// Who is in the call: `Ann and Bo are in a call`.
    pub text: String,
    /// Joins the call; `None` if it is full, the user may not post, or the conversation is not a room.
    pub join: Option<Input>,
    /// Whether the call has no place left.
    pub is_full: bool,
}

/// A call that is ringing.
#[derive(Debug, Clone, PartialEq)]
pub struct IncomingView {
    /// Id of the conversation.
    pub conversation: u64,
    /// Id of the call.
    pub call: u64,
    /// Name of the caller.
    pub name: String,
    /// Picture of the caller.
    pub avatar: Avatar,
    /// The kind of call.
    pub text: &'static str,
    /// Answers without the camera. On a device without WebRTC it opens the conversation in the browser.
    pub answer: Input,
    /// Answers with the camera; `None` unless the caller has theirs on.
    pub answer_with_video: Option<Input>,
    /// Declines.
    pub decline: Input,
}

/// The call that the user is in.
#[derive(Debug, Clone, PartialEq)]
pub struct CallView {
    /// Id of the conversation.
    pub conversation: u64,
    /// Whether the conversation is a room.
    pub is_room: bool,
    /// Name of the other person or of the room.
    pub title: String,
    /// Picture of the other person or of the room.
    pub avatar: Avatar,
    /// The progress of the call, such as `Ringing…`; `None` while people can talk.
    pub status: Option<&'static str>,
    /// The time since the call began, such as `12:05`; `None` before that.
    pub duration: Option<String>,
    /// Sentences about what does not work, such as whom the user cannot hear.
    pub notices: Vec<String>,
    /// The user.
    pub own: Tile,
    /// The other people.
    pub others: Vec<Tile>,
    /// The button of the microphone, which is on unless it is muted.
    pub microphone: Toggle,
    /// The button of the camera.
    pub camera: Toggle,
    /// The button for sharing the screen.
    pub screen: Toggle,
}

/// One person in a call.
#[derive(Debug, Clone, PartialEq)]
pub struct Tile {
    /// Id of the user.
    pub user: u64,
    /// Their name.
    pub name: String,
    /// Their picture, for when the camera is off.
    pub avatar: Avatar,
    /// The connection on which their media arrives; `None` for the user, and for somebody who is not connected.
    pub connection: Option<ConnectionId>,
    /// What they send.
    pub sharing: Sharing,
    /// Why they cannot be heard, in a word or two; `None` if they can.
    pub problem: Option<&'static str>,
}

/// The button of a [`Source`].
#[derive(Debug, Clone, PartialEq)]
pub struct Toggle {
    /// What a press does, such as `Mute`.
    pub label: &'static str,
    /// Whether the source is on or starting.
    pub is_on: bool,
    /// False if a press would only explain why the source cannot be turned on.
    pub is_available: bool,
    /// The input for a press.
    pub input: Input,
}

/// The card that says why a call has ended.
#[derive(Debug, Clone, PartialEq)]
pub struct EndedView {
    /// Id of the conversation.
    pub conversation: u64,
    /// Name of the other person or of the room.
    pub title: String,
    /// Picture of the other person or of the room.
    pub avatar: Avatar,
    /// The reason, and what to do about it.
    pub text: String,
    /// Whether the card stays until [`Input::Dismiss`]. Otherwise it disappears after a few seconds.
    pub is_failure: bool,
    /// Tries again, if that may help.
    pub retry: Option<Input>,
    /// Whether the page that tests the microphone and the connection may help.
    pub offers_test: bool,
    /// Whether a meeting may help, because the call is full.
    pub offers_meeting: bool,
}

/// The sound that a program plays for a call, in a loop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallSound {
    /// The ringtone of the incoming call with this id. Only one tab of a browser should play it.
    Ringtone(u64),
    /// The tone that the caller hears until the answer.
    RingBack,
}

impl CallsPart {
    pub(in crate::app) fn buttons(&self, conversation: u64, cx: Context<'_>) -> Option<CallButtons> {
        let is_offered = rules::may_call(conversation, cx) && self.conversation().is_none();
        is_offered.then_some(CallButtons {
            voice: Input::Start { conversation, video: false },
            video: Input::Start { conversation, video: true },
        })
    }

    /// Whether this conversation is a room, and anybody is in a call in it.
    pub(in crate::app) fn has_room_call(&self, conversation: u64, model: &Model) -> bool {
        model.room(conversation).is_some() && !self.machine.in_room(conversation).is_empty()
    }

    pub(in crate::app) fn room_bar(&self, room: u64, cx: Context<'_>) -> Option<RoomCallBar> {
        let model = cx.model;
        let users = self.machine.in_room(room);
        if users.is_empty() || self.conversation() == Some(room) {
            return None;
        }
        let is_full = users.iter().filter(|&&user| user != model.me()).count() >= CALL_PARTICIPANTS_MAX;
        let shown = &users[..users.len().min(CALL_PARTICIPANTS_MAX)];
        let names: Vec<String> = shown.iter().map(|&user| model.name(user)).collect();
        let may_join = !is_full && model.room(room).is_some() && rules::may_call(room, cx);
        Some(RoomCallBar {
            avatars: shown.iter().map(|&user| Avatar::of_user(model, user).without_presence()).collect(),
            text: if shown == [model.me()] { strings::IN_CALL_ELSEWHERE.to_string() } else { strings::in_call(&names) },
            join: may_join.then_some(Input::Join(room)),
            is_full,
        })
    }

    pub(in crate::app) fn incoming(&self, cx: Context<'_>) -> Option<IncomingView> {
        let incoming = self.shown_incoming(cx)?;
        let conversation = incoming.conversation;
        let call = incoming.call;
        let has_video = incoming.video && cx.device.has_webrtc;
        Some(IncomingView {
            conversation,
            call,
            name: cx.model.title(conversation),
            avatar: Avatar::of_conversation(cx.model, conversation).without_presence(),
            text: strings::incoming_call(incoming.video),
            answer: Input::Answer { conversation, call, video: false },
            answer_with_video: has_video.then_some(Input::Answer { conversation, call, video: true }),
            decline: Input::Decline { conversation, call },
        })
    }

    pub(in crate::app) fn view(&self, cx: Context<'_>) -> Option<CallView> {
        let model = cx.model;
        let now = self.clock.now;
        let call = self.machine.current()?;
        let conversation = call.conversation();
        let participants = call.participants(now);
        let tracks = call.tracks();

        let toggle = |source, is_on, [off, on]: [&'static str; 2]| Toggle {
            label: if is_on { on } else { off },
            is_on,
            is_available: is_on || call.obstacle(source).is_none(),
            input: Input::Toggle(source),
        };
        let own_notice = tracks.notice.map(|notice| strings::track_notice(notice, CAMERAS_PARTICIPANTS_MAX));
        let unheard = participants.iter().filter_map(|participant| why_unheard(participant, model));
        let me = model.me();
        Some(CallView {
            conversation,
            is_room: call.direct_stage().is_none(),
            title: model.title(conversation),
            avatar: Avatar::of_conversation(model, conversation).without_presence(),
            status: status(call, &participants, model),
            duration: call.started_at().map(|started_at| strings::call_duration(now.since(started_at) / 1000)),
            notices: own_notice.into_iter().chain(unheard).collect(),
            own: Tile {
                user: me,
                name: strings::YOU_IN_CALL.to_string(),
                avatar: Avatar::of_user(model, me).without_presence(),
                connection: None,
                sharing: Sharing { muted: tracks.is_muted(), ..tracks.sharing() },
                problem: None,
            },
            others: participants.iter().map(|participant| tile(participant, model)).collect(),
            microphone: toggle(
                Source::Microphone,
                !tracks.is_muted(),
                [strings::UNMUTE_MICROPHONE.tr(), strings::MUTE_MICROPHONE.tr()],
            ),
            camera: toggle(
                Source::Camera,
                tracks.camera != TrackState::Off,
                [strings::CAMERA_ON.tr(), strings::CAMERA_OFF.tr()],
            ),
            screen: toggle(
                Source::Screen,
                tracks.screen != TrackState::Off,
                [strings::SHARE_SCREEN.tr(), strings::STOP_SHARING.tr()],
            ),
        })
    }

    pub(in crate::app) fn ended_view(&self, cx: Context<'_>) -> Option<EndedView> {
        let ended = self.ended.as_ref()?;
        let conversation = ended.conversation;
        let title = cx.model.title(conversation);
        let offers_test = matches!(
            ended.reason,
            EndReason::Microphone(_) | EndReason::NetworkBlocked | EndReason::Remote(EndCause::NetworkBlocked)
        );
        let may_retry = ended.is_failure()
            && rules::may_call(conversation, cx)
            && !matches!(ended.reason, EndReason::NotAllowed | EndReason::Refused(_));
        Some(EndedView {
            conversation,
            text: strings::call_ended(&ended.reason, &title),
            title,
            avatar: Avatar::of_conversation(cx.model, conversation).without_presence(),
            is_failure: ended.is_failure(),
            retry: may_retry.then_some(Input::Retry),
            offers_test,
            offers_meeting: ended.reason == EndReason::Full,
        })
    }

    pub(in crate::app) fn handoff_view(&self, cx: Context<'_>) -> Option<HandoffView> {
        self.handoff.as_ref().map(|handoff| handoff.view(cx))
    }

    pub(in crate::app) fn sound(&self, cx: Context<'_>) -> Option<CallSound> {
        if let Some(call) = self.machine.current() {
            let is_ringing = call.direct_stage() == Some(DirectStage::Ringing) && !call.is_waiting_for_microphone();
            return (is_ringing && !cx.model.has_silent_alarm()).then_some(CallSound::RingBack);
        }
        let incoming = self.shown_incoming(cx)?;
        let is_audible = rules::may_interrupt(incoming.conversation, cx) && rules::may_sound(cx);
        is_audible.then_some(CallSound::Ringtone(incoming.call))
    }
}

fn status(call: &Call, participants: &[Participant], model: &Model) -> Option<&'static str> {
    let is_online = model.link.state == LinkState::Online;
    if call.is_waiting_for_microphone() {
        return Some(strings::WAITING_FOR_MICROPHONE.tr());
    }
    match (call.direct_stage(), participants.first().map(|first| first.status)) {
        (Some(DirectStage::Ringing), _) if is_online => {
            let is_callee_online = model.peer(call.conversation()).is_some_and(|callee| model.is_online(callee.user));
            Some(if is_callee_online { strings::CALL_RINGING.tr() } else { strings::CALL_CALLING.tr() })
        }
        (Some(_), Some(ParticipantStatus::Connected)) => None,
        (Some(_), Some(ParticipantStatus::Reconnecting)) => Some(strings::CALL_RECONNECTING.tr()),
        (Some(_), _) => Some(strings::CALL_CONNECTING.tr()),
        (None, _) if call.started_at().is_none() => Some(strings::CALL_CONNECTING.tr()),
        (None, None) => Some(strings::ALONE_IN_CALL.tr()),
        (None, Some(_)) => None,
    }
}

fn tile(participant: &Participant, model: &Model) -> Tile {
    let Participant { user, status, connection, sharing } = *participant;
    let problem = match status {
        ParticipantStatus::Connected => None,
        ParticipantStatus::Connecting => Some(strings::CALL_CONNECTING.tr()),
        ParticipantStatus::Reconnecting => Some(strings::CALL_RECONNECTING.tr()),
        ParticipantStatus::Unreachable | ParticipantStatus::Excluded => Some(strings::NOT_CONNECTED_IN_CALL.tr()),
    };
    let avatar = Avatar::of_user(model, user).without_presence();
    Tile { user, name: model.name(user), avatar, connection, sharing, problem }
}

/// The sentence that tells the user of a participant whom they cannot hear.
fn why_unheard(participant: &Participant, model: &Model) -> Option<String> {
    let name = model.name(participant.user);
    match participant.status {
        ParticipantStatus::Unreachable => Some(strings::cannot_reach_in_call(&name)),
        ParticipantStatus::Excluded if model.is_blocked(participant.user) => Some(strings::blocked_in_call(&name)),
        ParticipantStatus::Excluded => Some(strings::excluded_in_call(&name)),
        ParticipantStatus::Connecting | ParticipantStatus::Connected | ParticipantStatus::Reconnecting => None,
    }
}
