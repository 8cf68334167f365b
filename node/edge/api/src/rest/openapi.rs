//! `/api/openapi.json`: the OpenAPI document.

use std::sync::LazyLock;

use axum::{
    extract::State,
    response::{IntoResponse, Response},
};
use http::{HeaderMap, Method, header};
use troupe_edge::auth::SESSION_COOKIE;
use troupe_edge::rules::{RouteAccess, access_of};
use troupe_protocol::api::MemberCommand;
use troupe_protocol::call_record::CallRecordQuery;
use troupe_protocol::model::ModelFeature;
use troupe_protocol::{access::Role, error::Problem};
use utoipa::{
    ToSchema,
    openapi::{
        Components, ContentBuilder, Info, OpenApi, OpenApiBuilder, PathItem, Ref, ResponseBuilder,
        SecurityRequirement, Server,
        path::Operation,
        security::{ApiKey, ApiKeyValue, HttpAuthScheme, HttpBuilder, SecurityScheme},
    },
};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::state::ApiState;

const CONVENTIONS: &str = "\
    Everything that the web UI and the command line do with a node is available below `/api/v1`. On the command line, `--json` \
    prints what the API returned.\n\n\
    Create a key with `troupe key add NAME`, and send it as `Authorization: Bearer trp_…`. Web pages of other sites can call the \
    API if `edge.origins_allowed` contains their origin. They must send a key; Troupe ignores their session cookies.\n\n\
    Lists are returned in pages: `{items, next_cursor?, total}`. For the next page, send `next_cursor` as `cursor`.\n\n\
    The response for one named object, such as a user or a limit, has an `ETag`. Send it as `If-Match` with a change of that object, or \
    send `If-None-Match: *` to add one without replacing another. If the condition does not hold, the status is 412, and nothing is \
    changed. `POST /api/v1/previews` tells the consequences of a change beforehand.\n\n\
    Errors are problem documents (RFC 9457) with a stable code such as `T2003`; `/errors/T2003` explains the code. MCP clients get \
    JSON-RPC errors with the code in `error.data.code`, and errors below `/v1` have the form of the OpenAI API.\n\n\
    If an answer takes longer than `edge.request_timeout_ms`, `/api/v1/ask` fails with status 504 and names the conversation. The \
    turn continues, so do not ask again: read the answer with `GET /api/v1/conversations/{id}`.";

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new().routes(routes!(openapi_json))
}

/// Returns this document.
#[utoipa::path(get, path = "/api/openapi.json", tag = "node", responses((status = 200, body = Object)))]
async fn openapi_json(State(state): State<ApiState>, headers: HeaderMap) -> Response {
    static DOCUMENT: LazyLock<OpenApi> = LazyLock::new(document);
    let mut document = DOCUMENT.clone();
    document.servers = Some(vec![Server::new(state.address.url_for(&headers))]);
    let json = document.to_json().unwrap_or_default();
    ([(header::CONTENT_TYPE, "application/json")], json).into_response()
}

/// The general part of the document.
pub fn preamble() -> OpenApi {
    let mut info = Info::new("Troupe", env!("CARGO_PKG_VERSION"));
    info.description = Some(CONVENTIONS.to_owned());
    let mut components = Components::new();
    // No operation has these as its body.
    add_schema::<Problem>(&mut components);
    add_schema::<CallRecordQuery>(&mut components);
    add_schema::<MemberCommand>(&mut components);
    add_schema::<ModelFeature>(&mut components);
    let key = SecurityScheme::Http(HttpBuilder::new().scheme(HttpAuthScheme::Bearer).build());
    let session = SecurityScheme::ApiKey(ApiKey::Cookie(ApiKeyValue::new(SESSION_COOKIE)));
    components.add_security_scheme("key", key);
    components.add_security_scheme("session", session);
    let either = [
        SecurityRequirement::new("key", Vec::<String>::new()),
        SecurityRequirement::new("session", Vec::<String>::new()),
    ];
    OpenApiBuilder::new()
        .info(info)
        .components(Some(components))
        .security(Some(either))
        .build()
}

fn add_schema<T: ToSchema>(components: &mut Components) {
    let mut schemas = vec![(T::name().into_owned(), T::schema())];
    T::schemas(&mut schemas);
    components.schemas.extend(schemas);
}

/// The complete document. Every operation can respond with a problem document, and names the required role.
pub fn document() -> OpenApi {
    let mut document = super::documented().into_openapi();
    let problem = ResponseBuilder::new()
        .description("an error (problem document)")
        .content(
            "application/problem+json",
            ContentBuilder::new()
                .schema(Some(Ref::from_schema_name("Problem")))
                .build(),
        )
        .build();
    for (path, item) in &mut document.paths.paths {
        for (method, operation) in operations(item) {
            if let RouteAccess::Role(role) | RouteAccess::Delegated(role, _) = access_of(&method, path) {
                require(operation, role);
            }
            operation
                .responses
                .responses
                .insert("default".to_owned(), problem.clone().into());
        }
    }
    document
}

fn require(operation: &mut Operation, role: Role) {
    let required = format!("Requires the role `{role}`.");
    operation.description = Some(match operation.description.take() {
        Some(description) if !description.is_empty() => format!("{description}\n\n{required}"),
        _ => required,
    });
    let extensions = operation.extensions.get_or_insert_default();
    extensions.insert("x-required-role".to_owned(), role.to_string().into());
}

fn operations(item: &mut PathItem) -> impl Iterator<Item = (Method, &mut Operation)> {
    [
        (Method::GET, &mut item.get),
        (Method::PUT, &mut item.put),
        (Method::POST, &mut item.post),
        (Method::DELETE, &mut item.delete),
        (Method::PATCH, &mut item.patch),
    ]
    .into_iter()
    .filter_map(|(method, operation)| Some((method, operation.as_mut()?)))
}
