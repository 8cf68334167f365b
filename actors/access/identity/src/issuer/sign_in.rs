//! People sign in with a browser: they go to the authorization server and come back with a code, for which it gives an ID token that
//! says who they are (RFC 6749, section 4.1; RFC 7636; RFC 9207; OpenID Connect Core 1.0, section 3.1).

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::StatusCode;
use jsonwebtoken::dangerous::insecure_decode_claims;
use oauth2::basic::{
    BasicErrorResponse, BasicRevocationErrorResponse, BasicTokenIntrospectionResponse, BasicTokenType,
};
use oauth2::{
    AccessToken, AuthType, AuthUrl, AuthorizationCode, Client, ClientId, ClientSecret, CsrfToken,
    ExtraTokenFields, HttpRequest, HttpResponse, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl,
    RequestTokenError, Scope, StandardRevocableToken, StandardTokenResponse, TokenResponse, TokenUrl,
};
use secrecy::{ExposeSecret, SecretString};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;
use troupe_outbound::http_client::{self, NotFetched};
use troupe_outbound::token_response::in_standard_form;
use troupe_protocol::access::Principal;
use troupe_protocol::error::innermost;
use url::Url;

use super::claims::{TokenClaims, end_of};
use super::keys::Keys;
use super::opaque::end_of_account;
use super::{Issuer, ProviderKind, TokenError, github, is_jwt};
use crate::access::token::TokenHash;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
const ANSWER_BYTES_MAX: usize = 256 * 1024;
/// The longest reason of an authorization server that an error message shows.
const REASON_CHARS_MAX: usize = 300;

/// Troupe as a client of the authorization server.
#[derive(Debug, Clone)]
pub struct OwnClient {
    pub id: String,
    /// The client secret, if there is one.
    pub secret: Option<SecretString>,
    /// Where browsers return after the sign-in.
    pub redirect_uri: Url,
    /// The requested scopes.
    pub scopes: Vec<String>,
}

/// The beginning of a sign-in.
pub struct SignIn {
    /// Where the browser goes.
    pub url: Url,
    /// What the browser keeps, and must present when it returns.
    pub kept: SecretString,
}

/// The response with which a browser returns.
#[derive(Debug, Default)]
pub struct ComingBack {
    /// Identifies the sign-in.
    pub state: String,
    /// The authorization code, which is exchanged for tokens.
    pub code: String,
    pub issuer: Option<String>,
    /// Why there is no code.
    pub error: Option<String>,
}

/// What OpenID Connect adds to an answer with tokens. The type keeps the token out of logs.
#[derive(Debug, Serialize, Deserialize)]
struct IdTokenField {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    id_token: Option<AccessToken>,
}

impl ExtraTokenFields for IdTokenField {}

type SignInTokens = StandardTokenResponse<IdTokenField, BasicTokenType>;
type OpenIdClient = Client<
    BasicErrorResponse,
    SignInTokens,
    BasicTokenIntrospectionResponse,
    StandardRevocableToken,
    BasicRevocationErrorResponse,
>;
type ExchangeError = RequestTokenError<NotFetched, BasicErrorResponse>;

impl Issuer {
    /// Begins a sign-in at this authorization server, which is the one at `index` in the settings.
    pub(super) async fn begin_sign_in(
        &self,
        index: usize,
        chooses_account: bool,
    ) -> Result<SignIn, TokenError> {
        let own = self.client()?;
        let provider = &self.settings().provider;
        let keys = self.0.keys.current().await?;
        let client = OpenIdClient::new(ClientId::new(own.id.clone()))
            .set_auth_uri(AuthUrl::from_url(endpoint(&keys.authorization_endpoint)?))
            .set_redirect_uri(RedirectUrl::from_url(own.redirect_uri.clone()));
        let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
        let scopes = self.scopes(own, &keys);
        let is_openid = scopes.iter().any(|scope| scope == "openid");
        let mut request = client
            .authorize_url(CsrfToken::new_random)
            .add_scopes(scopes.into_iter().map(Scope::new))
            .set_pkce_challenge(challenge);
        if is_openid {
            request = request.add_extra_param("nonce", nonce_of(verifier.secret()));
        }
        match &self.settings().audience {
            _ if !provider.knows_resources() => {}
            // Some servers issue a JWT only if the request names the audience.
            Some(audience) => request = request.add_extra_param("audience", audience.clone()),
            None => request = request.add_extra_param("resource", self.resource()),
        }
        if chooses_account {
            request = request.add_extra_param("prompt", provider.prompt_for_another_account());
        }
        let (url, state) = request.url();
        let mut kept = format!("{}.{}", state.secret(), verifier.secret());
        if index > 0 {
            kept.push_str(&format!(".{index}"));
        }
        Ok(SignIn {
            url,
            kept: kept.into(),
        })
    }

    /// The account that signed in with the browser that kept this state and verifier.
    pub(super) async fn complete_sign_in(
        &self,
        state: &str,
        verifier: &str,
        back: ComingBack,
    ) -> Result<Principal, TokenError> {
        let failed = |reason: &str| TokenError::SignIn(reason.to_owned());
        if state.is_empty() || !bool::from(state.as_bytes().ct_eq(back.state.as_bytes())) {
            return Err(failed(
                "the sign-in was started in another browser, or more than ten minutes ago",
            ));
        }
        let keys = self.0.keys.current().await?;
        // All authorization servers share one redirect URI: only `iss` tells their responses apart (RFC 9207, section 2.4).
        match &back.issuer {
            Some(issuer) if !self.settings().is_named(issuer) && *issuer != keys.issuer => {
                return Err(failed("the response came from another authorization server"));
            }
            None if keys.names_itself => {
                return Err(failed(
                    "the response has no parameter `iss`, although the authorization server announces this parameter",
                ));
            }
            _ => {}
        }
        if let Some(error) = back.error {
            if error.starts_with("invalid_target") && self.settings().audience.is_none() {
                return Err(TokenError::SignInMismatch(format!(
                    "the authorization server returned the error {error:?}; register the resource {0} there, or set \
                     oauth.audience = \"{0}\" so that Troupe omits the parameter `resource`",
                    self.resource()
                )));
            }
            return Err(failed(&format!(
                "the authorization server returned the error {error:?}"
            )));
        }
        let Ok(_exchange) = self.0.exchanges.try_acquire() else {
            return Err(failed("too many sign-ins are in progress"));
        };
        let own = self.client()?;
        let tokens = self.exchange(own, &keys, back.code, verifier).await?;
        let access_token = tokens.access_token().secret();
        let claims = match (&self.settings().provider, &tokens.extra_fields().id_token) {
            (ProviderKind::GitHub { api }, _) => github::account(api, access_token).await?,
            (_, Some(id_token)) => {
                let nonce = nonce_of(verifier);
                let id_token = self.claims_of_id_token(id_token.secret(), &own.id, &nonce);
                let id_token = id_token.await?;
                let subject = id_token.get("sub").cloned();
                let claims = self.with_access_token(id_token, access_token).await?;
                self.with_user_info(claims, subject.as_ref(), access_token, &keys)
                    .await?
            }
            (_, None) => return self.account_of_access_token(access_token).await,
        };
        let until = end_of(&claims).unwrap_or_else(|| end_of_account(&claims));
        self.settings().principal(&claims, &keys.issuer, until)
    }

    /// Who an access token is for, at a server without OpenID Connect.
    async fn account_of_access_token(&self, token: &str) -> Result<Principal, TokenError> {
        if !is_jwt(token) {
            let reason = "the authorization server returned no ID token; add openid to oauth.scopes";
            return Err(TokenError::SignInMismatch(reason.to_owned()));
        }
        let vouched = self.check(token, TokenHash::of(token)).await?;
        let path = if self.settings().one_resource { "/mcp" } else { "" };
        vouched.principal_at(path)
    }

    /// The claims of an ID token, and before them those of the access token if that is for Troupe: then the person is the same account as
    /// in MCP clients, although some servers give each kind of token another `sub`, or put roles into one of them only.
    async fn with_access_token(
        &self,
        id_token: TokenClaims,
        access_token: &str,
    ) -> Result<TokenClaims, TokenError> {
        let settings = self.settings();
        let is_for_cluster = insecure_decode_claims(access_token)
            .is_ok_and(|claims: TokenClaims| settings.is_for_cluster(&claims));
        if !is_for_cluster {
            return Ok(id_token);
        }
        match self.verified(access_token).await {
            Ok(verified) if self.check_kind(&verified.header, &verified.claims).is_ok() => {
                let mut claims = verified.claims;
                settings.complete(&mut claims, &id_token);
                Ok(claims)
            }
            // Fails if the groups or roles are only in a token that cannot be verified.
            _ => self.with_claims_of(id_token, access_token).await,
        }
    }

    /// What the sign-in requests: the scopes in the settings, and those without which the person would stay unknown.
    fn scopes(&self, own: &OwnClient, keys: &Keys) -> Vec<String> {
        let provider = &self.settings().provider;
        let set = own.scopes.iter().filter(|scope| provider.needs_at_sign_in(scope));
        let mut scopes: Vec<String> = set.cloned().collect();
        if keys.is_openid {
            let offered = |scope: &&str| keys.scopes.iter().any(|offered| offered == scope);
            let of_claims = self.settings().scopes_of_claims().filter(offered);
            for scope in std::iter::once("openid").chain(of_claims) {
                if !scopes.iter().any(|known| known == scope) {
                    scopes.push(scope.to_owned());
                }
            }
        }
        scopes
    }

    async fn exchange(
        &self,
        own: &OwnClient,
        keys: &Keys,
        code: String,
        verifier: &str,
    ) -> Result<SignInTokens, TokenError> {
        let endpoint = endpoint(&keys.token_endpoint)?;
        let (first, second) = if keys.takes_basic {
            (AuthType::BasicAuth, AuthType::RequestBody)
        } else {
            (AuthType::RequestBody, AuthType::BasicAuth)
        };
        let code = AuthorizationCode::new(code);
        let mut tokens = self.request_tokens(own, &endpoint, &code, verifier, first).await;
        // Providers let administrators choose the way for each client, and do not say which it is.
        let is_refused = |error: &ExchangeError| is_about_client(error_code(error));
        if own.secret.is_some() && tokens.as_ref().is_err_and(is_refused) {
            tokens = self.request_tokens(own, &endpoint, &code, verifier, second).await;
        }
        tokens.map_err(|error| not_exchanged(&error, own))
    }

    async fn request_tokens(
        &self,
        own: &OwnClient,
        endpoint: &Url,
        code: &AuthorizationCode,
        verifier: &str,
        auth_type: AuthType,
    ) -> Result<SignInTokens, ExchangeError> {
        let mut client = OpenIdClient::new(ClientId::new(own.id.clone()))
            .set_token_uri(TokenUrl::from_url(endpoint.clone()))
            .set_redirect_uri(RedirectUrl::from_url(own.redirect_uri.clone()))
            .set_auth_type(auth_type);
        if let Some(secret) = &own.secret {
            client = client.set_client_secret(ClientSecret::new(secret.expose_secret().to_owned()));
        }
        let mut request = client
            .exchange_code(code.clone())
            .set_pkce_verifier(PkceCodeVerifier::new(verifier.to_owned()));
        if self.settings().audience.is_none() && self.settings().provider.knows_resources() {
            request = request.add_extra_param("resource", self.resource());
        }
        request.request_async(&send).await
    }

    fn client(&self) -> Result<&OwnClient, TokenError> {
        let client = self.settings().client.as_ref();
        client.ok_or_else(no_client)
    }

    /// The resource for which the access token is requested (RFC 8707). Not sent to servers with another audience, as some refuse it.
    fn resource(&self) -> String {
        let url = self.settings().url.as_str().trim_end_matches('/');
        let path = if self.settings().one_resource { "/mcp" } else { "" };
        format!("{url}{path}")
    }
}

/// The error for a sign-in at an authorization server that does not know Troupe as a client.
pub(super) fn no_client() -> TokenError {
    TokenError::SignInMismatch(
        "oauth.client_id is not set for this authorization server; register Troupe there, and set \
         oauth.client_id to the client ID"
            .to_owned(),
    )
}

/// What ties an ID token to the sign-in: only the browser that began it has the verifier.
fn nonce_of(verifier: &str) -> String {
    URL_SAFE_NO_PAD.encode(Sha256::digest(format!("nonce {verifier}")))
}

fn endpoint(url: &Option<Url>) -> Result<Url, TokenError> {
    let none = || {
        TokenError::SignInMismatch(
            "the metadata of the authorization server must contain an authorization endpoint and a token \
             endpoint; check oauth.issuer"
                .to_owned(),
        )
    };
    url.clone().ok_or_else(none)
}

/// The code of an error that the server answered, such as `invalid_grant`.
fn error_code(error: &ExchangeError) -> &str {
    match error {
        RequestTokenError::ServerResponse(response) => response.error().as_ref(),
        _ => "",
    }
}

/// Whether an error says that the client did not prove itself. Auth0 has a code of its own for that.
fn is_about_client(code: &str) -> bool {
    matches!(
        code,
        "invalid_client" | "unauthorized_client" | "access_denied" | "incorrect_client_credentials"
    )
}

fn not_exchanged(error: &ExchangeError, own: &OwnClient) -> TokenError {
    let reason = match error {
        RequestTokenError::ServerResponse(response) => response.to_string(),
        RequestTokenError::Request(error) => error.to_string(),
        other => format!("{other}: {}", innermost(other)),
    };
    let reason: String = reason.chars().take(REASON_CHARS_MAX).collect();
    let reason = format!("the authorization server returned no token ({reason})");
    match error_code(error) {
        code if is_about_client(code) => TokenError::SignInMismatch(format!(
            "{reason}; check oauth.client_id and the secret in oauth.client_secret_file"
        )),
        "redirect_uri_mismatch" => TokenError::SignInMismatch(format!(
            "{reason}; register the redirect URI {} at the authorization server",
            own.redirect_uri
        )),
        _ => TokenError::SignIn(reason),
    }
}

async fn send(request: HttpRequest) -> Result<HttpResponse, NotFetched> {
    let lost = |error: reqwest::Error| NotFetched::Unreachable(http_client::describe(&error));
    let mut request = reqwest::Request::try_from(request).map_err(lost)?;
    *request.timeout_mut() = Some(RESPONSE_TIMEOUT);
    let client = http_client::for_address(request.url()).map_err(NotFetched::Unreachable)?;
    let response = client.execute(request).await.map_err(lost)?;
    let mut answer = HttpResponse::new(Vec::new());
    *answer.status_mut() = response.status();
    *answer.headers_mut() = response.headers().clone();
    *answer.body_mut() = in_standard_form(http_client::body_of(response, ANSWER_BYTES_MAX).await?);
    // GitHub reports errors with the status of a success.
    let body: Option<Value> = serde_json::from_slice(answer.body()).ok();
    if body.is_some_and(|body| body.get("error").is_some()) && answer.status().is_success() {
        *answer.status_mut() = StatusCode::BAD_REQUEST;
    }
    Ok(answer)
}
