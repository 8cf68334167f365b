//! Backups of the cluster over HTTP, written and restored while it runs.

use std::{
    fs::File,
    io::{self, Write},
    time::Duration,
};

use axum::{
    Json,
    body::{Body, Bytes},
    extract::{Request, State},
    response::{IntoResponse, Response},
};
use futures::StreamExt;
use http::{HeaderMap, header};
use serde::Deserialize;
use tokio::{io::AsyncWriteExt, sync::mpsc};
use tokio_stream::wrappers::ReceiverStream;
use troupe_backup::{BackupOptions, RestoreRequest, RestoreSummary};
use troupe_cluster::propagation::{IndexChange, note_index_change};
use troupe_config::read_passphrase_file;
use troupe_edge::{ApiError, ApiQuery, ApiResult, Caller};
use troupe_identity::access::RenamedKey;
use troupe_protocol::{
    api::{BACKUP_KEY_HEADER, KeyRenamed, Restored},
    error::Code,
};
use troupe_runtime::blocking;
use troupe_secrets::vault::BackupKey;
use troupe_store::files;
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

/// The path of restores, which have a timeout of their own.
pub const RESTORE_PATH: &str = "/api/v1/cluster/restore";
/// Timeout of a restore.
const RESTORE_TIMEOUT: Duration = Duration::from_secs(3_600);
/// Maximum size of a backup.
const BACKUP_BYTES_MAX: u64 = 1024 * 1024 * 1024 * 1024;
/// Maximum pause between two chunks of an uploaded backup.
const PIECE_TIMEOUT: Duration = Duration::from_secs(60);
/// Maximum number of chunks that wait for a slow client; a chunk has at most some 200 kB.
const PIECES_WAITING_MAX: usize = 8;
/// The value that confirms a restore.
const CONFIRMATION: &str = "replace-everything";

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(back_up))
        .routes(routes!(restore))
}

/// The content of a backup.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct BackupQuery {
    /// `false` leaves out the files of documents.
    documents: Option<bool>,
}

/// Downloads a consistent backup: servers, users, keys, access rules, limits, secrets, conversations and documents.
/// It includes the files of documents. The cluster keeps running. The required header `troupe-backup-key` has the passphrase
/// that encrypts the whole backup: `passphrase:`, and at least 12 characters in base64url without padding.
#[utoipa::path(
    get, path = "/api/v1/cluster/backup", tag = "cluster", params(BackupQuery),
    responses((status = 200, content_type = "application/octet-stream", body = Vec<u8>))
)]
async fn back_up(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<BackupQuery>,
    headers: HeaderMap,
) -> ApiResult<Response> {
    let passphrase = match key_in(&headers)? {
        Some(BackupKey::Passphrase(passphrase)) => passphrase,
        Some(_) => return Err(wrong_key()),
        None => return Err(missing_passphrase()),
    };
    let options = BackupOptions {
        without_documents: query.documents == Some(false),
        passphrase,
    };
    let prepared = state.backups.prepare(options).await;
    state.audit(&caller, "cluster.backup", "", &prepared);
    let prepared = prepared?;
    let name = format!("troupe-{}.backup", prepared.origin().position);
    let (pieces, body) = mpsc::channel(PIECES_WAITING_MAX);
    blocking(move || {
        if let Err(error) = prepared.write(BodyWriter(&pieces)) {
            tracing::warn!(%error, "backup download incomplete");
            let _ = pieces.blocking_send(Err(io::Error::other(error.to_string()))); // the client may have left
        }
    });
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream".to_owned()),
        (
            header::CONTENT_DISPOSITION,
            format!("attachment; filename=\"{name}\""),
        ),
    ];
    Ok((headers, Body::from_stream(ReceiverStream::new(body))).into_response())
}

/// The body of a response, written by a blocking thread.
struct BodyWriter<'a>(&'a mpsc::Sender<io::Result<Bytes>>);

impl Write for BodyWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let sent = self.0.blocking_send(Ok(Bytes::copy_from_slice(bytes)));
        sent.map_err(|_| io::Error::new(io::ErrorKind::BrokenPipe, "the client disconnected"))?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Confirms a restore.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct RestoreQuery {
    /// Required value: `replace-everything`. It confirms that the backup replaces the data of the cluster.
    confirm: Option<String>,
    /// `true` also undoes what was withdrawn after the backup: revoked and rotated keys, removed, deactivated and demoted users,
    /// and stricter access rules. Erased users never return.
    undo_withdrawals: Option<bool>,
    /// `true` leaves out the secrets, so that the cluster has none afterwards. Otherwise a restore that cannot decrypt them fails,
    /// and changes nothing.
    without_secrets: Option<bool>,
}

/// Replaces all servers, users, keys, access rules, limits, secrets, conversations and documents with those of a
/// backup. The cluster keeps its members and their keys, the caller's key, and the user who owns that key. Troupe
/// checks the whole backup before it writes anything. The restore continues if the client disconnects. To decrypt
/// another cluster's backup or its secrets, send the backup's passphrase or that cluster's key in the header
/// `troupe-backup-key`.
#[utoipa::path(
    post, path = "/api/v1/cluster/restore", tag = "cluster", params(RestoreQuery),
    request_body(content = Vec<u8>, content_type = "application/octet-stream"),
    responses((status = 200, body = Restored))
)]
async fn restore(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<RestoreQuery>,
    request: Request,
) -> ApiResult<Json<Restored>> {
    if query.confirm.as_deref() != Some(CONFIRMATION) {
        let detail = format!(
            "a restore replaces all servers, users, keys, access rules, limits, secrets, conversations and \
             documents. To confirm, send `confirm={CONFIRMATION}`"
        );
        return Err(ApiError::new(Code::ConfirmationMissing, detail));
    }
    let audited = state.auditing(&caller, "cluster.restore", "");
    let done = replace(&state, &caller, &query, request).await;
    audited.ended(&done.as_ref().map_err(ApiError::problem));
    note_index_change(IndexChange::Servers);
    note_index_change(IndexChange::Catalogs);
    done.map(Json)
}

async fn replace(
    state: &ApiState,
    caller: &Caller,
    query: &RestoreQuery,
    request: Request,
) -> ApiResult<Restored> {
    let given_key = key_in(request.headers())?;
    let request = RestoreRequest {
        backup: receive(state, request).await?,
        by: caller.principal.as_ref().clone(),
        given_key,
        own_keys: own_passphrases(state),
        within: RESTORE_TIMEOUT,
        undoes_withdrawals: query.undo_withdrawals == Some(true),
        without_secrets: query.without_secrets == Some(true),
    };
    Ok(restored(state.backups.restore_to_the_end(request).await?))
}

fn restored(summary: RestoreSummary) -> Restored {
    let renamed = |RenamedKey { from, to }| KeyRenamed { from, to };
    Restored {
        made_at: summary.made_at,
        put: summary.records.put,
        removed: summary.records.removed,
        unchanged: summary.records.unchanged,
        with_secrets: summary.with_secrets,
        secrets_to_set: summary.secrets_to_set,
        documents: summary.documents,
        documents_without_files: summary.documents_without_files,
        chat_files_missing: summary.chat_files_missing,
        homes: summary.homes,
        homes_incomplete: summary.homes_incomplete,
        servers_with_outside_files: summary.servers_with_outside_files,
        keys_renamed: summary.keys_renamed.into_iter().map(renamed).collect(),
        keys_of_other_nodes: summary.keys_of_other_nodes,
        withdrawals: summary.withdrawals,
        returned_rights: summary.returned_rights,
    }
}

/// The passphrases in this node's settings: they decrypt backups of clusters with the same passphrases.
fn own_passphrases(state: &ApiState) -> Vec<BackupKey> {
    let settings = [
        ("vault.passphrase_file", &state.config.vault.passphrase_file),
        ("backup.passphrase_file", &state.config.backup.passphrase_file),
    ];
    let mut keys = Vec::new();
    for (setting, file) in settings.into_iter().filter(|(_, file)| !file.is_empty()) {
        match read_passphrase_file(setting, file) {
            Ok(passphrase) => keys.push(BackupKey::Passphrase(passphrase)),
            Err(error) => {
                tracing::warn!(%error, "cannot read the passphrase file; the restore continues without this passphrase")
            }
        }
    }
    keys
}

fn key_in(headers: &HeaderMap) -> ApiResult<Option<BackupKey>> {
    let Some(value) = headers.get(BACKUP_KEY_HEADER) else {
        return Ok(None);
    };
    let key = value.to_str().ok().and_then(BackupKey::from_text);
    key.map(Some).ok_or_else(wrong_key)
}

fn missing_passphrase() -> ApiError {
    let detail = format!(
        "a backup needs a passphrase. Run `troupe backup FILE --passphrase-file FILE`, or send the header {BACKUP_KEY_HEADER} \
         with `passphrase:` followed by the passphrase in base64url without padding"
    );
    ApiError::new(Code::InvalidField, detail)
}

fn wrong_key() -> ApiError {
    let detail = format!(
        "the header {BACKUP_KEY_HEADER} must be `passphrase:` followed by the passphrase in base64url without padding"
    );
    ApiError::new(Code::InvalidField, detail)
}

/// Stores the body in a file, because it may be larger than the memory.
async fn receive(state: &ApiState, request: Request) -> ApiResult<File> {
    let folder = state.backups.store.folder().to_owned();
    let made = blocking(move || files::nameless(&folder)).await;
    let made = made.map_err(|error| ApiError::new(Code::Internal, error.to_string()))?;
    let mut file = tokio::fs::File::from_std(made.map_err(|error| unusable(&error))?);
    let mut pieces = request.into_body().into_data_stream();
    let mut size_bytes = 0_u64;
    loop {
        let piece = tokio::time::timeout(PIECE_TIMEOUT, pieces.next()).await;
        let piece = piece.map_err(|_| {
            let detail = format!(
                "no data of the backup arrived for {} s; start the restore again",
                PIECE_TIMEOUT.as_secs()
            );
            ApiError::new(Code::RequestTimeout, detail)
        })?;
        let Some(piece) = piece else { break };
        let piece = piece.map_err(|error| {
            ApiError::new(
                Code::BackupInvalid,
                format!("the upload of the backup is incomplete ({error}); start the restore again"),
            )
        })?;
        size_bytes += piece.len() as u64;
        if size_bytes > BACKUP_BYTES_MAX {
            let detail = format!(
                "the backup exceeds the limit of {BACKUP_BYTES_MAX} bytes; create a backup without documents"
            );
            return Err(ApiError::new(Code::BodyTooLarge, detail));
        }
        file.write_all(&piece).await.map_err(|error| unusable(&error))?;
    }
    file.flush().await.map_err(|error| unusable(&error))?;
    Ok(file.into_std().await)
}

fn unusable(error: &io::Error) -> ApiError {
    ApiError::new(
        Code::StoreUnavailable,
        format!("cannot store the backup in the data folder: {error}"),
    )
}
