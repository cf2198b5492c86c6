//! Benchmarks encoded size and encode and decode time, for our codecs and others.
//!
//! The rules are those of the study that came with the original system. A decoded message equals the encoded one,
//! default values may be left out, and timestamps stay text. Encoding reuses one buffer. Decoding makes a struct that
//! borrows its texts from the bytes, except with prost, which only has owned texts. Lists are vectors everywhere.

mod messages;
mod plot;

use std::hint::black_box;
use std::time::Duration;

use harness::now;
use harness::usage::round;
use prost::Message as _;
use serde::Serialize;
use wire::codec::Codec;
use wire::samira2::table::{self, Whole as _};

use self::messages::{full, proto, sparse};

pub use plot::svg;

/// Results of one message in one codec.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct CodecRow {
    /// Name of the message in the study.
    pub message: &'static str,
    /// Name of the codec.
    pub codec: &'static str,
    /// Bytes of the message without a frame.
    pub bytes: usize,
    /// Median time to write the message, in nanoseconds.
    pub encode_ns: f64,
    /// Median time to read the message, in nanoseconds.
    pub decode_ns: f64,
}

/// Number and length of the measurements.
#[derive(Debug, Clone, Copy)]
pub struct Effort {
    /// Number of measurements, of which the median is taken.
    pub samples: usize,
    /// Approximate time of one measurement.
    pub sample: Duration,
}

impl Effort {
    /// Enough measurements for steady medians, in about ten seconds. Samples are short, so that the system seldom runs
    /// another program during one.
    pub const FULL: Self = Self { samples: 1001, sample: Duration::from_micros(100) };
}

/// Work to be measured. It is repeated `times` times for each sample.
struct Sampler<'a> {
    work: Box<dyn FnMut(u32) -> Duration + 'a>,
    times: u32,
    samples_ns: Vec<f64>,
}

impl<'a> Sampler<'a> {
    fn new<R>(mut work: impl FnMut() -> R + 'a) -> Self {
        let work = move |times| {
            let began = now();
            for _ in 0..times {
                black_box(work());
            }
            began.elapsed()
        };
        Self { work: Box::new(work), times: 1, samples_ns: Vec::new() }
    }

    /// Finds out how often the work fits into one sample, which also warms up the caches.
    fn prepare(&mut self, sample: Duration) {
        while (self.work)(self.times) < sample && self.times < 1 << 24 {
            self.times *= 2;
        }
    }

    fn run(&mut self) {
        let elapsed = (self.work)(self.times);
        self.samples_ns.push(elapsed.as_secs_f64() * 1e9 / f64::from(self.times));
    }

    fn median_ns(&mut self) -> f64 {
        round(harness::median(self.samples_ns.drain(..)), 1)
    }
}

/// Benchmark of one codec on one message.
struct CodecBench<'a> {
    codec: &'static str,
    bytes: usize,
    encode: Sampler<'a>,
    decode: Sampler<'a>,
}

/// Measures all codecs on one message in turn, many times. A disturbance by other programs then hits all codecs alike.
fn measure_all(rows: &mut Vec<CodecRow>, effort: Effort, message: &'static str, mut benches: Vec<CodecBench<'_>>) {
    for CodecBench { encode, decode, .. } in &mut benches {
        encode.prepare(effort.sample);
        decode.prepare(effort.sample);
    }
    for _ in 0..effort.samples {
        for CodecBench { encode, decode, .. } in &mut benches {
            encode.run();
            decode.run();
        }
    }
    rows.extend(benches.into_iter().map(|CodecBench { codec, bytes, mut encode, mut decode }| CodecRow {
        message,
        codec,
        bytes,
        encode_ns: encode.median_ns(),
        decode_ns: decode.median_ns(),
    }));
}

/// Makes a `CodecBench` that encodes `$value` with `$encode` and decodes `$bytes` with `$decode`.
macro_rules! codec_bench {
    ($codec:expr, $value:expr, $type:ty, $encode:expr, $bytes:ident => $decode:expr) => {{
        let value = $value;
        let encode: fn(&$type, &mut Vec<u8>) = $encode;
        let mut buffer = Vec::new();
        encode(value, &mut buffer);
        let mut bytes = buffer.clone();
        {
            let $bytes = &mut bytes[..];
            let read: $type = $decode;
            assert!(read == *value, "{} reads another message", $codec);
        }
        assert!(bytes == buffer, "no text of these has to be unescaped in place");
        CodecBench {
            codec: $codec,
            bytes: bytes.len(),
            encode: Sampler::new(move || {
                buffer.clear();
                encode(black_box(value), &mut buffer);
                buffer.len()
            }),
            decode: Sampler::new(move || {
                let $bytes = black_box(&mut bytes[..]);
                let read: $type = $decode;
                black_box(&read);
            }),
        }
    }};
}

/// Measures every codec on one message.
macro_rules! bench_message {
    ($rows:ident, $effort:ident, $message:expr, $owned:expr, $kind:ident) => {{
        let owned = &$owned;
        let (sparse, full) = (&sparse::$kind::of(owned), &full::$kind::of(owned));
        macro_rules! ours {
            ($codec:expr, $name:expr, $value:expr, $type:ty) => {
                codec_bench!(
                    $name,
                    $value,
                    $type,
                    |value, out| $codec.encode_to_vec(value, out).expect("it has a form"),
                    bytes => $codec.decode(bytes).expect("we wrote it")
                )
            };
        }
        let benches = vec![
            codec_bench!(
                "samira2",
                sparse,
                sparse::$kind<'_>,
                |value, out| value.write_pairs(out),
                bytes => table::read(bytes).expect("we wrote it")
            ),
            ours!(Codec::Samira2, "samira2_serde", sparse, sparse::$kind<'_>),
            ours!(Codec::Samira1, "samira1", full, full::$kind<'_>),
            ours!(Codec::Json2, "json2", sparse, sparse::$kind<'_>),
            codec_bench!(
                "serde_json",
                sparse,
                sparse::$kind<'_>,
                |value, out| serde_json::to_writer(out, value).expect("it has a form"),
                bytes => serde_json::from_slice(bytes).expect("it wrote it")
            ),
            codec_bench!(
                "prost",
                owned,
                proto::$kind,
                |value, out| value.encode(out).expect("a vector grows"),
                bytes => proto::$kind::decode(&*bytes).expect("it wrote it")
            ),
            codec_bench!(
                "rmp",
                sparse,
                sparse::$kind<'_>,
                |value, out| rmp_serde::encode::write_named(out, value).expect("it has a form"),
                bytes => rmp_serde::from_slice(bytes).expect("it wrote it")
            ),
            codec_bench!(
                "postcard",
                full,
                full::$kind<'_>,
                |value, out| postcard::to_extend(value, out).expect("it has a form"),
                bytes => postcard::from_bytes(bytes).expect("it wrote it")
            ),
        ];
        measure_all(&mut $rows, $effort, $message, benches);
    }};
}

/// Measures every codec on every message.
pub fn run(effort: Effort) -> Vec<CodecRow> {
    let mut rows = Vec::new();
    bench_message!(rows, effort, "small_messages_response", messages::small(), Messages);
    bench_message!(rows, effort, MEDIUM, messages::medium(), Messages);
    bench_message!(rows, effort, "large_messages_response", messages::large(), Messages);
    bench_message!(rows, effort, "chats_response", messages::chats(), Chats);
    bench_message!(rows, effort, "users_response", messages::users(), Users);
    rows
}

/// Message that is shown in the plot.
const MEDIUM: &str = "medium_messages_response";

#[cfg(test)]
mod tests {
    use super::*;

    /// Two of the codecs have the sizes that the study reports, so the messages are the same. The v2 codec is no larger
    /// than the best of them.
    #[test]
    fn encoded_sizes_match_the_original_size_study() {
        let rows = run(Effort { samples: 1, sample: Duration::ZERO });
        let bytes = |message: &str, codec: &str| {
            let row = rows.iter().find(|row| row.message == message && row.codec == codec);
            row.expect("every codec on every message").bytes
        };
        for (message, samira1, protobuf) in [
            ("small_messages_response", 221, 67),
            ("medium_messages_response", 1231, 621),
            ("large_messages_response", 8981, 6121),
            ("chats_response", 2089, 630),
            ("users_response", 1251, 894),
        ] {
            assert_eq!(bytes(message, "samira1"), samira1, "{message}");
            assert_eq!(bytes(message, "prost"), protobuf, "{message}");
            assert!(bytes(message, "samira2") <= protobuf, "{message}: {} bytes", bytes(message, "samira2"));
            assert!(bytes(message, "json2") <= bytes(message, "serde_json"), "{message}");
        }
    }
}
