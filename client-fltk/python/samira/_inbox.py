"""Passes pushes from the connection's thread to the feed."""

from __future__ import annotations

import threading

from ._backend import Json

# A feed that is further behind than this syncs instead, so that its backlog stays on the servers.
_PUSHES_MAX = 100
# No handler depends on these events.
_IGNORED = ("typing", "presence", "mark", "nodes")


class Inbox:
    """Holds the pushes that the feed can apply without a round trip: ordinary messages, and `annotated`.

    Pushes arrive in order and without gaps (wire.md, section 17, "Sync"). Any other change, and a new connection, make
    a sync due. That sync covers all pushes up to its start, so these are dropped, and the cursor never skips a change.
    """

    def __init__(self) -> None:
        self._condition = threading.Condition()
        self._pushes: list[Json] = []
        self._is_sync_due = False

    def put(self, event: Json) -> None:
        """Takes an event from a server, or `{}` when a connection or the session begins or ends."""
        if any(name in event for name in _IGNORED):
            return
        message = event.get("message", {})
        is_whole_message = "sender" in message and "length" not in message
        with self._condition:
            if (is_whole_message or "annotated" in event) and len(self._pushes) < _PUSHES_MAX:
                self._pushes.append(event)
            else:
                self._is_sync_due = True
            self._condition.notify()

    def take(self, timeout_s: float) -> list[Json] | None:
        """Waits for pushes, and returns them in order. After `None`, the caller must sync before it calls again."""
        with self._condition:
            self._condition.wait_for(lambda: self._pushes or self._is_sync_due, timeout_s)
            pushes = None if self._is_sync_due else self._pushes
            self._pushes = []
            self._is_sync_due = False
            return pushes
