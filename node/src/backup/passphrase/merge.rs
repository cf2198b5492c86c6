//! A three-way merge of the passphrase in a server's file with that of the cluster.

use super::file::{Digest, Merged};
use super::record::{Origin, Shared};
use crate::backup::weak_passphrase::is_weak;

/// What one server knows about the passphrase.
#[derive(Clone, Copy)]
pub(super) struct Versions<'a> {
    /// The passphrase in its file.
    pub(super) own: Option<&'a str>,
    pub(super) shared: Option<(&'a Shared, Origin)>,
    pub(super) base: Option<&'a Merged>,
    pub(super) is_only_server: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// The server's passphrase becomes that of the cluster.
    Publish(Origin),
    /// The server uses the passphrase of the cluster.
    Adopt,
    /// The server uses its own passphrase, if it has one, and the cluster's stays.
    KeepOwn,
    /// Nothing has changed since the last merge.
    Nothing,
}

impl Versions<'_> {
    pub(super) fn merge(self) -> Step {
        // The other servers would refuse a weak passphrase, and make no backups.
        let publish = |origin| match self.own {
            Some(own) if !is_weak(own) => Step::Publish(origin),
            _ => Step::KeepOwn,
        };
        let Some((shared, origin)) = self.shared else { return publish(Origin::Found) };
        if self.own.is_some_and(|own| own == shared.passphrase || shared.former.contains(&Digest::of(own))) {
            return Step::Adopt;
        }

        match self.base {
            Some(base) if base.shared != Digest::of(&shared.passphrase) => Step::Adopt,
            Some(base) if self.own.is_some() && base.own != self.own.map(Digest::of) => publish(Origin::Changed),
            Some(_) => Step::Nothing,
            None if self.own.is_none() => Step::Adopt,
            // A restore has saved the passphrase that the operator has typed.
            None if self.is_only_server => publish(Origin::Changed),
            None => match origin {
                Origin::Generated => publish(Origin::Found),
                // Before 0.3.0 servers could have different passphrases, and nothing tells which one the operator keeps.
                Origin::Found => Step::KeepOwn,
                Origin::Changed => Step::Adopt,
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: &str = "plum anchor violin sleet";
    const NEW: &str = "otter granite mustard oar";
    const NEWER: &str = "fjord pencil walnut drum";

    fn merge(own: Option<&str>, shared: Option<(&str, Origin)>, base: Option<&str>) -> Step {
        let base =
            base.map(Digest::of).map(|it| Merged { own: Some(it.clone()), shared: it, overrides_configured: false });
        let shared = shared.map(|(passphrase, origin)| (Shared::replacing(None, passphrase), origin));
        let shared = shared.as_ref().map(|(shared, origin)| (shared, *origin));
        Versions { own, shared, base: base.as_ref(), is_only_server: false }.merge()
    }

    #[test]
    fn the_side_that_has_changed_wins_and_otherwise_the_cluster() {
        assert_eq!(merge(Some(NEW), Some((OLD, Origin::Found)), Some(OLD)), Step::Publish(Origin::Changed));
        assert_eq!(merge(Some(OLD), Some((NEW, Origin::Changed)), Some(OLD)), Step::Adopt);
        assert_eq!(merge(Some(NEWER), Some((NEW, Origin::Changed)), Some(OLD)), Step::Adopt);
    }

    #[test]
    fn an_outdated_file_never_brings_a_replaced_passphrase_back() {
        let shared = Shared::replacing(Some(&Shared::replacing(None, OLD)), NEW);
        let while_unreadable = Merged { own: None, shared: Digest::of(NEW), overrides_configured: true };
        for (base, is_only_server) in [(Some(&while_unreadable), false), (None, true)] {
            let versions = Versions { own: Some(OLD), shared: Some((&shared, Origin::Changed)), base, is_only_server };
            assert_eq!(versions.merge(), Step::Adopt);
        }
    }

    #[test]
    fn a_deleted_file_changes_nothing() {
        assert_eq!(merge(None, Some((OLD, Origin::Found)), Some(OLD)), Step::Nothing);
    }

    #[test]
    fn a_weak_passphrase_stays_on_its_server() {
        assert_eq!(merge(Some("secret"), None, None), Step::KeepOwn);
        assert_eq!(merge(Some("secret"), Some((OLD, Origin::Found)), Some(OLD)), Step::KeepOwn);
    }

    #[test]
    fn an_upgraded_server_gives_up_its_passphrase_only_for_a_deliberate_change() {
        assert_eq!(merge(Some(OLD), Some((NEW, Origin::Generated)), None), Step::Publish(Origin::Found));
        assert_eq!(merge(Some(OLD), Some((NEW, Origin::Found)), None), Step::KeepOwn);
        assert_eq!(merge(Some(OLD), Some((NEW, Origin::Changed)), None), Step::Adopt);
    }
}
