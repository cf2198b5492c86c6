"""Servers that die without closing their connections, on three nodes."""

import time

from lab import LabTest, main, wait_for

import samira


class Outages(LabTest):
    def test_an_idle_bot_leaves_a_dead_server_after_eight_seconds(self):
        self.address = self.follower()
        bot = self.bot()
        bot.on_message("!ping")(lambda message: message.reply("pong"))
        self.start(bot)
        self.answer(self.lab, self.ann.say(self.lab, "!ping"))
        frozen_at = time.monotonic()
        self.freeze(self.address)
        command = self.ann.say(self.lab, "!ping")
        wait_for(lambda: self.count_logged("lost"))
        self.assertLess(time.monotonic() - frozen_at, 12)
        self.answer(self.lab, command)
        self.assertEqual(self.ann.texts(self.lab), ["!ping", "pong"] * 2)

    def test_a_waiting_send_moves_as_soon_as_another_server_answers(self):
        self.address = self.follower()
        bot = self.bot()
        bot.send("#lab", "before")
        self.freeze(self.address)
        bot.send("#lab", "after", timeout=7)
        self.assertRegex("\n".join(self.logged), "does not answer, but .* does")
        self.assertEqual(self.ann.texts(self.lab), ["before", "after"])

    def test_a_send_that_has_timed_out_is_not_sent_later(self):
        bot = self.bot()
        bot.send("#lab", "before")
        self.freeze()
        started_at = time.monotonic()
        outcomes = []
        for text, files in [("on its way", []), ("behind it", []), ("with a file", [samira.File("a", b"a")])]:
            with self.assertRaises(samira.Timeout) as timeout:
                bot.send("#lab", text, files=files, timeout=0.5)
            outcomes.append(timeout.exception.may_have_arrived)
        self.assertEqual(outcomes, [True, False, False])
        bot.close()
        # The timeout of the bot applies to every call, and covers connecting.
        with self.bot(timeout=0.5) as bot:
            self.assertRaises(TimeoutError, bot.history, "#lab")
        self.assertLess(time.monotonic() - started_at, 4.5)

        self.thaw()
        self.bot().send("#lab", "after")
        self.assertIn(self.ann.texts(self.lab), [["before", "after"], ["before", "on its way", "after"]])


main()
