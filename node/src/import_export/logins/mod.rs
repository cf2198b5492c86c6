//! The ways of logging in that an import cannot carry over as they are, and what the operator is told about them.

use std::fmt::Write as _;

use chat_state::admin::ImportProgress;
use chat_state::credential::StoredCredential;
use chat_state::state::Lookup as _;
use node_base::program::NODE;
use node_storage::query::export::Withheld;
use node_storage::query::{QueryError, StateReader};
use serde::{Deserialize, Serialize};

use super::compare::user_id;
use super::dataset::Dataset;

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
    /// Why the cluster has refused to reserve accounts, if it has. The people of the directory then get reset links.
    pub directory_refused: Option<String>,
    /// The people who logged in through another service, each as `NAME (SERVICE)`.
    pub other_services: Vec<String>,
}

impl Logins {
    /// Compares the logins of a dataset with the cluster. `import` is the progress of this file's import, if it has
    /// begun.
    pub(super) fn of(
        data: &Dataset,
        state: &StateReader,
        import: Option<ImportProgress>,
    ) -> Result<Logins, QueryError> {
        let mut logins = Logins { second_factors_unmarked: data.unmarked_factors, ..Logins::default() };
        for (&number, login) in &data.logins {
            let account = Account::find(data, number, state, import)?;
            if account == Account::Settled {
                continue;
            }
            let person = data.person(number).expect("logins belong to people of the dataset");
            let name = person.name.clone();
            match login {
                SourceLogin::SecondFactor(withheld) => {
                    if *withheld == Withheld::DirectoryLink {
                        logins.second_factors_unlinked.push(name.clone());
                    }
                    if person.suspended {
                        logins.second_factors_suspended.push(name.clone());
                    }
                    logins.second_factors.push(name);
                }
                SourceLogin::Directory { .. } => match account {
                    Account::Unclaimed(user) if !import.is_some_and(|import| import.has_user(user)) => {
                        logins.directory_imported_earlier.push(name);
                    }
                    Account::Missing | Account::Unclaimed(_) | Account::Settled => logins.directory.push(name),
                },
                SourceLogin::Service(service) => logins.other_services.push(format!("{name} ({service})")),
            }
        }
        Ok(logins)
    }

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
        if let Some(reason) = &self.directory_refused {
            write!(
                text,
                "\nWarning: the accounts of the people who log in through the directory are not reserved for them: \
                 {reason}. They get reset links instead, and must open those before they log in. Or run this command \
                 again once all servers are upgraded."
            )
            .expect("text grows");
        }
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

/// An account that is to be reserved for the person whom the LDAP directory knows by `key`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Reservation<'d> {
    pub(super) user: u64,
    pub(super) key: &'d str,
}

/// Lists the reservations of a finished `import`: those of the accounts that it has created, and that still have no
/// credential.
///
/// Suspended accounts are reserved too. Otherwise a guest's login would create a second account that is not suspended.
pub(super) fn reservations<'d>(
    data: &'d Dataset,
    state: &StateReader,
    import: ImportProgress,
) -> Result<Vec<Reservation<'d>>, QueryError> {
    let mut reservations = Vec::new();
    for (&number, login) in &data.logins {
        if let SourceLogin::Directory { key } = login
            && let Account::Unclaimed(user) = Account::find(data, number, state, Some(import))?
            && import.has_user(user)
        {
            reservations.push(Reservation { user, key });
        }
    }
    Ok(reservations)
}

/// The state of an imported person's account on this cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Account {
    /// The import has yet to create it.
    Missing,
    /// It has this id, and no credential.
    Unclaimed(u64),
    /// It has a credential or was deleted, so an import leaves it alone.
    Settled,
}

impl Account {
    fn find(
        data: &Dataset,
        number: u64,
        state: &StateReader,
        import: Option<ImportProgress>,
    ) -> Result<Account, QueryError> {
        let Some(user) = user_id(data, number, state, import)? else { return Ok(Account::Missing) };
        if state.user(user)?.is_none() {
            return Ok(Account::Missing);
        }
        let is_unclaimed = state.password_hash(user)? == Some(StoredCredential::Unset);
        Ok(if is_unclaimed { Account::Unclaimed(user) } else { Account::Settled })
    }
}

#[cfg(test)]
mod tests;
