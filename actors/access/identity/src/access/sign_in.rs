//! Signing in and out: one-time login codes, and opening and closing browser sessions.

use secrecy::SecretString;
use troupe_protocol::access::Principal;
use troupe_runtime::clock;
use troupe_store::RecordBatch;

use super::session::SessionOwner;
use super::token::{Token, TokenHash, TokenKind};
use super::{AccessActor, AccessError};

impl AccessActor {
    pub(super) async fn mint_login_code(
        &mut self,
        principal: &Principal,
    ) -> Result<SecretString, AccessError> {
        let token = Token::generate(TokenKind::LoginCode)?;
        self.change(|access, batch| {
            let (code, evicted) = access.state.new_login_code(principal, &token, clock::now())?;
            access.trees.keep_key(batch, code.key_id)?;
            access.trees.put_code(batch, &code)?;
            for hash in evicted {
                access.trees.remove_code(batch, hash);
            }
            Ok(())
        })
        .await?;
        Ok(token.into_secret())
    }

    /// Removes the code in the write that opens the session: a code opens one session in the whole cluster.
    pub(super) async fn redeem(&mut self, code: TokenHash) -> Result<(Principal, SecretString), AccessError> {
        let token = Token::generate(TokenKind::Session)?;
        let principal = self
            .change(|access, batch| {
                let principal = access.state.redeem(code, clock::now())?;
                let is_used_up = access.trees.use_up_code(batch, code)?
                    || access.trees.directory.use_up_invitation(batch, code)?;
                if !is_used_up {
                    return Err(AccessError::LoginCode);
                }
                access.open_session_into(batch, &principal, &token)?;
                Ok(principal)
            })
            .await?;
        Ok((principal, token.into_secret()))
    }

    pub(super) async fn open_session(&mut self, principal: &Principal) -> Result<SecretString, AccessError> {
        let token = Token::generate(TokenKind::Session)?;
        self.change(|access, batch| access.open_session_into(batch, principal, &token))
            .await?;
        Ok(token.into_secret())
    }

    fn open_session_into(
        &self,
        batch: &mut RecordBatch,
        principal: &Principal,
        token: &Token,
    ) -> Result<(), AccessError> {
        let (session, outdated) = self.state.new_session(principal, token, clock::now())?;
        if let SessionOwner::Key { key_id } = session.owner {
            self.trees.keep_key(batch, key_id)?;
        }
        self.trees.put_session(batch, &session)?;
        for hash in outdated {
            self.trees.remove_session(batch, hash);
        }
        Ok(())
    }

    /// Publishes the end of the session first, so that the session ends at this node even if the write fails.
    pub(super) async fn close_session(&mut self, token: TokenHash) -> Result<(), AccessError> {
        if self.state.close_session(token) {
            self.publish();
            let mut batch = RecordBatch::default();
            self.trees.remove_session(&mut batch, token);
            self.trees.write(batch).await?;
        }
        Ok(())
    }
}
