//! Connects to a server: starts or reaches the server, detects its protocol generation and completes the handshake.

use std::sync::Arc;

use secrecy::ExposeSecret;
use troupe_adapters::grpc::{self, GrpcServer};
use troupe_adapters::openapi::{Document, OpenApiAccess, OpenApiServer};
use troupe_outbound::UpstreamError;
use troupe_outbound::runner::PackageRunner;
use troupe_outbound::{BuiltinServer, caller_name, http_client};
use troupe_protocol::failure::{Failure, FailureRemedy};
use troupe_protocol::mcp::{Era, method};
use troupe_protocol::server::ServerName;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::blocking;
use troupe_runtime::{Deadline, boxed_future};

use super::greeting::{PendingRefusal, greet_http, greet_stdio, initialize_sse};
use crate::upstream::failure::sharing_advice;
use crate::upstream::failure::{TransportFailure, start_remedy};
use crate::upstream::transport::connection::{Connection, TransportLink};
use crate::upstream::transport::connection_context::ConnectionContext;
use crate::upstream::transport::dependencies::ConnectionDependencies;
use crate::upstream::transport::endpoint::ResolvedEndpoint;
use crate::upstream::transport::http::{HttpLink, SseLink};
use crate::upstream::transport::stdio::StdioLink;
use troupe_processes::environment::inherited_passwords;
use troupe_processes::process::SpawnError;
use troupe_protocol::mcp::frame::Dialect;

/// Maximum number of log lines about unusable parts of a document.
const NOTES_MAX: usize = 50;

/// Why a connection failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::upstream) enum ConnectFailure {
    /// The command does not exist.
    CommandNotFound {
        command: String,
        path: String,
    },
    Other(TransportFailure),
}

impl ConnectFailure {
    /// Whether the server rejects the handshake for certain clients. A process may also end or not respond, because
    /// some servers cannot run twice.
    pub fn is_rejection(&self, is_process: bool) -> bool {
        match self {
            Self::CommandNotFound { .. } => false,
            Self::Other(TransportFailure::Lost(_) | TransportFailure::NotSent(_)) => is_process,
            Self::Other(TransportFailure::Refused {
                status: 403..=405, ..
            }) => true,
            Self::Other(failure) => failure.is_rejection(),
        }
    }

    /// Whether the server rejects the credentials, or requires some.
    pub fn is_unauthorized(&self) -> bool {
        matches!(self, Self::Other(failure) if failure.is_unauthorized())
    }
}

impl From<TransportFailure> for ConnectFailure {
    fn from(failure: TransportFailure) -> Self {
        Self::Other(failure)
    }
}

impl From<SpawnError> for ConnectFailure {
    fn from(error: SpawnError) -> Self {
        match error {
            SpawnError::NotFound { command, path } => Self::CommandNotFound { command, path },
            refused => Self::Other(TransportFailure::NotSent(refused.to_failure().into())),
        }
    }
}

/// Connects within the start timeout. `hint` is the protocol generation of the last connection: it is used without a
/// probe.
pub(in crate::upstream) async fn connect(
    endpoint: &ResolvedEndpoint,
    dependencies: &ConnectionDependencies,
    hint: Option<Era>,
) -> Result<Connection, ConnectFailure> {
    let log = &dependencies.log;
    // A permission is no secret, and an error about it must be able to name it.
    let is_permission = |value: &str| {
        let sandbox = dependencies.options.sandbox.as_ref();
        value.starts_with('/')
            && sandbox.is_some_and(|sandbox| sandbox.permissions().any(|(_, own)| own == value))
    };
    let secrets = endpoint
        .secrets()
        .filter(|secret| !is_permission(secret.expose_secret()));
    log.redact(secrets.chain(inherited_passwords()));
    log.redact_credentials(endpoint.credentials());
    if let Some(bearer) = endpoint.bearer() {
        bearer.redact_in(log);
    }
    let mut connected = connect_once(endpoint, dependencies, hint).await;
    let fallback_date = dependencies.startup.fallback_date.lock().take();
    if let (Err(failure), Some(date)) = (&connected, fallback_date) {
        log.note(&format!(
            "the server has crashed; trying the libraries of its release on {}",
            date.day()
        ));
        let mut earlier = dependencies.clone();
        earlier.install_attempt.fallback_date = Some(date);
        dependencies.startup.install_again();
        let failure = failure.clone();
        // The first failure explains more than that of a guess.
        connected = connect_once(endpoint, &earlier, hint).await.map_err(|_| failure);
    }
    let connection = connected?;
    if let Some(confirmation) = connection.confirmation()
        && !confirmation.confirm(log).await
    {
        log.note("restarting with the versions on which the cluster has agreed");
        connection.close().await;
        dependencies.startup.install_again();
        return connect_once(endpoint, dependencies, hint).await;
    }
    Ok(connection)
}

#[boxed_future]
async fn connect_once(
    endpoint: &ResolvedEndpoint,
    dependencies: &ConnectionDependencies,
    hint: Option<Era>,
) -> Result<Connection, ConnectFailure> {
    let start_timeout = dependencies.startup.timeout.duration();
    let refusal = PendingRefusal::default();
    let connecting = connect_in_either_era(endpoint, dependencies, hint, &refusal);
    let connecting = async {
        let token = endpoint.bearer().and_then(|bearer| bearer.header());
        match (connecting.await, endpoint.bearer()) {
            // While connecting, only this attempt uses the token, so it has to wait for a new one itself.
            (Err(ConnectFailure::Other(TransportFailure::NeedsLogin)), Some(bearer))
                if bearer
                    .renewed(token.as_ref(), Deadline::within(start_timeout))
                    .await =>
            {
                connect_in_either_era(endpoint, dependencies, hint, &refusal).await
            }
            (outcome, _) => outcome,
        }
    };
    let mut connected = dependencies
        .startup
        .within_timeout(connecting)
        .await
        .unwrap_or_else(|| {
            // A slow server has not crashed.
            dependencies.startup.fallback_date.lock().take();
            if let Some(refused) = refusal.take() {
                return Err(refused.into());
            }
            let timeout = dependencies.startup.timeout_failure();
            let timeout = timeout.with_last_output(dependencies.log.last_words(), false);
            Err(TransportFailure::NotSent(timeout.into()).into())
        });
    if let Ok(connection) = &mut connected {
        connection.has_caller_placeholder = endpoint
            .secrets()
            .any(|value| caller_name::is_in(value.expose_secret().as_bytes()));
        connection
            .pass_headers
            .clone_from(&dependencies.options.pass_headers);
        connection.is_deployed = matches!(endpoint, ResolvedEndpoint::Stdio { command, args, .. }
            if PackageRunner::of(command, args).is_some_and(|runner| runner.project().is_some()));
        connection.masks_results = matches!(endpoint, ResolvedEndpoint::OpenApi { .. });
        dependencies.startup.installed();
        // Many servers load their libraries only after the handshake.
        if connection
            .confirmation()
            .is_some_and(|installation| !installation.is_known())
        {
            let deadline = Deadline::within(start_timeout);
            let listed = connection
                .own_request(&dependencies.calls, method::TOOLS_LIST, None, deadline)
                .await;
            if let Err(failure) = listed
                && connection.connection_context.is_gone()
            {
                connected = Err(failure.into());
            }
        }
    }
    connected.map_err(|failure| match failure {
        ConnectFailure::Other(failure) => {
            let log = &dependencies.log;
            let failure = failure.with_remedy(start_remedy(log));
            failure
                .with_remedy(sharing_remedy(dependencies))
                .redacted(log)
                .into()
        }
        not_found @ ConnectFailure::CommandNotFound { .. } => not_found,
    })
}

/// A person's process starts only after the shared one has, so the difference between them is the likely cause.
fn sharing_remedy(dependencies: &ConnectionDependencies) -> Option<FailureRemedy> {
    dependencies.options.personal.as_ref()?;
    Some(FailureRemedy::advice(sharing_advice(dependencies.calls.server())))
}

async fn connect_in_either_era(
    endpoint: &ResolvedEndpoint,
    dependencies: &ConnectionDependencies,
    hint: Option<Era>,
    refusal: &PendingRefusal,
) -> Result<Connection, ConnectFailure> {
    let connect_in = |era| try_connect(endpoint, dependencies, era, refusal);
    if dependencies.is_legacy {
        if dependencies.options.has_one_process {
            dependencies
                .log
                .note("starting a second process, for older clients. It shares no memory with the first");
        }
        let attempt = connect_in(Some(Era::Legacy)).await;
        return attempt.map_err(|attempt| attempt.failure);
    }
    // A process keeps the era of its first request, and only in the legacy era can it send requests to its callers.
    let prefers_legacy = hint.is_none() && dependencies.options.era_policy.prefers_legacy();
    let first = if prefers_legacy { Some(Era::Legacy) } else { hint };
    match connect_in(first).await {
        // The server may use another protocol generation since its last start, or end on an unknown request.
        Err(ConnectAttempt {
            era: Some(tried),
            failure: ConnectFailure::Other(failure),
        }) if is_worth_another(&failure) => {
            let other = if tried == Era::Legacy {
                Era::Modern
            } else {
                Era::Legacy
            };
            tracing::debug!(server = %dependencies.calls.server(), %other, reason = %failure.reason(), "trying the other protocol generation");
            // The first failure explains more than that of a guess.
            connect_in(Some(other))
                .await
                .map_err(|_| ConnectFailure::Other(failure))
        }
        outcome => outcome.map_err(|attempt| attempt.failure),
    }
}

/// Whether an attempt with the other protocol generation may succeed after this failure.
pub(in crate::upstream) fn is_worth_another(failure: &TransportFailure) -> bool {
    match failure {
        TransportFailure::Lost(_) | TransportFailure::Protocol(_) => true,
        TransportFailure::Refused { status, .. } => !matches!(status, 401 | 403),
        TransportFailure::NotSent(_)
        | TransportFailure::TooLarge(_)
        | TransportFailure::Dropped
        | TransportFailure::Overloaded(_)
        | TransportFailure::NeedsLogin
        | TransportFailure::NeedsScopes(_) => false,
    }
}

struct ConnectAttempt {
    /// The assumed protocol generation, if an attempt with the other one makes sense.
    era: Option<Era>,
    failure: ConnectFailure,
}

async fn try_connect(
    endpoint: &ResolvedEndpoint,
    dependencies: &ConnectionDependencies,
    hint: Option<Era>,
    refusal: &PendingRefusal,
) -> Result<Connection, ConnectAttempt> {
    let connection_context = ConnectionContext::new(
        Arc::clone(&dependencies.calls),
        Arc::clone(&dependencies.log),
        Arc::clone(&dependencies.on_notice),
        dependencies.profile,
    );
    let fatal = |failure: ConnectFailure| ConnectAttempt { era: None, failure };
    match endpoint {
        ResolvedEndpoint::Stdio { .. } => {
            let link = StdioLink::start(endpoint, dependencies, &connection_context)
                .await
                .map_err(|error| fatal(error.into()))?;
            dependencies
                .calls
                .set_has_one_process(dependencies.is_for_all_clients());
            let greeted = greet_stdio(&link, dependencies, hint, refusal).await;
            match greeted {
                Ok((dialect, mut info)) => {
                    info.process.sandbox = link.sandbox;
                    Ok(Connection::new(
                        TransportLink::Stdio(link),
                        dialect,
                        info,
                        connection_context,
                    ))
                }
                Err((era, failure)) => {
                    link.close().await;
                    Err(ConnectAttempt {
                        era,
                        failure: failure.into(),
                    })
                }
            }
        }
        ResolvedEndpoint::StreamableHttp { .. } => {
            let link = HttpLink::new(endpoint, dependencies, &connection_context)
                .await
                .map_err(|failure| fatal(failure.into()))?;
            match greet_http(&link, dependencies, hint, refusal).await {
                Ok((dialect, info)) => {
                    link.note_capabilities(&info.capabilities);
                    let mut connection =
                        Connection::new(TransportLink::Http(link), dialect, info, connection_context);
                    if dependencies.profile.can_be_asked() {
                        connection.await_questions(&dependencies.calls).await;
                    }
                    Ok(connection)
                }
                Err((era, failure)) => {
                    let refused = |failure: TransportFailure| ConnectAttempt {
                        era,
                        failure: failure.into(),
                    };
                    if !is_of_an_older_transport(&failure) {
                        return Err(refused(failure));
                    }
                    // The first failure explains more than that of a guess.
                    let older = connect_sse(endpoint, dependencies, connection_context).await;
                    older.map_err(|_| refused(failure))
                }
            }
        }
        ResolvedEndpoint::OpenApi { document, access, .. } => {
            let server = read_openapi(document, access, dependencies)
                .await
                .map_err(|failure| fatal(failure.into()))?;
            Ok(connected_locally(server, connection_context))
        }
        ResolvedEndpoint::Grpc {
            descriptors, access, ..
        } => {
            let server = connect_grpc(descriptors.as_deref(), access, dependencies)
                .await
                .map_err(|failure| fatal(failure.into()))?;
            Ok(connected_locally(server, connection_context))
        }
        ResolvedEndpoint::Sse { .. } => connect_sse(endpoint, dependencies, connection_context)
            .await
            .map_err(|failure| fatal(failure.into())),
    }
}

/// The connection to a server that Troupe implements itself.
fn connected_locally(server: impl BuiltinServer, connection_context: Arc<ConnectionContext>) -> Connection {
    let info = UpstreamInfo::clone(&server.info());
    let link = TransportLink::Local(Arc::new(server));
    Connection::new(link, Dialect::MODERN, info, connection_context)
}

/// Connects to a gRPC service. The server's log lists methods that were left out.
async fn connect_grpc(
    descriptors: Option<&str>,
    access: &grpc::GrpcAccess,
    dependencies: &ConnectionDependencies,
) -> Result<GrpcServer, TransportFailure> {
    let connecting = GrpcServer::connect(
        descriptors,
        access,
        dependencies.options.ca_certificate.as_deref(),
        dependencies.settings.message_bytes_max,
    );
    let server = connecting.await.map_err(|cause| {
        TransportFailure::NotSent(Failure::quoted(http_client::with_remedy(cause)).into())
    })?;
    for note in server.notes().iter().take(NOTES_MAX) {
        dependencies.log.note(note);
    }
    Ok(server)
}

/// Creates the server for an OpenAPI document. The server's log lists operations that were left out.
async fn read_openapi(
    document: &Arc<str>,
    access: &Arc<OpenApiAccess>,
    dependencies: &ConnectionDependencies,
) -> Result<OpenApiServer, TransportFailure> {
    let document = Arc::clone(document);
    let access = OpenApiAccess {
        ca_certificate: dependencies.options.ca_certificate.clone(),
        ..OpenApiAccess::clone(access)
    };
    let reading = blocking(move || OpenApiServer::new(&Document::read(&document)?, &access));
    let read = reading.await.map_err(TransportFailure::quoted_violation)?;
    let server = read.map_err(TransportFailure::quoted_violation)?;
    for note in server.notes().iter().take(NOTES_MAX) {
        dependencies.log.note(note);
    }
    Ok(server.with_result_bytes_max(dependencies.settings.message_bytes_max))
}

/// Whether a server that rejects POSTs with this status may use HTTP with server-sent events, which has another URL
/// for POSTs (specification 2025-11-25, transports, backwards compatibility).
fn is_of_an_older_transport(failure: &TransportFailure) -> bool {
    matches!(
        failure,
        TransportFailure::Refused {
            status: 400 | 404 | 405,
            ..
        }
    )
}

async fn connect_sse(
    endpoint: &ResolvedEndpoint,
    dependencies: &ConnectionDependencies,
    connection_context: Arc<ConnectionContext>,
) -> Result<Connection, TransportFailure> {
    let link = SseLink::open(endpoint, dependencies, &connection_context).await?;
    match initialize_sse(&link, dependencies).await {
        Ok((dialect, info)) => Ok(Connection::new(
            TransportLink::Sse(link),
            dialect,
            info,
            connection_context,
        )),
        Err(failure) => {
            connection_context.closing();
            link.close().await;
            Err(failure)
        }
    }
}

/// The failed attempt to connect as an error for callers.
pub(in crate::upstream) fn connect_error(server: &ServerName, failure: ConnectFailure) -> UpstreamError {
    match failure {
        ConnectFailure::CommandNotFound { command, path } => UpstreamError::CommandNotFound { command, path },
        ConnectFailure::Other(TransportFailure::NeedsLogin) => UpstreamError::NeedsLogin(server.clone()),
        ConnectFailure::Other(failure) => UpstreamError::Unreachable {
            server: server.clone(),
            reason: failure.reason(),
        },
    }
}
