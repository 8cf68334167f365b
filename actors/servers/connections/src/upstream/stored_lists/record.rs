//! The record of a stored list, and its key. Replicated (tree `server_lists`).

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use sha2::{Digest, Sha256};
use troupe_protocol::mcp::{Descriptor, ListKind, Profile};
use troupe_protocol::server::ServerName;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore, ServerRemoval};
use troupe_store::{RECORD_BYTES_MAX, ReplicatedTree, Store};

use troupe_packages::package_locks::{pack, unpack};

/// Maximum size of a list before it is compressed.
const JSON_BYTES_MAX: usize = 2 * 1024 * 1024;
/// Maximum size of a compressed list. It leaves room for the other fields of its record.
const PACKED_BYTES_MAX: usize = RECORD_BYTES_MAX - 4 * 1024;
const DIGEST_BYTES: usize = 16;

/// A restore must not replace the lists that servers have given since.
const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Keep, PersonalData::OfIdentity("/owner"), Audit::None)
    .by_server(ServerRemoval::Delete);

pub(super) fn tree(store: &Store) -> ReplicatedTree<ListRecord> {
    store.replicated("server_lists", 1, LIFE_CYCLE)
}

/// Which list of a server, and of which connection.
#[derive(Debug, Clone)]
pub(in crate::upstream) struct ListKey {
    pub server: ServerName,
    pub kind: ListKind,
    /// The identity of the principal, if the connection is not for everybody.
    pub owner: Option<String>,
    /// The capabilities that the connection has declared.
    pub profile: Profile,
}

impl ListKey {
    /// The list of the shared connection.
    pub fn shared(server: &ServerName, kind: ListKind) -> Self {
        Self {
            server: server.clone(),
            kind,
            owner: None,
            profile: Profile::NONE,
        }
    }

    pub(super) fn is_shared(&self) -> bool {
        self.owner.is_none() && self.profile.is_none()
    }

    /// `SERVER/KIND` for a shared list, which the registry renames and removes with its server. `SERVER@OWNER/PROFILE/KIND` for
    /// others, with digests of owner and profile.
    pub(super) fn to_record_key(&self) -> String {
        if self.is_shared() {
            return format!("{}/{}", self.server, self.kind);
        }
        let prefix = prefix_of_owner(&self.server, self.owner.as_deref().unwrap_or_default());
        format!("{prefix}{}/{}", digest(&self.profile.to_string()), self.kind)
    }
}

/// How the keys of a server's lists begin, except those of the shared ones.
pub(super) fn prefix_of_dedicated(server: &ServerName) -> String {
    format!("{server}@")
}

pub(super) fn prefix_of_owner(server: &ServerName, owner: &str) -> String {
    format!("{}{}/", prefix_of_dedicated(server), digest(owner))
}

pub(super) fn digest(text: &str) -> String {
    hex::encode(&Sha256::digest(text)[..DIGEST_BYTES])
}

/// A list as its server gave it, before rules and guards.
#[derive(Clone)]
pub(in crate::upstream) struct GivenList {
    pub items: Arc<Vec<Descriptor>>,
    /// Whether the server marked it as private to its recipient.
    pub is_private: bool,
}

impl GivenList {
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.is_private == other.is_private && is_same_list(&self.items, &other.items)
    }

    pub fn to_json(&self) -> String {
        let items: Vec<&str> = self.items.iter().map(|item| item.raw.get()).collect();
        format!("[{}]", items.join(","))
    }
}

/// Whether two lists have the same items, byte for byte.
pub fn is_same_list(one: &[Descriptor], other: &[Descriptor]) -> bool {
    let one = one.iter().map(|item| item.raw.get());
    one.eq(other.iter().map(|item| item.raw.get()))
}

#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ListRecord {
    pub server: ServerName,
    /// The identity by which an erasure finds the record.
    pub owner: Option<String>,
    /// The digest of the registration, the transport and the credentials with which the list was read.
    pub origin: String,
    pub read_at_ms: i64,
    pub is_private: bool,
    /// The digest of the items as JSON; `None` if the list was discarded.
    pub digest: Option<String>,
    /// The items as JSON, in gzip and Base64; `None` if the list was discarded or is too large.
    pub packed: Option<String>,
}

impl ListRecord {
    /// The list; `None` if the record has none that can be read.
    pub async fn list(&self, kind: ListKind) -> Option<GivenList> {
        let json = unpack(self.packed.as_deref()?).await.ok()?;
        let items: Vec<&RawValue> = serde_json::from_str(&json).ok()?;
        let items = items.into_iter().filter_map(|item| Descriptor::read(kind, item));
        Some(GivenList {
            items: Arc::new(items.collect()),
            is_private: self.is_private,
        })
    }

    /// Whether both have the same list from the same origin.
    pub fn is_same(&self, other: &Self) -> bool {
        self.origin == other.origin && self.digest == other.digest && self.is_private == other.is_private
    }
}

/// The compressed form of a list; `None` if it does not fit into a record.
pub(super) async fn packed(json: &str) -> Option<String> {
    if json.len() > JSON_BYTES_MAX {
        return None;
    }
    let packed = pack(json).await.ok()?;
    (packed.len() <= PACKED_BYTES_MAX).then_some(packed)
}
