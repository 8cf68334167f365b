//! Accounts of authorization servers: people and programs that come with tokens in place of keys (OAuth 2.1, in which a node is a
//! resource server), and people who sign in with a browser (OpenID Connect, in which it is a client).
//!
//! # Layout
//! - this file: one authorization server, its settings, and JWTs as access tokens
//! - [`issuers`]: all authorization servers of the settings, and which of them a token is from
//! - [`provider`]: what differs between providers
//! - [`claims`]: what claims allow; pure
//! - [`keys`]: endpoints and signing keys of the server; the actor
//! - [`opaque`]: access tokens that only the server can check; [`github`]: those of GitHub
//! - [`sign_in`]: sign-in with a browser; [`id_token`]: the proof of identity that the browser brings
//! - [`question`]: HTTP requests to the server
//!
//! Sources: RFC 9068 (tokens), RFC 8725 (how to check them), RFC 8414 (metadata), RFC 8707 (for which resource tokens are), RFC 7662
//! (introspection), OpenID Connect Core 1.0.

mod claims;
mod github;
mod id_token;
mod issuers;
mod keys;
mod opaque;
mod provider;
mod question;
mod sign_in;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use jsonwebtoken::dangerous::insecure_decode_claims;
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey, Header, Validation, decode, decode_header};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::{Semaphore, watch};
use troupe_protocol::access::Account;
use troupe_protocol::error::{Code, Coded};
use troupe_runtime::clock;
use url::Url;

pub use self::issuers::{Issuers, SignInOption};
pub use self::provider::ProviderKind;
pub use self::sign_in::{ComingBack, OwnClient, SignIn};

use self::claims::{TokenClaims, VerifiedAccount};
use self::keys::{FetchedKeys, IssuerKeys, Keys, KeysHandle};
use crate::access::token::TokenHash;
use troupe_runtime::{ActorPath, ChildSpec, Mailbox, System};

const MAILBOX_MESSAGES_MAX: u32 = 64;
/// Sign-ins that are completed at the same time.
const EXCHANGES_MAX: usize = 8;
/// Tokens about which one authorization server is asked at the same time.
const QUESTIONS_MAX: usize = 32;

/// By how much the clocks of nodes and authorization server may differ.
const CLOCKS_DIFFER_MAX: Duration = Duration::from_secs(30);
/// The longest token that is read.
const TOKEN_BYTES_MAX: usize = 16 * 1024;
/// Tokens that are remembered as checked: a signature takes a hundred times as long as to look here.
const CHECKED_MAX: usize = 10_000;
/// The most characters of a token's claim in an error message.
const SHOWN_CHARS_MAX: usize = 200;

/// Which access tokens Troupe has the authorization server check (RFC 7662).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Introspection {
    /// None: access tokens must be JWTs.
    #[default]
    Off,
    /// Opaque tokens.
    Opaque,
    /// All tokens, so that a revoked JWT ends, too.
    All,
}

/// An authorization server, and what its accounts may do.
#[derive(Debug, Clone)]
pub struct IssuerSettings {
    /// Its address. The server may write it with or without a slash at the end.
    pub issuer: String,
    pub provider: ProviderKind,
    /// Where clients reach the cluster: tokens must be for this URL, or for a path below it.
    pub url: Url,
    /// Whether all MCP endpoints are one resource.
    pub one_resource: bool,
    /// Another audience that only tokens for the cluster have.
    pub audience: Option<String>,
    /// The claim with the stable ID of an account.
    pub subject_claim: String,
    /// The claim with the displayed name of an account.
    pub name_claim: String,
    /// The claim with roles, groups or scopes that grant a role.
    pub role_claim: String,
    /// The claim with groups for access rules; empty: none.
    pub group_claim: String,
    /// Text before each of these groups, which tells groups of several authorization servers apart.
    pub group_prefix: String,
    /// Further claims that access rules may look at.
    pub rule_claims: Vec<String>,
    /// Values of the role claim that grant the role user; none: every account has it.
    pub users: Vec<String>,
    pub operators: Vec<String>,
    pub admins: Vec<String>,
    pub introspection: Introspection,
    /// How long an answer of the authorization server about a token is used.
    pub introspection_age: Duration,
    /// Client IDs of MCP clients that were registered by hand.
    pub mcp_client_ids: Vec<String>,
    /// Troupe as a client of the authorization server; nothing: people cannot sign in with a browser.
    pub client: Option<OwnClient>,
}

/// Why a token or a sign-in is refused. No message contains a token.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// The token is damaged, expired, revoked or forged: another one may be accepted.
    #[error("access token rejected: {0}; request a new token")]
    Invalid(String),
    /// Settings, client and authorization server do not fit together: another token would be refused, too.
    #[error("access token rejected: {0}")]
    Mismatch(String),
    /// The account has none of the values that grant a role.
    #[error("the account `{name}` has no role, because the claim `{claim}` {found}")]
    NoRole {
        name: String,
        /// The claim that grants roles.
        claim: String,
        /// What it contains, after a verb, and how to get a role.
        found: String,
        /// The account, whose keys and sessions lose their role, too.
        account: Box<Account>,
    },
    /// The account is that of a deactivated user.
    #[error("user `{name}` is deactivated; ask an administrator to activate the user")]
    Deactivated { name: String },
    /// The account is that of a removed user.
    #[error(
        "the user of the account `{name}` was removed; ask an administrator to run `troupe user add \
         NAME --account SUBJECT` and `troupe user activate NAME`"
    )]
    Removed { name: String },
    /// The browser did not come back as it should: another attempt may succeed.
    #[error("sign-in failed: {0}; sign in again")]
    SignIn(String),
    /// Settings and authorization server do not fit together: another attempt would fail, too.
    #[error("sign-in failed: {0}")]
    SignInMismatch(String),
    /// The server's keys are not there.
    #[error("cannot fetch the authorization server's signing keys: {0}")]
    NoKeys(String),
    /// The server was asked about a token and did not answer.
    #[error("cannot check the account at the authorization server: {0}")]
    Unanswered(String),
}

impl TokenError {
    /// The same for a person who signs in with a browser, and brought no access token.
    fn at_sign_in(self) -> Self {
        match self {
            Self::Invalid(reason) | Self::Mismatch(reason) => Self::SignInMismatch(reason),
            other => other,
        }
    }
}

impl Coded for TokenError {
    fn code(&self) -> Code {
        match self {
            Self::Invalid(_) | Self::Mismatch(_) => Code::Unauthenticated,
            Self::NoRole { .. } => Code::Forbidden,
            Self::Deactivated { .. } | Self::Removed { .. } => Code::AccessDenied,
            Self::SignIn(_) | Self::SignInMismatch(_) => Code::LoginFailed,
            Self::NoKeys(_) | Self::Unanswered(_) => Code::IssuerUnreachable,
        }
    }
}

/// An authorization server whose accounts are accepted. Cheap to clone.
#[derive(Clone)]
pub struct Issuer(Arc<IssuerState>);

struct IssuerState {
    terms: String,
    settings: IssuerSettings,
    /// Codes that browsers have brought and tokens are asked for with: anyone can make some up.
    exchanges: Semaphore,
    /// The same for tokens about which the server is asked.
    questions: Semaphore,
    keys: KeysHandle,
    checked: Mutex<HashMap<TokenHash, CheckedToken>>,
}

/// A token that was checked.
struct CheckedToken {
    outcome: Result<Arc<VerifiedAccount>, TokenError>,
    basis: CheckValidity,
}

/// How long the outcome of a check is valid.
enum CheckValidity {
    /// While these are the server's keys: others may mean that the token's own was withdrawn.
    Signature(Arc<Keys>),
    /// The server's answer, which is asked for again after this.
    Answer { until: Instant },
}

/// A JWT that the authorization server has signed and that is in force.
struct VerifiedJwt {
    header: Header,
    claims: TokenClaims,
    keys: Arc<Keys>,
}

/// The server with these settings, and how to start the actor that fetches its keys.
pub fn actor(system: &System, path: ActorPath, settings: IssuerSettings) -> (Issuer, ChildSpec) {
    let mailbox = Mailbox::new(system, path, MAILBOX_MESSAGES_MAX);
    let (publisher, known) = watch::channel(FetchedKeys::default());
    let publisher = Arc::new(publisher);
    let name = settings.issuer.clone();
    let provider = settings.provider.clone();
    let keys = KeysHandle {
        mailbox: mailbox.clone(),
        known,
    };
    let issuer = Issuer(Arc::new(IssuerState {
        terms: settings.terms(),
        settings,
        exchanges: Semaphore::new(EXCHANGES_MAX),
        questions: Semaphore::new(QUESTIONS_MAX),
        keys,
        checked: Mutex::default(),
    }));
    let factory = move || IssuerKeys::new(name.clone(), provider.clone(), Arc::clone(&publisher));
    (issuer, ChildSpec::actor(mailbox, factory))
}

impl Issuer {
    fn settings(&self) -> &IssuerSettings {
        &self.0.settings
    }

    /// Whether the account's role was determined with the current settings.
    fn stands_by(&self, account: &Account) -> bool {
        account.terms == self.0.terms
    }

    /// How the server names itself: as its metadata says, or as the settings do until that is known.
    fn name(&self) -> String {
        let known = self.0.keys.known.borrow();
        let keys = known.keys.as_ref();
        keys.map_or_else(|| self.settings().issuer.clone(), |keys| keys.issuer.clone())
    }

    /// The outcome of an earlier check, if still valid.
    fn remembered(&self, hash: &TokenHash) -> Option<Result<Arc<VerifiedAccount>, TokenError>> {
        let checked = self.0.checked.lock();
        let known = checked.get(hash)?;
        let stands = match &known.basis {
            CheckValidity::Signature(keys) => self.0.keys.are_current(keys),
            CheckValidity::Answer { until } => Instant::now() < *until,
        };
        let has_ended = known
            .outcome
            .as_ref()
            .is_ok_and(|vouched| vouched.principal.has_ended(clock::now()));
        (stands && !has_ended).then(|| known.outcome.clone())
    }

    fn remember(
        &self,
        hash: TokenHash,
        outcome: Result<Arc<VerifiedAccount>, TokenError>,
        basis: CheckValidity,
    ) {
        let mut checked = self.0.checked.lock();
        if checked.len() >= CHECKED_MAX {
            checked.clear();
        }
        checked.insert(hash, CheckedToken { outcome, basis });
    }

    /// The account that this access token proves, and the paths for which the token is valid.
    async fn check(&self, token: &str, hash: TokenHash) -> Result<Arc<VerifiedAccount>, TokenError> {
        if !is_jwt(token) || self.settings().introspection == Introspection::All {
            return self.check_by_asking(token, hash).await;
        }
        let verified = self.verified(token).await?;
        self.check_kind(&verified.header, &verified.claims)?;
        let vouched = self.settings().vouched(&verified.claims, &verified.keys.issuer)?;
        let vouched = Arc::new(vouched);
        self.remember(
            hash,
            Ok(Arc::clone(&vouched)),
            CheckValidity::Signature(verified.keys),
        );
        Ok(vouched)
    }

    /// The claims, with the needed ones that only this token has, if the token is a JWT.
    async fn with_claims_of(&self, mut claims: TokenClaims, token: &str) -> Result<TokenClaims, TokenError> {
        let adds = |unverified: TokenClaims| self.settings().lacks(&claims, &unverified);
        if insecure_decode_claims(token).is_ok_and(adds) {
            let verified = self.verified(token).await?;
            self.settings().complete(&mut claims, &verified.claims);
        }
        Ok(claims)
    }

    /// An ID token is for the client that asked for it, and proves nothing to others.
    fn check_kind(&self, header: &Header, claims: &TokenClaims) -> Result<(), TokenError> {
        let is_access_token = claims::are_of_access_token(header.typ.as_deref(), claims)
            && self.settings().provider.gives_access_tokens_like(claims);
        if is_access_token {
            return Ok(());
        }
        let reason = "the token is an ID token; send an access token".to_owned();
        Err(TokenError::Mismatch(reason))
    }

    /// The claims of a JWT, after a check of its issuer, signature and times.
    async fn verified(&self, token: &str) -> Result<VerifiedJwt, TokenError> {
        let header = decode_header(token).map_err(|error| invalid(&error))?;
        if matches!(header.alg, Algorithm::HS256 | Algorithm::HS384 | Algorithm::HS512) {
            let reason = format!(
                "the token is signed with a shared secret ({:?}). At the authorization server, choose \
                 RS256 or ES256 for this client",
                header.alg
            );
            return Err(TokenError::Mismatch(reason));
        }
        // Before the signature, so that the message is about the issuer and not about its unknown key.
        self.settings().check_issuer(&issuer_in(token)?)?;
        let mut keys = self.0.keys.current().await?;
        let kid = header.kid.as_deref();
        if keys.find(kid).is_none() {
            // The server may use the key since a moment ago.
            keys = self.0.keys.renewed().await?;
        }
        let unknown = || {
            TokenError::Invalid(
                "the authorization server does not list the key that signed the token".to_owned(),
            )
        };
        let claims = claims_of(token, keys.find(kid).ok_or_else(unknown)?)?;
        Ok(VerifiedJwt { header, claims, keys })
    }
}

/// Whether this is a JWT, going by its form (RFC 7515, section 3.1).
fn is_jwt(token: &str) -> bool {
    token.matches('.').count() == 2
}

/// The issuer that a JWT names, whether or not that is true.
fn issuer_in(token: &str) -> Result<String, TokenError> {
    let claims: TokenClaims = insecure_decode_claims(token).map_err(|error| invalid(&error))?;
    let issuer = claims.get("iss").and_then(Value::as_str).unwrap_or_default();
    Ok(issuer.chars().take(SHOWN_CHARS_MAX).collect())
}

/// The claims of a token, if the token is valid and signed with this key.
fn claims_of(token: &str, key: &Jwk) -> Result<TokenClaims, TokenError> {
    let key = DecodingKey::from_jwk(key).map_err(|error| invalid(&error))?;
    if key.family() == AlgorithmFamily::Hmac {
        return Err(TokenError::Mismatch(
            "the token is signed with a shared secret. At the authorization server, choose RS256 or ES256 for \
             this client"
                .to_owned(),
        ));
    }
    let mut validation = Validation::new_for_family(key.family());
    validation.set_required_spec_claims(&["exp", "iss", "sub", "aud"]);
    validation.validate_nbf = true;
    validation.leeway = CLOCKS_DIFFER_MAX.as_secs();
    // An audience may be an address that the cluster's begins, which is not for the library to know.
    validation.validate_aud = false;
    Ok(decode(token, &key, &validation)
        .map_err(|error| invalid(&error))?
        .claims)
}

fn invalid(error: &jsonwebtoken::errors::Error) -> TokenError {
    if matches!(error.kind(), ErrorKind::ImmatureSignature) {
        let reason =
            "the token is not valid yet; synchronize the clocks of this node and of the authorization server";
        return TokenError::Mismatch(reason.to_owned());
    }
    TokenError::Invalid(match error.kind() {
        ErrorKind::InvalidToken | ErrorKind::Base64(_) | ErrorKind::Json(_) | ErrorKind::Utf8(_) => {
            "the token is not a JWT".to_owned()
        }
        ErrorKind::InvalidSignature => "the signature of the token is invalid".to_owned(),
        ErrorKind::ExpiredSignature => "the token has expired".to_owned(),
        ErrorKind::MissingRequiredClaim(claim) => format!("the token has no claim `{claim}`"),
        _ => format!("the token is invalid ({error})"),
    })
}
