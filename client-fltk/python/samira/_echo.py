"""Keeps a handler that repeats somebody's words from notifying a whole room in the bot's name."""

from __future__ import annotations

import re

from ._alarms import Alarm
from ._backend import AT_SIGNS
from ._messages import Membership, Message, Reaction

# This is wider than the rule for mentions, because a handler may change what surrounds the word, such as backticks.
_WORD_FOR_EVERYBODY = re.compile(f"[{''.join(AT_SIGNS)}](all|here|channel|everyone)", re.IGNORECASE)


def offers_mention_of_everybody(subject: object) -> bool:
    """Whether the argument of a handler has a text of other people with a word such as `@here`."""
    return any(_WORD_FOR_EVERYBODY.search(text) for text in _texts_of(subject) if text)


def _texts_of(subject: object) -> list[str | None]:
    if isinstance(subject, (Message, Alarm)):
        return [subject.text, subject.sender.display_name, subject.room_name]
    if isinstance(subject, Reaction):
        return [subject.person.display_name, *_texts_of(subject.message)]
    if isinstance(subject, Membership):
        return [subject.person.display_name, subject.room_name]
    return []
