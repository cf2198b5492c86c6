//! The audio context that all sounds of the page share. It is in `assets/audio.js`.

use wasm_bindgen::prelude::*;

#[wasm_bindgen(raw_module = "./audio.js")]
extern "C" {
    /// Lets the user's first gesture start the context, so that a later alarm, call or message can play its sound.
    #[wasm_bindgen(js_name = startAudio)]
    pub(crate) fn start();
}
