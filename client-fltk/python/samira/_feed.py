"""Moves changes from the servers into the queue of the state file.

Changes are taken only from `sync`, and a push merely triggers one. The queue holds ids and no texts, so a slow bot's
backlog stays on the servers instead of growing in memory here.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Collection
from typing import Callable

from ._backend import Backend, Json, log
from ._deadline import NEVER
from ._rooms import RoomNames
from ._state import Batch, Event, Kind, Store
from ._watchers import MembershipWatcher, ReactionWatcher

# The bot syncs at least this often, to detect a server that is cut off from the others, and changes in large rooms.
_SYNC_INTERVAL_S = 30


class Feed:
    """`kinds` are the kinds of events that have a handler, and `is_wanted` tells whether a message has one.

    `on_queued` is called after each commit, with the messages that it has queued.
    """

    def __init__(
        self,
        backend: Backend,
        store: Store,
        rooms: RoomNames,
        kinds: Collection[Kind],
        is_wanted: Callable[[Json], bool],
        on_queued: Callable[[list[Json]], None],
    ) -> None:
        self._backend = backend
        self._store = store
        self._rooms = rooms
        self._kinds = kinds
        self._is_wanted = is_wanted
        self._on_queued = on_queued
        self._memberships = MembershipWatcher(backend, store)
        self._reactions = ReactionWatcher(backend, store)

    def run(self, changed: threading.Event) -> None:
        """Syncs whenever `changed` is set. Ends only with an exception: `FatalError` once the bot is closed."""
        # Snapshots that this run does not keep current would make a later run report old changes.
        self._store.update(watched=[kind for kind in self._store.state.watched if Kind(kind) in self._kinds])
        changed.clear()
        self._sync(is_periodic=True)
        log.info("ready; the state is in %s", self._store.path)
        periodic_at = time.monotonic() + _SYNC_INTERVAL_S
        while True:
            changed.wait(periodic_at - time.monotonic())
            changed.clear()
            is_periodic = time.monotonic() >= periodic_at
            if is_periodic:
                periodic_at = time.monotonic() + _SYNC_INTERVAL_S
            self._sync(is_periodic)

    def _sync(self, is_periodic: bool) -> None:
        previous_cursor = self._store.state.cursor
        room_names: dict[int, str] = {}
        changes: Json = {"more": True}
        while changes.get("more"):
            changes = self._backend.request("sync", {"cursor": self._store.state.cursor}, NEVER)
            if changes.get("resync"):
                log.warning("the cluster was restored: continuing after the time of the last message seen")
                state = self._store.state
                self._store.update(cursor=0, history_until_ms=state.history_until_ms or state.newest_ms, watched=[])
                previous_cursor = 0
            for watcher in (self._memberships, self._reactions):
                if watcher.kind in self._kinds:
                    watcher.start()
            self._enqueue(changes, previous_cursor, is_periodic and not changes.get("more"))
            for summary in changes.get("conversations", []):
                if name := summary.get("room", {}).get("name"):
                    room_names[summary["conversation"]] = name
        self._rooms.notice(room_names)

    def _enqueue(self, changes: Json, previous_cursor: int, check_large_rooms: bool) -> None:
        state = self._store.state
        received = changes.get("messages", [])
        history_until_ms = state.history_until_ms
        messages = [
            message
            for message in received
            if (history_until_ms is None or message.get("time_ms", 0) > history_until_ms) and self._is_wanted(message)
        ]
        batch = Batch()
        events = [
            Event(Kind.MESSAGE, message["conversation"], message["id"], message["number"]) for message in messages
        ]
        if Kind.REACTION in self._kinds:
            events += self._reactions.find(changes, batch, previous_cursor=previous_cursor)
        if Kind.MEMBERSHIP in self._kinds:
            # People join before they write or react, and leave afterwards.
            memberships = self._memberships.find(changes, batch, check_large_rooms=check_large_rooms)
            joins = [event for event in memberships if event.on]
            leaves = [event for event in memberships if not event.on]
            events = joins + events + leaves
        for event in events:
            batch.enqueue(event)
        self._store.update(
            batch,
            cursor=changes.get("cursor", 0),
            newest_ms=max([state.newest_ms, *(message.get("time_ms", 0) for message in received)]),
            history_until_ms=history_until_ms if changes.get("more") else None,
        )
        self._on_queued(messages)
