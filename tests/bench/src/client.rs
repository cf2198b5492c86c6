//! Benchmarks the desktop client: startup time, memory, and scrolling in a very long conversation.
//!
//! Times are end to end, as a user sees them: from launching the program or pressing a key until the relevant pixels
//! have their final value. Pixels are polled every 0.5 ms. Key presses need another program, which adds a few
//! milliseconds. The client measures individual frame times itself.

use std::path::Path;
use std::process::Command as Process;
use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::{Context, Result, bail, ensure};
use client_core::command::{Answer, Command};
use client_core::model::{Target, Text};
use desktop::long_conversation::{self, SCREEN, TIMELINE, open_first, shifted, wait_screen_idle, words};
use desktop::screen::{Area, Picture, Screen, Starting, Window, command, staged};
use harness::cluster::{Cluster, built};
use harness::device::{Device, link};
use harness::usage::{milliseconds, process_ticks, resident_bytes, round, status_bytes};
use harness::v2_client::Client;
use harness::{WAIT_TIMEOUT, median, now, pass, rooms};
use image::{Rgb, RgbImage};
use serde::Serialize;
use serde_json::Value;
use wire::codec::Codec;

/// Conversations in the profile of the measured starts, and messages in each.
const CONVERSATIONS: usize = 10;
const MESSAGES: usize = 1_000;

/// People who have a picture, and have each sent a photo to one room.
const PEOPLE: u32 = 200;

/// Most messages of one device without an answer while the profile is made.
const IN_FLIGHT_MAX: usize = 32;

/// Number of starts that are measured.
const STARTS: usize = 10;

/// Number of times that the long conversation is opened.
const OPENINGS: usize = 5;

/// Rectangle of the first rows of the conversation list, with names, last messages and times.
const LIST: Area = (64, 116, 220, 400);

/// Interval between two screen captures.
const POLL_INTERVAL: Duration = Duration::from_micros(500);

/// Pages that are turned with the keyboard, in each direction.
const PAGES: usize = 300;

/// Results of [`run`]. Scripts rely on the names of the fields.
#[derive(Debug, Serialize)]
pub struct Measured {
    /// Median time from running the program until its list is drawn with the content of the profile.
    pub start_ms: f64,
    /// Times of all starts.
    pub starts_ms: Vec<f64>,
    /// Resident memory with the room of photos open.
    pub rss_mb: f64,
    /// Part of that memory that belongs to no file.
    pub rss_anonymous_mb: f64,
    /// Use of one core while nothing happens.
    pub idle_cpu_percent: f64,
    /// Size of the program without symbols.
    pub binary_mb: f64,
    /// Median time from the key until the newest messages of the long conversation are drawn.
    pub open_ms: f64,
    /// Times of all openings.
    pub opens_ms: Vec<f64>,
    /// Longest time from an event to its drawing while the long conversation was scrolled.
    pub longest_frame_ms: f64,
    /// 99th percentile of that time. On a busy machine the longest time depends more on other programs.
    pub frame_p99_ms: f64,
    /// Resident memory after scrolling.
    pub long_rss_mb: f64,
    /// Resident memory after scrolling through the room of photos.
    pub photos_rss_mb: f64,
    /// Resident memory at most while ten photos of 12 megapixels are attached, and afterwards.
    pub attaching_peak_mb: f64,
    /// See `attaching_peak_mb`.
    pub attached_rss_mb: f64,
    /// The client's own measurements while it was scrolled, by kind.
    pub frames: Value,
}

/// Runs all measurements. `idle` is the time for which the client is watched doing nothing.
///
/// # Errors
/// When a program is missing, or the client does not draw what is expected.
pub fn run(idle: Duration) -> Result<Measured> {
    let directory = tempfile::tempdir()?;
    let cluster = Cluster::start(3);
    let screen = Screen::start(SCREEN);
    let profile = directory.path().join("profile");
    make_profile(&cluster, directory.path(), &profile)?;
    let binary_mb = stripped_mb(directory.path())?;

    let list = settled(&screen, &profile, LIST, |_| ())?;
    let mut starts_ms = Vec::new();
    for _ in 0..STARTS {
        let (began, starting) = (now(), Starting::new(&screen, &profile, &mut command(&screen, &profile, &[])));
        starts_ms.push(until(began, &screen, LIST, &list)?);
        starting.window().quit();
    }
    let window = Window::open(&screen, &profile, &[]);
    open_first(&window);
    wait_screen_idle(&screen)?;
    let (rss_mb, rss_anonymous_mb) =
        (megabytes(resident_bytes(window.pid())), megabytes(status_bytes(window.pid(), "RssAnon:")));
    let idle_cpu_percent = idle_percent(window.pid(), idle);
    for _ in 0..PEOPLE {
        window.press("Prior");
        pass(Duration::from_millis(100));
    }
    let photos_rss_mb = megabytes(resident_bytes(window.pid()));
    let photo = directory.path().join("large.jpg");
    RgbImage::from_fn(4000, 3000, |x, y| Rgb([x / 16, y / 12, fastrand::u32(..128)].map(|it| it as u8)))
        .save(&photo)?;
    (0..10).for_each(|_| window.attach(&photo.to_string_lossy(), || ()));
    harness::wait_until("ten photos", || staged(&profile) == 10);
    let [attaching_peak_mb, attached_rss_mb] =
        ["VmHWM:", "VmRSS:"].map(|key| megabytes(status_bytes(window.pid(), key)));
    window.quit();

    let long = directory.path().join("long");
    long_conversation::make(&cluster, &long, "peer0", 1_000_000)?;
    let newest = settled(&screen, &long, TIMELINE, open_first)?;
    let mut opens_ms = Vec::new();
    for _ in 0..OPENINGS {
        forget_open_conversation(&long)?;
        let window = Window::open(&screen, &long, &[]);
        window.focus();
        wait_screen_idle(&screen)?;
        let began = now();
        window.press("alt+Down");
        opens_ms.push(until(began, &screen, TIMELINE, &newest)?);
        window.quit();
    }
    let report = directory.path().join("frames.json");
    forget_open_conversation(&long)?;
    let window = Window::open(&screen, &long, &["--frames", report.to_str().context("a path in UTF-8")?]);
    long_conversation::scroll_through(&window, &screen, PAGES)?;
    let long_rss_mb = megabytes(resident_bytes(window.pid()));
    window.quit();
    let frames: Value = serde_json::from_slice(&fs::read(&report).context("no report of frames")?)?;
    let frame_ms = |which: &str| {
        let us = frames["frame"][which].as_f64().context("no frame was measured")?;
        anyhow::Ok(round(us / 1e3, 1))
    };
    let (longest_frame_ms, frame_p99_ms) = (frame_ms("longest_us")?, frame_ms("p99_us")?);
    Ok(Measured {
        start_ms: median(starts_ms.iter().copied()),
        starts_ms,
        rss_mb,
        rss_anonymous_mb,
        idle_cpu_percent,
        binary_mb,
        open_ms: median(opens_ms.iter().copied()),
        opens_ms,
        longest_frame_ms,
        frame_p99_ms,
        long_rss_mb,
        photos_rss_mb,
        attaching_peak_mb,
        attached_rss_mb,
        frames,
    })
}

/// Makes a profile with an account, the room of photos and ten conversations. Both sides have written messages through the cluster, and all
/// are read.
fn make_profile(cluster: &Cluster, directory: &Path, profile: &Path) -> Result<()> {
    let address = || link(&cluster.nodes[0]);
    let mut ann = Device::start(profile, address());
    ann.sign_up("ann");
    for number in 0..CONVERSATIONS {
        let mut peer = Device::start(&directory.join(format!("peer{number}")), address());
        peer.sign_up(&format!("peer{number}"));
        let opened = peer.ask_retrying(&Command::OpenConversation { username: "ann".into() });
        let Answer::Opened(conversation) = opened else { bail!("unexpected reply to the opening: {opened:?}") };
        for number in 0..MESSAGES {
            let device = if number % 3 == 0 { &mut ann } else { &mut peer };
            while device.open() >= IN_FLIGHT_MAX {
                device.turn();
            }
            let text = Text(words(number as u64));
            device.send(Command::Send { to: Target::Conversation(conversation), text });
        }
        peer.wait_written();
        ann.wait_written();
        let upto = MESSAGES as u64;
        ann.catch_up();
        ann.wait("all messages", |model| model.conversations[&conversation].last_number == upto);
        ann.ask(Command::MarkRead { conversation, upto })?;
    }
    let (conversation, upto) = post_photos(cluster, directory, ann.model.me())?;
    ann.wait("the photos", |model| model.conversations.get(&conversation).is_some_and(|room| room.last_number == upto));
    ann.ask(Command::MarkRead { conversation, upto })?;
    ann.read_back(true);
    ann.wait_written();
    ann.wait_outbox_empty();
    Ok(())
}

/// Creates a room with `reader`, in which [`PEOPLE`] post a photo each with `chat`. Returns its id and last number.
fn post_photos(cluster: &Cluster, directory: &Path, reader: u64) -> Result<(u64, u64)> {
    let mut owner = Client::logged_in(cluster.nodes[0].address(), Codec::Samira2, "owner")?;
    let room = rooms::create(&mut owner, "photos")?;
    rooms::add(&mut owner, room, &[reader])?;
    let [photo, avatar] = ["photo.jpg", "avatar.jpg"].map(|name| directory.join(name));
    let gradient =
        |start: u32| move |x: u32, y: u32| Rgb([start + x / 4, y / 4, fastrand::u32(..64)].map(|it| it as u8));
    RgbImage::from_fn(640, 480, gradient(0)).save(&photo)?;
    for number in 0..PEOPLE {
        let name = format!("person{number}");
        RgbImage::from_fn(160, 160, gradient(number)).save(&avatar)?;
        let user = Device::signed_up(&directory.join(&name), &cluster.nodes[0], &name).model.me();
        rooms::add(&mut owner, room, &[user])?;
        for (args, file) in [(&["profile", "--picture"][..], &avatar), (&["send", "room:photos", "--file"], &photo)] {
            let output = Process::new(built("chat"))
                .arg("--data-dir")
                .arg(directory.join(&name))
                .args(args)
                .arg(file)
                .output()?;
            ensure!(output.status.success(), "chat fails: {output:?}");
        }
    }
    Ok((room, owner.send_text(room, "That is all.")?))
}

fn forget_open_conversation(profile: &Path) -> Result<()> {
    Ok(fs::remove_file(profile.join("window.json"))?)
}

/// Final pixels of a rectangle of the window, after the program was started and `then` was done.
fn settled(screen: &Screen, profile: &Path, area: Area, then: impl FnOnce(&Window<'_>)) -> Result<Picture> {
    let window = Window::open(screen, profile, &[]);
    window.focus();
    wait_screen_idle(screen)?;
    then(&window);
    wait_screen_idle(screen)?;
    let picture = screen.picture(shifted(area));
    window.quit();
    if picture.colours() < 16 {
        bail!("nothing is drawn where something is expected");
    }
    Ok(picture)
}

/// Waits until the rectangle has the expected pixels, and returns the milliseconds since `began`.
fn until(began: Instant, screen: &Screen, area: Area, expected: &Picture) -> Result<f64> {
    while screen.picture(shifted(area)) != *expected {
        if began.elapsed() > WAIT_TIMEOUT {
            bail!("the window never looks as it did before");
        }
        thread::park_timeout(POLL_INTERVAL);
    }
    Ok(milliseconds(began.elapsed(), 1))
}

/// Use of one core, in percent, by a process that has nothing to do.
fn idle_percent(pid: u32, idle: Duration) -> f64 {
    let pid = pid.to_string();
    let (before, began) = (process_ticks(&pid), now());
    pass(idle);
    let ticks = (process_ticks(&pid) - before) as f64 / rustix::param::clock_ticks_per_second() as f64;
    round(ticks / began.elapsed().as_secs_f64() * 100.0, 2)
}

/// Size of the program without symbols, in megabytes.
fn stripped_mb(directory: &Path) -> Result<f64> {
    let copy = directory.join("stripped");
    let status = Process::new("strip").arg("-o").arg(&copy).arg(built("client-fltk")).status();
    if !status.context("cannot run strip (Debian: binutils)")?.success() {
        bail!("strip fails");
    }
    Ok(megabytes(fs::metadata(copy)?.len()))
}

fn megabytes(bytes: u64) -> f64 {
    round(bytes as f64 / 1e6, 1)
}
