//! The key that a consent creates. Pure.

use troupe_policy::ConsentFacts;
use troupe_protocol::access::{Grant, KeyScope, NewKey, Principal, Role};

use crate::access::AccessError;
use crate::access::own_keys::OWN_KEYS_MAX;
use crate::access::state::AccessState;
use crate::access::token::Token;

/// Characters of the client's name, and of the person's, in the name of a key.
const NAME_PART_CHARS_MAX: usize = 28;
const SUFFIX_CHARS: usize = 6;

/// What a person consents to.
#[derive(Debug, Clone)]
pub struct NewGrant {
    pub grant: Grant,
    pub scope: KeyScope,
}

impl AccessState {
    pub(super) fn consent_of(&self, by: &Principal) -> ConsentFacts {
        let user = by.user.and_then(|id| self.directory().user(id));
        // A credential with less than its user's role must not gain by a consent.
        let has_full_role = user.is_some_and(|user| by.role >= user.role);
        ConsentFacts {
            name: by.name.clone(),
            key: by.key_id,
            role_max: if has_full_role { Role::Admin } else { by.role },
            is_verified: false,
        }
    }

    /// The key that a person asks for by a consent. The checks of all new keys follow.
    pub(super) fn new_key_of_grant(
        &self,
        by: &Principal,
        new: &NewGrant,
        secret: &Token,
    ) -> Result<NewKey, AccessError> {
        let own_key = match by.key_id {
            Some(_) => self.key(self.key_of(by)?),
            None => None,
        };
        let user = by.user.and_then(|id| self.directory().user(id));
        let held = match user {
            Some(user) => self.dependents(user.id).0.len(),
            None => {
                let sharing = self.keys().filter(|key| key.acts_for.is_some());
                sharing.filter(|key| key.acts_for == by.owning_key()).count()
            }
        };
        if held >= OWN_KEYS_MAX {
            return Err(AccessError::OwnKey(format!(
                "you have reached the limit of {OWN_KEYS_MAX} API keys and connected clients; end connected \
                 clients that you no longer use, or revoke unused keys"
            )));
        }
        let person = user.map_or(&by.name, |user| &user.name);
        // Random, so that a client cannot choose a name to which a rule or limit applies.
        let suffix: String = secret.hash().to_hex().chars().take(SUFFIX_CHARS).collect();
        let name = format!(
            "{}{}{suffix}",
            name_part(&new.grant.client_name),
            name_part(person)
        );
        Ok(NewKey {
            for_caller: true,
            expires_at: own_key.and_then(|key| key.expires_at),
            scope: new.scope.clone(),
            ..NewKey::new(name, Role::User)
        })
    }
}

/// The first words of a text, each followed by a hyphen.
fn name_part(text: &str) -> String {
    let beginning: String = text.chars().take(NAME_PART_CHARS_MAX).collect();
    let mut part = String::new();
    for word in beginning.split(|c: char| !c.is_alphanumeric()) {
        if !word.is_empty() {
            part.push_str(word);
            part.push('-');
        }
    }
    part
}
