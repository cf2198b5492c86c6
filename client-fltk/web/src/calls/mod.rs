//! The views of calls. The styles are in `calls.css`, and the media and the sounds in [`crate::browser::calls`]. The buttons
//! that start a call belong to [`crate::conversation`].
//!
//! * [`layout`]: whether the call is large or small, and whether the test page is open.
//! * [`cards`]: the incoming call and the call that has ended, which float over every page.
//! * [`window`], [`stage`]: the call with its controls, and the people in it.
//! * [`devices`]: the choice of microphone, camera and speaker.
//! * [`silence`]: mutes the call during a silent alarm.
//! * [`test_page`]: the checks of those devices and of the connection.

pub(crate) mod cards;
mod devices;
pub(crate) mod layout;
mod silence;
mod stage;
pub(crate) mod test_page;
pub(crate) mod window;
