//! The belongings of servers and users in a setup. [`RegistryDraft`] renames, sets aside and restores them.

use troupe_protocol::access::User;
use troupe_registry::{RegistryDraft, SetAside};
use troupe_store::WriteError;

use crate::{SetupError, Setups};

/// The most attempts while accounts change at the same time.
const WRITES_MAX: u32 = 4;

impl Setups {
    /// Sets aside the record and the accounts of a user that a single command has removed.
    ///
    /// # Errors
    /// When the write fails.
    pub async fn set_user_aside(&self, user: &User) -> Result<(), SetupError> {
        let (parts, mut writes) = (&self.parts, 1);
        loop {
            let (sealer, format) = (parts.sealer.clone(), parts.registry.cluster_format());
            let mut draft = RegistryDraft::read(&parts.store, sealer, parts.capacity, format).await?;
            draft.set_user_aside(user)?;
            if draft.batch.is_empty() {
                return Ok(());
            }
            match parts.store.write_whole(draft.batch).await {
                Err(WriteError::Conflict(_)) if writes < WRITES_MAX => writes += 1,
                written => break written?,
            }
        }
        parts.store.show_everywhere().await;
        Ok(())
    }

    /// Such as "12 personal accounts, a login, a home folder of 3 MB". Empty if people would miss nothing.
    pub fn belongings_in_words(&self, belongings: &SetAside) -> String {
        let mut words = Vec::new();
        for (count, noun) in [
            (belongings.accounts, "personal account"),
            (belongings.secrets, "secret"),
        ] {
            match count {
                0 => {}
                1 => words.push(format!("1 {noun}")),
                _ => words.push(format!("{count} {noun}s")),
            }
        }
        if belongings.has_login {
            words.push("a login".to_owned());
        }
        if let Some(files) = troupe_placement::home_of(&self.parts.store, belongings) {
            words.push(match files.copied_bytes() {
                Some(bytes) => format!("a home folder of {} MB", bytes.div_ceil(1_000_000)),
                None => "a home folder".to_owned(),
            });
        }
        words.join(", ")
    }
}
