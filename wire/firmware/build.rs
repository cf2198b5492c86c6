//! Passes the board's linker script to the linker.

fn main() {
    println!("cargo::rustc-link-arg=-Tboard.x");
}
