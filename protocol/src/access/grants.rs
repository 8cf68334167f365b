//! Grants: what a person has permitted an MCP client that signs in with OAuth, and the consent that creates one.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The client that holds a key through OAuth tokens, and where it may use them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Grant {
    /// ID of the client: the URL of its metadata document, or the ID of its registration.
    pub client_id: String,
    /// Name that the client gives itself. It is not verified.
    pub client_name: String,
    /// Host of the client's metadata document, or else of its redirect URI.
    pub site: String,
    /// Path at which the tokens work: `/mcp`, `/mcp/servers/NAME` or `/mcp/virtual/NAME`.
    pub address: String,
}

impl Grant {
    /// The server at whose own address the tokens work.
    pub fn server(&self) -> Option<&str> {
        self.address.strip_prefix("/mcp/servers/")
    }

    /// The virtual server at whose address the tokens work.
    pub fn virtual_server(&self) -> Option<&str> {
        self.address.strip_prefix("/mcp/virtual/")
    }
}

/// A client's authorization request, with the person's decision.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ConsentRequest {
    /// Query string of the request to `/oauth/authorize`.
    pub query: String,
    /// Whether the person approves. Default: false.
    #[serde(default)]
    pub is_approved: bool,
    /// Permit only tools that their servers mark as read-only. Default: false.
    #[serde(default)]
    pub read_only: bool,
    /// Permit only these servers, at least one. Default: all, also later ones.
    pub servers: Option<Vec<String>>,
}

/// Result of a person's decision.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConsentAnswer {
    /// URL that returns the browser to the client.
    pub redirect_url: String,
}

/// What a client asks a person to approve.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Consent {
    /// Name that the client gives itself. It is not verified.
    pub client_name: String,
    /// Host of the client's metadata document, or else of its redirect URI.
    pub site: String,
    /// Host to which the browser returns.
    pub redirect_site: String,
    /// Whether the browser returns to a program on the person's computer.
    pub is_local: bool,
    /// URL of the MCP address that the client asks for.
    pub address: String,
    /// Servers that the client would reach today. The server `troupe` reads the person's documents.
    #[serde(default)]
    pub servers: Vec<String>,
    /// Why this person cannot approve the request.
    pub refusal: Option<String>,
    /// With a refusal: the URL that reports it to the client.
    pub return_url: Option<String>,
}
