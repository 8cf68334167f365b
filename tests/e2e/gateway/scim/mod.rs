//! An identity provider manages users and groups with SCIM.

mod accounts;
mod conflicts;
mod leaver;
mod providers;

use reqwest::Method;
use serde_json::{Value, json};
use troupe_tests::{Answer, Api, Node, parts};

use super::clients::run_client;

const SCIM_JSON: &str = "application/scim+json";

/// A client with a key for SCIM.
pub(super) struct Provider(Api);

async fn add_key(node: &Node) -> String {
    let key = node.cli(&["key", "add", "provider", "--scim"]).await.ok();
    key.trim().to_owned()
}

impl Provider {
    pub async fn of(node: &Node) -> Self {
        Self(node.api.with_key(Some(&add_key(node).await)))
    }

    async fn send(&self, method: Method, path: &str, body: &str) -> Answer {
        let request = self.0.request(method, &format!("/scim/v2{path}"));
        let answer = Answer::of(request.header("content-type", SCIM_JSON).body(body.to_owned())).await;
        assert!(
            answer.status == 204 || answer.headers["content-type"] == SCIM_JSON,
            "{answer:?}"
        );
        answer
    }

    async fn get(&self, path: &str) -> Answer {
        self.send(Method::GET, path, "").await
    }

    /// Returns the ID of the new resource, and its path.
    pub async fn create(&self, endpoint: &str, resource: Value) -> (String, String) {
        let answer = self.send(Method::POST, endpoint, &resource.to_string()).await;
        assert_eq!(answer.status, 201, "{answer:?}");
        let id = answer.json()["id"].as_str().unwrap().to_owned();
        let path = format!("{endpoint}/{id}");
        assert!(answer.headers["location"].to_str().unwrap().ends_with(&path));
        (id, path)
    }

    pub async fn patch(&self, path: &str, operations: Value) -> Answer {
        let body =
            json!({ "schemas": ["urn:ietf:params:scim:api:messages:2.0:PatchOp"], "Operations": operations });
        self.send(Method::PATCH, path, &body.to_string()).await
    }

    pub async fn set_active(&self, user: &str, is_active: bool) {
        let change = json!([{ "op": "replace", "path": "active", "value": is_active }]);
        self.patch(user, change).await.ok();
    }

    async fn find(&self, endpoint: &str, filter: &str) -> Vec<String> {
        let list = self.get(&format!("{endpoint}?filter={filter}")).await.ok();
        texts(&list["Resources"], "id")
    }

    async fn members(&self, group: &str) -> Vec<String> {
        texts(&self.get(group).await.ok()["members"], "value")
    }
}

/// This field of each element, sorted.
fn texts(list: &Value, field: &str) -> Vec<String> {
    let elements = list.as_array().unwrap().iter();
    let mut texts: Vec<String> = elements
        .map(|element| element[field].as_str().unwrap().to_owned())
        .collect();
    texts.sort();
    texts
}

#[track_caller]
fn assert_error(answer: &Answer, status: u16, kind: Option<&str>) {
    let error = answer.json();
    assert_eq!(
        (answer.status, error["scimType"].as_str()),
        (status, kind),
        "{error}"
    );
    assert_eq!(
        error["schemas"],
        json!(["urn:ietf:params:scim:api:messages:2.0:Error"])
    );
    assert_eq!(error["status"], status.to_string());
}

async fn is_deactivated(node: &Node, name: &str) -> bool {
    node.api.get(&format!("/api/v1/users/{name}")).await.ok()["is_deactivated"] == true
}

#[tokio::test]
async fn scim2_tester_passes() {
    let Some(tester) = parts::scim_tester() else {
        return;
    };
    let node = Node::start().await;
    let key = add_key(&node).await;
    let report = run_client(&tester, &[&node.url("/scim/v2"), &key], &node).await;
    assert_eq!(report["others"], json!([]), "{report:#}");
    assert!(report["passed"].as_u64().unwrap() > 80, "{report}");
}

#[tokio::test]
async fn refusals_have_the_form_of_scim_and_change_nothing() {
    let node = Node::start().await;
    let provider = Provider::of(&node).await;
    let (_, ada) = provider.create("/Users", json!({ "userName": "ada" })).await;
    let (_, sales) = provider
        .create("/Groups", json!({ "displayName": "sales" }))
        .await;

    assert_error(&Provider(node.api.with_key(None)).get("/Users").await, 401, None);
    let key = node.cli(&["key", "add", "laptop", "--user", "ada"]).await.ok();
    assert_error(
        &Provider(node.api.with_key(Some(key.trim()))).get("/Users").await,
        403,
        None,
    );
    Provider(node.api.clone()).get("/Users").await.ok();
    for path in ["/Users/unknown", "/Devices", "/Users/unknown/more"] {
        assert_error(&provider.get(path).await, 404, None);
    }
    assert_error(&provider.send(Method::DELETE, "/Users", "").await, 405, None);
    for (body, status, kind) in [
        ("{", 400, "invalidSyntax"),
        ("{}", 400, "invalidValue"),
        (r#"{"userName": "bob", "active": "perhaps"}"#, 400, "invalidValue"),
        (r#"{"userName": "ADA"}"#, 409, "uniqueness"),
    ] {
        assert_error(
            &provider.send(Method::POST, "/Users", body).await,
            status,
            Some(kind),
        );
    }
    let twin = provider
        .send(Method::POST, "/Groups", r#"{"displayName": "sales"}"#)
        .await;
    assert_error(&twin, 409, Some("uniqueness"));
    for filter in [
        "userName",
        r#"userName sw "a""#,
        r#"title eq "x""#,
        r#"not (userName eq "x")"#,
    ] {
        assert_error(
            &provider.get(&format!("/Users?filter={filter}")).await,
            400,
            Some("invalidFilter"),
        );
    }
    for (path, operation, kind) in [
        (&ada, json!({ "op": "move", "path": "active" }), "invalidSyntax"),
        (&ada, json!({ "op": "remove" }), "noTarget"),
        (&ada, json!({ "op": "remove", "path": "userName" }), "mutability"),
        (&ada, json!({ "op": "remove", "path": "groups" }), "mutability"),
        (
            &ada,
            json!({ "op": "remove", "path": "emails[type" }),
            "invalidPath",
        ),
        (
            &sales,
            json!({ "op": "remove", "path": "members[type eq \"User\"]" }),
            "invalidFilter",
        ),
        (
            &sales,
            json!({ "op": "remove", "path": "members", "value": [{ "display": "ada" }] }),
            "invalidValue",
        ),
    ] {
        let rename = json!({ "op": "replace", "path": "displayName", "value": "changed" });
        assert_error(
            &provider.patch(path, json!([rename, operation])).await,
            400,
            Some(kind),
        );
        assert_ne!(provider.get(path).await.ok()["displayName"], "changed");
    }
}

#[tokio::test]
async fn a_nested_group_costs_no_removal_and_the_status_names_it() {
    let node = Node::start().await;
    let provider = Provider::of(&node).await;
    let (ada, _) = provider.create("/Users", json!({ "userName": "ada" })).await;
    let (bob, _) = provider.create("/Users", json!({ "userName": "bob" })).await;
    let (nested, _) = provider
        .create("/Groups", json!({ "displayName": "north" }))
        .await;
    let group = json!({ "displayName": "sales", "members": [{ "value": ada }] });
    let (_, sales) = provider.create("/Groups", group).await;
    assert_eq!(provider.get("/Users/unknown").await.status, 404);
    assert!(!node.cli(&["status"]).await.stdout.contains("SCIM"));

    let operations = json!([
        { "op": "remove", "path": "members", "value": [{ "value": ada }] },
        { "op": "add", "path": "members", "value": [{ "value": nested }, { "value": bob }] },
    ]);
    provider.patch(&sales, operations).await.ok();
    assert_eq!(provider.members(&sales).await, [bob]);
    let status = node.cli(&["status"]).await.stdout;
    assert!(status.contains(&nested), "{status}");

    let features = provider.get("/ServiceProviderConfig").await.ok();
    let announced = usize::try_from(features["bulk"]["maxOperations"].as_u64().unwrap()).unwrap();
    let addition = json!({ "op": "add", "path": "members", "value": [{ "value": ada }] });
    provider
        .patch(&sales, json!(vec![&addition; announced]))
        .await
        .ok();
    assert!(
        provider
            .patch(&sales, json!(vec![&addition; announced + 1]))
            .await
            .status
            >= 400
    );
    let status = node.cli(&["status"]).await.stdout;
    assert!(status.contains(&sales), "{status}");
}

#[tokio::test]
async fn a_deletion_outlasts_a_restore_and_the_person_can_be_hired_again() {
    let node = Node::start().await;
    let provider = Provider::of(&node).await;
    let person = json!({ "userName": "ada", "externalId": "1" });
    let (id, ada) = provider.create("/Users", person.clone()).await;
    let group = json!({ "displayName": "sales", "members": [{ "value": id }] });
    let (_, sales) = provider.create("/Groups", group).await;
    let file = node.scratch().join("backup").display().to_string();
    node.back_up(&file).await;
    assert_eq!(provider.send(Method::DELETE, &ada, "").await.status, 204);
    node.cli(&["restore", &file, "--replace-everything"]).await.ok();
    assert_eq!(provider.get(&ada).await.status, 404);
    assert!(is_deactivated(&node, "ada").await);

    provider.create("/Users", person).await;
    assert!(!is_deactivated(&node, "ada").await);
    assert!(provider.members(&sales).await.is_empty());
}
