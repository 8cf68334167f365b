//! The code and tokens of one grant, and when they work. Pure.
//!
//! All refresh tokens of a grant begin with the same random text, their family. So a token that was used long ago is recognised
//! without a record of its own.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq;
use thiserror::Error;
use troupe_protocol::time::Timestamp;
use url::Url;

use crate::access::AccessError;
use crate::access::state::KeyRecord;
use crate::access::token::TokenHash;
use crate::client_metadata::ClientMetadata;

pub(super) const CODE_TTL: Duration = Duration::from_secs(5 * 60);
pub(super) const ACCESS_TTL: Duration = Duration::from_secs(3600);
/// How long a refresh token works again after its first use, for processes that share it.
pub(super) const GRACE: Duration = Duration::from_secs(60);
/// A grant ends after this time without a renewal.
pub(super) const IDLE_MAX: Duration = Duration::from_secs(30 * 24 * 3600);
/// The most pairs that a grant gets within [`GRACE`]: each is a write of all nodes.
pub(super) const RENEWALS_MAX: usize = 20;
/// More than the pairs that can be issued and used within [`GRACE`], so that none of those makes room.
pub(super) const PAIRS_MAX: usize = 2 * RENEWALS_MAX + 8;

/// What the request for a code has stated, and its exchange must match.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodeTerms {
    pub redirect_uri: String,
    /// The PKCE challenge, of the method S256.
    pub challenge: String,
    /// A copy of the client's metadata document, so that no renewal needs its site.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub document: Option<Box<ClientMetadata>>,
}

/// A client at the token endpoint.
#[derive(Debug, Clone)]
pub struct AuthenticatedClient {
    pub id: String,
    /// Its metadata document with its present keys; `None` for a registered client.
    pub document: Option<Box<ClientMetadata>>,
    /// Whether it has signed with a key that its metadata names.
    pub has_signed: bool,
}

/// The stored code and tokens of a grant, by the ID of its key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::access) struct TokensRecord {
    /// Finds the key in the view.
    pub(super) key_hash: TokenHash,
    pub(super) code: TokenHash,
    pub(super) terms: CodeTerms,
    /// The consent, or the last exchange.
    renewed_at: Timestamp,
    /// Present once the code is redeemed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) family: Option<TokenHash>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) pairs: Vec<TokenPair>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct TokenPair {
    pub access: TokenHash,
    refresh: TokenHash,
    pub issued_at: Timestamp,
    /// The first use of the refresh token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    used_at: Option<Timestamp>,
}

/// A request for a new pair of tokens.
pub struct TokenRequest {
    pub(super) client: AuthenticatedClient,
    pub(super) presented: PresentedCredential,
    pub(super) family: TokenHash,
    pub(super) access: TokenHash,
    pub(super) refresh: TokenHash,
}

impl TokenRequest {
    /// Whether only the client's site gets the tokens of this grant.
    pub(super) fn verifies_client(&self) -> bool {
        matches!(self.presented, PresentedCredential::Code { .. })
            && self.client.has_signed
            && self.client.document.is_some()
    }
}

pub(super) enum PresentedCredential {
    /// The grant's code, with the challenge that follows from the client's verifier.
    Code {
        redirect_uri: Option<String>,
        challenge: String,
    },
    /// A refresh token of the grant's family.
    Refresh(TokenHash),
}

/// Why a grant ends, other than by the revocation of its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub(super) enum GrantEnd {
    #[error("the authorization code was used twice")]
    CodeReused,
    #[error("a refresh token was used after it had been replaced")]
    RefreshReused,
    #[error("the client revoked its token")]
    ByClient,
    #[error("the authorization code was not redeemed in time")]
    NotRedeemed,
    #[error("the client did not renew its tokens for 30 days")]
    Idle,
    #[error("the key has expired")]
    Expired,
    #[error("the key has no tokens, as after a restore")]
    NoTokens,
}

/// Why a client gets no tokens.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub(super) enum TokenRefusal {
    #[error("the code or token is unknown, or its grant has ended; sign in again")]
    Unknown,
    #[error("the code or token was issued to another client")]
    OtherClient,
    #[error("the grant has expired, or its user is deactivated")]
    Inactive,
    #[error("`redirect_uri` differs from that of the authorization request")]
    OtherRedirect,
    #[error("`code_verifier` must have 43 to 128 characters and match the `code_challenge` (S256)")]
    Verifier,
    #[error("the tokens were renewed {RENEWALS_MAX} times within a minute; retry later")]
    TooOften,
    #[error("the grant has ended, because {0}; sign in again")]
    Ends(GrantEnd),
}

impl From<TokenRefusal> for AccessError {
    fn from(refusal: TokenRefusal) -> Self {
        match refusal {
            // A client discards its tokens after `invalid_grant`.
            TokenRefusal::TooOften => Self::TooMany(refusal.to_string()),
            _ => Self::Grant(refusal.to_string()),
        }
    }
}

impl GrantEnd {
    /// Why the grant of this key can no longer be used, if so.
    pub(super) fn of(key: &KeyRecord, tokens: Option<&TokensRecord>, now: Timestamp) -> Option<Self> {
        match tokens {
            None => Some(Self::NoTokens),
            Some(_) if key.has_expired(now) => Some(Self::Expired),
            Some(tokens) => tokens.lapse(now),
        }
    }
}

impl TokensRecord {
    pub(super) fn new(key_hash: TokenHash, code: TokenHash, terms: CodeTerms, now: Timestamp) -> Self {
        Self {
            key_hash,
            code,
            terms,
            renewed_at: now,
            family: None,
            pairs: Vec::new(),
        }
    }

    fn lapse(&self, now: Timestamp) -> Option<GrantEnd> {
        match self.family {
            None => (now >= self.renewed_at.plus(CODE_TTL)).then_some(GrantEnd::NotRedeemed),
            Some(_) => (now >= self.renewed_at.plus(IDLE_MAX)).then_some(GrantEnd::Idle),
        }
    }

    /// Adds the new pair, if the code or refresh token still works.
    pub(super) fn exchange(&mut self, exchange: &TokenRequest, now: Timestamp) -> Result<(), TokenRefusal> {
        if let Some(ending) = self.lapse(now) {
            return Err(TokenRefusal::Ends(ending));
        }
        match &exchange.presented {
            PresentedCredential::Code {
                redirect_uri,
                challenge,
            } => self.check_code(redirect_uri.as_deref(), challenge)?,
            PresentedCredential::Refresh(hash) => self.use_refresh(hash, now)?,
        }
        self.make_room(now);
        self.pairs.push(TokenPair {
            access: exchange.access,
            refresh: exchange.refresh,
            issued_at: now,
            used_at: None,
        });
        self.terms.document.clone_from(&exchange.client.document);
        self.family = Some(exchange.family);
        self.renewed_at = now;
        Ok(())
    }

    fn check_code(&self, redirect_uri: Option<&str>, challenge: &str) -> Result<(), TokenRefusal> {
        if !bool::from(challenge.as_bytes().ct_eq(self.terms.challenge.as_bytes())) {
            return Err(TokenRefusal::Verifier);
        }
        let is_same =
            |uri: &str| Url::parse(uri).is_ok_and(|uri| Ok(uri) == Url::parse(&self.terms.redirect_uri));
        if !redirect_uri.is_none_or(is_same) {
            return Err(TokenRefusal::OtherRedirect);
        }
        // Last, so that a code from a browser's history is not enough to end the grant.
        match self.family {
            Some(_) => Err(TokenRefusal::Ends(GrantEnd::CodeReused)),
            None => Ok(()),
        }
    }

    fn use_refresh(&mut self, hash: &TokenHash, now: Timestamp) -> Result<(), TokenRefusal> {
        let pairs = self.pairs.iter();
        let renewals = pairs.filter(|pair| now < pair.issued_at.plus(GRACE)).count();
        let pair = self.pairs.iter_mut().find(|pair| pair.refresh.matches(hash));
        let Some(pair) = pair.filter(|pair| !pair.is_spent(now)) else {
            return Err(TokenRefusal::Ends(GrantEnd::RefreshReused));
        };
        if renewals >= RENEWALS_MAX {
            return Err(TokenRefusal::TooOften);
        }
        pair.used_at.get_or_insert(now);
        Ok(())
    }

    /// Removes the pairs of which neither token works. At the limit, spent pairs go first, then the least recently used.
    fn make_room(&mut self, now: Timestamp) {
        self.pairs
            .retain(|pair| !pair.is_spent(now) || now < pair.issued_at.plus(ACCESS_TTL));
        self.pairs
            .sort_by_key(|pair| (!pair.is_spent(now), pair.used_at.unwrap_or(pair.issued_at)));
        let excess = (self.pairs.len() + 1).saturating_sub(PAIRS_MAX);
        self.pairs.drain(..excess);
    }
}

impl TokenPair {
    fn is_spent(&self, now: Timestamp) -> bool {
        self.used_at.is_some_and(|at| now >= at.plus(GRACE))
    }
}
