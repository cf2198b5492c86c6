"""What the feed has already received, so that a handler can start without a round trip."""

from __future__ import annotations

import threading
import time
from collections.abc import Hashable
from typing import Callable, Generic, TypeVar

from ._backend import Json
from ._messages import Person, person_of

K = TypeVar("K", bound=Hashable)
V = TypeVar("V")

# A message has up to 64 KiB, so a slow bot's backlog must not accumulate here.
_MESSAGES_MAX = 100
_NAMES_MAX = 5000
# The servers do not push the new name of somebody who shares no conversation with the bot at that moment.
_AGE_S_MAX = 3600


class Table(Generic[K, V]):
    """A bounded map for any thread. When it is full, the oldest entry is evicted."""

    def __init__(self, entries_max: int) -> None:
        self._entries_max = entries_max
        self._lock = threading.RLock()
        self._entries: dict[K, tuple[V, float]] = {}
        # The number of invalidations. It is 0 until a feed keeps the table current.
        self._generation = 0

    def __contains__(self, key: K) -> bool:
        with self._lock:
            return key in self._entries and time.monotonic() < self._entries[key][1]

    def get(self, key: K, load: Callable[[], V]) -> V:
        """The stored value, or else that of `load`."""
        with self._lock:
            if key in self:
                return self._entries[key][0]
            generation = self._generation
        value = load()
        with self._lock:
            # After an invalidation during `load`, the value may already be out of date.
            if generation and generation == self._generation:
                self.put(key, value)
        return value

    def put(self, key: K, value: V) -> None:
        with self._lock:
            self._entries[key] = (value, time.monotonic() + _AGE_S_MAX)
            if len(self._entries) > self._entries_max:
                del self._entries[next(iter(self._entries))]

    def remove(self, key: K) -> None:
        with self._lock:
            self._entries.pop(key, None)
            self._generation += 1

    def clear(self) -> None:
        with self._lock:
            self._entries.clear()
            self._generation += 1


class Cache:
    """It serves only the arguments of handlers. The methods of `Bot` always ask a server."""

    def __init__(self) -> None:
        # The queued messages, by conversation and number.
        self.messages: Table[tuple[int, int], Json | None] = Table(_MESSAGES_MAX)
        self.people: Table[int, Person] = Table(_NAMES_MAX)
        # By conversation. A direct conversation has `None`.
        self.room_names: Table[int, str | None] = Table(_NAMES_MAX)

    def clear(self) -> None:
        self.messages.clear()
        self.people.clear()
        self.room_names.clear()

    def handle_changes(self, changes: Json) -> None:
        """Applies a reply to `sync`."""
        # It does not say which messages were edited.
        self.messages.clear()
        for message in changes.get("messages", []):
            if "notice" in message:
                # The room may have a new name, or a member who has changed theirs while they were away.
                self.room_names.remove(message["conversation"])
                self.people.clear()
        people = list(changes.get("people", []))
        for summary in changes.get("conversations", []):
            self.room_names.remove(summary["conversation"])
            if "role" not in summary:
                self.room_names.put(summary["conversation"], None)
                people += [member["person"] for member in summary.get("members", [])]
            elif name := summary.get("room", {}).get("name"):
                self.room_names.put(summary["conversation"], name)
        for person in people:
            self.people.remove(person["user"])
            self.people.put(person["user"], person_of(person))
