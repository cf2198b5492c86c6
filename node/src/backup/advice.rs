//! Tells the operator of a single server with a damaged database how to get it back from a backup.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};

use node_base::env::day;
use node_base::program::{self, NODE};
use node_consensus::cluster::identity::Identity;

use super::archive::{self, Manifest};
use super::passphrase::file::PassphraseFile;
use crate::config::resolved::Config;
use crate::os::terminal::shell_word;

/// Names the newest intact backup of the server with this identity, and the commands that restore it. Reads whole backups.
pub fn restore_instructions(config: &Config, identity: &Identity) -> String {
    let data = std::path::absolute(&config.data_dir).unwrap_or_else(|_| config.data_dir.clone());
    let damaged = unused_name_beside(&data);
    let word = |path: &Path| shell_word(&path.display().to_string());
    // The directory itself stays, because it may be a mount point, and its owner becomes that of the restored files.
    let move_away = format!("mkdir -m 700 {1} && mv {0}/* {1}", word(&data), word(&damaged));

    let Some(plan) = &config.backups else {
        return format!(
            "It has no scheduled backups. If you have made one by hand, keep the damaged files with `{move_away}`, and \
             then run `{NODE} restore FILE --data-dir {}`",
            word(&data)
        );
    };
    let Some((file, manifest)) = newest_intact(&plan.directory, identity) else {
        return format!(
            "{} has no intact backup of it. Check that the backup disk is mounted. With a backup from elsewhere, keep the \
             damaged files with `{move_away}`, and then run `{NODE} restore FILE --data-dir {}`",
            plan.directory.display(),
            word(&data)
        );
    };

    // A passphrase in the data directory moves with the other files.
    let in_use = PassphraseFile::new(plan.passphrase_file.clone(), &data).in_use();
    let passphrase_file = in_use.and_then(|file| std::path::absolute(file).ok());
    let moved = passphrase_file.as_ref().and_then(|file| file.strip_prefix(&data).ok()).map(|name| damaged.join(name));

    // `sudo -i` changes the working directory.
    let program = word(&program::from_any_directory());
    let mut restore = format!("{program} restore {} --data-dir {}", word(&file), word(&data));
    if manifest.keys.is_some()
        && let Some(passphrase_file) = moved.as_ref().or(passphrase_file.as_ref())
    {
        restore += &format!(" --passphrase-file {}", word(passphrase_file));
    }
    let commands = [move_away, restore];
    format!(
        "Its newest intact backup is from {}, and later messages are lost. Stop the server, run these commands in a root \
         shell (`sudo -i`), and start it again:\n  {}",
        day(manifest.time_ms),
        commands.join("\n  ")
    )
}

/// A name for the directory that keeps the damaged files. An earlier incident may have left one.
fn unused_name_beside(data: &Path) -> PathBuf {
    let mut name = data.with_added_extension("damaged");
    let mut number = 1;
    while name.exists() {
        number += 1;
        name = data.with_added_extension(format!("damaged-{number}"));
    }
    name
}

/// The backup with the latest log entry that passes its check. Its date is not used, because clocks can be wrong.
fn newest_intact(directory: &Path, identity: &Identity) -> Option<(PathBuf, Manifest)> {
    let mut backups = archive::backups_in(&std::path::absolute(directory).ok()?);
    backups.retain(|(_, manifest)| manifest.cluster_id == identity.cluster_id);
    // After an earlier restore, the backups of the abandoned history may have later entries.
    let is_after_restore = |manifest: &Manifest| Some(manifest.time_ms) >= identity.restored_ms;
    backups.sort_by_key(|(_, manifest)| {
        Reverse((is_after_restore(manifest), manifest.term, manifest.index, manifest.time_ms))
    });
    backups.into_iter().find(|(file, _)| archive::verify(file).is_ok())
}
