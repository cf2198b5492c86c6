//! The build script of the crates that depend on `syn` only to choose its features. Without it, Cargo would report that
//! dependency as unused.

use syn as _;

fn main() {
    // The default is to run again after any change in the package.
    println!("cargo::rerun-if-changed=Cargo.toml");
}
