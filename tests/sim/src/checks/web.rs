//! Invariants of the web CA, checked on the servers' answers to `node web show`.

use anyhow::{Result, ensure};
use serde_json::Value;

/// Checks that a server presents a leaf of the cluster's first `root` for all members, and knows the `urls` of all.
pub(crate) fn check(shown: &Value, root: &Value, urls: &[String]) -> Result<()> {
    ensure!(shown["root_sha256"] == *root, "the web root never changes by itself: {root} became {shown}");
    ensure!(shown["expires_ms"].is_u64(), "every voter can read the web keys: {shown}");
    let known = shown["urls"].as_array().map_or(&[][..], Vec::as_slice);
    let is_complete = known.len() == urls.len() && urls.iter().all(|url| known.iter().any(|known| known == url));
    ensure!(is_complete, "no concurrent write to the web record is lost: {shown} lacks one of {urls:?}");
    ensure!(shown["uncovered"] == Value::Array(Vec::new()), "the web leaf covers every member: {shown}");
    Ok(())
}
