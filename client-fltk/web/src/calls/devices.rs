//! The choice of microphone, camera and speaker. `assets/calls/devices.js` remembers it, and applies it to whatever is running.

use js_sys::Array;
use wasm_bindgen::prelude::*;

use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::media::is_touch;
use crate::strings;
use crate::widgets::{Icon, icon, show, text};

#[wasm_bindgen(raw_module = "./calls/devices.js")]
extern "C" {
    #[wasm_bindgen(js_name = watchDevices)]
    fn watch_devices(role: &str, show: JsValue) -> Watch;
    #[wasm_bindgen(js_name = chooseDevice)]
    fn choose_device(role: &str, id: &str);
    #[wasm_bindgen(js_name = switchCamera)]
    fn switch_camera();
}

#[wasm_bindgen]
extern "C" {
    type Watch;
    #[wasm_bindgen(method)]
    fn abort(this: &Watch);

    type ListedDevice;
    #[wasm_bindgen(method, getter)]
    fn id(this: &ListedDevice) -> String;
    #[wasm_bindgen(method, getter)]
    fn label(this: &ListedDevice) -> String;
    #[wasm_bindgen(method, getter, js_name = isCurrent)]
    fn is_current(this: &ListedDevice) -> bool;
}

/// What a device is used for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Microphone,
    Camera,
    Speaker,
}

impl Role {
    pub(super) const ALL: [Self; 3] = [Self::Microphone, Self::Camera, Self::Speaker];

    /// Its name in `devices.js`.
    fn name(self) -> &'static str {
        match self {
            Self::Microphone => "microphone",
            Self::Camera => "camera",
            Self::Speaker => "speaker",
        }
    }

    pub(super) fn label(self) -> &'static str {
        match self {
            Self::Microphone => strings::MICROPHONE.tr(),
            Self::Camera => strings::CAMERA.tr(),
            Self::Speaker => strings::SPEAKER.tr(),
        }
    }
}

#[derive(Clone, PartialEq)]
struct Device {
    id: String,
    label: String,
    is_current: bool,
}

/// Ends a watch when it is dropped.
struct WatchGuard(Watch);

impl Drop for WatchGuard {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// The devices of a role, for as long as the current view exists. There are none before the browser's permission is given.
fn devices(role: Role) -> Memo<Vec<Device>> {
    let devices = RwSignal::new(Vec::new());
    let update = Closure::<dyn Fn(Array)>::new(move |listed: Array| {
        let read = |one: ListedDevice| Device { id: one.id(), label: one.label(), is_current: one.is_current() };
        devices.set(listed.iter().map(JsCast::unchecked_into).map(read).collect());
    });
    StoredValue::new_local(WatchGuard(watch_devices(role.name(), update.into_js_value())));
    Memo::new(move |_| devices.get())
}

/// A labelled list of the devices of a role. It is absent while there are none.
pub(super) fn picker(role: Role) -> AnyView {
    let devices = devices(role);
    let option = move |(index, device): (usize, Device)| {
        let label = if device.label.is_empty() { strings::unnamed_device(index + 1) } else { device.label };
        html::option().attr("value", device.id).prop("selected", device.is_current).child(label).into_any()
    };
    let select = html::select()
        .attr("aria-label", role.label())
        .on(ev::change, move |event| choose_device(role.name(), &event_target_value(&event)))
        .child(show(move || Vec::from_iter(devices.get().into_iter().enumerate().map(option))));
    html::label()
        .class("device-picker")
        .attr("hidden", move || devices.read().is_empty())
        .child(vec![text("", role.label()), select.into_any(), icon(Icon::Down)])
        .into_any()
}

/// The button that changes between the front and the back camera of a phone.
pub(super) fn camera_switch(is_camera_on: Memo<bool>) -> AnyView {
    if !is_touch() {
        return ().into_any();
    }
    let cameras = devices(Role::Camera);
    html::button()
        .attr("type", "button")
        .class("switch-camera")
        .attr("aria-label", strings::SWITCH_CAMERA.tr())
        .attr("hidden", move || !is_camera_on.get() || cameras.read().len() < 2)
        .on(ev::click, move |_| switch_camera())
        .child(icon(Icon::SwitchCamera))
        .into_any()
}
