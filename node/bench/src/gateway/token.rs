//! The CPU time of a call with the access token of a connected client, relative to a call with a key of the same user.

use std::path::Path;

use reqwest::{
    Method, Response,
    header::{CONTENT_TYPE, COOKIE, ORIGIN, SET_COOKIE},
};
use serde::Serialize;
use serde_json::{Value, json};
use troupe_protocol::mcp::Era;

use super::{
    GatewayArgs,
    access::{SERVER, measure_in_turn, target},
    call_statistics::CallStatistics,
};
use crate::{
    BenchError, Progress, failed,
    fixture::HttpFixture,
    node::{BenchNode, NodeSetup},
    report::Limit,
};

const CPU_BY_KEY_MAX: f64 = 1.05;
/// The example of RFC 7636, appendix B.
const VERIFIER: &str = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
const CHALLENGE: &str = "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM";

#[derive(Debug, Serialize)]
pub struct TokenReport {
    key: CallStatistics,
    token: CallStatistics,
}

impl TokenReport {
    pub fn limit(&self) -> Limit {
        Limit::at_most(
            "CPU time of a call with an access token, relative to a call with a key",
            self.token.cpu_gateway_us / self.key.cpu_gateway_us,
            CPU_BY_KEY_MAX,
            "x",
        )
    }
}

pub async fn measure(
    args: &GatewayArgs,
    folder: &Path,
    progress: Progress<'_>,
) -> Result<TokenReport, BenchError> {
    progress("token: an access token and a key");
    let fixture = HttpFixture::start(Era::Modern).await?;
    let node = BenchNode::start(NodeSetup::new(folder, "token")?).await?;
    node.open_servers().await?;
    node.register(&json!({ "name": SERVER, "url": fixture.url }))
        .await?;
    node.send(Method::POST, "/api/v1/users", Some(&json!({ "name": "ada" })))
        .await?;
    let new_key = json!({ "name": "script", "role": "user", "user": "ada" });
    let key = node.send(Method::POST, "/api/v1/keys", Some(&new_key)).await?;
    let with_key = target(&node, text(&key, "key")?).await?;
    let with_token = target(&node, &access_token(&node).await?).await?;
    let mut statistics = measure_in_turn(args, &[with_key, with_token]).await?;
    node.stop().await;
    let token = statistics.remove(1);
    let key = statistics.remove(0);
    Ok(TokenReport { key, token })
}

/// Connects a client for the user by the authorization code flow.
async fn access_token(node: &BenchNode) -> Result<String, BenchError> {
    let post = |path: &str| node.http.post(format!("{}{path}", node.url));
    let invitation = node
        .send(Method::POST, "/api/v1/users/ada/invitation", Some(&json!({})))
        .await?;
    let login = json!({ "code": code_in(text(&invitation, "url")?) });
    let signed_in = post("/api/v1/login")
        .json(&login)
        .send()
        .await
        .map_err(failed("sign-in"))?;
    let cookie = signed_in
        .headers()
        .get(SET_COOKIE)
        .and_then(|cookie| cookie.to_str().ok());
    let session = cookie
        .and_then(|cookie| cookie.split(';').next())
        .unwrap_or_default();

    let metadata =
        json!({ "redirect_uris": [format!("{}/back", node.url)], "token_endpoint_auth_method": "none" });
    let client = node
        .send(Method::POST, "/oauth/register", Some(&metadata))
        .await?;
    let url = &node.url;
    let client_id = text(&client, "client_id")?;
    let common = format!("client_id={client_id}&redirect_uri={url}/back&resource={url}/mcp/servers/{SERVER}");
    let query = format!("{common}&response_type=code&code_challenge={CHALLENGE}&code_challenge_method=S256");
    let request = post("/api/v1/consent")
        .header(COOKIE, session)
        .header(ORIGIN, url);
    let consent = body(
        request
            .json(&json!({ "query": query, "is_approved": true }))
            .send()
            .await,
    )
    .await?;

    let code = code_in(text(&consent, "redirect_url")?);
    let form = format!("{common}&grant_type=authorization_code&code={code}&code_verifier={VERIFIER}");
    let request = post("/oauth/token").header(CONTENT_TYPE, "application/x-www-form-urlencoded");
    let tokens = body(request.body(form).send().await).await?;
    text(&tokens, "access_token").map(str::to_owned)
}

async fn body(response: reqwest::Result<Response>) -> Result<Value, BenchError> {
    response
        .map_err(failed("OAuth"))?
        .json()
        .await
        .map_err(failed("OAuth"))
}

fn text<'a>(body: &'a Value, field: &str) -> Result<&'a str, BenchError> {
    body[field]
        .as_str()
        .ok_or_else(|| failed(field)(format!("missing in {body}")))
}

fn code_in(url: &str) -> &str {
    let code = url.split(['?', '&']).find_map(|pair| pair.strip_prefix("code="));
    code.unwrap_or_default()
}
