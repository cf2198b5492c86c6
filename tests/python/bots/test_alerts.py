"""Alarms with several alerts, and past roll calls, on one node."""

import queue

from alarm_rules import AlarmRules
from lab import MEMBER, MODERATOR, OUT, LabTest, main

from samira import AlarmMode, Answer

OWNER = 5


class Handler(LabTest):
    def test_the_handler_sees_each_alert_that_has_joined_while_the_bot_was_down(self):
        self.ann.set_alarms(self.lab, AlarmMode.FIRST_ANSWER)
        seen = queue.Queue()
        bot, thread = self.start_recording(seen)
        self.bob.write("alarm", conversation=self.lab, text="Smoke")
        self.assertEqual(seen.get(timeout=30).text, "Smoke")
        bot.close()
        thread.join()

        # More than one reply to `open_alerts` holds. Each person may raise three at once.
        people = [self.new_person() for _ in range(4)]
        self.ann.set_role(self.lab, MEMBER, *(person.id for person in people))
        raised = []
        for person in people:
            person.say(self.lab, "@all This is no alert", mentions=[0])
            for _ in range(3):
                text = f"Freezer {len(raised)}"
                number = person.write("alarm", conversation=self.lab, text=text)["number"]
                raised.append((number, text, person.id, len(raised) + 1, True))
        self.start_recording(seen)
        alerts = (seen.get(timeout=30) for _ in raised)
        # The first handler may have been interrupted, and then runs again.
        first = next(alerts)
        alerts = [seen.get(timeout=30) if first.text == "Smoke" else first, *alerts]
        reported = [(one.number, one.text, one.sender.id, one.earlier_alerts, one.is_open) for one in alerts]
        self.assertEqual(reported, raised)

        # A siren must go on for as long as any alert is open.
        alerts[0].answer()
        alerts[-1].answer()
        ended = seen.get(timeout=30)
        self.assertEqual((ended.number, ended.is_open), (alerts[-1].number, False))

    def test_the_handler_sees_the_end_of_an_alert_that_outlasts_a_later_one(self):
        room = self.ann.write("create", room={"name": "ward"}, users=[self.bot_id, self.bob.id])["conversation"]
        self.ann.set_alarms(room, AlarmMode.FIRST_ANSWER)
        seen = queue.Queue()
        self.start_recording(seen)
        first = self.bob.write("alarm", conversation=room, text="Bed 1")["number"]
        # The room hides its history, so the latecomer's answer covers only the second alert.
        latecomer = self.new_person()
        self.ann.set_role(room, MEMBER, latecomer.id)
        second = self.bob.write("alarm", conversation=room, text="Bed 2")["number"]
        self.assertEqual([seen.get(timeout=30).number for _ in range(2)], [first, second])
        latecomer.write("answer", conversation=room, number=second, answer=Answer.ON_IT)
        self.ann.write("answer", conversation=room, number=first, answer=Answer.ON_IT)
        ended = seen.get(timeout=30)
        self.assertEqual((ended.number, ended.is_open), (first, False))

    def start_recording(self, seen):
        bot = self.bot()
        bot.on_alarm()(seen.put)
        return bot, self.start(bot)


class Rules(AlarmRules, LabTest):
    """The rules that test_offline.py checks on the fake."""

    def prepare(self, mode, *, moderator=False):
        self.ann.set_alarms(self.lab, mode)
        if moderator:
            self.ann.set_role(self.lab, MODERATOR, self.bot_id)
        self.sensor = self.bot()
        return self.sensor

    def bob_raises(self, text):
        self.bob.write("alarm", conversation=self.lab, text=text)

    def bob_answers(self, answer):
        self.bob.write("answer", conversation=self.lab, number=self.bob.alarm(self.lab)["number"], answer=answer)

    def bob_leaves(self):
        self.bob.set_role(self.lab, OUT, self.bob.id)

    def add_latecomer(self):
        latecomer = self.new_person()
        self.ann.set_role(self.lab, MEMBER, latecomer.id)
        return latecomer.id

    def room_with_only_the_bot(self):
        room = self.ann.create_room("empty", self.bot_id)
        self.ann.set_alarms(room, AlarmMode.ROLL_CALL)
        self.ann.set_role(room, OWNER, self.bot_id)
        self.ann.set_role(room, OUT, self.ann.id)
        return room


main()
