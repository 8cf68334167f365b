//! Conversations in compactions and erasures.

use std::time::Duration;

use troupe_policy::data_owner::{DataOwner, MaintenanceStep, failed};
use troupe_policy::erasure::Erasure;
use troupe_protocol::access::{ErasedUser, Principal, Role};
use troupe_runtime::Deadline;
use troupe_runtime::clock;

use crate::record::ConversationKind;
use crate::{ConversationError, ConversationsHandle};

const SWEEP_TIMEOUT: Duration = Duration::from_secs(180);

impl DataOwner for ConversationsHandle {
    fn sweep(&self) -> MaintenanceStep<'_> {
        Box::pin(async {
            let deadline = Deadline::within(SWEEP_TIMEOUT);
            for kind in ConversationKind::ALL {
                while self.ephemeral().sweep(kind, clock::now()).await && !deadline.is_over() {}
            }
            Ok(())
        })
    }

    fn erase<'a>(&'a self, erasure: &'a Erasure, erased: &'a mut ErasedUser) -> MaintenanceStep<'a> {
        Box::pin(async {
            erased.chats = erase_chats(self, erasure).await.map_err(failed)?;
            Ok(())
        })
    }
}

async fn erase_chats(
    conversations: &ConversationsHandle,
    erasure: &Erasure,
) -> Result<usize, ConversationError> {
    let mut owners = Vec::new();
    for user in erasure.users() {
        owners.push(Principal::of_user("", Role::User, user));
    }
    owners.extend(
        erasure
            .keys
            .iter()
            .map(|key| Principal::of_key("", Role::User, *key)),
    );
    let mut count = 0;
    for owner in &owners {
        for chat in conversations.all_of(owner)? {
            match conversations.delete(chat, owner).await {
                Ok(()) => count += 1,
                Err(ConversationError::NotFound(_)) => {}
                Err(error) => return Err(error),
            }
        }
        conversations
            .shared
            .trees
            .allowed_tools
            .remove(owner, |_| true)
            .await?;
        if !conversations.preferences().instructions(owner)?.text.is_empty() {
            conversations.preferences().set_instructions("", owner).await?;
        }
    }
    Ok(count)
}
