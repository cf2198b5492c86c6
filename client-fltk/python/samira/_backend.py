"""The interface between the bot and the servers. `Session` implements it over the network, and a fake in memory."""

from __future__ import annotations

import logging
from typing import Any, Callable, Protocol

from ._deadline import Deadline

Json = dict[str, Any]

log = logging.getLogger("samira")

# Either one starts a mention. Chinese and Japanese keyboards type the second.
AT_SIGNS = ("@", "\N{FULLWIDTH COMMERCIAL AT}")

# The requests that carry a sequence number (wire.md, section 12).
IDEMPOTENT_WRITES = frozenset(
    """accept administer alarm answer block board bot clear configure create delete edit end_alarm erase_roll_call
    forward hide invite mark_unread nickname notify pin pin_message quiet_hours react rename report send set_alarms
    set_meeting_url set_picture set_policy set_role set_status view_limit webhook""".split()  # noqa: SIM905
)

# The writes that overtake all others, and the seconds after which an `alarm` is given up (wire.md, section 32).
URGENT_WRITES = frozenset(["alarm", "answer", "end_alarm"])
ALARM_DELAY_S_MAX = 120
ALARM_TEXT_BYTES_MAX = 500


class Backend(Protocol):
    """Any thread may call these methods. They raise `Refused`, `Timeout` or `FatalError`."""

    def user(self, deadline: Deadline) -> int:
        """The id of the bot's account."""

    def request(self, name: str, body: Json, deadline: Deadline) -> Json:
        """Makes a request that is safe to repeat, and returns the content of the reply."""

    def write(self, name: str, make_body: Callable[[], Json], key: str | None, deadline: Deadline) -> Json:
        """Applies one of `IDEMPOTENT_WRITES` exactly once, and returns the content of the reply.

        If an outcome is stored under the idempotency `key`, that is repeated, and `make_body` is not called.
        """

    def flush(self, deadline: Deadline) -> None:
        """Connects, and completes the write that an earlier process has left unanswered, if there is one."""

    def upload(self, data: bytes, deadline: Deadline) -> Json:
        """Stores a file on a majority of the servers, and returns the `blob` for `send`."""

    def download(self, file: int, deadline: Deadline) -> bytes:
        """The verified content of the file with this id."""

    def check(self) -> None:
        """Raises the error that has ended the session, if any."""

    def close(self) -> None:
        """Ends the session, and with it all calls that are waiting."""
