//! The colour scheme of the desktop, from the settings of its portal (`org.freedesktop.portal.Settings`).

use client_core::app::Theme;
use zbus::blocking::{Connection, Proxy};
use zbus::zvariant::OwnedValue;

/// Value of `color-scheme` for a dark theme. Desktops report a light one as "no preference" too.
const PREFERS_DARK: u32 = 1;

/// Reports the theme now and after each change, until the session bus goes away.
pub(crate) fn watch(report: impl Fn(Theme)) -> zbus::Result<()> {
    let portal = Proxy::new(
        &Connection::session()?,
        "org.freedesktop.portal.Desktop",
        "/org/freedesktop/portal/desktop",
        "org.freedesktop.portal.Settings",
    )?;
    for () in std::iter::once(()).chain(portal.receive_signal("SettingChanged")?.map(drop)) {
        let scheme: OwnedValue = portal.call("Read", &("org.freedesktop.appearance", "color-scheme"))?;
        report(if scheme.downcast_ref::<u32>()? == PREFERS_DARK { Theme::Dark } else { Theme::Light });
    }
    Ok(())
}
