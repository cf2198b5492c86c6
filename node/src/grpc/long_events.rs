//! Memory quota for large events in gRPC streams.
//!
//! The encoder of a stream keeps the buffer of its longest event, and HTTP/2 buffers what the caller has not read. Long
//! events therefore count against a per-subnet quota, and are sent in small chunks. A stream that exceeds the quota
//! ends, and its caller misses nothing: a new stream continues from its cursor.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use http::HeaderMap;
use http_body::{Frame, SizeHint};
use node_base::fairness::network::Network;
use node_base::fairness::quota::QuotaPermit;
use node_base::limits::GRPC_PIECE_BYTES;
use tonic::Status;
use tonic::body::Body;
use wire::v2::Code;
use wire::v2::reply::Error;

use super::status::status;

type Bytes = <Body as http_body::Body>::Data;

/// Body of an answer that is a stream of events.
pub(super) struct LongEvents {
    body: Body,
    /// Encoded bytes that HTTP/2 has not received.
    rest: Bytes,
    longest: usize,
    held: QuotaPermit<Network>,
}

impl LongEvents {
    /// `held` counts nothing yet.
    pub(super) fn new(body: Body, held: QuotaPermit<Network>) -> LongEvents {
        LongEvents { body, rest: Bytes::default(), longest: 0, held }
    }
}

impl http_body::Body for LongEvents {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let this = self.get_mut();
        if this.rest.is_empty() {
            let data = match ready!(Pin::new(&mut this.body).poll_frame(cx)) {
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => data,
                    Err(trailers) => return Poll::Ready(Some(Ok(trailers))),
                },
                other => return Poll::Ready(other),
            };
            if data.len() <= GRPC_PIECE_BYTES {
                return Poll::Ready(Some(Ok(Frame::data(data))));
            }
            this.longest = this.longest.max(data.len());
            if !this.held.resize(this.longest) {
                let text = "too many large events are unread: open another stream with the last cursor";
                let status = status(&Error { code: Code::Busy, text, retry_ms: 1000 });
                let mut trailers = HeaderMap::new();
                return Poll::Ready(Some(status.add_header(&mut trailers).map(|()| Frame::trailers(trailers))));
            }
            this.rest = data;
        }
        // A piece that shared the memory of the event would keep all of it.
        let piece = Bytes::copy_from_slice(&this.rest.split_to(this.rest.len().min(GRPC_PIECE_BYTES)));
        Poll::Ready(Some(Ok(Frame::data(piece))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::default()
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use node_base::fairness::quota::FairQuota;

    use super::*;
    use crate::connection::origin::Origin;

    /// Body with one frame of this length.
    struct One(Option<usize>);

    impl http_body::Body for One {
        type Data = Bytes;
        type Error = Status;

        fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
            Poll::Ready(self.0.take().map(|length| Ok(Frame::data(vec![7; length].into()))))
        }
    }

    #[test]
    fn long_events_are_chunked_within_the_quota() {
        let quota = FairQuota::new(10 * GRPC_PIECE_BYTES);
        let network = Origin::NODE.network;
        let body = |length| LongEvents::new(Body::new(One(Some(length))), quota.take(network, 0).unwrap());
        let next = |events: &mut LongEvents| match http_body::Body::poll_frame(
            Pin::new(events),
            &mut Context::from_waker(Waker::noop()),
        ) {
            Poll::Ready(Some(Ok(frame))) => frame,
            _ => panic!("there is more"),
        };
        let length = |frame: Frame<Bytes>| frame.into_data().unwrap().len();
        let mut short = body(GRPC_PIECE_BYTES);
        let mut long = body(4 * GRPC_PIECE_BYTES + 1);
        assert_eq!(length(next(&mut short)), GRPC_PIECE_BYTES);
        assert_eq!(
            [(); 5].map(|()| length(next(&mut long))),
            [GRPC_PIECE_BYTES, GRPC_PIECE_BYTES, GRPC_PIECE_BYTES, GRPC_PIECE_BYTES, 1]
        );
        // The encoder keeps the memory of the first one.
        let refused = next(&mut body(4 * GRPC_PIECE_BYTES)).into_trailers().unwrap();
        assert_eq!(refused[Status::GRPC_STATUS], "8", "resource exhausted");
        drop(long);
        assert_eq!(length(next(&mut body(4 * GRPC_PIECE_BYTES))), GRPC_PIECE_BYTES);
    }
}
