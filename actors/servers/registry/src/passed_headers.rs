//! The setting that says which headers of a client a server gets.

use troupe_protocol::server::{Operation, Transport, may_pass_header};
use troupe_protocol::text::shortened;

use crate::draft::check::is_header_name;
use crate::error::RegistryError;

const FIELD: &str = "pass_headers";
const NAMES_MAX: usize = 16;
const NAME_BYTES_MAX: usize = 200;

/// Checks the names in an operation that has its final transport, and gives them their stored form.
pub(crate) fn check(operation: &mut Operation) -> Result<(), RegistryError> {
    let refused = |detail: &str| Err(RegistryError::field(FIELD, detail.to_owned()));
    let names = &mut operation.pass_headers;
    if names.is_empty() {
        return Ok(());
    }
    let Some(
        Transport::StreamableHttp { headers, .. }
        | Transport::Sse { headers, .. }
        | Transport::OpenApi { headers, .. }
        | Transport::Grpc { headers, .. },
    ) = &operation.transport
    else {
        return refused("can be set only for a server with a URL");
    };
    if names.len() > NAMES_MAX {
        return refused(&format!("has more than {NAMES_MAX} names"));
    }
    // Some servers read `_` as `-`.
    let plain = |name: &str| name.to_ascii_lowercase().replace('_', "-");
    for name in names {
        name.make_ascii_lowercase();
        let fault = if name.len() > NAME_BYTES_MAX || !is_header_name(name) {
            "is not a valid header name; give only the name, such as X-Tenant"
        } else if !may_pass_header(name) {
            "is never passed on, because its name marks a credential or a header of HTTP, MCP or Troupe"
        } else if headers.keys().any(|own| plain(own) == plain(name)) {
            // A client must not replace a credential, or the caller's name.
            "is also in `headers`; remove one of the two"
        } else {
            continue;
        };
        let name = shortened(name, NAME_BYTES_MAX);
        return refused(&format!("has {name:?}, which {fault}"));
    }
    operation.pass_headers.sort();
    operation.pass_headers.dedup();
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::{from_value, json};

    use super::*;

    fn passing(names: &str) -> Operation {
        let transport = Transport::StreamableHttp {
            url: "https://crm.example.com/mcp".into(),
            headers: from_value(json!({ "X-User": "ada" })).unwrap(),
        };
        Operation {
            transport: Some(transport),
            pass_headers: names.split(',').map(str::to_owned).collect(),
            ..Operation::default()
        }
    }

    #[test]
    fn names_are_stored_once_in_lower_case() {
        let mut operation = passing("X-Tenant,Region,x-tenant");
        check(&mut operation).unwrap();
        assert_eq!(operation.pass_headers, ["region", "x-tenant"]);
    }

    #[test]
    fn invalid_names_are_refused() {
        let without_url = Operation {
            transport: None,
            ..passing("X-Tenant")
        };
        for (mut operation, words) in [
            (passing("X-Tenant: a"), "not a valid header name"),
            (passing("Authorization"), "never passed on"),
            (passing("x_user"), "also in `headers`"),
            (passing(&["x"; NAMES_MAX + 1].join(",")), "more than 16"),
            (without_url, "with a URL"),
        ] {
            let error = check(&mut operation).unwrap_err();
            assert!(error.to_string().contains(words), "{error}");
        }
    }
}
