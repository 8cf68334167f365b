//! A person's data as a whole: its download, and its erasure.
//!
//! # Layout
//! - `download`: the archive of one's own data
//! - `subject`: which user an administrator means; `erase`: the request, which removes what is replicated
//! - `follower`: what each node does for its local data

mod download;
mod erase;
mod follower;
mod subject;

use troupe_protocol::access::{KeyId, Principal, Role};
use troupe_protocol::document::DocumentId;
use troupe_store::StoreError;
use troupe_store::replicated::LooseRecord;
use utoipa_axum::router::OpenApiRouter;

pub use erase::ERASURE_PATH;
pub use follower::child;

use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    download::routes().merge(erase::routes())
}

/// The owner of the chats of a restricted key.
fn principal_of_key(key: KeyId) -> Principal {
    Principal::of_key("", Role::User, key)
}

/// The records of a tree that have one of these identities at a JSON pointer.
fn records_of(
    state: &ApiState,
    tree: &'static str,
    pointer: &str,
    identities: &[String],
) -> Result<Vec<LooseRecord>, StoreError> {
    let mut records = state.store.loose_records(tree, "")?;
    records.retain(|record| {
        let owner = record.value.pointer(pointer).and_then(|owner| owner.as_str());
        identities.iter().any(|identity| Some(identity.as_str()) == owner)
    });
    Ok(records)
}

/// Includes attachments and the files of chats, which no list has.
fn documents_of(state: &ApiState, identities: &[String]) -> Result<Vec<DocumentId>, StoreError> {
    let records = records_of(state, "documents", "/giver/identity", identities)?;
    Ok(records
        .iter()
        .filter_map(|record| record.key.parse().ok())
        .collect())
}
