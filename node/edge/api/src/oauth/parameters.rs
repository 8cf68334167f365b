//! The parameters of a query or a form (RFC 6749, section 3.1). Pure.

use std::collections::HashMap;

use troupe_edge::address::resources::mcp_address;
use url::{Url, form_urlencoded};

use super::error::{OAuthErrorKind, OauthError};

/// The MCP address of a client that names none.
pub const DEFAULT_ADDRESS: &str = "/mcp";

/// Not `Debug`: the values can be secrets.
pub struct Parameters(HashMap<String, String>);

impl Parameters {
    /// A parameter without a value counts as absent.
    pub fn parse(encoded: &[u8]) -> Result<Self, OauthError> {
        let mut parameters = HashMap::new();
        for (name, value) in form_urlencoded::parse(encoded) {
            if !value.is_empty() && parameters.insert(name.to_string(), value.into_owned()).is_some() {
                let reason = format!("the parameter `{name}` occurs twice; send each parameter once");
                return Err(OAuthErrorKind::InvalidRequest.because(reason));
            }
        }
        Ok(Self(parameters))
    }

    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    pub fn require(&self, name: &str) -> Result<&str, OauthError> {
        self.get(name).ok_or_else(|| {
            let reason = format!("the parameter `{name}` is missing; send it form-encoded");
            OAuthErrorKind::InvalidRequest.because(reason)
        })
    }

    /// The MCP address in `resource` (RFC 8707), as a path. Whether its server exists is not revealed here.
    pub fn address(&self, issuer: &str) -> Result<Option<String>, OauthError> {
        let Some(resource) = self.get("resource") else {
            return Ok(None);
        };
        let address = address_in(resource, issuer).ok_or_else(|| {
            OAuthErrorKind::InvalidTarget.because(format!(
                "`resource` must be {issuer}/mcp, {issuer}/mcp/servers/NAME or {issuer}/mcp/virtual/NAME"
            ))
        })?;
        Ok(Some(address))
    }
}

fn address_in(resource: &str, issuer: &str) -> Option<String> {
    let resource = Url::parse(resource).ok()?;
    let issuer = Url::parse(issuer).ok()?;
    if resource.origin() != issuer.origin() || resource.fragment().is_some() {
        return None;
    }
    let path = resource.path().trim_end_matches('/');
    match path.strip_prefix(issuer.path().trim_end_matches('/'))? {
        "" => Some(DEFAULT_ADDRESS.to_owned()),
        path => mcp_address(path).map(str::to_owned),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_resource_is_an_mcp_address_of_the_issuer() {
        for (resource, address) in [
            ("https://example.org/troupe", Some("/mcp")),
            ("https://EXAMPLE.org:443/troupe/mcp/", Some("/mcp")),
            (
                "https://example.org/troupe/mcp/servers/time/sse",
                Some("/mcp/servers/time"),
            ),
            (
                "https://example.org/troupe/mcp/virtual/desk/mcp",
                Some("/mcp/virtual/desk"),
            ),
            ("https://example.org/troupe/mcp/servers/time/x", None),
            ("https://example.org/troupe/mcp#x", None),
            ("https://example.org/troupe/api/v1", None),
            ("https://example.org/troupes/mcp", None),
            ("https://example.org/mcp", None),
            ("http://example.org/troupe/mcp", None),
            ("https://example.org.example/troupe/mcp", None),
        ] {
            let found = address_in(resource, "https://example.org/troupe");
            assert_eq!(found.as_deref(), address, "{resource}");
        }
    }

    #[test]
    fn a_parameter_occurs_once() {
        assert!(Parameters::parse(b"state=a&scope=&scope=b").is_ok());
        assert!(Parameters::parse(b"state=a&st%61te=a").is_err());
    }
}
