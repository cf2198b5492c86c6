//! One trial: starts a real node on the files left by a simulated power loss.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use harness::WAIT_TIMEOUT;
use harness::cluster::{Cluster, Node, bare_command, run_to_end};
use harness::oracle::messages;
use rig::wait::wait_for;
use tempfile::TempDir;

use super::script::Acked;
use super::simulated_disk::Image;

/// A directory for trials, in memory if the system has a place for that.
pub(super) fn directory() -> TempDir {
    tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a temporary directory")
}

/// Writes the files of an image into a directory, which is made if it is missing.
pub(super) fn write_image(image: &Image, directory: &Path) -> Result<()> {
    fs::create_dir_all(directory)?;
    image.iter().try_for_each(|(name, bytes)| Ok(fs::write(directory.join(name), bytes)?))
}

/// Checks that a node starts on these files without help from others, and still has all it acknowledged.
pub(super) fn check(name: &str, image: &Image, acked: &Acked) -> Result<()> {
    let directory = directory();
    let mut node = Node::new(directory.path(), name);
    node.args = vec!["--auto-rejoin".into(), "false".into()];
    write_image(image, &node.dir)?;
    // A node that has not been admitted yet must ask to join again.
    let cluster = (!image.contains_key("node.json")).then(|| Cluster::start(1));
    let _ready = node.spawn(cluster.as_ref().map(|cluster| cluster.nodes[0].invite()).as_ref());
    let status = wait_for(WAIT_TIMEOUT, || if node.is_running() { node.status().map(Some) } else { Some(None) });
    if !node.is_running() {
        bail!("it does not start: {}", node.printed().lines().last().unwrap_or_default());
    }
    node.kill();
    let term = status.flatten().context("it does not answer")?.term;
    check_messages(&node, acked)?;
    ensure!(term >= acked.term, "it has forgotten term {}, and is in term {term}", acked.term);
    Ok(())
}

/// Checks that a stopped node has the acknowledged messages, in its state or in its log.
fn check_messages(node: &Node, acked: &Acked) -> Result<()> {
    if acked.texts.is_empty() {
        return Ok(());
    }
    // The node cannot know alone which entries are committed. A recovery applies all of them.
    let output = run_to_end(bare_command().args(["recover", "--yes", "--data-dir"]).arg(&node.dir));
    ensure!(output.status.success(), "its log cannot be applied: {}", String::from_utf8_lossy(&output.stderr));
    let texts: Vec<_> = messages(&node.dir).into_iter().map(|message| message.text).collect();
    let (acked_count, last) = (acked.texts.len(), acked.texts.last());
    ensure!(
        texts.starts_with(&acked.texts),
        "it has acknowledged {acked_count} messages up to {last:?}, and has {texts:?}"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::crashes::simulated_disk::read_image;

    #[test]
    fn a_lost_message_fails_the_trial() {
        let cluster = Cluster::start(1);
        cluster.stop();
        let acked = Acked { term: 0, texts: vec!["lost".into()] };
        let error = check("n1", &read_image(&cluster.nodes[0].dir), &acked).unwrap_err();
        assert!(error.to_string().contains("it has acknowledged 1 messages"), "{error}");
    }
}
