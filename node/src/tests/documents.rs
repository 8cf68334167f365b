//! Who sees which documents over HTTP.

use super::*;

const TEXT: &str = "The contract says thirty days.";

#[tokio::test(flavor = "multi_thread")]
async fn administrators_see_private_documents_only_on_an_audited_request() {
    let mut bed = Bed::new().await;
    let key = json!({ "name": "ada", "role": "user" }).to_string();
    let made = bed.post("/api/v1/keys", key).await.json();
    let user_key = made["key"].as_str().unwrap().to_owned();
    let admin_key = std::mem::replace(&mut bed.key, user_key.clone());
    let upload = bed.request(Method::POST, "/api/v1/documents?name=private.txt");
    let given = bed.send(upload.body(Body::from(TEXT)).unwrap()).await;
    assert_eq!(given.status, StatusCode::ACCEPTED, "{}", given.text);
    let id = given.json()["id"].as_str().unwrap().to_owned();
    let one = format!("/api/v1/documents/{id}");
    let file = format!("{one}/file");
    let blob = troupe_store::BlobId::of(TEXT.as_bytes());
    bed.get("/api/v1/documents?all=true").await.problem(403, "T4002");
    bed.get(&format!("{file}?all=true")).await.problem(403, "T4002");

    bed.key = admin_key;
    let listed = bed.get("/api/v1/documents").await.json();
    assert_eq!(listed["documents"], json!([]));
    for path in [&one, &file, &format!("{one}/passages"), &format!("{one}/similar")] {
        bed.get(path).await.problem(404, "T6101");
    }
    bed.get(&format!("/api/v1/cluster/blobs/{blob}"))
        .await
        .problem(403, "T4002");

    let all = bed.get("/api/v1/documents?all=true").await.json();
    assert_eq!(all["documents"][0]["id"], json!(id));
    assert_eq!(bed.get(&format!("{file}?all=true")).await.text, TEXT);
    assert_eq!(bed.delete(&one).await.status, StatusCode::NO_CONTENT);
    let within = Deadline::within(Duration::from_secs(60));
    bed.node.state.audit_log.flush(within).await.unwrap();
    let audit = bed.get("/api/v1/audit").await.text;
    for action in ["document.list_all", "document.read", "document.remove"] {
        assert!(audit.contains(action), "{action}: {audit}");
    }
    bed.key = user_key;
    bed.get(&one).await.problem(404, "T6101");
}
