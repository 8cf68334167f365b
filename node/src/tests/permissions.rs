//! All routes for users follow the access rules: none mentions a server that is denied to the caller.

use super::*;
use troupe_edge::rules::{RULES, RouteAccess};
use troupe_protocol::access::Role;

/// A word that only the denied server has.
const SECRET: &str = "zanzibar";

#[tokio::test(flavor = "multi_thread")]
async fn routes_hide_denied_servers_from_users() {
    let bed = Bed::new().await;
    let server = json!({
        "name": SECRET, "description": format!("About {SECRET}"), "command": "sleep", "args": ["60"], "enabled": true
    });
    assert_eq!(bed.post("/api/v1/servers", server.to_string()).await.status, 201);
    let desk = json!({ "title": SECRET, "items": [{ "server": SECRET, "name": "spend" }] });
    let put = bed
        .request(Method::PUT, "/api/v1/virtual/desk")
        .header(header::CONTENT_TYPE, "application/json");
    assert_eq!(
        bed.send(put.body(desk.to_string().into()).unwrap()).await.status,
        200
    );
    let key = bed
        .post("/api/v1/keys", r#"{"name":"ada","role":"user"}"#)
        .await
        .json();
    let key = key["key"].as_str().unwrap();
    let rule = json!({ "effect": "deny", "callers": ["key:ada"], "servers": [SECRET] });
    let visible = bed.send(as_user(&bed, key, Method::GET, "/api/v1/servers")).await;
    assert!(
        visible.text.contains(SECRET),
        "the word is there to be found: {}",
        visible.text
    );
    assert_eq!(
        bed.post("/api/v1/access/rules", rule.to_string()).await.status,
        201
    );

    for rule in RULES {
        let is_for_users = matches!(
            rule.access,
            RouteAccess::Role(Role::User) | RouteAccess::Open | RouteAccess::Registry
        );
        // A stream stays open, and sends nothing at first.
        let is_stream = rule.path.ends_with("/sse") || ["/api/v1/live", "/v1/realtime"].contains(&rule.path);
        if !is_for_users || is_stream {
            continue;
        }
        let method: Method = if rule.method == "*" {
            Method::POST
        } else {
            rule.method.parse().unwrap()
        };
        // Not the server's own name, because errors repeat the request.
        let path = rule.path.replace("{name}", "desk").replace(['{', '}'], "");
        let answer = bed.send(as_user(&bed, key, method, &path)).await;
        assert!(
            !answer.text.contains(SECRET),
            "{} {}: {}",
            rule.method,
            rule.path,
            answer.text
        );
    }
    for path in [
        "/api/v1/servers/zanzibar",
        "/api/v1/servers/zanzibar/tools",
        "/api/v1/servers/zanzibar/health",
        "/mcp/servers/zanzibar",
    ] {
        let answer = bed.send(as_user(&bed, key, Method::GET, path)).await;
        assert!(answer.status.is_client_error(), "{path}: {}", answer.text);
        assert!(!answer.text.contains("About"), "{path}: {}", answer.text);
    }
}

fn as_user(bed: &Bed, key: &str, method: Method, path: &str) -> Request<Body> {
    let request = bed
        .bare(method.clone(), path)
        .header(header::AUTHORIZATION, format!("Bearer {key}"))
        .header(header::ACCEPT, "application/json, text/event-stream");
    let body = match method {
        Method::GET | Method::DELETE => Body::empty(),
        _ => Body::from(
            r#"{"jsonrpc":"2.0","id":1,"method":"tools/list","params":{"_meta":{
                "io.modelcontextprotocol/protocolVersion":"2026-07-28",
                "io.modelcontextprotocol/clientCapabilities":{}}}}"#,
        ),
    };
    let request = request
        .header(header::CONTENT_TYPE, "application/json")
        .header("mcp-protocol-version", "2026-07-28")
        .header("mcp-method", "tools/list");
    request.body(body).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_user_creates_sees_and_revokes_keys_of_its_own_alone() {
    let bed = Bed::new().await;
    for name in ["ada", "bob"] {
        let made = bed
            .post("/api/v1/users", json!({ "name": name }).to_string())
            .await;
        assert_eq!(made.status, 201, "{}", made.text);
        let key = json!({ "name": format!("{name} 1"), "role": "user", "user": name });
        let made = bed.post("/api/v1/keys", key.to_string()).await;
        assert_eq!(made.status, 201, "{}", made.text);
    }
    let laptop = json!({ "name": "laptop", "role": "user", "user": "ada" });
    let laptop = bed.post("/api/v1/keys", laptop.to_string()).await.json();
    let laptop = laptop["key"].as_str().unwrap();
    let create = |key: &str, new: Value| {
        let request = bed
            .bare(Method::POST, "/api/v1/keys")
            .header(header::AUTHORIZATION, format!("Bearer {key}"))
            .header(header::CONTENT_TYPE, "application/json");
        bed.send(request.body(new.to_string().into()).unwrap())
    };
    let phone = create(laptop, json!({ "name": "phone", "role": "user" })).await;
    assert_eq!(phone.status, 201, "{}", phone.text);
    let phone = phone.json();
    assert_eq!(phone["user"], "ada");
    for more in [
        json!({ "name": "x", "role": "operator" }),
        json!({ "name": "x", "role": "user", "user": "bob" }),
    ] {
        create(laptop, more).await.problem(403, "T4002");
    }
    let listed = bed.send(as_user(&bed, laptop, Method::GET, "/api/v1/keys")).await;
    let listed = listed.json();
    let names: Vec<&str> = listed["items"]
        .as_array()
        .unwrap()
        .iter()
        .map(|key| key["name"].as_str().unwrap())
        .collect();
    assert_eq!(names, ["ada 1", "laptop", "phone"]);

    let all = bed.get("/api/v1/keys").await.json();
    let of_bob = all["items"]
        .as_array()
        .unwrap()
        .iter()
        .find(|key| key["user"] == "bob");
    let revoke = |id: &Value| format!("/api/v1/keys/{}", id.as_str().unwrap());
    let foreign = as_user(&bed, laptop, Method::DELETE, &revoke(&of_bob.unwrap()["id"]));
    bed.send(foreign).await.problem(404, "T4004");
    let own = as_user(&bed, laptop, Method::DELETE, &revoke(&phone["id"]));
    assert_eq!(bed.send(own).await.status, 204);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_rotates_only_itself() {
    let bed = Bed::new().await;
    let user = bed
        .post("/api/v1/users", r#"{"name":"ada","role":"admin"}"#)
        .await;
    assert!(user.status.is_success(), "{}", user.text);
    let create = async |name: &str, role: &str| {
        let new = json!({ "name": name, "role": role, "user": "ada" });
        bed.post("/api/v1/keys", new.to_string()).await.json()
    };
    let reader = create("reader", "user").await;
    let root = create("root", "admin").await;
    let rotate = async |key: &Value| {
        let route = format!("/api/v1/keys/{}/rotate", key["id"].as_str().unwrap());
        let request = bed
            .bare(Method::POST, &route)
            .header(
                header::AUTHORIZATION,
                format!("Bearer {}", reader["key"].as_str().unwrap()),
            )
            .header(header::CONTENT_TYPE, "application/json");
        bed.send(request.body("{}".into()).unwrap()).await
    };
    rotate(&root).await.problem(403, "T4002");
    assert_eq!(rotate(&reader).await.status, 200);
    // The old secret cannot prolong itself.
    rotate(&reader).await.problem(403, "T4002");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rotated_key_keeps_its_name_and_its_old_secret_for_the_overlap() {
    let bed = Bed::new().await;
    let create = async |name: &str| {
        let new = json!({ "name": name, "role": "user" });
        bed.post("/api/v1/keys", new.to_string()).await.json()
    };
    let report = create("report").await;
    let other = create("other").await;
    let route = format!("/api/v1/keys/{}/rotate", report["id"].as_str().unwrap());
    let rotated = bed.post(&route, "{}").await;
    assert_eq!(rotated.status, 200, "{}", rotated.text);
    let rotated = rotated.json();
    assert_eq!(
        (&rotated["id"], &rotated["name"]),
        (&report["id"], &report["name"])
    );
    let secret = |key: &Value| key["key"].as_str().unwrap().to_owned();
    let name = async |key: &Value| {
        let request = as_user(&bed, &secret(key), Method::GET, "/api/v1/me");
        let me = bed.send(request).await;
        (me.status == 200).then(|| me.json()["name"].clone())
    };
    for key in [&report, &rotated] {
        assert_eq!(name(key).await, Some(json!("report")));
    }

    let foreign = bed
        .bare(Method::POST, &route)
        .header(header::AUTHORIZATION, format!("Bearer {}", secret(&other)))
        .header(header::CONTENT_TYPE, "application/json");
    let foreign = bed.send(foreign.body("{}".into()).unwrap()).await;
    foreign.problem(404, "T4004");
    let too_long = bed.post(&route, r#"{"overlap_ms":2592000001}"#).await;
    too_long.problem(422, "T1002");
    let last = bed.post(&route, r#"{"overlap_ms":0}"#).await.json();
    assert_eq!(last["old_secret_expires_at"], Value::Null);
    assert_eq!(
        (name(&rotated).await, name(&last).await),
        (None, Some(json!("report")))
    );
    let written = Deadline::within(Duration::from_secs(60));
    bed.node.state.audit_log.flush(written).await.unwrap();
    let audit = bed.get("/api/v1/audit").await;
    assert!(audit.text.contains("key.rotate"), "{}", audit.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn administrators_can_keep_the_creation_of_keys_to_themselves() {
    let bed = Bed::with(|config| config.edge.user_keys = false).await;
    bed.post("/api/v1/users", r#"{"name":"ada"}"#).await;
    let key = r#"{"name":"laptop","role":"user","user":"ada"}"#;
    let key = bed.post("/api/v1/keys", key).await.json();
    let request = bed
        .bare(Method::POST, "/api/v1/keys")
        .header(
            header::AUTHORIZATION,
            format!("Bearer {}", key["key"].as_str().unwrap()),
        )
        .header(header::CONTENT_TYPE, "application/json");
    let phone = request.body(r#"{"name":"phone","role":"user"}"#.into()).unwrap();
    let refused = bed.send(phone).await.problem(403, "T4002");
    assert!(refused.detail.contains("edge.user_keys"), "{}", refused.detail);
}

#[tokio::test(flavor = "multi_thread")]
async fn conversations_of_a_linked_account_belong_to_the_user() {
    let bed = Bed::new().await;
    let mut keys = Vec::new();
    for name in ["ada", "ada 2"] {
        let made = bed
            .post("/api/v1/users", json!({ "name": name }).to_string())
            .await;
        assert_eq!(made.status, 201, "{}", made.text);
        let key = json!({ "name": format!("key of {name}"), "role": "user", "user": name });
        let made = bed.post("/api/v1/keys", key.to_string()).await.json();
        keys.push(made["key"].as_str().unwrap().to_owned());
    }
    let opened = bed
        .bare(Method::POST, "/api/v1/conversations")
        .header(header::AUTHORIZATION, format!("Bearer {}", keys[1]));
    let opened = bed.send(opened.body(Body::empty()).unwrap()).await;
    assert_eq!(opened.status, 201, "{}", opened.text);
    let count = async |key: &str, path: &str| {
        let listed = bed.send(as_user(&bed, key, Method::GET, path)).await.json();
        listed["items"].as_array().unwrap().len()
    };
    assert_eq!(count(&keys[0], "/api/v1/conversations").await, 0);
    let link = bed.post("/api/v1/users/ada/accounts", r#"{"account":"ada 2"}"#);
    let linked = link.await;
    assert_eq!(linked.status, 200, "{}", linked.text);
    for key in &keys {
        assert_eq!(count(key, "/api/v1/conversations").await, 1);
        assert_eq!(count(key, "/api/v1/keys").await, 2);
    }
    let unlinked = bed.delete("/api/v1/users/ada/accounts/ada%202").await;
    assert_eq!(unlinked.status, 200, "{}", unlinked.text);
    assert_eq!(count(&keys[0], "/api/v1/conversations").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_user_is_invited_once_and_deactivated_in_one_step() {
    let bed = Bed::new().await;
    let made = bed.post("/api/v1/users", r#"{"name":"ada"}"#).await;
    assert_eq!(made.status, 201, "{}", made.text);
    let key = bed
        .post("/api/v1/keys", r#"{"name":"laptop","role":"admin","user":"ada"}"#)
        .await
        .json();
    assert_eq!(key["user"], "ada");
    let key = key["key"].as_str().unwrap();
    let me = |key: &str| as_user(&bed, key, Method::GET, "/api/v1/me");
    assert_eq!(
        bed.send(me(key)).await.json()["role"],
        "user",
        "no key has more than its user's role"
    );

    let invitation = bed.post("/api/v1/users/ada/invitation", "{}").await.json();
    let url = invitation["url"].as_str().unwrap();
    let (_, code) = url.rsplit_once("code=").unwrap_or_else(|| panic!("{url}"));
    let login = || bed.post("/api/v1/login", json!({ "code": code }).to_string());
    let signed_in = login().await;
    assert_eq!(signed_in.status, 200, "{}", signed_in.text);
    assert_eq!(signed_in.json()["name"], "ada");
    assert_eq!(login().await.status, 401, "the link works once");
    let cookie = signed_in.headers[header::SET_COOKIE]
        .to_str()
        .unwrap()
        .split(';')
        .next()
        .unwrap()
        .to_owned();
    let by_session = || {
        let request = bed
            .bare(Method::GET, "/api/v1/me")
            .header(header::COOKIE, &cookie);
        request.body(Body::empty()).unwrap()
    };
    assert_eq!(bed.send(by_session()).await.status, 200);

    let patch = bed
        .request(Method::PATCH, "/api/v1/users/ada")
        .header(header::CONTENT_TYPE, "application/json");
    let patch = patch.body(Body::from(r#"{"is_deactivated":true}"#)).unwrap();
    assert_eq!(bed.send(patch).await.status, 200);
    assert_eq!(bed.send(me(key)).await.status, 401);
    assert_eq!(bed.send(by_session()).await.status, 401);
}
