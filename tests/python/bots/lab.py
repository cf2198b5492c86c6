"""The fixture of the tests in this folder, which tests/tests/clients/python_bots.rs runs against a real cluster.

$BOT_LAB is JSON with the cluster's `pin`, and `pids`, which maps each node's address to its process id. The account
ann is an administrator. People use plain JSON connections, and so share no code with the package under test.
"""

import hashlib
import itertools
import json
import logging
import os
import secrets
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

import samira

ROOT = Path(__file__).resolve().parents[3]
EXAMPLES = ROOT / "client-fltk/python/examples"
WAIT_S = 60
OUT = 2
MEMBER = 3
MODERATOR = 4

_CLUSTER = json.loads(os.environ.get("BOT_LAB", "{}"))
_PIDS = _CLUSTER.get("pids", {})
_serial = itertools.count(1)
# Addresses of the nodes that are killed or frozen.
_down = set()


def sha256(text):
    return hashlib.sha256(text.encode()).hexdigest()


def wait_for(condition):
    """Returns the first true value of `condition`."""
    deadline = time.monotonic() + WAIT_S
    while not (value := condition()):
        assert time.monotonic() < deadline, "a condition has not come true"
        time.sleep(0.05)
    return value


def link_to(address):
    return f"samira://{address}#{_CLUSTER['pin']}"


class Rejected(Exception):
    pass


class Person:
    """A person's client. It fails over, and repeats a write under the same number."""

    def __init__(self, username, *, is_new=True):
        self.username = username
        self.events = []
        self._login = {"username": username, "password": sha256(f"the password of {username}")}
        self._is_new = is_new
        self._seq = 0
        self._stream = None
        self.id = self.ask("account")["user"]

    def ask(self, name, /, **body):
        def attempt():
            try:
                if self._stream is None or self._address in _down:
                    self._connect()
                return [self._exchange(name, body)]
            except OSError:
                self.close()
                return None

        return wait_for(attempt)[0]

    def write(self, name, /, **body):
        self._seq += 1
        return self.ask(name, **body, seq=self._seq)

    def say(self, conversation, text, **more):
        return self.write("send", conversation=conversation, text=text, **more)["number"]

    def react(self, conversation, number, emoji, on=True):
        self.write("react", conversation=conversation, number=number, emoji=emoji, on=on)

    def create_room(self, name, *users):
        return self.write("create", room={"name": name, "history": True}, users=users)["conversation"]

    def set_role(self, room, role, *users):
        self.write("set_role", conversation=room, role=role, users=users)

    def set_alarms(self, room, mode):
        self.write("set_alarms", conversation=room, mode=mode)

    def alarm(self, room):
        """The item `alarm` of a room, or an empty one."""
        return self.ask("conversations", conversation=room)["conversations"][0]["room"].get("alarm", {})

    def open(self, username):
        return self.ask("open", username=username)["conversation"]

    def history(self, conversation):
        """The messages without the notices, oldest first."""
        messages = self.ask("history", conversation=conversation).get("messages", [])
        return [message for message in reversed(messages) if "sender" in message]

    def texts(self, conversation):
        return [message["text"] for message in self.history(conversation)]

    def message(self, conversation, number):
        return next((message for message in self.history(conversation) if message["number"] == number), None)

    def answers(self, conversation, number):
        return [message for message in self.history(conversation) if message.get("reply_to") == number]

    def has_seen_typing(self, user):
        self.ask("ping")
        return any(event.get("typing", {}).get("user") == user for event in self.events)

    def leader(self):
        """The address of the leader, once there is one."""

        def find():
            self.close()
            self.ask("ping")
            leaders = [node["address"] for node in self._welcome["nodes"] if node.get("leader")]
            return next((address for address in leaders if address not in _down), None)

        return wait_for(find)

    def close(self):
        if self._stream:
            self._stream.close()
        self._stream = None

    def _connect(self):
        self.close()
        self._address = next(address for address in _PIDS if address not in _down)
        host, port = self._address.rsplit(":", 1)
        with socket.create_connection((host, int(port)), WAIT_S) as plain:
            self._stream = plain.makefile("rw", encoding="utf-8")
        self._welcome = self._exchange("hello", {"samira": 2, "rooms": True})
        self._login["device"] = self._exchange("signup" if self._is_new else "login", self._login)["device"]
        self._is_new = False

    def _exchange(self, name, body):
        print(json.dumps({"id": 1, name: body}), file=self._stream, flush=True)
        for line in self._stream:
            frame = json.loads(line)
            if frame.pop("re", None) is None:
                self.events.append(frame)
                continue
            [(kind, reply)] = frame.items()
            if kind == "error" and reply["code"] >= 200:
                raise Rejected(reply)
            if kind == "error" or reply.get("stale"):
                break
            return reply
        raise ConnectionError


class Program:
    """A Python process with a bot."""

    def __init__(self, test, *arguments):
        self._log = test.directory / f"{next(_serial)}.log"
        with self._log.open("w") as log:
            self.process = subprocess.Popen(
                [sys.executable, "-B", *map(str, arguments)],
                cwd=test.directory,
                env={**os.environ, **test.environment()},
                stdin=subprocess.PIPE,
                stderr=log,
                text=True,
            )
        test.addCleanup(self.kill)

    def logged(self):
        return self._log.read_text()

    def ready(self):
        wait_for(lambda: "INFO ready" in self.logged() or self.process.poll() is not None)
        assert "INFO ready" in self.logged(), self.logged()
        return self

    def type(self, *lines):
        print(*lines, sep="\n", file=self.process.stdin, flush=True)

    def finish(self):
        self.process.stdin.close()
        assert self.process.wait(WAIT_S) == 0, self.logged()

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()
        print(self.logged())


class _Recorder(logging.Handler):
    def __init__(self):
        super().__init__()
        self.lines = []

    def emit(self, record):
        self.lines.append(record.getMessage())
        print(self.format(record))


class LabTest(unittest.TestCase):
    """Each test has a new bot account, a new person bob, and a room "lab" with both and ann."""

    # A fixed user name for the bot, for programs that have it in their text.
    bot_name = None

    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)
        self.ann = Person("ann", is_new=False)
        self.addCleanup(self.ann.close)
        self.bob = self.new_person()
        self.bot_name = self.bot_name or f"bot{next(_serial)}"
        self.token = secrets.token_hex()
        self.ann.write("bot", username=self.bot_name, digest=sha256(sha256(self.token)))
        people = self.ann.ask("users", pattern=self.bot_name)["people"]
        [self.bot_id] = [person["user"] for person in people if person["username"] == self.bot_name]
        self.lab = self.ann.create_room("lab", self.bot_id, self.bob.id)
        self.address = self.ann.leader()

        recorder = _Recorder()
        self.logged = recorder.lines
        logging.root.addHandler(recorder)
        logging.root.setLevel(logging.INFO)
        self.addCleanup(logging.root.removeHandler, recorder)

    def new_person(self):
        person = Person(f"person{next(_serial)}")
        self.addCleanup(person.close)
        return person

    def environment(self):
        return {"SAMIRA_CONNECT": link_to(self.address), "SAMIRA_PASSWORD": self.token}

    def bot(self, **options):
        """A bot in this process. All bots of a test have the same state file."""
        state = self.directory / "bot.state"
        bot = samira.Bot(self.bot_name, link=link_to(self.address), token=self.token, state=state, **options)
        self.addCleanup(bot.close)
        return bot

    def start(self, bot, **options):
        """Runs the bot on a thread, and returns that once the bot is ready."""
        before = self.count_logged("ready")
        thread = threading.Thread(target=bot.run, kwargs=options, daemon=True)
        thread.start()
        wait_for(lambda: self.count_logged("ready") > before)
        return thread

    def count_logged(self, beginning):
        return sum(line.startswith(beginning) for line in self.logged)

    def answer(self, conversation, number):
        return wait_for(lambda: self.ann.answers(conversation, number))[0]

    def follower(self):
        leader = self.ann.leader()
        return next(address for address in _PIDS if address != leader and address not in _down)

    def kill_leader(self):
        leader = self.ann.leader()
        _down.add(leader)
        os.kill(_PIDS[leader], signal.SIGKILL)

    def freeze(self, *addresses):
        """Stops nodes without closing their connections, as a power cut does. Without an argument, it stops all."""
        self.addCleanup(self.thaw)
        self._frozen = addresses or list(_PIDS)
        for address in self._frozen:
            _down.add(address)
            os.kill(_PIDS[address], signal.SIGSTOP)

    def thaw(self):
        for address in self._frozen:
            _down.discard(address)
            os.kill(_PIDS[address], signal.SIGCONT)


def main():
    unittest.main(buffer=True, verbosity=2)
