//! Clients that have registered themselves (RFC 7591).
//!
//! Anyone can register, so registrations pass neither the actor nor its view. Those without a consent are kept apart and replace
//! only each other. An expired registration counts as absent, and is removed when another needs room.

use std::sync::Arc;
use std::time::Duration;

use secrecy::SecretString;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use troupe_store::life_cycle::{Audit, LifeCycle, PersonalData, Restore};
use troupe_store::{RecordBatch, ReplicatedTree, Store, StoreError};
use ulid::Ulid;

use crate::access::AccessError;
use crate::access::grants::messages::ClientGrants;
use crate::access::token::{Token, TokenHash, TokenKind};
use crate::client_metadata::ClientMetadata;

const CLIENTS_TREE: &str = "oauth_clients";
const SCHEMA: u16 = 1;
/// Prefixes of the keys of clients without and with a consent. The ID follows, which sorts by age.
const NEW: &str = "new/";
const USED: &str = "used/";
const NEW_CLIENTS_MAX: usize = 2_000;
const USED_CLIENTS_MAX: usize = 50_000;
const REMOVED_AT_ONCE_MAX: usize = 64;
const NEW_TTL: Duration = Duration::from_secs(24 * 3600);
/// Longer than a grant lasts without a renewal, so that a client with a grant never expires.
const USED_TTL: Duration = Duration::from_secs(90 * 24 * 3600);
/// A use is stored when the stored one is older than this.
const USE_STORED_AFTER: Duration = Duration::from_secs(24 * 3600);

const LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Replace, PersonalData::None, Audit::None);

/// A stored registration.
#[derive(Clone, Serialize, Deserialize)]
pub struct RegisteredClient {
    /// Its parser bounds its size.
    pub metadata: ClientMetadata,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    secret: Option<TokenHash>,
    /// The registration, or the last consent or renewal.
    used_at: Timestamp,
}

impl RegisteredClient {
    /// Whether this is the client's secret.
    pub fn has_secret(&self, presented: &str) -> bool {
        self.secret
            .is_some_and(|secret| secret.matches(&TokenHash::of(presented)))
    }
}

#[derive(Clone)]
pub(in crate::access) struct ClientTree {
    records: ReplicatedTree<RegisteredClient>,
    /// One registration at a time, so that a flood cannot crowd out other writes.
    registering: Arc<Mutex<()>>,
}

impl ClientTree {
    pub fn open(store: &Store) -> Self {
        Self {
            records: store.replicated(CLIENTS_TREE, SCHEMA, LIFE_CYCLE),
            registering: Arc::default(),
        }
    }

    fn get(&self, id: &str, now: Timestamp) -> Result<Option<RegisteredClient>, StoreError> {
        // In the direction in which a consent moves the record.
        for (prefix, ttl) in [(NEW, NEW_TTL), (USED, USED_TTL)] {
            if let Some(client) = self.records.get(&format!("{prefix}{id}"))?
                && now < client.used_at.plus(ttl)
            {
                return Ok(Some(client));
            }
        }
        Ok(None)
    }

    /// Adds a client, and removes the oldest ones without a consent that have expired or exceed the limit.
    fn add(
        &self,
        batch: &mut RecordBatch,
        id: &str,
        client: &RegisteredClient,
        max: usize,
    ) -> Result<(), StoreError> {
        let keys: Vec<String> = self.records.keys_with_prefix(NEW).collect::<Result<_, _>>()?;
        let excess = (keys.len() + 1).saturating_sub(max);
        for (position, key) in keys.iter().enumerate().take(REMOVED_AT_ONCE_MAX) {
            let known = self.records.get(key)?;
            let is_valid = known.is_some_and(|known| client.used_at < known.used_at.plus(NEW_TTL));
            if position >= excess && is_valid {
                break;
            }
            self.records.remove_into(batch, key);
        }
        self.records.put_into(batch, &format!("{NEW}{id}"), client)
    }

    /// Keeps a registered client after a consent or a renewal. Other clients have no record.
    pub(super) fn note_use(
        &self,
        batch: &mut RecordBatch,
        id: &str,
        now: Timestamp,
    ) -> Result<(), AccessError> {
        if !is_of_registration(id) {
            return Ok(());
        }
        let Some(client) = self.get(id, now)? else {
            let reason =
                "the client's registration has expired; remove Troupe from the client and add it again";
            return Err(AccessError::Grant(reason.to_owned()));
        };
        let key = format!("{USED}{id}");
        if !self.records.contains(&key)? {
            self.make_room_for_used(batch, now)?;
        } else if now < client.used_at.plus(USE_STORED_AFTER) {
            return Ok(());
        }
        let used = RegisteredClient {
            used_at: now,
            ..client
        };
        self.records.remove_into(batch, &format!("{NEW}{id}"));
        Ok(self.records.put_into(batch, &key, &used)?)
    }

    fn make_room_for_used(&self, batch: &mut RecordBatch, now: Timestamp) -> Result<(), AccessError> {
        let mut kept = 0;
        let mut removed = 0;
        for record in self.records.scan_versioned(USED) {
            let (key, client) = record?;
            if removed < REMOVED_AT_ONCE_MAX && now >= client.value.used_at.plus(USED_TTL) {
                self.records.guard_into(batch, &key, Some(client.version));
                self.records.remove_into(batch, &key);
                removed += 1;
            } else {
                kept += 1;
            }
        }
        if kept >= USED_CLIENTS_MAX {
            return Err(AccessError::TooMany(format!(
                "the limit of {USED_CLIENTS_MAX} registered clients is reached; connect this client with an API key"
            )));
        }
        Ok(())
    }
}

fn is_of_registration(client_id: &str) -> bool {
    client_id.parse::<Ulid>().is_ok()
}

impl ClientGrants<'_> {
    /// Registers a client. Returns its ID, and its secret if it authenticates with one.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn register_client(
        self,
        metadata: ClientMetadata,
    ) -> Result<(String, Option<SecretString>), AccessError> {
        let secret = if metadata.has_secret_method() {
            Some(Token::generate(TokenKind::ClientSecret)?)
        } else {
            None
        };
        let _turn = self.access.trees.clients.registering.lock().await;
        let id = Ulid::generate().to_string();
        let client = RegisteredClient {
            metadata,
            secret: secret.as_ref().map(Token::hash),
            used_at: clock::now(),
        };
        let mut batch = RecordBatch::default();
        self.access
            .trees
            .clients
            .add(&mut batch, &id, &client, NEW_CLIENTS_MAX)?;
        self.access.trees.write(batch).await?;
        Ok((id, secret.map(Token::into_secret)))
    }

    /// The client that has registered with this ID, at any node.
    ///
    /// # Errors
    /// When the store fails, or this node does not know the client and reaches no majority.
    pub async fn registered_client(self, id: &str) -> Result<Option<RegisteredClient>, AccessError> {
        if !is_of_registration(id) {
            return Ok(None);
        }
        if let Some(client) = self.access.trees.clients.get(id, clock::now())? {
            return Ok(Some(client));
        }
        self.access.await_records().await?;
        Ok(self.access.trees.clients.get(id, clock::now())?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn registrations_expire_and_a_flood_replaces_only_those_without_a_consent() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let tree = ClientTree::open(&store);
        let write =
            |batch| store.write_records(batch, troupe_runtime::Deadline::within(Duration::from_secs(10)));
        let day = |days: i64| Timestamp::from_unix_ms(days * 24 * 3_600_000);
        let client = RegisteredClient {
            metadata: ClientMetadata::parse(br#"{"redirect_uris":["https://app.example/back"]}"#).unwrap(),
            secret: None,
            used_at: day(0),
        };
        let ids = [1, 2, 3, 4].map(|number| Ulid(number).to_string());
        for id in &ids {
            let mut batch = RecordBatch::default();
            tree.add(&mut batch, id, &client, 2).unwrap();
            write(batch).await.unwrap();
            let mut batch = RecordBatch::default();
            tree.note_use(&mut batch, &ids[0], day(0)).unwrap();
            write(batch).await.unwrap();
        }
        let known = |days| {
            ids.each_ref()
                .map(|id| tree.get(id, day(days)).unwrap().is_some())
        };
        assert_eq!(known(0), [true, false, true, true]);
        assert_eq!(known(1), [true, false, false, false]);
        assert_eq!(known(90), [false; 4]);

        let mut batch = RecordBatch::default();
        tree.note_use(&mut batch, &ids[0], day(30)).unwrap();
        write(batch).await.unwrap();
        assert_eq!(known(119), [true, false, false, false]);
    }
}
