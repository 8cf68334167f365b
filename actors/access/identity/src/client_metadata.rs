//! What an OAuth client says about itself, in a registration (RFC 7591) or in a document at the URL that is its ID
//! (draft-ietf-oauth-client-id-metadata-document). Pure.

use jsonwebtoken::jwk::{AlgorithmParameters, JwkSet};
use serde::{Deserialize, Serialize};
use troupe_protocol::address::is_on_this_machine;
use troupe_protocol::error::{Code, Coded};
use troupe_protocol::text::is_invisible;
use url::Url;

/// Size limit of a registration or a document.
pub const METADATA_BYTES_MAX: usize = 16 * 1024;
const NAME_CHARS_MAX: usize = 64;
const URL_BYTES_MAX: usize = 1024;
const REDIRECT_URIS_MAX: usize = 16;
const UNNAMED: &str = "Unnamed client";
/// Schemes that a browser handles itself, besides the special ones of the URL standard.
const BROWSER_SCHEMES: [&str; 7] = [
    "about",
    "blob",
    "data",
    "filesystem",
    "javascript",
    "vbscript",
    "view-source",
];

/// Why metadata or a redirect URI is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MetadataError {
    /// `invalid_client_metadata` of RFC 7591.
    #[error("the client's metadata is invalid: {0}")]
    Invalid(String),
    /// `invalid_redirect_uri` of RFC 7591.
    #[error("the client's redirect URI is invalid: {0}")]
    RedirectUri(&'static str),
}

impl Coded for MetadataError {
    fn code(&self) -> Code {
        Code::InvalidField
    }
}

/// How a client authenticates at the token endpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::EnumString)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum AuthMethod {
    None,
    ClientSecretBasic,
    ClientSecretPost,
    PrivateKeyJwt,
}

impl AuthMethod {
    fn has_secret(self) -> bool {
        matches!(self, Self::ClientSecretBasic | Self::ClientSecretPost)
    }
}

/// The fields that Troupe reads. It ignores all others, also the grant types.
#[derive(Deserialize)]
struct SentMetadata {
    client_id: Option<String>,
    client_secret: Option<serde::de::IgnoredAny>,
    client_name: Option<String>,
    redirect_uris: Option<Vec<String>>,
    token_endpoint_auth_method: Option<String>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
    jwks: Option<JwkSet>,
    jwks_uri: Option<String>,
}

impl SentMetadata {
    fn parse(json: &[u8]) -> Result<Self, MetadataError> {
        if json.len() > METADATA_BYTES_MAX {
            return Err(invalid(format!("it exceeds {METADATA_BYTES_MAX} bytes")));
        }
        serde_json::from_slice(json).map_err(|error| invalid(error.to_string()))
    }

    /// The named methods that Troupe has, the preferred one first.
    fn methods(&self, default: AuthMethod) -> Vec<AuthMethod> {
        let further = self.token_endpoint_auth_methods_supported.iter().flatten();
        let names: Vec<&String> = self.token_endpoint_auth_method.iter().chain(further).collect();
        if names.is_empty() {
            return vec![default];
        }
        let mut methods = Vec::new();
        for name in names {
            if let Ok(method) = name.parse::<AuthMethod>()
                && !methods.contains(&method)
            {
                methods.push(method);
            }
        }
        methods
    }
}

/// The checked metadata of a client. The fields have the names of RFC 7591, so the response to a registration can contain them.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientMetadata {
    client_name: String,
    redirect_uris: Vec<String>,
    token_endpoint_auth_method: AuthMethod,
    /// Empty unless the client has several methods.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    token_endpoint_auth_methods_supported: Vec<AuthMethod>,
    pub(crate) jwks: Option<JwkSet>,
    pub(crate) jwks_uri: Option<Url>,
}

impl ClientMetadata {
    /// Reads a registration.
    pub fn parse(json: &[u8]) -> Result<Self, MetadataError> {
        let sent = SentMetadata::parse(json)?;
        let methods = sent.methods(AuthMethod::ClientSecretBasic);
        Self::checked(sent, methods)
    }

    /// Reads the document that was fetched from the URL `client_id`.
    pub(crate) fn parse_document(json: &[u8], client_id: &str) -> Result<Self, MetadataError> {
        let sent = SentMetadata::parse(json)?;
        if sent.client_id.as_deref() != Some(client_id) {
            return Err(invalid("client_id must be the URL of the document"));
        }
        let mut methods = sent.methods(AuthMethod::None);
        if sent.client_secret.is_some() || methods.first().is_some_and(|method| method.has_secret()) {
            return Err(invalid(
                "a client with a metadata document has no secret; use none or private_key_jwt",
            ));
        }
        methods.retain(|method| !method.has_secret());
        Self::checked(sent, methods)
    }

    fn checked(sent: SentMetadata, methods: Vec<AuthMethod>) -> Result<Self, MetadataError> {
        let redirect_uris = sent.redirect_uris.unwrap_or_default();
        if !(1..=REDIRECT_URIS_MAX).contains(&redirect_uris.len()) {
            return Err(invalid(format!(
                "redirect_uris must have 1 to {REDIRECT_URIS_MAX} entries"
            )));
        }
        for uri in &redirect_uris {
            redirect_url(uri)?;
        }
        let Some(&preferred) = methods.first() else {
            return Err(invalid(
                "token_endpoint_auth_method must be none, client_secret_basic, client_secret_post or private_key_jwt",
            ));
        };
        let (jwks, jwks_uri) = match (sent.jwks, sent.jwks_uri) {
            _ if !methods.contains(&AuthMethod::PrivateKeyJwt) => (None, None),
            (Some(set), None) if set.keys.iter().any(|key| is_shared(&key.algorithm)) => {
                return Err(invalid("jwks must contain only public keys"));
            }
            (Some(set), None) => (Some(set), None),
            (None, Some(uri)) => (None, Some(document_url("jwks_uri", &uri)?)),
            _ => return Err(invalid("private_key_jwt needs either jwks or jwks_uri")),
        };
        Ok(Self {
            client_name: shown_name(&sent.client_name.unwrap_or_default()),
            redirect_uris,
            token_endpoint_auth_method: preferred,
            token_endpoint_auth_methods_supported: if methods.len() > 1 { methods } else { Vec::new() },
            jwks,
            jwks_uri,
        })
    }

    /// What a program on the person's computer could have registered, for a client whose document is out of reach. `None` unless the
    /// browser returns to a loopback address.
    pub(crate) fn of_local_program(name: &str, redirect_uri: &str) -> Option<Self> {
        let url = redirect_url(redirect_uri).ok()?;
        (url.is_special() && is_on_this_machine(&url)).then(|| Self {
            client_name: shown_name(name),
            redirect_uris: vec![redirect_uri.to_owned()],
            token_endpoint_auth_method: AuthMethod::None,
            token_endpoint_auth_methods_supported: Vec::new(),
            jwks: None,
            jwks_uri: None,
        })
    }

    /// The name that the client claims. It is never empty.
    pub fn name(&self) -> &str {
        &self.client_name
    }

    /// Whether the client gets a secret when it registers.
    pub fn has_secret_method(&self) -> bool {
        self.allows(AuthMethod::ClientSecretBasic) || self.allows(AuthMethod::ClientSecretPost)
    }

    pub fn allows(&self, method: AuthMethod) -> bool {
        self.token_endpoint_auth_method == method
            || self.token_endpoint_auth_methods_supported.contains(&method)
    }

    /// Where the browser returns to: the requested URI if the client lists it, or else the client's only one.
    pub fn redirect_uri(&self, asked: Option<&str>) -> Result<Url, MetadataError> {
        let asked = match (asked, self.redirect_uris.as_slice()) {
            (Some(asked), _) => asked,
            (None, [only]) => only.as_str(),
            (None, _) => {
                return Err(MetadataError::RedirectUri(
                    "the client has several; send redirect_uri",
                ));
            }
        };
        let url = redirect_url(asked)?;
        let is_asked = |listed: &String| listed == asked || is_loopback_at_any_port(listed, &url);
        if !self.redirect_uris.iter().any(is_asked) {
            return Err(MetadataError::RedirectUri(
                "it is not one of the client's redirect_uris",
            ));
        }
        Ok(url)
    }
}

fn invalid(reason: impl Into<String>) -> MetadataError {
    MetadataError::Invalid(reason.into())
}

fn is_shared(key: &AlgorithmParameters) -> bool {
    matches!(key, AlgorithmParameters::OctetKey(_))
}

fn shown_name(claimed: &str) -> String {
    let visible = claimed
        .trim()
        .chars()
        .filter(|character| !is_invisible(*character));
    let name: String = visible.take(NAME_CHARS_MAX).collect();
    match name.trim() {
        "" => UNNAMED.to_owned(),
        name => name.to_owned(),
    }
}

/// A URL of bounded length without credentials and fragment.
fn plain_url(text: &str) -> Option<Url> {
    let url = Url::parse(text).ok()?;
    let has_credentials = !url.username().is_empty() || url.password().is_some();
    (text.len() <= URL_BYTES_MAX && !has_credentials && url.fragment().is_none()).then_some(url)
}

/// The URL of a document that Troupe fetches. Only the normal form is accepted, so that the text shows where it leads.
pub(crate) fn document_url(field: &str, text: &str) -> Result<Url, MetadataError> {
    let url =
        plain_url(text).filter(|url| url.scheme() == "https" && url.path() != "/" && url.as_str() == text);
    url.ok_or_else(|| {
        invalid(format!(
            "{field} must be a normalized https:// URL of at most {URL_BYTES_MAX} bytes, with a path and without \
             credentials or a fragment"
        ))
    })
}

/// A URL to which the consent page may navigate.
fn redirect_url(text: &str) -> Result<Url, MetadataError> {
    let url = plain_url(text).ok_or(MetadataError::RedirectUri(
        "use an absolute URL of at most 1 KiB, without credentials or a fragment",
    ))?;
    let is_allowed = match url.scheme() {
        "https" => true,
        "http" => is_on_this_machine(&url),
        scheme => !url.is_special() && !url.cannot_be_a_base() && !BROWSER_SCHEMES.contains(&scheme),
    };
    if !is_allowed {
        return Err(MetadataError::RedirectUri(
            "use https://, http:// with a loopback address, or the application's own scheme",
        ));
    }
    Ok(url)
}

/// A native application listens on whichever port is free (RFC 8252, section 7.3).
fn is_loopback_at_any_port(listed: &str, asked: &Url) -> bool {
    let Ok(mut listed) = Url::parse(listed) else {
        return false;
    };
    listed.is_special()
        && is_on_this_machine(&listed)
        && listed.set_port(asked.port()).is_ok()
        && listed == *asked
}

/// What Troupe can verify of a client: the host of its metadata document, or else that of the redirect URI.
pub fn site_of(client_id: &str, redirect_uri: &Url) -> String {
    let document = document_url("client_id", client_id).ok();
    let url = document.as_ref().unwrap_or(redirect_uri);
    if !url.is_special() {
        return format!("{}:", url.scheme());
    }
    if is_on_this_machine(url) {
        return "localhost".to_owned();
    }
    url.host_str().unwrap_or_default().to_owned()
}
