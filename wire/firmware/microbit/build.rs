//! Passes the linker script of `cortex-m-rt` to the linker.

fn main() {
    println!("cargo::rustc-link-arg=-Tlink.x");
}
