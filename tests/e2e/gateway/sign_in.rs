//! People sign in at a real authorization server, and their keys and sessions follow what happens to their accounts there.

mod files;

use std::collections::BTreeMap;
use std::time::Duration;

use reqwest::header::{CONTENT_TYPE, COOKIE, LOCATION, ORIGIN, SET_COOKIE};
use reqwest::{Client, Method, Url, redirect};
use serde_json::{Value, json};
use troupe_tests::api::{Answer, Api};
use troupe_tests::machine::Machines;
use troupe_tests::node::{Node, free_address};
use troupe_tests::server::ServerProcess;
use troupe_tests::wait::eventually;
use troupe_tests::{NodeOptions, parts};

use crate::grants::{CHALLENGE, VERIFIER, parameter};
use crate::scim::Provider;

const SESSION_COOKIE: &str = "troupe_session";
const PAGES_MAX: usize = 12;

pub(super) struct Company {
    pub node: Node,
    pub provider: Api,
    pub _server: ServerProcess,
}

impl Company {
    pub async fn start(options: NodeOptions) -> Option<Self> {
        let authorization = free_address();
        let address = free_address();
        let issuer = format!("http://{authorization}");
        let origin = format!("http://{address}");
        let mut line = parts::authorization(authorization.port())?;
        line.push(format!("{origin}/api/v1/login/account/callback"));
        let _server = ServerProcess::start(&line, &[]).await;
        let options = options
            .listen(address)
            .environment("TROUPE_OAUTH_ISSUER", &issuer)
            .environment("TROUPE_OAUTH_URL", &origin)
            .environment("TROUPE_OAUTH_SCOPES", "mcp")
            .environment("TROUPE_OAUTH_CLIENT_ID", "troupe")
            .environment("TROUPE_OAUTH_USERS", "Staff")
            .environment("TROUPE_OAUTH_ADMINS", "Admins");
        let node = options.start().await;
        let provider = Api::new(issuer, None);
        Some(Self {
            node,
            provider,
            _server,
        })
    }

    pub async fn set_claims(&self, person: &str, claims: Value) {
        let answer = self.provider.put(&format!("/accounts/{person}"), &claims).await;
        assert_eq!(answer.status, 204, "{}", answer.text);
    }

    /// Returns the session's cookie, if there is one.
    pub async fn sign_in(&self, person: &str) -> Option<String> {
        let start = self.node.url("/api/v1/login/account").parse().unwrap();
        let (_, mut cookies) = Self::browse(start, person).await;
        cookies.remove(SESSION_COOKIE)
    }

    /// The token that an MCP client gets from the provider.
    pub async fn access_token(&self, person: &str) -> String {
        let back = format!("{}/back", self.provider.base);
        let metadata = json!({ "redirect_uris": [back], "token_endpoint_auth_method": "none" });
        let client = self.provider.post("/reg", &metadata).await.ok();
        let common = format!(
            "client_id={}&redirect_uri={back}&resource={}",
            client["client_id"].as_str().unwrap(),
            self.node.url("/mcp")
        );
        let start = format!(
            "{}/auth?{common}&response_type=code&scope=mcp&code_challenge_method=S256&code_challenge={CHALLENGE}",
            self.provider.base
        );
        let (end, _) = Self::browse(start.parse().unwrap(), person).await;
        let code = parameter(&end, "code").unwrap_or_else(|| panic!("no code in {end}"));
        let request = self
            .provider
            .request(Method::POST, "/token")
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .body(format!(
                "{common}&grant_type=authorization_code&code={code}&code_verifier={VERIFIER}"
            ));
        Answer::of(request).await.ok()["access_token"]
            .as_str()
            .unwrap()
            .to_owned()
    }

    /// Follows redirects and submits the provider's forms in a new browser. Returns the last address and the cookies.
    async fn browse(mut url: Url, person: &str) -> (Url, BTreeMap<String, String>) {
        let browser = Client::builder().redirect(redirect::Policy::none()).no_proxy();
        let browser = browser.build().unwrap();
        let mut cookies: BTreeMap<String, String> = BTreeMap::new();
        let mut request = browser.get(url.clone());
        for _ in 0..PAGES_MAX {
            let sent: Vec<&str> = cookies.values().map(String::as_str).collect();
            let page = Answer::of(request.header(COOKIE, sent.join("; "))).await;
            for set in page.headers.get_all(SET_COOKIE) {
                let cookie = set.to_str().unwrap().split(';').next().unwrap();
                cookies.insert(cookie.split('=').next().unwrap().to_owned(), cookie.to_owned());
            }
            let is_asked = |prompt: &&str| page.text.contains(&format!("name=\"prompt\" value=\"{prompt}\""));
            if let Some(prompt) = ["login", "consent"].into_iter().find(is_asked) {
                let form = browser
                    .post(url.clone())
                    .header(CONTENT_TYPE, "application/x-www-form-urlencoded");
                request = form.body(format!("prompt={prompt}&login={person}&password=any"));
            } else if let Some(next) = page.headers.get(LOCATION) {
                url = url.join(next.to_str().unwrap()).unwrap();
                request = browser.get(url.clone());
            } else {
                return (url, cookies);
            }
        }
        panic!("the sign-in has not ended after {PAGES_MAX} pages, at {url}");
    }

    pub async fn role_of_session(&self, cookie: &str) -> Value {
        let request = self.node.api.with_key(None).request(Method::GET, "/api/v1/me");
        Answer::of(request.header(COOKIE, cookie)).await.json()["role"].take()
    }

    /// A key that a person creates in the web UI.
    pub async fn key(&self, cookie: &str, owner: Option<&str>, role: &str) -> Api {
        let request = self.node.api.with_key(None).request(Method::POST, "/api/v1/keys");
        let request = request.header(COOKIE, cookie).header(ORIGIN, &self.node.api.base);
        let new = json!({ "name": owner.unwrap_or("script"), "role": role, "user": owner });
        let created = Answer::of(request.json(&new)).await.ok();
        self.node.api.with_key(created["key"].as_str())
    }

    async fn user(&self, name: &str) -> Value {
        let users = self.node.api.get(&format!("/api/v1/users?search={name}")).await;
        users.ok()["items"].get(0).cloned().unwrap_or_default()
    }
}

#[tokio::test]
async fn keys_and_sessions_follow_the_role_at_the_provider() {
    let Some(company) = Company::start(NodeOptions::default()).await else {
        return;
    };
    company.set_claims("ada", json!({ "roles": ["Admins"] })).await;
    let first = company.sign_in("ada").await.unwrap();
    assert_eq!(company.role_of_session(&first).await, "admin");
    let is_stored = async || (company.user("ada").await["role"] == "admin").then_some(());
    eventually("the user", Duration::from_secs(30), is_stored).await;
    let key = company.key(&first, Some("ada"), "admin").await;
    let without_owner = company.key(&first, None, "admin").await;
    without_owner.get("/api/v1/secrets").await.ok();
    key.get("/api/v1/secrets").await.ok();

    company.set_claims("ada", json!({ "roles": ["Staff"] })).await;
    let second = company.sign_in("ada").await.unwrap();
    assert_eq!(key.get("/api/v1/secrets").await.status, 403);
    assert_eq!(without_owner.get("/api/v1/secrets").await.status, 403);
    assert_eq!(company.role_of_session(&second).await, "user");
    assert_eq!(company.role_of_session(&first).await, Value::Null);
    assert_eq!(company.user("ada").await["role"], "user");
    company
        .node
        .wait_audited("action=user.change", "ada (role user")
        .await;

    company.set_claims("ada", json!({ "roles": [] })).await;
    assert_eq!(company.sign_in("ada").await, None);
    assert_eq!(without_owner.get("/api/v1/me").await.status, 401);
    let refused = key.get("/api/v1/me").await;
    assert!(
        refused.status == 401 && refused.text.contains("lost its role"),
        "{}",
        refused.text
    );
    assert_eq!(company.role_of_session(&second).await, Value::Null);

    company.set_claims("ada", json!({ "roles": "Admins" })).await;
    company.sign_in("ada").await.unwrap();
    key.get("/api/v1/secrets").await.ok();
}

#[tokio::test]
async fn a_role_with_a_space_is_one_role() {
    let Some(company) = Company::start(NodeOptions::default()).await else {
        return;
    };
    company
        .set_claims("eve", json!({ "roles": "Former Admins" }))
        .await;
    assert_eq!(company.sign_in("eve").await, None);
    company
        .node
        .wait_audited("action=session.open", "`oauth:eve` has no role")
        .await;
}

#[tokio::test]
async fn the_last_of_many_groups_counts() {
    let Some(company) = Company::start(NodeOptions::default()).await else {
        return;
    };
    let groups = (0..200)
        .map(|number| format!("g{number}"))
        .chain(["contractors".to_owned()]);
    let groups: Vec<String> = groups.collect();
    company
        .set_claims("eve", json!({ "roles": ["Staff"], "groups": groups }))
        .await;
    company.sign_in("eve").await.unwrap();
    let stored = async || company.user("eve").await["claims"].as_array().cloned();
    let claims = eventually("the user", Duration::from_secs(30), stored).await;
    assert_eq!(claims.last().unwrap(), "contractors");
}

#[tokio::test]
async fn by_default_only_the_keys_of_people_without_scim_need_a_sign_in_after_30_days() {
    const DAY_S: i64 = 24 * 3_600;
    // The first sign-ins are 31 days ago on the node's clock, which later catches up with the provider's.
    let machines = Machines::new();
    let options = machines.put(0, NodeOptions::default());
    machines.set_clock(0, -31 * DAY_S);
    let Some(company) = Company::start(options).await else {
        return;
    };
    let node = &company.node;
    let kim = json!({ "userName": "kim", "externalId": "kim" });
    Provider::of(node).await.create("/Users", kim).await;
    node.cli(&["user", "add", "batch"]).await.ok();
    let batch = node.cli(&["key", "add", "nightly", "--user", "batch"]).await.ok();
    let mut lasting = vec![
        node.api.with_key(Some(&node.key)),
        node.api.with_key(Some(batch.trim())),
    ];
    let mut sessions = Vec::new();
    for person in ["ada", "kim"] {
        company.set_claims(person, json!({ "roles": ["Admins"] })).await;
        sessions.push(company.sign_in(person).await.unwrap());
    }
    let own = company.key(&sessions[0], Some("ada"), "user").await;
    lasting.push(company.key(&sessions[0], None, "admin").await);
    lasting.push(company.key(&sessions[1], Some("kim"), "user").await);

    for (clock_s, status) in [(-2 * DAY_S, 200), (0, 401)] {
        machines.set_clock(0, clock_s);
        assert_eq!(own.get("/api/v1/me").await.status, status);
        for key in &lasting {
            key.get("/api/v1/me").await.ok();
        }
    }
    company.sign_in("ada").await.unwrap();
    own.get("/api/v1/me").await.ok();
}

#[tokio::test]
async fn the_keys_of_a_deleted_person_end_and_those_of_others_return_with_a_sign_in() {
    const HOUR_S: i64 = 3_600;
    // The first sign-ins are two hours ago on the node's clock, which later catches up with the provider's.
    let machines = Machines::new();
    let options = machines.put(0, NodeOptions::default());
    machines.set_clock(0, -2 * HOUR_S);
    let options = options.environment("TROUPE_OAUTH_SIGN_IN_AGE_MS_MAX", &(HOUR_S * 1_000).to_string());
    let Some(company) = Company::start(options).await else {
        return;
    };
    let mut keys = Vec::new();
    for person in ["ada", "bob"] {
        company.set_claims(person, json!({ "roles": ["Staff"] })).await;
        let session = company.sign_in(person).await.unwrap();
        keys.push(company.key(&session, Some(person), "user").await);
    }
    assert_eq!(company.provider.delete("/accounts/bob").await.status, 204);
    for key in &keys {
        key.get("/api/v1/me").await.ok();
    }
    machines.set_clock(0, 0);
    for key in &keys {
        let refused = key.get("/api/v1/me").await;
        assert!(
            refused.status == 401 && refused.text.contains("must sign in again"),
            "{}",
            refused.text
        );
    }
    assert_eq!(company.sign_in("bob").await, None);
    company.sign_in("ada").await.unwrap();
    keys[0].get("/api/v1/me").await.ok();
    assert_eq!(keys[1].get("/api/v1/me").await.status, 401);
    company.node.api.get("/api/v1/me").await.ok();
}
