//! The caller's data as a tar archive. One chat or document is in memory at a time.

use std::io;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use futures::{StreamExt, stream};
use http::header;
use serde_json::json;
use troupe_conversation::ConversationError;
use troupe_documents::DocumentError;
use troupe_documents::backup::given_by;
use troupe_edge::{ApiResult, Caller};
use troupe_protocol::access::{Principal, Role};
use troupe_protocol::document::DocumentId;
use troupe_protocol::id::ConversationId;
use troupe_runtime::clock;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

/// Two empty blocks end an archive.
const END: &[u8] = &[0; 1024];

pub(super) fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(download_own_data))
}

enum DownloadPart {
    User(serde_json::Value),
    /// With the position of its owner.
    Chat(ConversationId, usize),
    Document(DocumentId),
    End,
}

/// Downloads the caller's data as a tar archive: chats, the files of documents, and the user with keys and instructions. The
/// archive contains no secrets of keys or accounts.
#[utoipa::path(
    get, path = "/api/v1/me/data", tag = "access",
    responses((status = 200, content_type = "application/x-tar", body = Vec<u8>))
)]
async fn download_own_data(State(state): State<ApiState>, caller: Caller) -> ApiResult<Response> {
    let listed = list(&state, &caller.principal);
    state.audit(
        &caller,
        "data.download",
        "",
        &listed.as_ref().map_err(|error| &error.problem().detail),
    );
    let (owners, parts) = listed?;
    let owners = Arc::new(owners);
    let body = stream::iter(parts).then(move |part| {
        let state = state.clone();
        let owners = owners.clone();
        async move {
            let packed = pack(&state, &owners, part).await;
            packed.inspect_err(|error| tracing::warn!(%error, "the download of a user's data is incomplete"))
        }
    });
    let headers = [
        (header::CONTENT_TYPE, "application/x-tar"),
        (
            header::CONTENT_DISPOSITION,
            "attachment; filename=\"troupe-data.tar\"",
        ),
    ];
    Ok((headers, Body::from_stream(body)).into_response())
}

/// The owners of the chats, and the parts of the archive.
fn list(state: &ApiState, principal: &Principal) -> ApiResult<(Vec<Principal>, Vec<DownloadPart>)> {
    let policy = state.access.policy().load_full();
    let user = policy.caller(principal).user().cloned();
    let mut keys = state.access.list();
    keys.retain(|key| match &user {
        Some(user) => key.user.as_ref() == Some(&user.name),
        None => principal.key_id == Some(key.id),
    });
    let mut owners = vec![principal.clone()];
    if user.is_some() {
        owners.extend(keys.iter().map(|key| Principal::of_key("", Role::User, key.id)));
    }
    let instructions = state.conversations.preferences().instructions(principal)?.text;
    let allowed = state.conversations.preferences().allowed_for_good(principal)?;
    let about = json!({ "user": user, "keys": keys, "instructions": instructions, "allowed_tools": allowed });
    let mut parts = vec![DownloadPart::User(about)];
    let mut identities: Vec<String> = principal.linked.iter().map(|user| user.identity()).collect();
    for (position, owner) in owners.iter().enumerate() {
        identities.push(owner.identity());
        for chat in state.conversations.all_of(owner)? {
            parts.push(DownloadPart::Chat(chat, position));
        }
    }
    let mut documents = given_by(&state.store, &identities)?;
    documents.retain(|id| !state.documents.is_withdrawn(*id, principal));
    parts.extend(documents.into_iter().map(DownloadPart::Document));
    parts.push(DownloadPart::End);
    Ok((owners, parts))
}

/// Empty for what was deleted meanwhile. An error breaks the download off, so that it never looks complete.
async fn pack(state: &ApiState, owners: &[Principal], part: DownloadPart) -> io::Result<Bytes> {
    match part {
        DownloadPart::User(about) => entry("user.json", &serde_json::to_vec_pretty(&about)?),
        DownloadPart::Chat(id, owner) => match state.conversations.get(id, &owners[owner]).await {
            Ok(chat) => entry(&format!("chats/{id}.json"), &serde_json::to_vec_pretty(&chat)?),
            Err(ConversationError::NotFound(_)) => Ok(Bytes::new()),
            Err(error) => Err(io::Error::other(error.to_string())),
        },
        DownloadPart::Document(id) => match state.documents.file_of_any(id).await {
            Ok((document, file)) => {
                let name = document.name.replace(['/', '\\'], "_");
                entry(&format!("documents/{id}-{name}"), &file)
            }
            Err(DocumentError::NotFound(_)) => Ok(Bytes::new()),
            Err(error) => Err(io::Error::other(error.to_string())),
        },
        DownloadPart::End => Ok(Bytes::from_static(END)),
    }
}

fn entry(path: &str, content: &[u8]) -> io::Result<Bytes> {
    let mut header = tar::Header::new_gnu();
    header.set_size(content.len() as u64);
    header.set_mode(0o600);
    header.set_mtime(clock::unix_s().unsigned_abs());
    let mut archive = tar::Builder::new(Vec::new());
    archive.append_data(&mut header, path, content)?;
    Ok(std::mem::take(archive.get_mut()).into())
}
