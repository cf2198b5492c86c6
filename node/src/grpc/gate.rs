//! Admission control for every gRPC call. Calls on refused connections receive the reason. The number of calls and
//! their request bytes have per-subnet quotas. A request that arrives too slowly times out.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use http::{HeaderValue, Request, Response};
use http_body::{Frame, SizeHint};
use node_base::fairness::network::Network;
use node_base::fairness::quota::{FairQuota, QuotaPermit};
use node_base::fairness::reservation::{self, Busy};
use node_base::limits::{GRPC_CALLS_MAX, GRPC_REQUEST_BYTES_MAX};
use node_consensus::raft::election::leader::Leadership;
use tokio::time::Sleep;
use tonic::body::Body;
use tonic::codegen::BoxFuture;
use tonic::{Code as Grpc, Status};
use tower::Service;
use wire::v2::Code;

use super::answers::{self, Answer, Flow};
use super::long_events::LongEvents;
use super::socket::Peer;
use super::status::{CODE, code_of, refusal};
use crate::connection::bridge::{Answers, ConnKey, Origin};
use crate::service::v2::ON_STANDBY;

/// Timeout for receiving a request. The largest takes 50 s at 5 KB/s.
const GRPC_REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Bytes of all requests whose calls have not ended, shared by networks.
const GRPC_REQUESTS_BYTES_MAX: usize = 32 << 20;

/// Bytes of long events in streams, shared by networks. Each stream counts its longest one until it ends, because its
/// encoder keeps that memory.
const GRPC_LONG_EVENTS_BYTES_MAX: usize = 8 << 20;

/// Prefix of the paths of v2 calls.
const V2: &str = "/samira.v2.Chat/";

/// Prefix of the paths of the legacy chat calls.
const LEGACY: &str = "/chat.ChatService/";

/// Path of the call whose request is a stream of any length.
const WRITES: &str = "/samira.v2.Chat/Write";

/// Path of the call whose answer is a stream of any length.
const EVENTS: &str = "/samira.v2.Chat/Events";

type Reserved = reservation::Reserved<Network, ConnKey>;

/// Layer in front of all services, which enforces the rules of this module.
#[derive(Debug, Clone)]
pub(super) struct Gate<S> {
    inner: S,
    /// Calls in flight.
    calls: FairQuota<Network>,
    /// Bytes of their requests.
    bytes: FairQuota<Network>,
    /// Bytes of long events in streams.
    events: FairQuota<Network>,
    answers: Answers,
    leadership: Leadership,
}

impl<S> Gate<S> {
    pub(super) fn new(inner: S, answers: Answers, leadership: Leadership) -> Gate<S> {
        Gate {
            inner,
            calls: FairQuota::new(GRPC_CALLS_MAX),
            bytes: FairQuota::new(GRPC_REQUESTS_BYTES_MAX),
            events: FairQuota::new(GRPC_LONG_EVENTS_BYTES_MAX),
            answers,
            leadership,
        }
    }
}

impl<S> Gate<S> {
    /// Reserves memory for the answer, if the call's answer may be large.
    fn reserve(&self, request: &Request<Body>) -> Option<(BoxFuture<Reserved, Busy>, Arc<Flow>)> {
        let bytes = answers::bytes_of(request.uri().path())?;
        let peer = request.extensions().get::<Peer>()?;
        let answers = self.answers.clone();
        let origin = peer.origin();
        let flow = peer.flow.clone();
        Some((Box::pin(async move { answers.reserve(origin.network, origin.connection, bytes).await }), flow))
    }
}

impl<S> Service<Request<Body>> for Gate<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Future: Send + 'static>,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = BoxFuture<Response<Body>, S::Error>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let mut network = Origin::NODE.network;
        if let Some(peer) = request.extensions().get::<Peer>() {
            network = peer.origin().network;
            peer.note_call();
            if let Some((code, why)) = peer.refused {
                let status = refusal(code, why);
                return Box::pin(async move { Ok(status.into_http()) });
            }
        }
        let path = request.uri().path();
        let is_v2 = path.starts_with(V2);
        if (is_v2 || path.starts_with(LEGACY)) && self.leadership.is_on_standby() {
            let status = refusal(Code::Unavailable, ON_STANDBY);
            return Box::pin(async move { Ok(status.into_http()) });
        }
        let (Some(call), Some(bytes)) = (self.calls.take(network, 1), self.bytes.take(network, 0)) else {
            let status = refusal(Code::Busy, "too many concurrent calls; try again");
            return Box::pin(async move { Ok(status.into_http()) });
        };
        let streams = path == WRITES;
        let reserved = self.reserve(&request);
        let events = if path == EVENTS { self.events.take(network, 0) } else { None };
        let future = self.inner.call(request.map(|body| Body::new(MeteredBody::new(body, bytes, streams))));
        Box::pin(async move {
            let held = match reserved {
                Some((reserved, flow)) => match reserved.await {
                    Ok(held) => Some((Box::new(held), flow)),
                    Err(_) => return Ok(refusal(Code::Busy, "too many reads are waiting, try again").into_http()),
                },
                None => None,
            };
            let response = future.await;
            drop(call);
            let response = response.map(|response| if is_v2 { coded(response) } else { response });
            response.map(|response| match (held, events) {
                (Some((held, flow)), _) => response.map(|body| Body::new(Answer::new(body, held, flow))),
                (None, Some(share)) => response.map(|body| Body::new(LongEvents::new(body, share))),
                (None, None) => response,
            })
        })
    }
}

/// Adds the code of wire.md to a refusal that the framework made itself.
fn coded(mut response: Response<Body>) -> Response<Body> {
    let status = response.headers().get(Status::GRPC_STATUS).map(|status| Grpc::from_bytes(status.as_bytes()));
    if let Some(code) = status.and_then(code_of)
        && !response.headers().contains_key(CODE)
    {
        response.headers_mut().insert(CODE, HeaderValue::from(code.number()));
    }
    response
}

/// Body of a request, whose bytes are counted until the request has been handled.
struct MeteredBody {
    body: Body,
    bytes: QuotaPermit<Network>,
    /// Bytes of a single request, as far as it has arrived or has announced its length.
    held: usize,
    messages: Messages,
    /// Whether the request is a stream. Of its messages only the incomplete one counts, because earlier ones were
    /// already taken.
    streams: bool,
    /// Time by which a single request must have arrived, set when it has not arrived with its headers.
    deadline: Option<Pin<Box<Sleep>>>,
}

impl MeteredBody {
    fn new(body: Body, bytes: QuotaPermit<Network>, streams: bool) -> MeteredBody {
        MeteredBody { body, bytes, held: 0, messages: Messages::default(), streams, deadline: None }
    }
}

/// Parser that finds the ends of messages in a gRPC stream. Each message has five bytes before it, a flag and its
/// length.
#[derive(Debug, Default)]
struct Messages {
    head: [u8; 5],
    head_len: usize,
    /// Length of the message being received.
    length: usize,
    left: usize,
}

impl Messages {
    /// Parses the next bytes of the stream. Returns the length of the last message if it is incomplete, because the
    /// decoder allocates all of it at once.
    fn take_in(&mut self, mut data: &[u8]) -> usize {
        while let Some(&first) = data.first() {
            if self.head_len < self.head.len() {
                self.head[self.head_len] = first;
                self.head_len += 1;
                data = &data[1..];
                if self.head_len == self.head.len() {
                    let [_, length @ ..] = self.head;
                    self.left = u32::from_be_bytes(length) as usize;
                    self.length = self.left;
                }
            } else {
                let count = self.left.min(data.len());
                self.left -= count;
                data = &data[count..];
            }
            if self.head_len == self.head.len() && self.left == 0 {
                *self = Messages::default();
            }
        }
        // The decoder refuses longer ones.
        self.length.min(GRPC_REQUEST_BYTES_MAX)
    }
}

impl http_body::Body for MeteredBody {
    type Data = <Body as http_body::Body>::Data;
    type Error = Status;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Self::Data>, Status>>> {
        let this = self.get_mut();
        let Poll::Ready(frame) = Pin::new(&mut this.body).poll_frame(cx) else {
            if !this.streams {
                let deadline = this.deadline.get_or_insert_with(|| Box::pin(tokio::time::sleep(GRPC_REQUEST_TIMEOUT)));
                std::task::ready!(deadline.as_mut().poll(cx));
                let status = refusal(Code::Silent, "timed out reading the request");
                return Poll::Ready(Some(Err(status)));
            }
            return Poll::Pending;
        };
        if let Some(Ok(frame)) = &frame
            && let Some(data) = frame.data_ref()
        {
            let announced = this.messages.take_in(data);
            this.held = if this.streams { announced } else { announced.max(this.held + data.len()) };
            if !this.bytes.resize(this.held) {
                let status = refusal(Code::Busy, "too many concurrent requests; try again");
                return Poll::Ready(Some(Err(status)));
            }
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stream_is_charged_only_for_its_incomplete_message() {
        let message = |length: u8| [&[0, 0, 0, 0, length][..], &vec![7; usize::from(length)]].concat();
        let stream = [message(3), message(0), message(200), message(9)].concat();
        for chunk in 1..=stream.len() {
            let mut messages = Messages::default();
            let held: Vec<usize> = stream.chunks(chunk).map(|piece| messages.take_in(piece)).collect();
            assert!(
                held.iter().all(|held| [0, 3, 9, 200].contains(held)) && held.last() == Some(&0),
                "{held:?} by {chunk}"
            );
        }
        let mut messages = Messages::default();
        assert_eq!(messages.take_in(&stream[..8]), 0);
        assert_eq!(messages.take_in(&stream[8..19]), 200, "its length is known");
        assert_eq!(Messages::default().take_in(&[0, 255, 255, 255, 255]), GRPC_REQUEST_BYTES_MAX);
    }
}
