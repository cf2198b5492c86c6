//! The part of STUN (RFC 8489) and TURN (RFC 8656) that the check of a relay needs: encoding requests, and decoding
//! responses. This module does no I/O. Responses are untrusted.

use std::net::IpAddr;

use md5::{Digest as _, Md5};
use ring::hmac;

/// Length of a message's header, in bytes.
pub(super) const HEADER_BYTES: usize = 20;

/// Length of the attribute MESSAGE-INTEGRITY with its type and length, in bytes.
const INTEGRITY_BYTES: usize = 24;

const MAGIC_COOKIE: [u8; 4] = [0x21, 0x12, 0xa4, 0x42];

/// The bits of a message's type that hold its class, and their values in responses.
const CLASS_MASK: u16 = 0x0110;
const CLASS_SUCCESS: u16 = 0x0100;
const CLASS_ERROR: u16 = 0x0110;

const FAMILY_IPV4: u8 = 1;
const FAMILY_IPV6: u8 = 2;

/// The random number that matches a response with its request.
pub(super) type TransactionId = [u8; 12];

/// The method of a request, as the message's type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Method(u16);

impl Method {
    pub(super) const ALLOCATE: Method = Method(0x0003);
    pub(super) const REFRESH: Method = Method(0x0004);
    pub(super) const CREATE_PERMISSION: Method = Method(0x0008);
}

/// The type of an attribute.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Attribute(u16);

impl Attribute {
    const USERNAME: Attribute = Attribute(0x0006);
    const MESSAGE_INTEGRITY: Attribute = Attribute(0x0008);
    const ERROR_CODE: Attribute = Attribute(0x0009);
    pub(super) const LIFETIME: Attribute = Attribute(0x000d);
    pub(super) const XOR_PEER_ADDRESS: Attribute = Attribute(0x0012);
    const REALM: Attribute = Attribute(0x0014);
    const NONCE: Attribute = Attribute(0x0015);
    pub(super) const XOR_RELAYED_ADDRESS: Attribute = Attribute(0x0016);
    pub(super) const REQUESTED_TRANSPORT: Attribute = Attribute(0x0019);
}

/// What a client adds to its requests after the server's challenge (RFC 8489, section 9.2).
pub(super) struct LongTermCredential {
    username: String,
    realm: Vec<u8>,
    nonce: Vec<u8>,
    pub(super) key: hmac::Key,
}

impl LongTermCredential {
    /// Answers a challenge. Returns `None` if it lacks a realm or a nonce, or if one exceeds the RFC's bound.
    pub(super) fn for_challenge(challenge: &Response, username: &str, password: &str) -> Option<LongTermCredential> {
        let text = |attribute| challenge.value(attribute).filter(|value| value.len() <= 763);
        Some(LongTermCredential::new(username, password, text(Attribute::REALM)?, text(Attribute::NONCE)?))
    }

    fn new(username: &str, password: &str, realm: &[u8], nonce: &[u8]) -> LongTermCredential {
        let digest = Md5::digest([username.as_bytes(), realm, password.as_bytes()].join(&b':'));
        let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &digest);
        LongTermCredential { username: username.to_owned(), realm: realm.to_vec(), nonce: nonce.to_vec(), key }
    }
}

/// An encoded request, to which attributes can be appended.
pub(super) struct Request {
    method: Method,
    id: TransactionId,
    bytes: Vec<u8>,
}

impl Request {
    pub(super) fn new(method: Method, id: TransactionId) -> Request {
        let bytes = [&method.0.to_be_bytes()[..], &[0, 0], &MAGIC_COOKIE, &id].concat();
        Request { method, id, bytes }
    }

    pub(super) fn with(mut self, attribute: Attribute, value: &[u8]) -> Request {
        self.bytes.extend(attribute.0.to_be_bytes());
        self.bytes.extend(encode_length(value.len()));
        self.bytes.extend(value);
        self.bytes.resize(self.bytes.len().next_multiple_of(4), 0);
        let body_length = encode_length(self.bytes.len() - HEADER_BYTES);
        self.bytes[2..4].copy_from_slice(&body_length);
        self
    }

    /// Appends an attribute of the XOR address form. Its port is 0, since a permission covers all ports.
    pub(super) fn with_address(self, attribute: Attribute, address: IpAddr) -> Request {
        let (family, masked) = match address {
            IpAddr::V4(address) => (FAMILY_IPV4, mask(&address.octets(), self.id)),
            IpAddr::V6(address) => (FAMILY_IPV6, mask(&address.octets(), self.id)),
        };
        let value = [vec![0, family], mask(&[0, 0], self.id), masked].concat();
        self.with(attribute, &value)
    }

    /// Appends the credential and MESSAGE-INTEGRITY, which must be the last attribute.
    pub(super) fn signed(self, credential: &LongTermCredential) -> Request {
        let request = self
            .with(Attribute::USERNAME, credential.username.as_bytes())
            .with(Attribute::NONCE, &credential.nonce)
            .with(Attribute::REALM, &credential.realm);
        let tag = hmac::sign(&credential.key, &integrity_input(&request.bytes));
        request.with(Attribute::MESSAGE_INTEGRITY, tag.as_ref())
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.bytes
    }
}

/// A well-formed response to a known request.
pub(super) struct Response {
    id: TransactionId,
    /// The code of an error response, such as 401; `None` for a success.
    pub(super) error: Option<u16>,
    /// The attributes before MESSAGE-INTEGRITY. Later ones are not authenticated, and so are left out.
    attributes: Vec<(Attribute, Vec<u8>)>,
    integrity: Option<Integrity>,
}

/// The HMAC of a response, and the bytes that it covers.
struct Integrity {
    input: Vec<u8>,
    tag: Vec<u8>,
}

impl Response {
    /// Decodes `message`. Returns `None` if it is malformed, or is not a response to `request`.
    pub(super) fn decode(message: &[u8], request: &Request) -> Option<Response> {
        let (header, mut rest) = message.split_first_chunk()?;
        let message_type = u16::from_be_bytes([header[0], header[1]]);
        let is_for_request = Method(message_type & !CLASS_MASK) == request.method && header[8..] == request.id;
        if body_bytes(header)? != rest.len() || !is_for_request {
            return None;
        }

        let mut response = Response { id: request.id, error: None, attributes: Vec::new(), integrity: None };
        while !rest.is_empty() && response.integrity.is_none() {
            let preceding = &message[..message.len() - rest.len()];
            let (&[type_high, type_low, length_high, length_low], body) = rest.split_first_chunk()?;
            let length = usize::from(u16::from_be_bytes([length_high, length_low]));
            let value = body.get(..length)?.to_vec();
            rest = body.get(length.next_multiple_of(4)..)?;
            match Attribute(u16::from_be_bytes([type_high, type_low])) {
                Attribute::MESSAGE_INTEGRITY => {
                    response.integrity = Some(Integrity { input: integrity_input(preceding), tag: value });
                }
                attribute => response.attributes.push((attribute, value)),
            }
        }

        match message_type & CLASS_MASK {
            CLASS_SUCCESS => {}
            CLASS_ERROR => {
                let &[_, _, hundreds, number] = response.value(Attribute::ERROR_CODE)?.first_chunk()?;
                response.error = Some(u16::from(hundreds & 0b111) * 100 + u16::from(number));
            }
            _ => return None,
        }
        Some(response)
    }

    /// Whether the response has a MESSAGE-INTEGRITY that was made with `key`.
    pub(super) fn is_signed_with(&self, key: &hmac::Key) -> bool {
        self.integrity.as_ref().is_some_and(|Integrity { input, tag }| hmac::verify(key, input, tag).is_ok())
    }

    /// The IP address in an attribute of the XOR address form; `None` if it is missing or malformed.
    pub(super) fn address(&self, attribute: Attribute) -> Option<IpAddr> {
        let (&[_, family, _, _], masked) = self.value(attribute)?.split_first_chunk()?;
        let octets = mask(masked, self.id);
        match family {
            FAMILY_IPV4 => <[u8; 4]>::try_from(octets).ok().map(IpAddr::from),
            FAMILY_IPV6 => <[u8; 16]>::try_from(octets).ok().map(IpAddr::from),
            _ => None,
        }
    }

    fn value(&self, wanted: Attribute) -> Option<&[u8]> {
        self.attributes.iter().find(|(attribute, _)| *attribute == wanted).map(|(_, value)| value.as_slice())
    }
}

/// The number of bytes that follow this header; `None` if it is not the header of a STUN message.
pub(super) fn body_bytes(header: &[u8; HEADER_BYTES]) -> Option<usize> {
    (header[4..8] == MAGIC_COOKIE).then(|| usize::from(u16::from_be_bytes([header[2], header[3]])))
}

/// The input of the HMAC: the message before MESSAGE-INTEGRITY, with a length that includes that attribute.
fn integrity_input(preceding: &[u8]) -> Vec<u8> {
    let mut input = preceding.to_vec();
    input[2..4].copy_from_slice(&encode_length(preceding.len() - HEADER_BYTES + INTEGRITY_BYTES));
    input
}

/// Encodes a length field. Only a malformed response can exceed its range, and then fails authentication.
fn encode_length(bytes: usize) -> [u8; 2] {
    u16::try_from(bytes).unwrap_or(u16::MAX).to_be_bytes()
}

/// Masks or unmasks a port or an IP address (RFC 8489, section 14.2).
fn mask(bytes: &[u8], id: TransactionId) -> Vec<u8> {
    bytes.iter().zip(MAGIC_COOKIE.iter().chain(&id).cycle()).map(|(byte, mask)| byte ^ mask).collect()
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;
    use proptest::prelude::*;

    use super::*;

    const BINDING: Method = Method(0x0001);
    const XOR_MAPPED_ADDRESS: Attribute = Attribute(0x0020);

    /// RFC 5769, section 2.2.
    const IPV4_RESPONSE: &str = "0101003c 2112a442 b7e7a701 bc34d686 fa87dfae 8022000b 74657374 20766563 746f7220 \
        00200008 0001a147 e112a643 00080014 2b91f599 fd9e90c3 8c7489f9 2af9ba53 f06be7d7 80280004 c07d4c96";

    /// RFC 5769, section 2.3.
    const IPV6_RESPONSE: &str = "01010048 2112a442 b7e7a701 bc34d686 fa87dfae 8022000b 74657374 20766563 746f7220 \
        00200014 0002a147 0113a9fa a5d3f179 bc25f4b5 bed2b9d9 00080014 a382954e 4be67bf1 1784c97c 8292c275 bfe3ed41 \
        80280004 c8fb0b4c";

    /// RFC 5769, section 2.4.
    const LONG_TERM_REQUEST: &str = "00010060 2112a442 78ad3433 c6ad72c0 29da412e 00060012 e3839ee3 8388e383 aae38383 \
        e382afe3 82b90000 0015001c 662f2f34 39396b39 35346436 4f4c3334 6f4c3946 53547679 36347341 0014000b 6578616d \
        706c652e 6f726700 00080014 f6702465 6dd64a3e 02b8e071 2e85c9a2 8ca89666";

    fn bytes(hex: &str) -> Vec<u8> {
        HEXLOWER.decode(hex.replace(' ', "").as_bytes()).unwrap()
    }

    /// An empty Binding request with the transaction id of a test vector.
    fn request_of(vector: &str) -> Request {
        Request::new(BINDING, bytes(vector)[8..HEADER_BYTES].try_into().unwrap())
    }

    fn is_authentic(message: &[u8]) -> bool {
        let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, b"VOkJxbRl1RmTxUk/WvJxBt");
        Response::decode(message, &request_of(IPV4_RESPONSE)).is_some_and(|response| response.is_signed_with(&key))
    }

    /// A response of this type to the request of [`IPV4_RESPONSE`].
    fn response_with(message_type: u16, body: &[u8]) -> Option<Response> {
        let request = request_of(IPV4_RESPONSE);
        let message = [&message_type.to_be_bytes(), &encode_length(body.len()), &request.bytes[4..], body].concat();
        Response::decode(&message, &request)
    }

    #[test]
    fn signed_request_matches_rfc_5769() {
        let nonce = b"f//499k954d6OL34oL9FSTvy64sA";
        let credential = LongTermCredential::new("マトリックス", "TheMatrIX", b"example.org", nonce);
        assert_eq!(request_of(LONG_TERM_REQUEST).signed(&credential).bytes(), bytes(LONG_TERM_REQUEST));
    }

    #[test]
    fn addresses_match_rfc_5769() {
        for (vector, address) in [(IPV4_RESPONSE, "192.0.2.1"), (IPV6_RESPONSE, "2001:db8:1234:5678:11:2233:4455:6677")]
        {
            let address: IpAddr = address.parse().unwrap();
            let response = Response::decode(&bytes(vector), &request_of(vector)).unwrap();
            assert_eq!(response.error, None);
            assert_eq!(response.address(XOR_MAPPED_ADDRESS), Some(address));
            assert!(is_authentic(&bytes(vector)));

            let request = request_of(vector).with_address(Attribute::XOR_PEER_ADDRESS, address);
            assert!(request.bytes().ends_with(&response.value(XOR_MAPPED_ADDRESS).unwrap()[4..]));
        }
    }

    #[test]
    fn rejects_every_truncation() {
        let message = bytes(IPV6_RESPONSE);
        for length in 0..message.len() {
            assert!(Response::decode(&message[..length], &request_of(IPV6_RESPONSE)).is_none(), "{length}");
        }
    }

    #[test]
    fn detects_a_change_of_any_byte_before_the_fingerprint() {
        let original = bytes(IPV4_RESPONSE);
        for index in 0..original.len() - 8 {
            let mut message = original.clone();
            message[index] ^= 1;
            assert!(!is_authentic(&message), "{index}");
        }
    }

    #[test]
    fn error_response_needs_a_complete_code() {
        let body = bytes("00090004 00000456");
        assert_eq!(response_with(0x0111, &body).unwrap().error, Some(486));
        for length in 0..body.len() {
            assert!(response_with(0x0111, &body[..length]).is_none(), "{length}");
        }
    }

    #[test]
    fn echoed_request_is_no_response() {
        let request = request_of(IPV4_RESPONSE);
        assert!(Response::decode(request.bytes(), &request).is_none());
    }

    proptest! {
        // Small bytes form known attribute types and lengths that fit, so that many of the bodies decode.
        #[test]
        fn arbitrary_attributes_cause_no_panic(body in prop::collection::vec(prop_oneof![3 => Just(0), 1 => 0..24_u8], 0..64)) {
            for response in [0x0101, 0x0111].into_iter().filter_map(|message_type| response_with(message_type, &body)) {
                response.address(Attribute::XOR_RELAYED_ADDRESS);
                LongTermCredential::for_challenge(&response, "user", "password");
            }
        }
    }
}
