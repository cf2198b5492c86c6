//! Names the build dependency that `Cargo.toml` has only for its features, so that Cargo does not report it as unused.

use syn as _;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
}
