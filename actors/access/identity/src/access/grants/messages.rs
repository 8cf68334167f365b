//! Messages about grants, and the methods of the handle that send them.

use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use secrecy::SecretString;
use sha2::{Digest, Sha256};
use troupe_policy::KeyFacts;
use troupe_protocol::access::{Grant, KeyId, KeyInfo, Principal};
use troupe_runtime::Reply;
use troupe_runtime::clock;

use super::key::NewGrant;
use super::tokens::{
    ACCESS_TTL, AuthenticatedClient, CodeTerms, PresentedCredential, TokenRefusal, TokenRequest,
};
use crate::access::token::{Token, TokenHash, TokenKind};
use crate::access::{AccessError, AccessHandle, AccessMessage};
use crate::client_metadata::ClientMetadata;

/// The lengths of a PKCE verifier (RFC 7636, section 4.1).
const VERIFIER_CHARS: std::ops::RangeInclusive<usize> = 43..=128;

/// Messages about grants.
pub enum GrantMessage {
    /// As `Create`, without a change.
    Check {
        by: Box<Principal>,
        grant: Box<NewGrant>,
        reply: Reply<Result<KeyFacts, AccessError>>,
    },
    Create {
        by: Box<Principal>,
        grant: Box<NewGrant>,
        terms: CodeTerms,
        /// With the code, which is returned only here.
        reply: Reply<Result<(KeyInfo, SecretString), AccessError>>,
    },
    /// Exchange a code or a refresh token for a new pair of tokens.
    Exchange {
        id: KeyId,
        exchange: Box<TokenRequest>,
        reply: Reply<Result<(), AccessError>>,
    },
    /// End a grant at the request of its client.
    End {
        id: KeyId,
        reply: Reply<Result<(), AccessError>>,
    },
}

/// A new pair of tokens, which is never shown again.
#[derive(Debug)]
pub struct GrantTokens {
    pub access: SecretString,
    pub refresh: SecretString,
    /// The lifetime of the access token.
    pub expires_in: Duration,
}

/// Whether a credential has the prefix of a grant's access token.
pub fn is_access_token(presented: &str) -> bool {
    presented.starts_with(TokenKind::Access.prefix())
}

/// OAuth clients, and the access that people have granted them.
#[derive(Clone, Copy)]
pub struct ClientGrants<'a> {
    pub(crate) access: &'a AccessHandle,
}

impl ClientGrants<'_> {
    /// The principal of an access token, if `admits` accepts its grant. Reads local state.
    pub fn authenticate(self, token: &str, admits: impl FnOnce(&Grant) -> bool) -> Option<Arc<Principal>> {
        self.access
            .view
            .load()
            .authenticate_grant(token, admits, clock::now())
    }

    /// The key that a person would create by this grant.
    ///
    /// # Errors
    /// When the person could not create such a key.
    pub async fn check(self, by: &Principal, grant: &NewGrant) -> Result<KeyFacts, AccessError> {
        let grant = Box::new(grant.clone());
        let by = Box::new(by.clone());
        self.access
            .ask(|reply| AccessMessage::Grant(GrantMessage::Check { by, grant, reply }))
            .await
    }

    /// Creates the key of a grant. Returns its description and the authorization code.
    ///
    /// # Errors
    /// As [`Self::check`], or when the store fails.
    pub async fn grant(
        self,
        by: &Principal,
        grant: NewGrant,
        terms: CodeTerms,
    ) -> Result<(KeyInfo, SecretString), AccessError> {
        let by = Box::new(by.clone());
        let grant = Box::new(grant);
        self.access
            .ask(|reply| {
                AccessMessage::Grant(GrantMessage::Create {
                    by,
                    grant,
                    terms,
                    reply,
                })
            })
            .await
    }

    /// The grant of a code or token, which may be used up or expired. The principal is `None` if the user is deactivated.
    ///
    /// # Errors
    /// When this node does not know the code or token and reaches no majority.
    pub async fn grant_of(
        self,
        code_or_token: &str,
    ) -> Result<Option<(Grant, Option<Principal>)>, AccessError> {
        let found = self.find_grant(code_or_token).await?;
        Ok(found.and_then(|(key, principal)| Some((key.grant?, principal))))
    }

    /// Exchanges an authorization code for tokens. A second exchange ends the grant.
    ///
    /// # Errors
    /// [`AccessError::Grant`] when the code does not work, or not with these values; others when the store fails.
    pub async fn redeem_code(
        self,
        code: &str,
        client: AuthenticatedClient,
        redirect_uri: Option<&str>,
        verifier: &str,
    ) -> Result<GrantTokens, AccessError> {
        Token::parse(TokenKind::GrantCode, code).ok_or(TokenRefusal::Unknown)?;
        if !VERIFIER_CHARS.contains(&verifier.len()) {
            return Err(TokenRefusal::Verifier.into());
        }
        let presented = PresentedCredential::Code {
            redirect_uri: redirect_uri.map(str::to_owned),
            challenge: URL_SAFE_NO_PAD.encode(Sha256::digest(verifier.as_bytes())),
        };
        let family = Token::generate(TokenKind::Refresh)?;
        self.issue_tokens(code, client, presented, family).await
    }

    /// Exchanges a refresh token for new tokens. A use more than a minute after the first ends the grant.
    ///
    /// # Errors
    /// [`AccessError::Grant`] when the token does not work; others when renewals are too frequent or the store fails.
    pub async fn renew(self, refresh: &str, client: AuthenticatedClient) -> Result<GrantTokens, AccessError> {
        let family = Token::family_of(refresh).ok_or(TokenRefusal::Unknown)?;
        let presented = PresentedCredential::Refresh(TokenHash::of(refresh));
        self.issue_tokens(refresh, client, presented, family).await
    }

    /// Ends the grant of an access token or a refresh token. An unknown token is no error (RFC 7009).
    ///
    /// # Errors
    /// When the token is another client's, or the store fails.
    pub async fn end_grant(self, token: &str, client_id: &str) -> Result<(), AccessError> {
        if !is_access_token(token) && Token::family_of(token).is_none() {
            return Ok(());
        }
        let Some((key, _)) = self.find_grant(token).await? else {
            return Ok(());
        };
        let id = key.id;
        if key.grant.is_none_or(|grant| grant.client_id != client_id) {
            return Err(TokenRefusal::OtherClient.into());
        }
        self.access
            .ask(|reply| AccessMessage::Grant(GrantMessage::End { id, reply }))
            .await
    }

    /// The copy of the client's metadata document that the grant of a code or token has.
    pub(crate) async fn stored_document(
        self,
        code_or_token: &str,
    ) -> Result<Option<Box<ClientMetadata>>, AccessError> {
        let Some((key, _)) = self.find_grant(code_or_token).await? else {
            return Ok(None);
        };
        let tokens = self.access.trees.tokens.get(&key.id.to_string())?;
        Ok(tokens.and_then(|tokens| tokens.terms.document))
    }

    async fn issue_tokens(
        self,
        code_or_token: &str,
        client: AuthenticatedClient,
        presented: PresentedCredential,
        family: Token,
    ) -> Result<GrantTokens, AccessError> {
        let (key, _) = self
            .find_grant(code_or_token)
            .await?
            .ok_or(TokenRefusal::Unknown)?;
        let access = Token::generate(TokenKind::Access)?;
        let refresh = family.new_member()?;
        let exchange = Box::new(TokenRequest {
            client,
            presented,
            family: family.hash(),
            access: access.hash(),
            refresh: refresh.hash(),
        });
        let id = key.id;
        let message = |reply| AccessMessage::Grant(GrantMessage::Exchange { id, exchange, reply });
        self.access.ask(message).await?;
        Ok(GrantTokens {
            access: access.into_secret(),
            refresh: refresh.into_secret(),
            expires_in: ACCESS_TTL,
        })
    }

    async fn find_grant(
        self,
        code_or_token: &str,
    ) -> Result<Option<(KeyInfo, Option<Principal>)>, AccessError> {
        let hash = match Token::family_of(code_or_token) {
            Some(family) => family.hash(),
            None => TokenHash::of(code_or_token),
        };
        let known = self.access.view.load().grant_of(&hash);
        if known.is_some() {
            return Ok(known);
        }
        self.access.await_records().await?;
        Ok(self.access.view.load().grant_of(&hash))
    }
}
