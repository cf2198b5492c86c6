//! The ways of logging in that an import cannot carry over as they are, and what the operator is told about them.

use std::fmt::Write as _;

use node_base::program::NODE;
use node_storage::query::export::Withheld;
use serde::{Deserialize, Serialize};

/// Longest key, in bytes, under which the cluster reserves an account for a person of the LDAP directory.
pub(super) const DIRECTORY_KEY_BYTES_MAX: usize = 256;

/// How a person logged in at the source, if it was not with a password alone.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum SourceLogin {
    /// The person had a second factor. The account is imported without this credential, and gets a reset link.
    SecondFactor(Withheld),
    /// The LDAP directory knows the person by `key`. The account is reserved for them, and gets no reset link.
    Directory { key: String },
    /// The person logged in through the service with this name, such as `saml`. The account gets a reset link.
    Service(String),
}

/// Reasons why a file may not mark everybody who had a second factor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum UnmarkedFactors {
    /// An export of Samira marks nobody. Either nobody had a second factor, or 0.1.0 wrote the file.
    MaybeOldExport,
    /// Mattermost's export has no such mark.
    Mattermost,
}

/// The part of the import's report that says whose way of logging in changes. The lists hold user names on this
/// cluster. They leave out people who can already log in here.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Logins {
    /// Everybody who had a second factor, which is off after the import.
    pub second_factors: Vec<String>,
    /// Those of `second_factors` whose link to the LDAP directory is not imported.
    pub second_factors_unlinked: Vec<String>,
    /// Those of `second_factors` who get no reset link, because they are suspended.
    pub second_factors_suspended: Vec<String>,
    /// Why `second_factors` may be incomplete, if it may.
    pub second_factors_unmarked: Option<UnmarkedFactors>,
    /// The people whose accounts this import reserves for their first login through the LDAP directory.
    pub directory: Vec<String>,
    /// The people of the directory whose accounts an earlier import has created. This import leaves those alone.
    pub directory_imported_earlier: Vec<String>,
    /// The people who logged in through another service, each as `NAME (SERVICE)`.
    pub other_services: Vec<String>,
}

impl Logins {
    /// The lines for the preview and for the final report. Each begins with a line feed.
    pub(super) fn text(&self) -> String {
        let mut text = String::new();
        self.append_sources(&mut text);
        self.append_second_factors(&mut text);
        text
    }

    fn append_sources(&self, text: &mut String) {
        append_names(
            text,
            &format!(
                "These people log in through the directory, and need no reset link. Set it up with `{NODE} sign-in \
                 ldap set`, if you have not yet. Their first login then opens their imported account"
            ),
            &self.directory,
        );
        append_names(
            text,
            &format!(
                "These people of the directory were imported earlier, and have not logged in yet. If that import did \
                 not reserve their accounts, run it again, or use `{NODE} account link`"
            ),
            &self.directory_imported_earlier,
        );
        append_names(
            text,
            &format!(
                "These people logged in through a service that the import cannot link. They need their reset link, or \
                 `{NODE} account link --oidc NAME=SUB` before their first login"
            ),
            &self.other_services,
        );
    }

    fn append_second_factors(&self, text: &mut String) {
        append_names(
            text,
            "Two-factor authentication is not imported. These people get a reset link in place of their password, and \
             must turn it on again",
            &self.second_factors,
        );
        append_names(
            text,
            "Of those, these lose their link to the directory, which would let their password alone in. They open the \
             reset link and choose the directory",
            &self.second_factors_unlinked,
        );
        append_names(
            text,
            &format!(
                "Of those, these are suspended and get no link yet. Run `{NODE} account reset NAME` if they return"
            ),
            &self.second_factors_suspended,
        );
        match self.second_factors_unmarked {
            Some(UnmarkedFactors::MaybeOldExport) => text.push_str(
                "\nThe file marks nobody as having two-factor authentication, but exports of 0.1.0 never do. If 0.1.0 \
                 made it, export again with this release. Otherwise the password alone opens those accounts here, \
                 except where the file's policy requires two-factor authentication.",
            ),
            Some(UnmarkedFactors::Mattermost) => write!(
                text,
                "\nMattermost's export does not say who has two-factor authentication, and it is off for all imported \
                 people. `{NODE} policy set two-factor everybody` requires it."
            )
            .expect("text grows"),
            None => {}
        }
    }
}

/// Appends a heading and all `names`, unless there are none.
fn append_names(text: &mut String, heading: &str, names: &[String]) {
    if !names.is_empty() {
        write!(text, "\n{heading} ({}):\n  {}", names.len(), names.join(", ")).expect("text grows");
    }
}
