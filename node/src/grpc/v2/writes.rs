//! Stream of idempotent writes. One session carries all of them, so that they are applied in the order in which they
//! arrive. Separate calls have no such order, because HTTP/2 may deliver the second before the first.

use std::collections::HashMap;

use node_base::limits::GRPC_WRITES_IN_FLIGHT_MAX;
use proto::v2 as pb;
use proto::v2::write_reply::Outcome;
use proto::v2::write_request::Write;
use tokio::sync::mpsc;
use tonic::{Status, Streaming};
use wire::v2::Code;

use super::call::{Call, gone};
use super::frames::FromService;
use crate::connection::bridge::InputBatch;
use crate::grpc::status::{coded, refusal};

/// Maximum bytes in flight per write stream. Long messages wait at the client instead of filling the cluster's queues
/// and being refused.
const GRPC_WRITES_BYTES_MAX: usize = 1 << 20;

/// Handles writes until the caller has ended the stream and all are answered, or until an error ends it.
pub(super) async fn stream_writes(
    mut call: Call,
    mut writes: Streaming<pb::WriteRequest>,
    to: mpsc::Sender<Result<pb::WriteReply, Status>>,
) -> Result<(), Status> {
    // Sequence number and length of each open write, by request id.
    let mut open: HashMap<u64, (u64, usize)> = HashMap::new();
    let mut id = 0;
    let mut bytes = 0;
    let mut more = true;
    while more || !open.is_empty() {
        tokio::select! {
            // Replies come first, because they free capacity for new writes.
            biased;
            outgoing = call.next() => {
                let mut outgoing = outgoing.ok_or_else(gone)?;
                let frame = FromService::decode(&mut outgoing.bytes)?;
                if let Some(bye) = &frame.bye {
                    return Err(refusal(bye.code, bye.text));
                }
                if let Some((seq, length)) = frame.re.and_then(|re| open.remove(&re)) {
                    bytes -= length;
                    if to.send(Ok(answer(seq, frame))).await.is_err() {
                        return Ok(());
                    }
                }
            }
            write = writes.message(), if more && open.len() < GRPC_WRITES_IN_FLIGHT_MAX && bytes < GRPC_WRITES_BYTES_MAX => match write.map_err(coded)? {
                None => more = false,
                Some(pb::WriteRequest { write: None }) => {
                    return Err(refusal(Code::UnknownRequest, "unknown kind of write"));
                }
                Some(pb::WriteRequest { write: Some(write) }) => {
                    id += 1;
                    let (seq, batch) = encode(&call, id, &write);
                    let length = write.encoded_len();
                    bytes += length;
                    open.insert(id, (seq, length));
                    call.push_with_backpressure(batch).await?;
                }
            },
        }
    }
    Ok(())
}

macro_rules! encode {
    ($($name:ident: $variant:ident => $call:ident,)+) => {
        /// Returns the sequence number of a write, and its frame as the request `id`.
        fn encode(call: &Call, id: u64, write: &Write) -> (u64, InputBatch) {
            match write {
                $(Write::$call(write) => (write.seq, call.batch(id, stringify!($name), write)),)+
            }
        }
    };
}
wire::with_idempotent_writes!(encode);

fn answer(seq: u64, reply: FromService<'_>) -> pb::WriteReply {
    let outcome = match reply {
        FromService { error: Some(error), .. } => Outcome::Refused(pb::Refusal {
            code: u32::from(error.code.number()),
            text: error.text.to_owned(),
            retry_ms: error.retry_ms,
        }),
        FromService { sent: Some(sent), .. } => Outcome::Sent(sent),
        FromService { removed: Some(count), .. } => Outcome::Removed(count),
        _ => Outcome::Done(pb::Done {}),
    };
    pb::WriteReply { seq, outcome: Some(outcome) }
}
