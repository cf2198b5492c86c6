"""Finds reactions, alarms and changes of membership by comparing with the snapshots in the state file.

The protocol's own events are not enough. A `reacted` event is lost with its connection. A notice names only the first
of several new members, and rooms of more than 50 members have none. A comparison misses nothing that lasts, and its
events are committed together with the new snapshot, so each is reported once.
"""

from __future__ import annotations

import math
import time
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from ._backend import Backend, Json
from ._concurrent import run_all
from ._deadline import NEVER, Deadline
from ._errors import NO_SUCH_CONVERSATION, NO_SUCH_MESSAGE, Refused
from ._open_alerts import earlier_alerts
from ._rooms import find_conversation
from ._state import Batch, Event, Kind, Store

# The `number` of a snapshot that is about the conversation, and not about one of its messages.
_WHOLE = 0
# Above this size, joining and leaving do not appear in a sync.
_SMALL_ROOM_MEMBERS_MAX = 50

# The size of a large room stays the same if one person joins and another leaves. Only its whole list shows that.
_FULL_COMPARISON_INTERVAL_S = 600
# The first snapshot of a conversation has the reactions of this many of its newest messages. All of them could take
# thousands of requests.
_BASELINE_MESSAGES = 100
_MEMBER_ROLE_MIN = 3

# The ids of the other users who have reacted to a message, by emoji.
_Reactors = dict[str, list[int]]


def list_members(backend: Backend, query: Json, deadline: Deadline) -> list[Json]:
    """The `person` items of all pages of a `members` request."""
    people: list[Json] = []
    page: Json = {"more": True}
    while page.get("more"):
        page = backend.request("members", {**query, "after": people[-1]["user"] if people else 0}, deadline)
        people += [member["person"] for member in page.get("members", [])]
    return people


class Watcher(ABC):
    kind: Kind

    def __init__(self, backend: Backend, store: Store) -> None:
        self._backend = backend
        self._store = store

    def start(self, summaries: list[Json]) -> None:
        """Takes the first snapshots of all conversations. What has happened by then is not reported."""
        batch = Batch()
        batch.drop_snapshots(self.kind)

        def take_baseline(summary: Json) -> None:
            with _unless_gone():
                self._take_baseline(summary, batch)

        run_all([partial(take_baseline, summary) for summary in summaries])
        with self._store.lock:
            self._store.update(batch, watched=[*self._store.state.watched, self.kind.value])

    @abstractmethod
    def _take_baseline(self, summary: Json, batch: Batch) -> None: ...


class MembershipWatcher(Watcher):
    """The snapshot of a room is the list of its members' ids."""

    kind = Kind.MEMBERSHIP
    _compared_at = -math.inf

    def find(self, changes: Json, batch: Batch, *, check_large_rooms: bool) -> list[Event]:
        """Returns the events that a reply to `sync` implies, and adds the new snapshots to `batch`."""
        rooms = {message["conversation"] for message in changes.get("messages", []) if "notice" in message}
        summaries = [summary for summary in changes.get("conversations", []) if "role" in summary]
        if check_large_rooms and time.monotonic() >= self._compared_at + _FULL_COMPARISON_INTERVAL_S:
            self._compared_at = time.monotonic()
            rooms.update(self._large_rooms())
        elif check_large_rooms:
            summaries += [
                find_conversation(self._backend, room, NEVER) or {"conversation": room} for room in self._large_rooms()
            ]
        for summary in summaries:
            if summary.get("room", {}).get("size", 0) != len(self._known(summary["conversation"])):
                rooms.add(summary["conversation"])
        return [event for room in sorted(rooms) for event in self._compare(room, batch)]

    def _take_baseline(self, summary: Json, batch: Batch) -> None:
        if "room" in summary:
            batch.set_snapshot(self.kind, summary["conversation"], _WHOLE, self._members(summary["conversation"]))

    def _large_rooms(self) -> Iterator[int]:
        for room in self._store.conversations_with_snapshots(self.kind):
            if len(self._known(room)) >= _SMALL_ROOM_MEMBERS_MAX:
                yield room

    def _compare(self, room: int, batch: Batch) -> list[Event]:
        known = set(self._known(room))
        members: set[int] = set()
        with _unless_gone():
            members = set(self._members(room))
        if members == known:
            return []
        batch.set_snapshot(self.kind, room, _WHOLE, sorted(members) or None)
        # If the bot itself has joined or left, nothing has happened to the others.
        changed = known ^ members if known and members else {self._backend.user(NEVER)}
        return [Event(self.kind, room, user=user, on=user in members) for user in sorted(changed)]

    def _known(self, room: int) -> list[int]:
        return self._store.snapshot(self.kind, room, _WHOLE) or []

    def _members(self, room: int) -> list[int]:
        return [person["user"] for person in list_members(self._backend, {"conversation": room}, NEVER)]


class AlarmWatcher(Watcher):
    """The snapshot of a room is the highest number of its alarms, or 0, and whether all of them have ended."""

    kind = Kind.ALARM

    def find(self, changes: Json, batch: Batch) -> list[Event]:
        """Returns the events that a reply to `sync` implies, and adds the new snapshots to `batch`."""
        events: list[Event] = []
        for summary in changes.get("conversations", []):
            room = summary["conversation"]
            if summary.get("role", _MEMBER_ROLE_MIN) < _MEMBER_ROLE_MIN:
                batch.drop_snapshots(self.kind, room)
            else:
                events += self._compare(summary, self._store.snapshot(self.kind, room, _WHOLE), batch)
        return events

    def _take_baseline(self, summary: Json, batch: Batch) -> None:
        # Unlike other events, an open alarm is reported even if it is older than the bot, because it still matters.
        for event in self._compare(summary, None, batch):
            batch.enqueue(event)

    def _compare(self, summary: Json, known: list[int] | None, batch: Batch) -> list[Event]:
        if "room" not in summary:
            return []
        room = summary["conversation"]
        alarm = summary["room"].get("alarm", {})
        number = alarm.get("number", 0)
        has_ended = "ended_ms" in alarm
        known_number, had_ended = known or (0, False)
        if has_ended and number < known_number and not had_ended:
            return self._find_end_of_earlier_alert(room, known_number, batch)
        # The first snapshots can be newer than the reply to `sync` that follows them.
        if known is not None and [number, has_ended] <= known:
            return []
        batch.set_snapshot(self.kind, room, _WHOLE, [number, has_ended])
        if not alarm or (has_ended and known is None):
            return []
        earlier: list[int] = []
        with _unless_gone():
            earlier = earlier_alerts(self._backend, room, alarm, known_number, NEVER)
        return [Event(self.kind, room, number=alert, on=not has_ended) for alert in [*earlier, number]]

    def _find_end_of_earlier_alert(self, room: int, known_number: int, batch: Batch) -> list[Event]:
        """An answer covers no alert that was hidden from its sender, so an earlier alert can be the last to end.

        An outdated reply to `sync` looks the same, so this reads the room again.
        """
        summary = find_conversation(self._backend, room, NEVER) or {}
        alarm = summary.get("room", {}).get("alarm", {})
        if "ended_ms" not in alarm or alarm["number"] >= known_number:
            return []
        batch.set_snapshot(self.kind, room, _WHOLE, [known_number, True])
        return [Event(self.kind, room, number=alarm["number"], on=False)]


class ReactionWatcher(Watcher):
    """The snapshot of a message is its `_Reactors`. That of a conversation is a cursor for `revisions`."""

    kind = Kind.REACTION

    def find(self, changes: Json, batch: Batch, *, previous_cursor: int) -> list[Event]:
        """Returns the events that a reply to `sync` implies, and adds the new snapshots to `batch`.

        In a conversation that is new to the bot, reactions up to the change `previous_cursor` are not reported.
        """
        revised = {item["conversation"]: item["id"] for item in changes.get("revisions", [])}
        summaries = {summary["conversation"]: summary for summary in changes.get("conversations", [])}
        for conversation, summary in summaries.items():
            if summary.get("role", _MEMBER_ROLE_MIN) < _MEMBER_ROLE_MIN:
                batch.drop_snapshots(self.kind, conversation)
            else:
                revised[conversation] = max(summary.get("revised", 0), revised.get(conversation, 0))
        events: list[Event] = []
        for conversation, latest in revised.items():
            known = self._store.snapshot(self.kind, conversation, _WHOLE)
            if known is not None and latest <= known:
                continue
            if latest == 0:
                # The conversation is new to the bot, and has never had a reaction.
                batch.set_snapshot(self.kind, conversation, _WHOLE, 0)
                continue
            with _unless_gone():
                if summary := summaries.get(conversation) or find_conversation(self._backend, conversation, NEVER):
                    self._pull(summary, known, previous_cursor, batch, events)
        return events

    def _take_baseline(self, summary: Json, batch: Batch) -> None:
        self._baseline(summary, summary.get("revised", 0), batch)

    def _baseline(self, summary: Json, cursor: int, batch: Batch) -> None:
        """Takes snapshots of the newest messages that have not changed after `cursor`."""
        conversation = summary["conversation"]
        body = {"conversation": conversation, "before": 0}
        remaining = _BASELINE_MESSAGES if "revised" in summary else 0
        while remaining > 0:
            page = self._backend.request("history", {**body, "limit": remaining}, NEVER)
            messages = page.get("messages", [])
            for message in messages:
                if "reactions" in message and message.get("changed", 0) <= cursor:
                    batch.set_snapshot(self.kind, conversation, message["number"], self._reactors(summary, message))
                body["before"] = message["number"]
            remaining = remaining - len(messages) if messages and page.get("more") else 0
        batch.set_snapshot(self.kind, conversation, _WHOLE, cursor)

    def _pull(self, summary: Json, known: int | None, previous_cursor: int, batch: Batch, events: list[Event]) -> None:
        conversation = summary["conversation"]
        if known is None:
            known = previous_cursor
            self._baseline(summary, known, batch)
        # A message that changes between two pages is on both, and must be compared only once.
        messages: dict[int, Json] = {}
        page: Json = {"more": True, "cursor": known}
        while page.get("more"):
            page = self._backend.request("revisions", {"conversation": conversation, "after": page["cursor"]}, NEVER)
            messages.update((message["number"], message) for message in page.get("messages", []))
            for deleted in page.get("deleted", []):
                messages.pop(deleted["number"], None)
                batch.set_snapshot(self.kind, conversation, deleted["number"], None)
        for message in messages.values():
            with _unless_gone():
                events += self._compare(summary, message, batch)
        batch.set_snapshot(self.kind, conversation, _WHOLE, page.get("cursor", known))

    def _compare(self, summary: Json, message: Json, batch: Batch) -> list[Event]:
        conversation = summary["conversation"]
        before: _Reactors = self._store.snapshot(self.kind, conversation, message["number"]) or {}
        after = self._reactors(summary, message)
        for reaction in message.get("reactions", []):
            # The reaction of a former member still counts, but the server no longer lists them. It was not removed.
            emoji = reaction["emoji"]
            listed = after.get(emoji, [])
            missing = set(before.get(emoji, [])).difference(listed)
            if missing and len(listed) + reaction.get("own", False) < reaction["count"]:
                members = list_members(self._backend, {"conversation": conversation}, NEVER)
                after[emoji] = sorted([*listed, *missing.difference(person["user"] for person in members)])
        if before != after:
            batch.set_snapshot(self.kind, conversation, message["number"], after or None)
        event = Event(self.kind, conversation, message["id"], message["number"])
        removed = [event._replace(user=user, emoji=emoji, on=False) for emoji, user in _difference(before, after)]
        added = [event._replace(user=user, emoji=emoji, on=True) for emoji, user in _difference(after, before)]
        return removed + added

    def _reactors(self, summary: Json, message: Json) -> _Reactors:
        me = self._backend.user(NEVER)
        reactions = message.get("reactions", [])
        emojis = [reaction["emoji"] for reaction in reactions if reaction["count"] > reaction.get("own", False)]
        reactors: _Reactors = {emoji: [] for emoji in emojis}

        def look_up(emoji: str) -> None:
            if "room" in summary:
                query = {"conversation": summary["conversation"], "number": message["number"], "emoji": emoji}
                people = list_members(self._backend, query, NEVER)
            else:
                people = [member["person"] for member in summary["members"]]
            reactors[emoji] = [person["user"] for person in people if person["user"] != me]

        run_all([partial(look_up, emoji) for emoji in emojis])
        return reactors


def _difference(reactors: _Reactors, others: _Reactors) -> Iterator[tuple[str, int]]:
    for emoji, users in reactors.items():
        for user in sorted(set(users).difference(others.get(emoji, []))):
            yield emoji, user


@contextmanager
def _unless_gone() -> Iterator[None]:
    """Ends a block early if the bot has just left its room, or its message was deleted. The next sync reports that."""
    try:
        yield
    except Refused as error:
        if error.code not in (NO_SUCH_CONVERSATION, NO_SUCH_MESSAGE):
            raise
