"""End-to-end check of two users on two nodes, with a client written from docs/wire.md alone.

    python3 check.py HOST:PORT HOST:PORT PAGE

Prints what it did. Ends with code 0 if everything was as the page says.
"""

import sys

from samira_client import MEMBER, OUT, OWNER, Client, Closed, Page, Refused

# Of a new account.
VIEW_LIMIT = 6
# More than that, so that a device that comes back has a backlog.
BACKLOG = 9
MESSAGES_EACH = 20
# More than a room carries in a sync.
ROOM_BURST = 25


class Person:
    """Somebody with one device, and what it was told."""

    def __init__(self, page, name):
        self.page, self.name, self.password = page, name, f"{name}'s password"
        self.client, self.user, self.numbers = None, 0, []

    def connect(self, address):
        self.client = Client(self.page, *split(address), state=self.client and self.client.state)
        welcome = self.client.welcome
        assert welcome["samira"] == 2 and len(welcome["nodes"]) == 3, welcome
        return self.client

    def messages(self, count):
        """Waits for that many messages of others, through whatever they come."""
        found = []
        while len(found) < count:
            name, content = self.client.wait_event()
            told = [content] if name == "message" else content.get("messages", []) if name == "update" else []
            found += self.take(told)
        return found

    def take(self, messages):
        """Takes messages in; returns those of others."""
        for message in messages:
            number = message["number"]
            assert number not in self.numbers, f"{self.name} was told message {number} twice"
            self.numbers.append(number)
        return [message for message in messages if message["sender"] != self.user]


def refused(code, ask, *args, **keys):
    try:
        ask(*args, **keys)
    except Refused as error:
        assert error.name == code, f"{error} instead of {code}"
        return error
    raise AssertionError(f"granted instead of {code}")


def split(address):
    host, _, port = address.rpartition(":")
    return host, int(port)


def say(what):
    print(what, flush=True)


def exchange_messages(alice, bob):
    first = alice.client.send("hello, bob", username="bob")
    conversation = first["conversation"]
    assert first["number"] == 1, first
    (message,) = bob.messages(1)
    assert (message["text"], message["conversation"]) == ("hello, bob", conversation), message
    bob.client.request("mark", marks=[{"conversation": conversation, "read": 1}])
    read = []
    while not read:
        name, content = alice.client.wait_event()
        receipts = [content["mark"]] if name == "mark" else content.get("marks", [])
        read = [mark for mark in receipts if mark.get("read")]
    assert read == [{"conversation": conversation, "user": bob.user, "delivered": 1, "read": 1}], read
    say("a first message over two nodes, and its mark back")

    asked = [(one, one.client.ask_send(f"{one.name} {n}", conversation=conversation))
             for n in range(MESSAGES_EACH) for one in (alice, bob)]
    numbers = sorted(one.client.answer(id)[1]["number"] for one, id in asked)
    assert numbers == list(range(2, 2 + 2 * MESSAGES_EACH)), numbers
    for one, other in ((alice, bob), (bob, alice)):
        texts = [message["text"] for message in one.messages(MESSAGES_EACH)]
        assert texts == [f"{other.name} {n}" for n in range(MESSAGES_EACH)], texts
    bob.client.request("mark", marks=[{"conversation": conversation, "read": numbers[-1]}])
    alice.client.request("mark", marks=[{"conversation": conversation, "read": numbers[-1]}])
    say(f"{2 * MESSAGES_EACH} messages in flight at once, each told once and in order")
    return conversation


def come_back(alice, bob, conversation, address):
    seen = max(alice.numbers)
    old_token = alice.client.state["token"]
    last_seq = alice.client.state["seq"] - 1
    alice.client.close()
    for n in range(3):
        bob.client.send(f"while you were away {n}", conversation=conversation)
    alice.connect(address)
    session = alice.client.resume()
    assert session["last_seq"] == last_seq and session["token"] != old_token, session
    told = [message for part in alice.client.sync() for message in part.get("messages", [])]
    missed = [message["text"] for message in alice.take(told) if message["number"] > seen]
    assert missed == [f"while you were away {n}" for n in range(3)], missed
    say("resumed with the token on the other node, and told what was missed from the cursor on")

    seq = alice.client.take_seq()
    sent = [alice.client.request("send", conversation=conversation, text="once", seq=seq) for _ in range(2)]
    assert sent[0] == sent[1], sent
    refused("out_of_order", alice.client.request, "send", conversation=conversation, text="no", seq=seq + 2)
    (message,) = bob.messages(1)
    assert message["text"] == "once" and message["number"] == sent[0]["number"], message
    say("a write sent twice is done once, and one that is too early is not done")

    seq = alice.client.take_seq()
    refused("malformed", alice.client.request, "view_limit", view_limit=0, seq=seq)
    try:
        alice.client.request("clear", seq=seq)
    except Refused as settled:
        assert settled.remedy == "give up", settled
    alice.client.request("view_limit", view_limit=VIEW_LIMIT, seq=alice.client.take_seq())
    say("a write that is refused for good holds up nobody once its number is settled")


def fall_behind(bob, alice, conversation, address):
    state = dict(bob.client.state, behind=[])
    bob.client.close()
    for n in range(BACKLOG):
        alice.client.send(f"backlog {n}", conversation=conversation)
    bob.client.state = state
    bob.connect(address)
    bob.client.resume()
    parts = bob.client.sync()
    told = bob.take([message for part in parts for message in part.get("messages", [])])
    assert bob.client.state["behind"] == [conversation], parts
    while bob.client.state["behind"]:
        reply = bob.client.next(conversation, max(bob.numbers))
        assert len(reply.get("messages", [])) <= VIEW_LIMIT, reply
        told += bob.take(reply.get("messages", []))
    assert [message["text"] for message in told] == [f"backlog {n}" for n in range(BACKLOG)], told
    alice.client.send("live again", conversation=conversation)
    (message,) = bob.messages(1)
    assert message["text"] == "live again", message
    say("a backlog above the view limit is fetched part by part, and then messages are pushed again")


def rooms(page, alice, bob, address_a, address_b):
    def device(person, address, state=None, **hello):
        client = Client(page, *split(address), state=state and dict(state), **hello)
        client.login(person.name, person.password)
        return client

    def synced(client, key):
        return [item for part in client.sync() for item in part.get(key, []) if item["conversation"] == room]

    owner, bot = device(alice, address_a, rooms=True), device(bob, address_b, rooms=True, all=True)
    assert owner.welcome["rooms"] and "rooms" not in alice.client.welcome, owner.welcome
    room = owner.create_room("lab", public=True)
    owner.send("before joining", conversation=room)
    owner.configure(room, topic="samples")
    (listed,) = bot.request("rooms", pattern="LA")["conversations"]
    assert (listed["conversation"], listed["role"], listed["room"]["topic"]) == (room, OUT, "samples"), listed
    bot.set_role(room, MEMBER)
    (summary,) = synced(bot, "conversations")
    assert "unread" not in summary and summary["newest"]["text"] == "before joining", summary
    members = bot.request("members", conversation=room)["members"]
    roles = [(member["person"]["user"], member["role"]) for member in members]
    assert roles == [(alice.user, OWNER), (bob.user, MEMBER)], members
    refused("not_allowed", bot.configure, room, name="a password of mine")
    bot.close()
    say("a public room is found and joined, with nothing unread")

    texts = [f"sample {n}" for n in range(ROOM_BURST)]
    numbers = [owner.answer(id)[1]["number"] for id in [owner.ask_send(text, room) for text in texts]]
    owner.request("delete", conversation=room, numbers=numbers[:1], seq=owner.take_seq())
    reader = device(bob, address_b, bot.state, rooms=True)
    assert synced(reader, "messages") == []
    gap = reader.request("history", conversation=room, after=summary["last_number"])["messages"]
    assert [message["text"] for message in gap] == texts[1:], gap
    assert reader.revisions(room, bot.state["cursor"])[0] == numbers[:1]
    reader.close()
    say("a long gap in a room is filled with history, and its deletion is pulled")

    bot = device(bob, address_b, bot.state, rooms=True, all=True)
    assert [message["text"] for message in synced(bot, "messages")] == texts[1:]
    owner.set_role(room, OUT, [bob.user])
    refused("not_allowed", bot.send, "still here?", room)
    refused("no_such_conversation", bot.request, "history", conversation=room)
    assert synced(alice.client, "conversations") == []
    say("a bot gets every message from its cursor alone, until it is removed")


def tokens(page, address):
    eve = Person(page, "eve")
    eve.connect(address).signup(eve.name, eve.password)
    stolen = eve.client.state["token"]
    for _ in range(2):
        eve.client.close()
        eve.connect(address).resume()
    owner = eve.client
    owner.sync()
    thief = Client(page, *split(address), state=dict(owner.state, token=stolen))
    refused("token_reused", thief.resume)
    try:
        while True:
            owner.wait_event()
    except Closed as closed:
        assert page.error(closed.bye["code"]) == ("revoked", "log in"), closed.bye
    eve.connect(address)
    refused("bad_token", eve.client.resume)
    session = eve.client.login(eve.name, eve.password)
    assert session["device"] != thief.state["device"], session
    say("an old token logs its device out, and the password makes a new one")


def refusals(page, address):
    client = Client(page, *split(address))
    refused("unknown_request", client.request, "sing", loudly=True)
    refused("not_logged_in", client.request, "account")
    refused("out_of_place", client.request, "hello", samira=2)
    refused("bad_credentials", client.login, "alice", "not it")
    refused("name_taken", client.signup, "alice", "a password of mine")
    refused("name_refused", client.signup, " edge", "a password of mine")
    assert client.request("ping", unheard_of=[{"of": 1.5}], neither=None) == {}
    client.close()
    error = refused("version", Client, page, *split(address), version=1)
    assert error.remedy == "give up", error
    say("refusals have the codes of the page, and unknown keys are skipped")


def main(address_a, address_b, page):
    page = Page(page)
    alice, bob = Person(page, "alice"), Person(page, "bob")
    for one, address in ((alice, address_a), (bob, address_b)):
        session = one.connect(address).signup(one.name, one.password, device_name="python")
        one.user = session["user"]
        assert session["view_limit"] == VIEW_LIMIT and len(session["token"]) == 24, session
        parts = one.client.sync()
        assert not any(part.get("messages") for part in parts), parts
    say("signed up, logged in and in sync on two nodes")
    conversation = exchange_messages(alice, bob)
    come_back(alice, bob, conversation, address_b)
    fall_behind(bob, alice, conversation, address_a)
    rooms(page, alice, bob, address_a, address_b)
    refusals(page, address_a)
    tokens(page, address_b)
    alice.client.request("logout")
    bob.client.close()
    say("all as the page says")


if __name__ == "__main__":
    main(*sys.argv[1:])
