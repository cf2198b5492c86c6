"""Uploads and downloads (wire.md, section 27)."""

from __future__ import annotations

import hashlib
import http.client
import mimetypes
import secrets
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path

from ._connection import REPLY_TIMEOUT_S, Connection, Json
from ._errors import NO_SUCH_FILE, Refused
from ._session import Session

_PUT_BYTES_MAX = 4 << 20
# Uploads are written in small pieces, because the socket's timeout applies to each write and the link may be slow.
_WRITE_BYTES_MAX = 16 << 10
# A download is given up after this many failures. A file that no server has, for example after a restore without
# files, would otherwise block the bot forever.
_UNAVAILABLE_ATTEMPTS_MAX = 10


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
    _id: int = field(repr=False)
    _session: Session = field(repr=False, compare=False)

    def read(self) -> bytes:
        """Downloads the file, and verifies its SHA-256."""
        unavailable = 0

        def attempt(connection: Connection) -> bytes:
            nonlocal unavailable
            transfer = connection.request("fetch", {"file": self._id})
            try:
                data = _http(connection, "GET", transfer["url"])
                if hashlib.sha256(data).hexdigest() != transfer["digest"]:
                    raise ConnectionError("the download does not match its SHA-256")
                return data
            except OSError as error:
                unavailable += 1
                if unavailable == _UNAVAILABLE_ATTEMPTS_MAX:
                    raise Refused(NO_SUCH_FILE, f"no server can deliver the file: {error}") from error
                raise

        return self._session.retry(attempt)


def attachment(session: Session, item: Json) -> Attachment:
    content = item["content"]
    return Attachment(item["name"], content["size"], item.get("media_type", ""), content["file"], session)


def caption(message: Json) -> str:
    """The text of a message, without the leading line for each attachment."""
    text: str = message.get("text", "")
    for item in message.get("files", []):
        if text.startswith(f"[file: {item['name']}, "):
            text = text.partition("\n")[2]
    return text


def upload(session: Session, file: File | Path) -> Json:
    """Stores a file on a majority of the servers, and returns the item for `send`."""
    if not isinstance(file, (File, Path)):
        raise TypeError("a file must be a pathlib.Path or a samira.File")
    data = file.data if isinstance(file, File) else file.read_bytes()
    blob = {"key": 1 + secrets.randbits(52), "size": len(data)}
    request = {**blob, "digest": hashlib.sha256(data).hexdigest()}

    def attempt(connection: Connection) -> None:
        while not (transfer := connection.request("upload", request)).get("stored"):
            offset = transfer.get("offset", 0)
            if offset < len(data):
                _http(connection, "PUT", f"{transfer['url']}&offset={offset}", data[offset : offset + _PUT_BYTES_MAX])

    session.retry(attempt)
    return {"name": file.name, "media_type": mimetypes.guess_type(file.name)[0] or "", "content": blob}


def _http(connection: Connection, method: str, url: str, body: bytes = b"") -> bytes:
    # Every server accepts `Host: localhost`, regardless of the address at which it was reached.
    with closing(http.client.HTTPConnection("localhost")) as client:
        client.sock = connection.server.connect("http/1.1")
        client.sock.settimeout(REPLY_TIMEOUT_S)
        pieces = (body[at : at + _WRITE_BYTES_MAX] for at in range(0, len(body), _WRITE_BYTES_MAX))
        try:
            client.request(method, url, pieces, {"Content-Length": str(len(body))})
            with client.getresponse() as response:
                if response.status not in (200, 204):
                    raise ConnectionError(f"file transfer failed with HTTP status {response.status}")
                return response.read()
        except http.client.HTTPException as error:
            raise ConnectionError("file transfer interrupted") from error
