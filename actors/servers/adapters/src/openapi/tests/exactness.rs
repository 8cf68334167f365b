//! A request is what the caller asked for, or an error, and its result has the headers that matter.

use super::*;

/// The server of a document in the short form in which large documents are stored.
async fn stored(mut document: Value, service: &Service, security: &[(&str, &str)]) -> OpenApiServer {
    document["x-filler"] = " ".repeat(2 << 20).into();
    let (text, _) = in_one_piece(document.to_string(), None, |_| async { Err(String::new()) })
        .await
        .unwrap();
    server(&serde_json::from_str(&text).unwrap(), service, security)
}

#[tokio::test]
async fn null_in_a_patch_is_sent_or_refused() {
    let service = service().await;
    let properties = json!({ "title": { "type": "string" }, "owner": { "nullable": true, "oneOf": [{ "type": "string" }, { "type": "integer" }] } });
    let body = json!({ "content": { "application/json": { "schema": { "properties": properties } } } });
    let paths = json!({ "/a": { "patch": { "operationId": "change", "requestBody": body }, "post": { "operationId": "add", "requestBody": body } } });
    let server = stored(document(paths), &service, &[]).await;
    assert_eq!(
        asked(&server, "change", json!({ "owner": null })).await["body"],
        r#"{"owner":null}"#
    );
    assert!(call(&server, "change", json!({ "title": null })).await.is_err());
    assert_eq!(
        asked(&server, "add", json!({ "title": null, "owner": 1 })).await["body"],
        r#"{"owner":1}"#
    );
}

#[tokio::test]
async fn the_kind_of_a_patch_follows_its_body_or_is_chosen() {
    let service = service().await;
    let [list, merge, apply] =
        ["json-patch+json", "merge-patch+json", "apply-patch+yaml"].map(|kind| format!("application/{kind}"));
    let body = json!({ "name": "body", "in": "body", "schema": { "type": "object" } });
    let operation =
        json!({ "operationId": "change", "consumes": [list, merge, apply], "parameters": [body] });
    let server = stored(
        json!({ "swagger": "2.0", "paths": { "/a": { "patch": operation } } }),
        &service,
        &[],
    )
    .await;
    for (arguments, sent) in [
        (json!({ "body": [] }), &list),
        (json!({ "body": {} }), &merge),
        (json!({ "body": {}, "content_type": apply }), &apply),
    ] {
        assert_eq!(
            asked(&server, "change", arguments).await["headers"]["content-type"],
            *sent
        );
    }
    assert!(
        call(
            &server,
            "change",
            json!({ "body": {}, "content_type": "text/plain" })
        )
        .await
        .is_err()
    );
}

#[tokio::test]
async fn slashes_stay_only_where_the_document_allows_them() {
    let service = service().await;
    for (version, path, mark, sent) in [
        ("2.0", "/{id}", "x-ms-skip-url-encoding", "a/b"),
        ("3.0", "/{id}", "x-multi-segment", "a/b"),
        ("3.2", "/{id}", "allowReserved", "a/b"),
        ("3.0", "/{+id}", "required", "a/b"),
        ("3.0", "/{id+}", "required", "a/b"),
        ("2.0", "/{id=a/*}", "required", "a/b"),
        ("3.0", "/{id}", "required", "a%2Fb"),
    ] {
        let operation =
            json!({ "operationId": "get", "parameters": [{ "name": "id", "in": "path", mark: true }] });
        let server = stored(
            json!({ "openapi": version, "paths": { path: { "get": operation } } }),
            &service,
            &[],
        )
        .await;
        assert_eq!(
            asked(&server, "get", json!({ "id": "a/b?%2e" })).await["asked"],
            format!("GET /v1/{sent}%3F%252e"),
            "{path} {mark}"
        );
        assert_eq!(
            call(&server, "get", json!({ "id": "a/../../b" })).await.is_err(),
            sent == "a/b"
        );
    }
}

#[tokio::test]
async fn a_result_has_declared_and_usual_headers() {
    let service = service().await;
    let responses = json!({ "200": { "headers": { "X-Cursor": {}, "Set-Cookie": {} } } });
    let paths = json!({ "/page": { "get": { "operationId": "page", "responses": responses } } });
    let server = stored(document(paths), &service, &[("query", "open-sesame")]).await;
    let result = call(&server, "page", json!({})).await.unwrap();
    let headers = ["link: </v1/page?api%20key=open%2Dsesame&page=2>", "x-cursor: c8"];
    assert_eq!(result["content"][1]["text"], headers.join("\n"));
    assert_eq!(
        result["structuredContent"],
        json!({ "result": [1], "headers": headers })
    );
}
