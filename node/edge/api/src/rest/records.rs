//! Stored records that this node cannot read: list, export, remove.

use axum::{Json, extract::State};
use http::StatusCode;
use troupe_edge::{ApiError, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_protocol::{
    api::{Page, PageQuery},
    error::Code,
    record::{ExportedRecord, UnreadableRecord},
};
use troupe_runtime::blocking;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_records))
        .routes(routes!(export_record, remove_record))
}

/// Lists the stored records that this node cannot read, because they are damaged or a later version wrote them.
#[utoipa::path(
    get, path = "/api/v1/records", tag = "node",
    params(PageQuery, ("node" = Option<String>, Query, description = "name or ID of a member; default: this node")),
    responses((status = 200, body = Page<UnreadableRecord>))
)]
async fn list_records(
    State(state): State<ApiState>,
    ApiQuery(query): ApiQuery<PageQuery>,
) -> ApiResult<Json<Page<UnreadableRecord>>> {
    let store = state.store.clone();
    let mut records = blocking(move || store.inspector().unreadable_records().map_err(ApiError::from))
        .await
        .map_err(|error| ApiError::new(Code::Internal, error.to_string()))??;
    if let Some(search) = &query.search {
        records
            .retain(|record| record.tree.contains(search.as_str()) || record.key.contains(search.as_str()));
    }
    Ok(Json(Page::slice(
        records.into_iter(),
        query.cursor.as_deref(),
        query.limit,
    )))
}

/// Returns an unreadable record with its content.
#[utoipa::path(
    get, path = "/api/v1/records/{tree}/{key}", tag = "node",
    params(
        ("tree" = String, Path), ("key" = String, Path, description = "with %2F for slashes"),
        ("node" = Option<String>, Query, description = "name or ID of a member; default: this node"),
    ),
    responses((status = 200, body = ExportedRecord))
)]
async fn export_record(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath((tree, key)): ApiPath<(String, String)>,
) -> ApiResult<Json<ExportedRecord>> {
    let store = state.store.clone();
    let subject = format!("{tree}/{key}");
    let exported = blocking(move || {
        store
            .inspector()
            .export_unreadable(&tree, &key)
            .map_err(ApiError::from)
    })
    .await
    .map_err(|error| ApiError::new(Code::Internal, error.to_string()))?;
    let outcome = exported.as_ref().map_err(|error| error.problem());
    state.audit(&caller, "record.export", &subject, &outcome);
    exported.map(Json)
}

/// Deletes an unreadable record, on all nodes if its tree is replicated.
#[utoipa::path(
    delete, path = "/api/v1/records/{tree}/{key}", tag = "node",
    params(
        ("tree" = String, Path), ("key" = String, Path, description = "with %2F for slashes"),
        ("node" = Option<String>, Query, description = "name or ID of a member; default: this node"),
    ),
    responses((status = 204, description = "deleted"))
)]
async fn remove_record(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath((tree, key)): ApiPath<(String, String)>,
) -> ApiResult<StatusCode> {
    let audited = state.auditing(&caller, "record.remove", &format!("{tree}/{key}"));
    let removed = state.store.inspector().remove_unreadable(&tree, &key).await;
    audited.ended(&removed);
    removed?;
    Ok(StatusCode::NO_CONTENT)
}
