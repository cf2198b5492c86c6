//! Links with the script of the board.

fn main() {
    println!("cargo::rustc-link-arg=-Tboard.x");
}
