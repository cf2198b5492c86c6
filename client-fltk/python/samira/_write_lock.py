"""Lets one write run at a time, and the writes of alarms first."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager

from ._deadline import Deadline


class WriteLock:
    """A lock with two priorities. Its holder can find out whether an urgent write is waiting."""

    def __init__(self) -> None:
        # The condition guards all of the following.
        self._condition = threading.Condition()
        self._is_held = False
        self._is_closed = False
        self._urgent_waiter_count = 0

    @contextmanager
    def holding(self, deadline: Deadline, *, is_urgent: bool) -> Iterator[None]:
        """Holds the lock for the duration of a `with` block. Raises `Timeout` if it is not free in time."""
        self._acquire(deadline, is_urgent)
        try:
            yield
        finally:
            with self._condition:
                self._is_held = False
                self._condition.notify_all()

    def wait_for_urgent(self, timeout_s: float) -> bool:
        """Returns true as soon as an urgent write waits for the lock, and false after the timeout or `close`."""
        with self._condition:
            self._condition.wait_for(lambda: self._urgent_waiter_count or self._is_closed, timeout_s)
            return self._urgent_waiter_count > 0

    def close(self) -> None:
        with self._condition:
            self._is_closed = True
            self._condition.notify_all()

    def _acquire(self, deadline: Deadline, is_urgent: bool) -> None:
        with self._condition:
            deadline.check()
            self._urgent_waiter_count += is_urgent
            self._condition.notify_all()
            try:
                while self._is_held or (self._urgent_waiter_count and not is_urgent):
                    self._condition.wait(deadline.remaining_s())
                self._is_held = True
            finally:
                self._urgent_waiter_count -= is_urgent
                self._condition.notify_all()
