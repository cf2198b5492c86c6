"""A sensor alarm with a plot. It reads one temperature per line, and needs the extra `pictures`.

    read-sensor | python alarm.py '#lab' 8

Above the limit it posts and pins an alarm. When the temperature is back to normal, it edits and unpins that message.
"""

from __future__ import annotations

import io
import logging
import math
import sys
from collections import deque
from collections.abc import Iterator, Sequence

from PIL import Image, ImageDraw  # type: ignore[import-not-found]

from samira import Bot, File, MessageRef, Refused, Timeout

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


def watch(bot: Bot, room: int, limit: float) -> None:
    readings: deque[float] = deque(maxlen=120)
    alarm: MessageRef | None = None
    peak = limit
    for value in temperatures():
        readings.append(value)
        peak = max(peak, value)
        try:
            # The condition uses the peak, so that an alarm that could not be sent is not forgotten.
            if alarm is None and peak > limit:
                text = f"🚨 The temperature has reached {peak:.1f} °C. The limit is {limit:.1f} °C."
                alarm = bot.send(room, text, files=[plot(readings, limit)])
                alarm.pin()
            elif alarm and value <= limit - HYSTERESIS:
                alarm.edit(f"✅ Back to {value:.1f} °C, after a peak of {peak:.1f} °C.")
                alarm.unpin()
                alarm = None
                peak = limit
        except Timeout as error:
            # This is the place for a siren or a text message. The next reading causes another attempt.
            logging.error("the chat is unreachable: %s", error)
        except Refused as error:
            if alarm is None:
                raise
            # Somebody has deleted the alarm, or the bot may not pin in this room. Later alarms must still work.
            logging.warning("cannot update the alarm: %s", error)
            if value <= limit - HYSTERESIS:
                alarm = None
                peak = limit


if len(sys.argv) != 3:
    sys.exit("usage: read-sensor | python alarm.py ROOM LIMIT")

with Bot("bot", state="alarm.state", timeout=30) as bot:
    # Look the room up now: a wrong name should fail at the start, and not in an emergency.
    room = sys.argv[1]
    watch(bot, bot.conversation(int(room) if room.isdigit() else room).id, float(sys.argv[2]))
