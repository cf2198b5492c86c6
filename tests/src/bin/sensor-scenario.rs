//! The program behind `cargo xtask firmware --run`.

fn main() {
    harness::board::scenario::play();
}
