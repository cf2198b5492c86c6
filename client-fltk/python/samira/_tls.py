"""Client links, and TLS with a pinned CA (wire.md, section 8).

`ssl` has no verification callback. So a first handshake, which carries no data, only fetches the CA certificate. If
that has the pinned key, it is the only trust root of the real connection, and the state file keeps it for later ones.
"""

from __future__ import annotations

import base64
import hashlib
import re
import selectors
import socket
import ssl
import sys
import time
from dataclasses import dataclass
from urllib.parse import urlsplit

from ._errors import FatalError

_DEFAULT_PORT = 5555
# A handshake that is still making progress ends after this long anyway. Servers give up sooner.
_HANDSHAKE_S_MAX = 30
_X509_V_FLAG_NO_CHECK_TIME = 0x200000
_SSL_OP_TLSEXT_PADDING = 0x10
_TLS_HANDSHAKE, _TLS_CERTIFICATE = 22, 11
_DER_INTEGER, _DER_SEQUENCE, _DER_VERSION = 0x02, 0x30, 0xA0


class Untrusted(OSError):
    """The server does not belong to the expected cluster."""


@dataclass(frozen=True)
class Link:
    addresses: list[str]
    pin: str

    @staticmethod
    def parse(text: str) -> Link:
        match = re.fullmatch(r"(?:samira://)?([^/#\s]+)/?#([a-z2-7]{26})(?:/.*)?", text.strip().lower())
        if not match:
            raise FatalError("the link must have the form samira://HOST:PORT#PIN: copy it from `samira-node status`")
        addresses = match[1].split(",")
        try:
            for address in addresses:
                _host_and_port(address)
        except OSError as error:
            raise FatalError(f"the link has an {error}: copy it from `samira-node status`") from None
        return Link(addresses, match[2])


class Server:
    """A server that must have a certificate from the pinned CA.

    `cluster` is the cluster id to expect, and `ca` the CA's certificate in DER, if they are known. `timeout_s` bounds
    the TCP connect, and each silence during the handshake.
    """

    def __init__(self, address: str, pin: str, cluster: str | None, ca: bytes, timeout_s: float) -> None:
        self.address = address
        # Duration of the latest handshake, which tells how slow the link is.
        self.handshake_s = 0.0
        self._cluster = cluster
        # During a CA rotation, the server chooses its certificate by the pin in this name.
        self._name = f"{pin}.{cluster or 'cluster'}.samira"
        self.ca = ca if pin_of(ca) == pin else self._fetch_ca(timeout_s)
        if pin_of(self.ca) != pin:
            raise Untrusted("the server does not match the link's pin: get the current link from `samira-node status`")

    def connect(self, protocol: str, timeout_s: float) -> ssl.SSLSocket:
        """Opens a verified connection with this ALPN protocol."""
        context = _context(protocol)
        context.load_verify_locations(cadata=self.ca)
        try:
            stream = self._handshake(context, timeout_s)
        except ssl.SSLCertVerificationError as error:
            raise Untrusted("the pinned CA did not sign the server's certificate: check the address") from error
        names = (stream.getpeercert() or {}).get("subjectAltName", ())
        expected = re.escape(self._cluster) if self._cluster else "[^.*]+"
        if not any(name[0] == "DNS" and re.fullmatch(rf"{expected}\.samira", str(name[1])) for name in names):
            stream.close()
            raise Untrusted("the state file belongs to another cluster: check the link, or use a new state file")
        return stream

    def _handshake(self, context: ssl.SSLContext, timeout_s: float) -> ssl.SSLSocket:
        with socket.create_connection(_host_and_port(self.address), timeout_s) as plain:
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            stream = context.wrap_socket(plain, server_hostname=self._name, do_handshake_on_connect=False)
        started_at = time.monotonic()
        try:
            _complete_handshake(stream, timeout_s)
        except BaseException:
            stream.close()
            raise
        self.handshake_s = time.monotonic() - started_at
        return stream

    def _fetch_ca(self, timeout_s: float) -> bytes:
        context = _context("samira/2")
        context.verify_mode = ssl.CERT_NONE
        chain = [b""]
        if sys.version_info >= (3, 13):
            with self._handshake(context, timeout_s) as stream:
                chain += stream.get_unverified_chain()
        else:
            # Before Python 3.13, only private hooks expose the chain, and `_msg_callback` is the only one in 3.9.
            def trace(_stream: object, direction: str, _version: int, record: int, kind: int, data: bytes) -> None:
                if (direction, record, kind) == ("read", _TLS_HANDSHAKE, _TLS_CERTIFICATE):
                    chain.extend(_certificates(data))

            context._msg_callback = trace  # type: ignore[attr-defined]
            self._handshake(context, timeout_s).close()
        return chain[-1]


def _complete_handshake(stream: ssl.SSLSocket, silence_s_max: float) -> None:
    # The socket's own timeout would apply to the whole handshake, and so could not tell a slow link from a dead server.
    give_up_at = time.monotonic() + _HANDSHAKE_S_MAX
    stream.setblocking(False)
    with selectors.DefaultSelector() as selector:
        selector.register(stream, selectors.EVENT_READ)
        while True:
            try:
                stream.do_handshake()
                break
            except ssl.SSLWantReadError:
                selector.modify(stream, selectors.EVENT_READ)
            except ssl.SSLWantWriteError:
                selector.modify(stream, selectors.EVENT_WRITE)
            if time.monotonic() > give_up_at or not selector.select(silence_s_max):
                raise TimeoutError("the TLS handshake timed out")
    stream.settimeout(silence_s_max)


def pin_of(certificate: bytes) -> str | None:
    """The pin of a DER certificate; `None` unless the bytes are exactly one certificate."""
    try:
        content, trailing = _der(certificate, _DER_SEQUENCE)
        fields, _ = _der(content, _DER_SEQUENCE)
        # RFC 5280, 4.1: version, serial number, algorithm, issuer, validity and subject precede the key.
        for tag in [_DER_VERSION, _DER_INTEGER] + 4 * [_DER_SEQUENCE]:
            _, fields = _der(fields, tag)
        _, rest = _der(fields, _DER_SEQUENCE)
    except ValueError:
        return None
    if trailing:  # OpenSSL would trust an appended certificate too.
        return None
    digest = hashlib.sha256(fields[: len(fields) - len(rest)]).digest()
    return base64.b32encode(digest[:16]).decode().rstrip("=").lower()


def _der(data: bytes, tag: int) -> tuple[bytes, bytes]:
    """Splits into the content of the first element, and what follows that element."""
    if len(data) < 2 or data[0] != tag or data[1] == 0x80:
        raise ValueError("unexpected tag, or indefinite length")
    start = 2 + max(data[1] - 0x80, 0)
    end = start + (int.from_bytes(data[2:start], "big") if start > 2 else data[1])
    if end > len(data):
        raise ValueError("truncated element")
    return data[start:end], data[end:]


def _certificates(message: bytes) -> list[bytes]:
    """The chain in a server's Certificate message (RFC 8446, 4.4.2)."""
    chain, at = [], 8
    while at < len(message):
        end = at + 3 + int.from_bytes(message[at : at + 3], "big")
        chain.append(message[at + 3 : end])
        at = end + 2 + int.from_bytes(message[end : end + 2], "big")
    return chain


def _context(protocol: str) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.check_hostname = False
    context.verify_flags |= _X509_V_FLAG_NO_CHECK_TIME
    context.set_alpn_protocols([protocol])
    # At 2.4 kbit/s, 300 bytes take a second. So leave out what only middleboxes need, and offer one key exchange that
    # every server accepts. OpenSSL's own first choice may cost another round trip, or 1,200 bytes.
    context.options &= ~(ssl.OP_ENABLE_MIDDLEBOX_COMPAT | _SSL_OP_TLSEXT_PADDING)
    try:
        context.set_ecdh_curve("X25519")
    except (ssl.SSLError, ValueError):
        context.set_ecdh_curve("prime256v1")  # Python 3.9 cannot choose X25519.
    return context


def _host_and_port(address: str) -> tuple[str, int]:
    try:
        parts = urlsplit(f"//{address}")
        if parts.hostname:
            return parts.hostname.encode("idna").decode(), parts.port or _DEFAULT_PORT
    except ValueError:
        pass
    raise OSError(f"invalid address {address!r}")
