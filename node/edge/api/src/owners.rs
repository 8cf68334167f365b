//! The users who own documents and collections. The records name keys and identities only, and the access policy has the users.

use troupe_protocol::document::{Collection, Document};

use crate::state::ApiState;

/// Sets the user of each of these documents.
pub fn name_users<'a>(state: &ApiState, documents: impl IntoIterator<Item = &'a mut Document>) {
    for document in documents {
        document.user = user_of(state, state.documents.owner_of(document.id));
    }
}

/// Sets the user of each of these collections.
pub fn name_users_of_collections<'a>(
    state: &ApiState,
    collections: impl IntoIterator<Item = &'a mut Collection>,
) {
    for collection in collections {
        collection.user = user_of(state, state.documents.owner_of_collection(&collection.name));
    }
}

pub(crate) fn user_of(state: &ApiState, identity: Option<String>) -> Option<String> {
    let policy = state.access.policy().load();
    policy.user_of(&identity?).map(|user| user.name.clone())
}
