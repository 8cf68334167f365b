//! Which credentials a request carries, and where.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use secrecy::{ExposeSecret, SecretString};
use serde_json::Value;

use super::document::Document;
use super::style::ParameterLocation;

/// Sets of schemes with which an operation can be called, and schemes of a set: each operation has a copy.
const ALTERNATIVES_MAX: usize = 32;

/// The credentials that an operation needs: all schemes of one of several sets. Without sets it needs none. Nothing when the
/// document does not say.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct SecurityRequirements(Option<Vec<Vec<String>>>);

impl SecurityRequirements {
    pub fn read(security: Option<&Value>) -> Self {
        let Some(sets) = security.and_then(Value::as_array) else {
            return Self(None);
        };
        let names = |set: &Value| {
            let schemes = set.as_object().into_iter().flatten();
            schemes
                .map(|(name, _)| name.clone())
                .take(ALTERNATIVES_MAX)
                .collect()
        };
        Self(Some(sets.iter().map(names).take(ALTERNATIVES_MAX).collect()))
    }
}

/// How one scheme's credential is carried.
#[derive(Debug, Clone, PartialEq, Eq)]
enum CredentialLocation {
    /// As it is, under this name.
    Key { place: ParameterLocation, name: String },
    /// `Authorization: Basic`, of `user:password`.
    Basic,
    /// `Authorization: Bearer`. Tokens of OAuth 2 and OpenID Connect travel so too.
    Bearer,
    /// `Authorization`, with whatever was given: a scheme of HTTP that is not known here.
    Other,
}

impl CredentialLocation {
    fn read(scheme: &Value) -> Option<Self> {
        let text = |member: &str| scheme[member].as_str();
        match text("type")? {
            "apiKey" => {
                let place = text("in")?
                    .parse()
                    .ok()
                    .filter(|place| *place != ParameterLocation::Path)?;
                let name = text("name")?.to_owned();
                Some(Self::Key { place, name })
            }
            "http" => Some(match text("scheme")?.to_ascii_lowercase().as_str() {
                "basic" => Self::Basic,
                "bearer" => Self::Bearer,
                _ => Self::Other,
            }),
            "oauth2" | "openIdConnect" => Some(Self::Bearer),
            _ => None,
        }
    }
}

/// Whether the document has a security scheme of this name that takes a credential.
pub(super) fn takes_credential(document: &Document, scheme: &str) -> bool {
    let mut schemes = document.security_schemes();
    schemes.any(|(name, described)| name == scheme && CredentialLocation::read(described).is_some())
}

/// The command that sets credentials of a registered server.
pub(super) fn command_to_set(server: &str, schemes: &[String]) -> String {
    let options: Vec<String> = schemes
        .iter()
        .map(|scheme| format!("--secret {scheme}=VALUE"))
        .collect();
    format!("troupe server set {server} {}", options.join(" "))
}

/// The note on a registered server without a credential that operations require.
pub fn missing_credential_note(server: &str, scheme: &str) -> String {
    let command = command_to_set(server, &[scheme.to_owned()]);
    format!(
        "{}; set the credential with `{command}`",
        missing_credential(scheme)
    )
}

/// Whether a note is about a missing credential: of this scheme, or of any.
pub fn is_missing_credential_note(note: &str, scheme: Option<&str>) -> bool {
    match scheme {
        Some(scheme) => note.starts_with(&missing_credential(scheme)),
        None => note.starts_with(MISSING_CREDENTIAL),
    }
}

const MISSING_CREDENTIAL: &str = "no credential is set for the security scheme ";

fn missing_credential(scheme: &str) -> String {
    format!("{MISSING_CREDENTIAL}`{scheme}`, which operations require")
}

/// A credential where it goes. Not shown: it is in clear.
pub(super) struct Credential {
    pub place: ParameterLocation,
    pub name: String,
    pub value: SecretString,
}

/// The credentials that were given for a document's schemes.
pub(super) struct Credentials(BTreeMap<String, Credential>);

impl Credentials {
    /// Fits what was given to the schemes of the document; what fits none is named.
    pub fn new(document: &Document, given: &BTreeMap<String, SecretString>) -> (Self, Vec<String>) {
        let mut credentials = BTreeMap::new();
        for (name, scheme) in document.security_schemes() {
            if let (Some(value), Some(location)) = (given.get(name), CredentialLocation::read(scheme)) {
                credentials.insert(name.to_owned(), location.carry(value));
            }
        }
        let unknown = given.keys().filter(|name| !credentials.contains_key(*name));
        let unknown = unknown.cloned().collect();
        (Self(credentials), unknown)
    }

    /// The credentials of a request: those of the first set that is complete, or all when the document does not say. `Err`
    /// names the schemes of the first set that lack a credential; the request can still succeed with the server's headers.
    pub fn for_demands(&self, demands: &SecurityRequirements) -> Result<Vec<&Credential>, Vec<String>> {
        let Some(demanded) = &demands.0 else {
            return Ok(self.0.values().collect());
        };
        if demanded.is_empty() {
            return Ok(Vec::new());
        }
        let complete = |set: &Vec<String>| {
            set.iter()
                .map(|name| self.0.get(name))
                .collect::<Option<Vec<_>>>()
        };
        // A set with credentials before one without, which is valid without credentials but may give less access.
        let mut sets: Vec<&Vec<String>> = demanded.iter().collect();
        sets.sort_by_key(|set| set.is_empty());
        if let Some(credentials) = sets.iter().find_map(|set| complete(set)) {
            return Ok(credentials);
        }
        let missing = sets[0].iter().filter(|name| !self.0.contains_key(*name));
        Err(missing.cloned().collect())
    }
}

impl CredentialLocation {
    fn carry(self, given: &SecretString) -> Credential {
        let authorization = |value: String| Credential {
            place: ParameterLocation::Header,
            name: "authorization".to_owned(),
            value: value.into(),
        };
        let clear = given.expose_secret();
        let with_scheme = |scheme: &str, value: &str| {
            let has_scheme = value
                .get(..=scheme.len())
                .is_some_and(|begin| begin.eq_ignore_ascii_case(&format!("{scheme} ")));
            authorization(if has_scheme {
                value.to_owned()
            } else {
                format!("{scheme} {value}")
            })
        };
        match self {
            Self::Key { place, name } => Credential {
                place,
                name,
                value: given.clone(),
            },
            Self::Basic if clear.contains(':') => with_scheme("Basic", &STANDARD.encode(clear)),
            Self::Basic => with_scheme("Basic", clear),
            Self::Bearer => with_scheme("Bearer", clear),
            Self::Other => authorization(clear.to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::json;

    fn document() -> Document {
        Document::read(
            &json!({
                "openapi": "3.1.0", "paths": {},
                "components": {"securitySchemes": {
                    "key": {"type": "apiKey", "in": "query", "name": "api_key"},
                    "basic": {"type": "http", "scheme": "Basic"},
                    "token": {"type": "http", "scheme": "bearer"},
                    "oauth": {"type": "oauth2", "flows": {}},
                    "tls": {"type": "mutualTLS"},
                }},
            })
            .to_string(),
        )
        .unwrap()
    }

    #[test]
    fn credentials_go_where_their_schemes_say() {
        let given = ["key", "basic", "token", "oauth", "tls", "nothing"]
            .map(|name| (name.to_owned(), SecretString::from(format!("u:{name}"))));
        let (credentials, unknown) = Credentials::new(&document(), &BTreeMap::from(given));
        assert_eq!(unknown, ["nothing", "tls"]);
        let carried = |security: Value| {
            let demands = SecurityRequirements::read(Some(&security));
            let carried = credentials.for_demands(&demands).unwrap();
            let shown = carried.into_iter().map(|credential| {
                let place: &str = credential.place.into();
                format!("{place} {}={}", credential.name, credential.value.expose_secret())
            });
            shown.collect::<Vec<_>>()
        };
        assert_eq!(carried(json!([{"key": []}])), ["query api_key=u:key"]);
        assert_eq!(
            carried(json!([{"basic": []}])),
            ["header authorization=Basic dTpiYXNpYw=="]
        );
        assert_eq!(
            carried(json!([{"oauth": ["a"]}])),
            ["header authorization=Bearer u:oauth"]
        );
        assert_eq!(
            carried(json!([{}, {"tls": []}, {"token": [], "key": []}])),
            ["header authorization=Bearer u:token", "query api_key=u:key"]
        );
        assert_eq!(carried(json!([])), Vec::<String>::new());
        let unsaid = credentials
            .for_demands(&SecurityRequirements::read(None))
            .unwrap();
        assert_eq!(unsaid.len(), 4);
    }

    #[test]
    fn missing_values_are_named() {
        let (credentials, _) = Credentials::new(&document(), &BTreeMap::new());
        let demands = SecurityRequirements::read(Some(&json!([{"token": [], "key": []}])));
        let missing = credentials.for_demands(&demands).err().unwrap();
        assert_eq!(missing, ["token", "key"]);
        let optional = SecurityRequirements::read(Some(&json!([{}, {"token": []}])));
        assert!(credentials.for_demands(&optional).unwrap().is_empty());
    }
}
