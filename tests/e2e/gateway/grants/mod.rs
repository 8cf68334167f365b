//! Troupe as an authorization server for its own users. People consent through the API here; tests/browser has the page.

mod choices;
mod conformance;
mod documents;
mod keys;
mod refusals;
mod settings;
mod tokens;

use std::time::Duration;

use reqwest::header::{CONTENT_TYPE, COOKIE, ORIGIN, SET_COOKIE};
use reqwest::{Method, RequestBuilder, Url};
use serde_json::{Value, json};
use troupe_tests::upstream::HttpUpstream;
use troupe_tests::{Answer, Api, Cluster, ClusterOptions, Node, NodeOptions, wire};

/// The example of RFC 7636, appendix B.
pub(super) const VERIFIER: &str = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
pub(super) const CHALLENGE: &str = "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM";
/// No test follows a redirect to this URI.
pub(super) const REDIRECT_URI: &str = "https://app.example.org/back";
/// The public URL of a cluster. Requests go to its nodes.
const PUBLIC_URL: &str = "http://troupe.example.org";
pub(super) const SHOP: &str = "/mcp/servers/shop";
const CONSENT: &str = "/api/v1/consent";
const WITHIN: Duration = Duration::from_secs(60);

/// Replaces parameters of a request. An empty value removes the parameter.
type Changes<'a> = &'a [(&'a str, &'a str)];

pub(super) async fn add_shop(node: &Node) -> HttpUpstream {
    let upstream = HttpUpstream::start().await;
    node.add_url_server("shop", &upstream.url).await;
    node.wait_online("shop").await;
    upstream
}

pub(super) async fn shop(options: NodeOptions) -> (Node, HttpUpstream) {
    let node = options.start().await;
    let upstream = add_shop(&node).await;
    (node, upstream)
}

async fn shop_on_two_nodes() -> (Cluster, HttpUpstream) {
    let options = ClusterOptions::default().environment("TROUPE_EDGE_PUBLIC_URL", PUBLIC_URL);
    let cluster = options.start(2).await;
    let upstream = add_shop(&cluster.nodes[0]).await;
    cluster.nodes[1].assert_has_tools("shop").await;
    (cluster, upstream)
}

/// A browser with a session at one node.
pub(super) struct Browser {
    api: Api,
    cookie: String,
}

impl Browser {
    pub fn with_session(node: &Node, cookie: String) -> Self {
        Self {
            api: node.api.with_key(None),
            cookie,
        }
    }

    async fn of_new_user(node: &Node, name: &str, role: &str) -> Self {
        node.cli(&["user", "add", name, "--role", role]).await.ok();
        Self::invited(node, name).await
    }

    pub async fn invited(node: &Node, name: &str) -> Self {
        let invitation = node.cli(&["user", "invite", name, "--json"]).await.json();
        let (_, code) = text(&invitation["url"]).split_once("code=").unwrap();
        Self::signed_in(node, &json!({ "code": code })).await
    }

    pub async fn signed_in(node: &Node, proof: &Value) -> Self {
        let api = node.api.with_key(None);
        let signed_in = api.post("/api/v1/login", proof).await;
        assert_eq!(signed_in.status, 200, "{signed_in:?}");
        let cookie = signed_in.headers[SET_COOKIE].to_str().unwrap();
        let cookie = cookie.split(';').next().unwrap().to_owned();
        Self { api, cookie }
    }

    fn request(&self, method: Method, path: &str, origin: &str) -> RequestBuilder {
        let request = self.api.request(method, path);
        request.header(COOKIE, &self.cookie).header(ORIGIN, origin)
    }

    async fn post(&self, path: &str, body: &Value) -> Answer {
        Answer::of(self.request(Method::POST, path, &self.api.base).json(body)).await
    }

    /// Allows an authorization request; returns the URL to which the browser is sent.
    async fn allow(&self, query: &str) -> Url {
        let answer = self.post(CONSENT, &approval(query)).await.ok();
        text(&answer["redirect_url"]).parse().unwrap()
    }
}

/// An OAuth client that talks to one node.
pub(super) struct Client {
    api: Api,
    id: String,
    issuer: String,
}

impl Client {
    async fn with_id(node: &Node, id: &str) -> Self {
        let api = node.api.with_key(None);
        let metadata = api.get("/.well-known/oauth-authorization-server").await.ok();
        let id = id.to_owned();
        let issuer = text(&metadata["issuer"]).to_owned();
        Self { api, id, issuer }
    }

    pub async fn register(node: &Node, redirect_uri: &str) -> Self {
        let metadata = json!({
            "client_name": "Notebook",
            "redirect_uris": [redirect_uri],
            "grant_types": ["authorization_code", "refresh_token"],
            "token_endpoint_auth_method": "none",
        });
        let registered = node.api.with_key(None).post("/oauth/register", &metadata).await;
        assert_eq!(registered.status, 201, "{registered:?}");
        Self::with_id(node, text(&registered.json()["client_id"])).await
    }

    /// The query of an authorization request for the shop.
    fn query(&self, changes: Changes<'_>) -> String {
        let resource = format!("{}{SHOP}", self.issuer);
        let usual = [
            ("response_type", "code"),
            ("client_id", self.id.as_str()),
            ("redirect_uri", REDIRECT_URI),
            ("code_challenge", CHALLENGE),
            ("code_challenge_method", "S256"),
            ("resource", resource.as_str()),
            ("state", "a b&c"),
        ];
        form(&usual, changes)
    }

    async fn code(&self, browser: &Browser) -> String {
        let back = browser.allow(&self.query(&[])).await;
        assert!(back.as_str().starts_with(REDIRECT_URI), "{back}");
        assert_eq!(parameter(&back, "state").as_deref(), Some("a b&c"), "{back}");
        assert_eq!(parameter(&back, "iss").as_ref(), Some(&self.issuer), "{back}");
        parameter(&back, "code").unwrap_or_else(|| panic!("no code in {back}"))
    }

    async fn post(&self, path: &str, body: String) -> Answer {
        let request = self.api.request(Method::POST, path).body(body);
        Answer::of(request.header(CONTENT_TYPE, "application/x-www-form-urlencoded")).await
    }

    async fn exchange(&self, code: &str, changes: Changes<'_>) -> Answer {
        let usual = [
            ("grant_type", "authorization_code"),
            ("client_id", self.id.as_str()),
            ("code", code),
            ("redirect_uri", REDIRECT_URI),
            ("code_verifier", VERIFIER),
        ];
        self.post("/oauth/token", form(&usual, changes)).await
    }

    /// Runs the whole flow; returns the token response.
    pub async fn connect(&self, browser: &Browser) -> Value {
        self.exchange(&self.code(browser).await, &[]).await.ok()
    }

    pub async fn refresh(&self, tokens: &Value) -> Answer {
        let parameters = [
            ("grant_type", "refresh_token"),
            ("client_id", self.id.as_str()),
            ("refresh_token", text(&tokens["refresh_token"])),
        ];
        self.post("/oauth/token", form(&parameters, &[])).await
    }

    pub fn bearer(&self, tokens: &Value) -> Api {
        self.api.with_key(Some(text(&tokens["access_token"])))
    }

    async fn assert_works(&self, tokens: &Value) {
        let result = echo(&self.bearer(tokens), SHOP).await.ok();
        assert_eq!(wire::text(&result["result"]), "hello", "{result}");
    }

    /// Asserts that this node refuses the access token and the refresh token.
    async fn assert_ended(&self, tokens: &Value) {
        let refused = echo(&self.bearer(tokens), SHOP).await;
        assert_eq!(refused.status, 401, "{refused:?}");
        assert_invalid_token(&refused);
        assert_error(&self.refresh(tokens).await, 400, "invalid_grant");
    }
}

pub(super) async fn echo(api: &Api, address: &str) -> Answer {
    Answer::of(wire::modern_call(
        api,
        address,
        "echo",
        &json!({ "text": "hello" }),
    ))
    .await
}

/// Whether a call reaches the shop.
pub(super) async fn may_call(api: &Api) -> bool {
    let answer = echo(api, SHOP).await;
    if answer.status == 200 && answer.json()["result"]["content"][0]["text"] == "hello" {
        return true;
    }
    assert!(
        matches!(answer.status, 401 | 403 | 404) || answer.text.contains("denied"),
        "{answer:?}"
    );
    false
}

/// The grants among the keys that an administrator sees.
pub(super) async fn grants(node: &Node) -> Vec<Value> {
    let keys = node.api.get("/api/v1/keys").await.ok();
    let keys = keys["items"].as_array().unwrap().iter();
    keys.filter(|key| key["grant"].is_object()).cloned().collect()
}

fn approval(query: &str) -> Value {
    json!({ "query": query, "is_approved": true })
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is not text"))
}

fn form(usual: Changes<'_>, changes: Changes<'_>) -> String {
    let mut url = Url::parse(REDIRECT_URI).unwrap();
    for (name, value) in usual {
        if changes.iter().all(|(changed, _)| changed != name) {
            url.query_pairs_mut().append_pair(name, value);
        }
    }
    for (name, value) in changes {
        if !value.is_empty() {
            url.query_pairs_mut().append_pair(name, value);
        }
    }
    url.query().unwrap().to_owned()
}

pub(super) fn parameter(url: &Url, name: &str) -> Option<String> {
    let (_, value) = url.query_pairs().find(|(found, _)| found == name)?;
    Some(value.into_owned())
}

/// Asserts an error in the form of RFC 6749, section 5.2.
#[track_caller]
fn assert_error(answer: &Answer, status: u16, error: &str) {
    assert_eq!(answer.status, status, "{answer:?}");
    assert_eq!(answer.json()["error"], error, "{answer:?}");
}

#[track_caller]
fn assert_invalid_token(answer: &Answer) {
    assert_eq!(answer.status, 401, "{answer:?}");
    let challenge = answer.headers["www-authenticate"].to_str().unwrap();
    assert!(challenge.contains("error=\"invalid_token\""), "{challenge}");
}
