//! `[oauth]`: authorization servers whose accounts are accepted, and Troupe's own.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use troupe_identity::issuer::{Introspection, ProviderKind};
use troupe_protocol::{access::Role, address::is_on_this_machine, pattern};
use url::Url;

use super::{Bounded, ConfigError, HOUR_MS, HttpUrl, MINUTE_MS, address::is_local};

/// `[oauth]`, and each `[[oauth.issuers]]`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct OauthConfig {
    /// The authorization server whose accounts are accepted; empty: none.
    pub issuer: HttpUrl,
    /// The kind of authorization server.
    pub provider: ProviderChoice,
    /// Public address of the cluster; empty: `edge.public_url`. In `[oauth]` only.
    pub url: HttpUrl,
    /// Whether all MCP endpoints are one resource. In `[oauth]` only.
    pub one_resource: bool,
    /// Additional audience that only tokens for the cluster have; empty: none.
    pub audience: String,
    /// Scopes that clients request.
    pub scopes: Vec<String>,
    /// Client ID of the web UI, for people who sign in with an account; empty: people sign in with a key.
    pub client_id: String,
    /// File with the client secret; empty: none.
    pub client_secret_file: String,
    /// Client IDs of MCP clients that an administrator registered.
    pub mcp_client_ids: Vec<String>,
    /// Which access tokens the authorization server checks for Troupe.
    pub introspection: Introspection,
    /// Cache time for the results of `introspection`.
    pub introspection_age_ms: Bounded<0, HOUR_MS>,
    /// The claim with the stable ID of an account.
    pub subject_claim: String,
    /// The claim with the displayed name of an account.
    pub name_claim: String,
    /// The claim with roles, groups or scopes that grant a role.
    pub role_claim: String,
    /// The claim with groups for access rules.
    pub group_claim: String,
    /// Prefix that Troupe adds to each of these groups.
    pub group_prefix: String,
    /// Further claims that conditions of access rules can read.
    pub rule_claims: Vec<String>,
    /// Values of the role claim that grant the role user; none: every account has this role.
    pub users: Vec<String>,
    pub operators: Vec<String>,
    pub admins: Vec<String>,
    /// How long the keys of a user with accounts work after the last sign-in or new token; 0: the default. In `[oauth]` only.
    pub sign_in_age_ms_max: Bounded<0, { 365 * 24 * HOUR_MS }>,
    /// Whether Troupe issues tokens to MCP clients. In `[oauth]` only.
    pub own_server: AutoSwitch,
    /// Patterns for the sites of clients that may get such tokens; none: all. In `[oauth]` only.
    pub clients_allowed: Vec<String>,
    /// Hosts without a public address whose metadata documents of clients are fetched. In `[oauth]` only.
    pub private_client_hosts: Vec<String>,
    /// Further authorization servers. In `[oauth]` only.
    pub issuers: Vec<OauthConfig>,
}

/// A switch that can follow other settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AutoSwitch {
    Auto,
    On,
    Off,
}

/// A kind of authorization server.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProviderChoice {
    /// Detected from the address.
    #[default]
    Auto,
    /// Expects the standards only.
    Standard,
    /// GitHub Enterprise Server, which can have any address.
    Github,
}

impl Default for OauthConfig {
    fn default() -> Self {
        Self {
            issuer: HttpUrl::default(),
            provider: ProviderChoice::Auto,
            url: HttpUrl::default(),
            one_resource: false,
            audience: String::new(),
            scopes: Vec::new(),
            client_id: String::new(),
            client_secret_file: String::new(),
            mcp_client_ids: Vec::new(),
            introspection: Introspection::Off,
            introspection_age_ms: const { Bounded::new(MINUTE_MS) },
            subject_claim: "sub".to_owned(),
            name_claim: "sub".to_owned(),
            role_claim: "roles".to_owned(),
            group_claim: "groups".to_owned(),
            group_prefix: String::new(),
            rule_claims: Vec::new(),
            users: Vec::new(),
            operators: Vec::new(),
            admins: Vec::new(),
            sign_in_age_ms_max: const { Bounded::new(0) },
            own_server: AutoSwitch::Auto,
            clients_allowed: Vec::new(),
            private_client_hosts: Vec::new(),
            issuers: Vec::new(),
        }
    }
}

impl OauthConfig {
    /// The settings of each authorization server, with its address.
    pub fn servers(&self) -> impl Iterator<Item = (Url, &Self)> {
        let all = std::iter::once(self).chain(&self.issuers);
        all.filter_map(|server| Some((server.issuer.get()?, server)))
    }

    /// Whether Troupe is an authorization server for its users.
    pub fn has_own_server(&self) -> bool {
        match self.own_server {
            AutoSwitch::Auto => self.issuer.as_str().is_empty() && self.issuers.is_empty(),
            AutoSwitch::On => true,
            AutoSwitch::Off => false,
        }
    }

    /// Whether clients of this site may get and use Troupe's own tokens.
    pub fn allows_site(&self, site: &str) -> bool {
        self.clients_allowed.is_empty() || pattern::matches_any(&self.clients_allowed, site)
    }

    /// The kind of authorization server at this address.
    pub fn provider_of(&self, issuer: &Url) -> ProviderKind {
        match self.provider {
            ProviderChoice::Auto => ProviderKind::of(issuer),
            ProviderChoice::Standard => ProviderKind::Standard,
            ProviderChoice::Github => ProviderKind::github_server(issuer),
        }
    }

    /// The scopes that MCP clients should request; none if that depends on the authorization server.
    pub fn client_scopes(&self) -> &[String] {
        let mut servers = self.servers().map(|(_, server)| server.scopes.as_slice());
        let first = servers.next().unwrap_or_default();
        if servers.all(|scopes| scopes == first) {
            first
        } else {
            &[]
        }
    }

    /// The values of the role claim that grant this role.
    pub fn wanted_for(&self, role: Role) -> &[String] {
        match role {
            Role::User => &self.users,
            Role::Operator => &self.operators,
            Role::Admin => &self.admins,
        }
    }

    /// How long the result of a token check is used.
    pub fn introspection_age(&self) -> Duration {
        self.introspection_age_ms.millis()
    }

    /// How long the keys of a user with accounts work after the last sign-in or new token; `None`: without end.
    pub fn sign_in_age_max(&self) -> Option<Duration> {
        Some(self.sign_in_age_ms_max.millis()).filter(|age| !age.is_zero())
    }

    /// Without encryption, tokens could be stolen; without a known audience, they prove nothing.
    pub(super) fn check(&self, public_url: Option<Url>) -> Result<(), ConfigError> {
        let conflict = |what: String| Err(ConfigError::Conflict(what));
        self.check_list()?;
        let mut sites = self.clients_allowed.iter().chain(&self.private_client_hosts);
        if let Some(site) = sites.find(|site| site.contains('/') || **site != site.to_lowercase()) {
            return conflict(format!(
                "{site:?} in oauth.clients_allowed or oauth.private_client_hosts is not a host; write hosts in \
                 lower case and without scheme and path, such as chat.example.org"
            ));
        }
        if let Some(site) = self
            .clients_allowed
            .iter()
            .find(|site| is_other_name_of_localhost(site))
        {
            return conflict(format!(
                "{site:?} in oauth.clients_allowed admits no client; write \"localhost\", which stands for all \
                 loopback addresses and ports"
            ));
        }
        if self.servers().next().is_none() {
            return Ok(());
        }
        for (issuer, server) in self.servers() {
            server.check_server(&issuer)?;
        }
        match (public_url, self.url.get()) {
            (Some(_), _) => Ok(()),
            (None, Some(_)) => conflict(
                "oauth.url must have only scheme, host and port; for a URL with a path, set edge.public_url instead"
                    .to_owned(),
            ),
            (None, None) => conflict(
                "oauth.issuer is set but edge.public_url is not; set edge.public_url to the address at which \
                 clients reach the cluster, such as https://troupe.example.org"
                    .to_owned(),
            ),
        }
    }

    /// Checks settings that only one authorization server can have.
    fn check_list(&self) -> Result<(), ConfigError> {
        let conflict = |what: String| Err(ConfigError::Conflict(what));
        for server in &self.issuers {
            if server.issuer.get().is_none() {
                return conflict(
                    "an entry of [[oauth.issuers]] has no `issuer`; set `issuer` to the URL of the \
                     authorization server, such as https://id.example.org"
                        .to_owned(),
                );
            }
            let has_age = server.sign_in_age_max().is_some();
            let is_about_clients = server.own_server != AutoSwitch::Auto
                || !server.clients_allowed.is_empty()
                || !server.private_client_hosts.is_empty();
            let is_about_resources = server.url.get().is_some() || server.one_resource;
            if is_about_resources || is_about_clients || has_age || !server.issuers.is_empty() {
                let issuer = server.issuer.as_str();
                return conflict(format!(
                    "the entry for {issuer} in [[oauth.issuers]] must not have the settings `url`, \
                     `one_resource`, `sign_in_age_ms_max`, `own_server`, `clients_allowed`, `private_client_hosts` \
                     and `issuers`, which belong in [oauth]"
                ));
            }
        }
        let mut known: Vec<&str> = Vec::new();
        for (_, server) in self.servers() {
            let issuer = server.issuer.as_str().trim_end_matches('/');
            if known.contains(&issuer) {
                return conflict(format!(
                    "the authorization server {issuer} occurs twice in [oauth] and [[oauth.issuers]]; remove \
                     one of the two entries"
                ));
            }
            known.push(issuer);
        }
        // An opaque token does not say who has issued it, and no other server may see it.
        let introspects = |(issuer, server): &(Url, &Self)| {
            server.introspection != Introspection::Off && server.provider_of(issuer).needs_users().is_none()
        };
        let mut introspecting = self.servers().filter(introspects);
        if let (Some((one, _)), Some((other, _))) = (introspecting.next(), introspecting.next()) {
            return conflict(format!(
                "oauth.introspection is on for {one} and {other}; turn introspection on for one authorization \
                 server only"
            ));
        }
        Ok(())
    }

    fn check_server(&self, issuer: &Url) -> Result<(), ConfigError> {
        let conflict = |what: String| Err(ConfigError::Conflict(what));
        if issuer.scheme() != "https" && !is_local(issuer) {
            return conflict(format!(
                "oauth.issuer is {issuer}, but must use https://; http:// is allowed only for a server on this machine"
            ));
        }
        let strangers = self.provider_of(issuer).needs_users();
        if let Some(instead) = strangers
            && self.users.is_empty()
        {
            return conflict(format!(
                "oauth.users is empty, so every account of {issuer} could use Troupe; set {instead}"
            ));
        }
        if self.client_id.is_empty() && (strangers.is_some() || self.introspection != Introspection::Off) {
            return conflict(format!(
                "oauth.client_id is not set; register Troupe as a client at {issuer}, then set oauth.client_id and \
                 oauth.client_secret_file"
            ));
        }
        Ok(())
    }
}

fn is_other_name_of_localhost(site: &str) -> bool {
    // A URL needs brackets around an IPv6 address.
    let url = Url::parse(&format!("http://{site}")).or_else(|_| Url::parse(&format!("http://[{site}]")));
    site != "localhost" && url.is_ok_and(|url| is_on_this_machine(&url))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn checked(settings: &str) -> Result<(), String> {
        let oauth: OauthConfig = toml::from_str(settings).unwrap();
        let url = "https://troupe.example.org".parse().unwrap();
        oauth.check(Some(url)).map_err(|error| error.to_string())
    }

    #[test]
    fn accounts_of_several_authorization_servers_are_accepted() {
        let settings = "issuer = \"https://id.example.org\"\nscopes = [\"mcp\"]\n\
                        [[issuers]]\nissuer = \"https://github.com/login/oauth\"\nclient_id = \"x\"\n\
                        role_claim = \"groups\"\nusers = [\"acme\"]\n";
        assert_eq!(checked(settings), Ok(()));
        let oauth: OauthConfig = toml::from_str(settings).unwrap();
        let hosts: Vec<String> = oauth.servers().map(|(issuer, _)| issuer.to_string()).collect();
        assert_eq!(
            hosts,
            ["https://id.example.org/", "https://github.com/login/oauth"]
        );
        assert!(oauth.client_scopes().is_empty(), "they have different scopes");
    }

    #[test]
    fn unsafe_and_incomplete_oauth_settings_are_refused() {
        for (settings, reason) in [
            ("issuer = \"http://id.example.org\"", "must use https://"),
            (
                "issuer = \"https://accounts.google.com\"\nclient_id = \"x\"",
                "role_claim = \"hd\"",
            ),
            (
                "issuer = \"https://github.com/login/oauth\"\nclient_id = \"x\"",
                "role_claim = \"groups\"",
            ),
            (
                "issuer = \"https://accounts.google.com\"\nusers = [\"example.org\"]",
                "oauth.client_id is not set",
            ),
            (
                "issuer = \"https://id.example.org\"\nintrospection = \"opaque\"",
                "oauth.client_id is not set",
            ),
            ("clients_allowed = [\"https://claude.ai\"]", "is not a host"),
            ("clients_allowed = [\"::1\"]", "write \"localhost\""),
            ("clients_allowed = [\"localhost:8080\"]", "write \"localhost\""),
            (
                "[[issuers]]\nissuer = \"https://id.example.org\"\nown_server = \"on\"",
                "belong in [oauth]",
            ),
            ("[[issuers]]\nclient_id = \"x\"", "has no `issuer`"),
            (
                "[[issuers]]\nissuer = \"https://id.example.org\"\none_resource = true",
                "belong in [oauth]",
            ),
            (
                "issuer = \"https://id.example.org\"\n[[issuers]]\nissuer = \"https://id.example.org/\"",
                "occurs twice",
            ),
            (
                "issuer = \"https://a.example.org\"\nintrospection = \"all\"\nclient_id = \"x\"\n\
                 [[issuers]]\nissuer = \"https://b.example.org\"\nintrospection = \"opaque\"\nclient_id = \"x\"",
                "for one authorization server",
            ),
        ] {
            let refused = checked(settings).unwrap_err();
            assert!(refused.contains(reason), "{settings}: {refused}");
        }
    }
}
