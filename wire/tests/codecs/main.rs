//! Property tests of the codecs and the splitter, and a replay of recorded legacy traffic.

mod common;
mod generate;
mod legacy;
mod transcripts;
mod v2;
