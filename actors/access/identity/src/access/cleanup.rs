//! The actor's periodic work: storing times of last use, and removing what has expired.

use troupe_runtime::clock;
use troupe_store::{RecordBatch, WriteError};

use super::state::ExpiredCredentials;
use super::{AccessActor, AccessError, revoked};

impl AccessActor {
    /// Only logs a failure: keys keep working while the disk is full or the majority is unreachable.
    pub(super) async fn clean_up_if_possible(&mut self) {
        if let Err(error) = self.clean_up().await {
            tracing::warn!(%error, "cannot store when API keys were last used");
        }
        if let Err(error) = self.clean_up_grants().await {
            tracing::warn!(%error, "cannot remove the expired grants of OAuth clients");
        }
    }

    /// Stores times of last use, and removes expired sessions and login codes.
    async fn clean_up(&mut self) -> Result<(), AccessError> {
        self.catch_up().await?;
        let used = self.state.take_fresh_usage(&self.view.load());
        self.trees.write_usage(used.keys).await?;
        revoked::prune_former_secrets(&self.trees).await?;
        let ExpiredCredentials { sessions, codes } = self.state.expired(&self.view.load(), clock::now());
        let mut batch = RecordBatch::default();
        for hash in codes {
            self.trees.remove_code(&mut batch, hash);
        }
        for hash in &sessions {
            // Another node may have seen it used, or removed it.
            if self.trees.require_session(&mut batch, *hash)?.is_some() {
                self.trees.remove_session(&mut batch, *hash);
            }
        }
        let alive = used
            .sessions
            .iter()
            .filter(|session| !sessions.contains(&session.hash));
        for session in alive {
            let known = self.trees.require_session(&mut batch, session.hash)?;
            if known.is_some_and(|known| known.last_seen_at < session.last_seen_at) {
                self.trees.put_session(&mut batch, session)?;
            }
        }
        match self.trees.write(batch).await {
            Ok(()) => Ok(self.catch_up().await?),
            Err(WriteError::Conflict(_)) => Ok(()), // the next time
            Err(error) => Err(error.into()),
        }
    }
}
