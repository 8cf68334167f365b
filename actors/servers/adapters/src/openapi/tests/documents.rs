//! Documents: read, fetched, put together from several files, bounded and stored.

use std::sync::Arc;

use secrecy::SecretString;
use troupe_protocol::server::{OpenApiSource, ServerName};

use super::*;

#[test]
fn references_are_inlined_and_circles_kept() {
    let text = r##"
openapi: 3.0.3
info: {title: T, version: 1.0.0}
servers: [{url: "https://{region}.example.com/v1", variables: {region: {default: eu}}}]
paths:
  /nodes:
    post:
      requestBody: {$ref: "#/components/requestBodies/Node"}
      responses: {200: {description: ok}}
components:
  requestBodies:
    Node: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Node"}}}}
  schemas:
    Node:
      type: object
      required: [id, name, kind]
      properties:
        id: {type: string, readOnly: true}
        name: {type: string, nullable: true, example: n}
        kind: {$ref: "#/components/schemas/Kind"}
        size: {type: integer, minimum: 0, exclusiveMinimum: true}
        default: {type: object, properties: {$ref: {type: string}}}
        children: {type: array, items: {$ref: "#/components/schemas/Node"}}
        far: {$ref: "other.yaml#/x"}
    Kind: {type: string, enum: [a, b], nullable: true, xml: {name: k}}
"##;
    let document = Document::read(text).unwrap();
    assert_eq!(
        document.base_url(None).unwrap().as_str(),
        "https://eu.example.com/v1"
    );
    let server = OpenApiServer::new(&document, &OpenApiAccess::default()).unwrap();
    let tool = described(&server, "post_nodes");
    let node = json!({
        "type": "object",
        "required": ["name", "kind"],
        "properties": {
            "name": {"type": ["string", "null"], "examples": ["n"]},
            "kind": {"type": ["string", "null"], "enum": ["a", "b", null]},
            "size": {"type": "integer", "exclusiveMinimum": 0},
            "default": {"type": "object", "properties": {"$ref": {"type": "string"}}},
            "children": {"type": "array", "items": {"$ref": "#/$defs/Node"}},
            "far": {"description": "described elsewhere: other.yaml#/x"},
        },
    });
    assert_eq!(tool["inputSchema"]["properties"], node["properties"]);
    assert_eq!(tool["inputSchema"]["required"], node["required"]);
    assert_eq!(tool["inputSchema"]["$defs"], json!({"Node": node}));
    assert!(jsonschema::validator_for(&tool["inputSchema"]).is_ok());
}

#[test]
fn a_document_that_grows_without_end_is_bounded() {
    // Each schema refers twice to the next: inlined, that would be 2^40 schemas.
    let schemas: serde_json::Map<String, Value> = (0..40)
        .map(|n| {
            let next = json!({"$ref": format!("#/components/schemas/S{}", n + 1)});
            (
                format!("S{n}"),
                json!({"type": "object", "properties": {"a": next, "b": next}}),
            )
        })
        .collect();
    let document = json!({
        "openapi": "3.1.0", "info": {}, "servers": [{"url": "https://h/"}],
        "components": {"schemas": schemas},
        "paths": {"/a": {"post": {"requestBody": {"content": {"application/json": {"schema": {"$ref": "#/components/schemas/S0"}}}}}}},
    });
    let document = Document::read(&document.to_string()).unwrap();
    let server = OpenApiServer::new(&document, &OpenApiAccess::default()).unwrap();
    let bytes = server.tools()[0].raw.get().len();
    assert!(bytes < 200_000, "{bytes} bytes");
}

#[test]
fn an_invalid_header_is_no_fault_of_the_document() {
    let text = r#"{"openapi": "3.1.0", "paths": {"/a": {"get": {}}}, "servers": [{"url": "https://h"}]}"#;
    let access = OpenApiAccess {
        headers: BTreeMap::from([("a b".to_owned(), SecretString::from("x"))]),
        ..OpenApiAccess::default()
    };
    let refused = OpenApiServer::new(&Document::read(text).unwrap(), &access);
    let error = refused.err().unwrap().to_string();
    assert!(error.starts_with("the header \"a b\""), "{error}");
}

#[test]
fn invalid_documents_name_the_reason() {
    let refused = |text: &str| {
        let document = Document::read(text)?;
        OpenApiServer::new(&document, &OpenApiAccess::default())
    };
    for (text, why) in [
        ("{", "as JSON or YAML"),
        ("hello", "invalid OpenAPI document"),
        (r#"{"swaggerVersion": "1.2", "apis": []}"#, "version 1.2"),
        ("<!DOCTYPE html><title>API</title>", "HTML page"),
        (r#"{"openapi": "4.0.0", "paths": {}}"#, "version 4.0.0"),
        (r#"{"openapi": "3.1.0"}"#, "`paths` is missing"),
        (
            r#"{"openapi": "3.1.0", "paths": {"/a": {"get": {}}}}"#,
            "set base_url",
        ),
        (
            r#"{"openapi": "3.1.0", "paths": {}, "servers": [{"url": "https://h"}]}"#,
            "no operation that Troupe supports",
        ),
        (
            r#"{"openapi": "3.1.0", "paths": {"/a": {"get": {}}}, "servers": [{"url": "file:///etc"}]}"#,
            "set base_url",
        ),
    ] {
        let error = refused(text).err().unwrap().to_string();
        assert!(error.contains(why), "{text}: {error}");
    }
    let large = " ".repeat(DOCUMENT_BYTES_MAX + 1);
    assert_eq!(
        refused(&large).err(),
        Some(DocumentError::TooLarge(DOCUMENT_BYTES_MAX + 1))
    );
}

#[tokio::test]
async fn a_document_is_fetched_and_what_it_lacks_is_found_out_before_it_is_registered() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/api/openapi.json", listener.local_addr().unwrap());
    let text = json!({
        "openapi": "3.1.0", "paths": {"/a": {"get": {}}}, "servers": [{"url": "../v2"}],
        "info": {"title": "Things", "description": "\nAll about things.\nMore."},
    })
    .to_string();
    let served = text.clone();
    let app = Router::new().route("/api/openapi.json", axum::routing::get(|| async move { served }));
    let _task = tokio_util::task::AbortOnDropHandle::new(tokio::spawn(async move {
        axum::serve(listener, app).await.unwrap();
    }));
    let mut source = OpenApiSource {
        url: Some(url.clone()),
        ..OpenApiSource::default()
    };
    let said = prepare(&mut source, &FetchOptions::default()).await.unwrap();
    assert_eq!(said.description.as_deref(), Some("All about things."));
    assert_eq!(source.document.as_ref(), Some(&text));
    assert_eq!(source.base_url, Some(url.replace("/api/openapi.json", "/v2")));

    source.security.insert("nobody".to_owned(), Some("x".into()));
    let error = prepare(&mut source, &FetchOptions::default()).await.unwrap_err();
    assert!(
        error.to_string().contains("no security scheme `nobody`"),
        "{error}"
    );
    let mut gone = OpenApiSource {
        url: Some(url.replace("openapi.json", "gone?key=secret")),
        ..OpenApiSource::default()
    };
    let error = prepare(&mut gone, &FetchOptions::default())
        .await
        .unwrap_err()
        .to_string();
    assert!(error.contains("404") && !error.contains("secret"), "{error}");
}

#[tokio::test]
async fn schemes_that_need_a_credential_are_found_before_a_document_is_registered() {
    let document = json!({
        "openapi": "3.1.0", "servers": [{"url": "https://things.example"}], "security": [{"key": []}],
        "paths": {"/a": {"get": {}}, "/b": {"get": {"security": [{"tls": []}]}}},
        "components": {"securitySchemes": {
            "key": {"type": "apiKey", "in": "header", "name": "X-Key"}, "tls": {"type": "mutualTLS"},
        }},
    });
    let mut source = OpenApiSource {
        document: Some(document.to_string()),
        ..OpenApiSource::default()
    };
    prepare(&mut source, &FetchOptions::default()).await.unwrap();
    assert_eq!(source.missing_credentials, ["key"]);
    source.security.insert("key".to_owned(), Some("x".into()));
    prepare(&mut source, &FetchOptions::default()).await.unwrap();
    assert!(source.missing_credentials.is_empty());
}

#[tokio::test]
async fn documents_are_kept_in_pieces_and_forgotten() {
    let folder = tempfile::tempdir().unwrap();
    let store = troupe_store::Store::open(folder.path()).unwrap();
    let documents = DescriptionStore::new(&store);
    let name = |text: &str| ServerName::new(text).unwrap();
    let two = name("one-two");
    let one = name("one");
    let long: String = "日本語 \"quoted\" \\ \n".repeat(20_000);
    documents.put(&one, &long).await.unwrap();
    documents.put(&one, "short").await.unwrap();
    documents.put(&two, "short").await.unwrap();
    let digest = DescriptionStore::digest(&long);
    assert_eq!(documents.get(&one, &digest).unwrap(), long);
    documents.forget_others(&one, Some(&digest)).await.unwrap();
    assert_eq!(documents.get(&one, &digest).unwrap(), long);
    let short = DescriptionStore::digest("short");
    assert!(documents.get(&one, &short).is_err());
    documents.forget_others(&one, None).await.unwrap();
    assert!(documents.get(&one, &digest).is_err());
    assert_eq!(documents.get(&two, &short).unwrap(), "short");
    let _ = Arc::new(store);
}

#[test]
fn a_small_text_that_stands_for_much_is_refused() {
    let many = |what: &str, count: usize| vec![what; count].join(",");
    let head = "openapi: 3.0.3\npaths: {}\n";
    let values = format!(
        "{head}a: &a [{}]\nb: [{}]\n",
        many("0", 1_000),
        many("*a", 60_000)
    );
    let error = Document::read(&values).unwrap_err();
    assert!(error.to_string().contains("expanded YAML aliases"), "{error}");
    let text = format!(
        "{head}a: &a {}\nb: [{}]\n",
        "x".repeat(100_000),
        many("*a", 60_000)
    );
    let error = Document::read(&text).unwrap_err();
    assert!(error.to_string().contains("expanded YAML aliases"), "{error}");
    // Those that stand for little are in order.
    let little = Document::read(&format!(
        "{head}x-a: &a [1, 200, true, null, 1.5, ~]\nx-b: *a\n404: y\n"
    ));
    little.unwrap();
}

#[test]
fn schemas_are_bounded_however_often_one_text_is_referred_to() {
    let properties: serde_json::Map<String, Value> = (0..400)
        .map(|number| {
            (
                format!("p{number}"),
                json!({ "$ref": "#/components/schemas/Large" }),
            )
        })
        .collect();
    let body =
        json!({ "content": { "application/json": { "schema": { "$ref": "#/components/schemas/Body" } } } });
    let paths: serde_json::Map<String, Value> = (0..300)
        .map(|number| (format!("/p{number}"), json!({ "post": { "requestBody": body } })))
        .collect();
    let words: Vec<String> = (0..3_000).map(|number| format!("word {number}")).collect();
    let document = json!({
        "openapi": "3.0.3", "paths": paths,
        "components": { "schemas": {
            "Large": { "type": "string", "enum": words },
            "Body": { "type": "object", "additionalProperties": false, "properties": properties },
        } },
    });
    let document = Document::read(&document.to_string()).unwrap();
    let tools = tool::OperationTools::of(&document, &[]).unwrap();
    assert_eq!(tools.operations.len(), 300);
    let sizes = tools
        .operations
        .iter()
        .map(|operation| operation.descriptor.raw.get().len());
    let largest = sizes.clone().max().unwrap();
    let all = sizes.sum::<usize>();
    assert!(largest < 512 * 1024, "{largest}");
    assert!(all < 128 * 1024 * 1024, "{all}");
    assert!(tools.notes[0].contains("was shortened"), "{:?}", tools.notes);
    let first: Value = serde_json::from_str(tools.operations[0].descriptor.raw.get()).unwrap();
    let described = &first["inputSchema"];
    assert_eq!(
        described["additionalProperties"], true,
        "members that are not described are admitted"
    );
    assert!(described["properties"]["p0"]["enum"].is_array());
}

/// Serves files under their names, and says where. `PORT` in a text is the service's port.
async fn files(files: &'static [(&'static str, &'static str)]) -> Service {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let base_url = format!("http://{address}");
    let serve = move |request: Request| async move {
        let path = request.uri().path().to_owned();
        match files.iter().find(|(name, _)| *name == path) {
            Some((_, text)) => text.replace("PORT", &address.port().to_string()).into_response(),
            None => StatusCode::NOT_FOUND.into_response(),
        }
    };
    let app = Router::new().fallback(serve);
    let task = tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    Service { base_url, task }
}

#[tokio::test]
async fn a_document_of_several_files_is_stored_in_one_piece() {
    let service = files(&[
        (
            "/api/openapi.yaml",
            r#"
openapi: 3.1.0
info: {title: Split}
servers: [{url: /v1}]
paths:
  /users: {$ref: "paths/users.yaml"}
  /gone: {$ref: "gone.yaml"}
  /far: {get: {parameters: [{$ref: "http://localhost:PORT/a.yaml#/Limit"}]}}
components:
  schemas: {$ref: "schemas.yaml"}
"#,
        ),
        (
            "/api/paths/users.yaml",
            r##"
get: {operationId: list, parameters: [{$ref: "../common.yaml#/parameters/Limit"}], responses: {200: {$ref: "unneeded.yaml"}}}
post: {operationId: add, requestBody: {content: {application/json: {schema: {$ref: "../openapi.yaml#/components/schemas/User"}}}}}
"##,
        ),
        (
            "/api/common.yaml",
            "parameters: {Limit: {name: limit, in: query, schema: {type: integer}}}",
        ),
        (
            "/api/schemas.yaml",
            r##"{User: {type: object, required: [name], properties: {name: {type: string}, friend: {$ref: "#/User"}}}}"##,
        ),
    ])
    .await;
    let mut source = OpenApiSource {
        url: Some(format!("{}/api/openapi.yaml", service.base_url)),
        ..OpenApiSource::default()
    };
    prepare(&mut source, &FetchOptions::default()).await.unwrap();
    assert_eq!(source.base_url.unwrap(), format!("{}/v1", service.base_url));
    let document = Document::read(&source.document.unwrap()).unwrap();
    let server = OpenApiServer::new(&document, &OpenApiAccess::default());
    assert!(server.is_err(), "the server's URL is relative");
    let access = OpenApiAccess {
        base_url: Some(service.base_url.clone()),
        ..OpenApiAccess::default()
    };
    let server = OpenApiServer::new(&document, &access).unwrap();
    assert_eq!(arguments_of(&server, "list").0, ["limit"]);
    assert_eq!(
        arguments_of(&server, "add"),
        (vec!["name".to_owned(), "friend".to_owned()], json!(["name"]))
    );
    let notes = source.notes.join("\n");
    for note in [
        "cannot read gone.yaml: HTTP 404",
        "not on the server of the OpenAPI document",
        "/gone cannot be resolved",
    ] {
        assert!(notes.contains(note), "{notes}");
    }
    assert!(!notes.contains("unneeded"), "{notes}");
}
