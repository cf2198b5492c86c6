"""Exceptions, and the error codes that the package acts on (wire.md, section 16)."""

BUSY = 1
BAD_CREDENTIALS = 101
MALFORMED = 200
NO_SUCH_CONVERSATION = 208
NUMBER_TAKEN = 219
NO_SUCH_FILE = 229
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


class Refused(Error):
    """A request was rejected. `code` is a number from section 16 of wire.md."""

    def __init__(self, code: int, text: str, retry_ms: int = 0) -> None:
        super().__init__(f"{text} (error {code})")
        self.code = code
        self.text = text
        self.retry_ms = retry_ms
