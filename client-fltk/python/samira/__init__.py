"""Bots for the Samira chat system. The manual is docs/user/bots.md, and the protocol is docs/wire.md."""

from ._alarms import Alarm, AlarmRef, RollCallEntry
from ._bot import Bot
from ._errors import AlarmNotSent, Error, FatalError, OutcomeUnknown, Refused, Timeout
from ._files import Attachment, File
from ._messages import AlarmMode, Answer, Conversation, Membership, Message, MessageRef, Person, Reaction

__all__ = [
    "Alarm",
    "AlarmMode",
    "AlarmNotSent",
    "AlarmRef",
    "Answer",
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
    "RollCallEntry",
    "Timeout",
]
