//! Accounts of GitHub, which has no OpenID Connect for people: its API returns the owner of a token.

use http::StatusCode;
use secrecy::ExposeSecret;
use serde_json::{Value, json};
use url::Url;

use super::claims::TokenClaims;
use super::question::{self, IssuerResponse};
use super::{OwnClient, SHOWN_CHARS_MAX, TokenError};

const PAGE_ITEMS: usize = 100;
/// The most pages of a list. An account with a longer list is refused: with a part of its groups, a deny rule might not apply.
const PAGES_MAX: usize = 20;

/// Whether GitHub issued the token to this OAuth app, and it has not been revoked ("Check a token" in the REST API).
pub(super) async fn check(api: &Url, client: &OwnClient, token: &str) -> Result<(), TokenError> {
    let url = at(api, &format!("applications/{}/token", client.id))?;
    let secret = client.secret.as_ref().map(|secret| secret.expose_secret());
    let request = question::client_for(&url)?.post(url.clone());
    let request = request
        .basic_auth(&client.id, secret)
        .json(&json!({ "access_token": token }));
    match question::answer(&url, request).await?.status {
        status if status.is_success() => Ok(()),
        StatusCode::NOT_FOUND | StatusCode::UNPROCESSABLE_ENTITY => Err(TokenError::Invalid(format!(
            "GitHub reports that the token was revoked or does not belong to the app {:?} (oauth.client_id)",
            client.id
        ))),
        status => Err(TokenError::Unanswered(format!(
            "GitHub rejected the request (HTTP {status}); check oauth.client_id and oauth.client_secret_file"
        ))),
    }
}

/// The account with this token, as claims: `sub`, `login`, `name`, `email`, and `groups` with its organisations and teams, such as
/// `acme` and `acme/platform`.
pub(super) async fn account(api: &Url, token: &str) -> Result<TokenClaims, TokenError> {
    let answer = get(api, "user", token).await?;
    let Some(id) = answer.body.get("id").and_then(Value::as_u64) else {
        let reason = format!("GitHub does not accept the token (HTTP {})", answer.status);
        return Err(TokenError::Invalid(reason));
    };
    let mut claims = TokenClaims::new();
    claims.insert("sub".to_owned(), json!(id.to_string()));
    for name in ["login", "name", "email"] {
        if let Some(value) = answer.body.get(name).filter(|value| value.is_string()) {
            claims.insert(name.to_owned(), value.clone());
        }
    }
    let text = |item: &Value, pointer: &str| item.pointer(pointer).and_then(Value::as_str).map(str::to_owned);
    let organisations = list(api, "user/orgs", token).await?;
    let mut groups: Vec<String> = organisations
        .iter()
        .filter_map(|item| text(item, "/login"))
        .collect();
    let teams = list(api, "user/teams", token).await?;
    groups.extend(teams.iter().filter_map(|team| {
        let organisation = text(team, "/organization/login")?;
        let name = text(team, "/slug")?;
        Some(format!("{organisation}/{name}"))
    }));
    claims.insert("groups".to_owned(), json!(groups));
    Ok(claims)
}

async fn list(api: &Url, path: &str, token: &str) -> Result<Vec<Value>, TokenError> {
    let mut items = Vec::new();
    for page in 1..=PAGES_MAX {
        let answer = get(api, &format!("{path}?per_page={PAGE_ITEMS}&page={page}"), token).await?;
        let Value::Array(found) = answer.body else {
            let said = answer
                .body
                .get("message")
                .and_then(Value::as_str)
                .unwrap_or_default();
            let said: String = said.chars().take(SHOWN_CHARS_MAX).collect();
            return Err(TokenError::Mismatch(format!(
                "GitHub does not list the account's organisations and teams (HTTP {}: {said}); add `read:org` \
                 to oauth.scopes",
                answer.status
            )));
        };
        let is_last = found.len() < PAGE_ITEMS;
        items.extend(found);
        if is_last {
            return Ok(items);
        }
    }
    Err(TokenError::Mismatch(format!(
        "the account is a member of {} or more organisations or teams at GitHub, which is more than Troupe reads; \
         use an API key instead",
        items.len()
    )))
}

async fn get(api: &Url, path: &str, token: &str) -> Result<IssuerResponse, TokenError> {
    let url = at(api, path)?;
    let request = question::client_for(&url)?.get(url.clone());
    question::answer(&url, request.bearer_auth(token)).await
}

fn at(api: &Url, path: &str) -> Result<Url, TokenError> {
    let invalid =
        |error: url::ParseError| TokenError::Unanswered(format!("the URL {api}{path} is invalid ({error})"));
    api.join(path).map_err(invalid)
}
