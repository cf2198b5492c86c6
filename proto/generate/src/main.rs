//! Writes `proto/src/generated` from the schemas. protox parses them, so that no `protoc` has to be installed.
//!
//! The result is committed, because a build script would add forty crates to every first build.

use std::fs;
use std::path::Path;

use anyhow::Result;
use prost::Message;

const SCHEMAS: [&str; 3] = ["chat.proto", "replication.proto", "samira.proto"];

const GENERATED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../src/generated");

fn main() -> Result<()> {
    generate(GENERATED.as_ref())
}

fn generate(out: &Path) -> Result<()> {
    let mut descriptors = protox::compile(SCHEMAS, [concat!(env!("CARGO_MANIFEST_DIR"), "/..")])?;
    // Comments stay in the schemas. Their line numbers would change the whole output with every edit.
    descriptors.file.iter_mut().for_each(|file| file.source_code_info = None);
    let bytes = descriptors.encode_to_vec().escape_ascii().to_string();
    fs::write(out.join("descriptors.rs"), format!("// This file is @generated.\nb\"{bytes}\"\n"))?;
    tonic_prost_build::configure()
        .out_dir(out)
        .emit_rerun_if_changed(false)
        .build_transport(false)
        .client_mod_attribute(".", r#"#[cfg(feature = "client")]"#)
        // The debug form of messages would show passwords and what people write.
        .skip_debug(["."])
        // The node passes these messages on by the names of their fields.
        .type_attribute(".samira.v2", "#[derive(serde::Serialize, serde::Deserialize)]")
        .message_attribute(".samira.v2", "#[serde(default)]")
        .compile_fds(descriptors)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn committed_code_matches_the_schemas() {
        let fresh = tempfile::tempdir().unwrap();
        generate(fresh.path()).unwrap();
        for file in fs::read_dir(&fresh).unwrap().map(Result::unwrap) {
            let committed = Path::new(GENERATED).join(file.file_name());
            let is_current = fs::read(&committed).ok() == fs::read(file.path()).ok();
            assert!(is_current, "{} is out of date: run `cargo run -p proto-generate`", committed.display());
        }
    }
}
