//! The token endpoint (RFC 6749, section 3.2) and revocation (RFC 7009).

use axum::{
    Json,
    extract::{Request, State},
};
use base64::{Engine, engine::general_purpose::STANDARD};
use http::{HeaderMap, header};
use percent_encoding::percent_decode_str;
use secrecy::ExposeSecret;
use serde_json::{Value, json};
use troupe_identity::access::AuthenticatedClient;
use troupe_identity::client::{ClientProof, client_id_of_assertion};
use troupe_protocol::access::{Grant, Principal};

use super::error::{OAuthErrorKind, OauthError};
use super::parameters::Parameters;
use super::{REVOCATION_PATH, TOKEN_PATH};
use crate::state::ApiState;

const ASSERTION_TYPE: &str = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer";

/// Exchanges a code or a refresh token for tokens.
pub async fn issue(State(state): State<ApiState>, request: Request) -> Result<Json<Value>, OauthError> {
    let form = TokenForm::read(&state, request).await?;
    let parameters = &form.parameters;
    let client_id = form.client_id.as_str();
    let (presented, verifier) = match parameters.require("grant_type")? {
        "authorization_code" => (
            parameters.require("code")?,
            Some(parameters.require("code_verifier")?),
        ),
        "refresh_token" => (parameters.require("refresh_token")?, None),
        _ => {
            let reason = "`grant_type` must be `authorization_code` or `refresh_token`";
            return Err(OAuthErrorKind::UnsupportedGrantType.because(reason));
        }
    };
    let Some((grant, principal, client)) = form.grant_of(&state, presented).await? else {
        return Err(unknown_grant(&state, client_id).await);
    };
    check_usable(&state, &grant, principal)?;
    let address = parameters.address(&form.issuer)?;
    if address.is_some_and(|address| address != grant.address) {
        let reason = format!("`resource` must be {}{}, as approved", form.issuer, grant.address);
        return Err(OAuthErrorKind::InvalidTarget.because(reason));
    }
    let redirect_uri = parameters.get("redirect_uri");
    let tokens = match verifier {
        Some(verifier) => {
            state
                .access
                .grants()
                .redeem_code(presented, client, redirect_uri, verifier)
                .await?
        }
        None => state.access.grants().renew(presented, client).await?,
    };
    Ok(Json(json!({
        "access_token": tokens.access.expose_secret(),
        "token_type": "Bearer",
        "expires_in": tokens.expires_in.as_secs(),
        "refresh_token": tokens.refresh.expose_secret(),
    })))
}

/// Ends the grant of a token. An unknown token is no error.
pub async fn revoke(State(state): State<ApiState>, request: Request) -> Result<(), OauthError> {
    let form = TokenForm::read(&state, request).await?;
    let token = form.parameters.require("token")?;
    if form.grant_of(&state, token).await?.is_some() {
        state.access.grants().end_grant(token, &form.client_id).await?;
    }
    Ok(())
}

/// Refuses a grant whose tokens would not work.
fn check_usable(state: &ApiState, grant: &Grant, principal: Option<Principal>) -> Result<(), OauthError> {
    let principal =
        principal.ok_or_else(|| OAuthErrorKind::InvalidGrant.because("the user is deactivated"))?;
    if let Some(reason) = state.site_refusal(&grant.site) {
        return Err(OAuthErrorKind::InvalidGrant.because(reason));
    }
    let vouched = state.check_vouched(&principal);
    vouched.map_err(|refusal| OAuthErrorKind::InvalidGrant.because(&refusal.problem().detail))
}

/// The error for an unknown code or token. A client whose registration has expired registers again only after `invalid_client`.
async fn unknown_grant(state: &ApiState, client_id: &str) -> OauthError {
    let has_document = client_id.contains("://");
    if !has_document && let Err(error) = state.oauth_clients.find(client_id).await {
        return error.into();
    }
    OAuthErrorKind::InvalidGrant
        .because("the code or token is unknown, expired or revoked; ask the user to sign in again")
}

/// A request of a client that is not authenticated yet.
struct TokenForm {
    parameters: Parameters,
    issuer: String,
    client_id: String,
    /// From `Authorization: Basic`.
    secret: Option<String>,
}

impl TokenForm {
    async fn read(state: &ApiState, request: Request) -> Result<Self, OauthError> {
        let issuer = state.address.issuer_for(request.headers());
        let (basic_id, secret) = basic_credentials(request.headers()).unzip();
        let parameters = Parameters::parse(&super::body_of(state, request).await?)?;
        let asserted_id = parameters
            .get("client_assertion")
            .and_then(client_id_of_assertion);
        let client_id = match basic_id.or(asserted_id) {
            Some(id) => id,
            None => parameters.require("client_id")?.to_owned(),
        };
        if parameters.get("client_id").is_some_and(|id| id != client_id) {
            return Err(
                OAuthErrorKind::InvalidClient.because("`client_id` must name the client of the credentials")
            );
        }
        Ok(Self {
            parameters,
            issuer,
            client_id,
            secret,
        })
    }

    /// The grant of a code or token, for its own client. The client is authenticated last, so that strangers cause no fetch.
    async fn grant_of(
        &self,
        state: &ApiState,
        presented: &str,
    ) -> Result<Option<(Grant, Option<Principal>, AuthenticatedClient)>, OauthError> {
        let Some((grant, principal)) = state.access.grants().grant_of(presented).await? else {
            return Ok(None);
        };
        if grant.client_id != self.client_id {
            return Err(
                OAuthErrorKind::InvalidGrant.because("the code or token was issued to another client")
            );
        }
        let endpoints = ["", TOKEN_PATH, REVOCATION_PATH].map(|path| format!("{}{path}", self.issuer));
        let audiences = endpoints.each_ref().map(String::as_str);
        let proof = self.proof()?;
        let client = state
            .oauth_clients
            .authenticate(&self.client_id, presented, proof, &audiences)
            .await?;
        Ok(Some((grant, principal, client)))
    }

    fn proof(&self) -> Result<ClientProof, OauthError> {
        if let Some(assertion) = self.parameters.get("client_assertion") {
            if self.parameters.get("client_assertion_type") != Some(ASSERTION_TYPE) {
                let reason = format!("`client_assertion_type` must be {ASSERTION_TYPE}");
                return Err(OAuthErrorKind::InvalidRequest.because(reason));
            }
            return Ok(ClientProof::Assertion(assertion.to_owned()));
        }
        let secret = self.secret.as_deref().or(self.parameters.get("client_secret"));
        Ok(secret.map_or(ClientProof::None, |secret| {
            ClientProof::Secret(secret.to_owned().into())
        }))
    }
}

/// The client's ID and secret. Not all clients encode the colons in an ID, and no secret has one.
fn basic_credentials(headers: &HeaderMap) -> Option<(String, String)> {
    let (scheme, encoded) = headers
        .get(header::AUTHORIZATION)?
        .to_str()
        .ok()?
        .split_once(' ')?;
    if !scheme.eq_ignore_ascii_case("basic") {
        return None;
    }
    let credentials = String::from_utf8(STANDARD.decode(encoded.trim()).ok()?).ok()?;
    let (id, secret) = credentials.rsplit_once(':')?;
    let decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    Some((decoded(id), decoded(secret)))
}
