//! Errors of the LDAP client.

use std::{fmt, io};

use ldap3::LdapError;
use rustls::pki_types::InvalidDnsNameError;

use crate::tls::TlsConfigError;

/// Reasons why the LDAP directory could not answer a search or check a password.
#[derive(Debug, thiserror::Error)]
pub enum DirectoryError {
    /// None of the directory's servers accepted a connection. The list has one failure for each server.
    #[error("{}", Vec::from_iter(.0.iter().map(ServerFailure::to_string)).join(". "))]
    Unreachable(Vec<ServerFailure>),
    /// The operating system refused to create the thread for the connection.
    #[error(transparent)]
    Thread(io::Error),
    /// The connection's thread ended without a result, which happens when `ldap3` panics on a malformed reply.
    #[error("the directory has sent a malformed reply")]
    MalformedReply,
    /// The search request failed.
    #[error("the search has failed: {0}; check --base and --filter")]
    Search(RequestError),
    /// A name or a subject matches more than one entry.
    #[error("several entries match; check --name-attribute and --filter")]
    Ambiguous,
    /// The entry that was found has an empty distinguished name, or its identifier is missing, empty or too long.
    #[error("{dn} has no {attribute}; check --preset and --id-attribute")]
    MissingId {
        /// Distinguished name of the entry.
        dn: String,
        /// Name of the attribute that should hold the identifier.
        attribute: String,
    },
    /// The bind with a user's password failed for a reason other than a wrong password.
    #[error("the user's bind has failed: {0}")]
    UserBind(RequestError),
}

/// A failed attempt to connect to one of the directory's servers.
#[derive(Debug, thiserror::Error)]
#[error("{url}: {error}")]
pub struct ServerFailure {
    /// URL of the server, as the operator configured it.
    pub url: String,
    /// The step of connecting that failed.
    pub error: ConnectError,
}

/// Reasons why no authenticated connection to an LDAP server was established.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// The server's URL is malformed, or its scheme is neither `ldap` nor `ldaps`.
    #[error("--url must begin with ldaps:// or ldap://")]
    InvalidUrl,
    /// The host in the server's URL is neither a DNS name nor an IP address.
    #[error(transparent)]
    InvalidHost(#[from] InvalidDnsNameError),
    /// The TCP connection, the TLS handshake and the service account's bind did not finish in time.
    #[error("timed out; check --url")]
    Timeout,
    /// The host name could not be resolved, or the TCP connection could not be opened.
    #[error("{0}; check --url")]
    Tcp(io::Error),
    /// An operation on the open TCP socket or on the local socket pair failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// No TLS configuration could be built from the trusted certificates.
    #[error(transparent)]
    TlsConfig(#[from] TlsConfigError),
    /// The server's certificate is untrusted, expired, or issued for another name.
    #[error("TLS has failed: {0}; check --ca-file")]
    InvalidCertificate(io::Error),
    /// The TLS handshake failed for a reason other than the certificate, for example because the port is not for TLS.
    #[error("TLS has failed: {0}; check the scheme and port of --url")]
    Handshake(io::Error),
    /// `ldap3` could not take over the socket.
    #[error(transparent)]
    Library(Box<LdapError>),
    /// The server did not accept the service account's bind.
    #[error("the bind has failed: {0}; check --bind-dn and --password-file")]
    ServiceBind(RequestError),
    /// The server did not accept the client certificate as a login.
    #[error("the bind with the certificate has failed: {0}; check --cert-file, or add --bind-dn")]
    CertificateBind(RequestError),
    /// The server did not accept an anonymous bind.
    #[error("the anonymous bind has failed: {0}; give --bind-dn or --cert-file")]
    AnonymousBind(RequestError),
}

/// Reasons why one LDAP request failed.
///
/// The server's diagnostic message is deliberately dropped, because it might quote what the user typed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// The server answered with a result code other than success.
    #[error("{0}")]
    Refused(ResultCode),
    /// The search filter does not follow RFC 4515.
    #[error("the filter is malformed")]
    MalformedFilter,
    /// The server did not answer in time.
    #[error("timed out")]
    Timeout,
    /// The connection ended, or the reply could not be decoded.
    #[error("there is no valid reply")]
    NoValidReply,
}

impl From<LdapError> for RequestError {
    fn from(error: LdapError) -> RequestError {
        match error {
            LdapError::LdapResult { result } => RequestError::Refused(ResultCode(result.rc)),
            LdapError::FilterParsing => RequestError::MalformedFilter,
            LdapError::Timeout { .. } => RequestError::Timeout,
            _ => RequestError::NoValidReply,
        }
    }
}

/// The result code of an LDAP request (RFC 4511, appendix A).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ResultCode(pub u32);

impl ResultCode {
    /// The answer to a bind with a wrong name or password.
    pub const INVALID_CREDENTIALS: ResultCode = ResultCode(49);

    /// The name that RFC 4511 gives the code. Only codes that commonly answer a bind or a search are listed.
    fn name(self) -> Option<&'static str> {
        Some(match self.0 {
            1 => "operationsError",
            2 => "protocolError",
            3 => "timeLimitExceeded",
            4 => "sizeLimitExceeded",
            7 => "authMethodNotSupported",
            8 => "strongerAuthRequired",
            10 => "referral",
            11 => "adminLimitExceeded",
            13 => "confidentialityRequired",
            17 => "undefinedAttributeType",
            18 => "inappropriateMatching",
            19 => "constraintViolation",
            21 => "invalidAttributeSyntax",
            32 => "noSuchObject",
            34 => "invalidDNSyntax",
            48 => "inappropriateAuthentication",
            49 => "invalidCredentials",
            50 => "insufficientAccessRights",
            51 => "busy",
            52 => "unavailable",
            53 => "unwillingToPerform",
            80 => "other",
            _ => return None,
        })
    }
}

impl fmt::Display for ResultCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.name() {
            Some(name) => write!(f, "rc={} ({name})", self.0),
            None => write!(f, "rc={}", self.0),
        }
    }
}

#[cfg(test)]
mod tests {
    use ldap3::LdapResult;

    use super::*;

    #[test]
    fn refusal_does_not_quote_the_server() {
        let result = LdapResult {
            rc: 49,
            matched: "uid=hunter2".to_owned(),
            text: "no user hunter2".to_owned(),
            refs: Vec::new(),
            ctrls: Vec::new(),
        };
        let error = RequestError::from(LdapError::LdapResult { result });
        assert_eq!(error.to_string(), "rc=49 (invalidCredentials)");
    }
}
