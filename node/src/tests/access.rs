//! Who may do what: every path, every role, hosts and origins.

use std::{collections::BTreeSet, convert::Infallible};

use bytes::Bytes;
use futures::{StreamExt, stream};
use troupe_edge::rules::{RULES, RouteAccess};
use troupe_edge_api::rest::openapi;

use super::*;

#[tokio::test]
async fn mcp_responses_do_not_depend_on_the_router() {
    let bed = Bed::new().await;
    let ping = r#"{"jsonrpc":"2.0","id":1,"method":"ping"}"#;
    let call = r#"{"jsonrpc":"2.0","id":1,"method":"tools/list","params":{"_meta":{
        "io.modelcontextprotocol/protocolVersion":"2026-07-28","io.modelcontextprotocol/clientCapabilities":{}}}}"#;
    let json = (header::CONTENT_TYPE.as_str(), "application/json");
    let accepts = (header::ACCEPT.as_str(), "application/json, text/event-stream");
    let modern = ("mcp-protocol-version", "2026-07-28");
    let lists = ("mcp-method", "tools/list");
    let cases = [
        ("/mcp", vec![json, accepts], ping),
        ("/mcp", vec![json], ping),
        ("/mcp", vec![accepts], ping),
        ("/mcp?x=/servers/y", vec![json, accepts, modern, lists], call),
        ("/mcp/servers/builtin", vec![json, accepts, modern, lists], call),
        ("/mcp/servers/builtin", vec![json, accepts], "{"),
        ("/mcp/servers/nobody", vec![json, accepts, modern, lists], call),
        ("/mcp/servers/No", vec![json, accepts], ping),
        ("/mcp/servers/b%75iltin", vec![json, accepts, modern, lists], call),
        ("/mcp/virtual/nobody", vec![json, accepts, modern, lists], call),
        ("/mcp/messages", vec![json, accepts], ping),
        ("/mcp", vec![json, accepts, ("host", "evil.example")], ping),
        (
            "/mcp",
            vec![json, accepts, ("origin", "http://evil.example")],
            ping,
        ),
    ];
    for (path, headers, body) in cases {
        for has_key in [true, false] {
            let request = || {
                let mut request = if has_key {
                    bed.request(Method::POST, path)
                } else {
                    bed.bare(Method::POST, path)
                };
                for (name, value) in &headers {
                    request = request.header(*name, *value);
                }
                request = request.header(
                    "traceparent",
                    "00-0000000000000000000000000000feed-00000000000000ab-00",
                );
                request.body(Body::from(body)).unwrap()
            };
            let directly = bed.send(request()).await;
            let by_router = bed.send_by_router(request()).await;
            let of = |answer: &Answer| {
                let mut headers = answer.headers.clone();
                headers.remove(header::CONTENT_LENGTH); // the connection adds a missing one
                (answer.status, headers, answer.text.clone())
            };
            assert_eq!(of(&directly), of(&by_router), "{path} {headers:?} {has_key}");
            assert_eq!(
                directly.headers["x-correlation-id"],
                "0000000000000000000000000000feed"
            );
        }
    }
}

#[test]
fn every_route_of_the_api_has_a_rule_and_every_rule_a_route() {
    let document = serde_json::to_value(openapi::document()).unwrap();
    let mut documented = BTreeSet::new();
    for (path, operations) in document["paths"].as_object().unwrap() {
        for method in operations.as_object().unwrap().keys() {
            documented.insert(format!("{} {path}", method.to_uppercase()));
        }
    }
    let ruled: BTreeSet<String> = RULES
        .iter()
        .filter(|rule| rule.path.starts_with("/api/"))
        .map(|rule| format!("{} {}", rule.method, rule.path))
        .collect();
    assert_eq!(documented, ruled);
    assert!(documented.len() >= 49, "{} routes", documented.len());
}

#[tokio::test(flavor = "multi_thread")]
async fn every_path_but_health_and_the_page_needs_a_key() {
    let bed = Bed::new().await;
    for rule in RULES {
        let method: Method = if rule.method == "*" {
            Method::POST
        } else {
            rule.method.parse().unwrap()
        };
        let path = rule.path.replace(['{', '}'], "");
        let answer = bed
            .send(bed.bare(method, &path).body(Body::empty()).unwrap())
            .await;
        let open = rule.access == RouteAccess::Public;
        assert_eq!(
            answer.status == StatusCode::UNAUTHORIZED,
            !open,
            "{} {}: {}",
            rule.method,
            rule.path,
            answer.text
        );
    }
    let unknown = bed
        .send(
            bed.bare(Method::GET, "/api/v1/nothing")
                .body(Body::empty())
                .unwrap(),
        )
        .await;
    unknown.problem(401, "T4001");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_open_node_opens_tools_and_registry_only() {
    let bed = Bed::with(|config| config.edge.open = true).await;
    let get = |path: &'static str| bed.send(bed.bare(Method::GET, path).body(Body::empty()).unwrap());
    assert_eq!(get("/v0.1/servers").await.status, StatusCode::OK);
    get("/api/v1/servers").await.problem(401, "T4001");
    get("/metrics").await.problem(401, "T4001");
}

#[tokio::test(flavor = "multi_thread")]
async fn editors_read_a_public_registry_without_a_key() {
    let bed = Bed::with(|config| config.edge.registry_public = true).await;
    let send = async |method: Method, path: &str| {
        let request = bed
            .bare(method, path)
            .header(header::ORIGIN, "vscode-file://vscode-app");
        bed.send(request.body(Body::empty()).unwrap()).await
    };
    let listed = send(Method::GET, "/v0.1/servers?limit=50&version=latest").await;
    assert_eq!(listed.status, StatusCode::OK, "{}", listed.text);
    assert_eq!(listed.headers["access-control-allow-origin"], "*");
    let asked = send(Method::OPTIONS, "/v0.1/servers/x/versions").await;
    assert_eq!(asked.status, StatusCode::NO_CONTENT);
    assert_eq!(asked.headers["access-control-allow-methods"], "GET, OPTIONS");
    assert_eq!(
        asked.headers["access-control-allow-headers"],
        "Authorization, Content-Type, X-API-Key"
    );
    for path in ["/mcp", "/api/v1/servers"] {
        let refused = send(Method::GET, path).await;
        assert_eq!(refused.status, StatusCode::FORBIDDEN, "{path}");
        assert!(!refused.headers.contains_key("access-control-allow-origin"));
    }
    let without_origin = bed.bare(Method::GET, "/mcp").body(Body::empty()).unwrap();
    assert_eq!(bed.send(without_origin).await.status, StatusCode::UNAUTHORIZED);
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_of_listed_origins_get_cors_headers() {
    let bed = Bed::with(|config| config.edge.origins_allowed = vec!["https://chat.example".to_owned()]).await;
    let preflight = async |origin: &str| {
        let request = bed
            .bare(Method::OPTIONS, "/mcp/servers/time")
            .header(header::ORIGIN, origin)
            .header("access-control-request-method", "POST")
            .header("access-control-request-headers", "authorization,mcp-param-region");
        bed.send(request.body(Body::empty()).unwrap()).await
    };
    let allowed = preflight("https://chat.example").await;
    assert_eq!(allowed.status, StatusCode::NO_CONTENT, "{}", allowed.text);
    assert_eq!(
        allowed.headers["access-control-allow-origin"],
        "https://chat.example"
    );
    assert_eq!(
        allowed.headers["access-control-allow-headers"],
        "authorization,mcp-param-region"
    );
    assert_eq!(
        preflight("https://evil.example").await.status,
        StatusCode::FORBIDDEN
    );

    let initialize =
        r#"{"jsonrpc":"2.0","id":1,"method":"initialize","params":{"protocolVersion":"2025-11-25"}}"#;
    for has_key in [true, false] {
        let request = if has_key {
            bed.request(Method::POST, "/mcp")
        } else {
            bed.bare(Method::POST, "/mcp")
        };
        let request = request
            .header(header::ORIGIN, "https://chat.example")
            .header(header::CONTENT_TYPE, "application/json");
        let answer = bed.send(request.body(Body::from(initialize)).unwrap()).await;
        assert_eq!(
            answer.headers.contains_key("mcp-session-id"),
            has_key,
            "{}",
            answer.text
        );
        assert_eq!(
            answer.headers["access-control-allow-origin"],
            "https://chat.example"
        );
        let exposed = answer.headers["access-control-expose-headers"].to_str().unwrap();
        assert!(exposed.contains("Mcp-Session-Id"), "{exposed}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_role_has_its_own_permissions() {
    let bed = Bed::new().await;
    let made = bed
        .post(
            "/api/v1/keys",
            json!({ "name": "eve", "role": "user" }).to_string(),
        )
        .await;
    assert_eq!(made.status, StatusCode::CREATED, "{}", made.text);
    let eve = Bed {
        key: made.json()["key"].as_str().unwrap().to_owned(),
        ..bed
    };
    assert_eq!(eve.get("/api/v1/me").await.json()["role"], "user");
    let refused = eve.get("/api/v1/actors").await.problem(403, "T4002");
    assert!(refused.detail.contains("operator"), "{}", refused.detail);
    eve.post("/api/v1/users", "{}").await.problem(403, "T4002");
    for path in ["/api/v1/servers", "/v1/models", "/v1/models/troupe"] {
        assert_eq!(eve.get(path).await.status, StatusCode::OK, "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn operators_see_no_credentials_in_arguments_or_invalid_bodies() {
    let bed = Bed::new().await;
    let server =
        json!({ "name": "shop", "command": "shop", "args": ["--token", "planted-1"], "enabled": false });
    let made = bed.post("/api/v1/servers", server.to_string()).await;
    assert_eq!(made.status, StatusCode::CREATED, "{}", made.text);
    let wrong = json!({ "name": "other", "command": "other", "env": "TOKEN=planted-2" });
    let refused = bed
        .post("/api/v1/servers", wrong.to_string())
        .await
        .problem(422, "T1002");
    assert!(refused.detail.contains("planted-2"), "{}", refused.detail);

    let made = bed
        .post(
            "/api/v1/keys",
            json!({ "name": "olga", "role": "operator" }).to_string(),
        )
        .await;
    let operator = Bed {
        key: made.json()["key"].as_str().unwrap().to_owned(),
        ..bed
    };
    let trace = format!("/api/v1/traces/{}", refused.correlation_id.unwrap());
    for path in ["/api/v1/servers", "/api/v1/servers/shop", &trace] {
        let seen = operator.get(path).await;
        assert_eq!(seen.status, StatusCode::OK, "{path}: {}", seen.text);
        assert!(!seen.text.contains("planted"), "{path}: {}", seen.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_browser_signs_in_and_needs_its_own_origin_for_changes() {
    let bed = Bed::new().await;
    let link = bed.post("/api/v1/login-link", "").await.json();
    let code = link["url"]
        .as_str()
        .unwrap()
        .split("code=")
        .nth(1)
        .unwrap()
        .to_owned();
    let body = json!({ "code": code }).to_string();
    let login = |body: String| {
        let request = bed
            .bare(Method::POST, "/api/v1/login")
            .header(header::CONTENT_TYPE, "application/json");
        bed.send(request.body(Body::from(body)).unwrap())
    };
    let answer = login(body.clone()).await;
    assert_eq!(answer.status, StatusCode::OK, "{}", answer.text);
    let cookie = answer.headers[header::SET_COOKIE].to_str().unwrap().to_owned();
    for part in ["HttpOnly", "SameSite=Strict", "Path=/"] {
        assert!(cookie.contains(part), "{part} is missing in {cookie}");
    }
    login(body).await.problem(401, "T4003");

    let session = cookie.split(';').next().unwrap().to_owned();
    let with_cookie = |method, path| bed.bare(method, path).header(header::COOKIE, &session);
    let me = bed
        .send(
            with_cookie(Method::GET, "/api/v1/me")
                .body(Body::empty())
                .unwrap(),
        )
        .await;
    assert_eq!(me.json()["role"], "admin", "{}", me.text);
    let open = || with_cookie(Method::POST, "/api/v1/conversations");
    bed.send(open().body(Body::empty()).unwrap())
        .await
        .problem(403, "T1007");
    let foreign = open().header(header::ORIGIN, "http://evil.example");
    bed.send(foreign.body(Body::empty()).unwrap())
        .await
        .problem(403, "T1007");
    let own = open().header(header::ORIGIN, format!("http://{}", bed.host));
    assert_eq!(
        bed.send(own.body(Body::empty()).unwrap()).await.status,
        StatusCode::CREATED
    );

    let out =
        with_cookie(Method::POST, "/api/v1/logout").header(header::ORIGIN, format!("http://{}", bed.host));
    assert_eq!(
        bed.send(out.body(Body::empty()).unwrap()).await.status,
        StatusCode::NO_CONTENT
    );
    bed.send(
        with_cookie(Method::GET, "/api/v1/me")
            .body(Body::empty())
            .unwrap(),
    )
    .await
    .problem(401, "T4001");
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_without_a_key_cannot_exhaust_the_body_budget() {
    let bed = Bed::new().await;
    let held = async |bytes: usize, within: Duration| {
        let unfinished = stream::iter([Ok::<_, Infallible>(Bytes::from(vec![b' '; bytes]))]);
        let request = bed
            .bare(Method::POST, "/api/v1/login")
            .header(header::CONTENT_TYPE, "application/json");
        let body = Body::from_stream(unfinished.chain(stream::pending()));
        tokio::time::timeout(within, bed.send(request.body(body).unwrap())).await
    };
    let refused = held(1_024, Duration::from_secs(60)).await;
    refused.unwrap().problem(413, "T1005");
    let unfinished = held(1_023, Duration::from_secs(2)).await;
    assert!(unfinished.is_err(), "the node waits for the rest of the body");
}

/// The newest audit events: action, subject and outcome.
async fn audited(bed: &Bed) -> Vec<(String, String, String)> {
    bed.node
        .state
        .audit_log
        .flush(Deadline::within(Duration::from_secs(60)))
        .await
        .unwrap();
    let listed = bed.get("/api/v1/audit").await.json();
    let text = |event: &Value, field: &str| event[field].as_str().unwrap().to_owned();
    let events = listed["items"].as_array().unwrap().iter();
    events
        .map(|event| {
            (
                text(event, "action"),
                text(event, "subject"),
                text(event, "outcome"),
            )
        })
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn actions_of_disconnected_clients_are_audited() {
    let bed = Bed::new().await;
    let key = json!({ "name": "eve", "role": "admin" }).to_string();
    // The actor is sometimes so fast that the request completes at once.
    loop {
        let mut making = Box::pin(bed.post("/api/v1/keys", key.clone()));
        if futures::poll!(&mut making).is_pending() {
            break;
        }
    }
    let written = ("key.create", "eve (admin)", "unknown");
    let written = (written.0.to_owned(), written.1.to_owned(), written.2.to_owned());
    assert!(
        audited(&bed).await.contains(&written),
        "{:?}",
        audited(&bed).await
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_sign_ins_are_audited() {
    let bed = Bed::new().await;
    let body = json!({ "key": "trp_wrong" }).to_string();
    let login = bed
        .bare(Method::POST, "/api/v1/login")
        .header(header::CONTENT_TYPE, "application/json");
    bed.send(login.body(Body::from(body)).unwrap())
        .await
        .problem(401, "T4001");
    let written = (
        "session.open".to_owned(),
        "127.0.0.1".to_owned(),
        "refused".to_owned(),
    );
    assert!(
        audited(&bed).await.contains(&written),
        "{:?}",
        audited(&bed).await
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_foreign_host_is_refused_everywhere() {
    let bed = Bed::new().await;
    for path in ["/", "/healthz", "/api/v1/me", "/mcp", "/v0.1/servers"] {
        let request = Request::builder().uri(path).header(header::HOST, "evil.example");
        bed.send(request.body(Body::empty()).unwrap())
            .await
            .problem(403, "T1007");
    }
}
