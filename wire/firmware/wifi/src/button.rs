//! The button, and its debouncing.

use embassy_sync::blocking_mutex::raw::CriticalSectionRawMutex;
use embassy_sync::channel::Channel;
use embassy_time::{Duration, with_timeout};

/// Time for which a new level must last. Contacts bounce for less than 10 ms.
const DEBOUNCE: Duration = Duration::from_millis(20);

/// Presses of the button. They wait here, so that none is missed while [`run`](crate::run) writes to flash.
pub type Button = Channel<CriticalSectionRawMutex, (), 4>;

/// Reports each press to `button`. `wait_until` returns as soon as the contact is closed (`true`) or open (`false`).
///
/// The first edge is not enough, because a spike on a long wire would then raise a false alarm.
pub async fn watch_button(button: &Button, mut wait_until: impl AsyncFnMut(bool)) -> ! {
    loop {
        wait_until_stable(&mut wait_until, true).await;
        button.send(()).await;
        wait_until_stable(&mut wait_until, false).await;
    }
}

async fn wait_until_stable(wait_until: &mut impl AsyncFnMut(bool), is_closed: bool) {
    loop {
        wait_until(is_closed).await;
        let has_bounced = with_timeout(DEBOUNCE, wait_until(!is_closed)).await.is_ok();
        if !has_bounced {
            return;
        }
    }
}
