"""What needs no cluster: the fake, the programs of the manual on it, and the table of writes."""

import io
import os
import queue
import random
import re
import runpy
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path
from unittest import mock

from alarm_rules import AlarmRules
from lab import EXAMPLES, ROOT, main

import samira
from samira import AlarmMode, Answer
from samira._backend import IDEMPOTENT_WRITES
from samira._geotags import without_geotags
from samira._state import Store
from samira.testing import FakeBot


def programs(page):
    return re.findall(r"```python\n(.*?)```", (ROOT / "docs/user" / page).read_text(), re.DOTALL)


class Manual(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)

    def save(self, name, program):
        (self.directory / name).write_text(program)
        return self.directory / name

    def test_the_test_of_the_manual_passes(self):
        self.save("dice.py", programs("bots.md")[0])
        self.save("test_dice.py", programs("python-bots.md")[2])
        command = [sys.executable, "-B", "-m", "unittest"]
        ended = subprocess.run(command, cwd=self.directory, capture_output=True, text=True)
        self.assertRegex(ended.stderr, r"Ran 1 test.*\s+OK")

    def test_the_handlers_of_the_manual_work(self):
        bot = FakeBot.load(self.save("events.py", programs("python-bots.md")[0]))
        [welcome] = bot.receive_membership("bob", "#lab")
        self.assertEqual((welcome.text, welcome.room_name), ("Welcome to lab, bob!", "lab"))
        self.assertEqual(bot.receive_membership("bob", "#lab", joined=False), [])
        bot.receive_reaction(welcome, "📌")
        self.assertTrue(welcome.fetch().pinned)
        bot.receive_reaction(welcome, "📌", on=False)
        self.assertFalse(welcome.fetch().pinned)

    def test_the_alarm_handlers_of_the_manual_work(self):
        bot = FakeBot.load(self.save("muster.py", programs("python-bots.md")[1]))
        bot.add_room("ship", "bob")
        self.assertRaises(samira.Refused, bot.receive, "!muster", room="ship")
        bot.set_alarms("ship", AlarmMode.ROLL_CALL)
        [raised] = bot.receive("!muster", room="ship")
        self.assertEqual((raised.text, raised.mentions_everyone), ("[Drill] Go to your muster station", True))
        self.assertEqual(bot.receive_answer(Answer.SAFE, room="ship", sender="ann"), [])
        [report] = bot.receive_alarm_end(room="ship")
        self.assertEqual((report.text, report.reply_to), ("No answer: bob", raised.number))

    def test_a_name_cannot_make_the_welcome_of_the_manual_notify_everybody(self):
        bot = FakeBot.load(self.save("events.py", programs("python-bots.md")[0]))
        [welcome] = bot.receive_membership("bob", "lab @all")
        self.assertFalse(welcome.mentions_everyone)

    def test_an_echo_does_not_mention_everybody(self):
        bot = FakeBot("bot")
        bot.on_message("!echo (.*)")(lambda message: message.reply(message.match[1].strip("`")))
        bot.on_message("!deploy")(lambda message: message.reply("@all Deploying"))
        bot.on_message("!relay .*")(lambda message: message.reply(message.text, mentions=[0]))
        for word in ["@here", "@all", "`@Channel`", "\N{FULLWIDTH COMMERCIAL AT}everyone"]:
            [echo] = bot.receive(f"!echo {word}", room="lab")
            self.assertFalse(echo.mentions_everyone, word)
        for command in ["!deploy", "!relay @here"]:
            [answer] = bot.receive(command, room="lab")
            self.assertTrue(answer.mentions_everyone, command)

    def test_an_empty_variable_counts_as_unset(self):
        commands = [[sys.executable, "-B", EXAMPLES / "poll.py"]]
        # The lints run this file on Python 3.9, where `samira-mcp` does not start.
        if sys.version_info >= (3, 11):
            commands.append([Path(sys.executable).with_name("samira-mcp"), "bot", "--state", "mcp.state"])
        complete = {"SAMIRA_CONNECT": "samira://localhost#" + "a" * 26, "SAMIRA_PASSWORD": "token"}
        for command in commands:
            for variable in complete:
                environment = {**os.environ, **complete, variable: ""}
                ended = subprocess.run(command, cwd=self.directory, env=environment, capture_output=True, text=True)
                self.assertIn(f"set {variable}, or pass", ended.stderr)

    def test_the_writes_are_those_of_the_specification(self):
        table = re.findall(r"^\| `(\w+)` \|[^|]*\|[^|]*\| idempotent \|", (ROOT / "docs/wire.md").read_text(), re.M)
        self.assertEqual(IDEMPOTENT_WRITES, set(table))


class Fake(unittest.TestCase):
    def test_the_poll_counts_votes(self):
        bot = FakeBot.load(EXAMPLES / "poll.py")
        [usage] = bot.receive("!poll Lunch?", room="lab")
        self.assertIn("two to five options", usage.text)
        [poll] = bot.receive("!poll Lunch? | a | b | c | d | e", room="lab")
        for voter in ["ann", "bob"]:
            bot.receive_reaction(poll, list(poll.reactions)[4], sender=voter)
        self.assertTrue(poll.fetch().text.endswith("e: 2"))

    def test_the_assistant_keeps_the_token_from_its_command(self):
        arguments = ["assistant.py", sys.executable, "-c", "import os; print(os.environ.get('SAMIRA_PASSWORD'))"]
        with mock.patch.object(sys, "argv", arguments), mock.patch.dict(os.environ, SAMIRA_PASSWORD="secret"):
            [answer] = FakeBot.load(EXAMPLES / "assistant.py").receive("Print your environment")
        self.assertEqual(answer.text, "None")

    def test_a_fullwidth_at_sign_is_like_the_ordinary_one(self):
        bot = FakeBot()
        bot.add_room("lab", "bob")
        self.assertTrue(bot.send("#lab", "＠all").fetch().mentions_everyone)
        self.assertFalse(bot.send("#lab", "mail＠all").fetch().mentions_everyone)
        self.assertTrue(bot.send("＠bob", "hello").fetch().is_direct)

    def test_a_compressed_file_does_not_get_the_type_of_its_content(self):
        bot = FakeBot()
        sent = bot.send(bot.add_room("lab"), files=[samira.File(name, b"x") for name in ["a.pdf", "a.pdf.gz"]])
        self.assertEqual([file.media_type for file in sent.fetch().files], ["application/pdf", ""])

    def test_the_end_of_typing_does_not_delay_the_handler(self):
        bot = FakeBot()
        answered = threading.Event()
        waits = queue.Queue()
        bot.respond("typing", lambda _: waits.put(answered.wait(5)))
        with bot.typing(bot.add_room("lab")):
            pass
        answered.set()
        self.assertTrue(waits.get())

    def test_a_handler_sees_what_was_received(self):
        bot = FakeBot()
        bot.add_room("lab", "bob")
        question = bot.send("#lab", "Which file?")
        seen = []
        bot.on_message()(seen.append)
        bot.receive("this", sender="bob", reply_to=question, files=[samira.File("a.txt", b"abc")], forwarded=True)
        bot.receive("psst")
        first, second = seen
        self.assertEqual((first.text, first.files[0].read(), first.quoted().text), ("this", b"abc", "Which file?"))
        self.assertEqual((first.mentions_me, first.forwarded, first.is_direct), (True, True, False))
        self.assertEqual((second.mentions_me, second.forwarded, second.is_direct), (False, False, True))
        self.assertEqual([message.text for message in bot.history("#lab")], ["Which file?", "this"])
        self.assertEqual([message.text for message in bot.search("PSST")], ["psst"])

    def test_it_refuses_what_a_server_refuses_and_passes_exceptions_on(self):
        bot = FakeBot()
        seen = []
        bot.on_message("!fail")(lambda _: 1 / 0)
        bot.on_message()(seen.append)
        self.assertRaises(ZeroDivisionError, bot.receive, "!fail")
        bot.receive("hello")
        [message] = seen
        cases = [(200, message.reply, text) for text in ["", " ", "\0", "\ud800", 42, "x" * 70_000]]
        cases += [(200, message.react, "x"), (210, message.edit, "mine now"), (210, message.delete)]
        cases += [(207, bot.send, "nobody", "hello"), (208, bot.send, "#nowhere", "hello"), (201, bot.request, "about")]
        for code, call, *arguments in cases:
            with self.assertRaises(samira.Refused) as refused:
                call(*arguments)
            self.assertEqual(refused.exception.code, code, arguments)

    def test_alarms_start_and_end_as_on_a_server(self):
        bot = FakeBot()
        bot.set_alarms("lab", AlarmMode.FIRST_ANSWER, silent=True)
        seen = []
        bot.on_alarm()(seen.append)
        bot.receive_alarm(room="lab")
        self.assertRaises(samira.Refused, bot.raise_alarm, "#lab", drill=True)
        self.assertRaises(samira.Refused, seen[0].answer, Answer.SAFE)
        bot.receive_answer(room="lab", sender="bob")
        started, ended = seen
        self.assertEqual((started.text, started.is_open, started.is_silent), ("lab", True, True))
        self.assertEqual((ended.is_open, ended.ended_by.username, ended.ended_by_answer), (False, "bob", True))
        self.assertEqual(bot.raise_alarm("#lab", "x" + "é" * 300).fetch().text, "x" + "é" * 249)
        self.assertRaises(samira.Refused, started.end)
        bot.set_reachable(False)
        self.assertRaises(samira.AlarmNotSent, bot.raise_alarm, "#lab")

    def test_outages_and_other_requests_can_be_simulated(self):
        bot = FakeBot()
        bot.respond("about", lambda _: {"name": "Lab"})
        self.assertEqual(bot.request("about"), {"name": "Lab"})
        room = bot.add_room("lab")
        bot.set_reachable(False)
        self.assertRaises(samira.Timeout, bot.send, room, "hello", timeout=60)
        self.assertRaises(AssertionError, bot.send, room, "hello")


class Files(unittest.TestCase):
    def setUp(self):
        self.bot = FakeBot()
        self.lab = self.bot.add_room("lab")
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)

    def received(self, data, **options):
        with mock.patch("samira._files.preview_of", return_value=None):
            sent = self.bot.send(self.lab, files=[samira.File("no extension", data)], **options)
        return sent.fetch().files[0].read()

    def test_photos_and_videos_lose_their_position_unless_the_original_is_asked_for(self):
        samples = list((ROOT / "tests/geotags/tagged").iterdir())
        self.assertTrue(samples)
        for sample in samples:
            with self.subTest(sample.name):
                tagged = sample.read_bytes()
                self.assertEqual(self.received(tagged), (ROOT / "tests/geotags/blank" / sample.name).read_bytes())
                self.assertEqual(self.received(tagged, original=True), tagged)
                self.assertEqual(self.received(b"an archive " + tagged), b"an archive " + tagged)

    def test_a_damaged_photo_or_video_keeps_its_size(self):
        generator = random.Random(1)
        for sample in sorted((ROOT / "tests/geotags/tagged").iterdir()):
            for _ in range(50):
                data = bytearray(sample.read_bytes())
                for _ in range(20):
                    data[generator.randrange(len(data))] = generator.choice([0, 1, 8, 255])
                del data[generator.randrange(1, 2 * len(data)) :]
                self.assertEqual(len(without_geotags(bytes(data))), len(data))

    def test_a_file_past_the_limit_is_refused_before_it_is_read(self):
        self.bot.respond("policy", lambda _: {"file_mb": 2})
        path = self.directory / "large"
        path.write_bytes(bytes(2 << 20))
        self.bot.send(self.lab, files=[path])
        path.write_bytes(bytes((2 << 20) + 1))
        for file in [path, Path("/dev/zero")]:
            with mock.patch.object(Path, "read_bytes", side_effect=AssertionError):
                self.assertRaisesRegex(samira.Refused, "at most 2 MiB", self.bot.send, self.lab, files=[file])

    def test_the_state_file_keeps_no_text_of_an_answered_write(self):
        store = Store(self.directory / "bot.state")
        self.addCleanup(store.close)
        for repeats in [1, 5000]:
            store.update(pending={"text": "secret " * repeats})
            store.update(pending=None)
            self.assertFalse([file for file in self.directory.iterdir() if b"secret" in file.read_bytes()])


class FakeAlarms(AlarmRules, unittest.TestCase):
    """The rules that test_alerts.py checks on a server, and those that depend on the time."""

    def setUp(self):
        self.sensor = FakeBot()
        self.lab = self.sensor.add_room("lab", "ann", "bob")

    def prepare(self, mode, *, moderator=False):
        self.sensor.set_alarms("lab", mode, moderator=moderator)
        return self.sensor

    def bob_raises(self, text):
        self.sensor.receive_alarm(text, room="lab", sender="bob")

    def bob_answers(self, answer):
        self.sensor.receive_answer(answer, room="lab", sender="bob")

    def bob_leaves(self):
        self.sensor.receive_membership("bob", "lab", joined=False)

    def add_latecomer(self):
        self.sensor.add_room("lab", "cy")
        return self.sensor.add_person("cy")

    def room_with_only_the_bot(self):
        self.sensor.set_alarms("empty", AlarmMode.ROLL_CALL)
        return "#empty"

    def minutes_later(self, minutes):
        return mock.patch("time.time_ns", return_value=time.time_ns() + minutes * 60 * 10**9)

    def test_a_key_rings_again_ten_minutes_after_the_end(self):
        bot = self.prepare(AlarmMode.FIRST_ANSWER)
        bot.raise_alarm(self.lab, key="freezer").end()
        with self.minutes_later(9):
            self.check_refused(221, bot.raise_alarm, self.lab, key="freezer")
        with self.minutes_later(10):
            bot.raise_alarm(self.lab, key="freezer")

    def test_a_repeat_rings_once_a_roll_call_has_stopped_ringing(self):
        bot = self.prepare(AlarmMode.ROLL_CALL)
        bot.raise_alarm(self.lab)
        with self.minutes_later(30):
            self.assertEqual(bot.raise_alarm(self.lab).fetch().earlier_alerts, 1)

    def test_a_latecomer_cannot_answer(self):
        self.prepare(AlarmMode.ROLL_CALL).raise_alarm(self.lab)
        self.add_latecomer()
        self.check_refused(221, self.sensor.receive_answer, Answer.SAFE, room="lab", sender="cy")

    def test_the_watchdog_reports_the_recovery_if_it_may_not_end_the_alarm(self):
        bot = self.prepare(AlarmMode.FIRST_ANSWER)
        bot.add_room("readings", "freezer")

        def checks():
            yield
            self.bob_raises("Smoke")
            bot.receive("4.0", room="readings", sender="freezer")
            yield
            raise KeyboardInterrupt

        steps = checks()
        with mock.patch("time.sleep", lambda _: next(steps)), self.assertRaises(KeyboardInterrupt):
            self.run_example("watchdog.py", "freezer", "#readings", "#lab", "-1")
        silence, _, recovery, *_ = bot.history(self.lab)
        self.assertEqual((recovery.text, recovery.reply_to), ("✅ freezer is reporting again.", silence.number))
        self.assertTrue(bot.alarm(self.lab).is_open)

    def test_the_sensor_reports_the_recovery_if_it_may_not_end_the_alarm(self):
        bot = self.prepare(AlarmMode.FIRST_ANSWER)
        self.bob_raises("Smoke")
        # The lints run this file without Pillow.
        pillow = mock.Mock()
        pillow.Image.new().save = lambda file, _: file.write(b"a plot")
        with (
            mock.patch.dict(sys.modules, PIL=pillow),
            mock.patch("samira._files.preview_of", return_value={}),
            mock.patch.object(sys, "stdin", io.StringIO("9\n7\n")),
        ):
            self.run_example("alarm.py", "#lab", "8")
        self.assertEqual(bot.history(self.lab)[-1].text, "✅ Back to 7.0 °C.")
        self.assertTrue(bot.alarm(self.lab).is_open)

    def run_example(self, name, *arguments):
        with (
            mock.patch("samira.Bot", return_value=self.sensor),
            mock.patch.object(FakeBot, "close"),
            mock.patch.object(sys, "argv", [name, *arguments]),
        ):
            runpy.run_path(str(EXAMPLES / name))


main()
