//! The arguments of `node sign-in`. clap uses their doc comments as the text of `--help`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use sign_in::ldap::{Directory, URLS_MAX};
use sign_in::oidc::{Provider, RequiredClaim};
use sign_in::{CertificateFileError, ClientCertificate};

use super::error::ValueError;

/// The subcommands of `node sign-in`, which let people log in with the accounts that their organisation already has.
#[derive(Debug, Subcommand)]
pub enum SignInCommand {
    /// An LDAP directory, such as Active Directory
    #[command(subcommand)]
    Ldap(LdapCommand),
    /// An OpenID Connect provider, such as Keycloak, Google or Microsoft Entra
    #[command(subcommand)]
    Oidc(OidcCommand),
}

/// The subcommands of `node sign-in ldap`.
#[derive(Debug, Subcommand)]
pub enum LdapCommand {
    /// Test these settings, and use them if they work
    Set(Box<LdapArgs>),
    /// Test the connection from this server to the directory, and show each step
    Test {
        /// Name of the person to look up
        name: Option<String>,
        /// Also check the person's password, which is read from standard input
        #[arg(long, requires = "name")]
        password_stdin: bool,
    },
    /// Follow the directory now, instead of within 15 minutes: suspend those who have left, and update names
    Sync {
        /// Do not ask for confirmation, even if many accounts would be suspended
        #[arg(long)]
        yes: bool,
    },
    /// Refuse new logins through the directory. Devices stay logged in
    Off,
}

/// The subcommands of `node sign-in oidc`.
#[derive(Debug, Subcommand)]
pub enum OidcCommand {
    /// Test these settings, and use them if they work
    Set(Box<OidcArgs>),
    /// Check that this server reaches the provider, and that the client secret is right
    Test,
    /// Refuse new logins through the provider. Devices stay logged in
    Off,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Preset {
    Openldap,
    ActiveDirectory,
}

/// The search settings that a [`Preset`] stands for.
struct PresetSettings {
    /// One or more LDAP filters, all of which the entry of a person must match.
    people_filter: &'static str,
    name_attributes: &'static [&'static str],
    id_attribute: &'static str,
}

impl Preset {
    fn settings(self) -> PresetSettings {
        match self {
            Preset::Openldap => PresetSettings {
                people_filter: "(|(objectClass=inetOrgPerson)(objectClass=posixAccount))",
                name_attributes: &["uid"],
                id_attribute: "entryUUID",
            },
            Preset::ActiveDirectory => PresetSettings {
                // Active Directory also returns disabled accounts. The condition on `userAccountControl` excludes them.
                people_filter: "(objectCategory=person)(objectClass=user)(!(userAccountControl:1.2.840.113556.1.4.803:=2))",
                name_attributes: &["sAMAccountName", "userPrincipalName"],
                id_attribute: "objectGUID",
            },
        }
    }
}

/// Reasons why the arguments of `node sign-in ldap set` do not describe a directory.
#[derive(Debug, thiserror::Error)]
pub enum LdapArgsError {
    /// The operator gave more than [`URLS_MAX`] server URLs.
    #[error("give --url at most {URLS_MAX} times")]
    TooManyUrls,
    /// The file named by `--ca-file` is unreadable, or contains no certificate.
    #[error("--ca-file: {0}")]
    CaFile(CertificateFileError),
    /// The file named by `--cert-file` is unreadable, or contains no certificate.
    #[error("--cert-file: {0}")]
    CertFile(CertificateFileError),
    /// The file that should hold the key of the client certificate is unreadable, or contains no key.
    #[error("--key-file: {0}")]
    KeyFile(CertificateFileError),
}

/// The arguments of `node sign-in ldap set`.
#[derive(Debug, Args)]
pub struct LdapArgs {
    /// Kind of directory, which determines the default filter and attributes
    #[arg(long)]
    preset: Preset,
    /// `ldaps://HOST`, or `ldap://HOST` for StartTLS. Repeat this option for up to three servers
    #[arg(long = "url", value_name = "URL", required = true)]
    urls: Vec<String>,
    /// Subtree in which people are searched for, like dc=example,dc=org
    #[arg(long, value_name = "DN")]
    base: String,
    /// Service account that runs the searches. It needs only read access [default: the owner of --cert-file, or else an
    /// anonymous search]
    #[arg(long, value_name = "DN", requires = "password_file")]
    bind_dn: Option<String>,
    /// File with the service account's password
    #[arg(long, value_name = "FILE", requires = "bind_dn")]
    pub(crate) password_file: Option<PathBuf>,
    /// PEM file with a client certificate to present to the directory
    #[arg(long, value_name = "FILE")]
    cert_file: Option<PathBuf>,
    /// PEM file with the key of the client certificate [default: --cert-file]
    #[arg(long, value_name = "FILE", requires = "cert_file")]
    key_file: Option<PathBuf>,
    /// PEM file with the CA, or with the servers' own certificates [default: the system's roots]
    #[arg(long, value_name = "FILE")]
    ca_file: Option<PathBuf>,
    /// Admit only people who also match this LDAP filter, like (memberOf=cn=chat,dc=example,dc=org)
    #[arg(long)]
    filter: Option<String>,
    /// Attribute with the name that people type to log in. Repeat this option to accept several
    #[arg(long, value_name = "NAME")]
    name_attribute: Vec<String>,
    /// Attribute that identifies a person permanently, even after a change of name
    #[arg(long, value_name = "NAME")]
    id_attribute: Option<String>,
    /// Number of wrong passwords for one person that are sent to the directory before a pause of 30 minutes. The
    /// last two are kept for a network and for a device on which the person has logged in before
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u8).range(1..))]
    attempts: u8,
    /// Name of the directory on the login page, as in "Log in with your NAME account"
    #[arg(long, default_value = "organisation", value_parser = source_name)]
    name: String,
}

impl LdapArgs {
    /// Reads the client certificate and its key, if the operator has given one.
    pub(crate) fn client_certificate(&self) -> Result<Option<ClientCertificate>, LdapArgsError> {
        let Some(cert_file) = &self.cert_file else { return Ok(None) };
        let key_file = self.key_file.as_ref().unwrap_or(cert_file);
        Ok(Some(ClientCertificate {
            chain: sign_in::read_certificates(cert_file.clone()).map_err(LdapArgsError::CertFile)?,
            key: sign_in::read_private_key(key_file.clone()).map_err(LdapArgsError::KeyFile)?,
        }))
    }

    /// Combines the preset with the operator's own options, and reads the certificates from `--ca-file`.
    pub(crate) fn into_directory(self) -> Result<Directory, LdapArgsError> {
        if self.urls.len() > URLS_MAX {
            return Err(LdapArgsError::TooManyUrls);
        }
        let certificates = match self.ca_file {
            Some(file) => sign_in::read_certificates(file).map_err(LdapArgsError::CaFile)?,
            None => Vec::new(),
        };

        let preset = self.preset.settings();
        let extra_filter = match self.filter {
            Some(filter) if filter.starts_with('(') => filter,
            Some(filter) => format!("({filter})"),
            None => String::new(),
        };
        let mut name_attributes = self.name_attribute;
        if name_attributes.is_empty() {
            name_attributes = preset.name_attributes.iter().map(|&name| name.to_owned()).collect();
        }

        Ok(Directory {
            name: self.name,
            urls: self.urls,
            certificates,
            bind_dn: self.bind_dn.unwrap_or_default(),
            base: self.base,
            filter: format!("(&{}{extra_filter})", preset.people_filter),
            name_attributes,
            id_attribute: self.id_attribute.unwrap_or_else(|| preset.id_attribute.to_owned()),
            failures_max: self.attempts,
        })
    }
}

/// The arguments of `node sign-in oidc set`.
#[derive(Debug, Args)]
pub struct OidcArgs {
    /// URL of the provider, like `https://accounts.google.com`
    #[arg(long, value_name = "URL")]
    issuer: String,
    /// Id of the client that you have registered at the provider
    #[arg(long, value_name = "ID")]
    client_id: String,
    /// File with the client's secret
    #[arg(long, value_name = "FILE")]
    pub(crate) secret_file: PathBuf,
    /// Admit only people whose claim equals or contains this value. If the option is repeated, all conditions must hold
    #[arg(long, value_name = "CLAIM=VALUE", value_parser = required_claim, required_unless_present = "anybody")]
    require: Vec<RequiredClaim>,
    /// Admit everybody who has an account at the provider. At Google, that is the whole world
    #[arg(long, conflicts_with = "require")]
    anybody: bool,
    /// Scope to request besides openid, profile and email
    #[arg(long)]
    scope: Vec<String>,
    /// Days after which a device has to log in again; 0 for never
    #[arg(long, value_name = "N", default_value_t = 30)]
    days: u16,
    /// Name of the provider on the login page, as in "Log in with NAME"
    #[arg(long, default_value = "single sign-on", value_parser = source_name)]
    name: String,
}

impl From<OidcArgs> for Provider {
    fn from(OidcArgs { name, issuer, client_id, scope, require, days, .. }: OidcArgs) -> Provider {
        Provider { name, issuer, client_id, scopes: scope, required: require, days }
    }
}

/// Parses the name under which the login page shows a directory or provider. The rules for display names apply.
fn source_name(text: &str) -> Result<String, ValueError> {
    wire::names::check_nickname(text).map_err(ValueError::SourceName)?;
    Ok(text.to_owned())
}

fn required_claim(text: &str) -> Result<RequiredClaim, ValueError> {
    let (name, value) = text.split_once('=').ok_or(ValueError::RequiredClaim)?;
    Ok(RequiredClaim { name: name.to_owned(), value: value.to_owned() })
}
