//! Asks the LDAP directory or the OpenID Connect provider who a person is, on behalf of a client, and finds their account.

pub(super) mod access;
pub(super) mod accounts;
pub(super) mod directory;
pub(super) mod provider;
