//! The fields of the requests for logins with LDAP, OpenID Connect, login links and second factors (docs/wire.md,
//! section 31).

#[cfg(doc)]
use super::Request;
use crate::v2::content::{messages, numbered};

numbered! {
    /// The method by which a user authenticates.
    #[derive(Default)]
    Method {
        /// The cluster checks the user's password against its own stored hash.
        #[default]
        Password = 0,
        /// An LDAP directory checks the user's password.
        Directory = 1,
        /// The user logs in at an OpenID Connect provider.
        Provider = 2,
        /// The user opens a single-use login link, which a logged-in device or an operator has created.
        Link = 3,
    }
}

numbered! {
    /// Something that has happened to the second factor of an account, and that its owner should know about.
    SecurityEvent {
        /// Somebody has entered the right password, and then a wrong code.
        WrongCode = 1,
        /// The second factor was turned on or replaced. All other devices were logged out.
        FactorEnrolled = 2,
        /// The second factor was turned off with a right code.
        FactorRemoved = 3,
        /// An administrator or operator has removed the second factor. All devices were logged out.
        FactorReset = 4,
    }
}

impl SecurityEvent {
    /// Name of the synced table whose [`Record`](crate::v2::item::Record)s map the number of each event to the time at
    /// which it last happened, in milliseconds since 1970, UTC.
    pub const TIMES: &'static str = "security_events";

    /// Name of the synced table that maps the number of each event to the id of the device that has caused it, if that
    /// is known. That device need not warn its user. The two tables may change in either order.
    pub const DEVICES: &'static str = "security_event_devices";
}

messages! {
    /// Content of [`Request::SignIn`].
    SignIn<'a> as OwnedSignIn {
        /// The authentication [`Method`], as its number.
        method: u64,
        /// The user name. With [`Method::Directory`] it is the user's name in the LDAP directory.
        username: &'a str => public,
        /// The secret that authenticates the user. Depending on `method`, it is the hexadecimal SHA-256 of the
        /// password, the LDAP password as typed, the OpenID Connect authorization code, or the code from the login
        /// link.
        password: &'a str => private,
        /// With [`Method::Provider`], the PKCE verifier, which the reply to `challenge` has returned as `secret`.
        verifier: &'a str => private,
        /// With [`Method::Provider`], the redirect URI that was sent in the `challenge` request.
        url: &'a str => public,
        /// The user name to choose if this login creates an account. If it is empty, the name that the directory or
        /// provider proposes is used.
        name: &'a str => public,
        /// The code of a password reset link, in order to link that link's account to the external identity that logs
        /// in; otherwise empty.
        invitation: &'a str => private,
        /// The code for the second factor, either a TOTP code or a recovery code; empty if the user has entered none.
        otp: &'a str => private,
        /// To turn the second factor on, the new TOTP secret from the reply to `challenge`; otherwise empty.
        secret: &'a str => private,
        /// Whether this login also turns the account's second factor off, which needs a correct `otp`.
        remove: bool,
        /// If not 0, the login is refused unless it leads to the account with this id.
        user: u64,
        /// Id of a device that was logged in before; 0 for a new device.
        device: u64,
        /// Name of this device, for the user's list of devices.
        device_name: &'a str => public,
    }

    /// Content of [`Request::Challenge`].
    Challenge<'a> {
        /// The redirect URI, to begin a login at the OpenID Connect provider. An empty text asks for the secret of a
        /// new second factor instead.
        url: &'a str => public,
        /// Whether the OpenID Connect provider should ask for the user's credentials even if the user is logged in
        /// there.
        reauthenticate: bool,
    }
}
