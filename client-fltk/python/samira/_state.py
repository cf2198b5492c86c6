"""The state file. It is an SQLite database, which provides atomic commits, fsync and a lock on every system.

It has three tables, none of which holds a received text:

- `state` is one row with a `State`.
- `events` is the queue of what the handlers have yet to see.
- `snapshots` has the last known members and alarm of each room, and reactions of each message. A change is found by
  comparison.
"""

from __future__ import annotations

import json
import sqlite3
import threading
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from enum import Enum
from pathlib import Path
from typing import Any, NamedTuple

from ._errors import FatalError

# The file's `user_version`. Releases 0.1.0 and 0.2.0 left it at 0, and their files need no conversion.
_FORMAT = 1

# A write is stored with its text until it is answered. `secure_delete` then overwrites that text in the database, and
# `journal_size_limit` empties the journal, which the exclusive locking mode would otherwise keep as it is.
_SCHEMA = f"""
PRAGMA secure_delete = ON; PRAGMA journal_size_limit = 0;
PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = FULL; PRAGMA fullfsync = ON;
BEGIN EXCLUSIVE;
CREATE TABLE IF NOT EXISTS state AS SELECT '{{}}' AS json;
CREATE TABLE IF NOT EXISTS events (position INTEGER PRIMARY KEY AUTOINCREMENT, conversation INTEGER, json TEXT);
CREATE TABLE IF NOT EXISTS snapshots (
    kind TEXT, conversation INTEGER, number INTEGER, json TEXT, PRIMARY KEY (kind, conversation, number)
) WITHOUT ROWID;
PRAGMA user_version = {_FORMAT};
COMMIT
"""


@dataclass(frozen=True)
class State:
    cluster: str | None = None
    addresses: list[str] = field(default_factory=list)
    # The pins of the cluster's CA. The last is the current one; earlier ones are kept so that they are never trusted
    # again.
    pins: list[str] = field(default_factory=list)
    # The CA's certificate, as DER in hexadecimal. Knowing it saves one handshake for each connection.
    ca: str = ""
    user: int | None = None
    device: int | None = None
    # Sequence number of the last answered write. `pending` is the unanswered one, which has the next number.
    seq: int = 0
    pending: dict[str, Any] | None = None
    # Outcomes of the writes of unfinished handlers, by idempotency key. Each key begins with that of its event.
    outcomes: dict[str, dict[str, Any]] = field(default_factory=dict)
    # Change number up to which all events are in the queue, or handled.
    cursor: int = 0
    # Unix time of the newest message seen. It replaces the cursor after a restore, which makes the cursor invalid.
    newest_ms: int = 0
    # During a sync from the beginning, messages up to this Unix time are skipped as old. A new bot skips all of them.
    history_until_ms: int | None = 1 << 62
    # Ids of rooms by folded name: those that the program has asked for, and those that were seen to have a name
    # first. The latter is `None` until the rooms have been listed.
    rooms_used: dict[str, int] = field(default_factory=dict)
    rooms_seen: dict[str, int] | None = None
    # The kinds of events for which there are snapshots of all conversations.
    watched: list[str] = field(default_factory=list)


class Kind(str, Enum):
    MESSAGE = "message"
    REACTION = "reaction"
    MEMBERSHIP = "membership"
    ALARM = "alarm"


class Event(NamedTuple):
    """Something for a handler. `id` and `number` name a message. `on` tells adding from removing, or start from end."""

    kind: Kind
    conversation: int
    id: int = 0
    number: int = 0
    user: int = 0
    emoji: str = ""
    on: bool = True
    # Its place in the queue, once it is stored. None is used twice.
    position: int = 0

    @property
    def key(self) -> str:
        """The beginning of the idempotency keys of its handler's writes. For messages it is that of release 0.1.0."""
        return f"{self.id} " if self.kind is Kind.MESSAGE else f"event {self.position} "


class _Statement(NamedTuple):
    sql: str
    values: Sequence[object]


class Batch:
    """Changes of the queue and the snapshots, which `Store.update` applies together."""

    def __init__(self) -> None:
        self.statements: list[_Statement] = []

    def enqueue(self, event: Event) -> None:
        sql = "INSERT INTO events (conversation, json) VALUES (?, ?)"
        self.statements.append(_Statement(sql, [event.conversation, json.dumps(event._asdict())]))

    def dequeue(self, event: Event) -> None:
        self.statements.append(_Statement("DELETE FROM events WHERE position = ?", [event.position]))

    def set_snapshot(self, kind: Kind, conversation: int, number: int, value: object) -> None:
        """Stores `value` as JSON, or removes the snapshot if it is `None`. Number 0 is the conversation itself."""
        key = [kind.value, conversation, number]
        if value is None:
            sql = "DELETE FROM snapshots WHERE kind = ? AND conversation = ? AND number = ?"
            self.statements.append(_Statement(sql, key))
        else:
            self.statements.append(_Statement("REPLACE INTO snapshots VALUES (?, ?, ?, ?)", [*key, json.dumps(value)]))

    def drop_snapshots(self, kind: Kind, conversation: int | None = None) -> None:
        """Removes the snapshots of one conversation, or of all."""
        sql = "DELETE FROM snapshots WHERE kind = ? AND conversation = ifnull(?, conversation)"
        self.statements.append(_Statement(sql, [kind.value, conversation]))


class Store:
    """The open state file. Without a `path`, the state is kept in memory."""

    def __init__(self, path: Path | None) -> None:
        self.path = path.absolute() if path else None
        # Hold this lock for an update that is computed from `state`.
        self.lock = threading.RLock()
        try:
            if path:
                with suppress(FileExistsError):
                    path.touch(0o600, exist_ok=False)
            self._db = sqlite3.connect(
                self.path or ":memory:", timeout=1, isolation_level=None, check_same_thread=False
            )
            self._refuse_newer_format()
            # Earlier releases have left the texts of answered writes in free space.
            has_remnants = self._db.execute("PRAGMA user_version").fetchone()[0] == 0
            self._db.executescript(_SCHEMA + ("; VACUUM" if has_remnants else ""))
            self.state = State(**json.loads(self._db.execute("SELECT json FROM state").fetchone()[0]))
        except (OSError, sqlite3.Error, TypeError, ValueError) as error:
            if "is locked" in str(error):
                raise FatalError(f"{self.path} is in use: stop the other instance of this bot") from None
            raise FatalError(f"cannot open {self.path}: {error}; pass another path as `state`") from error

    def update(self, batch: Batch | None = None, **changes: object) -> None:
        """Changes fields of the state and applies `batch`, atomically and durably."""
        with self.lock:
            state = replace(self.state, **changes)  # type: ignore[arg-type]
            statements = list(batch.statements) if batch else []
            if state != self.state:
                statements.append(_Statement("UPDATE state SET json = ?", [json.dumps(vars(state))]))
            if statements:
                self._commit(statements)
                self.state = state

    def next_event(self, excluded_conversations: Iterable[int]) -> Event | None:
        """The oldest event of any other conversation."""
        excluded = ",".join(map(str, excluded_conversations))
        rows = self._query(
            f"SELECT position, json FROM events WHERE conversation NOT IN ({excluded}) ORDER BY position LIMIT 1"
        )
        if not rows:
            return None
        position, text = rows[0]
        fields = json.loads(text)
        return Event(**{**fields, "kind": Kind(fields["kind"]), "position": position})

    def finish(self, event: Event) -> None:
        """Removes a handled event from the queue, with the outcomes of its writes."""
        batch = Batch()
        batch.dequeue(event)
        with self.lock:
            outcomes = {key: outcome for key, outcome in self.state.outcomes.items() if not key.startswith(event.key)}
            self.update(batch, outcomes=outcomes)

    def snapshot(self, kind: Kind, conversation: int, number: int) -> Any:
        """What `Batch.set_snapshot` has stored, or `None`."""
        sql = "SELECT json FROM snapshots WHERE kind = ? AND conversation = ? AND number = ?"
        rows = self._query(sql, kind.value, conversation, number)
        return json.loads(rows[0][0]) if rows else None

    def conversations_with_snapshots(self, kind: Kind) -> list[int]:
        return [row[0] for row in self._query("SELECT DISTINCT conversation FROM snapshots WHERE kind = ?", kind.value)]

    def close(self) -> None:
        with self.lock:
            self._db.close()

    def _refuse_newer_format(self) -> None:
        if self._db.execute("PRAGMA user_version").fetchone()[0] > _FORMAT:
            self._db.close()
            raise FatalError(f"{self.path} was written by a newer version of the package samira: upgrade it")

    def _commit(self, statements: list[_Statement]) -> None:
        try:
            # The context manager commits, or rolls back after any exception.
            with self._db:
                self._db.execute("BEGIN")
                for statement in statements:
                    self._db.execute(statement.sql, statement.values)
        except sqlite3.Error as error:
            raise FatalError(f"cannot write {self.path}: {error}") from error

    def _query(self, sql: str, *values: object) -> list[Any]:
        try:
            with self.lock:
                return self._db.execute(sql, values).fetchall()
        except sqlite3.Error as error:
            raise FatalError(f"cannot read {self.path}: {error}") from error
