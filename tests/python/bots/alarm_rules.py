"""Tests that run both on a server and on `FakeBot`, so that the fake cannot be more forgiving."""

import samira
from samira import AlarmMode, Answer


class AlarmRules:
    """`self.lab` is a room with ann, bob and the bot, and `prepare` turns on its alarms and returns the bot."""

    def check_refused(self, code, call, *arguments, **options):
        with self.assertRaises(samira.Refused) as refused:
            call(*arguments, **options)
        self.assertEqual(refused.exception.code, code, refused.exception)

    def test_another_text_joins_and_a_repeat_is_refused(self):
        bot = self.prepare(AlarmMode.FIRST_ANSWER)
        first = bot.raise_alarm(self.lab, "Freezer 1")
        self.check_refused(221, bot.raise_alarm, self.lab, "Freezer 1")
        second = bot.raise_alarm(self.lab, "Freezer 2")
        alerts = [(alert.text, alert.earlier_alerts, alert.is_open) for alert in (first.fetch(), second.fetch())]
        self.assertEqual(alerts, [("Freezer 1", 0, True), ("Freezer 2", 1, True)])
        self.check_refused(221, bot.raise_alarm, self.lab, drill=True)
        self.check_refused(223, first.end)
        self.check_refused(223, second.end)

        first.answer()
        self.assertIsNone(first.fetch())
        self.assertEqual((second.fetch().is_open, second.fetch().earlier_alerts), (True, 0))
        self.check_refused(223, first.answer)
        second.end()
        self.assertTrue(bot.raise_alarm(self.lab, "Freezer 1").fetch().is_open)

    def test_a_key_names_an_alert_whatever_its_text(self):
        bot = self.prepare(AlarmMode.FIRST_ANSWER)
        bot.raise_alarm(self.lab, "9 °C", key="freezer 1")
        self.check_refused(221, bot.raise_alarm, self.lab, "10 °C", key="freezer 1")
        bot.raise_alarm(self.lab, "9 °C", key="freezer 2")
        self.bob_answers(Answer.ON_IT)
        self.check_refused(221, bot.raise_alarm, self.lab, "11 °C", key="freezer 1")
        self.assertFalse(bot.alarm(self.lab).is_open)

    def test_an_alarm_that_would_reach_nobody_is_refused(self):
        bot = self.prepare(AlarmMode.ROLL_CALL)
        self.check_refused(221, bot.raise_alarm, self.room_with_only_the_bot())

    def test_a_member_manages_only_the_latest_alarm_and_only_if_it_has_raised_it(self):
        bot = self.prepare(AlarmMode.ROLL_CALL)
        drill = bot.raise_alarm(self.lab, drill=True)
        self.check_refused(221, drill.answer, Answer.SAFE, person=drill.roll_call()[0].person)
        self.bob_raises("Fire")
        self.check_refused(223, drill.roll_call)
        joined = bot.raise_alarm(self.lab, "Smoke")
        for call in (joined.roll_call, joined.end, lambda: bot.past_alarms(self.lab)):
            self.check_refused(221, call)

    def test_a_call_for_help_carries_over_and_stays_on_record(self):
        bot = self.prepare(AlarmMode.ROLL_CALL, moderator=True)
        fire = bot.raise_alarm(self.lab, "Fire")
        ann, bob = (entry.person for entry in fire.roll_call())
        fire.answer(Answer.SAFE, person=ann)
        self.bob_answers(Answer.NEEDS_HELP)
        smoke = bot.raise_alarm(self.lab, "Smoke")

        def check(alarm, *expected):
            self.assertEqual(tuple((entry.answer, entry.called_for_help) for entry in alarm.roll_call()), expected)

        check(smoke, (None, False), (Answer.NEEDS_HELP, True))
        self.check_refused(223, fire.answer, Answer.SAFE, person=ann)
        fire.answer(Answer.NEEDS_HELP, person=ann)
        self.check_refused(223, smoke.answer, Answer.SAFE, person=bob)
        smoke.answer(Answer.SAFE, person=bob, helped=True)
        check(smoke, (Answer.NEEDS_HELP, True), (Answer.SAFE, True))
        check(fire, (Answer.SAFE, False), (Answer.NEEDS_HELP, True))

    def test_a_roll_call_keeps_its_people_and_can_be_read_later(self):
        bot = self.prepare(AlarmMode.ROLL_CALL, moderator=True)
        self.assertEqual(bot.past_alarms(self.lab), [])
        drill = bot.raise_alarm(self.lab, "Muster", drill=True)
        people = [entry.person for entry in drill.roll_call()]
        self.bob_leaves()
        self.check_refused(221, drill.answer, Answer.SAFE, person=self.add_latecomer())
        fire = bot.raise_alarm(self.lab, "Fire")

        past = bot.past_alarms(self.lab)
        listed = [(alarm.number, alarm.text, alarm.is_drill, alarm.is_open) for alarm in past]
        self.assertEqual(listed, [(fire.number, "Fire", False, True), (drill.number, "Muster", True, False)])
        self.assertEqual([entry.person for entry in past[1].roll_call()], people)
        self.assertEqual(bot.past_alarms(self.lab, limit=1), past[:1])
        self.assertEqual(bot.past_alarms(self.lab, before=fire.number), past[1:])

    def test_a_moderators_message_rings_unless_it_is_a_repeat_or_a_reply(self):
        bot = self.prepare(AlarmMode.FIRST_ANSWER, moderator=True)
        first = bot.send(self.lab, "Freezer 1")
        bot.send(self.lab, "Freezer 1")
        first.reply("It has 9 °C")
        self.assertEqual(bot.alarm(self.lab).number, first.number)
        # These are more than one reply to `roll_calls` holds.
        numbers = [bot.send(self.lab, f"Sensor {index}").number for index in range(21)]
        self.assertEqual(bot.alarm(self.lab).earlier_alerts, 21)
        self.assertEqual(
            [alarm.number for alarm in bot.past_alarms(self.lab, limit=30)][::-1], [first.number, *numbers]
        )
        self.assertEqual(bot.past_alarms(self.lab, limit=30)[-2].fetch().earlier_alerts, 1)
