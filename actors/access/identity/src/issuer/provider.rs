//! What differs between providers of accounts, as their documentation says.

use url::Url;

use super::claims::TokenClaims;

/// Who runs an authorization server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProviderKind {
    /// One that keeps to the standards.
    Standard,
    /// Microsoft Entra ID. An API gets tokens of version 1 unless its manifest says otherwise; they name this issuer.
    Entra { issuer_v1: String },
    /// Google, whose access tokens are opaque and are checked at this address.
    Google { token_info: Url },
    /// GitHub, which has OAuth without OpenID Connect, and this API.
    GitHub { api: Url },
}

impl ProviderKind {
    /// The provider behind this issuer address.
    pub fn of(issuer: &Url) -> Self {
        let host = issuer.host_str().unwrap_or_default();
        let of_address =
            |address: &str, provider: fn(Url) -> Self| Url::parse(address).map_or(Self::Standard, provider);
        match host {
            "login.microsoftonline.com" => match issuer.path().trim_matches('/').split_once('/') {
                Some((tenant, "v2.0")) => Self::Entra {
                    issuer_v1: format!("https://sts.windows.net/{tenant}/"),
                },
                _ => Self::Standard,
            },
            "accounts.google.com" => of_address("https://oauth2.googleapis.com/tokeninfo", |token_info| {
                Self::Google { token_info }
            }),
            "github.com" => of_address("https://api.github.com/", |api| Self::GitHub { api }),
            _ if host.ends_with(".ghe.com") => {
                of_address(&format!("https://api.{host}/"), |api| Self::GitHub { api })
            }
            _ => Self::Standard,
        }
    }

    /// A GitHub Enterprise Server, which can have any address.
    pub fn github_server(issuer: &Url) -> Self {
        let mut api = issuer.clone();
        api.set_path("/api/v3/");
        api.set_query(None);
        Self::GitHub { api }
    }

    /// What keeps strangers out, where everyone can have an account.
    pub fn needs_users(&self) -> Option<&'static str> {
        match self {
            Self::Standard | Self::Entra { .. } => None,
            Self::Google { .. } => {
                Some("role_claim = \"hd\" and users = [\"example.org\"], the domain of your Google Workspace")
            }
            Self::GitHub { .. } => {
                Some("role_claim = \"groups\" and users = [\"ORGANISATION\"], your organisation at GitHub")
            }
        }
    }

    /// What the browser sign-in requests where the settings name no scopes. Many refuse a request without any.
    pub fn scope_default(&self) -> &'static str {
        match self {
            Self::GitHub { .. } => "read:org",
            _ => "openid",
        }
    }

    /// The value of `prompt` with which a person can choose another account.
    pub(super) fn prompt_for_another_account(&self) -> &'static str {
        match self {
            Self::Google { .. } | Self::GitHub { .. } => "select_account",
            Self::Standard | Self::Entra { .. } => "login",
        }
    }

    /// Whether the browser sign-in may say for which API the access token shall be. These refuse addresses that are not registered
    /// with them, or parameters that they do not know.
    pub(super) fn knows_resources(&self) -> bool {
        matches!(self, Self::Standard)
    }

    /// Whether the browser sign-in requests this scope. Entra's ID tokens need no scopes of APIs, and an app that requests a token for
    /// itself is refused.
    pub(super) fn needs_at_sign_in(&self, scope: &str) -> bool {
        !matches!(self, Self::Entra { .. }) || !scope.contains("://")
    }

    /// Whether its user info can have more than its ID tokens.
    pub(super) fn has_user_info(&self) -> bool {
        matches!(self, Self::Standard | Self::Google { .. })
    }

    /// The claims that stand in for this one as the name of an account. Entra's tokens of version 1 have no `preferred_username`,
    /// and the introspection of Zitadel and Salesforce calls it `username` (RFC 7662, section 2.2).
    pub(super) fn other_names_of(&self, name_claim: &str) -> &'static [&'static str] {
        match (self, name_claim) {
            (Self::Entra { .. }, "preferred_username") => &["upn", "unique_name"],
            (Self::Standard, "preferred_username") => &["username"],
            _ => &[],
        }
    }

    /// Another name of the same issuer.
    pub(super) fn other_issuer(&self) -> Option<&str> {
        match self {
            Self::Entra { issuer_v1 } => Some(issuer_v1),
            Self::Google { .. } => Some("accounts.google.com"),
            Self::Standard | Self::GitHub { .. } => None,
        }
    }

    /// Whether two audiences name the same API. Entra writes the ID of an app with and without a scheme, by the token's version.
    pub(super) fn is_same_audience(&self, one: &str, other: &str) -> bool {
        let app = |audience: &str| audience.trim_start_matches("api://").to_owned();
        one == other || (matches!(self, Self::Entra { .. }) && app(one) == app(other))
    }

    /// Whether access tokens have such claims. Those of Entra name the client; its ID tokens do not.
    pub(super) fn gives_access_tokens_like(&self, claims: &TokenClaims) -> bool {
        let names_client = claims.contains_key("azp") || claims.contains_key("appid");
        !matches!(self, Self::Entra { .. }) || names_client
    }

    /// How its opaque tokens begin, if all do.
    pub(super) fn opaque_prefix(&self) -> Option<&'static str> {
        match self {
            Self::Google { .. } => Some("ya29."),
            Self::GitHub { .. } => Some("gh"),
            Self::Standard | Self::Entra { .. } => None,
        }
    }

    /// Whether an opaque token has its form.
    pub(super) fn issues_opaque(&self, token: &str) -> bool {
        let rest = self.opaque_prefix().and_then(|prefix| token.strip_prefix(prefix));
        match self {
            // gho_ for OAuth apps, ghu_ for GitHub Apps
            Self::GitHub { .. } => rest.is_some_and(|rest| rest.get(1..2) == Some("_")),
            _ => rest.is_some(),
        }
    }
}
