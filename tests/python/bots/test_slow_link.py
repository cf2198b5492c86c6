"""A link of 2.4 kbit/s in each direction, on one node."""

import socket
import threading
import time
from contextlib import suppress

from lab import LabTest, main

BYTES_PER_S = 300
PIECE_BYTES = 30


class Direction:
    """One direction of the link, which all connections share."""

    def __init__(self):
        self._lock = threading.Lock()
        self._free_at = 0.0

    def carry(self, source, target):
        with suppress(OSError):
            while data := source.recv(1 << 16):
                # The times are computed in advance, so that a busy machine does not make the link slower.
                with self._lock:
                    start = max(self._free_at, time.monotonic())
                    self._free_at = start + len(data) / BYTES_PER_S
                for offset in range(0, len(data), PIECE_BYTES):
                    piece = data[offset : offset + PIECE_BYTES]
                    time.sleep(max(0, start + (offset + len(piece)) / BYTES_PER_S - time.monotonic()))
                    target.sendall(piece)
        with suppress(OSError):
            target.shutdown(socket.SHUT_WR)


class SlowLink(LabTest):
    def relay(self, address):
        """Returns another address of the node, behind the slow link."""
        host, port = address.rsplit(":", 1)
        listener = socket.create_server((host, 0))
        self.addCleanup(listener.close)
        up = Direction()
        down = Direction()

        def accept():
            with suppress(OSError):
                while True:
                    client, _ = listener.accept()
                    server = socket.create_connection((host, int(port)))
                    for stream in (client, server):
                        stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                        self.addCleanup(stream.close)
                    threading.Thread(target=up.carry, args=(client, server), daemon=True).start()
                    threading.Thread(target=down.carry, args=(server, client), daemon=True).start()

        threading.Thread(target=accept, daemon=True).start()
        return f"{host}:{listener.getsockname()[1]}"

    def test_a_new_bot_connects_and_sends_a_text_that_takes_longer_than_a_ping_may(self):
        self.address = self.relay(self.address)
        text = "x" * 10 * BYTES_PER_S
        self.bot().send(self.lab, text, timeout=90)
        self.assertEqual(self.ann.texts(self.lab), [text])
        # After a disconnection, the bot would have found the node's own address.
        connected = [line for line in self.logged if line.startswith("connected")]
        self.assertEqual(connected, [f"connected to {self.address}"])


main()
