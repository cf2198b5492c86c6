"""Raises an alarm when a sensor has been silent for too long, because a dead sensor raises none itself.

    python watchdog.py freezer-sensor '#readings' '#on-call' 600

The sensor posts in the first room, and the alarm goes to the second, which must be an alarm room. The bot must be a
member of both. When the sensor posts again, the bot says so and ends the alarm. If other alerts are open too, a person
has to end it. Run this on another machine than the sensor.
"""

from __future__ import annotations

import logging
import sys
import time

from samira import AlarmRef, Bot, OutcomeUnknown, Person, Refused, Timeout

# The sensor's message must be among this many of the room's newest when the bot looks.
MESSAGES_MAX = 100
CHECK_INTERVAL_S_MAX = 10


def newest_number(bot: Bot, room: int, sensor: int) -> int:
    """The number of the sensor's newest message, or 0."""
    messages = bot.history(room, limit=MESSAGES_MAX)
    return max((message.number for message in messages if message.sender.id == sensor), default=0)


def report_recovery(bot: Bot, alarm: AlarmRef, sensor: Person) -> None:
    try:
        alarm.end()
    except Refused as error:
        # There are other alerts, about which this bot knows nothing.
        logging.warning("leaving the alarm to a person: %s", error)
    try:
        text = f"✅ {sensor.display_name} is reporting again."
        bot.send(alarm.conversation, text, reply_to=alarm.number, mentions=[])
    except Refused as error:
        logging.warning("cannot report the recovery: %s", error)


def watch(bot: Bot, name: str, readings: int, alarms: int, silence_s_max: float) -> None:
    sensor = next((member for member in bot.members(readings) if member.username == name), None)
    if sensor is None:
        sys.exit(f"{name} is not a member of the first room")
    # Only this machine's monotonic clock is used, so that a wrong date cannot cause or hide an alarm.
    heard_at = time.monotonic()
    heard_number = newest_number(bot, readings, sensor.id)
    alarm: AlarmRef | None = None
    logging.info("ready")
    while True:
        time.sleep(min(silence_s_max / 4, CHECK_INTERVAL_S_MAX))
        try:
            number = newest_number(bot, readings, sensor.id)
            if number > heard_number:
                if alarm:
                    report_recovery(bot, alarm, sensor)
                    alarm = None
                heard_at = time.monotonic()
                heard_number = number
            silence_s = time.monotonic() - heard_at
            if alarm is None and silence_s > silence_s_max:
                alarm = bot.raise_alarm(alarms, f"{sensor.display_name} has been silent for {silence_s:.0f} seconds.")
        except (Timeout, OutcomeUnknown) as error:
            # This is the place for a siren or a text message. The sensor could not post either, so it gets more time.
            logging.error("the chat is unreachable: %s", error)
            heard_at = time.monotonic()
        except Refused as error:
            # An alarm that was refused has alerted nobody. The next check causes another attempt.
            logging.error("cannot watch the sensor or raise the alarm: %s", error)


if len(sys.argv) != 5:
    sys.exit("usage: python watchdog.py SENSOR READINGS_ROOM ALARM_ROOM SECONDS")

logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
with Bot("bot", state="watchdog.state", timeout=30) as bot:
    # Check the rooms now: a mistake should fail at the start, and not in an emergency.
    readings_room, alarm_room = (bot.conversation(int(room) if room.isdigit() else room) for room in sys.argv[2:4])
    if alarm_room.alarm_mode is None:
        sys.exit(f"{alarm_room.name} has no alarms: an administrator can turn them on with `chat alarm set`")
    watch(bot, sys.argv[1], readings_room.id, alarm_room.id, float(sys.argv[4]))
