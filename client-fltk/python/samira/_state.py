"""The state file. It is one row in SQLite, which provides atomic commits, fsync and a lock on every system."""

from __future__ import annotations

import json
import sqlite3
import threading
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from ._errors import FatalError


@dataclass(frozen=True)
class State:
    cluster: str | None = None
    addresses: list[str] = field(default_factory=list)
    # The pins of the cluster's CA. The last is the current one; earlier ones are kept so that they are never trusted
    # again.
    pins: list[str] = field(default_factory=list)
    user: int | None = None
    device: int | None = None
    # Sequence number of the last answered write. `pending` is the unanswered one, which has the next number.
    seq: int = 0
    pending: dict[str, Any] | None = None
    # Outcomes of the writes of the unfinished handler, by idempotency key.
    outcomes: dict[str, dict[str, Any]] = field(default_factory=dict)
    cursor: int = 0
    # Unix time of the newest message seen. It replaces the cursor after a restore, which makes the cursor invalid.
    newest_ms: int = 0
    # During a sync from the beginning, messages up to this Unix time are skipped as old. A new bot skips all of them.
    history_until_ms: int | None = 1 << 62


class Store:
    def __init__(self, path: Path) -> None:
        self.path = path.absolute()
        self._lock = threading.Lock()
        try:
            with suppress(FileExistsError):
                path.touch(0o600, exist_ok=False)
            self._db = sqlite3.connect(self.path, timeout=1, isolation_level=None, check_same_thread=False)
            self._db.executescript(
                """PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = FULL; PRAGMA fullfsync = ON;
                BEGIN EXCLUSIVE; CREATE TABLE IF NOT EXISTS state AS SELECT '{}' AS json; COMMIT"""
            )
            self.state = State(**json.loads(self._db.execute("SELECT json FROM state").fetchone()[0]))
        except (OSError, sqlite3.Error, TypeError, ValueError) as error:
            if "is locked" in str(error):
                raise FatalError(f"{self.path} is in use: stop the other instance of this bot") from None
            raise FatalError(f"cannot open {self.path}: {error}; pass another path as `state`") from error

    def update(self, **changes: object) -> None:
        """Changes fields of the state, atomically and durably."""
        with self._lock:
            state = replace(self.state, **changes)  # type: ignore[arg-type]
            if state == self.state:
                return
            try:
                self._db.execute("UPDATE state SET json = ?", [json.dumps(vars(state))])
            except sqlite3.Error as error:
                raise FatalError(f"cannot write {self.path}: {error}") from error
            self.state = state

    def close(self) -> None:
        with self._lock:
            self._db.close()
