//! Chooses what sensors report: new texts, repeats, named faults, recoveries and presses.

use fastrand::Rng;

use crate::checks::messages::Report;
use crate::plan::pick;
use crate::run_outcome::require;
use crate::users::rooms::actions::{Actor, ROOM};
use crate::users::rooms::alarms::KEYS;
use crate::watch::messages;

/// A text, and what its sender says that it reports.
#[derive(Clone)]
pub(super) struct Alert {
    pub(super) text: String,
    pub(super) report: Option<Report>,
}

/// The alerts that one client has sent, through any of its senders.
pub(super) struct Sensor {
    actor: Actor,
    sent: Vec<Alert>,
}

impl Sensor {
    pub(super) fn new(actor: Actor) -> Sensor {
        Sensor { actor, sent: Vec::new() }
    }

    /// The next post of a webhook.
    pub(super) fn next_post(&mut self, rng: &mut Rng) -> Alert {
        let key = pick(rng, &KEYS);
        let firing = Some(Report::Firing(key));
        let report =
            pick(rng, &[None, None, firing, firing, firing, Some(Report::Resolved(key)), Some(Report::Pressed)]);
        self.repeat(rng).unwrap_or_else(|| {
            let text = messages().write(self.actor.device, [self.actor.account, ROOM], 0);
            self.add(Alert { text, report })
        })
    }

    /// The next alert of a bot. One with a report needs an `alarm` request, and any other may also be a message.
    pub(super) fn next_request(&mut self, rng: &mut Rng) -> Alert {
        let report = rng.bool().then(|| Report::Firing(pick(rng, &KEYS)));
        self.repeat(rng).unwrap_or_else(|| {
            let text = messages().write_alarm(self.actor.device, [self.actor.account, ROOM]);
            self.add(Alert { text, report })
        })
    }

    /// Sometimes an alert that was sent before.
    fn repeat(&self, rng: &mut Rng) -> Option<Alert> {
        let alert = rng.choice(&self.sent).filter(|_| rng.u8(..5) < 2)?;
        require(messages().repeat(&alert.text));
        Some(alert.clone())
    }

    fn add(&mut self, alert: Alert) -> Alert {
        if let Some(report) = alert.report {
            require(messages().set_report(&alert.text, report));
        }
        self.sent.push(alert.clone());
        alert
    }
}
