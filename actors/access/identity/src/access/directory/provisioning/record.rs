//! What is stored about a provisioned user or group, and the rules for its attributes and its name. Pure.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use troupe_protocol::access::{User, UserId};
use troupe_protocol::time::Timestamp;

use super::{ProvisionRequest, ProvisionedKind, ProvisionedResource};
use crate::access::AccessError;
use crate::access::state::{KEY_NAME_CHARS_MAX, check_name};

/// The attributes of one user or group, as JSON.
const ATTRIBUTES_BYTES_MAX: usize = 16 * 1024;
pub(super) const EXTERNAL_ID: &str = "externalId";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ProvisionedRecord {
    /// The ID of the user, who may have been linked to another user since. A random one for a group.
    pub id: UserId,
    /// The name of a group in Troupe.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub group: String,
    /// The account that a user's `externalId` names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<UserId>,
    /// Whether the provider's last value of `active` was `false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_inactive: bool,
    /// The users whom only the provider has deactivated. It cannot activate others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub suspended: Vec<UserId>,
    pub attributes: Map<String, Value>,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    pub version: u64,
}

impl ProvisionedKind {
    pub(super) fn name_attribute(self) -> &'static str {
        match self {
            Self::User => "userName",
            Self::Group => "displayName",
        }
    }
}

impl ProvisionedRecord {
    /// The record after a change. A new one has a random ID.
    pub fn after(
        former: Option<&Self>,
        change: &ProvisionRequest,
        now: Timestamp,
    ) -> Result<Self, AccessError> {
        let is_inactive = match change.attributes.get("active") {
            None | Some(Value::Null) => former.is_some_and(|former| former.is_inactive),
            Some(Value::Bool(is_active)) => !is_active,
            Some(_) => return Err(AccessError::Rule("`active` must be true or false".to_owned())),
        };
        let record = Self {
            id: former.map_or_else(|| UserId::from_ulid(ulid::Ulid::generate()), |former| former.id),
            group: former.map(|former| former.group.clone()).unwrap_or_default(),
            account: change.account.or(former.and_then(|former| former.account)),
            is_inactive,
            suspended: former.map(|former| former.suspended.clone()).unwrap_or_default(),
            attributes: change.attributes.clone(),
            created_at: former.map_or(now, |former| former.created_at),
            updated_at: now,
            version: former.map_or(1, |former| former.version + 1),
        };
        if record.name(change.kind).trim().is_empty() {
            let attribute = change.kind.name_attribute();
            return Err(AccessError::Rule(format!(
                "`{attribute}` is required, and must be a text"
            )));
        }
        let bytes = serde_json::to_vec(&record.attributes).map_or(usize::MAX, |json| json.len());
        if bytes > ATTRIBUTES_BYTES_MAX {
            return Err(AccessError::Rule(format!(
                "the attributes have {bytes} bytes, but at most {ATTRIBUTES_BYTES_MAX} are allowed; map fewer \
                 attributes at the identity provider"
            )));
        }
        Ok(record)
    }

    /// The user as the provider's value of `active` leaves it. Notes whether the provider has caused a deactivation.
    pub fn apply_to(&mut self, user: &User) -> User {
        let is_held = user.is_deactivated && !self.suspended.contains(&user.id);
        self.suspended.retain(|id| *id != user.id);
        if self.is_inactive && !is_held {
            self.suspended.push(user.id);
        }
        User {
            is_deactivated: self.is_inactive || is_held,
            ..user.clone()
        }
    }

    /// The name at the provider.
    pub fn name(&self, kind: ProvisionedKind) -> &str {
        self.text(kind.name_attribute()).unwrap_or_default()
    }

    pub fn external_id(&self) -> Option<&str> {
        self.text(EXTERNAL_ID)
    }

    fn text(&self, attribute: &str) -> Option<&str> {
        let text = self.attributes.get(attribute)?.as_str();
        text.filter(|text| !text.is_empty())
    }

    pub fn shown(self, related: Vec<(String, String)>) -> ProvisionedResource {
        ProvisionedResource {
            id: self.id.to_string(),
            attributes: self.attributes,
            related,
            created_at: self.created_at,
            updated_at: self.updated_at,
            version: self.version,
        }
    }
}

/// A valid name that is close to the provider's and not taken, such as `Sales_ EMEA 2` for `Sales: EMEA`.
pub(super) fn free_name(wanted: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let mut permitted = String::new();
    for character in wanted.trim().chars().take(KEY_NAME_CHARS_MAX) {
        // Between letters, because a name cannot begin or end with a space.
        let is_permitted = check_name(&format!("a{character}a")).is_ok();
        permitted.push(if is_permitted { character } else { '_' });
    }
    let mut name = permitted.trim_end().to_owned();
    let mut number = 1_u32;
    while check_name(&name).is_err() || is_taken(&name) {
        number += 1;
        let suffix = format!(" {number}");
        let start: String = permitted
            .chars()
            .take(KEY_NAME_CHARS_MAX - suffix.len())
            .collect();
        name = format!("{start}{suffix}").trim_start().to_owned();
    }
    name
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;
    use troupe_protocol::access::Principal;

    use super::*;

    fn after(
        former: Option<&ProvisionedRecord>,
        attributes: Value,
    ) -> Result<ProvisionedRecord, AccessError> {
        let change = ProvisionRequest {
            kind: ProvisionedKind::User,
            former: None,
            attributes: serde_json::from_value(attributes).unwrap(),
            members: Vec::new(),
            account: None,
            has_provider: false,
        };
        ProvisionedRecord::after(former, &change, Timestamp::default())
    }

    #[test]
    fn every_name_of_a_provider_gets_a_valid_and_free_name() {
        assert_eq!(free_name("ada@example.com", |_| false), "ada@example.com");
        assert_eq!(
            free_name("Sales: EMEA", |name| name == "Sales_ EMEA"),
            "Sales_ EMEA 2"
        );
        let cut_at_space = format!("{} b", "a".repeat(63));
        for wanted in [
            "ä".repeat(200),
            cut_at_space,
            Principal::node().name,
            "\\\n*".to_owned(),
        ] {
            let first = free_name(&wanted, |_| false);
            let second = free_name(&wanted, |name| name == first);
            assert!(check_name(&first).is_ok() && check_name(&second).is_ok());
            assert_ne!(first, second);
        }
    }

    #[test]
    fn a_change_without_active_keeps_the_last_value() {
        let left = after(None, json!({ "userName": "ada", "active": false })).unwrap();
        let renamed = after(Some(&left), json!({ "userName": "ada.king" })).unwrap();
        assert!(renamed.is_inactive);
        assert_eq!((renamed.id, renamed.version), (left.id, 2));
        let back = after(Some(&renamed), json!({ "userName": "ada", "active": true }));
        assert!(!back.unwrap().is_inactive);
    }

    #[test]
    fn attributes_need_a_name_and_are_bounded() {
        assert!(after(None, json!({ "userName": " " })).is_err());
        assert!(after(None, json!({ "userName": "ada", "active": "no" })).is_err());
        let title = "x".repeat(ATTRIBUTES_BYTES_MAX);
        assert!(after(None, json!({ "userName": "ada", "title": title })).is_err());
    }
}
