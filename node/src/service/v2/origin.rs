//! Whether a login has created its account.

/// Where the account of a login comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// It existed before.
    Existing,
    /// The user has asked for it with `signup`.
    SignUp,
    /// The user's first login through the directory or the provider has created or claimed it.
    FirstLogin,
}
