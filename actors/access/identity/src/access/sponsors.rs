//! Keys for programs that depend on the person who made them, and how another administrator takes one over.

use troupe_protocol::access::{KeyId, KeyInfo, Principal, UserId};
use ulid::Ulid;

use super::state::KeyRecord;
use super::{AccessActor, AccessError};

impl KeyRecord {
    /// The key with a sponsor who is no user. It works again only after a takeover, not when its creator returns.
    pub(super) fn orphaned(&self) -> Self {
        Self {
            sponsor: Some(UserId::from_ulid(Ulid::nil())),
            ..self.clone()
        }
    }
}

impl AccessActor {
    pub(super) async fn take_over_key(&mut self, id: KeyId, by: &Principal) -> Result<KeyInfo, AccessError> {
        self.change(|access, batch| {
            let mut key = access
                .trees
                .read_key(batch, id)?
                .ok_or(AccessError::NotFound { id })?;
            if key.sponsor.is_none() {
                return Err(AccessError::Rule(format!(
                    "the key `{}` does not depend on its creator, so it cannot be taken over",
                    key.name
                )));
            }
            key.sponsor = access.state.sponsor_of(&key, by);
            access.trees.replace_key(batch, &key)?;
            Ok(key.info(None))
        })
        .await
    }
}
