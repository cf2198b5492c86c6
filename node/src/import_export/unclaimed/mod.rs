//! Finds the imported accounts that have no credential yet, in order to report them and to reserve them for their owners.

use chat_state::admin::ImportProgress;
use chat_state::credential::StoredCredential;
use chat_state::state::Lookup as _;
use node_storage::query::export::Withheld;
use node_storage::query::{QueryError, StateReader};

use super::compare::user_id;
use super::dataset::Dataset;
use super::logins::{Logins, SourceLogin};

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
