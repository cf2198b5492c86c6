"""Bots for the Samira chat system. The manual is docs/user/bots.md, and the protocol is docs/wire.md."""

from ._bot import Bot, Message, Person
from ._errors import Error, FatalError, OutcomeUnknown, Refused
from ._files import Attachment, File

__all__ = ["Attachment", "Bot", "Error", "FatalError", "File", "Message", "OutcomeUnknown", "Person", "Refused"]
