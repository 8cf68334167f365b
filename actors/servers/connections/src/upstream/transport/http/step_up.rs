//! Handles tokens with insufficient scopes (403, RFC 6750, section 3.1): requests a token with more scopes if that
//! needs no user, and repeats the call.

use std::time::Duration;

use reqwest::StatusCode;
use reqwest::header::{HeaderMap, WWW_AUTHENTICATE};
use rmcp::transport::auth::WWWAuthenticateParams;
use troupe_protocol::jsonrpc::RawReply;
use troupe_runtime::Deadline;
use url::Url;

use super::EncodedRequest;
use super::exchange::{HttpLinkState, LegacySession};
use super::response::Response;
use crate::upstream::failure::TransportFailure;

/// Time for which a call waits for a token with more scopes.
const WIDEN_TIMEOUT: Duration = Duration::from_secs(45);
/// Maximum length of a challenge.
const CHALLENGE_BYTES_MAX: usize = 4 * 1024;

impl HttpLinkState {
    /// Whether the response may report insufficient scopes.
    pub(super) fn may_lack_scopes(&self, response: &Response) -> bool {
        response.status() == StatusCode::FORBIDDEN && self.target.bearer().is_some()
    }

    /// Handles a response that may report insufficient scopes.
    pub(super) async fn call_with_more_scopes(
        &self,
        outgoing: &EncodedRequest<'_>,
        response: Response,
        session: Option<&LegacySession>,
    ) -> Result<RawReply, TransportFailure> {
        let Some((bearer, scopes)) = self
            .target
            .bearer()
            .zip(scopes_in(&response.headers(), &self.target.url))
        else {
            return self.read_answer(outgoing, response).await;
        };
        if bearer.extended(&scopes, Deadline::within(WIDEN_TIMEOUT)).await {
            let again = self.post(outgoing, session).await?;
            if again.status() != StatusCode::FORBIDDEN {
                return self.read_answer(outgoing, again).await;
            }
        }
        Err(TransportFailure::NeedsScopes(scopes.join(" ")))
    }
}

/// The scopes that the server requires in addition.
fn scopes_in(headers: &HeaderMap, server: &Url) -> Option<Vec<String>> {
    let challenges = headers.get_all(WWW_AUTHENTICATE).iter();
    let challenges = challenges.filter_map(|challenge| challenge.to_str().ok());
    let mut read = challenges
        .filter(|challenge| challenge.len() <= CHALLENGE_BYTES_MAX)
        .map(|challenge| WWWAuthenticateParams::parse(challenge, server));
    let lacking = read.find(WWWAuthenticateParams::is_insufficient_scope)?;
    let scopes = lacking.scope.unwrap_or_default();
    let scopes: Vec<String> = scopes.split_whitespace().map(str::to_owned).collect();
    (!scopes.is_empty()).then_some(scopes)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_an_insufficient_token_requires_scopes() {
        let url = Url::parse("https://server.example/mcp").unwrap();
        let said = |challenge: &str| {
            let mut headers = HeaderMap::new();
            headers.append(WWW_AUTHENTICATE, "Basic realm=\"x\"".parse().unwrap());
            headers.append(WWW_AUTHENTICATE, challenge.parse().unwrap());
            scopes_in(&headers, &url)
        };
        let scopes = said(r#"Bearer scope="mcp:read mcp:write", error="insufficient_scope""#);
        assert_eq!(scopes.unwrap(), ["mcp:read", "mcp:write"]);
        assert_eq!(said(r#"Bearer scope="mcp:write", error="invalid_token""#), None);
        assert_eq!(said(r#"Bearer error="insufficient_scope""#), None);
    }
}
