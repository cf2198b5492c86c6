//! The rows of alarms and roll calls (docs/adr/0079). They enter the state hash and are stored in postcard, so their fields
//! never change after a release.

use serde::{Deserialize, Serialize};
use wire::v2::alarm::{AlarmAnswer, AlarmMode};

/// What a room stores about alarms. The default is that of a room that was never an alarm room.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Alarms {
    /// Settings for new alarms; `None` unless the room is an alarm room.
    pub settings: Option<AlarmSettings>,
    /// The newest alarm that is open, or else the one that has ended last.
    pub latest: Option<Alarm>,
    /// What `latest` shares with the alarms that it has joined. The default is left out of the hash, as in release 0.2.0.
    #[serde(skip_serializing_if = "Incident::is_default")]
    pub incident: Incident,
}

impl Alarms {
    /// Whether the room was never an alarm room.
    pub fn is_unused(&self) -> bool {
        *self == Alarms::default()
    }

    /// The latest alarm, unless it has ended.
    pub fn open(&self) -> Option<Alarm> {
        self.latest.filter(|alarm| alarm.end.is_none())
    }

    /// The latest alarm, unless its message is hidden from a member with this floor.
    pub fn visible_above(&self, floor: u64) -> Option<Alarm> {
        self.latest.filter(|alarm| alarm.number > floor)
    }

    /// The latest alarm as clients receive it.
    pub fn wire(&self) -> Option<wire::v2::alarm::Alarm> {
        let Incident { earlier, first, in_charge, rings_everybody, help_ms: _ } = self.incident;
        let alarm = self.latest?.wire();
        let in_charge = if in_charge == alarm.sender { 0 } else { in_charge };
        Some(wire::v2::alarm::Alarm { earlier, first, in_charge, everybody: rings_everybody, ..alarm })
    }
}

/// The alarms of a room that are open together. Each alert is an [`Alarm`] with a roll call of its own. The newest stands
/// for all of them, and only its roll call takes answers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incident {
    /// Number of open alarms before the latest.
    pub earlier: u64,
    /// [`Alarm::number`] of the oldest of those; 0 if there is none.
    pub first: u64,
    /// Id of the user who has raised the first alarm; 0 while no other has joined it.
    pub in_charge: u64,
    /// Whether it also rings for those who have muted the room, because nobody is on duty.
    pub rings_everybody: bool,
    /// Time of the latest call for help, in milliseconds since 1970; 0 while nobody needs help.
    pub help_ms: u64,
}

impl Incident {
    fn is_default(&self) -> bool {
        *self == Incident::default()
    }
}

/// How the alarms of a room behave.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlarmSettings {
    /// How they are answered.
    pub mode: AlarmMode,
    /// Whether they make no sound.
    pub is_silent: bool,
}

/// An alarm. Its text is that of its message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alarm {
    /// Number of its message in the room.
    pub number: u64,
    /// Change number of its message. Members who have joined before it are expected to answer.
    pub id: u64,
    /// Id of the user who has raised it.
    pub sender: u64,
    /// Time at which it was raised, in milliseconds since 1970.
    pub time_ms: u64,
    /// The room's settings at that time.
    pub settings: AlarmSettings,
    /// Whether it is a drill.
    pub is_drill: bool,
    /// Its end; `None` while it is open.
    pub end: Option<AlarmEnd>,
}

/// The end of an [`Alarm`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlarmEnd {
    /// Time of the end, in milliseconds since 1970.
    pub time_ms: u64,
    /// Id of the user who has ended the alarm; 0 if no user has.
    pub by: u64,
    /// Whether that user has ended it by answering.
    pub is_answer: bool,
}

impl Alarm {
    /// The alarm as clients receive it, without its [`Incident`].
    pub fn wire(&self) -> wire::v2::alarm::Alarm {
        wire::v2::alarm::Alarm {
            number: self.number,
            sender: self.sender,
            time_ms: self.time_ms,
            mode: self.settings.mode.number(),
            silent: self.settings.is_silent,
            drill: self.is_drill,
            // 0 would mean that the alarm is open, even on a machine whose clock has not been set.
            ended_ms: self.end.map_or(0, |end| end.time_ms.max(1)),
            by: self.end.map_or(0, |end| end.by),
            answered: self.end.is_some_and(|end| end.is_answer),
            ..wire::v2::alarm::Alarm::default()
        }
    }

    /// Whether the alarm still notifies those who have not answered. `now_ms` is the cluster's time.
    pub fn is_ringing(&self, now_ms: u64) -> bool {
        self.wire().is_ringing(now_ms)
    }
}

/// A person's line in a roll call.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attendance {
    /// The person's answer, if there is one.
    pub answer: Option<AlarmAnswer>,
    /// Seconds from the alarm to the answer.
    pub delay_s: u64,
    /// Id of the moderator who has given the answer for the person; 0 for none.
    pub by: u64,
    /// Whether any answer of the person was a call for help.
    pub has_called_for_help: bool,
    /// Whether the person was offline and without pushes at the last check. An answer of their own clears it.
    pub is_unreachable: bool,
}

/// The figures of a roll call.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct AnswerCounts {
    /// Number of people in the roll call.
    pub total: u64,
    /// Number of those who have answered.
    pub answered: u64,
    /// Number of those who need help.
    pub needs_help: u64,
}
