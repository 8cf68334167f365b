//! Documents: upload and search.

mod collections;

use axum::{
    Json,
    body::Body,
    extract::{Request, State},
    response::{IntoResponse, Response},
};
use http::{HeaderValue, StatusCode, header};
use troupe_documents::retain_folder;
use troupe_documents::{NewDocument, SearchRequest, UploadMode};
use troupe_edge::body::{BodyLimits, content_length, read_body_of};
use troupe_edge::{ApiError, ApiJson, ApiPath, ApiQuery, ApiResult, Caller};
use troupe_protocol::document::{DocumentPatch, LookupQuery};
use troupe_protocol::{
    access::Role,
    document::{
        CollectionName, Document, DocumentFileQuery, DocumentId, DocumentList, DocumentsQuery, FoundPassages,
        NewDocumentQuery, PassageList, PassagesQuery, SimilarPictures, UploadCheckQuery,
    },
    error::Code,
};
use url::form_urlencoded;
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::owners;
use crate::state::ApiState;

/// The path of uploads, which may be large and have a timeout of their own.
pub const UPLOAD_PATH: &str = "/api/v1/documents";

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(list_documents, add_document))
        .routes(routes!(check_upload))
        .routes(routes!(search_documents))
        .routes(routes!(look_up_document))
        .routes(routes!(show_document, move_document, remove_document))
        .routes(routes!(give_file))
        .routes(routes!(show_passages))
        .routes(routes!(show_similar))
        .merge(collections::routes())
}

/// Lists the documents that the caller can read, latest first, without replaced versions. An administrator lists all
/// users' documents with `all=true`.
#[utoipa::path(
    get, path = "/api/v1/documents", tag = "documents", params(DocumentsQuery),
    responses((status = 200, body = DocumentList))
)]
async fn list_documents(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<DocumentsQuery>,
) -> ApiResult<Json<DocumentList>> {
    let collection = query.collection.as_ref();
    let mut documents = if query.all {
        check_all(&caller)?;
        let subject = collection.map_or("all", CollectionName::as_str);
        state.audit(&caller, "document.list_all", subject, &Ok::<(), String>(()));
        state.documents.list_all(collection)
    } else {
        state.documents.list(collection, &caller.principal)
    };
    retain_folder(&mut documents, query.folder.as_deref(), |document| {
        document.address.clone()
    })?;
    let end = query
        .limit
        .map_or(usize::MAX, |limit| query.offset.saturating_add(limit.get()));
    let next_offset = (end < documents.len()).then_some(end);
    let mut documents: Vec<Document> = documents.into_iter().take(end).skip(query.offset).collect();
    owners::name_users(&state, &mut documents);
    let names = documents.iter().map(|document| &document.collection);
    let stale_collections = state
        .documents
        .stale_collections(names.chain(collection), &caller.principal);
    Ok(Json(DocumentList {
        documents,
        next_offset,
        stale_collections,
    }))
}

/// Returns the document that a name means. A name that fits several documents is refused with their addresses.
#[utoipa::path(
    get,
    path = "/api/v1/documents/lookup",
    tag = "documents",
    params(LookupQuery),
    responses((status = 200, body = Document))
)]
async fn look_up_document(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<LookupQuery>,
) -> ApiResult<Json<Document>> {
    let id = state.documents.find_listed(&query.name, &caller.principal)?;
    let mut found = state.documents.get(id, &caller.principal).await?;
    owners::name_users(&state, [&mut found]);
    Ok(Json(found))
}

/// Moves a document to another path in its collection. Its ID, versions and citations stay.
#[utoipa::path(
    patch,
    path = "/api/v1/documents/{id}",
    tag = "documents",
    params(("id" = DocumentId, Path)),
    request_body = DocumentPatch,
    responses((status = 200, body = Document))
)]
async fn move_document(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
    ApiJson(patch): ApiJson<DocumentPatch>,
) -> ApiResult<Json<Document>> {
    let id = document(&id)?;
    let audited = state.auditing(&caller, "document.move", &id.to_string());
    let moved = state
        .documents
        .writer()
        .move_to(id, &patch.path, &caller.principal)
        .await
        .map_err(ApiError::from);
    // The path is private, and errors repeat it.
    audited.ended(&moved.as_ref().map_err(|error| &error.problem().title));
    let mut moved = moved?;
    owners::name_users(&state, [&mut moved]);
    Ok(Json(moved))
}

/// Only administrators can request private documents of other users.
fn check_all(caller: &Caller) -> ApiResult<()> {
    if caller.principal.may(Role::Admin) {
        return Ok(());
    }
    let detail = "`all=true` requires the role `admin`; without `all=true`, the list contains your own and \
                  shared documents";
    Err(ApiError::new(Code::Forbidden, detail))
}

/// Uploads a document as the request body. Troupe reads it in the background. Uploading the same file again returns the
/// same document, and another file of its name needs `replace`.
/// Formats: PDF, Word (DOCX, DOC), Excel (XLSX, XLS), PowerPoint (PPTX, PPT), OpenDocument (ODT, ODS,
/// ODP), RTF, HTML, Markdown, text, CSV, TSV, email (EML, MHT) and images.
#[utoipa::path(
    post, path = "/api/v1/documents", tag = "documents", params(NewDocumentQuery),
    request_body(content = Vec<u8>, content_type = "application/octet-stream"),
    responses((status = 202, body = Document))
)]
async fn add_document(
    State(state): State<ApiState>,
    caller: Caller,
    ApiQuery(query): ApiQuery<NewDocumentQuery>,
    request: Request,
) -> ApiResult<Response> {
    // The name of the file is private, and errors repeat it.
    let mut audited = state.auditing(&caller, "document.add", "");
    let added = add(&state, &caller, query, request).await;
    if let Ok(document) = &added {
        audited.set_subject(document.id);
    }
    audited.ended(&added.as_ref().map_err(|error| &error.problem().title));
    Ok((StatusCode::ACCEPTED, Json(added?)).into_response())
}

async fn add(
    state: &ApiState,
    caller: &Caller,
    query: NewDocumentQuery,
    request: Request,
) -> ApiResult<Document> {
    let (parts, body) = request.into_parts();
    let limits = BodyLimits {
        bytes_max: state.config.documents.file_bytes_max.count(),
        timeout: state.config.documents.upload_timeout_ms.millis(),
        timeout_setting: "documents.upload_timeout_ms",
        because: "documents.file_bytes_max",
        budget: &state.bodies,
    };
    let file = read_body_of(&parts.headers, body, Some(&caller.principal), &limits).await;
    let file = file.map_err(|error| match error.problem().status {
        413 => too_large(&query.name, content_length(&parts.headers), limits.bytes_max),
        _ => error,
    })?;
    let mode = match (query.attachment, query.replace) {
        (false, false) => UploadMode::Add,
        (false, true) => UploadMode::Replace,
        (true, false) if query.path.is_none() => UploadMode::Attach,
        (true, _) => {
            let detail = "`attachment` cannot be combined with `path` or `replace`, because an attachment replaces no document";
            return Err(ApiError::new(Code::InvalidField, detail));
        }
    };
    let media_type = parts.headers.get(header::CONTENT_TYPE);
    let new = NewDocument {
        name: query.name,
        media_type: media_type.and_then(|said| said.to_str().ok()).map(str::to_owned),
        encoding: query.encoding,
        path: query.path,
        collection: query.collection.unwrap_or_default(),
        file: file.shared(),
        mode,
    };
    let mut added = state.documents.writer().add(new, &caller.principal).await?;
    owners::name_users(state, [&mut added]);
    Ok(added)
}

/// Checks the size of a file before its upload.
#[utoipa::path(
    get, path = "/api/v1/documents/check", tag = "documents", params(UploadCheckQuery),
    responses((status = 204, description = "the size is within the limit"))
)]
async fn check_upload(
    State(state): State<ApiState>,
    _: Caller,
    ApiQuery(query): ApiQuery<UploadCheckQuery>,
) -> ApiResult<StatusCode> {
    let bytes_max = state.config.documents.file_bytes_max.count();
    if query.size_bytes > bytes_max as u64 {
        Err(too_large(&query.name, Some(query.size_bytes), bytes_max))
    } else {
        Ok(StatusCode::NO_CONTENT)
    }
}

fn too_large(name: &str, size_bytes: Option<u64>, bytes_max: usize) -> ApiError {
    let size = size_bytes.map_or_else(
        || "is too large".to_owned(),
        |bytes| format!("has {}", in_binary_units(bytes)),
    );
    let limit = in_binary_units(bytes_max as u64);
    let detail =
        format!("the file {name:?} {size}; the limit is {limit} (documents.file_bytes_max). Split the file");
    ApiError::new(Code::BodyTooLarge, detail)
}

/// Rounds up, so that a size above the limit does not look equal to it.
fn in_binary_units(bytes: u64) -> String {
    let (unit, shift) = if bytes < 1 << 20 { ("KiB", 10) } else { ("MiB", 20) };
    format!(
        "{} {unit}",
        bytes.saturating_mul(10).div_ceil(1 << shift) as f64 / 10.0
    )
}

/// What to search for, and where.
#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
#[expect(
    dead_code,
    reason = "for the OpenAPI document only: the handler reads the query itself, as `document` can be repeated"
)]
struct SearchQuery {
    /// A question or keywords.
    q: String,
    /// Search only this collection.
    collection: Option<String>,
    /// ID of a document to search; can be repeated. Default: all documents.
    document: Option<Vec<String>>,
    /// Maximum number of passages.
    #[param(minimum = 1, maximum = 50)]
    limit: Option<u32>,
    /// Search only this folder and its subfolders: `COLLECTION/FOLDER`.
    folder: Option<String>,
}

/// Searches documents by words and by meaning, and returns the best passages.
#[utoipa::path(
    get, path = "/api/v1/documents/search", tag = "documents", params(SearchQuery),
    responses((status = 200, body = FoundPassages))
)]
async fn search_documents(
    State(state): State<ApiState>,
    caller: Caller,
    request: Request,
) -> ApiResult<Json<FoundPassages>> {
    let search = search_of(request.uri().query().unwrap_or_default())?;
    let found = state
        .documents
        .searcher()
        .search(&search, &caller.principal)
        .await?;
    Ok(Json(FoundPassages {
        passages: found.passages,
        stale_collections: found.stale_collections,
        is_incomplete: found.is_incomplete,
    }))
}

fn search_of(query: &str) -> ApiResult<SearchRequest> {
    let mut search = SearchRequest::default();
    let malformed = |error: String| ApiError::new(Code::InvalidField, error);
    for (name, value) in form_urlencoded::parse(query.as_bytes()) {
        let invalid = |reason: String| {
            ApiError::new(
                Code::InvalidField,
                format!("the query parameter `{name}` {reason}"),
            )
        };
        match &*name {
            "q" => search.text = value.into_owned(),
            "folder" => search.folder = Some(value.into_owned()),
            "collection" => {
                search.collection = Some(value.parse().map_err(|error| malformed(format!("{error}")))?);
            }
            "document" => search
                .documents
                .push(value.parse().map_err(|error| malformed(format!("{error}")))?),
            "limit" => {
                let limit = value.parse().ok().filter(|limit| (1..=50).contains(limit));
                search.limit = Some(limit.ok_or_else(|| invalid(format!("must be 1 to 50, not {value:?}")))?);
            }
            _ => {
                return Err(invalid(
                    "is unknown; allowed: q, collection, document, limit, folder".to_owned(),
                ));
            }
        }
    }
    Ok(search)
}

/// Returns a document with its processing state.
#[utoipa::path(
    get, path = "/api/v1/documents/{id}", tag = "documents", params(("id" = DocumentId, Path)),
    responses((status = 200, body = Document))
)]
async fn show_document(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<Json<Document>> {
    let mut shown = state.documents.get(document(&id)?, &caller.principal).await?;
    owners::name_users(&state, [&mut shown]);
    Ok(Json(shown))
}

/// Deletes a document with all its versions, passages and search data.
#[utoipa::path(
    delete, path = "/api/v1/documents/{id}", tag = "documents", params(("id" = DocumentId, Path)),
    responses((status = 204, description = "deleted"))
)]
async fn remove_document(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<StatusCode> {
    let id = document(&id)?;
    let audited = state.auditing(&caller, "document.remove", &id.to_string());
    let removed = state.documents.remove(id, &caller.principal).await;
    audited.ended(&removed);
    removed?;
    Ok(StatusCode::NO_CONTENT)
}

/// Downloads the original file. An administrator downloads another user's private document with `all=true`.
#[utoipa::path(
    get, path = "/api/v1/documents/{id}/file", tag = "documents",
    params(("id" = DocumentId, Path), DocumentFileQuery),
    responses((status = 200, content_type = "application/octet-stream", body = Vec<u8>))
)]
async fn give_file(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
    ApiQuery(query): ApiQuery<DocumentFileQuery>,
) -> ApiResult<Response> {
    let id = document(&id)?;
    let (document, file) = if query.all {
        check_all(&caller)?;
        let audited = state.auditing(&caller, "document.read", &id.to_string());
        let read = state.documents.file_of_any(id).await;
        audited.ended(&read);
        read?
    } else {
        state.documents.file(id, &caller.principal).await?
    };
    let media_type = HeaderValue::from_str(&document.media_type);
    let name: String = form_urlencoded::byte_serialize(document.name.as_bytes()).collect();
    // A download, so that the browser does not run scripts of the file on the node's origin.
    let disposition = format!("attachment; filename*=UTF-8''{}", name.replace('+', "%20"));
    let headers = [
        (
            header::CONTENT_TYPE,
            media_type.unwrap_or(HeaderValue::from_static("application/octet-stream")),
        ),
        (
            header::CONTENT_DISPOSITION,
            HeaderValue::from_str(&disposition).unwrap_or(HeaderValue::from_static("attachment")),
        ),
        (
            header::CONTENT_SECURITY_POLICY,
            HeaderValue::from_static("sandbox"),
        ),
        (
            header::X_CONTENT_TYPE_OPTIONS,
            HeaderValue::from_static("nosniff"),
        ),
    ];
    Ok((headers, Body::from(file)).into_response())
}

/// Returns the first hundred passages of a document, or one passage with its neighbours.
#[utoipa::path(
    get, path = "/api/v1/documents/{id}/passages", tag = "documents",
    params(("id" = DocumentId, Path), PassagesQuery), responses((status = 200, body = PassageList))
)]
async fn show_passages(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
    ApiQuery(query): ApiQuery<PassagesQuery>,
) -> ApiResult<Json<PassageList>> {
    let id = document(&id)?;
    let passages = state
        .documents
        .searcher()
        .passages(id, query.around, &caller.principal);
    Ok(Json(PassageList {
        passages: passages.await?,
        stale_collections: state.documents.stale_collections_of(&[id], &caller.principal),
    }))
}

/// Lists images that look similar to this image, most similar first.
#[utoipa::path(
    get, path = "/api/v1/documents/{id}/similar", tag = "documents", params(("id" = DocumentId, Path)),
    responses((status = 200, body = SimilarPictures))
)]
async fn show_similar(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
) -> ApiResult<Json<SimilarPictures>> {
    let mut pictures = state
        .documents
        .searcher()
        .similar(document(&id)?, &caller.principal)
        .await?;
    let documents = pictures.iter_mut().map(|picture| &mut picture.document);
    owners::name_users(&state, documents);
    Ok(Json(SimilarPictures { pictures }))
}

fn document(id: &str) -> ApiResult<DocumentId> {
    id.parse().map_err(|_| {
        let detail = format!("document {id:?} does not exist, or you do not have access to it");
        ApiError::new(Code::DocumentNotFound, detail)
    })
}
