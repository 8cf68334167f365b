//! A client's request for a code (RFC 6749, section 4.1.1), and the redirect that answers it.

use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use http::HeaderMap;
use troupe_edge::{ApiError, ApiResult};
use troupe_identity::access::CodeTerms;
use troupe_identity::client::{RequestingClient, site_of};
use troupe_protocol::{
    access::{Consent, Grant},
    address::is_on_this_machine,
    error::Code,
};

pub use super::error::{OAuthErrorKind, OauthError};
use super::parameters::{DEFAULT_ADDRESS, Parameters};
use crate::state::ApiState;

const SHA_256_BYTES: usize = 32;

/// A request with a known client and one of its redirect URIs. Only such a request is answered with a redirect.
pub struct AuthorizationRequest {
    parameters: Parameters,
    issuer: String,
    client_id: String,
    client: RequestingClient,
}

impl AuthorizationRequest {
    pub async fn read(state: &ApiState, headers: &HeaderMap, query: &str) -> ApiResult<Self> {
        super::check_on(state)?;
        let invalid = |error: OauthError| ApiError::new(Code::InvalidField, error.description);
        let parameters = Parameters::parse(query.as_bytes()).map_err(invalid)?;
        let client_id = parameters.require("client_id").map_err(invalid)?.to_owned();
        let client = state
            .oauth_clients
            .requesting(&client_id, parameters.get("redirect_uri"))
            .await?;
        Ok(Self {
            issuer: state.address.issuer_for(headers),
            parameters,
            client,
            client_id,
        })
    }

    /// What the client asks for, or why no person can approve it.
    pub fn terms(&self, state: &ApiState) -> Result<(Grant, CodeTerms), OauthError> {
        let parameters = &self.parameters;
        if let Some(reason) = state.site_refusal(&self.client.site) {
            return Err(OAuthErrorKind::AccessDenied.because(reason));
        }
        if parameters.require("response_type")? != "code" {
            return Err(OAuthErrorKind::UnsupportedResponseType.because("`response_type` must be `code`"));
        }
        let challenge = parameters.get("code_challenge").unwrap_or_default();
        let hash = URL_SAFE_NO_PAD.decode(challenge).unwrap_or_default();
        if parameters.get("code_challenge_method") != Some("S256") || hash.len() != SHA_256_BYTES {
            return Err(OAuthErrorKind::InvalidRequest.because(
                "the client must use PKCE: `code_challenge_method` S256, and a `code_challenge` of 43 characters",
            ));
        }
        let grant = Grant {
            client_id: self.client_id.clone(),
            client_name: self.client.name.clone(),
            site: self.client.site.clone(),
            address: self.address()?,
        };
        let code = CodeTerms {
            redirect_uri: self.client.redirect_uri.to_string(),
            challenge: challenge.to_owned(),
            document: self.client.document.clone(),
        };
        Ok((grant, code))
    }

    fn address(&self) -> Result<String, OauthError> {
        let address = self.parameters.address(&self.issuer)?;
        Ok(address.unwrap_or_else(|| DEFAULT_ADDRESS.to_owned()))
    }

    /// What the consent page shows: the servers that the client would reach, or a refusal.
    pub fn consent(&self, servers: Result<Vec<String>, OauthError>) -> Consent {
        let address = self.address().unwrap_or_default();
        let is_of_app = !matches!(self.client.redirect_uri.scheme(), "http" | "https");
        Consent {
            client_name: self.client.name.clone(),
            site: self.client.site.clone(),
            redirect_site: site_of("", &self.client.redirect_uri),
            is_local: is_of_app || is_on_this_machine(&self.client.redirect_uri),
            address: format!("{}{address}", self.issuer),
            return_url: servers.as_ref().err().map(|error| self.redirect(Err(error))),
            refusal: servers.as_ref().err().map(|error| error.description.clone()),
            servers: servers.unwrap_or_default(),
        }
    }

    /// The URL that brings the client its code or an error.
    pub fn redirect(&self, outcome: Result<&str, &OauthError>) -> String {
        let mut url = self.client.redirect_uri.clone();
        let mut query = url.query_pairs_mut();
        match outcome.map_err(OauthError::fields) {
            Ok(code) => query.append_pair("code", code),
            Err((error, description)) => query
                .append_pair("error", error)
                .append_pair("error_description", &description),
        };
        if let Some(state) = self.parameters.get("state") {
            query.append_pair("state", state);
        }
        query.append_pair("iss", &self.issuer);
        drop(query);
        url.into()
    }
}
