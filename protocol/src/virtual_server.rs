//! Virtual servers: chosen tools, resources and prompts of registered servers, offered as a server of their own.
//!
//! Here are the shapes only. What is wrong with a definition and how it is kept: `actors::registry::virtual_servers`;
//! how its clients are answered: `actors::session`.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use crate::mcp::ListKind;
use crate::server_name::ServerName;
use crate::time::Timestamp;

/// The name of an item that stands for everything that its server has.
pub const WHOLE: &str = "*";

/// The definition of a virtual server: the body of a `PUT` and the content of a file for `troupe virtual add`.
/// Unknown fields are rejected.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct VirtualDefinition {
    /// Name of the virtual server. If the path or the command line contains the name, it must be the same or absent
    /// here.
    pub name: Option<ServerName>,
    /// Title of the virtual server.
    pub title: Option<String>,
    /// Description of the virtual server.
    pub description: Option<String>,
    /// Instructions for models. Default: the description, and the instructions of the servers behind it.
    pub instructions: Option<String>,
    /// Items that the virtual server offers, in this order.
    #[serde(deserialize_with = "with_kinds")]
    pub items: Vec<VirtualItem>,
}

/// Fills in the default kind, so that definitions with the same meaning are equal.
fn with_kinds<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<VirtualItem>, D::Error> {
    let mut items = Vec::<VirtualItem>::deserialize(deserializer)?;
    for item in items.iter_mut().filter(|item| !item.is_whole()) {
        item.kind = Some(item.kind());
    }
    Ok(items)
}

/// A tool, resource or prompt that a virtual server offers.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct VirtualItem {
    /// Type of the item. Default: tool, or all types for the name `*`.
    #[schema(nullable = false)]
    pub kind: Option<VirtualKind>,
    /// Name of the registered server that has the item.
    pub server: ServerName,
    /// Name of the item at that server: the name of a tool or prompt, the URI of a resource, or a URI template.
    /// `*` stands for everything that the server has.
    pub name: String,
    /// Name of the item for clients. Default: the same name. Templates keep their own URI.
    #[serde(rename = "as")]
    pub exposed_as: Option<String>,
    /// Title of the item for clients. Default: the server's title.
    pub title: Option<String>,
    /// Description of the item for models. Default: the server's description.
    pub description: Option<String>,
    /// Arguments with fixed values. Clients neither see nor set them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub fixed: BTreeMap<String, Value>,
    /// Hidden arguments, which calls leave out. Clients neither see nor set them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub hidden: BTreeSet<String>,
    /// Timeout of a call in milliseconds. The timeout of the server's entry applies as well.
    pub timeout_ms: Option<u64>,
}

impl VirtualItem {
    /// An item that leaves a tool, resource or prompt as it is.
    pub fn new(server: ServerName, kind: Option<VirtualKind>, name: &str) -> Self {
        Self {
            kind,
            server,
            name: name.to_owned(),
            exposed_as: None,
            title: None,
            description: None,
            fixed: BTreeMap::new(),
            hidden: BTreeSet::new(),
            timeout_ms: None,
        }
    }

    /// The type of the item. A whole server has other types too; see [`Self::is_of`].
    pub fn kind(&self) -> VirtualKind {
        self.kind.unwrap_or_default()
    }

    /// Whether the item is [`WHOLE`].
    pub fn is_whole(&self) -> bool {
        self.name == WHOLE
    }

    /// Whether the item offers something of this type. For [`WHOLE`], resources and their templates go together.
    pub fn is_of(&self, kind: VirtualKind) -> bool {
        if !self.is_whole() {
            return self.kind() == kind;
        }
        self.kind
            .is_none_or(|own| own.list().capability() == kind.list().capability())
    }

    /// The name of the item for clients.
    pub fn exposed_name(&self) -> &str {
        self.exposed_as.as_deref().unwrap_or(&self.name)
    }

    /// Whether an argument is hidden from clients.
    pub fn conceals(&self, argument: &str) -> bool {
        self.fixed.contains_key(argument) || self.hidden.contains(argument)
    }

    /// Whether any argument is hidden from clients.
    pub fn conceals_any(&self) -> bool {
        !self.fixed.is_empty() || !self.hidden.is_empty()
    }
}

/// Type of an item of a virtual server.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    ToSchema,
    strum::Display,
    strum::EnumString,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum VirtualKind {
    /// A tool.
    #[default]
    Tool,
    /// A resource.
    Resource,
    /// A resource template.
    ResourceTemplate,
    /// A prompt.
    Prompt,
}

impl VirtualKind {
    /// All types.
    pub const ALL: [Self; 4] = [Self::Tool, Self::Resource, Self::ResourceTemplate, Self::Prompt];

    /// The list in which servers offer items of this type.
    pub const fn list(self) -> ListKind {
        match self {
            Self::Tool => ListKind::Tools,
            Self::Resource => ListKind::Resources,
            Self::ResourceTemplate => ListKind::ResourceTemplates,
            Self::Prompt => ListKind::Prompts,
        }
    }

    /// The type in messages for people.
    pub const fn words(self) -> &'static str {
        match self {
            Self::Tool => "tool",
            Self::Resource => "resource",
            Self::ResourceTemplate => "resource template",
            Self::Prompt => "prompt",
        }
    }
}

/// A virtual server in lists, as every user sees it.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct VirtualSummary {
    /// Name of the virtual server.
    pub name: ServerName,
    /// Title of the virtual server.
    pub title: Option<String>,
    /// Description of the virtual server.
    pub description: Option<String>,
    /// Path at which MCP clients connect.
    pub path: String,
    /// Number of tools. In all three numbers, an item `*` counts as one.
    pub tools_count: u32,
    /// Number of resources and resource templates.
    pub resources_count: u32,
    /// Number of prompts.
    pub prompts_count: u32,
    /// Names of the servers whose items the virtual server offers.
    pub servers: Vec<ServerName>,
    /// Time of the last change.
    pub updated_at: Timestamp,
}

/// A virtual server with its definition.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct VirtualDetail {
    /// The virtual server as in lists.
    #[serde(flatten)]
    pub summary: VirtualSummary,
    /// Definition of the virtual server.
    pub definition: VirtualDefinition,
    /// Principal that changed the virtual server last.
    pub updated_by: String,
    /// Items that do not match the current tools, resources and prompts of the servers.
    pub warnings: Vec<VirtualWarning>,
}

/// An item that a virtual server cannot offer at the moment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct VirtualWarning {
    /// Type of the item.
    pub kind: VirtualKind,
    /// Name of the item for clients.
    pub name: String,
    /// Name of the registered server.
    pub server: ServerName,
    /// Reason why the item is not available.
    pub reason: String,
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::known_fields::KnownFields;

    #[test]
    fn short_definitions_are_valid_and_only_requests_refuse_unknown_fields() {
        let text = r#"{"items":[{"server":"time","name":"now"},
            {"kind":"resource_template","server":"files","name":"file:///{path}"}]}"#;
        let definition: VirtualDefinition = serde_json::from_str(text).unwrap();
        assert_eq!(definition.items[0].kind(), VirtualKind::Tool);
        assert_eq!(definition.items[0].exposed_name(), "now");
        assert_eq!(definition.items[1].kind().list(), ListKind::ResourceTemplates);
        let back = serde_json::to_value(&definition).unwrap();
        assert_eq!(
            back["items"][0],
            serde_json::json!({"kind":"tool","server":"time","name":"now"})
        );
        let wrong = r#"{"items":[{"server":"time","name":"now","rename":"x"}]}"#;
        let error = serde_json::from_str::<KnownFields<VirtualDefinition>>(wrong)
            .unwrap_err()
            .to_string();
        assert!(error.contains("unknown field `items.0.rename`"), "{error}");
        let stored: VirtualDefinition = serde_json::from_str(wrong).unwrap();
        assert_eq!(stored.items[0].name, "now");
    }
}
