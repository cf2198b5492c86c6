//! An alarm is raised while two of three nodes are down. The outage passes by moving all clocks.

use std::sync::mpsc::Receiver;

use client_core::command::Command;
use harness::alarms;
use harness::cluster::{Cluster, Node, program, run_to_end};
use harness::device::Device;
use harness::faults::clock::{WrongClock, cluster_with_clocks};
use harness::ntfy::{self, Notification};
use wire::v2::alarm::{Alarm, AlarmMode};
use wire::v2::request::RaiseAlarm;
use wire::v2::room::Role;
use wire::v2::{Code, Reply, Request};

use super::{School, log_in, wait_for_each};

const FIVE_MINUTES_S: i64 = 5 * 60;
const HOUR_S: i64 = 60 * 60;

/// Three nodes, of which only `survivor` will stay up, and a room whose one pupil gets pushes.
struct Site {
    cluster: Cluster,
    clocks: Vec<WrongClock>,
    survivor: usize,
    school: School,
    topic: String,
    notifications: Receiver<Notification>,
}

/// What is left of an alarm once the majority has returned.
#[derive(Debug)]
struct Aftermath {
    alarm: Option<Alarm>,
    has_rung: bool,
}

impl Site {
    fn start(choose_survivor: fn(&Cluster) -> usize) -> Self {
        let (cluster, clocks) = cluster_with_clocks(3);
        let survivor = choose_survivor(&cluster);
        let notifications = ntfy::start(&cluster.nodes[survivor]).unwrap();
        let mut school = School::new(&cluster.nodes[survivor], 1);
        let topic = ntfy::subscribe(&mut school.pupils[0].client).unwrap();
        Self { cluster, clocks, survivor, school, topic, notifications }
    }

    fn node(&self) -> &Node {
        &self.cluster.nodes[self.survivor]
    }

    fn others(&self) -> [usize; 2] {
        [1, 2].map(|step| (self.survivor + step) % 3)
    }

    fn lose_majority(&self) {
        self.cluster.settle();
        self.cluster.kill_together(&self.others());
    }

    /// Raises an alarm as `root`, and waits until the node gives up waiting for a majority.
    fn raise_in_vain(&mut self) {
        let root = &mut self.school.root;
        let alarm =
            RaiseAlarm { conversation: self.school.room, text: "Fire", drill: false, key: "", seq: root.take_seq() };
        let check = |reply: Reply<'_>| match reply {
            Reply::Error(error) if matches!(error.code, Code::Unavailable | Code::Undecided) => Ok(()),
            other => anyhow::bail!("{other:?}"),
        };
        root.ask(Request::Alarm(alarm), check).unwrap();
    }

    /// Restarts one node. It cannot be elected if the survivor has a longer log, so the survivor's entries are kept.
    fn regain_majority_after(&self, seconds: i64) {
        self.clocks.iter().for_each(|clock| clock.move_by(seconds));
        self.cluster.start_together(&self.others()[..1]);
        self.cluster.wait_voters(3);
        self.cluster.settle();
    }

    /// Looks at the room. An alarm in another room marks the time by which a push would have come.
    fn aftermath(&self) -> Aftermath {
        let mut root = log_in(self.node(), "root");
        let pupil = self.school.pupils[0].id;
        let other = alarms::create_room(&mut root, "other", AlarmMode::RollCall, &[pupil]).unwrap();
        alarms::raise(&mut root, other, "").unwrap();
        let topics = std::slice::from_ref(&self.topic);
        let arrived = wait_for_each(&self.notifications, topics, |push| push.rings() && push.is_about(other));
        let has_rung = arrived.iter().any(|push| push.rings() && push.is_about(self.school.room));
        Aftermath { alarm: alarms::latest(&mut root, self.school.room).unwrap(), has_rung }
    }
}

#[test]
fn alarm_that_reaches_a_follower_without_a_majority_is_not_stored_an_hour_later() {
    let mut site = Site::start(Cluster::follower);
    site.lose_majority();
    site.raise_in_vain();
    site.regain_majority_after(HOUR_S);
    let aftermath = site.aftermath();
    assert!(aftermath.alarm.is_none() && !aftermath.has_rung, "{aftermath:?}");
}

/// The leader has not noticed its loss yet. If it appended the entry, that would commit when the majority returns.
#[test]
fn alarm_that_reaches_a_leader_just_after_the_loss_of_its_majority_is_not_stored() {
    let mut site = Site::start(Cluster::leader);
    site.lose_majority();
    site.raise_in_vain();
    site.regain_majority_after(FIVE_MINUTES_S);
    let aftermath = site.aftermath();
    assert!(aftermath.alarm.is_none() && !aftermath.has_rung, "{aftermath:?}");
}

#[test]
fn client_that_returns_after_five_minutes_drops_its_alarm_and_can_write_again() {
    let mut site = Site::start(Cluster::follower);
    let room = site.school.room;
    let mut ann = Device::new_user(site.node(), "ann");
    alarms::add_as(&mut site.school.root, room, "ann", Role::Member).unwrap();
    ann.wait("the room", |model| model.may_raise_alarm(room));
    site.lose_majority();
    ann.send(Command::raise_alarm(room, "Fire", false));
    ann.wait("the unsent alarm", |model| model.unsent_alarms().count() == 1);
    ann.cut();
    site.regain_majority_after(FIVE_MINUTES_S);

    // The test cannot move its own clock, so `chat` continues with the profile, under the clock of a node.
    let mut chat = program("chat");
    chat.envs(site.node().env.clone()).env("SAMIRA_PROFILE_DIR", site.cluster.profile("ann"));
    let output = run_to_end(chat.args(["--timeout", "50s", "send", "#school", "it was only toast"]));
    assert!(output.status.success(), "{output:?}");
    let aftermath = site.aftermath();
    assert!(aftermath.alarm.is_none() && !aftermath.has_rung, "{aftermath:?}");
}
