//! The parts of Leptos that the views use: signals, elements and timers.
//!
//! The `leptos` crate itself is not used, because it also brings macros, server functions and a configuration loader,
//! none of them optional. Those would double the number of crates to compile.

use std::any::Any;

use prelude::*;
pub(crate) use tachys::html::{element as html, event as ev};
pub(crate) use tachys::svg;

pub(crate) mod prelude {
    pub(crate) use leptos_dom::helpers::*;
    pub(crate) use reactive_graph::computed::*;
    pub(crate) use reactive_graph::effect::*;
    pub(crate) use reactive_graph::graph::untrack;
    pub(crate) use reactive_graph::owner::*;
    pub(crate) use reactive_graph::prelude::*;
    pub(crate) use reactive_graph::signal::*;
    pub(crate) use tachys::prelude::*;
    pub(crate) use tachys::reactive_graph::node_ref::*;
}

/// Appends a view to the document's body. Dropping the result removes it, and disposes of its signals.
#[must_use]
pub(crate) fn mount(view: impl FnOnce() -> AnyView) -> Box<dyn Any> {
    struct Shown(<AnyView as Render>::State);

    impl Drop for Shown {
        fn drop(&mut self) {
            self.0.unmount();
        }
    }

    // Ignore the error that this returns if an earlier view has already set the executor.
    _ = any_spawner::Executor::init_wasm_bindgen();
    let owner = Owner::new();
    let mut shown = Shown(owner.with(|| view().build()));
    shown.0.mount(&tachys::dom::body(), None);
    Box::new((shown, owner))
}
