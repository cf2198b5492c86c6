"""Files that are sent and received (wire.md, section 27)."""

from __future__ import annotations

import mimetypes
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Callable

from ._backend import Backend, Json
from ._deadline import Deadline
from ._errors import FILE_TOO_LARGE, MALFORMED, Refused
from ._geotags import without_geotags
from ._pictures import preview_of

_FILES_MAX = 10
# The unit of the limit for files, and so the lowest limit while files are allowed.
_MEBIBYTE = 1 << 20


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


def upload_all(backend: Backend, files: Sequence[File | Path], deadline: Deadline, *, original: bool) -> list[Json]:
    """Stores files and their previews on a majority of the servers, and returns the items for `send`."""
    if not all(isinstance(file, (File, Path)) for file in files):
        raise TypeError("a file must be a pathlib.Path or a samira.File")
    if len(files) > _FILES_MAX:
        raise Refused(MALFORMED, f"a message can have at most {_FILES_MAX} files")
    for file in files:
        _check_size(backend, len(file.data) if isinstance(file, File) else file.stat().st_size, deadline)
    return [_upload(backend, file, deadline, original=original) for file in files]


def _bytes_max(backend: Backend, deadline: Deadline) -> int:
    limit_mb: int = backend.request("policy", {}, deadline).get("file_mb", 0)
    return limit_mb * _MEBIBYTE


def _check_size(backend: Backend, size: int, deadline: Deadline) -> None:
    if size > _MEBIBYTE and size > (bytes_max := _bytes_max(backend, deadline)):
        limit = f"a file can have at most {bytes_max // _MEBIBYTE} MiB"
        raise Refused(FILE_TOO_LARGE, limit if bytes_max else "an administrator has turned files off")


def _read(backend: Backend, path: Path, deadline: Deadline) -> bytes:
    if path.is_file():
        return path.read_bytes()
    # A pipe or a device does not tell its size, and may never end.
    with path.open("rb") as stream:
        data = stream.read(max(_bytes_max(backend, deadline), _MEBIBYTE) + 1)
    _check_size(backend, len(data), deadline)
    return data


def _upload(backend: Backend, file: File | Path, deadline: Deadline, *, original: bool) -> Json:
    data = file.data if isinstance(file, File) else _read(backend, file, deadline)
    if not original:
        data = without_geotags(data)
    guessed_type, compression = mimetypes.guess_type(file.name)
    # For "plot.png.gz", the guess describes what the file would be after decompression.
    media_type = guessed_type if guessed_type and not compression else ""
    item: Json = {"name": file.name, "media_type": media_type, "content": backend.upload(data, deadline)}
    if preview := preview_of(data):
        item["preview"] = backend.upload(preview.jpeg, deadline)
        item.update(media_type=preview.media_type, width=preview.width, height=preview.height)
    return item
