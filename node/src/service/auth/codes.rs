//! Random codes for links, tokens and push topics.

use data_encoding::BASE32_NOPAD;
use node_base::env::Entropy;

/// Random bytes of a code or a token.
const CODE_BYTES: usize = 16;

/// A new code, in lowercase base32.
pub(in crate::service) fn random_code(entropy: Entropy) -> Result<String, getrandom::Error> {
    Ok(BASE32_NOPAD.encode(&entropy.bytes::<CODE_BYTES>()?).to_lowercase())
}
