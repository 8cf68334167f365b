//! The headers of clients that a server may get.

use super::hidden_args::names_credential;

/// Headers that belong to one connection or message, or that Troupe sets itself.
const RESERVED_PREFIXES: [&str; 5] = ["accept-encoding", "content-", "mcp-", "proxy-", "x-troupe-"];
const OF_CONNECTION: [&str; 5] = ["connection", "keep-alive", "te", "transfer-encoding", "upgrade"];
const OF_MESSAGE: [&str; 5] = ["accept", "expect", "host", "last-event-id", "trailer"];

/// Whether a client's header of this name, in any case, may be passed on to a server. Credentials never are.
pub fn may_pass_header(name: &str) -> bool {
    // Some servers read `_` as `-`.
    let name = name.to_ascii_lowercase().replace('_', "-");
    let is_credential = names_credential(&name) || name.contains("cookie");
    let has_reserved_prefix = RESERVED_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
    let is_reserved = OF_CONNECTION.contains(&name.as_str()) || OF_MESSAGE.contains(&name.as_str());
    !is_credential && !has_reserved_prefix && !is_reserved
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_and_headers_of_the_protocols_are_not_passed() {
        let refused = "Authorization Proxy-Authorization Cookie X-API-Key X-Auth-Token Mcp-Session-Id mcp_session_id Host TE \
                       Connection Content-Length Accept Accept-Encoding X-Troupe-Principal";
        for name in refused.split(' ') {
            assert!(!may_pass_header(name), "{name}");
        }
        for name in ["X-Tenant", "tenant", "Accept-Language", "x-request-id"] {
            assert!(may_pass_header(name), "{name}");
        }
    }
}
