//! The address of a placed connection, which decides its node: `SERVER`, `SERVER/DIGEST`, or in a share `SERVER/SHARE/DIGEST`.

use std::sync::Arc;

use troupe_outbound::sources::{PeopleInShares, ServerSource};
use troupe_policy::CallGate;
use troupe_protocol::cluster::{Address, EntityKind, PlacementUnit, Share};
use troupe_protocol::server::ServerName;

use crate::upstream::connection_key::{ConnectionIdentity, address_of};

/// Cheap to clone.
#[derive(Clone)]
pub(in crate::upstream) struct ConnectionAddresses {
    pub servers: Arc<dyn ServerSource>,
    pub gate: Arc<CallGate>,
}

impl ConnectionAddresses {
    /// The share of a connection whose process has a personal home, and the digest of its owner.
    fn share_of(&self, name: &ServerName, identity: &ConnectionIdentity) -> Option<(Share, String)> {
        let is_in_share = !identity.is_shared()
            && match self.servers.people_in_shares(name) {
                PeopleInShares::None => false,
                PeopleInShares::FurtherPeople => identity.is_of_further_person(&self.gate),
                PeopleInShares::Everybody => true,
            };
        let digest = is_in_share.then(|| identity.digest())??;
        Some((Share::of(&digest), digest))
    }

    pub fn unit_of(&self, name: &ServerName, identity: &ConnectionIdentity) -> PlacementUnit {
        PlacementUnit::new(name, self.share_of(name, identity).map(|(share, _)| share))
    }

    pub fn of(&self, name: &ServerName, identity: &ConnectionIdentity) -> Address {
        match self.share_of(name, identity) {
            Some((share, digest)) => Address::new(EntityKind::Upstream, format!("{name}/{share}/{digest}")),
            None => address_of(name, identity),
        }
    }
}
