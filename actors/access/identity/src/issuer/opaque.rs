//! Access tokens that the authorization server itself checks: by introspection (RFC 7662), or as the provider documents it. Answers are
//! used for a bounded time, after which a revoked token ends.

use std::sync::Arc;
use std::time::{Duration, Instant};

use http::StatusCode;
use jsonwebtoken::dangerous::insecure_decode_claims;
use jsonwebtoken::decode_header;
use serde_json::Value;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use url::Url;

use super::claims::{TokenClaims, VerifiedAccount, end_of};
use super::keys::Keys;
use super::{
    CheckValidity, Introspection, Issuer, OwnClient, ProviderKind, TokenError, github, invalid, is_jwt,
    issuers, question,
};
use crate::access::token::TokenHash;

/// How long a refusal is remembered: a client with a revoked token may try again and again.
const REFUSED_FOR: Duration = Duration::from_secs(10);
/// After so long, streams that an opaque token opened end, so that one with a revoked token does. GitHub's tokens never expire.
const STREAM_AGE_MAX: Duration = Duration::from_secs(3_600);

impl Issuer {
    /// The account that a token proves, according to the authorization server.
    pub(super) async fn check_by_asking(
        &self,
        token: &str,
        hash: TokenHash,
    ) -> Result<Arc<VerifiedAccount>, TokenError> {
        let outcome = self.ask_about(token).await.map(Arc::new);
        let age = match &outcome {
            Ok(_) => self.settings().introspection_age,
            // That was no answer.
            Err(error) if error.code() == Code::IssuerUnreachable => return outcome,
            Err(_) => REFUSED_FOR,
        };
        let until = Instant::now() + age;
        self.remember(hash, outcome.clone(), CheckValidity::Answer { until });
        outcome
    }

    async fn ask_about(&self, token: &str) -> Result<VerifiedAccount, TokenError> {
        let settings = self.settings();
        if is_jwt(token) {
            let header = decode_header(token).map_err(|error| invalid(&error))?;
            let claims: TokenClaims = insecure_decode_claims(token).map_err(|error| invalid(&error))?;
            self.check_kind(&header, &claims)?;
        } else if settings.introspection == Introspection::Off && settings.provider.opaque_prefix().is_none()
        {
            return Err(issuers::opaque());
        }
        let turn = tokio::time::timeout(question::RESPONSE_TIMEOUT, self.0.questions.acquire()).await;
        let Ok(Ok(_turn)) = turn else {
            let reason = "too many tokens are being checked; retry later".to_owned();
            return Err(TokenError::Unanswered(reason));
        };
        let client = settings.client.as_ref().ok_or_else(|| {
            TokenError::Mismatch(
                "Troupe cannot check opaque tokens without oauth.client_id; register Troupe at the authorization \
                 server, and set oauth.client_id to the client ID"
                    .to_owned(),
            )
        })?;
        let keys = self.0.keys.current().await?;
        let (claims, paths) = match &settings.provider {
            ProviderKind::GitHub { api } => {
                github::check(api, client, token).await?;
                (github::account(api, token).await?, vec![String::new()])
            }
            provider => {
                let claims = match provider {
                    ProviderKind::Google { token_info } => google_token_info(token_info, token).await?,
                    _ => introspection(&keys, client, token).await?,
                };
                let paths = settings.paths_of_opaque(&claims)?;
                let subject = claims.get("sub").cloned();
                // An answer need not repeat the claims of a JWT (RFC 7662, section 2.2).
                let claims = self.with_claims_of(claims, token).await?;
                let claims = self.with_user_info(claims, subject.as_ref(), token, &keys);
                (claims.await?, paths)
            }
        };
        let principal = settings.principal(&claims, &keys.issuer, end_of_account(&claims))?;
        Ok(VerifiedAccount { principal, paths })
    }

    /// The claims, with those that the settings need and only the user info endpoint has (OpenID Connect Core 1.0, section 5.3). It must
    /// answer about this subject. An outage is an error: without the groups, a deny rule might not apply.
    pub(super) async fn with_user_info(
        &self,
        mut claims: TokenClaims,
        subject: Option<&Value>,
        access_token: &str,
        keys: &Keys,
    ) -> Result<TokenClaims, TokenError> {
        let settings = self.settings();
        let is_needed = settings.provider.has_user_info() && !settings.has_all(&claims);
        if !is_needed {
            return Ok(claims);
        }
        let Some(endpoint) = keys.userinfo_endpoint.as_ref() else {
            return Ok(claims);
        };
        let request = question::client_for(endpoint)?.get(endpoint.clone());
        let answer = question::answer(endpoint, request.bearer_auth(access_token)).await?;
        match (answer.status, answer.body) {
            (StatusCode::OK, Value::Object(more)) if subject.is_none() || more.get("sub") == subject => {
                settings.complete(&mut claims, &more);
            }
            // Many servers give no user info for a token whose audience is an API.
            (StatusCode::BAD_REQUEST | StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN, _) => {}
            (status, _) => {
                return Err(TokenError::Unanswered(format!(
                    "{endpoint} did not return the user info of this account as JSON (HTTP {status}). If no access \
                     rule needs groups, set oauth.group_claim = \"\""
                )));
            }
        }
        Ok(claims)
    }
}

/// When an account with an opaque token must authenticate again.
pub(super) fn end_of_account(claims: &TokenClaims) -> Timestamp {
    let latest = clock::now().plus(STREAM_AGE_MAX);
    end_of(claims).map_or(latest, |end| end.min(latest))
}

/// The server's statement about a token (RFC 7662, section 2).
async fn introspection(keys: &Keys, client: &OwnClient, token: &str) -> Result<TokenClaims, TokenError> {
    let endpoint = keys.introspection_endpoint.as_ref().ok_or_else(|| {
        TokenError::Mismatch(
            "the token is opaque, and the authorization server has no introspection endpoint. Configure \
             the server to issue JWTs"
                .to_owned(),
        )
    })?;
    let request = question::form(
        endpoint,
        client,
        &[("token", token), ("token_type_hint", "access_token")],
    )?;
    let answer = question::answer(endpoint, request).await?;
    let Value::Object(claims) = answer.body else {
        return Err(refused(answer.status));
    };
    if !answer.status.is_success() {
        return Err(refused(answer.status));
    }
    if claims.get("active") != Some(&Value::Bool(true)) {
        return Err(TokenError::Invalid(
            "the authorization server reports that the token has expired, was revoked, or was issued by \
             another server"
                .to_owned(),
        ));
    }
    Ok(claims)
}

fn refused(status: StatusCode) -> TokenError {
    TokenError::Unanswered(format!(
        "the authorization server rejected the introspection request (HTTP {status}). Check oauth.client_id \
         and oauth.client_secret_file, and allow the client to introspect tokens"
    ))
}

/// Google's statement about an access token. Its audience is the client.
async fn google_token_info(endpoint: &Url, token: &str) -> Result<TokenClaims, TokenError> {
    let request = question::client_for(endpoint)?.post(endpoint.clone());
    let request = request.bearer_auth(token).body(String::new());
    let answer = question::answer(endpoint, request).await?;
    match (answer.status, answer.body) {
        (StatusCode::OK, Value::Object(mut claims)) => {
            if let Some(client) = claims.remove("aud") {
                claims.insert("client_id".to_owned(), client);
            }
            Ok(claims)
        }
        _ => Err(TokenError::Invalid(
            "Google reports that the token has expired or was revoked".to_owned(),
        )),
    }
}
