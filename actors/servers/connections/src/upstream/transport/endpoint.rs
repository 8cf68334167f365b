//! Addresses and credentials of servers, with secrets in clear text. Never logged, never stored.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hash, Hasher, RandomState};
use std::sync::{Arc, LazyLock};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use secrecy::{ExposeSecret, SecretString};
use troupe_adapters::grpc;
use troupe_adapters::openapi::OpenApiAccess;
use troupe_protocol::server::Transport;

use super::start_queue::StartQueue;
use crate::upstream::session::StoredSessions;
use crate::upstream::stored_lists::StoredLists;
use troupe_logins::BearerToken;
use troupe_packages::installations::Installations;
use troupe_packages::package_locks::PackageLocks;
use troupe_packages::project::ProjectStore;
use troupe_processes::environment::inherited_passwords;
use troupe_processes::process::ProcessLimits;
use troupe_processes::process::orphans::OrphanGuard;
use troupe_processes::server_files::ServerFiles;

/// A transport with resolved secrets. It implements neither `Debug` nor `Serialize`, because it contains secrets in
/// clear text.
pub enum ResolvedEndpoint {
    Stdio {
        /// The program: a path, or a name to find on PATH.
        command: String,
        args: Vec<String>,
        /// The working directory.
        cwd: Option<String>,
        /// Additional environment variables.
        env: BTreeMap<String, SecretString>,
        /// Secrets that are part of the command line.
        inline_secrets: Vec<SecretString>,
        /// The credentials among all these values.
        credentials: Vec<SecretString>,
    },
    /// A server reached over streamable HTTP.
    StreamableHttp {
        url: String,
        /// Headers of each request.
        headers: BTreeMap<String, SecretString>,
        /// The token of a login.
        bearer: Option<Arc<BearerToken>>,
        /// Secrets that are part of the URL.
        inline_secrets: Vec<SecretString>,
        /// The credentials among all these values.
        credentials: Vec<SecretString>,
    },
    /// A service that a document describes.
    OpenApi {
        document: Arc<str>,
        /// The URL and credentials of the service.
        access: Arc<OpenApiAccess>,
        /// The token of a login, which `access` uses too.
        bearer: Option<Arc<BearerToken>>,
        /// The credentials among all these values.
        credentials: Vec<SecretString>,
    },
    /// A gRPC service.
    Grpc {
        /// Its descriptor set in Base64. Without one, server reflection is used.
        descriptors: Option<Arc<str>>,
        /// Its URL and metadata.
        access: Arc<grpc::GrpcAccess>,
        /// The credentials among all these values.
        credentials: Vec<SecretString>,
    },
    /// A server reached over HTTP with server-sent events.
    Sse {
        /// The address of its stream.
        url: String,
        /// Headers of each request.
        headers: BTreeMap<String, SecretString>,
        /// The token of a login.
        bearer: Option<Arc<BearerToken>>,
        /// Secrets that are part of the URL.
        inline_secrets: Vec<SecretString>,
        /// The credentials among all these values.
        credentials: Vec<SecretString>,
    },
}

/// Keys for the hashes of [`ResolvedEndpoint::fingerprint`]. They exist only in this process.
static FINGERPRINT_KEYS: LazyLock<RandomState> = LazyLock::new(RandomState::new);

impl ResolvedEndpoint {
    /// A keyed hash of the secrets and the login: equal for equal values, and useless outside this process.
    pub(in crate::upstream) fn fingerprint(&self) -> u64 {
        let mut hasher = FINGERPRINT_KEYS.build_hasher();
        for secret in self.secrets() {
            secret.expose_secret().hash(&mut hasher);
        }
        // Renewed tokens of one login count as equal; another login may be for another person.
        self.bearer().map(|bearer| bearer.lineage()).hash(&mut hasher);
        hasher.finish()
    }

    /// The token of an OAuth login, if requests use one.
    pub(in crate::upstream) fn bearer(&self) -> Option<&Arc<BearerToken>> {
        match self {
            Self::StreamableHttp { bearer, .. } | Self::Sse { bearer, .. } | Self::OpenApi { bearer, .. } => {
                bearer.as_ref()
            }
            Self::Stdio { .. } | Self::Grpc { .. } => None,
        }
    }

    /// The values that must not reach callers either, with the passwords that a process inherits from the node.
    pub(in crate::upstream) fn credentials(&self) -> Vec<SecretString> {
        match self {
            Self::Stdio { credentials, .. } => {
                credentials.iter().cloned().chain(inherited_passwords()).collect()
            }
            Self::StreamableHttp { credentials, .. }
            | Self::Sse { credentials, .. }
            | Self::OpenApi { credentials, .. }
            | Self::Grpc { credentials, .. } => credentials.clone(),
        }
    }

    /// The values that must not appear in logs: each value, the credential without its scheme (`BearerToken …`), since
    /// servers repeat it that way, and Basic credentials in their encoded form. Tokens of logins are redacted
    /// separately, because they change.
    pub(in crate::upstream) fn secrets(&self) -> impl Iterator<Item = SecretString> {
        let (values, more, inline) = match self {
            Self::Stdio {
                env, inline_secrets, ..
            } => (env, None, inline_secrets.as_slice()),
            Self::StreamableHttp {
                headers,
                inline_secrets,
                ..
            }
            | Self::Sse {
                headers,
                inline_secrets,
                ..
            } => (headers, None, inline_secrets.as_slice()),
            Self::OpenApi { access, .. } => (&access.headers, Some(&access.security), [].as_slice()),
            Self::Grpc { access, .. } => (&access.headers, None, [].as_slice()),
        };
        let credential = |value: &SecretString| {
            let (_scheme, credential) = value.expose_secret().split_once(' ')?;
            Some(SecretString::from(credential.trim()))
        };
        let more: Vec<&SecretString> = more.into_iter().flat_map(BTreeMap::values).collect();
        let as_basic = |value: &&SecretString| {
            let text = value.expose_secret();
            text.contains(':')
                .then(|| SecretString::from(STANDARD.encode(text)))
        };
        let encoded: Vec<SecretString> = more.iter().filter_map(as_basic).collect();
        values
            .values()
            .chain(more)
            .flat_map(move |value| [Some(value.clone()), credential(value)])
            .flatten()
            .chain(encoded)
            .chain(inline.iter().cloned())
    }
}

/// Limits and timeouts of connections to servers.
#[derive(Debug, Clone)]
pub struct UpstreamSettings {
    /// The largest message read from or written to a server, in bytes.
    pub message_bytes_max: usize,
    /// Maximum number of calls in flight to one server.
    pub calls_in_flight_max: usize,
    /// Default timeout of a call without progress, in milliseconds.
    pub call_timeout_ms: u64,
    /// Maximum duration of a call that reports progress or waits for its client, in milliseconds.
    pub call_duration_ms_max: u64,
    /// Timeout for the start and handshake of a server, in milliseconds.
    pub start_timeout_ms: u64,
    /// Time after which a stdio server without a response to `server/discover` is treated as legacy, in milliseconds.
    /// A later response is still accepted.
    pub probe_timeout_ms: u64,
    /// Time for a process to end after its input was closed, in milliseconds.
    pub stop_timeout_ms: u64,
    /// Time without any response after which a process is replaced, in milliseconds.
    pub hang_timeout_ms: Option<u64>,
    /// Maximum time for which calls wait for a server to come back, in milliseconds.
    pub restart_wait_ms_max: u64,
    /// The longest pause between attempts to connect, in milliseconds.
    pub backoff_ms_max: u64,
    /// Time for which lists are cached if the server does not announce changes, in milliseconds.
    pub list_age_ms_max: u64,
    /// Maximum number of connections from this node to one server for single principals or sessions, if it is set.
    pub connections_per_server_max: Option<usize>,
    /// How long a process stays on this node at least after its former node has returned, in milliseconds.
    pub move_back_after_ms: u64,
    /// Time without calls after which a dedicated connection is closed, in milliseconds.
    pub connection_idle_ms_max: u64,
    /// Resource limits for each process of a server.
    pub process_limits: ProcessLimits,
    /// Ends processes that outlive this node. Without it, they continue after a crash.
    pub orphan_guard: Option<Arc<OrphanGuard>>,
    /// The installations of packages on this node.
    pub installations: Arc<Installations>,
    /// The starts of processes on this node.
    pub start_queue: Arc<StartQueue>,
    /// Without them, no server starts in a sandbox.
    pub server_files: Option<Arc<ServerFiles>>,
    /// Without them, each node resolves the versions of packages by itself.
    pub package_locks: Option<Arc<PackageLocks>>,
    /// The code of deployed servers.
    pub projects: Option<ProjectStore>,
    /// How old the releases must be that a new installation in the sandbox gets.
    pub library_age_min: std::time::Duration,
    /// Without them, a session at a server ends with its connection.
    pub stored_sessions: Option<Arc<StoredSessions>>,
    /// Without them, nothing answers for a server that is late with a list.
    pub stored_lists: Option<Arc<StoredLists>>,
}

impl UpstreamSettings {
    /// Maximum number of connections from this node to a server for single principals or sessions. Memory limits the processes,
    /// unless the node cannot measure them.
    pub(in crate::upstream) fn connections_max(&self, transport: &Transport) -> usize {
        let default = if is_process(transport) && !crate::upstream::processes::usage::can_measure(transport) {
            64
        } else {
            4_096
        };
        self.connections_per_server_max.unwrap_or(default)
    }
}

/// The default of the setting `upstream.call_timeout_ms`. Callers wait for builds, tests and queries that report no progress.
pub(in crate::upstream) const CALL_TIMEOUT_MS_DEFAULT: u64 = 600_000;
/// The default of the setting `upstream.hang_timeout_ms`.
pub(in crate::upstream) const HANG_TIMEOUT_MS_DEFAULT: u64 = 30_000;

impl Default for UpstreamSettings {
    fn default() -> Self {
        Self {
            message_bytes_max: troupe_protocol::jsonrpc::MESSAGE_BYTES_MAX,
            calls_in_flight_max: 1_024,
            call_timeout_ms: CALL_TIMEOUT_MS_DEFAULT,
            call_duration_ms_max: 3_600_000,
            start_timeout_ms: 60_000,
            probe_timeout_ms: 3_000,
            stop_timeout_ms: 2_000,
            hang_timeout_ms: Some(HANG_TIMEOUT_MS_DEFAULT),
            restart_wait_ms_max: 15_000,
            backoff_ms_max: 30_000,
            list_age_ms_max: 300_000,
            connections_per_server_max: None,
            move_back_after_ms: 300_000,
            connection_idle_ms_max: 600_000,
            process_limits: ProcessLimits::default(),
            orphan_guard: None,
            installations: Arc::default(),
            start_queue: Arc::default(),
            server_files: None,
            package_locks: None,
            projects: None,
            library_age_min: std::time::Duration::ZERO,
            stored_sessions: None,
            stored_lists: None,
        }
    }
}

/// Whether a server with this transport is a process, of which the cluster runs one.
pub(in crate::upstream) fn is_process(transport: &Transport) -> bool {
    matches!(transport, Transport::Stdio { .. })
}

#[cfg(test)]
mod tests {
    use super::*;
    use troupe_server_log::LogRing;

    #[test]
    fn user_and_password_of_a_service_appear_in_no_log_however_they_are_written() {
        let access = OpenApiAccess {
            security: [("login".to_owned(), SecretString::from("ada:lovelace"))].into(),
            headers: [(
                "Authorization".to_owned(),
                SecretString::from("Bearer 0123456789"),
            )]
            .into(),
            ..OpenApiAccess::default()
        };
        let endpoint = ResolvedEndpoint::OpenApi {
            bearer: None,
            credentials: Vec::new(),
            document: "".into(),
            access: Arc::new(access),
        };
        let log = LogRing::default();
        log.redact(endpoint.secrets());
        let said = "Basic YWRhOmxvdmVsYWNl is refused, and so are ada:lovelace and the token 0123456789";
        let kept = "Basic [secret] is refused, and so are [secret] and the token [secret]";
        assert_eq!(log.clean(said), kept);
    }
}
