"""Moves changes from the servers into the queue of the state file.

An ordinary message is taken from its push, which saves a round trip. Every other change is taken from `sync`, and its
push merely triggers one. The queue holds ids and no texts, so a slow bot's backlog stays on the servers instead of
growing in memory here.
"""

from __future__ import annotations

import time
from collections.abc import Collection
from functools import partial
from typing import Callable

from ._backend import Backend, Json, log
from ._cache import Cache
from ._concurrent import run_all
from ._deadline import NEVER
from ._inbox import Inbox
from ._rooms import RoomNames, list_conversations
from ._state import Batch, Event, Kind, Store
from ._watchers import AlarmWatcher, MembershipWatcher, ReactionWatcher

# The bot syncs at least this often, to detect a server that is cut off from the others, and changes in large rooms.
_SYNC_INTERVAL_S = 30


class Feed:
    """`kinds` are the kinds of events that have a handler, and `is_wanted` tells whether a message has one.

    `on_queued` is called after each commit.
    """

    def __init__(
        self,
        backend: Backend,
        store: Store,
        rooms: RoomNames,
        cache: Cache,
        kinds: Collection[Kind],
        is_wanted: Callable[[Json], bool],
        on_queued: Callable[[], None],
    ) -> None:
        self._backend = backend
        self._store = store
        self._rooms = rooms
        self._cache = cache
        self._kinds = kinds
        self._is_wanted = is_wanted
        self._on_queued = on_queued
        self._alarms = AlarmWatcher(backend, store)
        self._memberships = MembershipWatcher(backend, store)
        self._reactions = ReactionWatcher(backend, store)

    def run(self, inbox: Inbox) -> None:
        """Follows the changes. Ends only with an exception: `FatalError` once the bot is closed."""
        # Snapshots that this run does not keep current would make a later run report old changes.
        self._store.update(watched=[kind for kind in self._store.state.watched if Kind(kind) in self._kinds])
        self._cache.clear()
        # The first sync covers whatever has arrived so far.
        inbox.take(0)
        self._sync(is_periodic=True)
        log.info("ready; the state is in %s", self._store.path)
        periodic_at = time.monotonic() + _SYNC_INTERVAL_S
        while True:
            pushes = inbox.take(periodic_at - time.monotonic())
            if pushes:
                self._apply(pushes)
            is_periodic = time.monotonic() >= periodic_at
            if is_periodic:
                periodic_at = time.monotonic() + _SYNC_INTERVAL_S
            if is_periodic or pushes is None:
                self._sync(is_periodic)

    def _apply(self, pushes: list[Json]) -> None:
        # A push that arrived during a sync may also have been in its reply.
        cursor = self._store.state.cursor
        received = [push["message"] for push in pushes if "message" in push and push["message"]["id"] > cursor]
        events = self._message_events(received)
        for push in pushes:
            if annotated := push.get("annotated"):
                self._cache.messages.remove((annotated["conversation"], annotated["number"]))
        if received:
            self._commit(Batch(), events, {"messages": received, "cursor": received[-1]["id"]})

    def _sync(self, is_periodic: bool) -> None:
        previous_cursor = self._store.state.cursor
        room_names: dict[int, str] = {}
        changes: Json = {"more": True}
        while changes.get("more"):
            cursor = self._store.state.cursor
            changes = self._backend.request("sync", {"cursor": cursor}, NEVER)
            if changes.get("resync"):
                log.warning("the cluster was restored: continuing after the time of the last message seen")
                state = self._store.state
                self._store.update(cursor=0, history_until_ms=state.history_until_ms or state.newest_ms, watched=[])
                self._cache.clear()
                previous_cursor = 0
            summaries = changes.get("conversations", [])
            # An initial sync that fits one reply lists all conversations, which saves asking for them.
            listing = summaries if cursor == 0 and not changes.get("more") else None
            started = self._start_watchers(listing)
            self._enqueue(changes, previous_cursor, started, is_periodic and not changes.get("more"))
            for summary in summaries:
                if name := summary.get("room", {}).get("name"):
                    room_names[summary["conversation"]] = name
        self._rooms.notice(room_names, listing)

    def _start_watchers(self, listing: list[Json] | None) -> list[Kind]:
        """Takes the first snapshots, unless an earlier run has. Returns the kinds for which it has taken them."""
        watched = self._store.state.watched
        watchers = [
            watcher
            for watcher in (self._alarms, self._memberships, self._reactions)
            if watcher.kind in self._kinds and watcher.kind.value not in watched
        ]
        if watchers:
            summaries = list_conversations(self._backend, NEVER) if listing is None else listing
            run_all([partial(watcher.start, summaries) for watcher in watchers])
        return [watcher.kind for watcher in watchers]

    def _enqueue(self, changes: Json, previous_cursor: int, started: list[Kind], check_large_rooms: bool) -> None:
        self._cache.handle_changes(changes)
        batch = Batch()
        events = self._alarms.find(changes, batch) if Kind.ALARM in self._kinds else []
        events += self._message_events(changes.get("messages", []))
        if Kind.REACTION in self._kinds:
            events += self._reactions.find(changes, batch, previous_cursor=previous_cursor)
        # Lists of members that were fetched after these changes already include them.
        if Kind.MEMBERSHIP in self._kinds and Kind.MEMBERSHIP not in started:
            # People join before they write or react, and leave afterwards.
            memberships = self._memberships.find(changes, batch, check_large_rooms=check_large_rooms)
            joins = [event for event in memberships if event.on]
            leaves = [event for event in memberships if not event.on]
            events = joins + events + leaves
        self._commit(batch, events, changes)

    def _message_events(self, received: list[Json]) -> list[Event]:
        """Returns the events of the messages that have a handler, and caches those messages."""
        history_until_ms = self._store.state.history_until_ms
        events = []
        for message in received:
            is_old = history_until_ms is not None and message.get("time_ms", 0) <= history_until_ms
            # An import adds commands that were answered long ago, in another system.
            if not is_old and not message.get("imported") and self._is_wanted(message):
                self._cache.messages.put((message["conversation"], message["number"]), message)
                events.append(Event(Kind.MESSAGE, message["conversation"], message["id"], message["number"]))
        return events

    def _commit(self, batch: Batch, events: list[Event], changes: Json) -> None:
        """Queues the events and advances the cursor in one transaction, so that each event is queued once."""
        for event in events:
            batch.enqueue(event)
        state = self._store.state
        times_ms = [message.get("time_ms", 0) for message in changes.get("messages", [])]
        self._store.update(
            batch,
            cursor=changes.get("cursor", 0),
            newest_ms=max([state.newest_ms, *times_ms]),
            history_until_ms=state.history_until_ms if changes.get("more") else None,
        )
        self._on_queued()
