"""Bots for the Samira chat system. The manual is docs/user/bots.md, and the protocol is docs/wire.md."""

from ._bot import Bot
from ._errors import Error, FatalError, OutcomeUnknown, Refused, Timeout
from ._files import Attachment, File
from ._messages import Conversation, Membership, Message, MessageRef, Person, Reaction

__all__ = [
    "Attachment",
    "Bot",
    "Conversation",
    "Error",
    "FatalError",
    "File",
    "Membership",
    "Message",
    "MessageRef",
    "OutcomeUnknown",
    "Person",
    "Reaction",
    "Refused",
    "Timeout",
]
