//! What administration adds to the model: the user's role, blocks, and links for others (docs/adr/0049).

use std::collections::BTreeSet;

use i18n::{text, tr};
use wire::limits::LINK_ADDRESSES_MAX;
use wire::v2::request::Block;

use super::Model;
use crate::link::{Address, Origin, WebLink};
use crate::secret::Secret;

/// Text to show in place of a message that [`Model::is_collapsed`].
pub const BLOCKED_MESSAGE: i18n::Text = text!("Message from a blocked user");

/// Warning for [`Model::reset_ms`], which the program has formatted as `date`.
#[must_use]
pub fn reset_warning(date: &str) -> String {
    tr!("Your password was reset with a link on {date}. If that was not you, tell an administrator.", date)
}

impl Model {
    /// Whether the user is an administrator, as far as this device knows. The cluster has the last word.
    #[must_use]
    pub fn is_admin(&self) -> bool {
        self.account.as_ref().is_some_and(|account| account.admin)
    }

    /// Whether the user has blocked `user`. A pending write counts. What a block hides is decided by
    /// [`Model::may_reach`].
    #[must_use]
    pub fn is_blocked(&self, user: u64) -> bool {
        [user, self.responsible_for(user)].into_iter().any(|one| self.record(Block::TABLE, one) != 0)
    }

    /// The creator of `user` if that is a webhook, and otherwise `user`.
    #[must_use]
    pub fn responsible_for(&self, user: u64) -> u64 {
        self.people.get(&user).map(|person| person.creator).filter(|&creator| creator != 0).unwrap_or(user)
    }

    /// Ids of the users whom the user has blocked. [`Model::people`] may lack their names.
    #[must_use]
    pub fn blocked(&self) -> BTreeSet<u64> {
        let pending = self.outbox.values().filter_map(|outgoing| outgoing.write.record());
        let pending = pending.map(|record| (record.table.as_str(), record.key, record.value));
        let blocks = self.records.iter().chain(pending).filter(|&(table, ..)| table == Block::TABLE);
        blocks.map(|(_, user, _)| user).filter(|&user| self.is_blocked(user)).collect()
    }

    /// Addresses of the nodes. A browser may depend on the first, so that is of one that is known to run.
    #[must_use]
    pub fn addresses(&self) -> Vec<Address> {
        if let Some(shared) = &self.link.shared_address {
            return vec![shared.clone()];
        }
        let (running, others): (Vec<_>, Vec<_>) = self.nodes.iter().partition(|node| node.name == self.link.node);
        running.iter().chain(&others).filter_map(|node| node.address.parse().ok()).collect()
    }

    /// Where browsers reach the cluster; `None` until a node has answered.
    #[must_use]
    pub fn origin(&self) -> Option<Origin> {
        self.link.origin.clone().or_else(|| {
            // An administrator who sits at a server may be connected to an address that means nothing elsewhere.
            let known = self.link.address.parse().into_iter().chain(self.addresses());
            known.min_by_key(Address::is_loopback).map(|address| Origin { is_https: !address.is_loopback(), address })
        })
    }

    /// The URL of a conversation, or of a message in it.
    #[must_use]
    pub fn url(&self, conversation: u64, number: Option<u64>) -> String {
        self.origin().map(|origin| origin.to_string()).unwrap_or_default()
            + &crate::link::path_of((conversation, number))
    }

    /// The URL of the page that installs the cluster's root certificate, and then leads to `conversation`. It is `None` if
    /// browsers need no such certificate.
    #[must_use]
    pub fn trust_url(&self, conversation: Option<u64>) -> Option<String> {
        let origin = self.link.origin.as_ref().filter(|_| self.link.needs_root)?;
        let query = conversation.map(|id| format!("?c={id}")).unwrap_or_default();
        Some(crate::link::trust_page(origin, &self.addresses()) + &query)
    }

    /// Makes the link with which somebody else uses a code. It has no address until a node has answered.
    #[must_use]
    pub fn share_link(&self, code: &Secret) -> WebLink {
        let origin = self.origin();
        let mut nodes = self.addresses();
        let is_node = self.link.origin.as_ref().is_none_or(|origin| nodes.contains(&origin.address));
        nodes.truncate(if is_node { 0 } else { LINK_ADDRESSES_MAX });
        WebLink { origin, needs_root: self.link.needs_root, nodes, pin: self.link.pin, code: code.clone() }
    }

    /// The URL of the webhook with this code. Its path works on every node.
    #[must_use]
    pub fn webhook_url(&self, code: &Secret) -> String {
        let origin = self.origin().map(|origin| origin.to_string()).unwrap_or_default();
        format!("{origin}/hooks/{}", code.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::link::Pin;
    use crate::model::Node;

    #[test]
    fn link_starts_at_the_trust_page_of_a_running_node() {
        for (origin, page) in [("https://lab.local:1", "http://b:1"), ("https://lab.example:1", "http://lab.example:1")]
        {
            let mut model = Model::default();
            (model.link.origin, model.link.needs_root, model.link.node) = (origin.parse().ok(), true, "b".into());
            model.nodes =
                ["a", "b"].map(|name| Node { name: name.into(), address: format!("{name}:1"), leader: false }).into();
            let (code, zeros) = (Secret::from_random([0; 16]), "a".repeat(26));
            assert_eq!(model.share_link(&code).to_string(), format!("{page}/trust?nodes=b:1,a:1#/{zeros}"));
            assert_eq!(model.trust_url(Some(7)), Some(format!("{page}/trust?c=7")));
            assert_eq!(model.webhook_url(&code), format!("{origin}/hooks/{zeros}"));
        }
    }

    #[test]
    fn shared_link_has_the_pin_and_an_address_that_others_can_reach() {
        let check = |origin: &str, connected: &str, nodes: &[&str], expected: &str| {
            let mut model = Model::default();
            (model.link.address, model.link.pin) = (connected.to_owned(), Some(Pin([0; 16])));
            model.link.origin = origin.parse().ok();
            model.nodes = nodes.iter().map(|&address| Node { address: address.into(), ..Node::default() }).collect();
            let (link, zeros) = (model.share_link(&Secret::from_random([0; 16])), "a".repeat(26));
            assert_eq!(link.to_string(), format!("{expected}#{zeros}/{zeros}"));
            link.to_string().parse::<crate::link::Link>().unwrap().addresses[0].to_string()
        };
        check("", "b:1", &["a:1", "b:1"], "https://b:1/");
        check("", "localhost:1", &["a:1"], "https://a:1/");
        check("", "127.0.0.1:1", &["127.0.0.1:2"], "http://127.0.0.1:1/");
        assert_eq!(check("https://b:1", "a:1", &["a:1", "b:1"], "https://b:1/"), "b:1");
        let shared = "https://chat.example/?nodes=[fd00::1]:1,b:1,c:1";
        assert_eq!(check("https://chat.example", "b:1", &["[fd00::1]:1", "b:1", "c:1", "d:1"], shared), "[fd00::1]:1");
    }
}
