"""The time limit of one call, which all its retries share."""

from __future__ import annotations

import math
import threading
import time

from ._errors import Timeout


class Deadline:
    """A point in time `seconds` from now. With `None`, it never comes."""

    def __init__(self, seconds: float | None) -> None:
        if seconds is not None and not seconds > 0:
            raise ValueError("a timeout must be a positive number of seconds, or None")
        self.is_never = seconds is None
        self._at = math.inf if seconds is None else time.monotonic() + seconds

    def within(self, seconds: float) -> Deadline:
        """This deadline, or the one `seconds` from now if that is earlier."""
        limit = Deadline(seconds)
        return self if self._at <= limit._at else limit

    def check(self) -> None:
        """Raises `Timeout` if the deadline has passed."""
        self.remaining_s()

    def remaining_s(self, seconds_max: float = threading.TIMEOUT_MAX) -> float:
        """The time that the next wait may take. Raises `Timeout` if there is none left."""
        remaining_s = self._at - time.monotonic()
        if remaining_s <= 0:
            raise Timeout
        return min(remaining_s, seconds_max)


NEVER = Deadline(None)
