//! The policy as an operator reads and changes it: settings by name, and values as words.

use chat_state::features::admin::SetPolicy;
use chat_state::features::retention::expired_before_ms;
use chat_state::op::EncodedOp;
use chat_state::state::Lookup as _;
use wire::v2::admin::Setting;

use super::protocol::{PolicyChange, PolicyValue, PolicyValues};
use super::{Operator, Rooms};
use crate::service::backend::Cluster as _;

/// Parses the value of a setting.
fn parse(setting: Setting, text: &str, rooms: &Rooms) -> Result<u64, String> {
    if setting == Setting::DefaultRoom {
        return if text == "0" { Ok(0) } else { Ok(rooms.find(text)?.id) };
    }
    let value = match setting.named_values() {
        [] => text.parse().ok().filter(|&number| setting.accepts(number)),
        named => named.iter().find(|(word, _)| *word == text).map(|&(_, value)| value),
    };
    value.ok_or_else(|| format!("{} must be {}", setting.name(), setting.accepted()))
}

/// A value that the policy has, in the form that [`parse`] reads. `room` is 0 for the cluster.
fn describe(setting: Setting, value: u64, room: u64, rooms: &Rooms) -> PolicyValue {
    let name = rooms.name(value).filter(|_| setting == Setting::DefaultRoom);
    let value = name.unwrap_or_else(|| setting.display(value).to_string());
    PolicyValue { setting: setting.name().to_owned(), value, room: rooms.name(room) }
}

impl Operator<'_> {
    pub(super) async fn policy(&self) -> Result<PolicyValues, String> {
        let (rooms, mut settings) = (self.rooms().await?, Vec::new());
        for setting in Setting::ALL {
            settings.push(describe(setting, self.query(move |reader| reader.setting(setting)).await?, 0, &rooms));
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
            let days = match listed {
                Some(listed) => listed.room.retention.days,
                None => self.query(move |reader| reader.setting(setting)).await?,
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
