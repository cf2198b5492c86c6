//! The programs for Windows, under Wine.

use std::fs;
use std::path::Path;
use std::process::Command;

use desktop::long_conversation::wait_screen_idle;
use desktop::screen::{Screen, Starting, set_locale};
use harness::cluster::{Cluster, built, json_answer, program, run_to_end};
use harness::device::Device;
use harness::wait_until;
use tempfile::TempDir;

use crate::conversations::{say, sign_up};
use crate::rooms::screenshot;
use crate::window::ONE;

const PHOTO: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/screenshots/web-phone.png");

/// A Wine prefix, whose processes end with it.
struct Wine<'s> {
    prefix: TempDir,
    screen: &'s Screen,
}

impl Wine<'_> {
    fn command(&self, program: &str, args: &[&str]) -> Command {
        let mut wine = Command::new("wine");
        wine.arg(built("node").with_file_name("../x86_64-pc-windows-gnu/debug").join(program)).args(args);
        wine.env("WINEPREFIX", self.prefix.path()).env("HOME", self.prefix.path()).env("DISPLAY", &self.screen.display);
        wine.envs([("WINEDEBUG", "-all"), ("WINEDLLOVERRIDES", "mscoree,mshtml=")]).current_dir(self.prefix.path());
        set_locale(&mut wine, "C.UTF-8");
        wine
    }
}

impl Drop for Wine<'_> {
    fn drop(&mut self) {
        _ = Command::new("wineserver").arg("-k").env("WINEPREFIX", self.prefix.path()).status();
    }
}

fn printed(command: &mut Command) -> String {
    let output = run_to_end(command);
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
#[ignore = "wine"]
fn windows_client_signs_up_chats_fails_over_and_keeps_its_outbox() {
    let (screen, cluster) = (&Screen::start(ONE), Cluster::start(3));
    let (wine, leader) = (Wine { prefix: tempfile::tempdir().unwrap(), screen }, &cluster.nodes[cluster.leader()]);
    drop(Device::signed_up(&cluster.profile("bob"), leader, "bob"));
    let bob = |args: &[&str]| {
        printed(
            program("chat").arg("--data-dir").arg(cluster.profile("bob")).args(args).current_dir(wine.prefix.path()),
        )
    };
    let bob_gets = |text| wait_until(text, || bob(&["history", "ann"]).contains(text));
    let open = |args: &[&str]| {
        let window = Starting::new(screen, Path::new(""), &mut wine.command("client-fltk.exe", args)).window();
        wait_until("a page", || window.picture().colours() > 16);
        window.focus();
        window
    };

    let ann = open(&[json_answer(&leader.cli(&["invite", "create", "--json"])).unwrap()["link"].as_str().unwrap()]);
    wait_screen_idle(screen).unwrap();
    sign_up(&ann, "ann", "Ann");
    printed(&mut wine.command("client-fltk.exe", &[]));
    fs::copy(PHOTO, wine.prefix.path().join("NUL.png")).unwrap();
    bob(&["send", "ann", "Привет 👩‍🔬 `code`\nمرحبا بكم 🎉 (12)!", "--file", "NUL.png"]);
    ann.wait_title("(1) Samira");
    // Without a window manager, a key right after a change of focus can be lost.
    wait_until("the conversation", || {
        ann.focus();
        ann.press("alt+Down");
        ann.title().contains("bob")
    });
    ann.attach(&format!("Z:{}", fs::canonicalize(PHOTO).unwrap().display()).replace('/', "\\"), || ());
    wait_screen_idle(screen).unwrap();
    ann.write("from Windows");
    wait_until("the photo", || {
        ann.press("Return");
        bob(&["history", "ann"]).contains("web-phone.png")
    });
    // This goes through the window's connection.
    printed(&mut wine.command("chat.exe", &["get", "bob", "1"]));
    assert!(wine.prefix.path().join("file-NUL.png").exists());
    screenshot(&ann, "wine");

    // AltGr with Q.
    screen.set_layout("de");
    ["108+24", "108+24", "Return"].into_iter().for_each(|key| ann.press(key));
    bob_gets("@@");

    leader.kill();
    say(&ann, "after the failover");
    bob_gets("after the failover");

    cluster.running().for_each(|node| node.kill());
    say(&ann, "from the outbox");
    ann.quit();
    cluster.start_together(&[0, 1, 2]);
    assert!(!bob(&["history", "ann"]).contains("from the outbox"));
    let _ann = open(&[]);
    bob_gets("from the outbox");
}
