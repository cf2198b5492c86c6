//! Creates a profile with a very long conversation, and scrolls through it in a real window.
//!
//! Without a window manager the window opens at a fixed position and size, so screen coordinates are known.

use std::path::Path;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use client_core::command::{Answer, Command};
use client_core::model::{Delta, Details, Message, MessageSource, Reaction, Receipts, References, Text};
use client_native::env::Clock;
use client_native::store::Store;
use harness::cluster::Cluster;
use harness::device::Device;
use harness::{WAIT_TIMEOUT, now, wait_until};

use crate::screen::{Area, Picture, Screen, Window};

/// Messages that are written to the profile in one transaction.
const STEP: u64 = 10_000;

/// Number of steps in which the mouse moves along the scroll bar.
const DRAGS: i32 = 150;

/// Size of the screen in pixels.
pub const SCREEN: (u32, u32) = (1280, 800);

/// Size of the window when it opens, in pixels.
pub const WINDOW: (i32, i32) = (1100, 720);

/// Rectangle of the messages in the window, without the scroll bar.
pub const TIMELINE: Area = (320, 80, 740, 500);

/// Time without a change after which the screen counts as idle.
const IDLE_AFTER: Duration = Duration::from_millis(700);

/// Text of a message: short or long, plain or formatted, in several scripts.
pub fn words(number: u64) -> String {
    const WORDS: [&str; 8] = [
        "ok",
        "The backup is done, and the second node is back.",
        "Can you look at the power supply in rack 3? It hums again, and the last one did that two days before it died.",
        "バックアップは完了しました",
        "👍",
        "See https://example.org/wiki/power?rack=3 for what we did the last time.\nI have ordered another one.",
        "It **rains**, so *please* run `make dry`:\n```\nclose --all\n```",
        "مرحبا",
    ];
    let text = WORDS[usize::try_from(number).unwrap_or(0) % WORDS.len()];
    if number.is_multiple_of(97) { [text; 12].join(" ") } else { format!("{text} ({number})") }
}

/// Every fifth message is a reply with two reactions.
fn details(number: u64) -> Option<Box<Details>> {
    let reactions = ["👍", "🎉"].map(|emoji| Reaction { emoji: emoji.into(), count: 1, own: false }).into();
    let references = References { reply_to: number.saturating_sub(2), ..References::default() };
    Details { references, reactions, ..Details::default() }.boxed().filter(|_| number.is_multiple_of(5))
}

/// Creates an account with one conversation, whose other member is the existing user `with`. The `count` messages exist
/// only in the profile; the cluster has none of them, and does not contradict.
///
/// # Errors
/// When the cluster refuses a request, or the profile cannot be written.
pub fn make(cluster: &Cluster, profile: &Path, with: &str, count: u64) -> Result<()> {
    let mut device = Device::signed_up(profile, &cluster.nodes[0], "historian");
    let opened = device.ask_retrying(&Command::OpenConversation { username: with.into() });
    let Answer::Opened(conversation) = opened else { bail!("unexpected reply to the opening: {opened:?}") };
    let me = device.model.me();
    let peer = device.model.person_named(with).context("who was found is known")?.user;
    device.wait_written();
    drop(device);
    let (mut store, mut model) = Store::open(&profile.join("profile.db"))?;
    let now_ms = Clock::start().unix_ms();
    let receipts = Receipts { delivered: count, read: count };
    let mut deltas: Vec<_> = [me, peer].map(|user| Delta::Receipts { conversation, user, receipts }).into();
    for first in (1..=count).step_by(usize::try_from(STEP)?) {
        deltas.extend((first..=count.min(first + STEP - 1)).map(|number| {
            let sender = if number % 3 == 0 { me } else { peer };
            let time_ms = now_ms - (count - number) * 20_000;
            let text = Text(words(number));
            // An id above the cursor would show the cluster that this device has another history.
            let message =
                Message { number, id: 1, sender, time_ms, text, details: details(number), ..Message::default() };
            Delta::Message { conversation, message, source: MessageSource::Stream }
        }));
        model.apply_all(&deltas);
        store.commit(&deltas, &model)?;
        model.trim(None);
        deltas.clear();
    }
    Ok(())
}

/// Opens the first conversation of the list.
pub fn open_first(window: &Window<'_>) {
    window.focus();
    let before = window.title();
    window.press("alt+Down");
    wait_until("a conversation", || window.title() != before);
}

/// Visits both ends and the middle of the conversation, and scrolls `pages` pages from each end.
///
/// # Errors
/// When the window shows the same messages as before, or not those it should.
pub fn scroll_through(window: &Window<'_>, screen: &Screen, pages: usize) -> Result<()> {
    open_first(window);
    // The mouse pointer would be in the picture.
    window.point(0, WINDOW.1 + 20);
    // This key moves the focus from the text field to the newest message.
    window.press("shift+Tab");
    // On a busy machine, keys arrive before the messages are loaded. They must not carry the view back to the end.
    let at_end = settled(screen, |_| true)?;
    window.freeze();
    window.press("Home");
    window.press_often("Page_Down", pages);
    window.thaw();
    moved(screen, &at_end).context("Home and Page_Down at once")?;
    scroll_with(window, screen, "End").context("End after those")?;
    let mut before = screen.picture(shifted(TIMELINE));
    for (far, near) in [("Home", "Page_Down"), ("End", "Page_Up")] {
        window.press(far);
        before = moved(screen, &before).context(far)?;
        window.press_often(near, pages);
        before = moved(screen, &before).context(near)?;
    }
    window.press("End");
    // The mouse drags the scroll bar, at the right edge, all the way up and down again.
    let (x, top, bottom) = (WINDOW.0 - 6, 66, WINDOW.1 - 104);
    let down = |step: i32| (x, top + (bottom - top) * step / DRAGS);
    let newest = moved(screen, &before).context("End, once more")?;
    window.drag((DRAGS / 2..=DRAGS).rev().map(down));
    moved(screen, &newest).context("the scroll bar, half the way")?;
    // The last step goes beyond the end of the scroll bar, as a hand does.
    window.drag((0..=DRAGS / 2).rev().chain(0..=DRAGS).map(down).chain([(x, bottom + 40)]));
    settled(screen, |picture| *picture == newest).context("the scroll bar does not lead back to the newest message")?;
    Ok(())
}

/// Presses a key that scrolls, and waits until it has.
///
/// # Errors
/// When the window keeps showing the same messages.
pub fn scroll_with(window: &Window<'_>, screen: &Screen, key: &str) -> Result<()> {
    let before = settled(screen, |_| true)?;
    window.press(key);
    moved(screen, &before).map(drop)
}

/// Waits until the messages are drawn, differ from those before, and are still.
fn moved(screen: &Screen, before: &Picture) -> Result<Picture> {
    settled(screen, |picture| picture != before && picture.colours() >= 16).context("the timeline did not scroll")
}

/// Waits until the screen is still and the timeline `is_expected`. Being still is not enough: on a loaded machine the
/// client may not have reacted yet.
fn settled(screen: &Screen, is_expected: impl Fn(&Picture) -> bool) -> Result<Picture> {
    let look = || match wait_screen_idle(screen) {
        Ok(()) => Some(screen.picture(shifted(TIMELINE))).filter(&is_expected).map(Ok),
        Err(error) => Some(Err(error)),
    };
    rig::wait::wait_for(WAIT_TIMEOUT, look).context("timed out")?
}

/// Converts a rectangle of the window to one of the screen.
pub fn shifted((x, y, w, h): Area) -> Area {
    // A new window of 1100 by 720 pixels is in the middle.
    let (left, top) = ((SCREEN.0 as usize - 1100) / 2, (SCREEN.1 as usize - 720) / 2);
    (x + left, y + top, w, h)
}

/// Waits until nothing changes on the screen.
///
/// # Errors
/// When the screen still changes after [`WAIT_TIMEOUT`].
pub fn wait_screen_idle(screen: &Screen) -> Result<()> {
    let whole = (0, 0, SCREEN.0 as usize, SCREEN.1 as usize);
    let (began, mut last, mut since) = (now(), screen.picture(whole), now());
    while since.elapsed() < IDLE_AFTER {
        if began.elapsed() > WAIT_TIMEOUT {
            bail!("the screen keeps changing");
        }
        thread::park_timeout(IDLE_AFTER / 20);
        let picture = screen.picture(whole);
        if picture != last {
            (last, since) = (picture, now());
        }
    }
    Ok(())
}
