//! GUI test driver: runs the real desktop client on a virtual display (Xvfb), with simulated keyboard and mouse.
//!
//! Tests observe the client from outside, through its window title, its pixels and its profile on disk. There is no
//! window manager, so windows stay where they are put and the window touched last has the keyboard focus.

use std::cell::RefCell;
use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};

use client_core::model::Model;
use client_native::store::Store;
use harness::cluster::{program, run_to_end};
use harness::{Running, wait_for, wait_until};
use rig::child::{die_with_parent, spawn};
use rustix::process::Signal;
use tempfile::TempDir;

/// Milliseconds between two typed keys. No key is waited for, and a client that loses keys at this speed is broken.
const KEY_MS: &str = "2";

/// Milliseconds between repeats of a held key. X repeats 25 times a second, some desktops 40 times.
const REPEAT_MS: &str = "25";

/// A virtual display, provided by Xvfb.
pub struct Screen {
    server: Running,
    /// Value of `DISPLAY`.
    pub display: String,
    directory: TempDir,
}

/// Pixels of a rectangle on the screen.
#[derive(Clone, PartialEq, Eq)]
pub struct Picture {
    width: usize,
    pixels: Vec<u32>,
}

/// A rectangle of a screen or window, in pixels: left, top, width, height.
pub type Area = (usize, usize, usize, usize);

impl Screen {
    /// Starts a screen, which ends with the test.
    ///
    /// # Panics
    /// When Xvfb does not start.
    pub fn start((width, height): (u32, u32)) -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let log = File::create(directory.path().join("log")).expect("the directory can be written");
        let mut command = Command::new("Xvfb");
        // Xvfb chooses a free display itself, and writes its number once it serves.
        command.args(["-displayfd", "1", "-nolisten", "tcp", "-noreset", "-br", "-fbdir"]).arg(directory.path());
        command.args(["-screen", "0", &format!("{width}x{height}x24")]);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(log);
        die_with_parent(&mut command);
        let mut server = spawn(&mut command).expect("Xvfb runs");
        let mut number = String::new();
        let stdout = server.stdout.take().expect("stdout was asked for");
        BufReader::new(stdout).read_line(&mut number).expect("a pipe can be read");
        let errors = || fs::read_to_string(directory.path().join("log")).unwrap_or_default();
        assert!(!number.trim().is_empty(), "Xvfb has ended: {}", errors());
        Self { server: Running(server), display: format!(":{}", number.trim()), directory }
    }

    /// Runs `xdotool`, which types and moves the mouse, and returns its output if it succeeded.
    fn xdotool(&self, args: &[&str]) -> Option<String> {
        let output = run_to_end(Command::new("xdotool").args(args).env("DISPLAY", &self.display).stdin(Stdio::null()));
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
    }

    /// Sets the keyboard layouts, such as `ru,us`.
    ///
    /// # Panics
    /// When there is no such layout.
    pub fn set_layout(&self, layouts: &str) {
        assert!(run_to_end(Command::new("setxkbmap").args(["-display", &self.display, layouts])).status.success());
    }

    /// The pixels of a rectangle on the screen.
    ///
    /// # Panics
    /// When the rectangle is not within the screen.
    pub fn picture(&self, (x, y, width, height): Area) -> Picture {
        // The file is an X window dump: a header of big-endian numbers, the colour map, and rows of pixels.
        let file = File::open(self.frame()).expect("the screen is a file");
        let field = |index: u64| {
            let mut bytes = [0; 4];
            file.read_exact_at(&mut bytes, index * 4).expect("a dump begins with 25 numbers");
            u32::from_be_bytes(bytes)
        };
        let (header, columns, rows, row_bytes, colours) = (field(0), field(4), field(5), field(12), field(19));
        assert_eq!(field(11), 32, "a pixel has 32 bits");
        assert!(x + width <= columns as usize && y + height <= rows as usize, "{x},{y} {width}x{height}");
        let begin = u64::from(header) + u64::from(colours) * 12;
        let mut bytes = vec![0; width * 4];
        let mut pixels = Vec::with_capacity(width * height);
        for row in y..y + height {
            let at = begin + row as u64 * u64::from(row_bytes) + x as u64 * 4;
            file.read_exact_at(&mut bytes, at).expect("it is within the screen");
            pixels.extend(bytes.as_chunks().0.iter().map(|&pixel| u32::from_ne_bytes(pixel) & 0x00ff_ffff));
        }
        Picture { width, pixels }
    }

    fn frame(&self) -> PathBuf {
        self.directory.path().join("Xvfb_screen0")
    }

    /// Copies the screen to a file that outlives the test, so that the reason of a failure can be found.
    fn keep(&self) {
        let kept = std::env::temp_dir().join(format!("samira-screen-{}.xwd", self.server.0.id()));
        // Only the first window that closes is of interest; the others close as a consequence.
        if !kept.exists() && fs::copy(self.frame(), &kept).is_ok() {
            eprintln!("---- the screen, as an X window dump: {}", kept.display());
        }
    }
}

impl Picture {
    /// Colour of one pixel, as 0xRRGGBB.
    pub fn at(&self, x: usize, y: usize) -> u32 {
        self.pixels[y * self.width + x]
    }

    /// Saves the picture in the PPM format, and creates the directory for it.
    ///
    /// # Panics
    /// When the file cannot be written.
    pub fn save(&self, path: &Path) {
        let mut bytes = format!("P6 {} {} 255\n", self.width, self.pixels.len() / self.width).into_bytes();
        bytes.extend(self.pixels.iter().flat_map(|pixel| pixel.to_be_bytes().into_iter().skip(1)));
        let created = path.parent().map_or(Ok(()), fs::create_dir_all);
        created.and_then(|()| fs::write(path, bytes)).expect("the picture can be written");
    }

    /// Number of distinct colours. Anti-aliased text alone yields dozens.
    pub fn colours(&self) -> usize {
        let mut colours = self.pixels.clone();
        colours.sort_unstable();
        colours.dedup();
        colours.len()
    }
}

/// The command of a desktop client on a profile. No variable of the environment configures the client, and it ends with
/// the test.
///
/// # Panics
/// When the client does not build.
pub fn command(screen: &Screen, profile: &Path, args: &[&str]) -> Command {
    let mut command = program("client-fltk");
    command.arg("--data-dir").arg(profile).args(args).env("DISPLAY", &screen.display);
    // Keep the developer's own screen reader from reading out the test windows.
    command.env("DBUS_SESSION_BUS_ADDRESS", "disabled:");
    set_locale(&mut command, "C.UTF-8");
    die_with_parent(&mut command);
    command
}

/// Gives a client this locale, whatever that of the developer is.
pub fn set_locale(command: &mut Command, locale: &str) {
    command.env_remove("LANGUAGE").env("LC_ALL", locale).env("LANG", locale);
}

/// A client that was started and may have no window yet.
pub struct Starting<'s>(Window<'s>);

impl<'s> Starting<'s> {
    /// Starts a client from its command.
    ///
    /// # Panics
    /// When the client cannot be started.
    pub fn new(screen: &'s Screen, profile: &Path, command: &mut Command) -> Self {
        let process = RefCell::new(Running(spawn(command).expect("the client runs")));
        Self(Window { screen, process, id: String::new(), profile: profile.to_owned() })
    }

    /// Waits until the window is visible.
    ///
    /// # Panics
    /// When no window appears in time.
    pub fn window(self) -> Window<'s> {
        let Self(mut window) = self;
        let pid = window.pid().to_string();
        window.id = wait_for("a window", || {
            window.assert_runs();
            let found =
                window.screen.xdotool(&["search", "--onlyvisible", "--all", "--pid", &pid, "--name", "Samira"])?;
            found.lines().next().map(str::to_owned)
        });
        window
    }
}

/// The window of a running desktop client.
pub struct Window<'s> {
    screen: &'s Screen,
    process: RefCell<Running>,
    id: String,
    profile: PathBuf,
}

impl<'s> Window<'s> {
    /// Starts a client and waits for its window.
    ///
    /// # Panics
    /// When no window appears in time.
    pub fn open(screen: &'s Screen, profile: &Path, args: &[&str]) -> Self {
        Starting::new(screen, profile, &mut command(screen, profile, args)).window()
    }

    /// Waits for the new window of a client that has closed its window and kept running.
    ///
    /// # Panics
    /// When no window appears in time.
    #[must_use]
    pub fn reopened(self) -> Self {
        Starting(self).window()
    }

    /// Process id of the client.
    pub fn pid(&self) -> u32 {
        self.process.borrow().0.id()
    }

    fn exited(&self) -> Option<ExitStatus> {
        self.process.borrow_mut().exited()
    }

    /// Checks that the client still runs.
    ///
    /// # Panics
    /// When the client has ended.
    pub fn assert_runs(&self) {
        if let Some(status) = self.exited() {
            panic!("the client has ended: {status}");
        }
    }

    /// Runs `xdotool` on this window, and returns its output.
    fn xdotool(&self, args: &[&str]) -> String {
        self.assert_runs();
        self.screen.xdotool(args).unwrap_or_else(|| {
            self.assert_runs();
            panic!("xdotool {args:?} failed");
        })
    }

    /// Moves the window to this position on the screen.
    pub fn place(&self, x: u32, y: u32) {
        self.xdotool(&["windowmove", "--sync", &self.id, &x.to_string(), &y.to_string()]);
    }

    /// Gives the window this size, even if the client asks for another.
    pub fn resize(&self, width: u32, height: u32) {
        self.xdotool(&["windowsize", &self.id, &width.to_string(), &height.to_string()]);
        wait_until("the window to have another size", || self.geometry().2 == width as usize);
    }

    /// Raises the window and gives it the keyboard.
    pub fn focus(&self) {
        self.xdotool(&["windowraise", &self.id]);
        self.xdotool(&["windowfocus", "--sync", &self.id]);
    }

    /// Presses keys together, for example `ctrl+2` or `Return`.
    pub fn press(&self, keys: &str) {
        self.xdotool(&["key", keys]);
    }

    /// Presses one key `times` times, as fast as a held key repeats.
    pub fn press_often(&self, key: &str, times: usize) {
        let keys = std::iter::repeat_n(key, times);
        self.xdotool(&["key", "--delay", REPEAT_MS].into_iter().chain(keys).collect::<Vec<_>>());
    }

    /// Types a text. All its letters must be on the keyboard.
    pub fn write(&self, text: &str) {
        self.xdotool(&["type", "--delay", KEY_MS, "--", text]);
    }

    /// Types lines in one go, with Enter between them.
    pub fn write_lines(&self, lines: &[impl AsRef<str>]) {
        let mut args = Vec::new();
        for (place, line) in lines.iter().enumerate() {
            if place > 0 {
                args.extend(["key", "--delay", KEY_MS, "Return"]);
            }
            if !line.as_ref().is_empty() {
                args.extend(["type", "--delay", KEY_MS, "--args", "1", line.as_ref()]);
            }
        }
        self.xdotool(&args);
    }

    /// Stops the process with SIGSTOP, as if the machine were overloaded. Keys and clicks sent meanwhile arrive
    /// together after [`Window::thaw`].
    pub fn freeze(&self) {
        self.process.borrow().signal(Signal::STOP);
    }

    /// Lets the process continue after [`Window::freeze`].
    pub fn thaw(&self) {
        self.process.borrow().signal(Signal::CONT);
    }

    /// Moves the mouse to a position in the window.
    pub fn point(&self, x: i32, y: i32) {
        self.xdotool(&["mousemove", "--window", &self.id, &x.to_string(), &y.to_string()]);
    }

    /// Drags the mouse over these positions in the window.
    pub fn drag(&self, over: impl IntoIterator<Item = (i32, i32)>) {
        let mut places = over.into_iter().map(|(x, y)| (x.to_string(), y.to_string()));
        let Some((x, y)) = places.next() else { return };
        self.xdotool(&["mousemove", "--window", &self.id, &x, &y, "mousedown", "1"]);
        for (x, y) in places {
            self.xdotool(&["mousemove", "--window", &self.id, &x, &y]);
        }
        self.xdotool(&["mouseup", "1"]);
    }

    /// Clicks at a position in the window.
    pub fn click(&self, x: i32, y: i32) {
        self.drag([(x, y)]);
    }

    /// Double-clicks at a position in the window.
    pub fn double_click(&self, x: i32, y: i32) {
        let (x, y) = (x.to_string(), y.to_string());
        self.xdotool(&["mousemove", "--window", &self.id, &x, &y, "click", "--repeat", "2", "--delay", "20", "1"]);
    }

    /// Opens the file dialog, runs `meanwhile`, and chooses a file.
    pub fn attach(&self, path: &str, meanwhile: impl FnOnce()) {
        self.press("ctrl+o");
        self.choose_file("^Attach", path, meanwhile);
    }

    /// Waits for the file dialog whose title matches this pattern, runs `meanwhile`, and enters a path.
    pub fn choose_file(&self, title: &str, path: &str, meanwhile: impl FnOnce()) {
        let dialog = || self.screen.xdotool(&["search", "--onlyvisible", "--name", title]);
        self.xdotool(&["windowfocus", "--sync", &wait_for("the file dialog", dialog)]);
        meanwhile();
        self.press("ctrl+a");
        self.write_lines(&[path, ""]);
        wait_until("the file dialog to close", || dialog().is_none());
        self.focus();
    }

    /// Whether the client shows a window. That may be a new one.
    pub fn is_shown(&self) -> bool {
        self.screen.xdotool(&["search", "--onlyvisible", "--pid", &self.pid().to_string()]).is_some()
    }

    /// Text of the window's title bar.
    pub fn title(&self) -> String {
        self.xdotool(&["getwindowname", &self.id])
    }

    /// Waits until the title is exactly `title`.
    ///
    /// # Panics
    /// When the title is another one for too long.
    pub fn wait_title(&self, title: &str) {
        let mut last = String::new();
        wait_until(&format!("the title {title:?}"), || {
            let found = self.title();
            if found != last {
                // The test runner shows this line when the test fails.
                eprintln!("a window's title: {found}");
                last.clone_from(&found);
            }
            found == title
        });
    }

    /// Position of the window on the screen, and its size.
    ///
    /// # Panics
    /// When `xdotool` reports none.
    pub fn geometry(&self) -> Area {
        let printed = self.xdotool(&["getwindowgeometry", "--shell", &self.id]);
        let field = |name: &str| {
            let value = printed.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='));
            value.and_then(|value| value.parse().ok()).unwrap_or_else(|| panic!("no {name} in {printed}"))
        };
        (field("X"), field("Y"), field("WIDTH"), field("HEIGHT"))
    }

    /// Pixels of the window. No other window may cover it.
    pub fn picture(&self) -> Picture {
        self.screen.picture(self.geometry())
    }

    /// Directory of the client's profile.
    pub fn profile(&self) -> &Path {
        &self.profile
    }

    /// Pastes the clipboard into the empty text field, waits until the draft on disk is `text`, and empties the field.
    pub fn assert_on_clipboard(&self, text: &str) {
        self.press("Escape");
        self.press("ctrl+v");
        let mut found = String::new();
        wait_until(&format!("{text:?} on the clipboard"), || {
            let draft = draft(&self.profile);
            if draft != found {
                eprintln!("in the text field: {draft:?}");
                found = draft;
            }
            found == text
        });
        self.press("ctrl+a");
        self.press("BackSpace");
    }

    /// Closes the window with the keyboard, and waits until the client has ended with success.
    ///
    /// # Panics
    /// When the client ends with an error, or does not end in time.
    pub fn quit(self) {
        self.focus();
        self.press("ctrl+q");
        self.wait_end();
    }

    /// Waits until the client has ended with success.
    ///
    /// # Panics
    /// When the client ends with an error, or does not end in time.
    pub fn wait_end(self) {
        let status = wait_for("the client to end", || self.exited());
        assert!(status.success(), "{status}");
    }

    /// Sends `kill -9` and waits until the client has ended.
    ///
    /// # Panics
    /// When the client has ended before.
    pub fn kill(self) {
        self.assert_runs();
        drop(self);
    }
}

impl Drop for Window<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.screen.keep();
        }
    }
}

/// Reads the model that a profile holds on disk. The client may run meanwhile.
///
/// # Panics
/// When the profile cannot be read.
pub fn held(profile: &Path) -> Model {
    Store::open(&profile.join("profile.db")).expect("a profile can be read").1
}

/// Draft on disk in the only conversation of a profile.
pub fn draft(profile: &Path) -> String {
    held(profile).drafts.into_values().next().map(|draft| draft.text.0).unwrap_or_default()
}

/// Number of files that are ready in the drafts of a profile.
pub fn staged(profile: &Path) -> usize {
    held(profile).drafts.values().map(|draft| draft.state.files.len()).sum()
}
