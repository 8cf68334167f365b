//! Grants: keys that MCP clients hold through OAuth tokens, and the clients that have registered.
//!
//! A grant is a key whose secret is never shown. Its code and tokens are hashes in a record of another tree, so that a renewal
//! neither rebuilds the policy nor writes an audit entry. A token works only while its key exists, however the key is removed.
//!
//! # Layout
//! - `key`: the key of a consent; pure
//! - `tokens`: the code and tokens of a grant, and when they work; pure
//! - `index`: the grants by their codes and tokens; pure
//! - `clients`: registered clients, which are read from the store and are in no view
//! - `messages`: messages to the actor, and the handle's methods
//! - here: how the actor carries out a change

mod clients;
mod index;
mod key;
pub(crate) mod messages;
#[cfg(test)]
mod tests;
mod tokens;

use secrecy::SecretString;
use troupe_policy::audit::{AuditedAction, NewAuditEvent};
use troupe_protocol::access::{KeyId, KeyInfo, Principal};
use troupe_runtime::acting;
use troupe_runtime::clock;
use troupe_store::{RecordBatch, StoreError};

pub(super) use clients::ClientTree;
pub use clients::RegisteredClient;
pub(super) use index::{GrantIndex, TokenIndex};
pub use key::NewGrant;
pub use messages::{GrantMessage, GrantTokens, is_access_token};
pub(super) use tokens::TokensRecord;
pub use tokens::{AuthenticatedClient, CodeTerms};

use super::own_keys::KeyKind;
use super::state::KeyRecord;
use super::token::{Token, TokenKind};
use super::{AccessActor, AccessError};
use tokens::{GrantEnd, TokenRefusal, TokenRequest};

/// The most grants that end in one round of tidying, during which other changes wait.
const GRANTS_TIDIED_MAX: usize = 32;

impl AccessActor {
    pub(super) async fn handle_grant(&mut self, message: GrantMessage) {
        match message {
            GrantMessage::Check { by, grant, reply } => {
                reply.send(self.key_of_grant(&by, &grant).map(|key| key.facts()))
            }
            GrantMessage::Create {
                by,
                grant,
                terms,
                reply,
            } => {
                reply.send(self.create_grant(&by, &grant, &terms).await);
            }
            // In a scope of its own, because the reason of an ending must not stay with the actor.
            GrantMessage::Exchange { id, exchange, reply } => {
                reply.send(acting::within(None, self.exchange(id, &exchange)).await);
            }
            GrantMessage::End { id, reply } => reply.send(acting::within(None, self.end_grant(id)).await),
        }
    }

    fn key_of_grant(&self, by: &Principal, new: &NewGrant) -> Result<KeyRecord, AccessError> {
        let unshown = Token::generate(TokenKind::Key)?;
        let key = self.state.new_key_of_grant(by, new, &unshown)?;
        let mut record = KeyRecord {
            grant: Some(new.grant.clone()),
            consent: Some(self.state.consent_of(by)),
            hint: format!("{}…", TokenKind::Access.prefix()),
            ..self.key_made_by(&key, KeyKind::Grant, by, &unshown)?
        };
        // The client has its creator's role for rules, and so ends with the creator's sponsor.
        if record.user.is_none() {
            record.sponsor = by.key_id.and_then(|id| self.state.key(id)?.sponsor);
        }
        Ok(record)
    }

    async fn create_grant(
        &mut self,
        by: &Principal,
        new: &NewGrant,
        terms: &CodeTerms,
    ) -> Result<(KeyInfo, SecretString), AccessError> {
        let code = Token::generate(TokenKind::GrantCode)?;
        let info = self
            .change(|access, batch| {
                let key = access.key_of_grant(by, new)?;
                let tokens = TokensRecord::new(key.hash, code.hash(), terms.clone(), clock::now());
                access
                    .trees
                    .tokens
                    .put_into(batch, &key.id.to_string(), &tokens)?;
                access
                    .trees
                    .clients
                    .note_use(batch, &new.grant.client_id, clock::now())?;
                access.put_new_key(batch, &key)
            })
            .await?;
        Ok((info, code.into_secret()))
    }

    /// Stores a new pair of tokens for a code or a refresh token, or ends the grant if that was used before.
    async fn exchange(&mut self, id: KeyId, exchange: &TokenRequest) -> Result<(), AccessError> {
        let client_id = exchange.client.id.as_str();
        let ending = self
            .change(|access, batch| {
                let key = access.trees.read_key(batch, id)?;
                let (Some(mut key), Some(mut tokens)) = (key, access.read_tokens(batch, id)?) else {
                    return Err(TokenRefusal::Unknown.into());
                };
                if key
                    .grant
                    .as_ref()
                    .is_none_or(|grant| grant.client_id != client_id)
                {
                    return Err(TokenRefusal::OtherClient.into());
                }
                if key.has_expired(clock::now()) || access.state.principal_of_key(&key).is_none() {
                    return Err(TokenRefusal::Inactive.into());
                }
                match tokens.exchange(exchange, clock::now()) {
                    Ok(()) => {
                        access.trees.tokens.put_into(batch, &id.to_string(), &tokens)?;
                        access.trees.clients.note_use(batch, client_id, clock::now())?;
                        if exchange.verifies_client()
                            && let Some(consent) = &mut key.consent
                        {
                            consent.is_verified = true;
                            access.trees.replace_key(batch, &key)?;
                        }
                        Ok(None)
                    }
                    Err(TokenRefusal::Ends(ending)) => {
                        access.remove_grant(batch, &key, ending);
                        Ok(Some(ending))
                    }
                    Err(refusal) => Err(refusal.into()),
                }
            })
            .await?;
        match ending {
            Some(ending) => Err(TokenRefusal::Ends(ending).into()),
            None => Ok(()),
        }
    }

    async fn end_grant(&mut self, id: KeyId) -> Result<(), AccessError> {
        self.change(|access, batch| {
            if let Some(key) = access.trees.read_key(batch, id)? {
                access.remove_grant(batch, &key, GrantEnd::ByClient);
            }
            Ok(())
        })
        .await
    }

    /// Removes the grants that can no longer be used, and tokens without a key.
    pub(super) async fn clean_up_grants(&mut self) -> Result<(), AccessError> {
        for id in self
            .state
            .lapsed_grants(clock::now())
            .into_iter()
            .take(GRANTS_TIDIED_MAX)
        {
            let removal = self.change(|access, batch| {
                let tokens = access.read_tokens(batch, id)?;
                let Some(key) = access.trees.read_key(batch, id)? else {
                    access.trees.tokens.remove_into(batch, &id.to_string());
                    return Ok(());
                };
                // Another node may have renewed the tokens meanwhile.
                if let Some(ending) = GrantEnd::of(&key, tokens.as_ref(), clock::now()) {
                    access.remove_grant(batch, &key, ending);
                }
                Ok(())
            });
            acting::within(None, removal).await?;
        }
        Ok(())
    }

    /// The tokens of a grant. The batch fails if they change meanwhile, so that a code works once in the whole cluster.
    fn read_tokens(&self, batch: &mut RecordBatch, id: KeyId) -> Result<Option<TokensRecord>, StoreError> {
        let id = id.to_string();
        let known = self.trees.tokens.get_versioned(&id)?;
        if let Some(known) = &known {
            self.trees.tokens.guard_into(batch, &id, Some(known.version));
        }
        Ok(known.map(|known| known.value))
    }

    /// Removes a grant. The audit entry of the write gives the reason.
    fn remove_grant(&self, batch: &mut RecordBatch, key: &KeyRecord, ending: GrantEnd) {
        let by = match ending {
            GrantEnd::ByClient => self
                .state
                .principal_of_key(key)
                .unwrap_or_else(|| key.principal()),
            _ => Principal::node(),
        };
        AuditedAction::begin(NewAuditEvent::new(&by, "key.revoke", &key.name).detail(ending));
        self.trees.remove_key(batch, key);
    }
}
