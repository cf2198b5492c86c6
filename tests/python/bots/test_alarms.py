"""Alarms, on one node whose rate limit allows each account a burst of 30 writes, and then almost none."""

import queue
import threading
import time
from unittest import mock

from lab import MODERATOR, LabTest, main, wait_for

import samira
from samira import AlarmMode, Answer

WRITE_BURST = 30


class Alarms(LabTest):
    def test_a_roll_call_is_raised_answered_and_ended(self):
        bot = self.bot()
        with self.assertRaisesRegex(samira.Refused, r"can turn them on \(error 221\)"):
            bot.raise_alarm("#lab")
        self.assertEqual((bot.alarm("#lab"), bot.conversation("#lab").alarm_mode), (None, None))
        self.ann.set_alarms(self.lab, AlarmMode.ROLL_CALL)
        self.ann.set_role(self.lab, MODERATOR, self.bot_id)

        drill = bot.raise_alarm("#lab", "Muster", drill=True)
        self.bob.write("answer", conversation=self.lab, number=drill.number, answer=Answer.NEEDS_HELP)
        answers = [(entry.person.id, entry.answer) for entry in drill.roll_call()]
        self.assertEqual(answers, [(self.ann.id, None), (self.bob.id, Answer.NEEDS_HELP)])
        drill.answer(Answer.SAFE, person=self.ann.id)
        self.assertEqual(drill.roll_call()[0].answered_by, self.bot_id)
        drill.end()
        ended = drill.fetch()
        self.assertEqual((ended.text, ended.is_drill, ended.is_mine, ended.is_open), ("Muster", True, True, False))

        bot.raise_alarm("#lab")
        self.assertIsNone(drill.fetch())
        self.assertRaisesRegex(samira.Refused, "error 223", drill.end)

    def test_the_handler_sees_starts_and_ends_but_no_late_start(self):
        seen = queue.Queue()

        def start():
            bot = self.bot()
            bot.on_alarm()(seen.put)
            return bot, self.start(bot)

        def raise_alarm(text):
            return self.bob.write("alarm", conversation=self.lab, text=text)["number"]

        def check_next(text, is_open):
            alarm = seen.get(timeout=30)
            self.assertEqual((alarm.text, alarm.is_open), (text, is_open))
            return alarm

        self.ann.set_alarms(self.lab, AlarmMode.FIRST_ANSWER)
        raise_alarm("before the start")
        bot, thread = start()
        check_next("before the start", True).answer()
        ended = check_next("before the start", False)
        self.assertEqual((ended.sender.id, ended.ended_by.id, ended.ended_by_answer), (self.bob.id, self.bot_id, True))
        raise_alarm("live")
        check_next("live", True)

        bot.close()
        thread.join()
        self.bob.write("end_alarm", conversation=self.lab, number=raise_alarm("missed"))
        start()
        check_next("missed", False)

    def test_an_alarm_overtakes_a_write_that_waits_for_the_rate_limit(self):
        self.ann.set_alarms(self.lab, AlarmMode.FIRST_ANSWER)
        direct = self.ann.open(self.bot_name)
        bot = self.bot()
        with self.assertRaises(samira.Timeout):
            for _ in range(WRITE_BURST + 1):
                bot.send(direct, "burst", timeout=2)

        outcomes = queue.Queue()

        def send():
            try:
                outcomes.put(bot.send(direct, "waiting"))
            except samira.Error as error:
                outcomes.put(error)

        def is_sending():
            return (bot._store.state.pending or {}).get("body", {}).get("text") == "waiting"

        threading.Thread(target=send, daemon=True).start()
        wait_for(is_sending)
        alarm = bot.raise_alarm(self.lab, timeout=20)
        # The message has neither failed nor been forgotten.
        wait_for(is_sending)
        alarm.answer()
        self.assertEqual(self.ann.alarm(self.lab)["by"], self.bot_id)
        bot.close()
        self.assertIsInstance(outcomes.get(timeout=30), samira.FatalError)

    def test_an_alarm_is_given_up_without_a_timeout(self):
        self.ann.set_alarms(self.lab, AlarmMode.ROLL_CALL)
        self.freeze()
        bot = self.bot()
        with (
            mock.patch.multiple("samira._client", ALARM_DELAY_S_MAX=1, _ALARM_WARNING_S=0.1),
            self.assertRaises(samira.AlarmNotSent) as not_sent,
        ):
            bot.raise_alarm(self.lab)
        self.assertFalse(not_sent.exception.may_have_arrived)
        self.assertEqual(self.count_logged("an alarm is not sent yet"), 1)
        self.thaw()
        bot.send(self.lab, "back")
        self.assertEqual(self.ann.texts(self.lab), ["back"])

    def test_an_interrupted_alarm_is_sent_after_a_restart_only_within_two_minutes(self):
        self.ann.set_alarms(self.lab, AlarmMode.ROLL_CALL)
        for text, downtime_s in [("late", 121), ("in time", 100)]:
            with self.bot() as bot:
                bot.me()
                crash = mock.patch("samira._connection.Connection.request", side_effect=KeyboardInterrupt)
                with crash, self.assertRaises(KeyboardInterrupt):
                    bot.raise_alarm(self.lab, text)
            with mock.patch("time.time", return_value=time.time() + downtime_s), self.bot() as bot:
                bot.send(self.lab, "back")
        self.assertEqual(self.ann.texts(self.lab), ["back", "🚨 in time", "back"])


main()
