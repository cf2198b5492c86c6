//! Contents of the requests for directories, providers, login links and second factors (docs/wire.md, section 31).

#[cfg(doc)]
use super::Request;
use crate::v2::content::{messages, numbered};

numbered! {
    /// How somebody proves who they are.
    #[derive(Default)]
    Method {
        /// With a password that the cluster knows.
        #[default]
        Password = 0,
        /// With their password in an LDAP directory.
        Directory = 1,
        /// At an OpenID Connect provider.
        Provider = 2,
        /// With a link from another device.
        Link = 3,
    }
}

messages! {
    /// Content of [`Request::SignIn`].
    SignIn<'a> as OwnedSignIn {
        /// Number of the [`Method`].
        method: u64,
        /// User name, or name in the directory.
        username: &'a str => public,
        /// The password's digest, the directory password itself, the authorization code, or the code of the link.
        password: &'a str => private,
        /// For a provider, the `secret` of the challenge.
        verifier: &'a str => private,
        /// For a provider, the redirect URI.
        url: &'a str => public,
        /// User name for a new account; empty for the one that the source proposes.
        name: &'a str => public,
        /// Code of a reset link, whose account is linked to this identity; empty for none.
        invitation: &'a str => private,
        /// A one-time code or a recovery code; empty for none.
        otp: &'a str => private,
        /// The `secret` of a challenge, to turn the second factor on; otherwise empty.
        secret: &'a str => private,
        /// Whether to turn the second factor off.
        remove: bool,
        /// Id of the only account to accept; 0 for any.
        user: u64,
        /// Id of a device that was logged in before; 0 for a new device.
        device: u64,
        /// Name of this device.
        device_name: &'a str => public,
    }

    /// Content of [`Request::Challenge`].
    Challenge<'a> {
        /// Redirect URI, for a login at the provider; empty for the secret of a new second factor.
        url: &'a str => public,
        /// Whether the provider should ask for the credentials again.
        reauthenticate: bool,
    }
}
