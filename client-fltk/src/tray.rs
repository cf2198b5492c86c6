//! The icon in the system tray. On Linux it is a StatusNotifierItem.

use std::sync::Arc;

use fltk::prelude::*;
use tray_icon::menu::{Menu, MenuEvent, MenuItem};
use tray_icon::{Icon, MouseButton, MouseButtonState, TrayIcon, TrayIconBuilder, TrayIconEvent};

use crate::look::logo::{SIDE, logo};
use crate::signal::{self, Signal};
use crate::strings;

pub(crate) struct Tray {
    icon: TrayIcon,
    unread: u64,
}

impl Tray {
    /// Adds the icon to the tray. Returns `None` if that fails, for example because there is no D-Bus session bus.
    pub(crate) fn new() -> Option<Self> {
        let [open, quit] = [("open", strings::OPEN_WINDOW.tr()), ("quit", strings::QUIT_PROGRAM.tr())]
            .map(|(id, label)| MenuItem::with_id(id, label, true, None));
        let chosen =
            |event: MenuEvent| signal::send(if event.id == "quit" { Signal::Quit } else { Signal::Raise(None) });
        MenuEvent::set_event_handler(Some(Arc::new(chosen)));
        TrayIconEvent::set_event_handler(Some(|event| {
            if let TrayIconEvent::Click { button: MouseButton::Left, button_state: MouseButtonState::Up, .. } = event {
                signal::send(Signal::Raise(None));
            }
        }));
        let builder = TrayIconBuilder::new()
            .with_id("samira")
            .with_tooltip("Samira")
            .with_icon(icon(false)?)
            .with_menu_on_left_click(false);
        Some(Self {
            icon: builder.with_menu(Box::new(Menu::with_items(&[&open, &quit]).ok()?)).build().ok()?,
            unread: 0,
        })
    }

    pub(crate) fn set_unread(&mut self, unread: u64) {
        if (self.unread > 0) != (unread > 0) {
            _ = self.icon.set_icon(icon(unread > 0));
        }
        if std::mem::replace(&mut self.unread, unread) != unread {
            _ = self.icon.set_tooltip(Some(if unread > 0 {
                strings::tray_unread(unread)
            } else {
                "Samira".to_owned()
            }));
        }
    }
}

fn icon(has_unread: bool) -> Option<Icon> {
    Icon::from_rgba(logo(has_unread).to_rgb_data(), SIDE, SIDE).ok()
}
