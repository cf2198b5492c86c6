"""Exceptions, and the error codes that the package acts on (wire.md, section 16)."""

BUSY = 1
SILENT = 7
BAD_CREDENTIALS = 101
MALFORMED = 200
UNKNOWN_REQUEST = 201
NO_SUCH_USER = 207
NO_SUCH_CONVERSATION = 208
NOT_YOURS = 210
TOO_MANY_REQUESTS = 213
OUT_OF_PLACE = 215
NUMBER_TAKEN = 219
NOT_ALLOWED = 221
OUTDATED = 223
NO_SUCH_MESSAGE = 224
LIMIT_REACHED = 228
NO_SUCH_FILE = 229
FILE_TOO_LARGE = 230
ALARM_TOO_LATE = 239
# Errors with this code or a higher one are permanent, so retrying does not help.
FINAL_MIN = 200
# After an error with one of these codes, it is unknown whether the write has consumed its sequence number.
UNRESOLVED = (200, 201, 202, 203, 215)


class Error(Exception):
    """Base class of this package's exceptions."""


class FatalError(Error):
    """The bot cannot continue until somebody corrects its link, token or state file."""


class OutcomeUnknown(Error):
    """A logout or a restore interrupted a write. It is not retried, because it may have been stored."""


class Timeout(Error, TimeoutError):
    """A call has not finished within its timeout. The package does not send its request again.

    `may_have_arrived` is true if a write was already on its way to a server, which may have stored it.
    """

    def __init__(self, may_have_arrived: bool = False) -> None:
        consequence = "the write may have arrived" if may_have_arrived else "nothing was sent"
        super().__init__(f"the servers have not answered in time; {consequence}")
        self.may_have_arrived = may_have_arrived


class AlarmNotSent(Timeout):
    """The servers have not confirmed an alarm in time, so warn people another way. It is not sent again.

    `may_have_arrived` is true if the alarm was already on its way to a server, which may have raised it.
    """

    def __str__(self) -> str:
        doubt = " (it may have arrived all the same)" if self.may_have_arrived else ""
        return f"the servers have not confirmed the alarm in time{doubt}: warn people another way"


class Refused(Error):
    """A request was rejected. `code` is a number from section 16 of wire.md."""

    def __init__(self, code: int, text: str, retry_ms: int = 0) -> None:
        super().__init__(f"{text} (error {code})")
        self.code = code
        self.text = text
        self.retry_ms = retry_ms
