"""A poll with a live tally. Write `!poll Lunch? | Pizza | Salad`, and people vote with reactions.

    python poll.py

The poll's own message holds the options and its reactions hold the votes, so the bot needs no storage.
"""

from samira import Bot, Message, Reaction

# An account can put five reactions on one message.
DIGITS = [f"{digit}\N{VARIATION SELECTOR-16}\N{COMBINING ENCLOSING KEYCAP}" for digit in "12345"]
HEADING = "📊 "

bot = Bot("bot")


def render(question: str, options: list[str], votes: list[int]) -> str:
    lines = [f"{digit} {option}: {count}" for digit, option, count in zip(DIGITS, options, votes)]
    return "\n".join([HEADING + question, *lines])


@bot.on_message(r"!poll\b(.*)")
def start(message: Message) -> None:
    question, *options = [" ".join(part.split()) for part in message.match[1].split("|")]
    if not (question and all(options) and 2 <= len(options) <= len(DIGITS)):
        message.reply("Write a question and two to five options: `!poll Lunch? | Pizza | Salad`")
        return
    # The question has already notified whomever it mentions.
    poll = message.reply(render(question, options, [0] * len(options)), mentions=[])
    for digit in DIGITS[: len(options)]:
        poll.react(digit)


@bot.on_reaction()
def tally(reaction: Reaction) -> None:
    poll = reaction.message
    if not (poll.is_mine and poll.text.startswith(HEADING) and reaction.emoji in DIGITS):
        return
    question, *lines = poll.text.removeprefix(HEADING).split("\n")
    options = [line.partition(" ")[2].rpartition(": ")[0] for line in lines]
    votes = [poll.reactions.get(digit, 0) - (digit in poll.my_reactions) for digit in DIGITS]
    poll.edit(render(question, options, votes), mentions=[])


bot.run()
