"""Files that are sent and received (wire.md, section 27)."""

from __future__ import annotations

import mimetypes
import re
from dataclasses import dataclass, field
from pathlib import Path
from typing import Callable

from ._backend import Backend, Json
from ._deadline import Deadline
from ._pictures import preview_of


@dataclass(frozen=True)
class File:
    """A file to send. It must not be empty."""

    name: str
    data: bytes = field(repr=False)


@dataclass(frozen=True)
class Attachment:
    """A received file. The sender chooses `name` and `media_type`, so do not use the name as a path."""

    name: str
    size: int
    media_type: str
    _download: Callable[[], bytes] = field(repr=False, compare=False)

    def read(self) -> bytes:
        """Downloads the file, and verifies its SHA-256."""
        return self._download()


def caption(message: Json) -> str:
    """The text of a message, without the leading line for each attachment."""
    text: str = message.get("text", "")
    for item in message.get("files", []):
        # An edit can replace the line with any text, which people then see. The bot must see it too.
        line, _, rest = text.partition("\n")
        if re.fullmatch(rf"\[file: {re.escape(item['name'])}, [0-9.]+ [kMGT]?B\]", line):
            text = rest
    return text


def file_lines(message: Json) -> list[str]:
    """The leading lines that `caption` removes, which an edit has to put back."""
    text: str = message.get("text", "")
    return [line for line in text.removesuffix(caption(message)).split("\n") if line]


def upload(backend: Backend, file: File | Path, deadline: Deadline) -> Json:
    """Stores a file and its preview on a majority of the servers, and returns the item for `send`."""
    if not isinstance(file, (File, Path)):
        raise TypeError("a file must be a pathlib.Path or a samira.File")
    data = file.data if isinstance(file, File) else file.read_bytes()
    guessed_type, compression = mimetypes.guess_type(file.name)
    # For "plot.png.gz", the guess describes what the file would be after decompression.
    media_type = guessed_type if guessed_type and not compression else ""
    item: Json = {"name": file.name, "media_type": media_type, "content": backend.upload(data, deadline)}
    if preview := preview_of(data):
        item["preview"] = backend.upload(preview.jpeg, deadline)
        item.update(media_type=preview.media_type, width=preview.width, height=preview.height)
    return item
