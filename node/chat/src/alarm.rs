//! The alarms in the row of a room (docs/adr/0079). They enter the state hash and are stored in postcard, so their fields
//! never change after a release.

use serde::{Deserialize, Serialize};
use wire::v2::alarm::AlarmMode;
use wire::v2::room::Role;

/// What a room stores about alarms. The default is that of a room that was never an alarm room.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alarms {
    /// Settings for new alarms; `None` unless the room is an alarm room.
    pub settings: Option<AlarmSettings>,
    /// The latest alarm. It stays after its end, for its roll call.
    pub latest: Option<Alarm>,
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
}

/// How the alarms of a room behave.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlarmSettings {
    /// How they are answered.
    pub mode: AlarmMode,
    /// Whether they make no sound.
    pub is_silent: bool,
}

/// An alarm. Its text is that of its message, and its answers are records of the members.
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
    /// The alarm as clients receive it.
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
        }
    }

    /// Whether the alarm still notifies those who have not answered. `now_ms` is the cluster's time.
    pub fn is_ringing(&self, now_ms: u64) -> bool {
        self.wire().is_ringing(now_ms)
    }

    /// Whether a member with this id and role may end the alarm and read its roll call.
    pub fn is_managed_by(&self, user: u64, role: Role) -> bool {
        role >= Role::Moderator || user == self.sender
    }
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
