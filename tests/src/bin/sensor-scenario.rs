//! The program behind `cargo xtask firmware --run`.

fn main() {
    tests::board::scenario::play();
}
