//! The desktop portal (`org.freedesktop.portal`): the colour scheme, and the file dialog in a process of its own.

use std::collections::HashMap;
use std::path::PathBuf;

use client_core::app::Theme;
use zbus::blocking::{Connection, MessageIterator, Proxy};
use zbus::zvariant::{OwnedObjectPath, OwnedValue, Value};

/// The value of the `color-scheme` setting for a dark theme. Every other value counts as light, because desktops also
/// report a light theme as "no preference".
const PREFERS_DARK: u32 = 1;

fn portal(interface: &'static str) -> Option<Proxy<'static>> {
    Proxy::new(
        &Connection::session().ok()?,
        "org.freedesktop.portal.Desktop",
        "/org/freedesktop/portal/desktop",
        interface,
    )
    .ok()
}

/// Calls `report` with the system's theme now and after each change. Blocks until the portal is no longer available.
pub(crate) fn watch_theme(report: impl Fn(Theme)) -> Option<()> {
    let portal = portal("org.freedesktop.portal.Settings")?;
    for () in std::iter::once(()).chain(portal.receive_signal("SettingChanged").ok()?.map(drop)) {
        let scheme: OwnedValue = portal.call("Read", &("org.freedesktop.appearance", "color-scheme")).ok()?;
        report(if scheme.downcast_ref() == Ok(PREFERS_DARK) { Theme::Dark } else { Theme::Light });
    }
    None
}

/// Shows the system's file dialog above the window `parent`, and blocks until it closes. Returns no paths if the user
/// cancels, and `None` if the system has no such dialog.
pub(crate) fn choose_files(title: &str, is_multiple: bool, parent: usize) -> Option<Vec<PathBuf>> {
    file_dialog("OpenFile", title, ("multiple", is_multiple.into()), parent)
}

/// Like [`choose_files`], for the path of one new file. The dialog suggests `name`.
pub(crate) fn choose_destination(title: &str, name: &str, parent: usize) -> Option<Vec<PathBuf>> {
    file_dialog("SaveFile", title, ("current_name", name.into()), parent)
}

fn file_dialog(method: &str, title: &str, option: (&str, Value<'_>), parent: usize) -> Option<Vec<PathBuf>> {
    let portal = portal("org.freedesktop.portal.FileChooser")?;
    let responses = MessageIterator::for_match_rule(
        "type='signal',interface='org.freedesktop.portal.Request'",
        portal.connection(),
        None,
    )
    .ok()?;
    let options = HashMap::from([option]);
    let request: OwnedObjectPath = portal.call(method, &(format!("x11:{parent:x}"), title, options)).ok()?;
    let response = responses.map_while(Result::ok).find(|signal| signal.header().path() == Some(&request))?;
    let (code, mut results): (u32, HashMap<String, OwnedValue>) = response.body().deserialize().ok()?;
    let uris = results.remove("uris").filter(|_| code == 0).and_then(|uris| Vec::<String>::try_from(uris).ok());
    Some(uris.iter().flatten().map(|uri| super::dropped_path(uri)).collect())
}
