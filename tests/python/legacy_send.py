"""Sends a message as the original's client does, in either of its protocols, and prints the bytes of that request.

    SAMIRA_PASSWORD=... python3 legacy_send.py json|samira HOST:PORT SENDER RECIPIENT TEXT

This is the example of docs/tour.md. It follows sections 2 to 7 of docs/wire.md, and needs only the standard library.
"""

import hashlib
import io
import json
import os
import socket
import struct
import sys

# The tags of SAMIRA/1 that these requests and their replies use.
TEXT, INTEGER, DICTIONARY = 0x01, 0x02, 0x07

# Like the original, this expects each reply to arrive in one piece of at most this size.
REPLY_BYTES_MAX = 2048


def encode_samira(request):
    """Encodes a dictionary of texts in SAMIRA/1."""
    encoded = struct.pack(">BI", DICTIONARY, len(request))
    for key, text in request.items():
        encoded += struct.pack(">H", len(key)) + key.encode()
        encoded += struct.pack(">BI", TEXT, len(text.encode())) + text.encode()
    return encoded


def decode_samira(data):
    """Decodes a dictionary of texts and integers in SAMIRA/1."""
    stream = io.BytesIO(data)

    def unpack(layout):
        return struct.unpack(layout, stream.read(struct.calcsize(layout)))

    reply = {}
    _, count = unpack(">BI")
    for _ in range(count):
        (key_length,) = unpack(">H")
        key = stream.read(key_length).decode()
        tag, number = unpack(">Bi")
        reply[key] = number if tag == INTEGER else stream.read(number).decode()
    return reply


CODECS = {
    "json": (lambda request: json.dumps(request).encode(), json.loads),
    "samira": (encode_samira, decode_samira),
}


def main(protocol, address, sender, recipient, text):
    encode, decode = CODECS[protocol]
    host, port = address.rsplit(":", 1)
    connection = socket.create_connection((host, int(port)))

    def call(**request):
        connection.sendall(encode(request))
        reply = decode(connection.recv(REPLY_BYTES_MAX))
        if reply.get("error_message"):
            sys.exit(reply["error_message"])
        return reply

    call(client_id=sender, message="connection_request")
    call(action="login", username=sender, password=hashlib.sha256(os.environ["SAMIRA_PASSWORD"].encode()).hexdigest())
    chat_id = call(action="start_chat", current_user=sender, other_user=recipient)["chat_id"]
    request = {"action": "send_chat_message", "chat_id": chat_id, "sender": sender, "content": text}
    print("request:", encode(request))
    print("reply:", call(**request))


if __name__ == "__main__":
    if len(sys.argv) != 6 or sys.argv[1] not in CODECS or "SAMIRA_PASSWORD" not in os.environ:
        sys.exit(__doc__)
    main(*sys.argv[1:])
