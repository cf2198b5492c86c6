//! Reads from a person's entry whether the directory still lets them log in.
//!
//! The attributes of both presets are always requested. A directory omits those that it does not know.

use chrono::NaiveDateTime;

/// The attributes that [`Standing::read`] needs.
pub(super) const ATTRIBUTES: [&str; 8] = [
    LOCKED_TIME,
    FAILURE_TIME,
    END_TIME,
    SHADOW_EXPIRE,
    ACCOUNT_LOCK,
    ACCOUNT_EXPIRES,
    ACCOUNT_CONTROL,
    COMPUTED_ACCOUNT_CONTROL,
];

// OpenLDAP's password policy (draft-behera-ldap-password-policy, section 5.3).
const LOCKED_TIME: &str = "pwdAccountLockedTime";
const FAILURE_TIME: &str = "pwdFailureTime";
const END_TIME: &str = "pwdEndTime";

/// The day on which a POSIX account expires, counted from 1970 (RFC 2307, shadow(5)).
const SHADOW_EXPIRE: &str = "shadowExpire";

/// `true` for an account that is disabled in 389 Directory Server or FreeIPA.
const ACCOUNT_LOCK: &str = "nsAccountLock";

// Active Directory (MS-ADA1 and MS-ADTS).
const ACCOUNT_EXPIRES: &str = "accountExpires";
const ACCOUNT_CONTROL: &str = "userAccountControl";
const COMPUTED_ACCOUNT_CONTROL: &str = "msDS-User-Account-Control-Computed";
const UF_ACCOUNTDISABLE: u64 = 0x2;
const UF_LOCKOUT: u64 = 0x10;

/// Milliseconds from 1601, where the times of Active Directory begin, to 1970.
const WINDOWS_EPOCH_MS: u64 = 11_644_473_600_000;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Length of a GeneralizedTime up to its seconds, as in `20270103140000`.
const SECONDS_LEN: usize = 14;

/// Whether the directory lets a person log in.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Standing {
    /// An administrator of the directory has disabled or locked the account.
    pub is_disabled: bool,
    /// The directory has locked the account after wrong passwords, and may still refuse the right one. Anybody can cause
    /// that, so it is no reason to log the owner out.
    pub is_locked_out: bool,
    /// When the account expires, in milliseconds since 1970; `None` for never.
    pub expires_ms: Option<u64>,
}

impl Standing {
    /// Whether the account is neither disabled nor expired at `now_ms`, in milliseconds since 1970.
    pub fn is_active(self, now_ms: u64) -> bool {
        !self.is_disabled && self.expires_ms.is_none_or(|expires_ms| now_ms < expires_ms)
    }

    /// Interprets the [`ATTRIBUTES`] of an entry, whose values `values_of` returns. A malformed value counts as absent.
    pub(super) fn read<'a>(values_of: impl Fn(&str) -> &'a [String]) -> Standing {
        let text = |name| values_of(name).first().map(String::as_str);
        let number = |name| text(name).and_then(|text| text.parse::<u64>().ok());
        let has_flag = |name, flag| number(name).is_some_and(|flags| flags & flag != 0);

        // OpenLDAP has one attribute for both kinds of lock. It dates a lockout with the failure that has caused it.
        let locked_at = text(LOCKED_TIME).map(|time| time.get(..SECONDS_LEN).unwrap_or(time));
        let is_locked_by_failure =
            locked_at.is_some_and(|time| values_of(FAILURE_TIME).iter().any(|failure| failure.starts_with(time)));

        // For both numbers, 0 means never. Active Directory counts in units of 100 ns.
        let expiries = [
            text(END_TIME).and_then(generalized_time_ms),
            number(SHADOW_EXPIRE).filter(|&days| days > 0).map(|days| days.saturating_mul(DAY_MS)),
            number(ACCOUNT_EXPIRES)
                .filter(|&time| time > 0)
                .map(|time| (time / 10_000).saturating_sub(WINDOWS_EPOCH_MS)),
        ];

        Standing {
            is_disabled: (locked_at.is_some() && !is_locked_by_failure)
                || text(ACCOUNT_LOCK).is_some_and(|value| value.eq_ignore_ascii_case("true"))
                || has_flag(ACCOUNT_CONTROL, UF_ACCOUNTDISABLE),
            is_locked_out: is_locked_by_failure || has_flag(COMPUTED_ACCOUNT_CONTROL, UF_LOCKOUT),
            expires_ms: expiries.into_iter().flatten().min(),
        }
    }
}

/// Converts a GeneralizedTime (RFC 4517, section 3.3.13) to milliseconds since 1970. Earlier times become 0. Minutes and
/// seconds may be missing, and the time zone is taken to be UTC, as the password policy recommends.
fn generalized_time_ms(text: &str) -> Option<u64> {
    let digits: String = text.chars().take_while(char::is_ascii_digit).collect();
    let time = NaiveDateTime::parse_from_str(&format!("{digits:0<SECONDS_LEN$}"), "%Y%m%d%H%M%S").ok()?;
    Some(u64::try_from(time.and_utc().timestamp_millis()).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use super::*;

    /// 3 January 2027, 14:00 UTC.
    const NOW_MS: u64 = 1_798_984_800_000;

    fn standing(attributes: &[(&str, &str)]) -> Standing {
        let values: HashMap<_, _> = attributes.iter().map(|&(name, value)| (name, [value.to_owned()])).collect();
        Standing::read(|name| values.get(name).map_or(&[], |values| &values[..]))
    }

    #[test]
    fn disabled_and_expired_accounts_are_not_active() {
        for (name, value, is_active) in [
            (LOCKED_TIME, "000001010000Z", false),
            (LOCKED_TIME, "20270103135900Z", false),
            (END_TIME, "20270103135959Z", false),
            (END_TIME, "202701031401Z", true),
            (END_TIME, "000001010000Z", false),
            (END_TIME, "soon", true),
            (SHADOW_EXPIRE, "1", false),
            (SHADOW_EXPIRE, "20822", true),
            (SHADOW_EXPIRE, "0", true),
            (SHADOW_EXPIRE, "-1", true),
            (ACCOUNT_LOCK, "TRUE", false),
            (ACCOUNT_LOCK, "false", true),
            (ACCOUNT_CONTROL, "514", false),
            (ACCOUNT_CONTROL, "512", true),
            (ACCOUNT_EXPIRES, "134434583990000000", false),
            (ACCOUNT_EXPIRES, "134434584010000000", true),
            (ACCOUNT_EXPIRES, "0", true),
            (ACCOUNT_EXPIRES, "9223372036854775807", true),
        ] {
            assert_eq!(standing(&[(name, value)]).is_active(NOW_MS), is_active, "{name}: {value}");
        }
    }

    #[test]
    fn a_lockout_after_wrong_passwords_leaves_the_account_active() {
        let openldap = standing(&[(LOCKED_TIME, "20270103135900Z"), (FAILURE_TIME, "20270103135900.123456Z")]);
        let active_directory = standing(&[(COMPUTED_ACCOUNT_CONTROL, "16")]);
        for found in [openldap, active_directory] {
            assert!(found.is_locked_out && found.is_active(NOW_MS), "{found:?}");
        }
        let locked_later = standing(&[(LOCKED_TIME, "20270103135900Z"), (FAILURE_TIME, "20270102080000.5Z")]);
        assert!(!locked_later.is_active(NOW_MS));
    }
}
