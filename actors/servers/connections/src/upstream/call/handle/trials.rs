//! Tests of servers that are not registered yet.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use secrecy::{ExposeSecret, SecretString};
use tokio::time::Instant;
use troupe_outbound::{ConnectOptions, FilePersistence, TestFiles, UpstreamError};
use troupe_processes::confined::CommandCallers;
use troupe_protocol::access::{SecretName, SecretTemplate, TemplatePart};
use troupe_protocol::mcp::{ListKind, Profile, ToolDescriptor};
use troupe_protocol::sandbox::SandboxRefusal;
use troupe_protocol::server::{ClearText, ServerName, Transport};
use troupe_protocol::upstream::{LogLine, UpstreamInfo};
use troupe_runtime::OpaqueArc;
use troupe_runtime::clock;
use troupe_runtime::{Deadline, boxed_future};

use crate::upstream::connection_key::ConnectionIdentity;
use crate::upstream::failure::TransportFailure;
use crate::upstream::in_flight::CallTable;
use crate::upstream::lifecycle::connect::{ConnectFailure, connect, connect_error};
use crate::upstream::lifecycle::trial;
use crate::upstream::pool::UpstreamConnectionPool;
use crate::upstream::pooled_server::refusals::with_remedy;
use crate::upstream::transport::dependencies::ConnectionDependencies;
use crate::upstream::transport::resolution;
use crate::upstream::transport::startup::{StartTimeout, Startup};
use crate::upstream::transport::stdio::sandboxed::{InstallAttempt, TestRun};
use troupe_logins::BearerTokens;
use troupe_outbound::sources::{SecretFailure, SecretSource};
use troupe_server_log::LogRing;

/// Result of a connection test.
#[derive(Debug)]
pub struct ConnectionTest {
    /// The server's information and tools, or why the connection failed.
    pub outcome: Result<(UpstreamInfo, Arc<Vec<ToolDescriptor>>), UpstreamError>,
    /// Whether the server rejected the credentials.
    pub is_unauthorized: bool,
    /// Time until the handshake was complete.
    pub connected_within: Duration,
    /// The server's log during the test.
    pub log: Vec<LogLine>,
    pub path_use: PathUse,
    /// What the sandbox refused last.
    pub refusal: Option<SandboxRefusal>,
}

/// What a test has found out about the paths that a sandboxed server may write, and that a test must not change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PathUse {
    /// The outcome does not depend on them.
    Irrelevant,
    /// The server failed while they were read-only, and passed with copies of them.
    ChangesThem,
    /// The server failed while they were read-only, and they cannot be copied: they are too large, or the node has no namespaces.
    Unknown,
}

/// What the attempts of one test have in common.
struct TrialPlan<'a> {
    secrets: &'a dyn SecretSource,
    bearers: &'a BearerTokens,
    name: &'a ServerName,
    transport: &'a Transport,
    options: ConnectOptions,
    start_timeout: StartTimeout,
    install_attempt: InstallAttempt,
    test: Option<Arc<TestRun>>,
}

/// Connects to a server once, to see whether it works.
#[derive(Clone, Copy)]
pub struct ConnectionTester<'a> {
    pub(in crate::upstream) connection_pool: &'a OpaqueArc<UpstreamConnectionPool>,
}

impl ConnectionTester<'_> {
    /// Tests the connection to a server that is about to be registered: connects, lists the tools and disconnects.
    /// Without a start timeout, the node's default applies.
    #[boxed_future]
    pub async fn try_out(
        &self,
        name: &ServerName,
        transport: &Transport,
        options: ConnectOptions,
        start_timeout: Option<Duration>,
    ) -> ConnectionTest {
        let secrets = &*self.connection_pool.secrets;
        let bearers = &*self.connection_pool.bearers;
        self.try_out_with((secrets, bearers), name, transport, options, start_timeout)
            .await
    }

    /// As [`Self::try_out`], with these secrets and tokens.
    pub(in crate::upstream) async fn try_out_with(
        self,
        (secrets, bearers): (&dyn SecretSource, &BearerTokens),
        name: &ServerName,
        transport: &Transport,
        options: ConnectOptions,
        start_timeout: Option<Duration>,
    ) -> ConnectionTest {
        let default = Duration::from_millis(self.connection_pool.settings.start_timeout_ms);
        let start_timeout = start_timeout.map_or(StartTimeout::Default(default), StartTimeout::Own);
        let mut plan = TrialPlan {
            secrets,
            bearers,
            name,
            transport,
            options,
            start_timeout,
            install_attempt: InstallAttempt::default(),
            test: None,
        };
        let files = self.connection_pool.settings.server_files.as_deref();
        let Some(sandbox) = &plan.options.sandbox else {
            return self.attempt(&plan).await;
        };
        let Some(files) = files else {
            return self.attempt(&plan).await;
        };
        if !matches!(
            plan.options.file_persistence,
            FilePersistence::Nothing | FilePersistence::Packages
        ) {
            return self.attempt(&plan).await;
        };
        let test = Arc::new(TestRun::new(files));
        plan.test = Some(Arc::clone(&test));
        plan.install_attempt.requested_at = Some(clock::now());
        let mut read_only = self.attempt(&plan).await;
        let lacks_write = !sandbox.allow_write.is_empty() && plan.options.test_files != TestFiles::FirstStart;
        if read_only.outcome.is_ok() || !lacks_write || !test.has_started() {
            return read_only;
        }
        test.repeat_with_copies();
        let mut with_copies = self.attempt(&plan).await;
        if !test.has_started() {
            read_only.path_use = PathUse::Unknown;
            return read_only;
        }
        if with_copies.outcome.is_ok() {
            with_copies.path_use = PathUse::ChangesThem;
        }
        with_copies
    }

    async fn attempt(self, plan: &TrialPlan<'_>) -> ConnectionTest {
        let TrialPlan {
            secrets,
            bearers,
            name,
            transport,
            start_timeout,
            ..
        } = *plan;
        let began = Instant::now();
        let log = Arc::new(LogRing::default());
        let mut connected_within = Duration::ZERO;
        let mut is_unauthorized = false;
        let trying = async {
            let deadline = Deadline::within(start_timeout.duration());
            let resolved = resolution::resolve(name, transport, secrets, bearers, deadline).await;
            let endpoint = resolved.map_err(|failure| UpstreamError::Secret {
                server: name.clone(),
                reason: failure.reason,
                code: failure.code,
            })?;
            let dependencies = ConnectionDependencies {
                calls: Arc::new(CallTable::new(
                    name.clone(),
                    self.connection_pool.settings.calls_in_flight_max,
                )),
                log: Arc::clone(&log),
                on_notice: Arc::new(|_| {}),
                settings: Arc::clone(&self.connection_pool.settings),
                profile: Profile::NONE,
                is_legacy: false,
                identity: ConnectionIdentity::Everybody,
                session: None,
                options: plan.options.clone(),
                callers: if plan.options.unconfined {
                    CommandCallers::Trusted
                } else {
                    CommandCallers::Administrators
                },
                processes: None,
                install_attempt: plan.install_attempt,
                test: plan.test.clone(),
                startup: Arc::new(Startup::new(
                    transport,
                    start_timeout,
                    Arc::default(),
                    Arc::new(|_| {}),
                )),
            };
            let connected = connect(&endpoint, &dependencies, None).await;
            connected_within = began.elapsed();
            is_unauthorized = connected.as_ref().is_err_and(ConnectFailure::is_unauthorized);
            let connection = Arc::new(connected.map_err(|failure| connect_error(name, failure))?);
            let deadline = Deadline::within(start_timeout.duration());
            let tools = trial::tools(&connection, &dependencies, deadline).await;
            connection.close().await;
            // Some servers require credentials only after the handshake.
            is_unauthorized = tools.as_ref().is_err_and(TransportFailure::is_unauthorized);
            let tools = tools.map_err(|failure| failure.into_error(name, ListKind::Tools.method()))?;
            Ok((UpstreamInfo::clone(&connection.info), Arc::new(tools)))
        };
        let outcome = trying.await;
        let connected_within = if connected_within.is_zero() {
            began.elapsed()
        } else {
            connected_within
        };
        ConnectionTest {
            outcome,
            is_unauthorized,
            connected_within,
            log: log.lines(),
            refusal: log.last_refusal().map(|refusal| with_remedy(name, &refusal)),
            path_use: PathUse::Irrelevant,
        }
    }

    /// As [`Self::try_out`], for a transport that refers to secrets which are not stored yet.
    #[boxed_future]
    pub async fn try_out_unsaved(
        &self,
        unsaved: &[(SecretName, ClearText)],
        name: &ServerName,
        transport: &Transport,
        options: ConnectOptions,
        start_timeout: Option<Duration>,
    ) -> ConnectionTest {
        let pool = self.connection_pool;
        let secrets = WithUnsaved(unsaved.to_vec(), Arc::clone(&pool.secrets));
        self.try_out_with((&secrets, &pool.bearers), name, transport, options, start_timeout)
            .await
    }

    /// Removes the files that a test has kept, unless the server is registered.
    pub fn remove_unregistered_files(self, name: &ServerName) {
        self.connection_pool.remove_unregistered_files(name);
    }
}

struct WithUnsaved(Vec<(SecretName, ClearText)>, Arc<dyn SecretSource>);

impl SecretSource for WithUnsaved {
    /// It never reads a stored account: values of an account can only be unsaved ones, given for this transport.
    fn has_accounts_for(&self, _: &ServerName, _: &Transport) -> bool {
        true
    }

    fn resolve<'a>(
        &'a self,
        template: &'a SecretTemplate,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<SecretString, SecretFailure>> {
        Box::pin(async move {
            let mut text = String::new();
            for part in template.parts() {
                match part {
                    TemplatePart::Literal(literal) => text.push_str(&literal),
                    TemplatePart::Secret(name) => match self.0.iter().find(|(unsaved, _)| *unsaved == name) {
                        Some((_, value)) => text.push_str(value.expose()),
                        None => text.push_str(
                            self.1
                                .resolve(&SecretTemplate::of_secret(&name), deadline)
                                .await?
                                .expose_secret(),
                        ),
                    },
                }
            }
            Ok(text.into())
        })
    }
}
