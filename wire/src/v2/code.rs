//! Numeric error codes. Numbers are never reused, and new ones are only appended.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::samira2::table::{Input, Output, Value};

/// Reaction of a client to an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remedy {
    /// Send the same request again later, to this node or another. A write keeps its sequence number.
    Retry,
    /// Log in or resume, then ask again.
    LogIn,
    /// Leave it to the user, because the same request would fail again. A write has used up its sequence number.
    GiveUp,
}

macro_rules! codes {
    ($($(#[doc = $doc:literal])+ $name:ident = $number:literal $remedy:ident,)+) => {
        /// Reason why a request was refused or a connection closed.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
        #[non_exhaustive]
        pub enum Code {
            $($(#[doc = $doc])+ $name,)+
            /// A number that this build does not know. Its range decides the remedy, see [`Code::remedy`].
            Unknown(u16),
        }

        impl Code {
            /// All known codes, in the order of their numbers.
            pub const ALL: &'static [Self] = &[$(Self::$name,)+];

            /// Number of this code on the wire.
            #[must_use]
            pub const fn number(self) -> u16 {
                match self {
                    $(Self::$name => $number,)+
                    Self::Unknown(number) => number,
                }
            }

            /// Code with this number; [`Code::Unknown`] if this build has none.
            #[must_use]
            pub const fn from_number(number: u16) -> Self {
                match number {
                    $($number => Self::$name,)+
                    unknown => Self::Unknown(unknown),
                }
            }
        }

        #[cfg(test)]
        const REMEDIES: &[(Code, Remedy)] = &[$((Code::$name, Remedy::$remedy),)+];
    };
}

codes! {
    // 1 to 99: the same request may succeed later.
    /// Too many requests are queued, or the account has exceeded its rate limit.
    Busy = 1 Retry,
    /// No majority answered, and this attempt stored nothing.
    Unavailable = 2 Retry,
    /// The write was proposed, but its outcome is unknown. Retrying it shows whether it was stored.
    Undecided = 3 Retry,
    /// The node is stopping. Another one can answer.
    Stopping = 4 Retry,
    /// An earlier write is not applied yet. The client sends its writes again from the first unanswered one.
    OutOfOrder = 5 Retry,
    /// Reading from the database of this node failed.
    ReadFailed = 6 Retry,
    /// The client sent no complete frame within the timeout, so the connection ends.
    Silent = 7 Retry,
    /// This node cannot take the file now, for example because its disk is full. Another one may.
    FileUnavailable = 8 Retry,
    // 100 to 199: the client has to log in first.
    /// Nobody is logged in on this connection.
    NotLoggedIn = 100 LogIn,
    /// The user is unknown, or the password is wrong.
    BadCredentials = 101 LogIn,
    /// The token is not valid, or not any more.
    BadToken = 102 LogIn,
    /// An old token was used again, so somebody else may have a copy. The device was logged out everywhere.
    TokenReused = 103 LogIn,
    /// The device was logged out, or its account was deleted.
    Revoked = 104 LogIn,
    /// The session began without a majority and may only read.
    ReadOnly = 105 Retry,
    // From 200 on: the same request would fail again, with one exception.
    /// The request cannot be decoded, or a value in it breaks a bound.
    Malformed = 200 GiveUp,
    /// No request has that name.
    UnknownRequest = 201 GiveUp,
    /// The node does not support any version that the client offers.
    Version = 202 GiveUp,
    /// Passwords and tokens must not cross a network in plaintext. The client connects with TLS instead.
    PlaintextRefused = 203 GiveUp,
    /// Another account has that user name, or one that collides with it.
    NameTaken = 204 GiveUp,
    /// The text breaks the rules for names.
    NameRefused = 205 GiveUp,
    /// This cluster is closed to sign-up, or needs an invitation.
    SignupClosed = 206 GiveUp,
    /// No account has that name.
    NoSuchUser = 207 GiveUp,
    /// The conversation does not exist, or the user is not in it.
    NoSuchConversation = 208 GiveUp,
    /// The other member of the conversation has deleted the account.
    PeerGone = 209 GiveUp,
    /// Somebody else sent one of these messages. None of them is deleted or edited.
    NotYours = 210 GiveUp,
    /// The write was applied so long ago that its reply is no longer kept.
    AlreadyDone = 211 GiveUp,
    /// The user has no such device.
    NoSuchDevice = 212 GiveUp,
    /// More requests are open than the node allows.
    TooManyRequests = 213 Retry,
    /// The password is wrong. The user stays logged in.
    WrongPassword = 214 GiveUp,
    /// The request does not fit the state of the connection, like a second hello.
    OutOfPlace = 215 GiveUp,
    /// No majority of the servers has free disk space. Requests that need space are refused until there is more; all
    /// others still work.
    DiskFull = 217 GiveUp,
    /// The account's messages or files have reached their quota. Deleting some frees space.
    QuotaReached = 218 GiveUp,
    /// The device has used this sequence number for a different write, so this one was not applied. The device runs
    /// twice, or was restored from an old copy.
    NumberTaken = 219 GiveUp,
    // 220 is retired. Releases up to 0.2.0 know it as `not_yet`.
    /// The user's role, the policy or a block does not permit this, or the room is archived. The text gives the reason.
    NotAllowed = 221 GiveUp,
    /// The room has the maximum number of members, or a user is in the maximum number of rooms.
    RoomFull = 222 GiveUp,
    /// The settings of the room have changed since the client read them, or the alarm is no longer open.
    Outdated = 223 GiveUp,
    /// The message or the report does not exist, or the user cannot see it.
    NoSuchMessage = 224 GiveUp,
    /// The invitation or reset link is unknown, used up, expired or revoked.
    BadInvitation = 225 GiveUp,
    /// The account is suspended. Only a client that knows the password is told so.
    Suspended = 226 GiveUp,
    /// The cluster would have no administrator left.
    LastAdmin = 227 GiveUp,
    /// There would be too many invitations, blocks, reports or reactions. The text names the limit.
    LimitReached = 228 GiveUp,
    /// The file does not exist, the user cannot see it, or it cannot be attached because it is not `stored`.
    NoSuchFile = 229 GiveUp,
    /// The file is larger than the policy allows, or files are turned off.
    FileTooLarge = 230 GiveUp,
    /// No majority of the servers has space for the file. Text still works.
    FilesFull = 231 GiveUp,
    /// The request needs a recent password. Send `reauthenticate`, and then the request again. A write needs a new
    /// sequence number.
    PasswordNeeded = 232 GiveUp,
    /// The new password is a common one, or the name of its account.
    WeakPassword = 233 GiveUp,
    /// Push is off, or does not go to this endpoint.
    PushRefused = 234 GiveUp,
    /// The push service has not accepted a test notification.
    PushFailed = 235 GiveUp,
    /// The password is right, and the account needs `sign_in` with a valid one-time code.
    OtpNeeded = 236 GiveUp,
    /// The policy requires a second factor that the account lacks. This answers a login with the right password, and any
    /// use of an administrator's powers.
    EnrolmentNeeded = 237 GiveUp,
    /// The directory or provider is off, does not answer, or has sent something invalid.
    SourceFailed = 238 GiveUp,
    /// The alarm was not raised, because it could not be stored in time.
    AlarmTooLate = 239 GiveUp,
}

impl Code {
    /// Reaction of a client to this code. The range of an unknown number decides: below 100 retry, below 200 log in,
    /// otherwise give up.
    #[must_use]
    pub const fn remedy(self) -> Remedy {
        match self {
            Self::ReadOnly | Self::TooManyRequests => Remedy::Retry,
            other => match other.number() {
                0..100 => Remedy::Retry,
                100..200 => Remedy::LogIn,
                _ => Remedy::GiveUp,
            },
        }
    }
}

impl Default for Code {
    fn default() -> Self {
        Self::Unknown(0)
    }
}

impl super::redact::SafeToLog for Code {}

impl Value<'_> for Code {
    fn read(&mut self, input: &mut Input<'_>) {
        *self = Self::from_number(input.unsigned_16());
    }

    fn write(&self, out: &mut impl Output) {
        out.unsigned(self.number().into());
    }

    fn is_left_out(&self) -> bool {
        self.number() == 0
    }
}

impl Serialize for Code {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u16(self.number())
    }
}

impl<'de> Deserialize<'de> for Code {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        u16::deserialize(deserializer).map(Self::from_number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_unique_and_determine_the_remedy() {
        for pair in REMEDIES.windows(2) {
            assert!(pair[0].0.number() < pair[1].0.number(), "{:?}", pair[1].0);
        }
        for &(code, remedy) in REMEDIES {
            assert_eq!(code.remedy(), remedy, "{code:?}");
            assert_eq!(Code::from_number(code.number()), code);
        }
        assert_eq!(Code::from_number(999), Code::Unknown(999));
    }
}
