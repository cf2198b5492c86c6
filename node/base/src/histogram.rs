//! Latency histograms for metrics.

use prometheus_client::metrics::histogram::Histogram;

/// Bucket upper bounds in seconds. An fsync on a good disk takes less than a millisecond, and people notice 100 ms.
const BUCKETS_S: [f64; 13] = [0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 10.0];

/// A new latency histogram in seconds. Clones share it.
pub fn times() -> Histogram {
    Histogram::new(BUCKETS_S)
}
