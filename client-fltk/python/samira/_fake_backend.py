"""A `Backend` in memory, for `samira.testing`. It answers the requests that the methods of `Bot` make.

It refuses what a server would refuse most often: an invalid text or file, an unknown recipient, a missing message, and
a change of somebody else's message. The bot is an ordinary member of every room, except for the rules of alarms.
"""

from __future__ import annotations

import copy
import itertools
import re
import threading
import time
import unicodedata
from dataclasses import dataclass, field
from typing import Callable

from . import _errors as codes
from ._alarms import prefix
from ._backend import AT_SIGNS, Json
from ._deadline import Deadline
from ._errors import FatalError, Refused, Timeout
from ._fake_alarms import FakeAlarms

_TEXT_BYTES_MAX = 65536
_FILES_MAX = 10
_MENTIONS_MAX = 32
_ALERTS_PER_REPLY_MAX = 10
_EVERYBODY = 0
_REACTIONS_PER_USER_MAX = 5
_CONTROL_CHARACTER = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\ud800-\udfff]")
_AT = "".join(AT_SIGNS)
_MENTION = re.compile(rf"(?<![\w/.={_AT}])([{_AT}])(\w+(?:[.-]\w+)*)")
_WORDS_FOR_ALL = ("all", "here", "channel", "everyone")
_KEYCAP = "\N{COMBINING ENCLOSING KEYCAP}"


@dataclass
class Stored:
    """A message. `item` is what a server would send, except for the reactions."""

    item: Json
    reactors: dict[str, list[int]] = field(default_factory=dict)


@dataclass
class Chat:
    """A room, or without a name a direct conversation."""

    id: int
    name: str | None
    members: list[int]
    alarms: FakeAlarms
    messages: dict[int, Stored] = field(default_factory=dict)
    last_number: int = 0


class FakeBackend:
    def __init__(self, username: str) -> None:
        self.is_reachable = True
        self.chats: dict[int, Chat] = {}
        self._lock = threading.RLock()
        self._is_closed = False
        self._ids = itertools.count(1)
        self._people: dict[int, Json] = {}
        self._files: dict[int, bytes] = {}
        self.me = self.person(username)
        self._people[self.me]["bot"] = True
        self.responders: dict[str, Callable[[Json], Json]] = {
            "alarm": lambda body: self.raise_alarm(self.me, body),
            "answer": lambda body: self.answer(self.me, body),
            "conversations": self._conversations,
            "delete": self._delete,
            "edit": self._edit,
            "end_alarm": lambda body: self.end_alarm(self.me, body),
            "history": self._history,
            "members": self._members,
            "mentions": self._mentions,
            "open": self._open,
            "open_alerts": self._open_alerts,
            "people": lambda body: {"people": [self._people[user] for user in body["users"] if user in self._people]},
            "pin_message": self._pin,
            "policy": lambda _: {"file_mb": 1024},
            "react": lambda body: self.react(self.me, body),
            "roll_call": self._roll_call,
            "roll_calls": self._roll_calls,
            "search": self._search,
            "send": self._send_as_bot,
            "typing": lambda _: {},
        }

    def user(self, deadline: Deadline) -> int:
        return self.me

    def request(self, name: str, body: Json, deadline: Deadline) -> Json:
        self.check()
        if not self.is_reachable:
            if deadline.is_never:
                raise AssertionError(f"`{name}` has no timeout, so the bot would wait until the servers are back")
            raise Timeout
        if name not in self.responders:
            raise Refused(codes.UNKNOWN_REQUEST, f"the fake has no reply to `{name}`: add one with bot.respond()")
        with self._lock:
            return copy.deepcopy(self.responders[name](body))

    def write(self, name: str, make_body: Callable[[], Json], key: str | None, deadline: Deadline) -> Json:
        return self.request(name, make_body(), deadline)

    def flush(self, deadline: Deadline) -> None:
        self.check()

    def upload(self, data: bytes, deadline: Deadline) -> Json:
        if not data:
            raise Refused(codes.MALFORMED, "a file must not be empty")
        file = next(self._ids)
        self._files[file] = data
        return {"file": file, "size": len(data)}

    def download(self, file: int, deadline: Deadline) -> bytes:
        return self._files[file]

    def check(self) -> None:
        if self._is_closed:
            raise FatalError("the bot is closed")

    def close(self) -> None:
        self._is_closed = True

    def person(self, username: str) -> int:
        """The id of an account, which is created if necessary."""
        user = self._find_person(username) or next(self._ids)
        self._people.setdefault(user, {"user": user, "username": username})
        return user

    def has_person(self, username: str) -> bool:
        return self._find_person(username) is not None

    def chat(self, name: str | None, members: list[int]) -> Chat:
        """The room with this name, or else the direct conversation of these members. It is created if necessary."""
        for chat in self.chats.values():
            if chat.name == name and (name is not None or set(chat.members) == set(members)):
                return chat
        chat = Chat(next(self._ids), name, list(dict.fromkeys(members)), FakeAlarms(self.me))
        self.chats[chat.id] = chat
        return chat

    def items(self) -> list[Json]:
        """All messages of all conversations."""
        return [self._item(chat, stored) for chat in self.chats.values() for stored in chat.messages.values()]

    def send(self, sender: int, body: Json) -> Json:
        chat = self._joined(body)
        files = body.get("files", [])
        reply_to = body.get("reply_to", 0)
        if len(files) > _FILES_MAX or any(re.search(r"[/\\]|^$", file["name"]) for file in files):
            raise Refused(codes.MALFORMED, "there are too many files, or one has an invalid name")
        if reply_to > chat.last_number:
            raise Refused(codes.NO_SUCH_MESSAGE, "there is no such message")
        lines = [f"[file: {file['name']}, {file['content']['size']} B]" for file in files]
        item = {"conversation": chat.id, "number": chat.last_number + 1, "id": next(self._ids)}
        stored = Stored({**item, "sender": sender, "time_ms": _now_ms()})
        stored.item.update((key, body[key]) for key in ("files", "reply_to", "forwarded") if body.get(key))
        original = chat.messages.get(body.get("reply_to", 0))
        if original and (thread := original.item.get("thread") or original.item.get("reply_to")):
            stored.item["thread"] = thread
        self._set_text(chat, stored, body, lines)
        chat.last_number += 1
        chat.messages[chat.last_number] = stored
        return item

    def react(self, user: int, body: Json) -> Json:
        stored = self._stored(body, body["number"])
        emoji = body["emoji"]
        if not (emoji.endswith(_KEYCAP) or (emoji and unicodedata.category(emoji[0]) in ("So", "Cn"))):
            raise Refused(codes.MALFORMED, "a reaction must be one emoji")
        others = [other for other in stored.reactors.get(emoji, []) if other != user]
        count = sum(user in users for other, users in stored.reactors.items() if other != emoji)
        if body["on"] and count >= _REACTIONS_PER_USER_MAX:
            raise Refused(codes.LIMIT_REACHED, "one person can have 5 reactions on a message")
        stored.reactors[emoji] = [*others, user] if body["on"] else others
        return {}

    def raise_alarm(self, user: int, body: Json) -> Json:
        chat = self._joined(body)
        is_drill = body.get("drill", False)
        key = chat.alarms.check_raise(user, body, chat.members, _now_ms())
        text = prefix(is_drill) + (body.get("text", "").strip() or chat.name or "")
        sent = self.send(user, {"conversation": chat.id, "text": text, "mentions": [_EVERYBODY]})
        chat.alarms.start(chat.messages[sent["number"]].item, chat.members, key, is_drill=is_drill)
        return sent

    def answer(self, user: int, body: Json) -> Json:
        return self._joined(body).alarms.answer(user, body, _now_ms())

    def end_alarm(self, user: int, body: Json) -> Json:
        return self._joined(body).alarms.end(user, body, _now_ms())

    def _send_as_bot(self, body: Json) -> Json:
        chat = self._joined(body)
        if not chat.alarms.check_message(body, chat.members, _now_ms()):
            return self.send(self.me, body)
        mentions = [_EVERYBODY, *body.get("mentions", [])][:_MENTIONS_MAX]
        sent = self.send(self.me, {**body, "mentions": mentions})
        chat.alarms.start(chat.messages[sent["number"]].item, chat.members, body["text"], is_drill=False)
        return sent

    def _open_alerts(self, body: Json) -> Json:
        chat = self._joined(body)
        numbers = chat.alarms.open_numbers()[::-1][:_ALERTS_PER_REPLY_MAX]
        return {"messages": [self._item(chat, chat.messages[number]) for number in numbers if number in chat.messages]}

    def _roll_call(self, body: Json) -> Json:
        alarms = self._joined(body).alarms
        number = body.get("number") or alarms.latest()["number"]
        lines = alarms.roll_call(number)
        return {"number": number, "people": [{"person": self._people[user], **lines[user]} for user in sorted(lines)]}

    def _roll_calls(self, body: Json) -> Json:
        chat = self._joined(body)
        texts = {number: stored.item["text"] for number, stored in chat.messages.items()}
        alarms = chat.alarms.past(body.get("before", 0))
        return {"roll_calls": [{"alarm": alarm, "text": texts.get(alarm["number"], "")} for alarm in alarms]}

    def _set_text(self, chat: Chat, stored: Stored, body: Json, file_lines: list[str]) -> None:
        text = body["text"]
        if not isinstance(text, str):
            raise Refused(codes.MALFORMED, "the text must be a string")
        text = "\n".join(file_lines + ([text] if text else [])).replace("\r\n", "\n")
        if not text.strip() or _CONTROL_CHARACTER.search(text) or len(text.encode()) > _TEXT_BYTES_MAX:
            raise Refused(codes.MALFORMED, "the text is blank, is too long, or has a control character")
        mentions = set(body.get("mentions", []))
        if len(mentions) > _MENTIONS_MAX:
            raise Refused(codes.MALFORMED, "there are too many mentions")
        quoted = chat.messages.get(stored.item.get("reply_to", 0))
        if quoted and quoted.item["sender"] != stored.item["sender"]:
            mentions.add(quoted.item["sender"])
        stored.item.update(text=text, mentions=sorted(mentions))

    def _edit(self, body: Json) -> Json:
        stored = self._own(body, body["number"])
        self._set_text(self._joined(body), stored, body, [])
        stored.item["edited_ms"] = _now_ms()
        return {}

    def _delete(self, body: Json) -> Json:
        chat = self._joined(body)
        messages = chat.messages
        numbers = [self._own(body, number).item["number"] for number in body["numbers"] if number in messages]
        if set(numbers).intersection(chat.alarms.open_numbers()):
            raise Refused(codes.NOT_ALLOWED, "this room has an open alarm, which must be ended first")
        for number in numbers:
            del messages[number]
        return {"count": len(numbers)}

    def _pin(self, body: Json) -> Json:
        self._stored(body, body["number"]).item["pinned"] = body["pinned"]
        return {}

    def _open(self, body: Json) -> Json:
        user = self._find_person(body["username"])
        if user is None:
            raise Refused(codes.NO_SUCH_USER, "nobody has that name: add them with bot.add_person()")
        return self._summary(self.chat(None, [self.me, user]))

    def _conversations(self, body: Json) -> Json:
        chats = [chat for chat in self.chats.values() if body.get("conversation", chat.id) == chat.id]
        return {"conversations": [self._summary(chat) for chat in chats if self.me in chat.members]}

    def _members(self, body: Json) -> Json:
        return {"members": [{"person": self._people[user]} for user in sorted(self._joined(body).members)]}

    def _mentions(self, body: Json) -> Json:
        """Unlike a server, it knows no display names, and does not skip code."""
        chat = self._joined(body)
        users: list[int] = []
        unreached: list[str] = []
        for sign, name in _MENTION.findall(body["text"]):
            user = self._find_person(name)
            if user is not None and user in chat.members:
                users.append(user)
            elif chat.name is not None and name.lower() in _WORDS_FOR_ALL:
                users.append(_EVERYBODY)
            else:
                unreached.append(sign + name)
        return {"mentions": users, "unreached": unreached}

    def _history(self, body: Json) -> Json:
        chat = self._joined(body)
        before = body.get("before") or chat.last_number + 1
        found = [self._item(chat, stored) for number, stored in chat.messages.items() if number < before]
        return {"messages": found[::-1][: body.get("limit") or None]}

    def _search(self, body: Json) -> Json:
        terms = [term.strip('"') for term in re.findall(r'"[^"]+"|\S+', body["pattern"].casefold())]
        found = [
            self._item(chat, stored)
            for chat in self.chats.values()
            if self.me in chat.members and body.get("conversation", 0) in (0, chat.id)
            for stored in chat.messages.values()
            if all(term in stored.item["text"].casefold() for term in terms)
        ]
        found = [item for item in found if not body.get("before") or item["id"] < body["before"]]
        return {"messages": sorted(found, key=lambda item: -item["id"])[: body.get("limit") or None]}

    def _item(self, chat: Chat, stored: Stored) -> Json:
        reactions = [
            {"emoji": emoji, "count": len(users), "own": self.me in users}
            for emoji, users in stored.reactors.items()
            if users
        ]
        above = ((other.item.get("reply_to"), other.item.get("thread")) for other in chat.messages.values())
        replies = sum(stored.item["number"] in numbers for numbers in above)
        return {**stored.item, "reactions": reactions, "replies": replies}

    def _summary(self, chat: Chat) -> Json:
        if chat.name is None:
            return {"conversation": chat.id, "members": [{"person": self._people[user]} for user in chat.members]}
        room = {"name": chat.name, "size": len(chat.members), **chat.alarms.room_keys()}
        return {"conversation": chat.id, "room": room}

    def _find_person(self, username: str) -> int | None:
        folded = username.casefold()
        return next((user for user, person in self._people.items() if person["username"].casefold() == folded), None)

    def _joined(self, body: Json) -> Chat:
        chat = self.chats.get(body["conversation"])
        if chat is None or self.me not in chat.members:
            raise Refused(codes.NO_SUCH_CONVERSATION, "there is no such conversation")
        return chat

    def _stored(self, body: Json, number: int) -> Stored:
        stored = self._joined(body).messages.get(number)
        if stored is None:
            raise Refused(codes.NO_SUCH_MESSAGE, "there is no such message")
        return stored

    def _own(self, body: Json, number: int) -> Stored:
        stored = self._stored(body, number)
        if stored.item["sender"] != self.me:
            raise Refused(codes.NOT_YOURS, "somebody else has sent this message")
        return stored


def _now_ms() -> int:
    return time.time_ns() // 1_000_000
