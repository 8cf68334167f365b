//! Access rules of the HTTP routes, one entry per route. Requests to paths without an entry are refused.

use http::Method;
use troupe_protocol::access::Role;

/// The access that a route requires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RouteAccess {
    Public,
    /// A key or browser session with at least this role.
    Role(Role),
    /// As [`Self::Role`], and these members of groups with a lower role.
    Delegated(Role, Delegates),
    /// As [`Self::Role`] with [`Role::User`]; on a node started with `--open`, callers without a key too.
    Open,
    /// As [`Self::Open`]; with `edge.registry_public`, callers without a key too. Pages of every origin may read the answer.
    Registry,
}

/// Members of groups who may use a route without its role.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delegates {
    /// The owners of the server in the path. Without a server in the path, all owners: the handler keeps them to their servers.
    Owners,
    Auditors,
    OwnersAndAuditors,
    /// The handler keeps them to dry runs.
    Planners,
    /// Not a group: keys that were created for SCIM.
    ScimKeys,
    /// The owners of the server in the path, and keys that were created for deploys. The handler checks their grant.
    Deployers,
}

impl Delegates {
    pub fn describe(self) -> &'static str {
        match self {
            Self::Owners => "the server's owners",
            Self::Auditors => "auditors",
            Self::OwnersAndAuditors => "the server's owners and auditors",
            Self::Planners => "planners",
            Self::ScimKeys => "SCIM keys",
            Self::Deployers => "the server's owners and deploy keys",
        }
    }
}

/// Whether a key with restrictions, or a browser session of such a key, may use a route that its role permits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RestrictedKeyAccess {
    Refused,
    /// The route has nothing of the key's user, or its handler applies the restrictions.
    Admitted,
    /// Only if the key may call every tool of the server in the path.
    WithWholeServer,
}

/// A route with the access that it requires.
#[derive(Debug, Clone, Copy)]
pub struct RouteRule {
    pub method: &'static str,
    /// The path as in the router.
    pub path: &'static str,
    pub access: RouteAccess,
    pub restricted: RestrictedKeyAccess,
}

/// A route that refuses restricted keys.
const fn rule(method: &'static str, path: &'static str, access: RouteAccess) -> RouteRule {
    RouteRule {
        method,
        path,
        access,
        restricted: RestrictedKeyAccess::Refused,
    }
}

/// A route with [`RestrictedKeyAccess::Admitted`].
const fn scoped(method: &'static str, path: &'static str, access: RouteAccess) -> RouteRule {
    RouteRule {
        method,
        path,
        access,
        restricted: RestrictedKeyAccess::Admitted,
    }
}

/// A route with [`RestrictedKeyAccess::WithWholeServer`].
const fn of_server(method: &'static str, path: &'static str, access: RouteAccess) -> RouteRule {
    RouteRule {
        method,
        path,
        access,
        restricted: RestrictedKeyAccess::WithWholeServer,
    }
}

const USER: RouteAccess = RouteAccess::Role(Role::User);
const OPERATOR: RouteAccess = RouteAccess::Role(Role::Operator);
const ADMIN: RouteAccess = RouteAccess::Role(Role::Admin);
const OPERATOR_OR_OWNER: RouteAccess = RouteAccess::Delegated(Role::Operator, Delegates::Owners);
const OPERATOR_OR_AUDITOR: RouteAccess = RouteAccess::Delegated(Role::Operator, Delegates::Auditors);
const ADMIN_OR_OWNER: RouteAccess = RouteAccess::Delegated(Role::Admin, Delegates::Owners);
const ADMIN_OR_AUDITOR: RouteAccess = RouteAccess::Delegated(Role::Admin, Delegates::Auditors);
const ADMIN_OR_PLANNER: RouteAccess = RouteAccess::Delegated(Role::Admin, Delegates::Planners);
const ADMIN_OR_SCIM_KEY: RouteAccess = RouteAccess::Delegated(Role::Admin, Delegates::ScimKeys);
const ADMIN_OR_DEPLOYER: RouteAccess = RouteAccess::Delegated(Role::Admin, Delegates::Deployers);
const READER_OF_RULES: RouteAccess = RouteAccess::Delegated(Role::Admin, Delegates::OwnersAndAuditors);

pub const RULES: &[RouteRule] = &[
    rule("GET", "/healthz", RouteAccess::Public),
    rule("GET", "/readyz", RouteAccess::Public),
    rule("GET", "/errors", RouteAccess::Public),
    rule("GET", "/errors/{code}", RouteAccess::Public),
    rule(
        "GET",
        "/.well-known/oauth-protected-resource",
        RouteAccess::Public,
    ), // for clients that have no token yet
    rule(
        "GET",
        "/.well-known/oauth-protected-resource/{*part}",
        RouteAccess::Public,
    ),
    scoped("GET", "/metrics", OPERATOR),
    scoped("GET", "/api/openapi.json", USER),
    // signing in
    rule("GET", "/api/v1/login", RouteAccess::Public),
    rule("POST", "/api/v1/login", RouteAccess::Public),
    rule("GET", "/api/v1/login/account", RouteAccess::Public),
    rule("GET", "/api/v1/login/account/callback", RouteAccess::Public),
    rule("POST", "/api/v1/logout", RouteAccess::Public),
    scoped("GET", "/api/v1/me", USER),
    rule("GET", "/api/v1/me/audit", USER),
    rule("GET", "/api/v1/me/data", USER),
    scoped("GET", "/api/v1/me/calls", USER),
    scoped("GET", "/api/v1/me/calls/{id}", USER),
    scoped("DELETE", "/api/v1/me/calls/{id}", USER),
    // the authorization server; its handlers authenticate the clients
    rule(
        "GET",
        "/.well-known/oauth-authorization-server",
        RouteAccess::Public,
    ),
    rule("GET", "/oauth/authorize", RouteAccess::Public),
    rule("POST", "/oauth/token", RouteAccess::Public),
    rule("POST", "/oauth/register", RouteAccess::Public),
    rule("POST", "/oauth/revoke", RouteAccess::Public),
    rule("POST", "/api/v1/consent/check", USER),
    rule("POST", "/api/v1/consent", USER),
    // the node
    scoped("GET", "/api/v1/status", OPERATOR),
    scoped("GET", "/api/v1/live", USER), // each topic asks for its own role
    scoped("GET", "/api/v1/live/feed", OPERATOR),
    rule("GET", "/api/v1/log", ADMIN), // errors can quote the arguments and addresses of servers
    rule("POST", "/api/v1/doctor", ADMIN),
    scoped("GET", "/api/v1/models", OPERATOR),
    rule("POST", "/api/v1/models/{name}/fetch", ADMIN),
    scoped("GET", "/api/v1/cluster/models", OPERATOR),
    rule("POST", "/api/v1/cluster/models", ADMIN),
    rule("POST", "/api/v1/cluster/models/{name}/requests", ADMIN), // requests of other nodes
    rule("GET", "/api/v1/language-model", ADMIN),
    rule("PUT", "/api/v1/language-model", ADMIN),
    rule("DELETE", "/api/v1/language-model", ADMIN),
    rule("PATCH", "/api/v1/language-model", ADMIN),
    rule("GET", "/api/v1/language-model/local", ADMIN),
    rule("POST", "/api/v1/language-models", ADMIN),
    rule("GET", "/api/v1/language-models/{name}", ADMIN),
    rule("DELETE", "/api/v1/language-models/{name}", ADMIN),
    rule("GET", "/api/v1/records", ADMIN),
    rule("GET", "/api/v1/records/{tree}/{key}", ADMIN),
    rule("DELETE", "/api/v1/records/{tree}/{key}", ADMIN),
    // the cluster
    scoped("GET", "/api/v1/cluster", OPERATOR),
    rule("POST", "/api/v1/cluster/invitations", ADMIN),
    rule("GET", "/api/v1/cluster/backup", ADMIN),
    rule("GET", "/api/v1/cluster/blobs/{id}", ADMIN), // requests of other nodes, whose principal is `node`
    rule("POST", "/api/v1/cluster/compactions", OPERATOR),
    rule("POST", "/api/v1/cluster/rebalance", OPERATOR),
    rule("POST", "/api/v1/cluster/restore", ADMIN),
    rule("GET", "/api/v1/cluster/settings", ADMIN),
    rule("GET", "/api/v1/cluster/upgrade-steps", ADMIN),
    rule("POST", "/api/v1/cluster/members/{id}/{command}", OPERATOR),
    rule("DELETE", "/api/v1/cluster/members/{id}", ADMIN),
    // servers
    scoped("GET", "/api/v1/servers", USER),
    rule("POST", "/api/v1/servers", ADMIN),
    rule("POST", "/api/v1/servers/test", ADMIN),
    rule("POST", "/api/v1/servers/import", ADMIN),
    scoped("GET", "/api/v1/servers/{name}", USER),
    rule("PATCH", "/api/v1/servers/{name}", ADMIN_OR_OWNER),
    rule("DELETE", "/api/v1/servers/{name}", ADMIN),
    rule("POST", "/api/v1/servers/{name}/move", ADMIN),
    rule("GET", "/api/v1/servers/{name}/former", ADMIN),
    rule("POST", "/api/v1/servers/{name}/rename", ADMIN),
    rule("POST", "/api/v1/servers/{name}/revert-files", ADMIN),
    of_server("POST", "/api/v1/servers/{name}/probe", OPERATOR_OR_OWNER),
    of_server("POST", "/api/v1/servers/{name}/restart", OPERATOR_OR_OWNER),
    of_server("GET", "/api/v1/servers/{name}/oauth", OPERATOR),
    rule("POST", "/api/v1/servers/{name}/oauth/start", ADMIN),
    rule("GET", "/api/v1/oauth/callback", RouteAccess::Public), // the state and code of a login are secret
    rule("GET", "/api/v1/oauth/client", RouteAccess::Public),   // authorization servers have no key
    scoped("GET", "/api/v1/servers/{name}/tools", USER),
    scoped("GET", "/api/v1/servers/{name}/resources", USER),
    scoped("GET", "/api/v1/servers/{name}/prompts", USER),
    of_server("GET", "/api/v1/servers/{name}/log", OPERATOR_OR_OWNER),
    scoped("GET", "/api/v1/servers/{name}/health", USER),
    scoped("POST", "/api/v1/servers/{name}/tools/{tool}/call", USER),
    scoped("POST", "/api/v1/servers/{name}/resources/read", USER),
    scoped("POST", "/api/v1/servers/{name}/prompts/{prompt}/get", USER),
    rule("POST", "/api/v1/servers/{name}/upgrade", ADMIN_OR_OWNER), // owners only undo a deploy
    scoped("POST", "/api/v1/servers/{name}/deploy", ADMIN_OR_DEPLOYER),
    scoped("GET", "/api/v1/sandbox", OPERATOR),
    // the setup as files
    rule("GET", "/api/v1/setup", ADMIN_OR_PLANNER),
    rule("POST", "/api/v1/setup", ADMIN_OR_PLANNER),
    rule("GET", "/api/v1/setup/sources", READER_OF_RULES),
    rule("GET", "/api/v1/missing-names", READER_OF_RULES),
    rule("POST", "/api/v1/previews", USER), // the handler checks the access to the planned request
    rule("GET", "/api/v1/access/matrix", READER_OF_RULES),
    // catalogues
    scoped("GET", "/api/v1/catalogs", USER),
    rule("GET", "/api/v1/catalogs/{name}", ADMIN),
    rule("PUT", "/api/v1/catalogs/{name}", ADMIN),
    rule("DELETE", "/api/v1/catalogs/{name}", ADMIN),
    rule("POST", "/api/v1/catalogs/{name}/refresh", ADMIN),
    scoped("GET", "/api/v1/catalog-entries", USER),
    scoped("GET", "/api/v1/catalog-entries/{name}", USER),
    rule("POST", "/api/v1/catalog-entries/{name}/install", ADMIN),
    rule("POST", "/api/v1/catalog-entries/{name}/requests", USER),
    rule("DELETE", "/api/v1/catalog-entries/{name}/requests", ADMIN),
    scoped("GET", "/api/v1/catalog-requests", USER), // other callers than administrators see their own
    rule("GET", "/api/v1/catalog-upgrades", ADMIN),
    rule("POST", "/api/v1/catalog-upgrades", ADMIN),
    // virtual servers
    scoped("GET", "/api/v1/virtual", USER),
    rule("GET", "/api/v1/virtual/{name}", ADMIN_OR_AUDITOR), // fixed values may be confidential
    rule("PUT", "/api/v1/virtual/{name}", ADMIN),
    rule("DELETE", "/api/v1/virtual/{name}", ADMIN),
    // tools and questions
    scoped("GET", "/api/v1/tools", USER),
    scoped("GET", "/api/v1/tools/search", USER),
    scoped("GET", "/api/v1/tools/outcomes", OPERATOR),
    rule("DELETE", "/api/v1/tools/outcomes", ADMIN),
    scoped("POST", "/api/v1/ask", USER),
    scoped("GET", "/api/v1/examples", USER),
    scoped("GET", "/api/v1/language-models", USER),
    scoped("GET", "/api/v1/results/{name}/rows", USER),
    scoped("GET", "/api/v1/results/{name}/csv", USER),
    scoped("GET", "/api/v1/conversations", USER),
    scoped("POST", "/api/v1/conversations", USER),
    scoped("GET", "/api/v1/conversations/{id}", USER),
    scoped("PATCH", "/api/v1/conversations/{id}", USER),
    scoped("DELETE", "/api/v1/conversations/{id}", USER),
    scoped("POST", "/api/v1/conversations/{id}/messages", USER),
    scoped("POST", "/api/v1/conversations/{id}/approval", USER),
    scoped("POST", "/api/v1/conversations/{id}/form", USER),
    scoped("POST", "/api/v1/conversations/{id}/cancel", USER),
    scoped("POST", "/api/v1/conversations/{id}/interrupt", USER),
    scoped("GET", "/api/v1/allowed-tools", USER),
    scoped("PUT", "/api/v1/allowed-tools", USER),
    scoped("DELETE", "/api/v1/allowed-tools", USER),
    scoped("GET", "/api/v1/instructions", USER),
    scoped("PUT", "/api/v1/instructions", USER),
    // limits and the record of calls
    rule("GET", "/api/v1/call-records", ADMIN_OR_AUDITOR),
    rule("GET", "/api/v1/call-records/export", ADMIN_OR_AUDITOR),
    scoped("GET", "/api/v1/call-records/{id}", OPERATOR_OR_AUDITOR),
    rule("GET", "/api/v1/limits", ADMIN_OR_AUDITOR),
    rule("GET", "/api/v1/limits/{name}", ADMIN_OR_AUDITOR),
    rule("PUT", "/api/v1/limits/{name}", ADMIN),
    rule("DELETE", "/api/v1/limits/{name}", ADMIN),
    rule("GET", "/api/v1/users/{name}/limits", ADMIN_OR_AUDITOR),
    scoped("GET", "/api/v1/me/limits", USER),
    // approvals and guards
    scoped("GET", "/api/v1/approvals", USER), // callers see their own calls, and those on which they can decide
    scoped("POST", "/api/v1/approvals/{id}", USER),
    rule("GET", "/api/v1/guards", ADMIN_OR_AUDITOR),
    rule("GET", "/api/v1/guards/{name}", ADMIN_OR_AUDITOR),
    rule("PUT", "/api/v1/guards/{name}", ADMIN),
    rule("DELETE", "/api/v1/guards/{name}", ADMIN),
    rule("GET", "/api/v1/tools/changes", ADMIN),
    rule("POST", "/api/v1/servers/{name}/tools/{tool}/accept", ADMIN),
    // documents
    scoped("GET", "/api/v1/documents", USER),
    scoped("POST", "/api/v1/documents", USER),
    scoped("GET", "/api/v1/documents/check", USER),
    scoped("GET", "/api/v1/documents/search", USER),
    scoped("GET", "/api/v1/documents/lookup", USER),
    scoped("PATCH", "/api/v1/documents/{id}", USER),
    scoped("GET", "/api/v1/documents/{id}", USER),
    scoped("DELETE", "/api/v1/documents/{id}", USER),
    scoped("GET", "/api/v1/documents/{id}/file", USER),
    scoped("GET", "/api/v1/documents/{id}/passages", USER),
    scoped("GET", "/api/v1/documents/{id}/similar", USER),
    scoped("GET", "/api/v1/collections", USER),
    rule("POST", "/api/v1/collections", USER),
    rule("GET", "/api/v1/collections/{name}", USER),
    scoped("GET", "/api/v1/collections/{name}/sync", USER),
    scoped("PUT", "/api/v1/collections/{name}/sync", USER),
    rule("PATCH", "/api/v1/collections/{name}", USER),
    rule("DELETE", "/api/v1/collections/{name}", USER),
    // observation
    scoped("GET", "/api/v1/overview", OPERATOR),
    scoped("GET", "/api/v1/cluster/map", OPERATOR),
    rule("DELETE", "/api/v1/warnings/{id}", OPERATOR),
    scoped("GET", "/api/v1/events", OPERATOR),
    scoped("GET", "/api/v1/call-history", OPERATOR),
    scoped("GET", "/api/v1/call-history/calls", OPERATOR),
    rule(
        "PUT",
        "/api/v1/servers/{name}/tools/{tool}/expected-duration",
        OPERATOR,
    ),
    scoped("GET", "/api/v1/actors/summary", OPERATOR),
    scoped("GET", "/api/v1/actors", OPERATOR),
    scoped("GET", "/api/v1/actors/tree", OPERATOR),
    scoped("GET", "/api/v1/actors/{id}", OPERATOR),
    rule("POST", "/api/v1/actors/{id}/{command}", OPERATOR),
    scoped("GET", "/api/v1/traces", OPERATOR),
    scoped("GET", "/api/v1/traces/{correlation_id}", OPERATOR),
    scoped("GET", "/api/v1/dead-letters", OPERATOR),
    scoped("GET", "/api/v1/calls", OPERATOR),
    rule("DELETE", "/api/v1/calls/{id}", OPERATOR),
    scoped("GET", "/api/v1/call-statistics", OPERATOR),
    // the screen of the caller
    rule("GET", "/api/v1/screen", USER),
    rule("POST", "/api/v1/screen", USER),
    rule("DELETE", "/api/v1/screen", USER),
    rule("GET", "/api/v1/screen/frame", USER),
    scoped("GET", "/api/v1/screen/switch", USER),
    rule("PUT", "/api/v1/screen/switch", OPERATOR),
    // keys, secrets and the audit log
    scoped("GET", "/api/v1/keys", USER), // other callers than administrators can manage only their own keys
    scoped("POST", "/api/v1/keys", USER),
    scoped("DELETE", "/api/v1/keys/{id}", USER),
    scoped("POST", "/api/v1/keys/{id}/rotate", USER),
    rule("POST", "/api/v1/keys/{id}/take-over", ADMIN),
    rule("POST", "/api/v1/key-revocations", USER),
    rule("POST", "/api/v1/login-link", ADMIN),
    rule("GET", "/api/v1/secrets", ADMIN),
    rule("GET", "/api/v1/secrets/{name}", ADMIN),
    rule("PUT", "/api/v1/secrets/{name}", ADMIN),
    rule("DELETE", "/api/v1/secrets/{name}", ADMIN),
    rule("POST", "/api/v1/secret-key/rotate", ADMIN),
    rule("GET", "/api/v1/secret-sources", ADMIN),
    rule("GET", "/api/v1/audit", ADMIN_OR_AUDITOR),
    rule("GET", "/api/v1/audit/verify", ADMIN_OR_AUDITOR),
    // accounts at servers; only administrators see those of others
    scoped("GET", "/api/v1/accounts", USER),
    scoped("PUT", "/api/v1/accounts/{server}", USER),
    scoped("DELETE", "/api/v1/accounts/{server}", USER),
    scoped("POST", "/api/v1/accounts/{server}/login", USER),
    of_server("GET", "/api/v1/accounts/{server}/log", USER),
    // users, groups and what they may call
    rule("GET", "/api/v1/users", ADMIN_OR_AUDITOR),
    rule("POST", "/api/v1/users", ADMIN),
    rule("GET", "/api/v1/users/{name}", ADMIN_OR_AUDITOR),
    rule("PATCH", "/api/v1/users/{name}", ADMIN),
    rule("DELETE", "/api/v1/users/{name}", ADMIN),
    rule("GET", "/api/v1/users/{name}/summary", OPERATOR_OR_AUDITOR),
    rule("POST", "/api/v1/users/{name}/erasure", ADMIN),
    rule("POST", "/api/v1/users/{name}/invitation", ADMIN),
    rule("POST", "/api/v1/users/{name}/accounts", ADMIN),
    rule("DELETE", "/api/v1/users/{name}/accounts/{account}", ADMIN),
    rule("GET", "/api/v1/groups", ADMIN_OR_AUDITOR),
    rule("POST", "/api/v1/groups", ADMIN),
    rule("GET", "/api/v1/groups/{name}", ADMIN_OR_AUDITOR),
    rule("DELETE", "/api/v1/groups/{name}", ADMIN),
    rule("GET", "/api/v1/access/callers", READER_OF_RULES),
    rule("GET", "/api/v1/access/rules", READER_OF_RULES),
    rule("POST", "/api/v1/access/rules", ADMIN_OR_OWNER),
    rule("GET", "/api/v1/access/rules/{id}", READER_OF_RULES),
    rule("DELETE", "/api/v1/access/rules/{id}", ADMIN_OR_OWNER),
    rule("POST", "/api/v1/access/explain", ADMIN_OR_AUDITOR),
    rule("POST", "/api/v1/access/preview", ADMIN_OR_OWNER),
    rule("GET", "/api/v1/access/default", READER_OF_RULES),
    rule("PUT", "/api/v1/access/default", ADMIN),
    // SCIM
    scoped("GET", "/scim/v2/ServiceProviderConfig", ADMIN_OR_SCIM_KEY),
    scoped("GET", "/scim/v2/ResourceTypes", ADMIN_OR_SCIM_KEY),
    scoped("GET", "/scim/v2/ResourceTypes/{id}", ADMIN_OR_SCIM_KEY),
    scoped("GET", "/scim/v2/Schemas", ADMIN_OR_SCIM_KEY),
    scoped("GET", "/scim/v2/Schemas/{id}", ADMIN_OR_SCIM_KEY),
    scoped("POST", "/scim/v2/.search", ADMIN_OR_SCIM_KEY),
    scoped("GET", "/scim/v2/{resources}", ADMIN_OR_SCIM_KEY),
    scoped("POST", "/scim/v2/{resources}", ADMIN_OR_SCIM_KEY),
    scoped("POST", "/scim/v2/{resources}/.search", ADMIN_OR_SCIM_KEY),
    scoped("GET", "/scim/v2/{resources}/{id}", ADMIN_OR_SCIM_KEY),
    scoped("PUT", "/scim/v2/{resources}/{id}", ADMIN_OR_SCIM_KEY),
    scoped("PATCH", "/scim/v2/{resources}/{id}", ADMIN_OR_SCIM_KEY),
    scoped("DELETE", "/scim/v2/{resources}/{id}", ADMIN_OR_SCIM_KEY),
    // the official registry API
    scoped("GET", "/v0.1/servers", RouteAccess::Registry),
    scoped("GET", "/v0.1/servers/{name}/versions", RouteAccess::Registry),
    scoped(
        "GET",
        "/v0.1/servers/{name}/versions/{version}",
        RouteAccess::Registry,
    ),
    rule("POST", "/v0.1/publish", ADMIN),
    // the OpenAI API
    scoped("GET", "/v1/models", USER),
    scoped("GET", "/v1/models/{*id}", USER),
    scoped("POST", "/v1/chat/completions", USER),
    scoped("POST", "/v1/completions", USER),
    scoped("POST", "/v1/responses", USER),
    scoped("GET", "/v1/responses/{id}", USER),
    scoped("DELETE", "/v1/responses/{id}", USER),
    scoped("GET", "/v1/responses/{id}/input_items", USER),
    scoped("POST", "/v1/embeddings", USER),
    scoped("POST", "/v1/audio/transcriptions", USER),
    scoped("POST", "/v1/audio/speech", USER),
    scoped("GET", "/v1/realtime", USER),
    // MCP
    scoped("*", "/mcp", RouteAccess::Open),
    scoped("*", "/mcp/servers/{name}", RouteAccess::Open),
    scoped("GET", "/mcp/sse", RouteAccess::Open),
    scoped("POST", "/mcp/messages", RouteAccess::Open),
    scoped("GET", "/mcp/servers/{name}/sse", RouteAccess::Open),
    scoped("POST", "/mcp/servers/{name}/messages", RouteAccess::Open),
    scoped("*", "/mcp/virtual/{name}", RouteAccess::Open),
];

/// The access that a route requires. For a method that the path does not support, the first entry of the path applies. A path
/// without an entry requires an administrator.
pub fn access_of(method: &Method, path: &str) -> RouteAccess {
    rule_of(method, path).map_or(ADMIN, |rule| rule.access)
}

/// Whether restricted keys may use a route.
pub fn restricted_at(method: &Method, path: &str) -> RestrictedKeyAccess {
    rule_of(method, path).map_or(RestrictedKeyAccess::Refused, |rule| rule.restricted)
}

fn rule_of(method: &Method, path: &str) -> Option<&'static RouteRule> {
    let method = if method == Method::HEAD {
        "GET"
    } else {
        method.as_str()
    };
    let mut lines = RULES.iter().filter(|rule| rule.path == path);
    let first = lines.clone().next();
    let fitting = lines.find(|rule| rule.method == method || rule.method == "*");
    fitting.or(first)
}

/// The access for a path without a route: only the paths of the web UI are public, so that callers without a key learn nothing.
pub fn access_of_unrouted(path: &str) -> RouteAccess {
    if path.starts_with(SCIM_PATH) {
        return ADMIN_OR_SCIM_KEY;
    }
    let is_interface = ["/api/", "/v0.1/", "/mcp", "/v1/"]
        .iter()
        .any(|prefix| path.starts_with(prefix));
    if is_interface { USER } else { RouteAccess::Public }
}

/// How the paths of SCIM begin.
pub const SCIM_PATH: &str = "/scim/";

/// How the paths of commands for members begin.
pub const MEMBERS_PATH: &str = "/api/v1/cluster/members/";
