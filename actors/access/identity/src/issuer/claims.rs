//! What the claims about an account allow.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Map, Value};
use sha2::{Digest, Sha256};
use troupe_protocol::access::{Account, Principal, Role};
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;
use url::Url;

use super::{CLOCKS_DIFFER_MAX, IssuerSettings, TokenError};

/// The beginning of each account's name. Names of keys contain no colon, so no account can pass for a key.
const NAME_PREFIX: &str = "oauth:";
/// The longest name of an account, in characters.
const NAME_CHARS_MAX: usize = 128;

/// The longest list of an account's groups as JSON: the list travels in a header of each request between nodes.
const GROUPS_BYTES_MAX: usize = 32 * 1024;
/// The claims whose text is a list with spaces between its values (RFC 8693, section 4.2). Any other text is one value.
const SCOPE_CLAIMS: [&str; 2] = ["scope", "scp"];
/// The claims with which a server says that it has left out other claims.
const OMISSION_CLAIMS: [&str; 2] = ["_claim_names", "hasgroups"];
/// The longest claims for access rules together: they travel with each request between nodes.
const RULE_CLAIMS_BYTES_MAX: usize = 2_048;
/// The longest subject that is kept (OpenID Connect Core 1.0, section 2).
const SUBJECT_BYTES_MAX: usize = 255;
/// The most values of a claim in an error message.
const SHOWN_VALUES_MAX: usize = 10;

/// The members of a token (RFC 7519, section 4).
pub(super) type TokenClaims = Map<String, Value>;

/// An account that has proved itself with an access token.
#[derive(Debug)]
pub(super) struct VerifiedAccount {
    pub principal: Principal,
    /// The paths at and below which the token is good. It may be for one server alone.
    pub paths: Vec<String>,
}

impl VerifiedAccount {
    /// The account, if the token is for this path.
    pub fn principal_at(&self, path: &str) -> Result<Principal, TokenError> {
        let is_within = |base: &String| {
            let rest = path.strip_prefix(base.as_str());
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        if self.paths.iter().any(is_within) {
            return Ok(self.principal.clone());
        }
        let reason = format!("the token is for {}, not for {path}", self.paths.join(" and "));
        Err(TokenError::Invalid(reason))
    }
}

impl IssuerSettings {
    /// The account and role for the claims of an access token whose signature, times and issuer were checked. `issuer` is the name that
    /// the authorization server uses for itself.
    pub(super) fn vouched(&self, claims: &TokenClaims, issuer: &str) -> Result<VerifiedAccount, TokenError> {
        let paths = self.paths(claims)?;
        let principal = self.principal(claims, issuer, end_of(claims).ok_or_else(|| missing("exp"))?)?;
        Ok(VerifiedAccount { principal, paths })
    }

    /// The account with these claims, valid until this time.
    pub(super) fn principal(
        &self,
        claims: &TokenClaims,
        issuer: &str,
        until: Timestamp,
    ) -> Result<Principal, TokenError> {
        let subject = claim(claims, &self.subject_claim).and_then(Value::as_str);
        let subject = subject.ok_or_else(|| missing(&self.subject_claim))?;
        let others = self.provider.other_names_of(&self.name_claim).iter().copied();
        let mut names = std::iter::once(self.name_claim.as_str()).chain(others);
        let name = names.find_map(|name| claim(claims, name)?.as_str());
        // A name that is too long or has control characters counts as missing.
        let name =
            name.filter(|name| name.chars().count() <= NAME_CHARS_MAX && !name.contains(char::is_control));
        let name = format!("{NAME_PREFIX}{}", name.ok_or_else(|| missing(&self.name_claim))?);
        let account = Account {
            id: account_id(issuer, subject),
            until,
            terms: self.terms(),
            groups: self.groups(claims)?,
            claims: self.claims_for_rules(claims)?,
            stated_at: Some(stated_at(claims, clock::now())),
            subject: (subject.len() <= SUBJECT_BYTES_MAX).then(|| subject.to_owned()),
        };
        let role = self.role(claims, &name, &account)?;
        Ok(Principal::of_account(name, role, account))
    }

    /// A digest of all settings that determine roles and the facts for access rules.
    pub(super) fn terms(&self) -> String {
        let names = [&self.issuer, &self.name_claim, &self.role_claim];
        let roles = [&self.users, &self.operators, &self.admins];
        let mut terms = format!("{names:?} {roles:?}");
        // With the defaults, the terms are those of releases without these settings.
        if self.subject_claim != "sub" {
            terms.push_str(&format!(" {:?}", self.subject_claim));
        }
        let groups = (self.group_claim.as_str(), self.group_prefix.as_str());
        if groups != ("groups", "") || !self.rule_claims.is_empty() {
            terms.push_str(&format!(" {groups:?} {:?}", self.rule_claims));
        }
        digest(&terms)
    }

    /// Whether this is an issuer that the authorization server names in its tokens.
    pub(super) fn is_named(&self, issuer: &str) -> bool {
        is_same_issuer(issuer, &self.issuer) || self.provider.other_issuer() == Some(issuer)
    }

    pub(super) fn check_issuer(&self, named: &str) -> Result<(), TokenError> {
        if self.is_named(named) {
            Ok(())
        } else {
            Err(wrong_issuer(named, &[&self.issuer]))
        }
    }

    /// The claims that these settings need.
    fn needed(&self) -> impl Iterator<Item = &str> {
        let roles = [&self.users, &self.operators, &self.admins];
        let role_claim = roles
            .iter()
            .any(|values| !values.is_empty())
            .then_some(&self.role_claim);
        let named = [&self.subject_claim, &self.name_claim, &self.group_claim];
        let named = named.into_iter().chain(role_claim).chain(&self.rule_claims);
        named.map(String::as_str).filter(|name| !name.is_empty())
    }

    /// Whether the claims have all that these settings need.
    pub(super) fn has_all(&self, claims: &TokenClaims) -> bool {
        self.needed().all(|name| claim(claims, name).is_some())
    }

    /// Adds needed claims that are missing from another statement about the same account.
    pub(super) fn complete(&self, claims: &mut TokenClaims, other: &TokenClaims) {
        for name in self.needed().chain(OMISSION_CLAIMS) {
            if claim(claims, name).is_none()
                && let Some(value) = claim(other, name)
            {
                claims.insert(name.to_owned(), value.clone());
            }
        }
    }

    /// Whether another statement about the same account has something that [`complete`](Self::complete) would add.
    pub(super) fn lacks(&self, claims: &TokenClaims, other: &TokenClaims) -> bool {
        let mut names = self.needed().chain(OMISSION_CLAIMS);
        names.any(|name| claim(claims, name).is_none() && claim(other, name).is_some())
    }

    /// The scopes of OpenID Connect that bring the needed claims (OpenID Connect Core 1.0, section 5.4).
    pub(super) fn scopes_of_claims(&self) -> impl Iterator<Item = &'static str> {
        self.needed().filter_map(|name| match name {
            "email" | "email_verified" | "hd" => Some("email"),
            "name" | "preferred_username" | "nickname" | "given_name" | "family_name" | "oid" | "upn" => {
                Some("profile")
            }
            _ => None,
        })
    }

    /// The claims that access rules may look at. A token without room for them is refused: rules would decide on a part.
    fn claims_for_rules(&self, claims: &TokenClaims) -> Result<BTreeMap<String, String>, TokenError> {
        let named = self.rule_claims.iter();
        let found = named.filter_map(|name| Some((name.clone(), claim(claims, name)?.to_string())));
        let found: BTreeMap<String, String> = found.collect();
        if found.values().map(String::len).sum::<usize>() > RULE_CLAIMS_BYTES_MAX {
            let reason = format!(
                "the claims for access rules exceed {RULE_CLAIMS_BYTES_MAX} bytes; remove claims from oauth.rule_claims"
            );
            return Err(TokenError::Mismatch(reason));
        }
        Ok(found)
    }

    fn role(&self, claims: &TokenClaims, name: &str, account: &Account) -> Result<Role, TokenError> {
        let value = given(claims, &self.role_claim)?;
        // A value that cannot be read grants no role.
        let has: Vec<String> = values(&self.role_claim, value).into_iter().flatten().collect();
        let has_one_of = |wanted: &[String]| wanted.iter().any(|wanted| has.contains(wanted));
        if has_one_of(&self.admins) {
            return Ok(Role::Admin);
        }
        if has_one_of(&self.operators) {
            return Ok(Role::Operator);
        }
        if self.users.is_empty() || has_one_of(&self.users) {
            return Ok(Role::User);
        }
        let found = match value {
            Some(_) => format!(
                "is {:?}. The role `user` requires one of these values (oauth.users): {:?}",
                &has[..has.len().min(SHOWN_VALUES_MAX)],
                self.users
            ),
            None => {
                "is missing. Add the scope of this claim to oauth.scopes, or set oauth.role_claim to another claim"
                    .to_owned()
            }
        };
        Err(TokenError::NoRole {
            name: name.to_owned(),
            claim: self.role_claim.clone(),
            found,
            account: Box::new(account.clone()),
        })
    }

    /// All groups for access rules, or an error: with a part of the groups, a deny rule might not apply.
    fn groups(&self, claims: &TokenClaims) -> Result<Vec<String>, TokenError> {
        let name = &self.group_claim;
        let refused = |reason: String| {
            TokenError::Mismatch(format!(
                "{reason}. If no access rule needs groups, set oauth.group_claim = \"\""
            ))
        };
        let groups = values(name, given(claims, name)?).into_iter();
        let groups = groups.map(|group| Some(format!("{}{}", self.group_prefix, group?)));
        let groups: Vec<String> = groups.collect::<Option<_>>().ok_or_else(|| {
            refused(format!(
                "the claim `{name}` is not a list of names; set oauth.group_claim to a claim with the names of groups"
            ))
        })?;
        if Value::from(groups.as_slice()).to_string().len() > GROUPS_BYTES_MAX {
            return Err(refused(format!(
                "the groups in the claim `{name}` exceed {GROUPS_BYTES_MAX} bytes; configure the authorization \
                 server to send only the groups that Troupe needs"
            )));
        }
        Ok(groups)
    }

    /// The paths of the cluster that a token is for.
    fn paths(&self, claims: &TokenClaims) -> Result<Vec<String>, TokenError> {
        let audiences = audiences(claims);
        let path = |audience: &&str| {
            let own = self.audience.as_deref();
            if own.is_some_and(|own| self.provider.is_same_audience(own, audience)) {
                return Some(String::new());
            }
            let resource = Url::parse(audience).ok()?;
            let below = resource
                .path()
                .strip_prefix(self.url.path().trim_end_matches('/'))?;
            let is_ours =
                resource.origin() == self.url.origin() && (below.is_empty() || below.starts_with('/'));
            is_ours.then(|| below.trim_end_matches('/').to_owned())
        };
        let paths: Vec<String> = audiences.iter().filter_map(path).collect();
        if paths.is_empty() {
            let own = self.audience.as_ref();
            let own = own.map_or_else(String::new, |own| format!(" or {own:?} (oauth.audience)"));
            let shown = audiences.iter().take(SHOWN_VALUES_MAX);
            let shown: Vec<String> = shown.map(|audience| format!("{audience:?}")).collect();
            let reason = match shown.first() {
                None => format!("the token has no audience; expected {}{own}", self.url),
                Some(first) => format!(
                    "the audience of the token is {}, but must be {}{own}. If only Troupe uses {first}, set \
                     oauth.audience = {first}",
                    shown.join(" and "),
                    self.url
                ),
            };
            return Err(TokenError::Mismatch(reason));
        }
        Ok(paths)
    }

    /// Whether a token is for the cluster, or for a part of it.
    pub(super) fn is_for_cluster(&self, claims: &TokenClaims) -> bool {
        self.paths(claims).is_ok()
    }

    /// The paths that an opaque token is for. One without an audience must belong to a known client: others in the organisation have
    /// tokens for everything else.
    pub(super) fn paths_of_opaque(&self, claims: &TokenClaims) -> Result<Vec<String>, TokenError> {
        if claims.contains_key("aud") {
            return self.paths(claims);
        }
        let client = ["client_id", "azp"].iter().find_map(|name| claims.get(*name));
        let client = client.and_then(Value::as_str).unwrap_or_default();
        let is_own = self.client.as_ref().is_some_and(|own| own.id == client);
        if !client.is_empty() && (is_own || self.mcp_client_ids.iter().any(|known| known == client)) {
            return Ok(vec![String::new()]);
        }
        let reason = match client {
            "" => "the token has neither an audience nor a client ID; configure the authorization server to add an \
                   audience"
                .to_owned(),
            _ => format!(
                "the token was issued to the client {client:?}. If your organisation uses this MCP client, add \
                 the client ID to oauth.mcp_client_ids"
            ),
        };
        Err(TokenError::Mismatch(reason))
    }
}

/// A token of another authorization server than `known` ones.
pub(super) fn wrong_issuer(named: &str, known: &[&str]) -> TokenError {
    let known = known.join(" or ");
    let is_entra = |issuer: &str| {
        issuer.contains("https://sts.windows.net/") || issuer.contains("https://login.microsoftonline.com/")
    };
    let hint = match named {
        "" => return TokenError::Mismatch(format!("the token has no issuer; expected {known}")),
        named if is_entra(named) && is_entra(&known) => {
            "For tokens of your own tenant, set oauth.issuer = \
             \"https://login.microsoftonline.com/TENANT_ID/v2.0\", which covers both token versions"
        }
        _ => "To accept tokens of this issuer, change oauth.issuer, or add the issuer to [[oauth.issuers]]",
    };
    TokenError::Mismatch(format!(
        "the token's issuer is {named:?}, but oauth.issuer is {known}. {hint}"
    ))
}

/// Whether two addresses of an issuer differ in a slash at the end at most: people leave it out, or add one.
pub(super) fn is_same_issuer(one: &str, other: &str) -> bool {
    one.trim_end_matches('/') == other.trim_end_matches('/')
}

/// Who a token is for (RFC 7519, section 4.1.3).
pub(super) fn audiences(claims: &TokenClaims) -> Vec<&str> {
    match claims.get("aud") {
        Some(Value::String(audience)) => vec![audience],
        Some(Value::Array(audiences)) => audiences.iter().filter_map(Value::as_str).collect(),
        _ => Vec::new(),
    }
}

/// When a token ends.
pub(super) fn end_of(claims: &TokenClaims) -> Option<Timestamp> {
    time_after(claims.get("exp")?, CLOCKS_DIFFER_MAX)
}

/// When the server made these claims. Tokens name whole seconds, so within its second a token counts from its first use.
fn stated_at(claims: &TokenClaims, now: Timestamp) -> Timestamp {
    let issued = claims.get("iat").or_else(|| claims.get("nbf"));
    let latest = issued.and_then(|issued| time_after(issued, Duration::from_secs(1)));
    latest.map_or(now, |latest| latest.min(now))
}

/// A time in seconds since 1970, which some servers write as text, plus a duration.
fn time_after(seconds: &Value, later: Duration) -> Option<Timestamp> {
    let seconds = match seconds {
        Value::String(seconds) => seconds.parse().ok()?,
        seconds => seconds.as_f64()?,
    };
    let time = Duration::try_from_secs_f64(seconds).ok()?.saturating_add(later);
    Some(Timestamp::from_unix_ms(
        i64::try_from(time.as_millis()).unwrap_or(i64::MAX),
    ))
}

fn missing(name: &str) -> TokenError {
    TokenError::Mismatch(format!(
        "the token has no valid claim `{name}`. Add the claim at the authorization server, or add the scope of \
         the claim to oauth.scopes"
    ))
}

/// `issuer` is the name that the authorization server uses for itself.
pub(super) fn account_id(issuer: &str, subject: &str) -> String {
    digest(&format!("{issuer}\n{subject}"))
}

fn digest(text: &str) -> String {
    hex::encode(&Sha256::digest(text)[..16])
}

/// Whether type and claims are those of an access token. An ID token is only for the client that requested it (RFC 9068, section 4).
/// Many servers do not give their access tokens a type of their own.
pub(super) fn are_of_access_token(kind: Option<&str>, claims: &TokenClaims) -> bool {
    let kind = kind.map(str::to_ascii_lowercase);
    match kind.as_deref() {
        Some("at+jwt" | "application/at+jwt") => true,
        Some("jwt") | None => match claims.get("typ").and_then(Value::as_str) {
            Some(kind) => kind.eq_ignore_ascii_case("bearer"), // as Keycloak has it
            None => !["nonce", "at_hash", "c_hash"]
                .iter()
                .any(|name| claims.contains_key(*name)),
        },
        Some(_) => false,
    }
}

/// The claim of this name; where none is called so, the part behind a dot of the one before it.
fn claim<'c>(claims: &'c TokenClaims, name: &str) -> Option<&'c Value> {
    claims.get(name).or_else(|| {
        let (outer, inner) = name.split_once('.')?;
        claim(claims.get(outer)?.as_object()?, inner)
    })
}

/// The same for a claim that decides on access. Microsoft Entra leaves out the groups of an account that has more than 200 and says
/// so; rules for groups would then not apply.
fn given<'c>(claims: &'c TokenClaims, name: &str) -> Result<Option<&'c Value>, TokenError> {
    let value = claim(claims, name);
    let is_elsewhere = claims
        .get("_claim_names")
        .is_some_and(|names| names.get(name).is_some());
    let is_in_excess = name == "groups" && claims.contains_key("hasgroups");
    if value.is_none() && (is_elsewhere || is_in_excess) {
        return Err(TokenError::Mismatch(format!(
            "the account has too many groups, so Microsoft Entra ID left out the claim `{name}`. In the app \
             registration, under Token configuration, choose \"Groups assigned to the application\". If no \
             access rule needs groups, set oauth.group_claim = \"\""
        )));
    }
    Ok(value)
}

/// The values of the claim with this name; `None` in place of each value that is no name.
fn values(name: &str, claim: Option<&Value>) -> Vec<Option<String>> {
    // Members of lists may be objects with a `value` (RFC 9068, section 2.2.3.1).
    let text = |value: &Value| match value.get("value").unwrap_or(value) {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    };
    // Zitadel's roles are the keys of an object, each with the organisations that have granted it.
    let names = |value: &Value| match value {
        Value::Object(roles) if name.starts_with("urn:zitadel:") && name.ends_with(":roles") => {
            roles.keys().cloned().map(Some).collect()
        }
        value => vec![text(value)],
    };
    match claim {
        None | Some(Value::Null) => Vec::new(),
        Some(Value::String(scopes)) if SCOPE_CLAIMS.contains(&name) => {
            scopes.split(' ').map(|scope| Some(scope.to_owned())).collect()
        }
        Some(Value::Array(list)) => list.iter().flat_map(names).collect(),
        Some(one) => names(one),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_keys_of_zitadels_roles_are_names_and_other_keys_are_not() {
        let roles =
            json!({ "editor": { "201982826478953724": "example.org" }, "viewer": { "1": "example.org" } });
        let names = ["editor", "viewer"].map(|name| Some(name.to_owned()));
        assert_eq!(values("urn:zitadel:iam:org:project:roles", Some(&roles)), names);
        assert_eq!(
            values("urn:zitadel:iam:org:project:7:roles", Some(&json!([roles]))),
            names
        );
        // Keycloak has an object for each client.
        assert_eq!(
            values("resource_access", Some(&json!({ "admin": { "roles": [] } }))),
            [None]
        );
    }
}
