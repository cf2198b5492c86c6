"""The part of make.sh that builds, from the published layouts, the formats that no free tool writes."""

import struct
import subprocess
from pathlib import Path

LATITUDE = (48, 1, 51, 1, 3024, 100)
LONGITUDE = (2, 1, 17, 1, 4020, 100)


def box(kind, *parts):
    return struct.pack(">I", 8 + sum(map(len, parts))) + kind + b"".join(parts)


def gps_directory(at, entry="<HHII", count="<H", word="<I"):
    """A directory for the offset `at`, followed by its values."""
    values_at = at + struct.calcsize(count) + 4 * struct.calcsize(entry) + struct.calcsize(word)
    entries = [(1, 2, 2, ord("N")), (2, 5, 3, values_at), (3, 2, 2, ord("E")), (4, 5, 3, values_at + 24)]
    table = b"".join(struct.pack(entry, *one) for one in entries)
    return struct.pack(count, 4) + table + struct.pack(word, 0) + struct.pack("<12I", *LATITUDE, *LONGITUDE)


def big_tiff():
    """Writes the first directory again at the end, with a pointer to a GPS directory."""
    data = Path("big.tif").read_bytes()
    [first] = struct.unpack_from("<Q", data, 8)
    [count] = struct.unpack_from("<Q", data, first)
    gps = gps_directory(len(data), "<HHQQ", "<Q", "<Q")
    entries = data[first + 8 :][: 20 * count] + struct.pack("<HHQQ", 0x8825, 18, 1, len(data))
    header = data[:8] + struct.pack("<Q", len(data) + len(gps))
    return header + data[16:] + gps + struct.pack("<Q", count + 1) + entries + bytes(8)


def panasonic_raw():
    """A raw photo whose position is only in its JPEG preview."""
    jpeg = Path("photo.jpg").read_bytes()
    return b"IIU\0" + struct.pack("<I", 24) + bytes(16) + struct.pack("<HHHIII", 1, 0x2E, 7, len(jpeg), 42, 0) + jpeg


def canon_raw():
    metadata = box(b"CMT4", b"II*\0\x08\0\0\0", gps_directory(8))
    canon = box(b"uuid", bytes.fromhex("85c0b687820f11e08111f4ce462b6a48"), metadata)
    return box(b"ftyp", b"crx \0\0\0\1crx isom") + box(b"moov", canon) + box(b"mdat", b"pixels")


def action_camera():
    """Turns the drone's subtitle into a track of GoPro's telemetry."""
    data = Path("drone.mp4").read_bytes()
    sample = b"\0\x22ISO 100, GPS (2.2945, 48.8584, 19)"
    position = b"GPS5l\x14\0\1" + struct.pack(">5i", 488584000, 22945000, 19, 0, 0)
    telemetry = b"DEVC\0\1\0\x1c" + position
    assert len(telemetry) == len(sample) and sample in data
    return data.replace(sample, telemetry).replace(b"tx3g", b"gpmd").replace(b"sbtl", b"meta")


def camcorder():
    """Puts a camera's SEI message before the first slice, and multiplexes the stream again."""
    ffmpeg = ["ffmpeg", "-v", "error", "-i"]
    stream = subprocess.check_output([*ffmpeg, "camcorder.mts", "-c", "copy", "-f", "h264", "-"])
    # The first records push the position across the border of a packet. The last needs an escape.
    records = [bytes([tag, 255, 255, 255, 255]) for tag in range(0x20, 0x31)]
    for tag, reference, angle in (0xB1, b"N", LATITUDE), (0xB5, b"E", LONGITUDE):
        records.append(bytes([tag]) + reference + b"\0\xff\xff")
        records += [struct.pack(">BHH", tag + 1 + part, *angle[2 * part :][:2]) for part in range(3)]
    records.append(struct.pack(">BHH", 0xBA, 256, 1))
    payload = bytes.fromhex("17ee8c60f84d11d98cd60800200c9a66") + b"MDPM" + bytes([len(records)]) + b"".join(records)
    message = b"\0\0\1\6\5" + bytes([len(payload)]) + payload.replace(b"\0\0\1", b"\0\0\3\1") + b"\x80"
    at = stream.index(b"\0\0\1\x65")
    output = ["-c", "copy", "-bsf:v", "setts=ts=N/5/TB", "-f", "mpegts", "-mpegts_m2ts_mode", "1", "-"]
    return subprocess.check_output([*ffmpeg, "-", *output], input=stream[:at] + message + stream[at:])


for name, make in {
    "big.tif": big_tiff,
    "panasonic.rw2": panasonic_raw,
    "canon.cr3": canon_raw,
    "action.mp4": action_camera,
    "camcorder.mts": camcorder,
}.items():
    Path(name).write_bytes(make())
