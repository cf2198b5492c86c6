//! Random codes for links, tokens and push topics.

use data_encoding::BASE32_NOPAD;
use node_base::env::Entropy;

/// Number of random bytes in a code or a token, which gives it 128 bits.
const CODE_BYTES: usize = 16;

/// Generates a random code of 26 lowercase base32 characters.
pub(in crate::service) fn random_code(entropy: Entropy) -> Result<String, getrandom::Error> {
    Ok(BASE32_NOPAD.encode(&entropy.bytes::<CODE_BYTES>()?).to_lowercase())
}
