//! The policy as an operator reads and changes it: settings by name, and values as words.

use chat_state::features::admin::SetPolicy;
use chat_state::features::retention::expired_before_ms;
use chat_state::op::EncodedOp;
use chat_state::state::Lookup as _;
use wire::limits::{POLICY_DAYS_MAX, POLICY_MB_MAX};
use wire::v2::admin::Setting;

use super::protocol::{PolicyChange, PolicyValue, PolicyValues};
use super::{Operator, Rooms};
use crate::service::backend::Cluster as _;

/// Parses the value of a setting.
fn parse(setting: Setting, text: &str, rooms: &Rooms) -> Result<u64, String> {
    if setting == Setting::DefaultRoom {
        return if text == "0" { Ok(0) } else { Ok(rooms.find(text)?.id) };
    }
    let (name, named) = (setting.name(), setting.named_values());
    if named.is_empty() {
        let least = (1..).find(|&number| setting.accepts(number)).unwrap_or(1);
        let most = if setting.accepts(POLICY_MB_MAX) { POLICY_MB_MAX } else { POLICY_DAYS_MAX };
        let zero = if setting == Setting::FileMaxMb { "no files" } else { "no limit" };
        let number = text.parse().ok().filter(|&number| setting.accepts(number));
        return number.ok_or_else(|| format!("{name} is a number from {least} to {most}, or 0 for {zero}"));
    }
    let words: Vec<_> = named.iter().map(|(word, _)| *word).collect();
    let found = named.iter().find(|(word, _)| *word == text).map(|&(_, value)| value);
    found.ok_or_else(|| format!("{name} is one of: {}", words.join(", ")))
}

/// A value that the policy has, in the form that [`parse`] reads. `room` is 0 for the cluster.
fn describe(setting: Setting, value: u64, room: u64, rooms: &Rooms) -> PolicyValue {
    let word = match setting {
        Setting::DefaultRoom => rooms.name(value),
        _ => setting.named_values().iter().find(|named| named.1 == value).map(|(word, _)| (*word).to_owned()),
    };
    let value = word.unwrap_or_else(|| value.to_string());
    PolicyValue { setting: setting.name().to_owned(), value, room: rooms.name(room), is_set: true }
}

impl Operator<'_> {
    pub(super) async fn policy(&self) -> Result<PolicyValues, String> {
        let (rooms, mut settings) = (self.rooms().await?, Vec::new());
        let now = self.backend.policy_in_effect().await.map_err(|error| error.to_string())?;
        for setting in Setting::ALL {
            let value = match setting {
                Setting::Signup => now.signup,
                Setting::RoomCreation => now.room_creation,
                Setting::MessageDays => now.days,
                Setting::DeviceDays => now.device_days,
                Setting::DefaultRoom => now.default_room,
                Setting::FileMaxMb => now.file_mb,
                Setting::FileQuotaMb => now.quota_mb,
            };
            let is_set = self.query(move |reader| reader.policy(setting)).await?.is_some();
            settings.push(PolicyValue { is_set, ..describe(setting, value, 0, &rooms) });
        }
        let limited = rooms.0.iter().filter(|listed| listed.room.retention.days != 0);
        settings.extend(limited.map(|it| describe(Setting::MessageDays, it.room.retention.days, it.id, &rooms)));
        Ok(PolicyValues { settings })
    }

    pub(super) async fn set_policy(
        &self,
        name: &str,
        value: &str,
        room: Option<&str>,
        is_confirmed: bool,
    ) -> Result<PolicyChange, String> {
        let setting = Setting::ALL.into_iter().find(|setting| setting.name() == name);
        let setting = setting.ok_or_else(|| format!("no setting is called {name}"))?;
        if room.is_some() && setting != Setting::MessageDays {
            return Err("only message-days can be set for one room".to_owned());
        }
        let rooms = self.rooms().await?;
        let (value, listed) = (parse(setting, value, &rooms)?, room.map(|room| rooms.find(room)).transpose()?);
        let room = listed.map_or(0, |listed| listed.id);
        let new = describe(setting, value, room, &rooms);
        if setting == Setting::MessageDays && value != 0 && !is_confirmed {
            // The flags do not count as a period here, because they may not have been confirmed.
            let days = match listed {
                Some(listed) => listed.room.retention.days,
                None => self.query(move |reader| reader.policy(setting)).await?.unwrap_or(0),
            };
            if days == 0 || value < days {
                let before_ms = expired_before_ms(self.backend.cluster.now_ms(), value, 0);
                let messages = self.query(move |reader| reader.count_older(room, before_ms)).await?;
                return Ok(PolicyChange { new, would_delete: Some(messages) });
            }
        }
        self.write(EncodedOp::new(&SetPolicy { setting, value, room })).await?;
        Ok(PolicyChange { new, would_delete: None })
    }
}
