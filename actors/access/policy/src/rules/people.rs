//! Tells the node's administrator from further people, who get their own processes of commands.

use troupe_protocol::access::{KeyId, Principal, Role};

use super::decision::Policy;

impl Policy {
    /// Whether the principal has the `admin.key` of a node or a key of its clients, or is a node itself.
    pub fn is_node_administrator(&self, principal: &Principal) -> bool {
        match (principal.user, principal.owning_key()) {
            (None, Some(key)) => self.is_key_of_node(key),
            (None, None) => self.is_identity_of_node_administrator(&principal.identity()),
            (Some(_), _) => false,
        }
    }

    /// The same for the owner of an [identity](Principal::identity).
    pub fn is_identity_of_node_administrator(&self, identity: &str) -> bool {
        match identity.parse() {
            Ok(key) => self.is_key_of_node(key),
            Err(_) => Principal::node().has_identity(identity),
        }
    }

    /// Whether a user or a key of a further person may be able to call the server. True where that is uncertain.
    pub fn may_serve_further_people(&self, server: &str) -> bool {
        let serves_others = self.may_serve_others(server);
        let keys = self.keys().filter(|key| key.user.is_none());
        let keys = keys.filter(|key| !self.is_key_of_node(key.acts_for.unwrap_or(key.id)));
        let mut roles = self.users().map(|user| user.role).chain(keys.map(|key| key.role));
        roles.any(|role| serves_others || role == Role::Admin)
    }

    fn is_key_of_node(&self, id: KeyId) -> bool {
        self.key(id)
            .is_some_and(|key| key.is_of_node && key.user.is_none())
    }
}
