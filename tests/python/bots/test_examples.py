"""The programs in client-fltk/python/examples, run as written across the death of the leader, on three nodes."""

import os
import sys

from lab import EXAMPLES, LabTest, Program, main, wait_for

ONE = "1\N{VARIATION SELECTOR-16}\N{COMBINING ENCLOSING KEYCAP}"
TWO = "2\N{VARIATION SELECTOR-16}\N{COMBINING ENCLOSING KEYCAP}"

# Stands in for a language model. It repeats its prompt, and for a hard question waits until the test lets it finish.
MODEL = """
import sys
prompt = sys.stdin.read()
print("You said:", prompt.strip().replace("\\n", " / "), flush=True)
if prompt.endswith("hard\\n"):
    print(open("gate").read())
"""


class Examples(LabTest):
    bot_name = "bot"

    def wait_text(self, conversation, number, text):
        wait_for(lambda: self.ann.message(conversation, number)["text"] == text)

    def test_all_three_continue_after_the_leader_is_killed(self):
        os.mkfifo(self.directory / "gate")
        cellar = self.ann.create_room("cellar", self.bot_id)
        direct = self.ann.open("bot")
        alarm = Program(self, EXAMPLES / "alarm.py", "#cellar", 8)
        programs = [
            Program(self, EXAMPLES / "poll.py"),
            Program(self, EXAMPLES / "assistant.py", sys.executable, "-c", MODEL),
        ]
        for program in programs:
            program.ready()

        command = self.ann.say(self.lab, "!poll Lunch? | Pizza: large | Salad")
        poll = self.answer(self.lab, command)["number"]
        self.ann.react(self.lab, poll, ONE)
        self.wait_text(self.lab, poll, f"📊 Lunch?\n{ONE} Pizza: large: 1\n{TWO} Salad: 0")

        alarm.type(4, "sensor error", 6, 9.5)
        [raised] = wait_for(lambda: [message for message in self.ann.history(cellar) if message.get("pinned")])
        self.assertIn("has reached 9.5 °C", raised["text"])
        self.assertEqual((raised["files"][0]["width"], "preview" in raised["files"][0]), (640, True))

        slow = self.answer(direct, self.ann.say(direct, "hard"))["number"]
        self.wait_text(direct, slow, "You said: ann: hard …")
        wait_for(lambda: self.ann.has_seen_typing(self.bot_id))

        self.kill_leader()
        alarm.type(11, 7.9, 7, 10)
        self.bob.react(self.lab, poll, TWO)
        self.ann.react(self.lab, poll, TWO)
        self.ann.react(self.lab, poll, ONE, on=False)
        self.wait_text(self.lab, poll, f"📊 Lunch?\n{ONE} Pizza: large: 0\n{TWO} Salad: 2")

        # The assistant is still busy with the hard question.
        easy = self.ann.say(cellar, "easy", mentions=[self.bot_id])
        quick = self.answer(cellar, easy)["number"]
        wait_for(lambda: self.ann.message(cellar, quick)["text"].endswith("ann: easy"))
        (self.directory / "gate").write_text("42")
        self.wait_text(direct, slow, "You said: ann: hard\n42")

        alarm.finish()
        ended, again = [message for message in self.ann.history(cellar) if "files" in message]
        self.assertRegex(ended["text"], r"^\[file: temperature.png, .*\]\n✅ Back to 7.0 °C, after a peak of 11.0 °C.$")
        self.assertEqual(("pinned" in ended, "pinned" in again), (False, True))
        self.assertEqual([len(self.ann.history(each)) for each in (self.lab, direct, cellar)], [2, 2, 4])
        for program in [alarm, *programs]:
            self.assertIn(f"lost {self.address}", program.logged())
            self.assertNotIn("Traceback", program.logged())


main()
