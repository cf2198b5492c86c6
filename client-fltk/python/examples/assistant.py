"""A slow assistant that updates its answer. It answers direct messages, mentions, and replies to its own messages.

    python assistant.py ollama run llama3.2

The arguments are any command that reads a prompt from standard input, and prints an answer. While it works on one
conversation, the bot answers in the others.
"""

import codecs
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

from samira import Bot, Message

COMMAND = sys.argv[1:] or sys.exit("usage: python assistant.py COMMAND...")
# Other people write the prompt, so the command must not be able to reveal the bot's token.
ENVIRONMENT = {name: value for name, value in os.environ.items() if name != "SAMIRA_PASSWORD"}
# Every edit is a write, which all members of the room receive.
EDIT_INTERVAL_S = 1
# A message holds 65,536 bytes, and a character has up to 4.
ANSWER_CHARS_MAX = 16_000

bot = Bot("bot", state="assistant.state")


def prompt_for(question: Message) -> str:
    """The last messages of the conversation, the quoted one, and the question."""
    context = bot.history(question.conversation, limit=10, before=question.number)
    if (quoted := question.quoted()) and quoted not in context:
        context.insert(0, quoted)
    lines = []
    for message in [*context, question]:
        origin = " (forwarded, so perhaps not their own words)" if message.forwarded else ""
        lines.append(f"{message.sender.username}{origin}: {message.text}\n")
    return "".join(lines)


def generate(prompt: str) -> Iterator[str]:
    """Runs the command, and yields all of its output whenever there is more."""
    decoder = codecs.getincrementaldecoder("utf-8")("replace")
    output = ""
    with tempfile.TemporaryFile(buffering=0) as stdin:
        stdin.write(prompt.encode())
        stdin.seek(0)
        with subprocess.Popen(COMMAND, stdin=stdin, stdout=subprocess.PIPE, env=ENVIRONMENT) as process:
            assert process.stdout
            while data := os.read(process.stdout.fileno(), 1 << 16):
                output += "".join(char for char in decoder.decode(data) if char in "\n\t" or not is_control(char))
                if len(output) > ANSWER_CHARS_MAX:
                    process.kill()
                    yield output[:ANSWER_CHARS_MAX] + "\n(The rest did not fit.)"
                    return
                yield output
    if process.returncode:
        yield output + "\n(The assistant has failed.)"


def is_control(char: str) -> bool:
    return char < " " or "\x7f" <= char <= "\x9f"


@bot.on_message()
def answer(question: Message) -> None:
    if question.sender.is_bot or not (question.is_direct or question.mentions_me):
        return
    reply = question.reply("Thinking…")
    text = ""
    with question.typing():
        for text in generate(prompt_for(question)):
            reply.edit(f"{text.strip()} …", mentions=[])
            # The output collects in the pipe meanwhile.
            time.sleep(EDIT_INTERVAL_S)
    # A question must not be able to make the assistant notify a whole room.
    reply.edit(text.strip() or "I have no answer.", mentions=[])


bot.run(workers=32)
