"""The methods and events of the package, on one node."""

import io
import json
import queue
import random
import signal
import sqlite3
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from unittest import mock

from lab import MEMBER, OUT, WAIT_S, LabTest, Program, main, wait_for
from PIL import Image

import samira
from samira._connection import Connection
from samira._transfers import Download


class RoomNames(LabTest):
    def test_a_namesake_neither_silences_nor_hears_a_script(self):
        with self.bot() as bot:
            bot.send("#lab", "first")
        namesake = self.bob.create_room("Lab", self.bot_id)
        with self.bot() as bot:
            bot.send("#lab", "second")
            bot.send("#Lab", "third")
        self.assertEqual(self.ann.texts(self.lab), ["first", "second", "third"])
        self.assertEqual(self.bob.texts(namesake), [])

    def test_a_running_bot_knows_its_rooms_before_its_first_alarm(self):
        bot = self.bot()
        self.start(bot)
        cellar = self.ann.create_room("cellar", self.bot_id)
        wait_for(lambda: "cellar" in bot._store.state.rooms_seen)
        self.bob.create_room("lab", self.bot_id)
        self.bob.create_room("CELLAR", self.bot_id)
        self.assertEqual([bot.send(name, "fire").conversation for name in ["#lab", "#cellar"]], [self.lab, cellar])
        self.assertTrue(self.count_logged("#lab still means"))

    def test_a_namesake_does_not_take_over_when_the_bot_is_removed(self):
        bot = self.bot()
        bot.send("#lab", "first")
        namesake = self.bob.create_room("lab", self.bot_id)
        self.ann.set_role(self.lab, OUT, self.bot_id)
        with self.assertRaisesRegex(samira.Refused, "forget_room"):
            bot.send("#lab", "secret")
        bot.forget_room("#lab")
        bot.send("#lab", "moved")
        self.assertEqual(self.bob.texts(namesake), ["moved"])

    def test_a_name_that_is_ambiguous_from_the_start_is_refused(self):
        namesake = self.bob.create_room("Lab", self.bot_id)
        with self.assertRaisesRegex(samira.Refused, f"{self.lab}, {namesake}"):
            self.bot().send("#Lab", "secret")


class Messages(LabTest):
    def test_a_sent_message_can_be_edited_pinned_and_deleted(self):
        bot = self.bot()
        sent = bot.send("#lab", "draft", files=[samira.File("a.txt", b"hello")], mentions=[self.bob.id])
        self.assertEqual(self.ann.message(self.lab, sent.number)["mentions"], [self.bob.id])
        sent.edit("final", mentions=[self.ann.id])
        sent.pin()
        stored = self.ann.message(self.lab, sent.number)
        self.assertEqual(stored["text"], "[file: a.txt, 5 B]\nfinal")
        self.assertEqual((stored["id"], stored["pinned"], stored["mentions"]), (sent.id, True, [self.ann.id]))
        sent.unpin()
        fetched = sent.fetch()
        self.assertEqual((fetched.text, fetched.pinned, fetched.is_mine), ("final", False, True))
        sent.delete()
        self.assertEqual((sent.fetch(), self.ann.history(self.lab)), (None, []))
        with self.assertRaises(samira.Refused):
            sent.edit("too late")

    def test_a_text_mentions_people_as_in_any_client(self):
        bot = self.bot()
        sent = bot.send("#lab", "@Ann and `@bob`, ask @nobody")
        self.assertEqual(self.ann.message(self.lab, sent.number)["mentions"], [self.ann.id])
        self.assertTrue(self.count_logged("1 @word(s) of a message"))
        sent.edit("@here")
        self.assertEqual(self.ann.message(self.lab, sent.number)["mentions"], [0])
        quiet = bot.send("#lab", "bob wrote: @all", mentions=[])
        self.assertNotIn("mentions", self.ann.message(self.lab, quiet.number))

    def test_a_fullwidth_at_sign_is_like_the_ordinary_one(self):
        bot = self.bot()
        sent = bot.send("#lab", "＠ann look")
        self.assertEqual(self.ann.message(self.lab, sent.number).get("mentions"), [self.ann.id])
        self.assertEqual(bot.send("＠ann", "hello").conversation, self.ann.open(self.bot_name))

    def test_an_edit_cannot_hide_a_line_from_the_bot(self):
        bot = self.bot()
        sent = bot.send("#lab", "!open", files=[samira.File("a (1).txt", b"x" * 1500)])
        self.assertEqual(sent.fetch().text, "!open")
        text = "[file: a (1).txt, 1.5 kB] Never write this:\n!open"
        bot.request("edit", conversation=self.lab, number=sent.number, text=text)
        self.assertEqual(sent.fetch().text, text)

    def test_many_downloads_stay_within_the_limit_of_the_server(self):
        bot = self.bot()
        [file] = bot.send("#lab", files=[samira.File("a", b"abc")]).fetch().files
        active = []
        counts = []
        attempt = Download.attempt

        def slow_attempt(download, connection):
            active.append(download)
            counts.append(len(active))
            time.sleep(0.5)
            active.remove(download)
            return attempt(download, connection)

        with mock.patch.object(Download, "attempt", slow_attempt), ThreadPoolExecutor(32) as pool:
            self.assertEqual(list(pool.map(lambda _: file.read(), range(32))), [b"abc"] * 32)
        self.assertLessEqual(max(counts), 16)

    def test_a_message_says_what_its_bubble_says(self):
        bot = self.bot()
        received = queue.Queue()
        bot.on_message()(received.put)
        self.start(bot)

        number = self.bob.say(self.lab, "I resign", mentions=[0])
        original = received.get(timeout=WAIT_S)
        self.assertEqual((original.room_name, original.is_direct), ("lab", False))
        self.assertEqual((original.mentions_me, original.mentions_everyone), (False, True))
        self.assertEqual((original.forwarded, original.edited, original.quoted()), (False, False, None))

        self.ann.write("forward", user=self.bot_id, source=self.lab, number=number)
        copy = received.get(timeout=WAIT_S)
        self.assertEqual((copy.text, copy.sender.username, copy.forwarded), ("I resign", "ann", True))
        self.assertEqual((copy.room_name, copy.is_direct), (None, True))

        self.bob.write("edit", conversation=self.lab, number=number, text="I stay")
        self.ann.write("pin_message", conversation=self.lab, number=number, pinned=True)
        self.ann.react(self.lab, number, "👍")
        self.ann.say(self.lab, "good", reply_to=number, mentions=[self.bot_id])
        reply = received.get(timeout=WAIT_S)
        self.assertTrue(reply.mentions_me)
        quoted = reply.quoted()
        self.assertEqual((quoted.text, quoted.edited, quoted.pinned), ("I stay", True, True))
        self.assertEqual((quoted.reactions, quoted.reply_count), ({"👍": 1}, 1))

        self.bob.ask("delete_account", password=self.bob._login["password"], confirm=True)
        self.assertTrue(reply.quoted().sender.is_deleted)

    def test_history_and_search_cross_pages_and_skip_notices(self):
        bot = self.bot()
        direct = self.ann.open(self.bot_name)
        # More than the view limit of a direct conversation.
        texts = [f"sample {index}" for index in range(9)]
        for text in texts:
            self.ann.say(direct, text)
        self.assertEqual([message.text for message in bot.history("ann")], texts)
        self.assertEqual([message.text for message in bot.history("ann", limit=2, before=4)], texts[1:3])
        self.ann.say(self.lab, "sample in the lab")
        self.ann.set_role(self.lab, OUT, self.bob.id)
        self.assertEqual([message.text for message in bot.history("#lab", limit=1)], ["sample in the lab"])
        hits = bot.search("SAMPLE", limit=2)
        self.assertEqual([(hit.room_name, hit.text) for hit in hits], [("lab", "sample in the lab"), (None, texts[8])])
        self.assertEqual([hit.text for hit in bot.search("sample", limit=1, before=hits[1].id)], [texts[7]])
        self.assertEqual(len(bot.search("sample", within="#lab")), 1)
        self.assertEqual([(item.name, item.is_direct) for item in bot.conversations()], [("lab", False), ("ann", True)])
        self.assertEqual([person.id for person in bot.members("#lab")], [self.ann.id, bot.me().id])

    def test_typing_is_shown(self):
        self.bob.ask("sync")
        self.bob.ask("watch", conversation=self.lab)
        with self.bot().typing("#lab"):
            wait_for(lambda: self.bob.has_seen_typing(self.bot_id))

    def test_any_request_can_be_made(self):
        bot = self.bot()
        room = bot.request("create", room={"name": "made by a bot"}, users=[self.ann.id])["conversation"]
        self.assertEqual(bot.request("members", conversation=room)["total"], 2)
        for name, body, code in [("nonsense", {}, 201), ("history", {"limit": "x"}, 200), ("hide", {"on": 7}, 200)]:
            with self.assertRaises(samira.Refused) as refused:
                bot.request(name, **body)
            self.assertEqual(refused.exception.code, code)
        for name, body in [("logout", {}), ("sync", {}), ("clear", {"seq": 1})]:
            self.assertRaises(ValueError, bot.request, name, **body)
        bot.send(room, "still numbered right")
        self.assertEqual(self.ann.texts(room), ["still numbered right"])

    def test_pictures_get_an_upright_preview(self):
        bot = self.bot()
        noise = Image.frombytes("RGB", (800, 700), random.randbytes(3 * 800 * 700))
        exif = Image.Exif()
        exif[0x0112] = 6
        cases = [
            (noise, "JPEG", {"exif": exif}, (700, 800), (560, 640)),
            (Image.new("RGBA", (1280, 200)), "PNG", {}, (1280, 200), (640, 100)),
            (Image.new("I;16", (8, 4), 0x8000), "PNG", {}, (8, 4), (8, 4)),
            (Image.new("P", (8, 4)), "GIF", {}, (8, 4), (8, 4)),
            (Image.new("L", (8, 4)), "WEBP", {}, (8, 4), (8, 4)),
        ]
        corners = []
        for picture, kind, options, size, preview_size in cases:
            data = io.BytesIO()
            picture.save(data, kind, **options)
            sent = bot.send("#lab", files=[samira.File("picture", data.getvalue())])
            [file] = self.ann.message(self.lab, sent.number)["files"]
            self.assertEqual((file["media_type"], file["width"], file["height"]), (f"image/{kind.lower()}", *size))
            self.assertLessEqual(file["preview"]["size"], 128 << 10)
            preview = Image.open(io.BytesIO(bot._read(file["preview"]["file"])))
            self.assertEqual((preview.format, preview.size, dict(preview.getexif())), ("JPEG", preview_size, {}))
            corners.append(preview.getpixel((0, 0)))
        self.assertEqual(corners[1:3], [(255, 255, 255), (128, 128, 128)])

    def test_a_picture_without_a_preview_is_sent_with_a_warning(self):
        bot = self.bot()
        damaged = samira.File("plot.png", b"\x89PNG\r\n\x1a\nrest")
        bot.send("#lab", files=[damaged])
        with mock.patch.dict(sys.modules, {"PIL": None}):
            bot.send("#lab", files=[damaged])
        self.assertEqual(["preview" in message["files"][0] for message in self.ann.history(self.lab)], [False, False])
        self.assertEqual(self.count_logged("sending a picture without a preview"), 2)
        self.assertIn("pip install pillow", self.logged[-1])


class Events(LabTest):
    def watch(self):
        """Starts a bot that puts a summary of each event into `self.seen`."""
        bot = self.bot()
        self.seen = queue.Queue()
        bot.on_message("!end")(lambda _: (self.seen.put("end"), bot.close()))
        bot.on_reaction()(lambda it: self.seen.put((it.message.text, it.person.id, it.emoji, it.on)))
        bot.on_membership()(lambda it: self.seen.put((it.room_name, it.person.id, it.joined, it.is_me)))
        self.thread = self.start(bot)
        return bot

    def expect(self, *events):
        self.assertCountEqual([self.seen.get(timeout=WAIT_S) for _ in events], events)

    def expect_nothing_else(self):
        self.ann.say(self.lab, "!end")
        self.expect("end")
        self.thread.join()
        self.assertTrue(self.seen.empty())

    def test_reactions_are_reported_once_also_after_downtime(self):
        old = self.ann.say(self.lab, "old")
        self.ann.react(self.lab, old, "👍")
        chat = self.bob.open(self.bot_name)
        self.bob.react(chat, self.bob.say(chat, "old and direct"), "👍")
        bot = self.watch()
        self.bob.react(chat, 1, "👀")
        self.expect(("old and direct", self.bob.id, "👀", True))
        self.bob.react(self.lab, old, "👍")
        self.expect(("old", self.bob.id, "👍", True))
        direct = bot.send("ann", "direct")
        direct.react("🎉")
        direct.edit("edited")
        self.ann.react(direct.conversation, direct.number, "🎉")
        self.expect(("edited", self.ann.id, "🎉", True))
        self.expect_nothing_else()

        self.ann.react(direct.conversation, direct.number, "🎉", on=False)
        self.ann.react(self.lab, old, "👍", on=False)
        self.ann.react(self.lab, old, "👀")
        self.ann.set_role(self.lab, OUT, self.bob.id)
        self.watch()
        self.expect(
            ("edited", self.ann.id, "🎉", False),
            ("old", self.ann.id, "👍", False),
            ("old", self.ann.id, "👀", True),
            ("lab", self.bob.id, False, False),
        )
        self.expect_nothing_else()

    def test_each_new_member_is_reported_and_so_is_the_bot_itself(self):
        self.watch()
        people = [self.new_person().id for _ in range(3)]
        self.ann.set_role(self.lab, MEMBER, *people)
        self.expect(*[("lab", person, True, False) for person in people])

        cellar = self.ann.create_room("cellar", self.bob.id)
        earlier = self.ann.say(cellar, "earlier")
        self.ann.react(cellar, earlier, "👍")
        self.expect_nothing_else()
        self.watch()
        self.ann.set_role(cellar, MEMBER, self.bot_id)
        self.expect(("cellar", self.bot_id, True, True))
        self.bob.react(cellar, earlier, "👍")
        self.expect(("earlier", self.bob.id, "👍", True))
        self.ann.set_role(cellar, OUT, self.bot_id)
        self.expect((None, self.bot_id, False, True))
        self.expect_nothing_else()

    @mock.patch("samira._feed._SYNC_INTERVAL_S", 0.2)
    def test_a_large_room_reports_members_although_it_has_no_notices(self):
        for index in range(52):
            self.ann.write("bot", username=f"crowd{index}")
        crowd = [person["user"] for person in self.ann.ask("users", pattern="crowd", limit=100)["people"]]
        self.ann.set_role(self.lab, MEMBER, *crowd[1:])
        self.watch()
        self.ann.set_role(self.lab, MEMBER, crowd[0])
        self.expect(("lab", crowd[0], True, False))
        self.expect_nothing_else()

    @mock.patch("samira._feed._SYNC_INTERVAL_S", 3)
    @mock.patch("samira._watchers._FULL_COMPARISON_INTERVAL_S", 0, create=True)
    def test_a_large_room_reports_members_although_their_number_stays(self):
        for index in range(53):
            self.ann.write("bot", username=f"throng{index}")
        crowd = sorted(person["user"] for person in self.ann.ask("users", pattern="throng", limit=100)["people"])
        self.ann.set_role(self.lab, MEMBER, *crowd[1:])
        self.watch()
        self.ann.set_role(self.lab, MEMBER, crowd[0])
        self.ann.set_role(self.lab, OUT, crowd[1])
        self.expect(("lab", crowd[0], True, False), ("lab", crowd[1], False, False))


class RoundTrips(LabTest):
    def setUp(self):
        super().setUp()
        self.requests = []
        enqueue = Connection._enqueue

        def record(connection, frame):
            self.requests += frame.keys() - {"id", "ping"}
            return enqueue(connection, frame)

        self.patch(Connection, "_enqueue", record)
        self.patch(samira._feed, "_SYNC_INTERVAL_S", 3600)

    def patch(self, *arguments):
        patcher = mock.patch.object(*arguments)
        patcher.start()
        self.addCleanup(patcher.stop)

    def start_greeter(self):
        bot = self.bot()
        bot.on_message("!hi")(lambda it: it.reply(f"{it.sender.display_name} in {it.room_name}"))
        self.start(bot)
        return bot

    def greeting(self):
        return self.answer(self.lab, self.bob.say(self.lab, "!hi"))["text"]

    def test_a_first_start_asks_for_nothing_twice(self):
        bot = self.bot()
        bot.on_reaction()(print)
        bot.on_membership()(print)
        self.start(bot)
        self.assertEqual(self.requests, ["hello", "login", "sync", "members"])

    def test_the_login_does_not_wait_for_the_welcome(self):
        handle_frame = Connection._handle_frame

        def hold_back(connection, frame):
            wait_for(lambda: "login" in self.requests)
            handle_frame(connection, frame)

        self.patch(Connection, "_handle_frame", hold_back)
        self.assertEqual(self.bot(timeout=10).me().id, self.bot_id)

    def test_a_command_of_a_known_sender_needs_only_its_answer(self):
        self.start_greeter()
        self.greeting()
        self.requests.clear()
        for _ in range(3):
            self.greeting()
        self.assertEqual(self.requests, ["send"] * 3)

    def test_a_handler_sees_new_names(self):
        self.start_greeter()
        self.assertEqual(self.greeting(), f"{self.bob.username} in lab")
        self.bob.write("nickname", nickname="Robert")
        self.assertEqual(self.greeting(), "Robert in lab")
        [summary] = self.ann.ask("conversations", conversation=self.lab)["conversations"]
        self.ann.write("configure", conversation=self.lab, room={**summary["room"], "name": "attic"})
        self.assertEqual(self.greeting(), "Robert in attic")
        self.ann.set_role(self.lab, OUT, self.bob.id)
        self.bob.write("nickname", nickname="Rob")
        self.ann.set_role(self.lab, MEMBER, self.bob.id)
        self.assertEqual(self.greeting(), "Rob in attic")

    def test_commands_are_handled_once_and_in_order_among_syncs_and_disconnections(self):
        bot = self.bot()
        handled = []
        bot.on_message()(lambda message: handled.append(message.number))
        self.start(bot)
        commands = []
        for index in range(150):
            commands.append(self.bob.say(self.lab, "command"))
            if index % 5 == 0:
                self.ann.react(self.lab, commands[-1], "👍")
            if index % 40 == 20:
                bot._backend._dialer._connection.close()
        wait_for(lambda: commands[-1] in handled)
        self.assertEqual(handled, commands)


CRASHING = """
import os, signal, sys, threading
from samira import Bot

bot = Bot(sys.argv[1])
is_first_run = not os.path.exists("crashed")

@bot.on_message("!slow")
def slow(message):
    progress = message.reply("working")
    scratch = message.reply("scratch")
    scratch.edit("about to go")
    scratch.delete()
    if is_first_run:
        progress.edit("1 %")
        progress.edit("2 %")
        threading.Event().wait()
    progress.edit("done")

@bot.on_message("!quick")
def quick(message):
    message.reply("at once")

@bot.on_message("!crash")
def crash(message):
    message.reply("bye")
    if is_first_run:
        open("crashed", "w").close()
        os.kill(os.getpid(), signal.SIGKILL)

bot.run(workers=32)
"""

EXITING = """
import queue, sys, threading
from samira import Bot

bot = Bot(sys.argv[1])
exiting = queue.Queue()

@bot.on_message("!wait")
def wait(message):
    message.reply("waiting")
    exiting.get().join()

@bot.on_message("!exit")
def exit(message):
    exiting.put(threading.current_thread())
    sys.exit(3)

bot.run(workers=32)
"""

TERMINATED = """
import signal, sys
from samira import Bot

bot = Bot(sys.argv[1])
signal.signal(signal.SIGTERM, lambda *_: bot.close())

@bot.on_message("!work")
def work(message):
    signal.raise_signal(signal.SIGTERM)
    message.reply("done")

bot.on_message("!ping")(lambda message: message.reply("pong"))
bot.run()
"""


class Handlers(LabTest):
    def test_closing_on_a_signal_does_not_lose_the_current_command(self):
        program = Program(self, "-c", TERMINATED, self.bot_name).ready()
        self.ann.say(self.lab, "!work")
        program.finish()
        Program(self, "-c", TERMINATED, self.bot_name).ready()
        self.answer(self.lab, self.ann.say(self.lab, "!ping"))
        self.assertEqual(self.ann.texts(self.lab), ["!work", "done", "!ping", "pong"])

    def test_a_slow_handler_holds_up_only_its_conversation_and_survives_a_crash(self):
        direct = self.ann.open(self.bot_name)
        program = Program(self, "-c", CRASHING, self.bot_name).ready()
        self.ann.say(self.lab, "!slow")
        wait_for(lambda: "2 %" in self.ann.texts(self.lab))
        waiting = self.ann.say(self.lab, "!quick")
        self.answer(direct, self.ann.say(direct, "!quick"))
        self.assertEqual(self.ann.answers(self.lab, waiting), [])
        self.ann.say(direct, "!crash")
        self.assertEqual(program.process.wait(WAIT_S), -signal.SIGKILL)

        Program(self, "-c", CRASHING, self.bot_name).ready()
        self.answer(self.lab, waiting)
        self.answer(direct, self.ann.say(direct, "!quick"))
        self.assertEqual(self.ann.texts(self.lab), ["!slow", "done", "!quick", "at once"])
        self.assertEqual(self.ann.texts(direct), ["!quick", "at once", "!crash", "bye", "!quick", "at once"])

    def test_an_exit_on_another_thread_ends_the_bot_and_is_repeated(self):
        direct = self.ann.open(self.bot_name)
        program = Program(self, "-c", EXITING, self.bot_name).ready()
        self.answer(self.lab, self.ann.say(self.lab, "!wait"))
        self.ann.say(direct, "!exit")
        self.assertEqual(program.process.wait(WAIT_S), 3)
        self.assertEqual(Program(self, "-c", EXITING, self.bot_name).process.wait(WAIT_S), 3)

    def test_a_waiting_command_is_read_again_at_its_turn(self):
        bot = self.bot()
        release = threading.Event()
        threads = set()

        @bot.on_message("!echo (.*)")
        def echo(message):
            threads.add(threading.current_thread())
            release.wait()
            message.reply(message.match[1])

        runner = self.start(bot)
        direct = self.ann.open(self.bot_name)
        self.ann.say(direct, "!echo first")
        deleted = self.ann.say(self.lab, "!echo deleted")
        edited = self.ann.write("send", conversation=self.lab, text="!echo typo")
        wait_for(lambda: bot._store.state.cursor >= edited["id"])
        self.ann.write("delete", conversation=self.lab, numbers=[deleted])
        self.ann.write("edit", conversation=self.lab, number=edited["number"], text="!echo fixed")
        changed = self.ann.message(self.lab, edited["number"])["changed"]
        wait_for(lambda: bot._store.state.cursor >= changed)
        release.set()
        self.answer(self.lab, edited["number"])
        self.assertEqual(self.ann.texts(self.lab), ["!echo fixed", "fixed"])
        self.assertEqual(threads, {runner})

    def test_a_state_file_of_the_first_release_continues_inside_a_handler(self):
        with self.bot() as bot:
            command = self.ann.write("send", conversation=self.lab, text="!twice")
            bot.send(self.lab, "one")
            state = vars(bot._store.state)
        old = {key: state[key] for key in ["cluster", "addresses", "pins", "user", "device", "seq", "pending"]}
        old.update(cursor=command["id"] - 1, newest_ms=0, history_until_ms=None)
        old.update(outcomes={f"{command['id']} send {self.lab} 1": {}})
        (self.directory / "bot.state").unlink()
        with closing(sqlite3.connect(self.directory / "bot.state", isolation_level=None)) as database:
            database.execute("CREATE TABLE state AS SELECT ? AS json", [json.dumps(old)])

        bot = self.bot()
        bot.on_message("!twice")(lambda message: [message.reply("one"), message.reply("two")])
        self.start(bot)
        self.answer(self.lab, command["number"])
        self.assertEqual(self.ann.texts(self.lab), ["!twice", "one", "two"])


main()
