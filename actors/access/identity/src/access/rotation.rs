//! Rotation: a new secret for a key that keeps its ID, name, rights and owner, and so its rules, limits and conversations.
//!
//! The old secret stays valid for an overlap, in which the clients of the key change over. Sessions do not record the secret that
//! opened them, so all sessions from before the end of the overlap end with the old secret.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_protocol::time::Timestamp;

use super::state::KeyRecord;
use super::token::{Token, TokenHash};

/// The secret of a key before its last rotation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct OldSecret {
    pub hash: TokenHash,
    pub expires_at: Timestamp,
}

impl KeyRecord {
    /// The key with a new secret. The old secret stays valid for the overlap.
    pub(super) fn rotated(&self, token: &Token, overlap: Duration, now: Timestamp) -> Self {
        let old = OldSecret {
            hash: self.hash,
            expires_at: now.plus(overlap),
        };
        Self {
            hash: token.hash(),
            hint: token.hint(),
            old_secret: (old.expires_at > now).then_some(old),
            ..self.clone()
        }
    }

    /// Whether this is the old secret of the key, and still valid.
    pub(super) fn accepts_old_secret(&self, hash: &TokenHash, now: Timestamp) -> bool {
        let old = self.old_secret.as_ref();
        old.is_some_and(|old| old.hash.matches(hash) && now < old.expires_at)
    }

    /// When a browser session or login code of this time ends because of its key.
    pub(super) fn end_of_sign_in(&self, began_at: Timestamp) -> Option<Timestamp> {
        let old = self.old_secret.as_ref().map(|old| old.expires_at);
        let old = old.filter(|expires_at| began_at < *expires_at);
        old.into_iter().chain(self.expires_at).min()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use secrecy::{ExposeSecret, SecretString};
    use troupe_protocol::access::{NewKey, Role};

    use super::super::state::AccessState;
    use super::super::view::AccessView;
    use super::*;
    use crate::access::token::TokenKind;

    fn at(ms: i64) -> Timestamp {
        Timestamp::from_unix_ms(ms)
    }

    #[test]
    fn the_old_secret_and_the_sign_ins_of_its_time_end_with_the_overlap() {
        let mut state = AccessState::default();
        let [old, new] = [(); 2].map(|()| Token::generate(TokenKind::Key).unwrap());
        let laptop = NewKey::new("laptop", Role::User);
        let key = state.new_key(&laptop, "node", &old, at(0)).unwrap();
        let principal = key.principal();
        state.take_key(key.rotated(&new, Duration::from_millis(10), at(0)));
        let mut open = |began_at: i64| {
            let token = Token::generate(TokenKind::Session).unwrap();
            let (session, _) = state.new_session(&principal, &token, at(began_at)).unwrap();
            state.take_session(session);
            token.into_secret()
        };
        let during = open(9);
        let after = open(10);

        let view = state.view(&AccessView::default());
        let [old, new] = [old, new].map(Token::into_secret);
        let by_key = |key: &SecretString, now: i64| view.authenticate_key(key.expose_secret(), at(now));
        assert_eq!(by_key(&old, 9), Some(principal.clone().into()));
        assert_eq!(
            (by_key(&old, 10), by_key(&new, 10)),
            (None, Some(principal.clone().into()))
        );
        let by_session =
            |session: &SecretString, now: i64| view.authenticate_session(session.expose_secret(), at(now));
        assert_eq!(by_session(&during, 9), Some(principal.clone()));
        assert_eq!(
            (by_session(&during, 10), by_session(&after, 10)),
            (None, Some(principal))
        );
        assert_eq!(view.list().len(), 1);
    }
}
