//! The stable error codes, and the problem document in which the API reports them (RFC 9457).
//!
//! A code never changes its meaning and is never used again once retired. Each error enum of the actors maps its
//! variants to these codes; each code has its place in `docs/reference/errors.md`, which is made from this table.

mod reason;

use std::error::Error;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::id::CorrelationId;
use crate::remedy::FailureDetails;
use crate::sandbox::SandboxRefusal;
use crate::text::abridged;

/// The longest text of an error, so that none repeats a large input.
pub const DETAIL_BYTES_MAX: usize = 32 * 1024;

pub use reason::ProblemReason;

/// The root cause of an error: the last one in the chain, or the error itself if it has no cause.
pub fn innermost<'a>(error: &'a (dyn Error + 'static)) -> &'a (dyn Error + 'static) {
    let mut innermost = error;
    while let Some(source) = innermost.source() {
        innermost = source;
    }
    innermost
}

/// The entry of a code on the error page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CodeEntry {
    /// The error code.
    pub code: Code,
    /// HTTP status of responses with this code.
    pub http_status: u16,
    /// Short name, used as the `title` of the problem document.
    pub title: &'static str,
    /// Explanation of the error.
    pub meaning: &'static str,
    /// Action that resolves the error.
    pub action: &'static str,
}

/// Declares the error codes together with their explanations.
macro_rules! codes {
    ($($name:ident = $number:literal, $status:literal, $title:literal, $meaning:literal, $action:literal;)*) => {
        /// A stable error code, written as `T1001`.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Code {
            $(#[doc = $meaning] $name = $number,)*
        }

        impl Code {
            /// Every code with its entry on the error page, in ascending order.
            pub const TABLE: &'static [CodeEntry] = &[
                $(CodeEntry {
                    code: Code::$name, http_status: $status, title: $title, meaning: $meaning, action: $action,
                },)*
            ];

        }
    };
}

codes! {
    MalformedJson = 1001, 400, "malformed JSON",
        "The request body is not valid JSON, is incomplete, or is nested too deeply.",
        "Send valid UTF-8 JSON. The error message gives the line and column.";
    InvalidField = 1002, 422, "invalid field",
        "A field is missing, unknown, of the wrong type or out of range.",
        "Correct the field. The error message names the field and the allowed values.";
    NotFound = 1003, 404, "not found",
        "This path does not exist.",
        "Check the path in /api/openapi.json.";
    MethodNotAllowed = 1004, 405, "method not allowed",
        "The path does not support this HTTP method.",
        "Use a method from the Allow header.";
    BodyTooLarge = 1005, 413, "request body too large",
        "The request body exceeds the limit for this path.",
        "Send a smaller body, or raise the setting that the error message names.";
    UnsupportedMediaType = 1006, 415, "unsupported media type",
        "The path does not accept this Content-Type.",
        "Send application/json.";
    ForeignOrigin = 1007, 403, "origin not allowed",
        "The Origin or Host header names a site that this node does not serve. A web page may be trying to reach the node without the user's knowledge.",
        "Use an address on which the node listens. Behind a reverse proxy, set edge.public_url to the public address. Add other host names to edge.hosts_allowed and other web pages to edge.origins_allowed.";
    RequestTimeout = 1008, 408, "request timeout",
        "The request did not arrive completely in time.",
        "Send the request again, or raise the timeout that the error message names.";
    TooManyRequests = 1009, 429, "too many requests",
        "The node has reached a limit, such as the number of concurrent requests, and rejected the request without processing it.",
        "Retry after the time in the Retry-After header.";
    Internal = 1010, 500, "internal error",
        "An unexpected error occurred in Troupe.",
        "Retry. If the error persists, search the console for the correlation ID, and report the error together with its trace.";
    DeadlineExceeded = 1011, 504, "deadline exceeded",
        "No response arrived in time.",
        "Retry. If the request has a timeout, raise it.";
    ShuttingDown = 1012, 503, "shutting down",
        "The node is stopping and accepts no new requests.",
        "Use another node, or retry after the restart.";
    NotAcceptable = 1013, 406, "not acceptable",
        "The path cannot respond in any format of the Accept header.",
        "Send `Accept: application/json`, or `Accept: text/event-stream` for streams.";
    HeadersTooLarge = 1014, 431, "headers too large",
        "The request line and headers exceed the limit.",
        "Send fewer or shorter headers, or raise edge.header_bytes_max in cluster.toml.";
    HttpsRequired = 1015, 400, "HTTPS required",
        "This port accepts only HTTPS from other machines, but the request was sent over HTTP.",
        "Use the same address with https:// in place of http://.";
    ScimFilter = 1016, 400, "invalid SCIM filter",
        "The filter is malformed, or has an operator or attribute that Troupe does not support.",
        "Use `eq`, `and` and `or` with the attributes that /scim/v2/Schemas lists.";
    ScimPath = 1017, 400, "invalid SCIM path",
        "The path of a PATCH operation is malformed.",
        "Use a path such as `active` or `name.givenName`. Only a list can have a filter in brackets.";
    ScimTarget = 1018, 400, "SCIM operation without a target",
        "A PATCH operation lacks its path, or its filter matches nothing.",
        "Name the attribute in `path`, or add the element first.";
    ScimMutability = 1019, 400, "SCIM attribute cannot be changed",
        "A PATCH operation changes a read-only attribute, or removes a required one.",
        "Remove the operation. To change the groups of a user, change the members of these groups.";
    ProtocolStep = 1020, 400, "session, version or method not available",
        "An MCP client used a session that has ended, or tried a protocol version or method that the address does not support. This code appears only in the history of calls and in metrics.",
        "No action is needed: clients open a new session, or continue with what the address supports.";
    PreconditionFailed = 1021, 412, "precondition failed",
        "The object is not in the state that the header If-Match or If-None-Match names: it was changed, removed or added meanwhile. Nothing was changed.",
        "Read the object again, and apply your change to its present state.";

    InvalidServerName = 2001, 422, "invalid server name",
        "The server name is empty, too long or contains invalid characters.",
        "Use up to 63 lower-case letters, digits, dots, underscores and hyphens. Begin with a letter or digit.";
    ServerExists = 2002, 409, "server already exists",
        "A server with this name is already registered.",
        "Choose another name, or change the server with `troupe server set NAME`.";
    ServerNotFound = 2003, 404, "server not found",
        "No server with this name is registered.",
        "List the servers with `troupe server list`.";
    VersionExists = 2004, 409, "version already exists",
        "This version is already published with different content. Published versions cannot change.",
        "Publish the change as a new version.";
    VersionNotFound = 2005, 404, "version not found",
        "The server does not have this version.",
        "List the versions at /v0.1/servers/{name}/versions.";
    InvalidManifest = 2006, 422, "invalid manifest",
        "The server.json does not match the official schema.",
        "Correct the field that the error message names.";
    ServerDisabled = 2007, 409, "server disabled",
        "The server is registered but disabled.",
        "Enable the server with `troupe server enable NAME`.";
    NoTransport = 2008, 409, "no transport",
        "The server has neither a command nor a URL.",
        "Set a command or a URL with `troupe server set NAME`.";
    ServerIsBuiltIn = 2009, 409, "built-in server",
        "The server `troupe` is part of every node and cannot be changed.",
        "To offer fewer of its tools, define a virtual server.";
    InvalidImport = 2010, 422, "invalid import",
        "The content to import has an unsupported format, or does not match the format that the request states.",
        "Correct the part that the error message names. Supported formats: mcp_servers (configuration file of an MCP client), server_json, seed and catalog.";
    VirtualServerNotFound = 2011, 404, "virtual server not found",
        "No virtual server with this name exists.",
        "List the virtual servers with `troupe virtual list`.";
    InvalidVirtualServer = 2012, 422, "invalid virtual server",
        "The definition of the virtual server contains a duplicate name or an invalid value.",
        "Correct the part that the error message names.";
    HiddenArgumentRequired = 2013, 422, "hidden argument required",
        "A virtual server hides an argument that the tool or prompt requires.",
        "Set a fixed value for the argument, or do not hide it.";
    TooManyVirtualServers = 2014, 409, "too many virtual servers",
        "The cluster has reached its limit of virtual servers.",
        "Remove a virtual server with `troupe virtual remove NAME`.";
    OpenApiInvalid = 2015, 422, "invalid OpenAPI document",
        "Troupe cannot create tools from the document. The document must be Swagger 2.0 or OpenAPI 3.0 to 3.2, contain an operation, and name a server.",
        "Correct the part that the error message names. If the document names no server, set base_url (`--base-url`).";
    OpenApiUnreachable = 2016, 502, "OpenAPI document unreachable",
        "The node could not fetch the OpenAPI document from its URL.",
        "If the document requires a login, send the credential with `--header`. Otherwise check the URL from the node's machine, or upload the document.";
    GrpcInvalid = 2017, 422, "invalid gRPC descriptors",
        "Troupe cannot create tools from the descriptor set or .proto files of the gRPC service.",
        "Correct the part that the error message names. To write a complete descriptor set, run `protoc --include_imports --include_source_info --descriptor_set_out=FILE`.";
    CatalogNotFound = 2018, 404, "catalogue not found",
        "No catalogue with this name exists.",
        "List the catalogues with `troupe catalog list`.";
    CatalogUnreadable = 2019, 422, "catalogue unreadable",
        "The node could not fetch the catalogue, or the content is not a list of servers.",
        "Check the URL from the node's machine, or correct the part of the file that the error message names.";
    CatalogEntryNotFound = 2020, 404, "entry not found",
        "The catalogues have no entry with this name and version, or several entries have this name.",
        "Find the full name with `troupe catalog search WORDS`.";
    NotInstallable = 2021, 422, "entry not installable",
        "The entry lacks a value, a program or a supported distribution, or its server failed the test. Nothing was saved.",
        "Correct what the error message names. For an entry of a catalogue, `troupe catalog show ENTRY` lists the inputs.";
    InvalidSetup = 2022, 422, "invalid setup",
        "A file of the setup has an error, or one of its expectations does not hold. Nothing was changed.",
        "Correct the lines that the error message names.";
    RiskNotAccepted = 2023, 409, "risk not accepted",
        "A strict apply would open a server, weaken a protection, stop something that works or destroy data. Nothing was changed.",
        "Correct the files, or add the options `--accept` that the error message names.";
    PlanChanged = 2024, 409, "plan changed",
        "The files, the options, the access rules or the objects to change differ from those of the plan with this digest. Nothing was changed.",
        "Review a new dry run, and use its digest.";
    ChangeTakenBack = 2025, 422, "change taken back",
        "A working server did not start with a new command or URL. It has its former command or URL again, with its variables and headers.",
        "Correct the command or URL; `troupe server log NAME` shows the failed start. To save it without a check, add `--wait 0`.";

    UpstreamUnreachable = 3001, 502, "server unreachable",
        "Troupe could not start the MCP server or connect to it, or the server rejected the request with an HTTP error. The server may still be starting.",
        "Administrators find the cause with `troupe server test NAME` and `troupe server log NAME`. If the server only starts slowly, they allow more time with `troupe server set NAME --start-timeout-ms MS`.";
    UpstreamDied = 3002, 502, "server stopped during the call",
        "The MCP server exited, closed the connection or returned an HTTP error during the call. Troupe restarts the server. The call may have taken effect.",
        "Before you repeat the call, check whether it took effect. Skip this check if the error message says that the request can be repeated safely.";
    UpstreamTimeout = 3003, 504, "server timeout",
        "The MCP server did not respond in time. Troupe cancelled the call. The call may have taken effect.",
        "Before you repeat the call, check whether it took effect. To allow more time, run `troupe server set NAME --call-timeout 20m`, or use `--tool-timeout TOOL=20m` for one tool. In the API, these are the server's call_timeout_ms and tool_timeouts_ms. For calls that report progress, raise upstream.call_duration_ms_max in cluster.toml.";
    UpstreamOverloaded = 3004, 429, "server overloaded",
        "The MCP server has reached its limit of concurrent calls.",
        "Retry later.";
    UpstreamProtocol = 3005, 502, "server violated the protocol",
        "The MCP server sent an invalid MCP message.",
        "Read the error message and the server's log, and report the fault to the server's authors.";
    UpstreamError = 3006, 502, "server returned an error",
        "The MCP server returned a JSON-RPC error. The error message contains that error.",
        "Correct the request as the error message says.";
    CommandNotFound = 3007, 422, "command not found",
        "The server's command is not on this node's PATH.",
        "Install the command on the node, or give its full path.";
    CallCancelled = 3008, 499, "call cancelled",
        "The call was cancelled before the server responded.",
        "Repeat the call if the cancellation was unintended.";
    CallNotFound = 3009, 404, "call not found",
        "No running call has this ID. The call may have ended already.",
        "List the running calls at /api/v1/calls.";
    ToolNotFound = 3010, 404, "tool not found",
        "The server has no tool with this name.",
        "List the server's tools with `troupe tool list --server NAME`.";
    MessageTooLarge = 3011, 502, "message too large",
        "A message to or from the MCP server exceeds the limit.",
        "Request less data, or raise upstream.message_bytes_max in cluster.toml.";
    UpstreamNeedsLogin = 3013, 409, "login required by server",
        "The MCP server requires an OAuth login. No login has taken place yet, or the login has expired.",
        "Log in on the server's page in the web UI, or with `troupe server login NAME`.";
    CircuitOpen = 3014, 503, "circuit open",
        "The connection to this MCP server failed during several calls in a row. The circuit breaker rejects calls for a short time, then allows one test call at a time.",
        "Retry after the time that the error message gives. `troupe server log NAME` shows why calls fail.";
    LoginFailed = 3015, 422, "login failed",
        "The authorization server rejected the login, or the login was not started on this cluster.",
        "Start the login again. For a sign-in to Troupe, `troupe audit` shows the reason and the setting to change. For a login at an MCP server: if the authorization server does not support dynamic client registration, register a client there and pass its ID with `--client-id`. If the authorization server rejects the parameter `resource`, add `--no-resource`.";
    ConnectionsFull = 3017, 429, "too many connections",
        "Each caller or session has its own connection to this MCP server, and the maximum number of connections is in use.",
        "Retry later. To allow more connections, raise upstream.connections_per_server_max in cluster.toml. To let all callers share one connection, run `troupe server set NAME --sharing shared`.";
    AccountNeeded = 3018, 409, "account not connected",
        "This MCP server requires a separate account for each caller. The caller has not connected an account yet, or the account's login has expired.",
        "Connect the account under My accounts in the web UI, or with `troupe account connect NAME`.";
    StillRunning = 3020, 504, "call still running",
        "The call has not ended yet, and continues without its caller.",
        "Get the result with the ID in the error message, or repeat the call with the same arguments. A repeat runs the tool again only if one of your clients has received the outcome, the outcome has expired, or the tool is read-only and the result is out of date.";
    CallOutcomeUnknown = 3021, 502, "outcome unknown",
        "The node that ran the call failed, or lost the other nodes, after the call was sent. The call may or may not have taken effect.",
        "Check at the server whether the call took effect before you repeat it.";
    TooManyLongCalls = 3022, 429, "too many long calls",
        "The caller or the cluster has reached the limit of long calls. The call was not made.",
        "Wait until a call has ended, or list the calls with `troupe call list --running` and cancel one with `troupe call cancel ID`.";
    LongCallNotFound = 3023, 404, "long call not found",
        "The long call does not exist, has expired or belongs to another caller.",
        "Check the ID with `troupe call list --running`.";
    CallResultLost = 3024, 502, "result not available",
        "The server completed the call, but Troupe could not store the result, or no node with the result is reachable.",
        "If a node is down, read the result again when the node is back. A repeated call takes effect a second time.";
    CallResultOutdated = 3025, 409, "result of an earlier call",
        "The tool was not run again. An equal long call has an unread result, but it ended more than three minutes ago, or began before a later change of the caller at that server.",
        "Get that result with the ID in the error message. The next equal call runs the tool again.";

    Unauthenticated = 4001, 401, "authentication required",
        "The request has no API key, or the key is unknown, revoked or expired, or its user is deactivated or past the end date.",
        "Send `Authorization: Bearer KEY`. Administrators create keys with `troupe key add NAME --role ROLE`.";
    Forbidden = 4002, 403, "permission denied",
        "The role of the API key does not permit this request.",
        "Use a key with the role that the error message names.";
    LoginCodeInvalid = 4003, 401, "invalid login link",
        "The login link was already used or has expired.",
        "Ask an administrator for a new link. Administrators create links with `troupe user invite NAME`, and for themselves with `troupe key login-link`.";
    KeyNotFound = 4004, 404, "key not found",
        "This key does not exist.",
        "List the keys with `troupe key list`.";
    LastAdminKey = 4005, 409, "last administrator key",
        "This is the cluster's last administrator key.",
        "Create another administrator key first.";
    SecretNotFound = 4006, 404, "secret not found",
        "A reference names a secret that does not exist.",
        "Set the secret with `troupe secret set NAME`, or in the external source (such as Vault) that the error message names.";
    InvalidSecretTemplate = 4007, 422, "invalid secret reference",
        "A field, such as a header or an environment variable, contains an invalid reference to a secret.",
        "Write `${secret:NAME}` for a secret, and `$$` for a literal dollar sign.";
    VaultSealed = 4008, 503, "vault sealed",
        "Troupe cannot decrypt the stored secrets, because the vault's key is missing or does not match the secrets.",
        "Restore vault.key in the data folder, or set vault.passphrase_file to the path of the file that contains the correct passphrase.";
    InvalidName = 4009, 422, "invalid name",
        "The name of a key or secret is empty, too long or contains invalid characters.",
        "Use only the characters that the error message lists.";
    KeyExists = 4010, 409, "key already exists",
        "A key with this name already exists.",
        "Choose another name, or revoke the existing key first.";
    IssuerUnreachable = 4011, 503, "authorization server unreachable",
        "Troupe cannot verify access tokens. The authorization server does not respond, or its response does not match oauth.issuer.",
        "Check the connection from this node to oauth.issuer. API keys still work.";
    AccessDenied = 4012, 403, "access denied",
        "You are not allowed to make this call. The error message gives the reason, such as an access rule or the scope of the API key.",
        "Ask an administrator for access. `troupe access explain NAME SERVER__TOOL` shows administrators which rule denies the call.";
    LimitReached = 4013, 429, "limit reached",
        "The caller has reached a rate limit, a token limit, a budget or a limit on concurrent calls. Troupe did not make the call or the request to the language model.",
        "Retry after the time that the error message gives, or ask an administrator for a higher limit.";
    UserNotFound = 4014, 404, "user not found",
        "No user has this name.",
        "List the users with `troupe user list`.";
    UserExists = 4015, 409, "user already exists",
        "A user with this name already exists.",
        "Choose another name, or change the existing user.";
    GroupNotFound = 4016, 404, "group not found",
        "No group has this name.",
        "List the groups with `troupe group list`.";
    AccessRuleNotFound = 4017, 404, "access rule not found",
        "No access rule has this ID.",
        "List the access rules with `troupe access list`.";
    StillInUse = 4018, 409, "still in use",
        "This user, group or secret is used in access rules, limits or guards.",
        "First change or remove the rules, limits and guards that the error message names.";
    SignInNeeded = 4019, 401, "sign-in required",
        "An MCP client sent no credentials, or an access token that is no longer valid. This code appears only in the history of calls and in metrics; the client receives T4001.",
        "No action is needed for clients that use OAuth: they sign in or renew the token. Other clients need an API key.";

    LimitNotFound = 4101, 404, "limit not found",
        "No limit with this name exists.",
        "List the limits with `troupe limit list`.";
    InvalidLimit = 4102, 422, "invalid limit",
        "The definition of the limit contains an invalid value.",
        "Correct the field that the error message names.";
    TooManyLimits = 4103, 409, "too many limits",
        "The cluster has reached its maximum number of limits.",
        "Remove a limit with `troupe limit remove NAME`.";

    ApprovalNeeded = 4201, 409, "approval required",
        "An access rule requires a person to approve this call. Troupe has not made the call.",
        "After the call is approved, repeat it with the same arguments. `troupe approval list` shows pending approvals.";
    ApprovalRejected = 4202, 403, "call rejected",
        "The person who was asked to approve this call rejected it. Troupe has not made the call.",
        "Read the reason in the error message, or ask the person who rejected the call.";
    ApprovalNotFound = 4203, 404, "approval not found",
        "No pending approval has this ID, or you are not one of its approvers. An approval ends when it is used or \
         expires.",
        "List the approvals with `troupe approval list`.";
    TooManyApprovals = 4204, 429, "too many pending approvals",
        "Too many calls are waiting for approval.",
        "Approve or reject some calls with `troupe approval approve ID` or `troupe approval reject ID`.";
    GuardRefused = 4211, 403, "refused by a guard",
        "A guard refused this call or its result, or could not complete the check. Guards are checks that administrators set up for the data of calls and results.",
        "The error message gives the reason. Remove the refused data, or correct the cause. Administrators list the guards with `troupe guard list`.";
    ToolHeld = 4212, 409, "tool definition changed",
        "The server changed the definition of this tool. The tool cannot be called until an administrator accepts the new definition.",
        "Compare the definitions with `troupe guard changes`, and accept the new definition with `troupe guard accept SERVER__TOOL`.";
    GuardNotFound = 4213, 404, "guard not found",
        "No guard with this name exists.",
        "List the guards with `troupe guard list`.";
    InvalidGuard = 4214, 422, "invalid guard",
        "The definition of the guard contains an invalid value.",
        "Correct the field that the error message names.";
    TooManyGuards = 4215, 409, "too many guards",
        "The cluster has reached its maximum number of guards.",
        "Remove a guard with `troupe guard remove NAME`.";
    ToolChangeNotFound = 4216, 404, "tool change not found",
        "This tool has no changed definition to accept, or its definition has changed again.",
        "List the changed tools with `troupe guard changes`.";

    SecretSourceUnavailable = 4301, 503, "secret source unavailable",
        "Troupe cannot read secrets from an external source, such as HashiCorp Vault.",
        "Correct the cause that the error message names. `troupe secret list` shows all sources and whether they respond.";
    SecretReferenceDenied = 4302, 422, "secret reference denied",
        "A reference to a secret names a source that cluster.toml does not define, or a path that Troupe may not read.",
        "Correct the reference. To allow the path instead, add it to `paths` of [secrets.SOURCE] in cluster.toml on all nodes. The policy of the source, such as Vault, must also allow the path.";

    NothingFits = 5001, 404, "no matching tool",
        "No registered tool matches the question well enough.",
        "Rephrase the question, or register a server that can answer it. The error message names the closest tools.";
    ArgumentsInvalid = 5002, 422, "invalid arguments",
        "The arguments do not match the tool's input schema.",
        "Correct the arguments that the error message names.";
    ConversationNotFound = 5003, 404, "conversation not found",
        "You have no conversation with this ID.",
        "Open the chat in the web UI, or list your conversations at /api/v1/conversations.";
    TurnInProgress = 5004, 409, "turn in progress",
        "The conversation is still answering the previous question.",
        "Wait for the answer, or cancel it.";
    PlannerUnavailable = 5005, 502, "language model unavailable",
        "Troupe cannot use the language model, and answers questions with the phrasebook instead.",
        "Correct the cause that the error message names. `troupe llm show` shows the model in use.";
    ModelMissing = 5006, 503, "model missing",
        "A required model file is not in the model folder.",
        "Download the missing models with `troupe model install`, or with `troupe model fetch` on the machine of one node. `troupe doctor` shows which files are missing and where they belong.";
    CallDenied = 5007, 409, "call denied",
        "Troupe did not make this call, because the user did not approve it.",
        "To make the call after all, ask again and approve the call.";
    CallForbidden = 5008, 403, "call forbidden",
        "The cluster's settings forbid this call in conversations.",
        "Call the tool directly, or change conversation.approval or conversation.approval_rules in cluster.toml.";
    ApprovalNotPending = 5009, 409, "no pending approval",
        "The approval was already answered, or the conversation has continued without the approval.",
        "Open the conversation to see which approvals are pending.";
    TurnBudgetSpent = 5010, 504, "turn timeout",
        "The answer took longer than the time limit.",
        "Ask a simpler question, or raise conversation.turn_timeout_ms in cluster.toml.";
    ContextUnavailable = 5011, 503, "no screen capture",
        "The question is about the screen, but Troupe could not capture the screen.",
        "Attach a screenshot, or describe the screen in words. Administrators can connect a source of screen captures under [glazyr] in cluster.toml.";
    TooManyConversations = 5012, 409, "too many conversations",
        "You have reached the limit of saved conversations.",
        "Delete some conversations, or raise conversation.saved_max in cluster.toml.";
    ConversationFull = 5013, 409, "conversation is full",
        "The conversation has reached its limit of turns. Troupe deletes no turn to make room.",
        "Start a new conversation.";
    FormNotPending = 5014, 409, "no pending form",
        "The form was already answered, or its call has ended.",
        "Open the conversation to see which forms are pending.";
    ContentFiltered = 5019, 422, "refused by a content filter",
        "The content filter of the language model's provider refused a message or a tool's result. Troupe asks no other model.",
        "Reword the message, or start a new conversation.";
    ScreenNotFound = 5020, 404, "no screen capture found",
        "Troupe has no capture of your screen.",
        "Send a screenshot, or request a new capture with `max_age_ms=0`.";
    ScreenForbidden = 5021, 403, "screen reading not allowed",
        "Screen reading is off, or the settings do not allow the page's domain.",
        "Turn screen reading on with `troupe screen on`, and set glazyr.on to true in cluster.toml. To allow a page, add its host to glazyr.domains.";

    StoreUnavailable = 6001, 503, "store unavailable",
        "The node cannot write to its data folder. The disk may be full or damaged, or another node may be using the folder.",
        "Follow the advice in the error message. If the disk is full, free some space. The node then restarts automatically and loses no data.";
    StoreCorrupt = 6002, 500, "store corrupt",
        "The database in the data folder is damaged, incomplete, or written by a later version of Troupe.",
        "Follow the advice in the error message. To replace a damaged database in a cluster, remove this node and let the node join again with an empty data folder. On a single node, start with an empty data folder and run `troupe restore` with the last backup. Never restore an old copy of the folder.";
    RecordTooLarge = 6003, 413, "record too large",
        "The data is too large to be stored.",
        "Send less data at once. The error message gives the limit.";
    InvalidSetting = 6004, 422, "invalid setting",
        "A setting in cluster.toml, the environment or the command line is unknown or has an invalid value.",
        "Correct the setting that the error message names. cluster.toml documents every setting.";
    RecordProtected = 6005, 409, "record protected",
        "The change would overwrite a record that this node cannot read. The record is damaged, or a later version of Troupe wrote it.",
        "Upgrade the node, or export and remove the record with `troupe record`.";
    RecordNotFound = 6006, 404, "unreadable record not found",
        "No unreadable record has this key.",
        "List unreadable records with `troupe record list`.";

    DocumentNotFound = 6101, 404, "document not found",
        "No document with this ID exists, or you do not have access to it.",
        "List the documents with `troupe document list`.";
    DocumentUnreadable = 6102, 422, "document unreadable",
        "Troupe cannot read the file. The file may be damaged, protected by a password or too large.",
        "Follow the advice in the error message. If another program can open the file, save the file again in that program.";
    DocumentKindUnknown = 6103, 415, "unsupported document type",
        "Troupe cannot read this type of file, or the content does not match the stated type.",
        "Send PDF, Word, Excel, PowerPoint, OpenDocument, RTF, HTML, Markdown, text, CSV, an email (EML, MHT) or an image. Set the correct Content-Type, or omit the header.";
    TooManyDocuments = 6104, 409, "too many documents",
        "The cluster has the maximum number of documents, or the user has used up the quota of documents or bytes.",
        "Remove documents with `troupe document remove DOCUMENT`.";
    DocumentExists = 6105, 409, "document already exists",
        "The collection has a document with this name and other content.",
        "To make the file the next version of that document, use `troupe document add FILE --replace`, or `replace=true` in the API. To keep both, rename the file or choose another collection.";

    ActorNotFound = 7001, 404, "actor not found",
        "No actor with this ID or path runs on this node. Actors are the internal components of Troupe.",
        "List the actors with `troupe actor list`.";
    ActorOverloaded = 7002, 429, "actor overloaded",
        "Too many messages are waiting for an actor, an internal component of the node.",
        "Retry later. If the error persists, check the actor in the console.";
    ActorStopped = 7003, 503, "actor stopped",
        "An actor, an internal component of the node, has stopped.",
        "Retry later. If the error persists, open the actor in the console to see why it stopped.";
    ActorFailed = 7004, 500, "actor failed",
        "An actor, an internal component of the node, failed while handling the request. The actor restarts automatically.",
        "Retry. If the error persists, open the actor in the console to see the cause.";
    ConfirmationMissing = 7005, 422, "confirmation missing",
        "The command interrupts work or deletes data, so it requires a confirmation.",
        "Repeat the request, and set `confirm` to the value that the error message names.";
    TraceNotFound = 7006, 404, "trace not found",
        "The node keeps only the last 1,000 traces, and this trace is not among them.",
        "Repeat the request, and open its trace soon afterwards.";

    NoQuorum = 8001, 503, "no quorum",
        "This node cannot reach a majority of the voting nodes of the cluster. As long as the majority is \
         unreachable, the node accepts no changes, and some requests fail. A single node reports this error while \
         it is starting or overloaded.",
        "Retry later or use another node. Administrators find the missing nodes with `troupe status`, and restart these nodes.";
    WriteConflict = 8002, 409, "write conflict",
        "Other requests changed the same records at the same time, so this change was not made.",
        "Retry.";
    WriteOutcomeUnknown = 8003, 504, "write outcome unknown",
        "The cluster did not confirm the change in time. The change may have been made.",
        "Before you retry, check whether the change was made.";
    NodeUnreachable = 8004, 503, "node unreachable",
        "The node that is responsible for this request is unreachable.",
        "Retry after a few seconds. If the node stays unreachable, other nodes take over its work.";
    NodeNotFound = 8005, 404, "node not found",
        "No cluster member has this name or ID.",
        "List the members with `troupe node list`.";
    NodeNameTaken = 8006, 409, "node name in use",
        "Another cluster member has this name.",
        "Choose another name with --name, or remove the old member with `troupe node remove NODE`.";
    JoinRefused = 8007, 403, "join refused",
        "The cluster did not let the node join. The error message gives the reason, such as an expired join string.",
        "Follow the advice in the error message. `troupe node invite` creates a new join string.";
    PlacedElsewhere = 8008, 503, "moving between nodes",
        "The part of Troupe that handles this request is moving to another node, and no node responded in time.",
        "Retry.";
    PeerOverloaded = 8009, 429, "connection to node overloaded",
        "Too much data is waiting to be sent to another node of the cluster.",
        "Retry later. `troupe status` shows the connections.";
    MajorityNeeded = 8010, 409, "majority required",
        "The change would leave the cluster without a majority of its voters.",
        "Start other nodes first, or give another node a vote with `troupe node promote NODE`.";
    BackupInvalid = 8011, 422, "invalid backup",
        "The file is not a complete backup, or a later release wrote it.",
        "Check the file with `troupe backup verify FILE`. If a later release wrote it, upgrade all nodes first.";
    WireVersionUnsupported = 8012, 409, "incompatible node version",
        "The releases of Troupe on two nodes are too different to work together, or a feature needs a later release on every node.",
        "Upgrade the older node. During an upgrade, do not skip a release.";
    ClusterSettingsDiffer = 8013, 409, "cluster settings differ",
        "All nodes need the same cluster.stall_tolerance_ms, lease_ms and election_timeout_ms, but these values differ.",
        "Set the same values on this node as on the running nodes. To change the values of the whole cluster, stop all nodes first.";
    NodeOutOfDate = 8014, 503, "node out of date",
        "This node has not reached the majority of its cluster since its start, or for longer than cluster.isolation_ms_max. \
         Access may have been withdrawn meanwhile, so the node refuses keys, sessions and tokens until it has caught up.",
        "Use another node. Administrators find the missing nodes with `troupe status`, and restart these nodes. If the nodes \
         are lost, continue with `troupe node recover`.";
    ServerStays = 8015, 409, "server cannot leave its node",
        "The server has files that Troupe cannot carry, or no other node can run it.",
        "`troupe server show NAME` gives the reason. `troupe server move NAME NODE --leave-files` moves the server without \
         these files.";
    NodeRunsLongCalls = 8016, 409, "node runs long calls",
        "The node was not removed, because that would interrupt the long calls that still run on it.",
        "Repeat the command when the calls have ended, or list them with `troupe call list --running` and cancel them.";

    SoundUnreadable = 9001, 422, "audio unreadable",
        "The file is damaged, or its audio format is not supported.",
        "Send a complete wav, aiff, mp3, flac, m4a, ogg or webm file. In ogg and webm files, Troupe reads Vorbis and Opus audio.";
    SoundTooLong = 9002, 413, "audio too long",
        "The recording exceeds the maximum length.",
        "Split the recording.";
    SpeechEndpointFailed = 9003, 502, "speech endpoint failed",
        "The configured speech endpoint did not respond, or rejected the request.",
        "Check speech.url in cluster.toml, and read the error message.";
    PictureUnreadable = 9004, 422, "image unreadable",
        "The file is damaged, or its image format is not supported.",
        "Send a complete png, jpeg, webp, gif, bmp or tiff file.";
    PictureTooLarge = 9005, 413, "image too large",
        "The image exceeds the maximum number of pixels or bytes.",
        "Scale the image down, or split it.";
    VisionEndpointFailed = 9006, 502, "vision endpoint failed",
        "The configured vision endpoint did not respond, or rejected the request.",
        "Check vision.url in cluster.toml, and read the error message.";
    ModelUnknown = 9007, 404, "unknown model",
        "No model has this name.",
        "List the models with `troupe model list`.";
    ModelBusy = 9008, 409, "model download in progress",
        "This model is already being downloaded.",
        "Wait for the download. `troupe model list` shows its progress.";
    ModelUnavailable = 9009, 502, "model unavailable",
        "The model's files could not be downloaded, or their content is not as expected.",
        "Retry. If the node has no internet access, set models.mirror_url to the URL of a mirror, or copy the files into the model folder. The error message names the files.";
    EmbeddingEndpointFailed = 9010, 502, "embedding endpoint failed",
        "The configured embedding endpoint did not respond, or rejected the request.",
        "Check embedding.url in cluster.toml, and read the error message.";
}

impl Code {
    /// The code's entry on the error page.
    pub const fn entry(self) -> &'static CodeEntry {
        let mut at = 0;
        while Self::TABLE[at].code as u16 != self as u16 {
            at += 1;
        }
        &Self::TABLE[at]
    }

    /// The HTTP status of responses with this code.
    pub const fn http_status(self) -> u16 {
        self.entry().http_status
    }

    /// Whether a request was rejected without being started, because of overload or shutdown.
    pub const fn is_for_load(self) -> bool {
        matches!(
            self,
            Self::TooManyRequests
                | Self::LimitReached
                | Self::UpstreamOverloaded
                | Self::ConnectionsFull
                | Self::ActorOverloaded
                | Self::ShuttingDown
        )
    }
}

impl std::fmt::Display for Code {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "T{}", *self as u16)
    }
}

impl std::str::FromStr for Code {
    type Err = String;
    fn from_str(text: &str) -> Result<Self, String> {
        let digits = text.strip_prefix('T').filter(|digits| digits.len() == 4);
        let number = digits.and_then(|digits| digits.parse::<u16>().ok());
        let known = Self::TABLE.iter().find(|entry| Some(entry.code as u16) == number);
        known
            .map(|entry| entry.code)
            .ok_or_else(|| format!("unknown error code {text:?}; /errors on a node lists all codes"))
    }
}

impl serde::Serialize for Code {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> serde::Deserialize<'de> for Code {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let is_from_node = !deserializer.is_human_readable();
        let text = String::deserialize(deserializer)?;
        match text.parse() {
            // A node of a later release may have sent it.
            Err(_) if is_from_node => Ok(Self::Internal),
            parsed => parsed.map_err(serde::de::Error::custom),
        }
    }
}

/// Errors that have a stable code.
pub trait Coded: Error {
    /// The code.
    fn code(&self) -> Code;

    /// The time after which a rejected request can be retried, in seconds and at least 1 (`Retry-After`). `None` if
    /// waiting does not help, or the time is unknown.
    fn retry_after_s(&self) -> Option<u64> {
        self.code().is_for_load().then_some(1)
    }

    /// The case of the code, if a program must tell it from the others.
    fn problem_reason(&self) -> Option<ProblemReason> {
        None
    }

    /// What a person must do before the request can succeed.
    fn prerequisite(&self) -> Option<Prerequisite> {
        None
    }

    /// The parts of a server's failure, if the error is one.
    fn failure_details(&self) -> Option<FailureDetails> {
        None
    }

    /// The missing permission that may have caused the error.
    fn sandbox_refusal(&self) -> Option<&SandboxRefusal> {
        None
    }
}

/// An error response of the API (`application/problem+json`, RFC 9457).
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema, thiserror::Error)]
#[error("{code}: {detail}")]
pub struct Problem {
    /// Address of the explanation, such as `/errors/T1001`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Short name of the error code.
    pub title: String,
    /// HTTP status.
    pub status: u16,
    /// Description of this error: what was wrong, where, and what is allowed.
    pub detail: String,
    /// Stable error code, such as `T1001`.
    pub code: String,
    /// Path of the request.
    pub instance: Option<String>,
    /// ID of the request's trace.
    pub correlation_id: Option<CorrelationId>,
    /// The parts of `detail`, if a server has failed.
    pub failure: Option<Box<FailureDetails>>,
    /// What the sandbox refused before a server failed its test.
    pub sandbox_refusal: Option<Box<SandboxRefusal>>,
    /// What a person must do before the request can succeed.
    pub requires: Option<Box<Prerequisite>>,
    /// The case of the code, for programs that act on it.
    pub reason: Option<Box<ProblemReason>>,
}

/// A step that a request waits for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Prerequisite {
    /// The caller connects a personal account.
    Account {
        /// The server of the account.
        server: String,
    },
    /// An approver approves the call.
    Approval {
        /// The ID of the approval.
        id: String,
    },
}

impl Problem {
    /// The problem document for a code.
    pub fn new(code: Code, detail: impl Into<String>) -> Self {
        let entry = code.entry();
        Self {
            kind: format!("/errors/{code}"),
            title: entry.title.to_owned(),
            status: entry.http_status,
            detail: abridged(&detail.into(), DETAIL_BYTES_MAX).into_owned(),
            code: code.to_string(),
            instance: None,
            correlation_id: None,
            failure: None,
            sandbox_refusal: None,
            requires: None,
            reason: None,
        }
    }

    /// Whether the problem is this case of its code.
    pub fn has_reason(&self, reason: ProblemReason) -> bool {
        self.reason.as_deref() == Some(&reason)
    }
}

impl<E: Coded> From<&E> for Problem {
    fn from(error: &E) -> Self {
        Self {
            requires: error.prerequisite().map(Box::new),
            failure: error.failure_details().map(Box::new),
            reason: error.problem_reason().map(Box::new),
            ..Self::new(error.code(), error.to_string())
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn codes_are_unique_ascending_and_read_back() {
        assert!(Code::TABLE.windows(2).all(|pair| pair[0].code < pair[1].code));
        for entry in Code::TABLE {
            assert_eq!(entry.code.to_string().parse::<Code>().unwrap(), entry.code);
            assert_eq!(entry.code.entry(), entry);
        }
    }

    /// Only the problem document has a member `detail`; the command line and MCP clients show its text alone.
    #[test]
    fn explanations_refer_to_the_error_message_and_not_to_the_detail() {
        for entry in Code::TABLE {
            let text = format!("{} {}", entry.meaning, entry.action).to_lowercase();
            assert!(!text.contains("the detail"), "{}: {text}", entry.code);
        }
    }
}
