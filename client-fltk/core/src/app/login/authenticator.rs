//! The URI in the QR code from which an authenticator app takes a new second factor (Google's "Key Uri Format").

use crate::app::strings;

/// Longest organisation name and user name in the URI, in bytes after percent-encoding, where one character takes up to 12.
/// The names only label the entry in the app. In full they could need a QR code that fits neither the form nor a terminal.
const ISSUER_BYTES_MAX: usize = 72;
const ACCOUNT_BYTES_MAX: usize = 120;

/// Returns the `otpauth` URI for a `secret` in base32. Any names are accepted, and long ones are shortened.
pub fn authenticator_uri(organisation: &str, username: &str, secret: &str) -> String {
    let mut issuer = label(organisation, ISSUER_BYTES_MAX);
    if issuer.is_empty() {
        issuer = strings::PRODUCT_NAME.to_string();
    }
    let mut account = label(username, ACCOUNT_BYTES_MAX);
    if account.is_empty() {
        // Some apps refuse an entry without an account.
        account.clone_from(&issuer);
    }
    format!("otpauth://totp/{issuer}:{account}?secret={secret}&issuer={issuer}")
}

/// Percent-encodes as many whole characters of a name as fit into `bytes_max`.
fn label(name: &str, bytes_max: usize) -> String {
    let mut encoded = String::new();
    for character in name.trim().chars() {
        let next = match character {
            // Apps decode the label first, and then split it at the colon, or take it for a path.
            ':' | '/' => "_".to_owned(),
            'A'..='Z' | 'a'..='z' | '0'..='9' | '-' | '.' | '_' => character.to_string(),
            _ => character.to_string().bytes().map(|byte| format!("%{byte:02X}")).collect(),
        };
        if encoded.len() + next.len() > bytes_max {
            break;
        }
        encoded += &next;
    }
    // Apps trim the issuer in the label, and then compare it with the parameter.
    encoded.trim_end_matches("%20").to_owned()
}

#[cfg(test)]
mod tests {
    use wire::limits::NAME_CHARS_MAX;

    use super::*;
    use crate::qr;

    #[test]
    fn names_cannot_change_the_structure_of_the_uri() {
        let cases = [
            ("Fjord School", "ann", "Fjord%20School:ann?secret=KEY&issuer=Fjord%20School"),
            ("R&D: 100%", "a:b/c", "R%26D_%20100%25:a_b_c?secret=KEY&issuer=R%26D_%20100%25"),
            ("a+b", "who?#1=ø", "a%2Bb:who%3F%231%3D%C3%B8?secret=KEY&issuer=a%2Bb"),
            (" ", "", "Samira:Samira?secret=KEY&issuer=Samira"),
        ];
        for (organisation, username, expected) in cases {
            assert_eq!(authenticator_uri(organisation, username, "KEY"), format!("otpauth://totp/{expected}"));
        }
    }

    #[test]
    fn longest_names_give_a_qr_code_that_fits_a_terminal() {
        for character in ["a", "ж", "学", "𠮷"] {
            let name = character.repeat(NAME_CHARS_MAX);
            let uri = authenticator_uri(&name, &name, &"A".repeat(32));
            assert!(qr::matrix(&uri).unwrap().len() <= 80, "{uri}");
        }
    }

    #[test]
    fn long_name_is_cut_between_characters() {
        assert_eq!(label("ab 学校", 20), "ab%20%E5%AD%A6");
        assert_eq!(label("ab 学校", 10), "ab");
    }
}
