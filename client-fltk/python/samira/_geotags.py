"""Overwrites the GPS position in a photo or a video, without moving any byte.

This is the algorithm of `wire/pictures/src/geotags`, whose comments give the reasons and name the formats. Both must
give the same bytes for the samples in `tests/geotags`.
"""

from __future__ import annotations

import re
import zlib
from collections.abc import Iterator
from enum import Enum, auto
from itertools import islice, takewhile
from typing import Literal, NamedTuple

_PNG = b"\x89PNG\r\n\x1a\n"
_MATROSKA = b"\x1a\x45\xdf\xa3"
_TIFF = (b"II*\0", b"MM\0*", b"II+\0", b"MM\0+", b"IIRO\x08\0", b"IIRS\x08\0", b"MMOR\0\0", b"IIU\0")
_FIRST_BOXES = (b"ftyp", b"moov", b"mdat", b"wide", b"free", b"skip", b"pnot")
_OTHER_FORMATS = re.compile(
    rb"\xff\xd8\xff|GIF8[79]a|RIFF....(WEBP|AVI )|II\x1a\0\0\0HEAPCCDR|FUJIFILMCCD-RAW|\0MRM|FOVb|8BPS\0"
    rb"|\0\0\0\x0c(JXL |jP  )",
    re.DOTALL,
)
_POSITION_NAME = re.compile(rb"location|gps|xyz", re.IGNORECASE)

# These bound the work for a file whose offsets all lead to the same data.
_STEPS_MAX = 1 << 22
_PASSES_MAX = 4
_EXTRA_BYTES_MAX = 16 << 20


def without_geotags(data: bytes) -> bytes:
    """Returns `data` itself unless it is a photo or a video with a position.

    Raises `ValueError` if it has far more metadata than any camera writes.
    """
    scan = _Scan(data)
    if data.startswith(_MATROSKA):
        _blank_matroska(scan)
    elif data[4:8] in _FIRST_BOXES and scan.number(0, 4) <= len(data):
        _blank_boxes(scan, 0)
    elif data.startswith(_TIFF):
        _Tiff(scan, 0).blank()
    elif stride := _packet_stride(data):
        _blank_avchd(scan, stride)
    elif not data.startswith(_PNG) and not _OTHER_FORMATS.match(data):
        return data

    for at in scan.find(b"II*\0", b"MM\0*"):
        if at > 0:
            _Tiff(scan, at).blank()
    for at in scan.find(b":GPS", b":Gps", b":Lat", b":Lon"):
        _blank_xmp(scan, at)
    for at in scan.find(b"ftyp"):
        if at > 4 and 12 <= scan.number(at - 4, 4) <= 256:
            _blank_boxes(scan, at - 4)
    for at in scan.find(b"freeGPS "):
        if at >= 4 and 12 <= (size := scan.number(at - 4, 4)) <= 1 << 17:
            scan.fill(range(at + 4, at - 4 + size))
    if data.startswith(_PNG):
        _blank_png(scan)
    return data if scan.changed is None else bytes(scan.changed)


class _Scan:
    """Reads see the original file, and writes go to a copy."""

    def __init__(self, data: bytes) -> None:
        self.data = data
        self.changed: bytearray | None = None
        self._steps = 0
        self._bytes = 0

    def find(self, *signatures: bytes) -> Iterator[int]:
        for signature in signatures:
            at = -1
            while (at := self.data.find(signature, at + 1)) >= 0:
                yield at

    def read(self, part: range) -> bytes:
        found = self.data[max(part.start, 0) : part.stop]
        self._step(len(found))
        return found

    def number(self, at: int, length: int, order: Literal["big", "little"] = "big") -> int:
        return int.from_bytes(self.read(range(at, at + length)), order)

    def write(self, at: int, new: bytes) -> None:
        self._step(len(new))
        if self.changed is None:
            self.changed = bytearray(self.data)
        self.changed[at : at + len(new)] = new

    def fill(self, part: range, byte: bytes = b"\0") -> None:
        if part and part.stop <= len(self.data):
            self.write(part.start, byte * len(part))

    def _step(self, length: int) -> None:
        self._steps += 1
        self._bytes += length
        if self._steps > _STEPS_MAX or self._bytes > _PASSES_MAX * len(self.data) + _EXTRA_BYTES_MAX:
            raise ValueError("the file's metadata is damaged, so its location cannot be removed")


# ---- Exif ------------------------------------------------------------------------------------------------------------

_SUB_DIRECTORY_TAGS = (0x014A, 0x8769)
_GPS_DIRECTORY_TAG = 0x8825
_GPS_TAG_MAX = 0x1F
_GPS_VALUE_BYTES_MAX = 1024
_ENTRIES_MAX = 1024
_TYPES_BY_SIZE = {1: (1, 2, 6, 7, 129), 2: (3, 8), 4: (4, 9, 11, 13), 8: (5, 10, 12, 16, 17, 18)}
_SIZE_OF_TYPE = {kind: size for size, kinds in _TYPES_BY_SIZE.items() for kind in kinds}


class _Entry(NamedTuple):
    tag: int
    size: int | None
    value: int
    is_pointer: bool

    @property
    def is_gps(self) -> bool:
        return self.tag <= _GPS_TAG_MAX and self.size is not None


class _Tiff:
    def __init__(self, scan: _Scan, start: int) -> None:
        self._scan = scan
        self._start = start
        self._before = scan.read(range(start - 10, start))
        self._end = len(scan.data)
        if self._before.startswith(b"\xff\xe1") and self._before[4:] == b"Exif\0\0":
            self._end = min(self._end, start - 8 + scan.number(start - 8, 2))
        self._order: Literal["big", "little"] = "big" if scan.data.startswith(b"M", start) else "little"
        self._word = 8 if b"+" in scan.data[start + 2 : start + 4] else 4

    def blank(self) -> None:
        pending = [self._number(self._start + self._word, self._word)]
        if self._before.endswith(b"CMT4"):
            self._blank_gps(pending.pop())
        seen = set()
        while pending:
            offset = pending.pop()
            if offset in seen:
                continue
            seen.add(offset)
            table, entries = self._directory(offset)
            if entries:
                pending.append(self._number(table.stop, self._word))
            for entry in entries:
                if entry.is_pointer and entry.tag == _GPS_DIRECTORY_TAG:
                    self._blank_gps(entry.value)
                elif entry.is_pointer and entry.tag in _SUB_DIRECTORY_TAGS:
                    pending.append(entry.value)

    def _blank_gps(self, offset: int) -> None:
        table, entries = self._directory(offset)
        if not entries or not entries[0].is_gps:
            return
        for entry in entries:
            if entry.is_gps and entry.size and self._word < entry.size <= _GPS_VALUE_BYTES_MAX:
                self._scan.fill(self._locate(entry.value, entry.size))
        self._scan.fill(table)

    def _number(self, at: int, length: int) -> int:
        return self._scan.number(at, length, self._order)

    def _locate(self, offset: int, length: int) -> range:
        start = self._start + offset
        return range(start, start + length) if offset >= 8 and start + length <= self._end else range(0)

    def _directory(self, offset: int) -> tuple[range, list[_Entry]]:
        count_bytes = 8 if self._word == 8 else 2
        entry_bytes = 4 + 2 * self._word
        count = self._number(self._start + offset, count_bytes)
        table = self._locate(offset, count_bytes + count * entry_bytes) if count <= _ENTRIES_MAX else range(0)
        return table, [
            self._entry(self._scan.read(range(at, at + entry_bytes))) for at in table[count_bytes::entry_bytes]
        ]

    def _entry(self, entry: bytes) -> _Entry:
        tag, kind, count = (
            int.from_bytes(field, self._order) for field in (entry[:2], entry[2:4], entry[4 : 4 + self._word])
        )
        unit = _SIZE_OF_TYPE.get(kind)
        is_pointer = count == 1 and kind in (4, 13, 16, 18)
        value = entry[4 + self._word :][: unit if is_pointer else None]
        return _Entry(tag, unit and unit * count, int.from_bytes(value, self._order), is_pointer)


# ---- XMP -------------------------------------------------------------------------------------------------------------

_XMP_PREFIX = re.compile(rb"([<\s])([\w-]+)\Z")
_XMP_NAME = re.compile(rb":(G[\w-]{5,}|Latitude|Longitude)(?![\w-])")
_XMP_ATTRIBUTE_VALUE = re.compile(rb"""="[^"]*"|='[^']*'""")
_CONTROL_CHARACTER = re.compile(rb"[\0-\x08\x0b\x0e-\x1f]")
_CREDENTIAL_DIGITS = re.compile(rb":GPS(?:Latitude|Longitude)\D{0,7}(\d[\d.,]*)")


def _blank_xmp(scan: _Scan, colon: int) -> None:
    before = scan.read(range(colon - 32, colon))
    after = scan.read(range(colon, colon + 512))
    if before.endswith((b'"exif', b"pexif", b"qexif")) and (digits := _CREDENTIAL_DIGITS.match(after)):
        scan.fill(range(colon + digits.start(1), colon + digits.end(1)), b"0")
        return
    prefix = _XMP_PREFIX.search(before)
    name = _XMP_NAME.match(after)
    if not prefix or not name:
        return
    if prefix[1] == b"<":
        end_tag = b"</" + prefix[2] + name[0] + b">"
        if end_tag not in after:
            return
        start, length = colon - len(prefix[0]), after.index(end_tag) + len(end_tag)
    elif value := _XMP_ATTRIBUTE_VALUE.match(after, name.end()):
        start, length = colon - len(prefix[2]), value.end()
    else:
        return
    if not _CONTROL_CHARACTER.search(after[:length]):
        scan.fill(range(start, colon + length), b" ")


# ---- MP4 and QuickTime -----------------------------------------------------------------------------------------------

_CONTAINERS = (b"moov", b"trak", b"mdia", b"minf", b"udta", b"ilst", b"hoov", b"free", b"skip")
_POSITION_BOXES = (b"\xa9xyz", b"loci", b"gps ", b"gps0", b"GPMF", b"NCTG", b"brob")
_POSITION_IN_TEXT = re.compile(rb'"latitude"|iso6709', re.IGNORECASE)
_TELEMETRY_FORMATS = (b"gpmd", b"camm", b"djmd", b"dbgi", b"rtmd", b"mett")
_SUBTITLE_MARKS = re.compile(rb"GPS ?\(|\[latitude|GPRMC,|GNRMC,", re.IGNORECASE)


class _Box(NamedTuple):
    kind: bytes
    start: int
    body: range


def _boxes(scan: _Scan, part: range) -> list[_Box]:
    boxes = []
    at = part.start
    while at + 8 <= part.stop:
        size = scan.number(at, 4)
        body_at = at + (16 if size == 1 else 8)
        end = min(at + (scan.number(at + 8, 8) if size == 1 else size or part.stop), part.stop)
        if end < body_at:
            break
        boxes.append(_Box(scan.data[at + 4 : at + 8], at, range(body_at, end)))
        at = end
    return boxes


def _bodies(boxes: list[_Box]) -> dict[bytes, range]:
    return {box.kind: box.body for box in reversed(boxes)}


def _blank_boxes(scan: _Scan, start: int) -> None:
    pending = _boxes(scan, range(start, len(scan.data)))
    media_parts = [box.body for box in pending if box.kind == b"mdat"] or [range(0)]
    media = range(media_parts[0].start, media_parts[-1].stop)
    _blank_fragments(scan, pending, start, media)
    while pending:
        box = pending.pop()
        if box.kind in _CONTAINERS:
            pending += _boxes(scan, box.body)
        elif box.kind == b"meta":
            parts = _boxes(scan, box.body[4:] if scan.number(box.body.start, 4) == 0 else box.body)
            _blank_keyed_items(scan, _bodies(parts))
            pending += parts
        elif box.kind == b"stbl":
            _blank_track(scan, _bodies(_boxes(scan, box.body)), start, media)
        elif box.kind in _POSITION_BOXES or (
            box.kind in (b"xml ", b"----") and _POSITION_IN_TEXT.search(scan.read(box.body))
        ):
            scan.write(box.start + 4, b"free")
            scan.fill(box.body)


def _blank_keyed_items(scan: _Scan, parts: dict[bytes, range]) -> None:
    keys = _boxes(scan, parts.get(b"keys", range(0))[8:])
    for item in _boxes(scan, parts.get(b"ilst", range(0))):
        number = int.from_bytes(item.kind, "big")
        if 1 <= number <= len(keys) and _POSITION_NAME.search(scan.read(keys[number - 1].body)):
            scan.fill(keys[number - 1].body, b"x")
            for data in _boxes(scan, item.body):
                scan.fill(data.body[8:])


class _Content(Enum):
    TELEMETRY = auto()
    SUBTITLES = auto()


def _content(scan: _Scan, table: dict[bytes, range]) -> _Content | None:
    description = scan.read(table.get(b"stsd", range(0)))
    kind = description[12:16]
    if kind in _TELEMETRY_FORMATS or (kind == b"mebx" and b"location" in description.lower()):
        return _Content.TELEMETRY
    return _Content.SUBTITLES if kind in (b"text", b"tx3g") else None


def _blank_samples(scan: _Scan, content: _Content, start: int, length: int, media: range) -> None:
    samples = range(start, min(start + length, media.stop))
    if start in media and (content is _Content.TELEMETRY or _SUBTITLE_MARKS.search(scan.read(samples))):
        scan.fill(samples)


def _blank_track(scan: _Scan, table: dict[bytes, range], base: int, media: range) -> None:
    content = _content(scan, table)
    if not content or b"stsz" not in table:
        return

    common_size = scan.number(table[b"stsz"].start + 4, 4)
    sizes = (scan.number(at, 4) for at in table[b"stsz"][12::4])
    runs = {scan.number(at, 4): scan.number(at + 4, 4) for at in table.get(b"stsc", range(0))[8::12]}
    offset_bytes = 4 if b"stco" in table else 8
    offsets = table.get(b"stco", table.get(b"co64", range(0)))[8::offset_bytes]
    samples = 0
    for number, at in enumerate(offsets, 1):
        samples = runs.get(number, samples)
        start = base + scan.number(at, offset_bytes)
        _blank_samples(scan, content, start, samples * common_size or sum(islice(sizes, samples)), media)


def _of_kind(scan: _Scan, part: range, kind: bytes) -> list[range]:
    return [box.body for box in _boxes(scan, part) if box.kind == kind]


def _field_bytes(flags: int) -> int:
    return 4 * bin(flags).count("1")


def _route_tracks(scan: _Scan, movie: range) -> dict[int, _Content]:
    tracks = {}
    for track in _of_kind(scan, movie, b"trak"):
        parts = _bodies(_boxes(scan, track))
        header = parts.get(b"tkhd")
        for kind in (b"mdia", b"minf", b"stbl"):
            parts = _bodies(_boxes(scan, parts.get(kind, range(0))))
        if header and (content := _content(scan, parts)):
            tracks[scan.number(header.start + (20 if scan.number(header.start, 1) == 1 else 12), 4)] = content
    return tracks


def _blank_fragments(scan: _Scan, boxes: list[_Box], base: int, media: range) -> None:
    fragments = [box for box in boxes if box.kind == b"moof"]
    movie = _bodies(boxes).get(b"moov", range(0))
    if not fragments or not (tracks := _route_tracks(scan, movie)):
        return
    defaults = _of_kind(scan, _bodies(_boxes(scan, movie)).get(b"mvex", range(0)), b"trex")
    sample_bytes = {scan.number(fields.start + 4, 4): scan.number(fields.start + 16, 4) for fields in defaults}

    for fragment in fragments:
        end = fragment.start
        for part in _of_kind(scan, fragment.body, b"traf"):
            if not (header := _bodies(_boxes(scan, part)).get(b"tfhd")):
                return
            flags = scan.number(header.start + 1, 3)
            track = scan.number(header.start + 4, 4)
            if flags & 0x1:
                end = base + scan.number(header.start + 8, 8)
            elif flags & 0x20000:
                end = fragment.start
            size_at = header.start + 8 + 8 * (flags & 0x1) + _field_bytes(flags & 0xA)
            common_size = scan.number(size_at, 4) if flags & 0x10 else sample_bytes.get(track, 0)

            origin = end
            for run in _of_kind(scan, part, b"trun"):
                start, end = _locate_run(scan.read(run), origin, end, common_size)
                if track in tracks:
                    _blank_samples(scan, tracks[track], start, end - start, media)


def _locate_run(run: bytes, origin: int, previous: int, common_size: int) -> tuple[int, int]:
    flags = int.from_bytes(run[1:4], "big")
    count = int.from_bytes(run[4:8], "big")
    start = origin + int.from_bytes(run[8:12], "big", signed=True) if flags & 0x1 else previous
    if not flags & 0x200:
        return start, start + count * common_size
    sizes = range(8 + _field_bytes(flags & 0x105), len(run), _field_bytes(flags & 0xF00))[:count]
    return start, start + sum(int.from_bytes(run[at : at + 4], "big") for at in sizes)


# ---- Matroska --------------------------------------------------------------------------------------------------------

_SEGMENT = 0x18538067
_TAGS = 0x1254C367
_TAG = 0x7373
_SIMPLE_TAG = 0x67C8
_TAG_NAME = 0x45A3
_CRC_32 = 0xBF


class _Element(NamedTuple):
    start: int
    body: range


def _elements(scan: _Scan, part: range, wanted_id: int) -> Iterator[_Element]:
    at = part.start
    while at < part.stop:
        id_bytes = 9 - scan.number(at, 1).bit_length()
        size_bytes = 9 - scan.number(at + id_bytes, 1).bit_length()
        body_at = at + id_bytes + size_bytes
        if 9 in (id_bytes, size_bytes) or body_at > part.stop:
            return
        unknown_size = (1 << 7 * size_bytes) - 1
        size = scan.number(at + id_bytes, size_bytes) & unknown_size
        end = part.stop if size == unknown_size else min(body_at + size, part.stop)
        if scan.number(at, id_bytes) == wanted_id:
            yield _Element(at, range(body_at, end))
        at = end


def _blank_matroska(scan: _Scan) -> None:
    for segment in _elements(scan, range(len(scan.data)), _SEGMENT):
        for tags in _elements(scan, segment.body, _TAGS):
            positions = [
                simple_tag
                for tag in _elements(scan, tags.body, _TAG)
                for simple_tag in _elements(scan, tag.body, _SIMPLE_TAG)
                for name in _elements(scan, simple_tag.body, _TAG_NAME)
                if _POSITION_NAME.search(scan.read(name.body))
            ]
            checksums = list(_elements(scan, tags.body, _CRC_32)) if positions else []
            for start, body in positions + checksums:
                size_bytes = min(body.stop - start - 1, 8)
                padding = body.stop - start - 1 - size_bytes
                size = (1 << 7 * size_bytes | padding).to_bytes(size_bytes, "big")
                scan.write(start, b"\xec" + size + bytes(padding))


# ---- AVCHD -----------------------------------------------------------------------------------------------------------

_PACKET_BYTES = 188
_TIMESTAMP_BYTES = 4
_FRAME_START_PACKETS = 16
_FRAME_START = re.compile(rb"\0\0\x01[\xe0-\xef]")
_CAMERA_MESSAGE = re.compile(rb"\x20\x0c\x9a\x66MDPM(.)", re.DOTALL)
_RECORD_BYTES = 5


class _Packet(NamedTuple):
    stream: int
    begins_frame: bool
    payload: range


def _packet_stride(data: bytes) -> int | None:
    for first in (_TIMESTAMP_BYTES, 0):
        stride = first + _PACKET_BYTES
        if data[first : 3 * stride : stride] == b"GGG" and data[first + 1] & 0xFE == 0x40:
            return stride
    return None


def _packet(data: bytes, at: int) -> _Packet:
    high, low, flags, adaptation_bytes = data[at + 1 : at + 5]
    skipped = 1 + adaptation_bytes if flags & 0x20 else 0
    return _Packet((high & 0x1F) << 8 | low, bool(high & 0x40), range(at + 4 + skipped, at + _PACKET_BYTES))


def _blank_avchd(scan: _Scan, stride: int) -> None:
    starts = range(stride - _PACKET_BYTES, len(scan.data) - _PACKET_BYTES + 1, stride)
    for index, at in enumerate(starts):
        if not scan.data[at + 1] & 0x40:
            continue
        first = _packet(scan.data, at)
        if _FRAME_START.match(scan.data, first.payload.start, first.payload.stop):
            later = (_packet(scan.data, start) for start in starts[index + 1 :][:_FRAME_START_PACKETS])
            same_stream = (packet for packet in later if packet.stream == first.stream)
            _blank_frame(scan, [first, *takewhile(lambda packet: not packet.begins_frame, same_stream)])


def _blank_frame(scan: _Scan, packets: list[_Packet]) -> None:
    frame = b"".join(scan.data[packet.payload.start : packet.payload.stop] for packet in packets)
    if not (message := _CAMERA_MESSAGE.search(frame)):
        return
    offsets = [at for packet in packets for at in packet.payload]
    escapes = {escape.end() - 1 for escape in re.finditer(rb"\0\0\x03", frame)}
    unescaped = (index for index in range(message.end(), len(frame)) if index not in escapes)
    for _ in range(message[1][0]):
        record = list(islice(unescaped, _RECORD_BYTES))
        if record and 0xB0 <= frame[record[0]] <= 0xCA:
            for index in record:
                if escapes.isdisjoint((index - 1, index + 1, index + 2)):
                    scan.write(offsets[index], b"\xff")


# ---- PNG -------------------------------------------------------------------------------------------------------------

_ENCODED_METADATA = re.compile(
    rb"(tEXt|zTXt|iTXt)(Raw profile type (exif|APP1|xmp)\0|XML:com\.adobe\.xmp\0\x01|(exif|xmp):GPS)"
    rb"|zTXtXML:com\.adobe\.xmp\0"
)


def _blank_png(scan: _Scan) -> None:
    at = len(_PNG)
    while (end := at + 8 + scan.number(at, 4)) + 4 <= len(scan.data) and not scan.data.startswith(b"IEND", at + 4):
        if _ENCODED_METADATA.match(scan.data, at + 4):
            scan.write(at + 4, b"paDd")
            scan.fill(range(at + 8, end))
        if scan.changed and (chunk := scan.changed[at + 4 : end]) != scan.data[at + 4 : end]:
            scan.write(end, zlib.crc32(chunk).to_bytes(4, "big"))
        at = end + 4
