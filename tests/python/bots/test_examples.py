"""The programs in client-fltk/python/examples, run as written across the death of the leader, on three nodes."""

import os
import sys

from lab import EXAMPLES, LabTest, Program, main, wait_for

from samira import AlarmMode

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

    def test_all_continue_after_the_leader_is_killed(self):
        os.mkfifo(self.directory / "gate")
        cellar = self.ann.create_room("cellar", self.bot_id)
        on_call = self.ann.create_room("on-call", self.bot_id)
        readings = self.ann.create_room("readings", self.bot_id, self.bob.id)
        self.ann.set_alarms(cellar, AlarmMode.ROLL_CALL)
        self.ann.set_alarms(on_call, AlarmMode.FIRST_ANSWER)
        direct = self.ann.open("bot")
        alarm = Program(self, EXAMPLES / "alarm.py", "#cellar", 8)
        programs = [
            Program(self, EXAMPLES / "poll.py"),
            Program(self, EXAMPLES / "assistant.py", sys.executable, "-c", MODEL),
            Program(self, EXAMPLES / "watchdog.py", self.bob.username, "#readings", "#on-call", 1),
        ]
        for program in programs:
            program.ready()

        command = self.ann.say(self.lab, "!poll Lunch? | Pizza: large | Salad")
        poll = self.answer(self.lab, command)["number"]
        self.ann.react(self.lab, poll, ONE)
        self.wait_text(self.lab, poll, f"📊 Lunch?\n{ONE} Pizza: large: 1\n{TWO} Salad: 0")

        alarm.type(4, "sensor error", 6, 9.5)
        raised = wait_for(lambda: self.ann.alarm(cellar))["number"]
        self.assertIn("🚨 The temperature is 9.5 °C", self.ann.message(cellar, raised)["text"])
        [plot] = self.answer(cellar, raised)["files"]
        self.assertEqual((plot["width"], "preview" in plot), (640, True))

        # The watchdog takes bob for a sensor. Other people's messages do not show that he is alive.
        silence = wait_for(lambda: self.ann.alarm(on_call))["number"]
        self.assertIn(f"{self.bob.username} has been silent", self.ann.message(on_call, silence)["text"])
        self.ann.say(readings, "Is anybody there?")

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
        self.assertEqual(self.ann.answers(cellar, raised)[1]["text"], "✅ Back to 7.0 °C.")
        self.assertIn("is 10.0 °C", self.ann.message(cellar, self.ann.alarm(cellar)["number"])["text"])
        self.assertEqual([len(self.ann.history(each)) for each in (self.lab, direct, cellar)], [2, 2, 7])

        self.assertEqual((self.ann.alarm(on_call)["number"], self.ann.alarm(on_call).get("by")), (silence, None))
        self.bob.say(readings, "4.0")
        wait_for(lambda: self.ann.alarm(on_call).get("by") == self.bot_id)
        for program in [alarm, *programs]:
            self.assertIn(f"lost {self.address}", program.logged())
            self.assertNotIn("Traceback", program.logged())


main()
