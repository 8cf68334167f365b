//! Documents as tools, called at a service that is really there.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use axum::extract::Request;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use troupe_outbound::{BuiltinError, BuiltinServer};
use troupe_protocol::access::Principal;
use troupe_runtime::Deadline;

use super::*;

mod documents;
mod exactness;

/// Says what it was asked: method, address, some headers, body.
async fn echo(request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let body: Bytes = axum::body::to_bytes(body, 1 << 20).await.unwrap();
    let path = parts.uri.path().to_owned();
    match path.as_str() {
        "/v1/missing" => return (StatusCode::NOT_FOUND, "no such thing").into_response(),
        "/v1/closed" => return StatusCode::UNAUTHORIZED.into_response(),
        "/v1/empty" => return StatusCode::NO_CONTENT.into_response(),
        "/v1/picture" => return ([("content-type", "image/png")], vec![1_u8, 2, 3]).into_response(),
        "/v1/bytes" => {
            return ([("content-type", "application/octet-stream")], vec![255_u8, 254]).into_response();
        }
        "/v1/large" => return vec![b'x'; 16 * 1024 * 1024 + 1].into_response(),
        "/v1/latin" => {
            return (
                [("content-type", "text/plain; charset=iso-8859-1")],
                b"K\xF6ln".to_vec(),
            )
                .into_response();
        }
        "/v1/moved" => {
            let host = parts.headers["host"].to_str().unwrap();
            let location = format!("http://{}/1", host.replace("127.0.0.1", "localhost"));
            return (StatusCode::FOUND, [("location", location)]).into_response();
        }
        "/v1/page" => {
            let link = format!("<{}&page=2>", parts.uri);
            return (
                [
                    ("link", link.as_str()),
                    ("x-cursor", "c8"),
                    ("x-host", "db7"),
                    ("set-cookie", "a=b"),
                ],
                axum::Json(json!([1])),
            )
                .into_response();
        }
        "/v1/list" => return axum::Json(json!([1, 2])).into_response(),
        _ => {}
    }
    let header = |headers: &HeaderMap, name: &str| {
        let value = headers.get(name).and_then(|value| value.to_str().ok());
        value.map(str::to_owned)
    };
    let names = ["authorization", "x-key", "x-trace", "cookie", "content-type"];
    let headers: BTreeMap<&str, String> = names
        .into_iter()
        .filter_map(|name| Some((name, header(&parts.headers, name)?)))
        .collect();
    axum::Json(json!({
        "asked": format!("{} {}", parts.method, parts.uri),
        "headers": headers,
        "body": String::from_utf8_lossy(&body),
    }))
    .into_response()
}

struct Service {
    base_url: String,
    task: JoinHandle<()>,
}

impl Drop for Service {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn service() -> Service {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let base_url = format!("http://{}/v1", listener.local_addr().unwrap());
    let app = Router::new().fallback(echo);
    let task = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    Service { base_url, task }
}

fn document(paths: Value) -> Value {
    json!({
        "openapi": "3.1.0", "info": {"title": "Things", "version": "7"}, "paths": paths,
        "components": {"securitySchemes": {
            "key": {"type": "apiKey", "in": "header", "name": "X-Key"},
            "query": {"type": "apiKey", "in": "query", "name": "api key"},
            "cookie": {"type": "apiKey", "in": "cookie", "name": "sid"},
        }},
    })
}

fn server(document: &Value, service: &Service, security: &[(&str, &str)]) -> OpenApiServer {
    let document = Document::read(&document.to_string()).unwrap();
    let security = security
        .iter()
        .map(|(name, value)| ((*name).to_owned(), (*value).into()));
    let access = OpenApiAccess {
        base_url: Some(service.base_url.clone()),
        security: security.collect(),
        ..OpenApiAccess::default()
    };
    OpenApiServer::new(&document, &access).unwrap()
}

async fn call(server: &OpenApiServer, tool: &str, arguments: Value) -> Result<Value, BuiltinError> {
    let deadline = Deadline::within(Duration::from_secs(60));
    server
        .call(tool, arguments, &Principal::anonymous(), deadline)
        .await
}

async fn asked(server: &OpenApiServer, tool: &str, arguments: Value) -> Value {
    call(server, tool, arguments).await.unwrap()["structuredContent"].clone()
}

fn described(server: &OpenApiServer, tool: &str) -> Value {
    let tools = server.tools();
    let found = tools.iter().find(|descriptor| descriptor.name == tool);
    serde_json::from_str(found.unwrap().raw.get()).unwrap()
}

#[tokio::test]
async fn parameters_and_bodies_go_where_the_document_says() {
    let service = service().await;
    let body = |kind: &str, schema: Value| json!({"required": true, "content": {kind: {"schema": schema}}});
    let text = json!({"type": "string"});
    let server = server(
        &document(json!({
            "/things/{id}": {
                "parameters": [{"name": "id", "in": "path", "required": true, "schema": text}],
                "get": {"operationId": "get thing", "summary": "One thing", "parameters": [
                    {"name": "filter[name]", "in": "query", "schema": text},
                    {"name": "tags", "in": "query", "explode": false, "schema": {"type": "array", "items": text}},
                    {"name": "X-Trace", "in": "header", "schema": text},
                    {"name": "Authorization", "in": "header", "schema": text},
                    {"name": "lang", "in": "cookie", "schema": text},
                    {"name": "id", "in": "query", "schema": {"type": "integer"}},
                ]},
                "delete": {},
            },
            "/things": {
                "post": {"operationId": "add", "requestBody": body("application/json", json!({"type": "object"}))},
                "put": {"operationId": "form", "requestBody": body("application/x-www-form-urlencoded", json!({}))},
            },
            "/files": {"post": {"operationId": "upload", "requestBody": body("multipart/form-data", json!({
                "type": "object", "properties": {"note": text, "file": {"type": "string", "format": "binary"}},
            }))}},
            "/raw": {"put": {"operationId": "raw", "requestBody": body("application/octet-stream", json!({}))}},
        })),
        &service,
        &[],
    );
    let tool = described(&server, "get_thing");
    assert_eq!(tool["description"], "One thing");
    assert_eq!(tool["annotations"]["readOnlyHint"], true);
    let properties: Vec<&String> = tool["inputSchema"]["properties"]
        .as_object()
        .unwrap()
        .keys()
        .collect();
    assert_eq!(
        properties,
        ["filter_name", "tags", "X-Trace", "lang", "id", "id_path"]
    );
    assert_eq!(tool["inputSchema"]["required"], json!(["id_path"]));
    assert_eq!(
        described(&server, "delete_things_id")["annotations"]["destructiveHint"],
        true
    );

    let arguments = json!({
        "id_path": "a b/c", "id": 3, "filter_name": "x&y", "tags": ["p", "q"], "X-Trace": "t", "lang": "de",
    });
    let seen = asked(&server, "get_thing", arguments).await;
    assert_eq!(
        seen["asked"],
        "GET /v1/things/a%20b%2Fc?filter%5Bname%5D=x%26y&tags=p,q&id=3"
    );
    assert_eq!(seen["headers"], json!({"cookie": "lang=de", "x-trace": "t"}));

    let seen = asked(&server, "add", json!({"body": {"a": 1}})).await;
    assert_eq!(
        (&seen["body"], &seen["headers"]["content-type"]),
        (&json!(r#"{"a":1}"#), &json!("application/json"))
    );
    let seen = asked(&server, "form", json!({"body": {"a": "b c", "d": [1, 2]}})).await;
    assert_eq!(seen["body"], "a=b%20c&d=1&d=2");
    let seen = asked(
        &server,
        "upload",
        json!({"body": {"note": "n", "file": "aGVsbG8="}}),
    )
    .await;
    let sent = seen["body"].as_str().unwrap();
    assert!(
        sent.contains("filename=\"file\"") && sent.contains("hello") && sent.contains("name=\"note\""),
        "{sent}"
    );
    assert_eq!(
        asked(&server, "raw", json!({"body": "aGVsbG8="})).await["body"],
        "hello"
    );

    for (tool, arguments, wrong) in [
        ("get_thing", json!({}), "the argument `id_path` is missing"),
        ("get_thing", json!({"id_path": ".."}), "must not be `.` or `..`"),
        ("get_thing", json!({"id_path": ""}), "must not be empty"),
        (
            "get_thing",
            json!({"id_path": "a", "other": 1}),
            "the argument `other` does not exist",
        ),
        (
            "get_thing",
            json!({"id_path": "a", "X-Trace": "a\r\nb: c"}),
            "HTTP does not allow",
        ),
        ("add", json!({}), "the argument `body` is missing"),
        ("raw", json!({"body": "not base64!"}), "must be valid Base64"),
    ] {
        let error = call(&server, tool, arguments).await.unwrap_err();
        assert!(
            matches!(error, BuiltinError::InvalidArguments(_)) && error.to_string().contains(wrong),
            "{error}"
        );
    }
}

#[tokio::test]
async fn answers_of_all_kinds_are_results() {
    let service = service().await;
    let paths = [
        "missing", "closed", "empty", "picture", "bytes", "large", "latin", "moved", "list",
    ];
    let item = |name: &str| {
        (
            format!("/{name}"),
            json!({"get": {"operationId": name, "security": [{"key": []}]}}),
        )
    };
    let paths: serde_json::Map<String, Value> = paths.into_iter().map(item).collect();
    let server = server(&document(Value::Object(paths)), &service, &[]);
    let result = |tool: &'static str| call(&server, tool, json!({}));
    let missing = result("missing").await.unwrap();
    assert_eq!(missing["isError"], true);
    assert_eq!(missing["_meta"]["troupe/httpStatus"], 404);
    assert_eq!(
        missing["content"][0]["text"],
        "the service returned HTTP 404 Not Found\nno such thing"
    );
    let closed = result("closed").await.unwrap();
    assert!(
        closed["content"][1]["text"]
            .as_str()
            .unwrap()
            .contains("`troupe server set NAME --secret key=VALUE`"),
        "{closed}"
    );
    assert_eq!(
        result("empty").await.unwrap()["content"][0]["text"],
        "HTTP 204 No Content"
    );
    let picture = result("picture").await.unwrap();
    assert_eq!(
        picture["content"][0],
        json!({"type": "image", "data": "AQID", "mimeType": "image/png"})
    );
    let bytes = result("bytes").await.unwrap();
    assert_eq!(bytes["content"][0]["resource"]["blob"], "//4=");
    let large = result("large").await.unwrap();
    assert!(
        large["isError"] == true && large.to_string().contains("exceeds 16777216 bytes"),
        "{large}"
    );
    assert_eq!(result("latin").await.unwrap()["content"][0]["text"], "Köln");
    let moved = result("moved").await.unwrap();
    let elsewhere = service
        .base_url
        .replace("127.0.0.1", "localhost")
        .replace("/v1", "/1");
    let text = format!("HTTP 302 Found: the result is at {elsewhere}");
    assert_eq!(moved["content"][0]["text"], text);
    let list = result("list").await.unwrap();
    assert_eq!(
        list,
        json!({"content": [{"type": "text", "text": "[1,2]"}], "structuredContent": {"result": [1, 2]}}),
        "structured content is an object"
    );
    drop(service);
    let gone = result("list").await.unwrap();
    assert!(
        gone["isError"] == true && gone.to_string().contains("did not respond"),
        "{gone}"
    );
    assert!(server.reach().await.is_err());
}

#[tokio::test]
async fn credentials_are_carried_as_their_schemes_say_and_cannot_be_overridden() {
    let service = service().await;
    let all = json!([{"key": [], "query": [], "cookie": []}]);
    let parameters = json!([{"name": "x-key", "in": "header", "schema": {"type": "string"}}]);
    let server = server(
        &document(json!({"/a": {"get": {"operationId": "a", "security": all, "parameters": parameters}}})),
        &service,
        &[("key", "k"), ("query", "q&r"), ("cookie", "c;d")],
    );
    let seen = asked(&server, "a", json!({"x-key": "forged"})).await;
    assert_eq!(seen["asked"], "GET /v1/a?api%20key=q%26r");
    assert_eq!(seen["headers"], json!({"cookie": "sid=c%3Bd", "x-key": "k"}));
}

#[tokio::test]
async fn a_value_writes_no_other_parameter_and_nothing_that_the_entry_says() {
    let service = service().await;
    let parameters = json!([
        {"in": "query", "name": "limit"}, {"in": "query", "name": "tenant"}, {"in": "header", "name": "X-Trace"},
    ]);
    let operation = json!({"operationId": "find", "parameters": parameters, "security": [{"query": []}]});
    let document = Document::read(&document(json!({"/things": {"get": operation}})).to_string()).unwrap();
    let access = OpenApiAccess {
        base_url: Some(service.base_url.clone()),
        security: [("query".to_owned(), "mine".into())].into(),
        headers: [("x-trace".to_owned(), "mine".into())].into_iter().collect(),
        ..OpenApiAccess::default()
    };
    let server = OpenApiServer::new(&document, &access).unwrap();
    for other in ["tenant", "api key"] {
        let told = call(&server, "find", json!({"limit": {other: "theirs"}})).await;
        assert!(told.unwrap_err().to_string().contains(other));
    }
    let asked = asked(
        &server,
        "find",
        json!({"limit": {"most": 3}, "X-Trace": "theirs"}),
    )
    .await;
    assert_eq!(asked["asked"], "GET /v1/things?most=3&api%20key=mine");
    assert_eq!(asked["headers"]["x-trace"], "mine");
}

fn arguments_of(server: &OpenApiServer, tool: &str) -> (Vec<String>, Value) {
    let input = described(server, tool)["inputSchema"].clone();
    assert!(jsonschema::validator_for(&input).is_ok(), "{input}");
    let names = input["properties"].as_object().unwrap().keys().cloned().collect();
    (names, input["required"].clone())
}

#[tokio::test]
async fn members_of_the_body_are_arguments() {
    let service = service().await;
    let text = json!({"type": "string"});
    let issue = json!({
        "type": "object", "required": ["title", "priority"],
        "properties": {
            "title": text, "body": text, "id": {"type": "integer"}, "priority": {"enum": ["low", "high"], "default": "low"},
            "note": {"type": "string", "description": "For the team"}, "parent": {"type": ["string", "null"]},
        },
    });
    let json = |schema: Value| json!({"required": true, "content": {"application/json": {"schema": schema}}});
    let server = server(
        &document(json!({
            "/issues/{id}": {"put": {
                "operationId": "change", "parameters": [{"name": "id", "in": "path", "schema": text}],
                "requestBody": json(issue.clone()),
            }},
            "/parts": {"post": {"operationId": "parts", "requestBody": json(json!({"allOf": [
                {"type": "object", "required": ["a"], "properties": {"a": text}},
                {"properties": {"b": text}, "additionalProperties": {"type": "integer"}},
            ]}))}},
            "/either": {"post": {"operationId": "either", "requestBody": json(json!({"oneOf": [
                {"properties": {"a": text}}, {"properties": {"b": text}},
            ]}))}},
        })),
        &service,
        &[],
    );
    let (names, required) = arguments_of(&server, "change");
    assert_eq!(
        names,
        ["id", "title", "body", "id_body", "priority", "note", "parent"]
    );
    assert_eq!(required, json!(["id", "title"]));
    assert_eq!(
        arguments_of(&server, "parts"),
        (vec!["a".to_owned(), "b".to_owned()], json!(["a"]))
    );
    assert_eq!(arguments_of(&server, "either").0, ["body"]);

    for (tool, arguments, body) in [
        (
            "change",
            json!({"id": "7", "title": "t", "body": "text", "id_body": 8, "note": null, "parent": null}),
            json!({"title": "t", "body": "text", "id": 8, "parent": null, "priority": "low"}),
        ),
        // The whole body as one argument.
        (
            "change",
            json!({"id": "7", "body": {"title": "t"}}),
            json!({"title": "t"}),
        ),
        ("parts", json!({"a": "x", "c": 3}), json!({"a": "x", "c": 3})),
        ("either", json!({"body": {"b": "x"}}), json!({"b": "x"})),
    ] {
        let seen = asked(&server, tool, arguments).await;
        let sent: Value = serde_json::from_str(seen["body"].as_str().unwrap()).unwrap();
        assert_eq!(sent, body, "{tool}");
    }
    let error = call(&server, "change", json!({"id": "7"})).await.unwrap_err();
    assert!(error.to_string().contains("`title` is missing"), "{error}");
}

#[tokio::test]
async fn forms_and_files_are_sent_as_the_document_encodes_them() {
    let service = service().await;
    let properties = json!({
        "list": {"type": "array", "items": {"type": "string"}}, "data": {"type": "object"},
        "deep": {"type": "object"}, "file": {"type": "string", "format": "binary"},
    });
    let form = |kind: &str| {
        let encoding = json!({"deep": {"style": "deepObject", "explode": true}, "list": {"explode": false}});
        json!({"requestBody": {"content": {kind: {
            "schema": {"type": "object", "properties": properties}, "encoding": encoding,
        }}}})
    };
    let server = server(
        &document(json!({
            "/form": {"post": form("application/x-www-form-urlencoded")},
            "/upload": {"post": form("multipart/form-data")},
        })),
        &service,
        &[],
    );
    let arguments = json!({"list": ["a", "b"], "data": {"x": 1}, "deep": {"y": {"z": 2}}});
    let seen = asked(&server, "post_form", arguments).await;
    assert_eq!(
        seen["body"],
        "list=a,b&data=%7B%22x%22%3A1%7D&deep%5By%5D%5Bz%5D=2"
    );
    let file = json!({"file": "data:text/csv;name=my%20list.csv;base64,YSxi"});
    let sent = asked(&server, "post_upload", file).await["body"].clone();
    for part in ["filename=\"my list.csv\"", "text/csv", "a,b"] {
        assert!(sent.as_str().unwrap().contains(part), "{sent}");
    }
    // Nothing is given, so there is no body.
    assert_eq!(asked(&server, "post_form", json!({})).await["body"], "");
}

#[tokio::test]
async fn swagger_2_documents_become_tools() {
    let service = service().await;
    let swagger = json!({
        "swagger": "2.0", "info": {"title": "Parcels", "version": "1"}, "basePath": "/v2",
        "consumes": ["application/json"],
        "parameters": {"Page": {"name": "page", "in": "query", "type": "integer", "minimum": 1}},
        "securityDefinitions": {"login": {"type": "basic"}}, "security": [{"login": []}],
        "definitions": {"Parcel": {"type": "object", "required": ["to"], "properties": {
            "to": {"type": "string"}, "parent": {"$ref": "#/definitions/Parcel"},
        }}},
        "paths": {"/parcels/{id}": {
            "parameters": [{"name": "id", "in": "path", "required": true, "type": "string"}],
            "get": {"operationId": "find", "parameters": [
                {"$ref": "#/parameters/Page"},
                {"name": "tags", "in": "query", "type": "array", "items": {"type": "string"}, "collectionFormat": "pipes"},
            ]},
            "put": {"operationId": "send", "parameters": [
                {"name": "parcel", "in": "body", "required": true, "schema": {"$ref": "#/definitions/Parcel"}},
            ]},
            "post": {"operationId": "label", "consumes": ["multipart/form-data"], "parameters": [
                {"name": "picture", "in": "formData", "type": "file", "required": true},
                {"name": "size", "in": "formData", "type": "string", "enum": ["a4", "a5"]},
            ]},
        }},
    });
    let server = server(&swagger, &service, &[("login", "u:p")]);
    let (names, required) = arguments_of(&server, "find");
    assert_eq!((names.len(), required), (3, json!(["id"])));
    let seen = asked(&server, "find", json!({"id": "7", "page": 2, "tags": ["a", "b"]})).await;
    assert_eq!(seen["asked"], "GET /v1/parcels/7?page=2&tags=a%7Cb");
    assert_eq!(seen["headers"]["authorization"], "Basic dTpw");
    assert_eq!(arguments_of(&server, "send").1, json!(["id", "to"]));
    let seen = asked(&server, "send", json!({"id": "7", "to": "Ana"})).await;
    assert_eq!(seen["body"], r#"{"to":"Ana"}"#);
    let seen = asked(
        &server,
        "label",
        json!({"id": "7", "picture": "aGk=", "size": "a4"}),
    )
    .await;
    let content_type = seen["headers"]["content-type"].as_str().unwrap();
    assert!(content_type.starts_with("multipart/form-data"), "{seen}");
}

#[tokio::test]
async fn operations_use_their_own_servers_unless_the_user_gives_one() {
    let one = service().await;
    let other = service().await;
    let document = json!({
        "openapi": "3.2.0", "info": {}, "servers": [{"url": one.base_url}],
        "paths": {
            "/a": {"get": {"operationId": "a"}, "query": {"operationId": "q"}},
            "/b": {"servers": [{"url": other.base_url}], "get": {"operationId": "b"}},
            "/c": {"get": {"operationId": "c", "servers": [{"url": "/v3"}]}},
        },
    });
    let document = Document::read(&document.to_string()).unwrap();
    let with_base = |base_url: Option<&String>| {
        let access = OpenApiAccess {
            base_url: base_url.cloned(),
            ..OpenApiAccess::default()
        };
        OpenApiServer::new(&document, &access).unwrap()
    };
    let server = with_base(None);
    assert!(
        server.notes()[0].contains("some operations send their requests"),
        "{:?}",
        server.notes()
    );
    assert_eq!(asked(&server, "q", json!({})).await["asked"], "QUERY /v1/a");
    assert_eq!(asked(&server, "c", json!({})).await["asked"], "GET /v3/c");
    drop(other);
    assert_eq!(call(&server, "b", json!({})).await.unwrap()["isError"], true);
    let moved = format!("{}/staging", one.base_url);
    let server = with_base(Some(&moved));
    assert_eq!(asked(&server, "b", json!({})).await["asked"], "GET /v1/staging/b");
}
