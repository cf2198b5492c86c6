//! Accessibility test driver: reads the desktop client as a screen reader would, over AT-SPI on a private session bus.

use std::collections::HashMap;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use harness::Running;
use rig::child::{die_with_parent, spawn};
use zbus::MatchRule;
use zbus::blocking::connection::Builder;
use zbus::blocking::{Connection, MessageIterator, Proxy};
use zbus::proxy::CacheProperties;
use zbus::zvariant::{OwnedObjectPath, OwnedValue};

/// Bit of AT-SPI's states that means keyboard focus.
const FOCUSED: u32 = 12;

/// A screen reader that collects everything and speaks nothing.
pub struct Reader {
    _bus: Running,
    /// Address of the session bus.
    pub address: String,
    a11y_bus: Connection,
    /// Kept open, because programs report to AT-SPI only while a session enables it.
    _session: Connection,
    _directory: tempfile::TempDir,
}

/// An element of a window.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Element {
    /// Role of the element, in AT-SPI's words.
    pub role: &'static str,
    /// Accessible name of the element.
    pub name: String,
    /// Whether the element has the keyboard focus.
    pub has_focus: bool,
}

/// Names of the AT-SPI roles that the tests look for.
fn role_name(role: u32) -> &'static str {
    match role {
        14 => "desktop frame",
        23 => "frame",
        31 => "list",
        32 => "list item",
        37 => "page tab",
        43 => "push button",
        44 => "radio button",
        62 => "toggle button",
        75 => "application",
        79 => "entry",
        83 => "heading",
        98 => "list box",
        _ => "something else",
    }
}

type Object = (String, OwnedObjectPath);

impl Reader {
    /// Starts a screen reader, with buses of its own.
    ///
    /// # Panics
    /// When D-Bus or AT-SPI is not installed.
    pub fn start() -> Self {
        let mut command = Command::new("dbus-daemon");
        command.args(["--session", "--nofork", "--print-address"]);
        // The accessibility bus lives in this directory. If it were shared, two tests would use the same bus.
        let directory = tempfile::tempdir().expect("a temporary directory");
        command.env("XDG_RUNTIME_DIR", directory.path());
        // The registry would connect to this display, and fails if it is not there.
        command.env_remove("DISPLAY");
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
        die_with_parent(&mut command);
        let mut bus = spawn(&mut command).expect("a session bus runs");
        let mut address = String::new();
        let stdout = bus.stdout.take().expect("stdout was asked for");
        BufReader::new(stdout).read_line(&mut address).expect("a pipe can be read");
        let address = address.trim().to_owned();
        let connect = |address: &str| {
            Builder::address(address).and_then(|builder| builder.build()).expect("a bus that runs lets us in")
        };
        let session = connect(&address);
        let ask = |interface: &'static str| {
            Proxy::new(&session, "org.a11y.Bus", "/org/a11y/bus", interface).expect("the names are names")
        };
        ask("org.a11y.Status").set_property("IsEnabled", true).expect("the accessibility bus starts");
        let a11y_bus: String = ask("org.a11y.Bus").call("GetAddress", &()).expect("it says where it is");
        let a11y_bus = connect(&a11y_bus);
        Self { _bus: Running(bus), address, a11y_bus, _session: session, _directory: directory }
    }

    fn proxy<'a>(&self, object: &'a Object, interface: &'static str) -> zbus::Result<Proxy<'a>> {
        let proxy = zbus::blocking::proxy::Builder::new(&self.a11y_bus).destination(object.0.as_str())?;
        // Each proxy is used once, and a cache costs several round trips.
        proxy.path(object.1.as_ref())?.interface(interface)?.cache_properties(CacheProperties::No).build()
    }

    /// All elements of all windows, in reading order. An element that disappears meanwhile is left out.
    pub fn elements(&self) -> Vec<Element> {
        self.tree().into_iter().map(|(_, element)| element).collect()
    }

    fn tree(&self) -> Vec<(Object, Element)> {
        let path = OwnedObjectPath::try_from("/org/a11y/atspi/accessible/root").expect("it is a path");
        let mut found = Vec::new();
        let _ = self.descend(&("org.a11y.atspi.Registry".to_owned(), path), &mut found);
        found
    }

    fn descend(&self, object: &Object, found: &mut Vec<(Object, Element)>) -> zbus::Result<()> {
        let accessible = self.proxy(object, "org.a11y.atspi.Accessible")?;
        let name: String = accessible.get_property("Name").unwrap_or_default();
        let role = role_name(accessible.call("GetRole", &())?);
        let state: Vec<u32> = accessible.call("GetState", &()).unwrap_or_default();
        let has_focus = state.first().is_some_and(|bits| bits & 1 << FOCUSED != 0);
        found.push((object.clone(), Element { role, name, has_focus }));
        let children: Vec<Object> = accessible.call("GetChildren", &())?;
        for child in &children {
            let _ = self.descend(child, found);
        }
        Ok(())
    }

    /// Presses the button `name` through AT-SPI, as a person without a mouse does. Returns false if no such button
    /// exists.
    pub fn press(&self, name: &str) -> bool {
        let act = |button: &Object| -> zbus::Result<bool> {
            self.proxy(button, "org.a11y.atspi.Action")?.call("DoAction", &(0_i32))
        };
        let is_button = |element: &Element| element.role.ends_with("button") && element.name == name;
        self.tree().iter().any(|(object, element)| is_button(element) && act(object).unwrap_or(false))
    }

    /// Texts that the screen reader would speak without being asked, from now on.
    ///
    /// # Panics
    /// When the bus refuses the subscription.
    pub fn announcements(&self) -> Receiver<String> {
        let rule = MatchRule::builder().msg_type(zbus::message::Type::Signal);
        let rule = rule.interface("org.a11y.atspi.Event.Object").and_then(|rule| rule.member("Announcement"));
        let rule = rule.expect("the names are names").build();
        let messages = MessageIterator::for_match_rule(rule, &self.a11y_bus, Some(256)).expect("a rule can be added");
        let text_of = |message: zbus::Result<zbus::Message>| {
            type Event = (String, i32, i32, OwnedValue, HashMap<String, OwnedValue>);
            let (.., text, _) = message.ok()?.body().deserialize::<Event>().ok()?;
            String::try_from(text).ok()
        };
        let (sender, announcements) = channel();
        // The thread ends with the bus, or when the receiver is dropped.
        thread::spawn(move || messages.filter_map(text_of).try_for_each(|text| sender.send(text)));
        announcements
    }
}
