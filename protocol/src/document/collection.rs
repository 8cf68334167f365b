//! Collections of documents: their names, their rights, and the requests that change them.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::{IntoParams, ToSchema};

use super::SyncState;
use crate::id::{InvalidId, travels_as_string};

/// Maximum length of a collection's name, in characters.
const COLLECTION_CHARS_MAX: usize = 63;

/// The name of a collection, such as `contracts`. Every user has a private collection `personal`. Another collection
/// belongs to the user who added its first document, and can be shared.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CollectionName(String);

impl CollectionName {
    /// The private collection that every user has.
    pub const PERSONAL: &'static str = "personal";

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether this is the private collection that every user has.
    pub fn is_personal(&self) -> bool {
        self.0 == Self::PERSONAL
    }
}

impl Default for CollectionName {
    fn default() -> Self {
        Self(Self::PERSONAL.to_owned())
    }
}

impl fmt::Display for CollectionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for CollectionName {
    type Err = InvalidId;
    fn from_str(text: &str) -> Result<Self, InvalidId> {
        let is_word = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_' | '.');
        let chars = text.chars().count();
        if (1..=COLLECTION_CHARS_MAX).contains(&chars)
            && text.chars().all(is_word)
            && text.starts_with(char::is_alphanumeric)
        {
            return Ok(Self(text.to_owned()));
        }
        let expected =
            "1 to 63 letters, digits, dots, underscores and hyphens, beginning with a letter or digit";
        Err(InvalidId::new("collection name", text, expected))
    }
}

travels_as_string!(CollectionName);

/// A collection that the caller can search.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Collection {
    /// Name of the collection.
    pub name: CollectionName,
    /// Name of the key or account that created the collection.
    pub owner: String,
    /// Name of the user who owns the collection; absent if the key belongs to no user.
    pub user: Option<String>,
    /// Whether all users can search the collection: `everyone` is among its readers or writers.
    pub shared: bool,
    /// Who can search the collection: `everyone`, `user:NAME`, `group:NAME`, `key:NAME` or `role:ROLE`. Empty unless
    /// the caller manages the collection.
    #[serde(default)]
    pub readers: Vec<String>,
    /// Who can also add, replace and remove documents. Empty unless the caller manages the collection.
    #[serde(default)]
    pub writers: Vec<String>,
    /// Whether the caller can add, replace and remove documents.
    #[serde(default)]
    pub may_write: bool,
    /// Whether the caller can change the rights and remove the collection. Its owner can, and so can administrators
    /// while it has a reader or writer.
    #[serde(default)]
    pub may_manage: bool,
    /// Number of documents.
    pub documents: u32,
    /// Whether the owner has been removed. Administrators can then take the collection over, or remove it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_orphaned: bool,
    /// State of the sync, if the collection mirrors a folder.
    pub sync: Option<SyncState>,
}

/// Collections, by name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CollectionList {
    /// The collections.
    pub collections: Vec<Collection>,
}

/// Changes who can read and write a collection. A caller is `everyone`, `user:NAME`, `group:NAME`, `key:NAME` or
/// `role:ROLE`, and has one right: a new right replaces the former one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CollectionPatch {
    /// Whether all users can search the collection. The rights of other callers stay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared: Option<bool>,
    /// Callers who can search the collection from now on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub add_readers: Vec<String>,
    /// Callers who can also add, replace and remove documents from now on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub add_writers: Vec<String>,
    /// Callers who lose their right. The change fails if one of them has none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub remove: Vec<String>,
    /// Whether the caller becomes the owner. Only administrators can, and only if the owner has been removed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub take_over: bool,
}

/// Request for an empty collection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewCollection {
    /// Name of the collection.
    pub name: CollectionName,
}

/// Options for the removal of a collection.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct RemoveCollectionQuery {
    /// Whether to remove the documents, too. Otherwise, only an empty collection can be removed.
    #[serde(default)]
    pub with_documents: bool,
}
