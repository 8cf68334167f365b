//! The audit log: whose actions it finds, and how they ended.

use troupe_store::life_cycle::LifeCycle;

use super::api::with_passphrase;
use super::*;

async fn events(bed: &Bed, query: &str) -> Vec<Value> {
    let deadline = Deadline::within(Duration::from_secs(60));
    bed.node.state.audit_log.flush(deadline).await.unwrap();
    let listed = bed.get(&format!("/api/v1/audit?{query}")).await.json();
    listed["items"].as_array().unwrap().clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn actions_with_a_key_are_found_by_its_user() {
    let bed = Bed::new().await;
    bed.post("/api/v1/users", r#"{"name":"grace"}"#).await;
    let key = r#"{"name":"grace desk","role":"user","user":"grace"}"#;
    let key = bed.post("/api/v1/keys", key).await.json();
    let authorization = format!("Bearer {}", key["key"].as_str().unwrap());
    let request = bed
        .bare(Method::POST, "/api/v1/keys")
        .header(header::AUTHORIZATION, authorization)
        .header(header::CONTENT_TYPE, "application/json");
    let phone = request.body(r#"{"name":"phone","role":"user"}"#.into()).unwrap();
    assert_eq!(bed.send(phone).await.status, StatusCode::CREATED);
    for name in ["grace", "grace%20desk"] {
        let found = events(&bed, &format!("principal={name}")).await;
        assert_eq!(found.len(), 1, "{name}: {found:?}");
        assert_eq!(
            (&found[0]["principal"], &found[0]["user"]),
            (&json!("grace desk"), &json!("grace"))
        );
    }
    assert!(events(&bed, "principal=ada").await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_connection_tests_are_logged_as_failed() {
    let bed = Bed::new().await;
    let missing = r#"{"name":"typo","command":"no-such-program-7431"}"#;
    let report = bed.post("/api/v1/servers/test", missing).await.json();
    assert_eq!(report["ok"], false, "{report}");
    let found = events(&bed, "action=server.test").await;
    assert_eq!(found.len(), 1, "{found:?}");
    assert_eq!(found[0]["outcome"], "failed", "{found:?}");
    let detail = found[0]["detail"].as_str().unwrap();
    assert!(detail.contains("no-such-program-7431"), "{detail}");
}

#[tokio::test(flavor = "multi_thread")]
async fn altered_and_missing_records_are_found() {
    let bed = Bed::new().await;
    for name in ["ada", "ben"] {
        bed.post("/api/v1/users", json!({ "name": name }).to_string())
            .await;
    }
    let fault =
        async |query: &str| bed.get(&format!("/api/v1/audit/verify{query}")).await.json()["fault"].clone();
    let entry = events(&bed, "person=ada").await.remove(0);
    let key = entry["id"].as_str().unwrap();
    let digest = entry["digest"].as_str().unwrap();
    assert_eq!(fault(&format!("?contains={digest}")).await, Value::Null);
    assert!(fault("?contains=00").await.to_string().contains("no record has"));

    let records = bed
        .node
        .state
        .store
        .replicated::<Value>("audit_chain", 1, LifeCycle::TEST);
    let mut record = records.get(key).unwrap().unwrap();
    record["entries"][0]["subject"] = json!("eve (user)");
    records.put(key, &record).await.unwrap();
    assert!(
        fault("")
            .await
            .to_string()
            .contains(&format!("{key} was altered"))
    );
    records.remove(key).await.unwrap();
    assert!(fault("").await.to_string().contains(&format!("{key} is missing")));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_keeps_the_entries_of_both_clusters() {
    let old = Bed::new().await;
    let new = Bed::new().await;
    old.post("/api/v1/users", r#"{"name":"ada"}"#).await;
    new.post("/api/v1/users", r#"{"name":"ben"}"#).await;
    let request = with_passphrase(old.request(Method::GET, "/api/v1/cluster/backup"));
    let response = old
        .router
        .clone()
        .oneshot(request.body(Body::empty()).unwrap())
        .await
        .unwrap();
    let backup = response.into_body().collect().await.unwrap().to_bytes();
    old.post("/api/v1/users", r#"{"name":"cleo"}"#).await;
    // In the other cluster, the restore itself creates ada, and has an entry for that.
    for (bed, creations) in [(&old, 2), (&new, 3)] {
        let request =
            with_passphrase(bed.request(Method::POST, "/api/v1/cluster/restore?confirm=replace-everything"));
        let restored = bed.send(request.body(Body::from(backup.clone())).unwrap()).await;
        assert_eq!(restored.status, StatusCode::OK, "{}", restored.text);
        assert_eq!(events(bed, "action=user.create").await.len(), creations);
        assert_eq!(events(bed, "action=cluster.restore").await.len(), 1);
        let checked = bed.get("/api/v1/audit/verify").await.json();
        assert_eq!(checked["fault"], Value::Null);
        let all = events(bed, "limit=500").await;
        assert_eq!(
            checked["entries"],
            all.iter().filter(|event| event["digest"].is_string()).count()
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn failures_and_refusals_push_out_no_entry_about_keys() {
    let mut bed = Bed::with(|config| config.audit.entries_max = serde_json::from_str("1000").unwrap()).await;
    bed.post("/api/v1/users", r#"{"name":"ada"}"#).await;
    let key = bed
        .post("/api/v1/keys", r#"{"name":"desk","role":"user","user":"ada"}"#)
        .await
        .json();
    let admin = std::mem::replace(&mut bed.key, key["key"].as_str().unwrap().to_owned());
    for _ in 0..1_100 {
        bed.delete("/api/v1/conversations/01KB3Z5V9G8M4N2P6Q7R8S9T0W")
            .await;
    }
    for _ in 0..20 {
        assert_eq!(bed.get("/api/v1/secrets").await.status, StatusCode::FORBIDDEN);
    }
    bed.key = admin;
    let found = events(&bed, "action=key.create&person=ada").await;
    assert_eq!(found.len(), 1, "{found:?}");
    assert!(!found[0].to_string().contains("hash"), "{found:?}");
    assert_eq!(
        events(&bed, "action=request.refuse&principal=ada").await.len(),
        10
    );
}
