//! Arguments of `node sign-in`. Doc comments are the text of `--help`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use sign_in::ldap::{Directory, URLS_MAX};
use sign_in::oidc::Provider;

/// Commands for the organisation's accounts.
#[derive(Debug, Subcommand)]
pub enum SignInCommand {
    /// An LDAP directory, such as Active Directory
    #[command(subcommand)]
    Ldap(LdapCommand),
    /// An OpenID Connect provider, such as Keycloak, Google or Microsoft Entra
    #[command(subcommand)]
    Oidc(OidcCommand),
}

/// Commands for the directory.
#[derive(Debug, Subcommand)]
pub enum LdapCommand {
    /// Test these settings, and use them if they work
    Set(Box<LdapArgs>),
    /// Show each step of a login from this server
    Test {
        /// Name of the person to look up
        name: Option<String>,
        /// Also check the password on standard input
        #[arg(long, requires = "name")]
        password_stdin: bool,
    },
    /// Suspend those who have left the directory now, instead of within 15 minutes
    Sync {
        /// Do not ask for confirmation if they are many
        #[arg(long)]
        yes: bool,
    },
    /// Refuse new logins. Devices stay logged in
    Off,
}

/// Commands for the provider.
#[derive(Debug, Subcommand)]
pub enum OidcCommand {
    /// Test these settings, and use them if they work
    Set(Box<OidcArgs>),
    /// Check that this server reaches the provider, and that the client secret is right
    Test,
    /// Refuse new logins. Devices stay logged in
    Off,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Preset {
    Openldap,
    ActiveDirectory,
}

/// Settings of the directory.
#[derive(Debug, Args)]
pub struct LdapArgs {
    /// Kind of directory, which decides the attributes
    #[arg(long)]
    preset: Preset,
    /// `ldaps://HOST`, or `ldap://HOST` for StartTLS. Repeat it for up to three servers
    #[arg(long = "url", value_name = "URL", required = true)]
    urls: Vec<String>,
    /// Where the people are, like dc=example,dc=org
    #[arg(long, value_name = "DN")]
    base: String,
    /// Service account, which needs only to read
    #[arg(long, value_name = "DN")]
    bind_dn: String,
    /// File with its password
    #[arg(long, value_name = "FILE")]
    pub(crate) password_file: PathBuf,
    /// PEM file with the CA, or with the servers' own certificates [default: the system's roots]
    #[arg(long, value_name = "FILE")]
    ca_file: Option<PathBuf>,
    /// Admit only those who also match this, like (memberOf=cn=chat,dc=example,dc=org)
    #[arg(long)]
    filter: Option<String>,
    /// Attribute with the name that people type. Repeat it for alternatives
    #[arg(long, value_name = "NAME")]
    name_attribute: Vec<String>,
    /// Attribute that identifies a person for good
    #[arg(long, value_name = "NAME")]
    id_attribute: Option<String>,
    /// Wrong passwords that reach the directory for one person, before a pause of 30 minutes
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..))]
    attempts: u8,
    /// What users call it, as in "Log in with your NAME account"
    #[arg(long, default_value = "organisation", value_parser = label)]
    name: String,
}

impl LdapArgs {
    pub(crate) fn into_directory(self) -> Result<Directory, String> {
        let (people, names, id): (_, &[_], _) = match self.preset {
            Preset::Openldap => ("(|(objectClass=inetOrgPerson)(objectClass=posixAccount))", &["uid"], "entryUUID"),
            // Searches also return disabled accounts.
            Preset::ActiveDirectory => (
                "(objectCategory=person)(objectClass=user)(!(userAccountControl:1.2.840.113556.1.4.803:=2))",
                &["sAMAccountName", "userPrincipalName"],
                "objectGUID",
            ),
        };
        if self.urls.len() > URLS_MAX {
            return Err(format!("give --url at most {URLS_MAX} times"));
        }
        let LdapArgs { name, urls, bind_dn, base, .. } = self;
        let more = self.filter.map(|it| if it.starts_with('(') { it } else { format!("({it})") }).unwrap_or_default();
        Ok(Directory {
            name,
            urls,
            bind_dn,
            base,
            certificates: self
                .ca_file
                .map_or(Ok(Vec::new()), sign_in::read_certificates)
                .map_err(|error| format!("--ca-file: {error}"))?,
            filter: format!("(&{people}{more})"),
            name_attributes: if self.name_attribute.is_empty() {
                names.iter().map(|&name| name.into()).collect()
            } else {
                self.name_attribute
            },
            id_attribute: self.id_attribute.unwrap_or(id.into()),
            failures_max: self.attempts,
        })
    }
}

/// Settings of the provider.
#[derive(Debug, Args)]
pub struct OidcArgs {
    /// Its URL, like `https://accounts.google.com`
    #[arg(long, value_name = "URL")]
    issuer: String,
    /// Id of the client that you have registered there
    #[arg(long, value_name = "ID")]
    client_id: String,
    /// File with the client's secret
    #[arg(long, value_name = "FILE")]
    pub(crate) secret_file: PathBuf,
    /// Admit only those whose claim has or contains this value. If it is repeated, all must hold
    #[arg(long, value_name = "CLAIM=VALUE", value_parser = claim, required_unless_present = "anybody")]
    require: Vec<(String, String)>,
    /// Admit everybody who has an account there. At Google, that is the whole world
    #[arg(long, conflicts_with = "require")]
    anybody: bool,
    /// Scope to request besides openid, profile and email
    #[arg(long)]
    scope: Vec<String>,
    /// Days after which a device has to log in again; 0 for never
    #[arg(long, value_name = "N", default_value_t = 30)]
    days: u16,
    /// What users call it, as in "Log in with NAME"
    #[arg(long, default_value = "single sign-on", value_parser = label)]
    name: String,
}

impl From<OidcArgs> for Provider {
    fn from(OidcArgs { name, issuer, client_id, scope, require, days, .. }: OidcArgs) -> Provider {
        Provider { name, issuer, client_id, scopes: scope, required: require, days }
    }
}

fn label(text: &str) -> Result<String, String> {
    wire::names::check_nickname(text).map(|_| text.into()).map_err(|why| format!("it {why}"))
}

fn claim(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=').map(|(name, value)| (name.into(), value.into())).ok_or("expected CLAIM=VALUE")
}
