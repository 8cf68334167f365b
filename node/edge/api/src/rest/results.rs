//! The rows of tool results. A result exists only for the owner of its conversation.

use axum::{
    Json,
    extract::State,
    response::{IntoResponse, Response},
};
use http::header;
use troupe_edge::{ApiPath, ApiResult, Caller};
use troupe_protocol::conversation::ResultRows;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(show_result_rows))
        .routes(routes!(export_result))
}

/// Returns the first rows of a tool result: at most 1,000 rows or 100 kB.
#[utoipa::path(
    get, path = "/api/v1/results/{name}/rows", tag = "conversations",
    params(("name" = String, Path)), responses((status = 200, body = ResultRows))
)]
async fn show_result_rows(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Json<ResultRows>> {
    let result = state
        .conversations
        .results()
        .whole_result(&name, &caller.principal)
        .await?;
    Ok(Json(state.documents.result_queries().rows(&name, result).await?))
}

/// Downloads all rows of a tool result as CSV. If the result is truncated, the file name ends with `-truncated.csv`.
#[utoipa::path(
    get, path = "/api/v1/results/{name}/csv", tag = "conversations",
    params(("name" = String, Path)), responses((status = 200, content_type = "text/csv", body = String))
)]
async fn export_result(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(name): ApiPath<String>,
) -> ApiResult<Response> {
    let result = state
        .conversations
        .results()
        .whole_result(&name, &caller.principal)
        .await?;
    let file = state
        .documents
        .result_queries()
        .csv(name.trim().to_owned(), result)
        .await?;
    let headers = [
        (header::CONTENT_TYPE, "text/csv; charset=utf-8".to_owned()),
        (
            header::CONTENT_DISPOSITION,
            format!("attachment; filename=\"{}\"", file.name),
        ),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff".to_owned()),
    ];
    Ok((headers, file.bytes).into_response())
}
