//! Collections of documents: their rights, their removal, and their sync.

use crate::owners;
use crate::state::ApiState;
use axum::{Json, extract::State};
use http::StatusCode;
use serde::Deserialize;
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_protocol::document::{PictureModels, SyncReport, SyncTarget};
use troupe_protocol::routing::ModelState;
use troupe_protocol::{
    document::{
        Collection, CollectionList, CollectionName, CollectionPatch, NewCollection, RemoveCollectionQuery,
    },
    error::Code,
};
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_collections, create_collection))
        .routes(routes!(show_collection, change_collection, remove_collection))
        .routes(routes!(show_sync_target, report_sync))
}

/// Lists the collections that the caller can search or manages, except `personal`, which every user has.
#[utoipa::path(
    get, path = "/api/v1/collections", tag = "documents", responses((status = 200, body = CollectionList))
)]
async fn list_collections(State(state): State<ApiState>, caller: Caller) -> Json<CollectionList> {
    let mut collections = state.documents.list_collections(&caller.principal);
    owners::name_users_of_collections(&state, &mut collections);
    Json(CollectionList { collections })
}

/// Creates an empty collection that only the caller can read.
#[utoipa::path(
    post, path = "/api/v1/collections", tag = "documents", request_body = NewCollection, responses((status = 201, body = Collection))
)]
async fn create_collection(
    State(state): State<ApiState>,
    caller: Caller,
    ApiJson(new): ApiJson<NewCollection>,
) -> ApiResult<(StatusCode, Json<Collection>)> {
    state
        .documents
        .create_collection(&new.name, &caller.principal)
        .await?;
    Ok((StatusCode::CREATED, Json(visible(&state, &caller, &new.name)?)))
}

/// Returns a collection that the caller can search or manages.
#[utoipa::path(
    get, path = "/api/v1/collections/{name}", tag = "documents", params(("name" = String, Path)), responses((status = 200, body = Collection))
)]
async fn show_collection(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<Collection>> {
    Ok(Json(visible(&state, &caller, &collection(&name)?)?))
}

fn visible(state: &ApiState, caller: &Caller, name: &CollectionName) -> ApiResult<Collection> {
    let mut collections = state.documents.list_collections(&caller.principal).into_iter();
    let found = collections.find(|collection| collection.name == *name);
    let mut found = found.ok_or_else(|| troupe_documents::DocumentError::NoCollection(name.to_string()))?;
    owners::name_users_of_collections(state, [&mut found]);
    Ok(found)
}

/// Changes who can read and write a collection, or takes over that of a removed user.
#[utoipa::path(
    patch, path = "/api/v1/collections/{name}", tag = "documents", params(("name" = CollectionName, Path)),
    request_body = CollectionPatch, responses((status = 200, body = Collection))
)]
async fn change_collection(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiJson(patch): ApiJson<CollectionPatch>,
) -> ApiResult<Json<Collection>> {
    let name = collection(&name)?;
    let action = match patch.shared {
        Some(true) => "collection.share",
        Some(false) => "collection.unshare",
        None => "collection.change",
    };
    let audited = state.auditing(&caller, action, name.as_str());
    // The patch may name a user or group that has just been added.
    state.access.refresh().await;
    let changed = state
        .documents
        .change_collection_rights(&name, &patch, &caller.principal)
        .await;
    audited.ended(&changed);
    let mut changed = changed?;
    owners::name_users_of_collections(&state, [&mut changed]);
    Ok(Json(changed))
}

/// Removes a collection. One that has documents requires `with_documents=true`.
#[utoipa::path(
    delete, path = "/api/v1/collections/{name}", tag = "documents",
    params(("name" = CollectionName, Path), RemoveCollectionQuery),
    responses((status = 204, description = "removed"))
)]
async fn remove_collection(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiQuery(query): ApiQuery<RemoveCollectionQuery>,
) -> ApiResult<StatusCode> {
    let name = collection(&name)?;
    let audited = state.auditing(&caller, "collection.remove", name.as_str());
    let removed = state
        .documents
        .remove_collection(&name, query.with_documents, &caller.principal)
        .await;
    audited.ended(&removed);
    removed?;
    Ok(StatusCode::NO_CONTENT)
}

/// The purpose of the request.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct SyncTargetQuery {
    /// Fail if the caller cannot sync this collection. Default: false.
    write: bool,
}

/// Returns what a sync must know before it reads files: the limits, and the last report.
#[utoipa::path(
    get,
    path = "/api/v1/collections/{name}/sync",
    tag = "documents",
    params(("name" = CollectionName, Path), SyncTargetQuery),
    responses((status = 200, body = SyncTarget))
)]
async fn show_sync_target(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiQuery(query): ApiQuery<SyncTargetQuery>,
) -> ApiResult<Json<SyncTarget>> {
    let file_bytes_max = state.config.documents.file_bytes_max.count() as u64;
    let name = collection(&name)?;
    let target = state
        .documents
        .syncs()
        .target(&name, file_bytes_max, picture_models(&state), &caller.principal)
        .await?;
    if query.write {
        state.documents.syncs().check_writer(&name, &caller.principal)?;
    }
    Ok(Json(target))
}

fn picture_models(state: &ApiState) -> PictureModels {
    let vision = &state.vision;
    if vision.reads().state == ModelState::Missing {
        PictureModels::Missing
    } else if vision.compares() || vision.endpoint_totals().is_some() {
        PictureModels::TextAndPhotos
    } else {
        PictureModels::Text
    }
}

/// Stores the report of a sync, and creates the collection if it does not exist.
#[utoipa::path(
    put,
    path = "/api/v1/collections/{name}/sync",
    tag = "documents",
    params(("name" = CollectionName, Path)),
    request_body = SyncReport,
    responses((status = 204, description = "stored"))
)]
async fn report_sync(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
    ApiJson(report): ApiJson<SyncReport>,
) -> ApiResult<StatusCode> {
    state
        .documents
        .syncs()
        .report(&collection(&name)?, report, &caller.principal)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

fn collection(name: &str) -> ApiResult<CollectionName> {
    name.parse()
        .map_err(|error| ApiError::new(Code::InvalidField, format!("{error}")))
}
