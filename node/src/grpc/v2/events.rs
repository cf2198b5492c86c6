//! Stream of events: first the changes after the caller's cursor, then new ones as they happen.

use proto::v2 as pb;
use proto::v2::event::Event;
use tokio::sync::mpsc;
use tonic::Status;
use wire::v2::Code;
use wire::v2::request::{Sync, Watch};

use super::call::{Call, Calls, FIRST};
use super::frames::FromService;
use crate::grpc::caller::Caller;
use crate::grpc::status::{refusal, status};

/// Id of the request that names the users whose presence is sent, and the room in view.
const WATCH: u64 = 0;

/// Maximum changes in one event. A client that was offline gets many short events, because each stream keeps the buffer
/// of its longest one.
const CHANGES_PER_EVENT: u64 = 32;

const TOO_SLOW: &str =
    "the stream is read too slowly, or the server is shutting down: open another with the last cursor";

/// Sends events until the caller leaves or the session ends. In the second case the status holds the reason.
pub(super) async fn stream_events(
    calls: Calls,
    caller: Caller,
    mut call: Call,
    request: pb::EventsRequest,
    to: mpsc::Sender<Result<pb::Event, Status>>,
) -> Result<(), Status> {
    // `rooms`, `all` and `revisions` are options of the call.
    let pb::EventsRequest { cursor, behind, watch, stores_behind, seen, watch_room, rooms: _, all: _, revisions: _ } =
        request;
    let mut watch = Some(Watch { users: watch, conversation: watch_room }).filter(|watch| *watch != Watch::default());
    let limit = CHANGES_PER_EVENT;
    call.send(FIRST, "sync", &Sync { cursor, limit, behind, stores_behind, seen })?;
    let mut id = FIRST;
    let mut is_checked = false;
    loop {
        // Backpressure: a permit is available once the caller has taken the previous event.
        let permit = tokio::select! {
            permit = to.reserve() => permit,
            () = call.closed() => return Err(refusal(Code::Stopping, TOO_SLOW)),
        };
        let Ok(permit) = permit else { return Ok(()) };
        let Some(mut outgoing) = call.next().await else { return Err(refusal(Code::Stopping, TOO_SLOW)) };
        let frame = FromService::decode(&mut outgoing.bytes)?;
        if let Some(error) = &frame.error {
            return Err(status(error));
        }
        if let Some(bye) = &frame.bye {
            return Err(refusal(bye.code, bye.text));
        }
        if let Some(changes) = &frame.changes {
            if changes.more {
                id += 1;
                // The session remembers which conversations have a backlog.
                call.send(id, "sync", &Sync { cursor: changes.cursor, limit, stores_behind, ..Sync::default() })?;
            } else if let Some(watch) = watch.take() {
                // The presence follows after all older changes, because it describes the present.
                call.send(WATCH, "watch", &watch)?;
            }
        }
        let event = event(frame);
        if !std::mem::replace(&mut is_checked, true) {
            // From now on a revocation ends the stream. One that came before the stream began is found here.
            calls.identify(&caller).await?;
        }
        if let Some(event) = event {
            permit.send(Ok(pb::Event { event: Some(event) }));
        }
    }
}

fn event(frame: FromService<'_>) -> Option<Event> {
    match frame {
        FromService { changes: Some(changes), .. } | FromService { update: Some(changes), .. } => {
            Some(Event::Update(changes))
        }
        FromService { message: Some(message), .. } => Some(Event::Message(message)),
        FromService { deleted: Some(deleted), .. } => Some(Event::Deleted(deleted)),
        FromService { mark: Some(mark), .. } => Some(Event::Mark(mark)),
        FromService { typing: Some(typing), .. } => Some(Event::Typing(typing)),
        FromService { presence: Some(presence), .. } => Some(Event::Presence(presence)),
        FromService { nodes: Some(nodes), .. } => Some(Event::Nodes(nodes)),
        FromService { room: Some(room), .. } => Some(Event::Room(room)),
        FromService { edited: Some(edited), .. } => Some(Event::Edited(edited)),
        FromService { reacted: Some(reacted), .. } => Some(Event::Reacted(reacted)),
        FromService { annotated: Some(annotated), .. } => Some(Event::Annotated(annotated)),
        _ => None,
    }
}
