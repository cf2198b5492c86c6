"""A sensor alarm with a plot. It reads one temperature per line, and needs the extra `pictures`.

    read-sensor | python alarm.py '#lab' 8

Above the limit it raises an alarm in that alarm room, and adds the plot as a reply. When the temperature is back to
normal, it says so and ends the alarm. If other alerts are open too, a person has to end it.
"""

from __future__ import annotations

import io
import logging
import math
import sys
from collections import deque
from collections.abc import Iterator, Sequence

from PIL import Image, ImageDraw  # type: ignore[import-not-found]

from samira import AlarmRef, Bot, File, Refused, Timeout

# The temperature must fall this far below the limit, so that noise does not raise one alarm after another.
HYSTERESIS = 0.5
WIDTH = 640
HEIGHT = 320
MARGIN = 50


def temperatures() -> Iterator[float]:
    for line in sys.stdin:
        try:
            value = float(line)
        except ValueError:
            value = math.nan
        if math.isfinite(value):
            yield value
        else:
            logging.warning("ignoring a reading that is not a number: %r", line)


def plot(readings: Sequence[float], limit: float) -> File:
    lowest = min(*readings, limit)
    highest = max(*readings, limit + HYSTERESIS)

    def y(value: float) -> float:
        return HEIGHT - MARGIN - (value - lowest) / (highest - lowest) * (HEIGHT - 2 * MARGIN)

    picture = Image.new("RGB", (WIDTH, HEIGHT), "white")
    draw = ImageDraw.Draw(picture)
    draw.line([(MARGIN, y(limit)), (WIDTH - MARGIN, y(limit))], fill="red")
    step = (WIDTH - 2 * MARGIN) / max(len(readings) - 1, 1)
    draw.line([(MARGIN + step * index, y(value)) for index, value in enumerate(readings)], fill="blue", width=3)
    for value in {lowest, limit, highest}:
        draw.text((8, y(value) - 6), f"{value:.1f}", fill="black")
    png = io.BytesIO()
    picture.save(png, "PNG")
    return File("temperature.png", png.getvalue())


def end(alarm: AlarmRef) -> None:
    try:
        alarm.end()
    except Refused as error:
        # There are other alerts, about which this sensor knows nothing.
        logging.warning("leaving the alarm to a person: %s", error)


def watch(bot: Bot, room: int, limit: float) -> None:
    readings: deque[float] = deque(maxlen=120)
    alarm: AlarmRef | None = None
    for value in temperatures():
        readings.append(value)
        try:
            if alarm is None and value > limit:
                alarm = bot.raise_alarm(room, f"The temperature is {value:.1f} °C. The limit is {limit:.1f} °C.")
                bot.send(room, files=[plot(readings, limit)], reply_to=alarm.number)
            elif alarm and value <= limit - HYSTERESIS:
                end(alarm)
                bot.send(room, f"✅ Back to {value:.1f} °C.", reply_to=alarm.number)
                alarm = None
        except Timeout as error:
            # This is the place for a siren or a text message. The next reading causes another attempt.
            logging.error("the chat is unreachable: %s", error)
        except Refused as error:
            # An alarm that was refused has alerted nobody, so the next reading causes another attempt.
            logging.error("cannot raise the alarm or reply to it: %s", error)
            if value <= limit - HYSTERESIS:
                alarm = None


if len(sys.argv) != 3:
    sys.exit("usage: read-sensor | python alarm.py ROOM LIMIT")

with Bot("bot", state="alarm.state", timeout=30) as bot:
    # Check the room now: a mistake should fail at the start, and not in an emergency.
    room = bot.conversation(int(sys.argv[1]) if sys.argv[1].isdigit() else sys.argv[1])
    if room.alarm_mode is None:
        sys.exit(f"{room.name} has no alarms: an administrator can turn them on with `chat alarm set`")
    watch(bot, room.id, float(sys.argv[2]))
