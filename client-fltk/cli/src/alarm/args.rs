//! Arguments of `chat alarm`.

use clap::{Args, Subcommand, ValueEnum};
use client_core::model::alarm::{AlarmAnswer, AlarmMode};

use crate::CliError;

#[derive(Debug, Subcommand)]
pub(crate) enum AlarmCommand {
    /// Alert the members of an alarm room now
    ///
    /// If the servers have not confirmed the alarm after 5 seconds, this warns you and keeps trying. After 2 minutes, a
    /// shorter --timeout or Ctrl-C, it withdraws the alarm and fails.
    Raise(RaiseArgs),
    /// Answer an alarm
    Answer(AnswerArgs),
    /// Show the open alarms, or the latest alarm of a room with its roll call
    Status {
        /// Name or id of the room
        room: Option<String>,
        /// Print only the roll call, as CSV
        #[arg(long, conflicts_with = "json")]
        csv: bool,
    },
    /// For moderators: list the alarms of a room, or show the roll call of one
    History(HistoryArgs),
    /// For owners: erase the roll call of an alarm that has ended
    Erase {
        /// Name or id of the room
        room: String,
        /// Number of the alarm, as `history` shows it
        number: u64,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// End an alarm that you have raised, or any as a moderator
    End {
        /// Name or id of the room; not needed if only one alarm is open
        room: Option<String>,
        /// Fail unless the alarm has this number, so that a script cannot end a newer one
        #[arg(long)]
        number: Option<u64>,
    },
    /// For administrators: make a room an alarm room, or an ordinary one again
    Set(SetArgs),
}

#[derive(Debug, Args)]
pub(crate) struct RaiseArgs {
    /// Name or id of the room
    pub(super) room: String,
    /// What is happening; defaults to the room's name. With -, read standard input
    pub(super) text: Vec<String>,
    /// Notify like an alarm, but mark it as a drill everywhere
    #[arg(long)]
    pub(super) drill: bool,
    /// A name for what is wrong, such as freezer-2; a repeat with the same name is refused, and does not ring again
    #[arg(long, conflicts_with = "drill", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(super) key: Option<String>,
    /// Wait until somebody else has answered; fail if the alarm ends first, or after 30 minutes
    #[arg(long)]
    pub(super) wait: bool,
}

#[derive(Debug, Args)]
pub(crate) struct HistoryArgs {
    /// Name or id of the room
    pub(super) room: String,
    /// Show the roll call of the alarm with this number
    pub(super) number: Option<u64>,
    /// Print the roll calls as CSV, with a line for each person in each
    #[arg(long, conflicts_with = "json")]
    pub(super) csv: bool,
}

#[derive(Debug, Args)]
pub(crate) struct AnswerArgs {
    /// Name or id of the room; not needed if only one alarm is open
    room: Option<String>,
    /// Your answer; defaults to on-it where the first answer ends the alarm
    answer: Option<AnswerName>,
    /// Answer a roll call for this member, as a moderator
    #[arg(long = "for", value_name = "USER")]
    pub(super) member: Option<String>,
    /// With --for and safe: confirm that a member who has asked for help has had it
    #[arg(long, requires = "member")]
    pub(super) helped: bool,
    /// Number of the alarm that you have seen, so that the answer covers no later alert
    #[arg(long)]
    pub(super) number: Option<u64>,
}

impl AnswerArgs {
    /// The room and the answer. A single word is the answer if it names one, and otherwise the room.
    pub(super) fn room_and_answer(&self) -> (Option<&str>, Option<AlarmAnswer>) {
        let room = self.room.as_deref();
        if let Some(answer) = self.answer {
            return (room, Some(answer.into()));
        }
        match room.and_then(|word| AnswerName::from_str(word, true).ok()) {
            Some(answer) => (None, Some(answer.into())),
            None => (room, None),
        }
    }
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum AnswerName {
    /// "I'm safe", in a roll call
    Safe,
    /// "I need help", in a roll call
    Help,
    /// "I'm on it", which ends a first-answer alarm
    OnIt,
}

impl From<AnswerName> for AlarmAnswer {
    fn from(name: AnswerName) -> Self {
        match name {
            AnswerName::Safe => Self::Safe,
            AnswerName::Help => Self::NeedsHelp,
            AnswerName::OnIt => Self::OnIt,
        }
    }
}

#[derive(Debug, Args)]
pub(crate) struct SetArgs {
    /// Name or id of the room
    pub(super) room: String,
    /// How its alarms are answered
    mode: ModeName,
    /// Make no sound on any device, for people who are hiding
    #[arg(long, conflicts_with = "loud")]
    silent: bool,
    /// Make devices ring, as they do in a new alarm room
    #[arg(long)]
    loud: bool,
}

impl SetArgs {
    /// The new mode, where `None` turns alarms off.
    pub(super) fn mode(&self) -> Option<AlarmMode> {
        match self.mode {
            ModeName::RollCall => Some(AlarmMode::RollCall),
            ModeName::FirstAnswer => Some(AlarmMode::FirstAnswer),
            ModeName::Off => None,
        }
    }

    /// Whether the room is silent afterwards. A mere change of mode must not make phones ring where people hide.
    pub(super) fn is_silent(&self, was_silent: bool) -> Result<bool, CliError> {
        if self.mode().is_none() && (self.silent || self.loud) {
            return Err(CliError::Usage("--silent and --loud need the mode roll-call or first-answer".to_owned()));
        }
        Ok(self.silent || (was_silent && !self.loud))
    }
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum ModeName {
    /// Everybody answers, and moderators see who is missing
    RollCall,
    /// The alarm ends as soon as one person is on it
    FirstAnswer,
    /// An ordinary room
    Off,
}
