//! The request that erases a user. Each step can be repeated, and the record of the erasure keeps what a repeat needs.

use std::time::Duration;

use axum::{Json, extract::State};
use troupe_assistant::conversation::ConversationError;
use troupe_edge::{ApiPath, ApiResult, Caller};
use troupe_policy::erasure::{self, Erasure};
use troupe_protocol::access::{ErasedUser, Principal, Role, User};
use troupe_runtime::Deadline;
use troupe_store::RecordBatch;
use troupe_store::replicated::WRITE_WITHIN;
use utoipa_axum::{router::OpenApiRouter, routes};

use super::{principal_of_key, records_of, subject};
use crate::state::ApiState;

/// The path of erasures, which take as long as the user's data requires.
pub const ERASURE_PATH: &str = "/api/v1/users/{name}/erasure";
const NODES_FINISH_WITHIN: Duration = Duration::from_secs(120);
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// Trees whose records go with their owner, and where they have its identity.
const REQUESTS: [(&str, &str); 5] = [
    ("approvals", "/identity"),
    ("catalog_requests", "/identity"),
    ("mcp_sessions", "/owner"),
    ("server_sessions", "/owner"),
    ("server_lists", "/owner"),
];

pub(super) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(erase_user))
}

/// Erases a user for good, also one that was removed earlier: keys, chats, documents, accounts at servers, private home folders
/// and kept results. Audit entries, call records and the documents in collections that other people use stay under a pseudonym.
/// If several users have had the name, the path must have the ID. Repeat an interrupted request.
#[utoipa::path(
    post, path = "/api/v1/users/{name}/erasure", tag = "access", params(("name" = String, Path)),
    responses((status = 200, body = ErasedUser))
)]
async fn erase_user(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<ErasedUser>> {
    state.store.linearize(Deadline::within(WRITE_WITHIN)).await?;
    state.access.refresh().await;
    let (erasure, user) = subject::find(&state, &name).await?;
    let pseudonym = erasure.pseudonym();
    let audited = state.auditing(&caller, "person.erase", &pseudonym);
    let erased = Box::pin(erase(&state, erasure, user)).await;
    audited.ended(&erased.as_ref().map_err(|error| &error.problem().detail));
    Ok(Json(erased?))
}

async fn erase(state: &ApiState, mut erasure: Erasure, user: Option<User>) -> ApiResult<ErasedUser> {
    // First, because it may be refused. A repeat finds the removed user in the audit log.
    if let Some(user) = &user {
        state.access.remove_user(&user.name).await?;
    }
    let (erasures, key) = (erasure::open_trees(&state.store), erasure.user.to_string());
    erasures.put(&key, &erasure).await?;
    let identities = erasure.identities();
    let chats = erase_chats(state, &erasure).await?;
    // The rights of the user end once the policy has lost the user.
    state.access.refresh().await;
    let (documents, kept_collections) = state.documents.erase(&identities, &erasure.pseudonym()).await?;
    let kept_results = state.guards.kept().erase(&identities).await?;

    let mut batch = RecordBatch::default();
    let accounts = state
        .registry
        .set_aside()
        .erase_users(&mut batch, &erasure.users(), &identities)?;
    for (tree, pointer) in REQUESTS {
        for record in records_of(state, tree, pointer, &identities)? {
            record.remove_into(&mut batch);
        }
    }
    if !batch.is_empty() {
        state.store.write_whole(batch).await?;
    }
    state.vault.refresh().await;

    // Last, because the steps above add entries.
    let audit_entries = state.audit_log.erase_in_chain(&erasure).await?;
    erasure.removed_at = Some(jiff::Timestamp::now().into());
    erasures.put(&key, &erasure).await?;
    Ok(ErasedUser {
        pseudonym: erasure.pseudonym(),
        chats,
        documents,
        kept_collections,
        accounts,
        kept_results,
        audit_entries,
        unfinished_nodes: wait_for_nodes(state, &key).await?,
    })
}

async fn erase_chats(state: &ApiState, erasure: &Erasure) -> Result<usize, ConversationError> {
    let mut owners = Vec::new();
    for user in erasure.users() {
        owners.push(Principal::of_user("", Role::User, user));
    }
    owners.extend(erasure.keys.iter().copied().map(principal_of_key));
    let mut count = 0;
    for owner in &owners {
        for chat in state.conversations.all_of(owner)? {
            match state.conversations.delete(chat, owner).await {
                Ok(()) => count += 1,
                Err(ConversationError::NotFound(_)) => {}
                Err(error) => return Err(error),
            }
        }
        if !state.conversations.instructions(owner)?.text.is_empty() {
            state.conversations.set_instructions("", owner).await?;
        }
    }
    Ok(count)
}

/// Waits for the nodes that are up. Returns the names of the nodes that still have local data.
async fn wait_for_nodes(state: &ApiState, key: &str) -> ApiResult<Vec<String>> {
    let deadline = Deadline::within(NODES_FINISH_WITHIN);
    while let Some(erasure) = erasure::open_trees(&state.store).get(key)? {
        let membership = state.cluster.membership();
        let mut missing: Vec<_> = membership.members.keys().copied().collect();
        missing.retain(|node| !erasure.done.contains(node));
        if deadline.is_over() || !missing.iter().any(|node| membership.is_alive(*node)) {
            return Ok(missing
                .into_iter()
                .map(|node| state.cluster.name_of(node))
                .collect());
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    Ok(Vec::new())
}
