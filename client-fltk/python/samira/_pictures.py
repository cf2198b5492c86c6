"""Previews of pictures. Clients show a picture in the conversation only if it comes with one.

The standard library has no JPEG encoder, so this needs Pillow, which is the extra `pictures`.
"""

from __future__ import annotations

import io
from dataclasses import dataclass, field

from ._backend import log

# The limits of the other clients (wire/pictures).
_PREVIEW_SIDE = 640
_PREVIEW_BYTES_MAX = 128 << 10
_PICTURE_PIXELS_MAX = 51_000_000
_PICTURE_BYTES_MAX = 64 << 20
_JPEG_QUALITIES = (85, 70, 50, 25)
_EXIF_ORIENTATION = 0x0112
_QUARTER_TURNS = (5, 6, 7, 8)


@dataclass(frozen=True)
class Preview:
    """A small JPEG without metadata. The other fields describe the upright original."""

    jpeg: bytes = field(repr=False)
    media_type: str
    width: int
    height: int


def preview_of(data: bytes) -> Preview | None:
    """The preview of a PNG, JPEG, GIF or WebP picture. If one cannot be made, the log says why."""
    media_type = _media_type(data)
    if media_type is None:
        return None
    try:
        return _render(data, media_type)
    except ImportError:
        log.warning("sending a picture without a preview: run `pip install pillow`, so that clients show it")
    except Exception as error:  # Pillow raises many types of errors for a damaged picture.
        log.warning("sending a picture without a preview: %s", error)
    return None


def _media_type(data: bytes) -> str | None:
    if data.startswith(b"\x89PNG\r\n\x1a\n"):
        return "image/png"
    if data.startswith(b"\xff\xd8\xff"):
        return "image/jpeg"
    if data.startswith((b"GIF87a", b"GIF89a")):
        return "image/gif"
    if data.startswith(b"RIFF") and data[8:12] == b"WEBP":
        return "image/webp"
    return None


def _render(data: bytes, media_type: str) -> Preview:
    from PIL import Image, ImageOps  # type: ignore[import-not-found]

    with Image.open(io.BytesIO(data), formats=[media_type.removeprefix("image/").upper()]) as original:
        width, height = original.size
        if width * height > _PICTURE_PIXELS_MAX or len(data) > _PICTURE_BYTES_MAX:
            raise ValueError("clients show no picture above 51 million pixels or 64 MiB")
        if original.getexif().get(_EXIF_ORIENTATION) in _QUARTER_TURNS:
            width, height = height, width
        original.draft("RGB", (2 * _PREVIEW_SIDE, 2 * _PREVIEW_SIDE))
        picture = ImageOps.exif_transpose(original)
    if picture.mode.startswith("I"):
        # A conversion of 16-bit grey would clip the values instead of scaling them.
        picture = picture.convert("I").point(lambda value: value / 256)
    picture = picture.convert("RGBA")
    picture.thumbnail((_PREVIEW_SIDE, _PREVIEW_SIDE))
    opaque = Image.new("RGB", picture.size, "white")
    opaque.paste(picture, mask=picture)
    for quality in _JPEG_QUALITIES:
        jpeg = io.BytesIO()
        opaque.save(jpeg, "JPEG", quality=quality)
        if jpeg.tell() <= _PREVIEW_BYTES_MAX:
            return Preview(jpeg.getvalue(), media_type, width, height)
    raise ValueError("the preview would be too large")
