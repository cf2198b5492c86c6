"""Retries and idempotent writes (wire.md, section 17)."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Callable, TypeVar

from . import _errors as codes
from ._backend import ALARM_DELAY_S_MAX, URGENT_WRITES, Json, log
from ._connection import Connection
from ._deadline import Deadline
from ._dialer import Dialer, backoff, outdated_state
from ._errors import OutcomeUnknown, Refused, Timeout
from ._state import Store
from ._tls import Link
from ._transfers import Download, Upload
from ._write_lock import WriteLock

T = TypeVar("T")

# A server refuses an account's 17th transfer, and that would be taken for a failure of the server. The margin is for
# transfers whose end the server has not noticed yet.
_TRANSFERS_MAX = 12


class _Overtaken(Exception):
    """An ordinary write has to wait before its next attempt, and an urgent one is waiting behind it."""


class _Expired(Exception):
    """An alarm is too old to be sent."""


class Session:
    """The `Backend` of a real cluster. Reads and file transfers run concurrently, and writes one at a time.

    The *outcome* of a write is what the state file keeps of it. It is one of `{"reply": …}`, `{"code": …, "text": …}`
    for a refusal, `{"unknown": True}` and `{"timeout": may_have_arrived}`. Release 0.1.0 stored `{}` for a success.

    A server applies a device's writes in order, so one that waits for a rate limit would delay an alarm. An urgent
    write therefore *overtakes* it: its number is resolved, and it is sent again afterwards under a new one.
    """

    def __init__(self, link: Link, username: str, token: str, store: Store, on_event: Callable[[Json], None]) -> None:
        self._store = store
        self._dialer = Dialer(link, username, token, store, on_event)
        self._write_lock = WriteLock()
        self._transfer_slots = threading.Semaphore(_TRANSFERS_MAX)

    def close(self) -> None:
        self._dialer.close()
        self._write_lock.close()

    def check(self) -> None:
        self._dialer.check()

    def user(self, deadline: Deadline) -> int:
        while (user := self._store.state.user) is None:
            self._dialer.connection(deadline)
        return user

    def request(self, name: str, body: Json, deadline: Deadline) -> Json:
        return self._retry(lambda connection: connection.request(name, body, deadline), deadline)

    def upload(self, data: bytes, deadline: Deadline) -> Json:
        with _holding(self._transfer_slots, deadline):
            return self._retry(Upload(data, deadline).attempt, deadline)

    def download(self, file: int, deadline: Deadline) -> bytes:
        with _holding(self._transfer_slots, deadline):
            return self._retry(Download(file, deadline).attempt, deadline)

    def write(self, name: str, make_body: Callable[[], Json], key: str | None, deadline: Deadline) -> Json:
        write: Json = {"name": name, "key": key}
        if name == "alarm":
            deadline = deadline.within(ALARM_DELAY_S_MAX)
            # This is Unix time, because the age must also be known after a restart.
            write["raised_at"] = time.time()
        outcome = self._store.state.outcomes.get(key) if key else None
        # Also repeat a write that failed because its uploaded file expired while the bot was down.
        if outcome is None or outcome.get("code") == codes.NO_SUCH_FILE:
            try:
                # The body is made outside of the lock, because an upload must not hold up other writes.
                outcome = self._write({**write, "body": make_body()}, deadline)
            except Timeout:
                # After a crash the handler must take the same path, or its own retry would become a duplicate.
                outcome = {"timeout": False}
                self._record(key, outcome)
        if "unknown" in outcome:
            raise OutcomeUnknown(f"a logout or a restore interrupted `{name}`: check whether it has arrived")
        if "timeout" in outcome:
            raise Timeout(may_have_arrived=outcome["timeout"])
        if "code" in outcome:
            raise Refused(**outcome)
        reply: Json = outcome.get("reply", {})
        return reply

    def flush(self, deadline: Deadline) -> None:
        with self._write_lock.holding(deadline, is_urgent=False):
            self._complete_pending(deadline)

    def _write(self, write: Json, deadline: Deadline) -> Json:
        outcome = None
        while outcome is None:
            with self._write_lock.holding(deadline, is_urgent=write["name"] in URGENT_WRITES):
                outcome = self._write_under_next_number(write, deadline)
        return outcome

    def _write_under_next_number(self, write: Json, deadline: Deadline) -> Json | None:
        """Returns the outcome, or `None` if the write was overtaken."""
        self._complete_pending(deadline)
        # The whole write is stored before it is sent. Recomputing only its sequence number after a crash would not be
        # enough: the handler may then write something else, or another write may have used the number.
        pending = {**write, "device": self._store.state.device}
        self._store.update(pending=pending)
        try:
            return self._complete_pending(deadline)
        except Timeout:
            # Only its number remains to be resolved, so that it cannot arrive long after the caller has given up.
            outcome = {"timeout": True}
            self._record(write["key"], outcome, pending={**pending, "body": {}, "key": None, "abandoned": True})
            return outcome

    def _complete_pending(self, deadline: Deadline) -> Json | None:
        """Connects, sends the pending write if there is one, and returns its outcome, or `None` if it was overtaken."""
        pending = self._store.state.pending
        if pending is None:
            self._dialer.connection(deadline)
            return {}
        outcome: Json | None
        if pending.get("abandoned"):
            outcome = self._resolve(pending, {"timeout": True}, deadline)
        elif pending.get("overtaken"):
            outcome = self._give_way(pending, deadline)
        else:
            outcome = self._deliver(pending, deadline)
        with self._store.lock:
            state = self._store.state
            seq = state.seq + 1 if pending["device"] == state.device else state.seq
            if outcome is None:
                self._store.update(seq=seq, pending=None)
            else:
                self._record(pending["key"], outcome, seq=seq, pending=None)
        return outcome

    def _deliver(self, pending: Json, deadline: Deadline) -> Json | None:
        """Sends the pending write until its number is consumed. Returns its outcome, or `None` if it was overtaken."""
        try:
            return self._send(pending, pending["name"], pending["body"], deadline)
        except _Overtaken:
            # Without this mark, a restart would send the write again and take the refusal of the `clear` for its own.
            self._store.update(pending={**pending, "overtaken": True})
            return self._give_way(pending, deadline)
        except _Expired:
            log.warning("not repeating an alarm that is more than %d seconds old", ALARM_DELAY_S_MAX)
            return self._resolve(pending, {"timeout": False}, deadline)
        except Refused as error:
            if error.code == codes.NUMBER_TAKEN:
                outdated = outdated_state(self._store)
                self._dialer.fail(outdated)
                raise outdated from error
            outcome = {"code": error.code, "text": error.text}
            return self._resolve(pending, outcome, deadline) if error.code in codes.UNRESOLVED else outcome

    def _give_way(self, pending: Json, deadline: Deadline) -> Json | None:
        """Consumes the number of an overtaken write. Returns `None` unless an earlier attempt has an outcome."""
        try:
            return self._send(pending, "clear", {}, deadline)
        except Refused as error:
            is_unused = error.code == codes.NO_SUCH_CONVERSATION
            return None if is_unused else {"code": error.code, "text": error.text}

    def _resolve(self, pending: Json, failure: Json, deadline: Deadline) -> Json:
        """Consumes the number of a write that may not have used it. Returns `failure` unless the write was applied."""
        try:
            return self._send(pending, "clear", {}, deadline)
        except Refused:
            return failure

    def _send(self, pending: Json, name: str, body: Json, deadline: Deadline) -> Json:
        """Sends a request under the number of the pending write."""

        def attempt(connection: Connection) -> Json:
            state = self._store.state
            if pending["device"] != state.device:
                log.warning("not repeating a `%s` that a logout or a restore has interrupted", pending["name"])
                return {"unknown": True}
            if name == "alarm" and abs(time.time() - pending["raised_at"]) >= ALARM_DELAY_S_MAX:
                raise _Expired
            return {"reply": connection.request(name, {**body, "seq": state.seq + 1}, deadline)}

        # Nothing is gained by overtaking a `clear` that only resolves a number.
        may_be_overtaken = name not in URGENT_WRITES and (name, body) != ("clear", {})
        return self._retry(attempt, deadline, may_be_overtaken=may_be_overtaken)

    def _record(self, key: str | None, outcome: Json, **changes: object) -> None:
        with self._store.lock:
            outcomes = self._store.state.outcomes
            self._store.update(None, outcomes={**outcomes, key: outcome} if key else outcomes, **changes)

    def _retry(self, operation: Callable[[Connection], T], deadline: Deadline, *, may_be_overtaken: bool = False) -> T:
        """Repeats `operation`, on any server, until it succeeds or fails for good."""
        waits_s = backoff()
        while True:
            connection = self._dialer.connection(deadline)
            wait_s = next(waits_s)
            try:
                return operation(connection)
            except Timeout:
                raise
            except Refused as error:
                if error.code >= codes.FINAL_MIN and error.code != codes.TOO_MANY_REQUESTS:
                    raise
                if error.code not in (codes.BUSY, codes.TOO_MANY_REQUESTS):
                    connection.close(error)
                wait_s = max(wait_s, error.retry_ms / 1000)
            except OSError as error:
                # A socket that has timed out because of the deadline says nothing about the server.
                deadline.check()
                connection.close(error)
            if not may_be_overtaken:
                self._dialer.closed.wait(deadline.remaining_s(wait_s))
            elif self._write_lock.wait_for_urgent(deadline.remaining_s(wait_s)):
                raise _Overtaken


@contextmanager
def _holding(lock: threading.Semaphore, deadline: Deadline) -> Iterator[None]:
    if not lock.acquire(timeout=deadline.remaining_s()):
        raise Timeout
    try:
        yield
    finally:
        lock.release()
