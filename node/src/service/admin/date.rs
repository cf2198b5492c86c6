//! An operator's requests about a jump of the clocks (docs/adr/0071).

use std::time::Duration;

use chat_state::state::Lookup as _;
use node_consensus::raft::monitor::date::Jump;
use wire::v2::admin::{AdminAct, Setting};
use wire::v2::request::Administer;

use super::Operator;
use super::error::OperatorError;
use super::protocol::DateJump;

impl Operator<'_> {
    /// Returns the jump that pauses automatic deletion, if there is one.
    pub(super) async fn date_jump(&self) -> Result<Option<DateJump>, OperatorError> {
        let date = &self.backend.cluster.consensus.date;
        date.check().await;
        let Some(Jump { clock_ms, expected_ms }) = date.jump() else { return Ok(None) };
        self.query(move |reader| {
            let messages = reader.count_expired(clock_ms, reader.setting(Setting::MessageDays)?)?;
            let devices = match reader.setting(Setting::DeviceDays)? {
                0 => 0,
                days => {
                    let unused_ms = Duration::from_hours(days * 24).as_millis() as u64;
                    reader.unused_devices(clock_ms.saturating_sub(unused_ms), i32::MAX as usize)?.len() as u64
                }
            };
            Ok(Some(DateJump { time_ms: clock_ms, expected_ms, messages, devices }))
        })
        .await
    }

    pub(super) async fn confirm_date(&self, time_ms: u64) -> Result<(), OperatorError> {
        self.request(Administer { act: AdminAct::ConfirmDate.number(), time_ms, ..Administer::default() }).await
    }
}
