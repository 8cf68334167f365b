//! How a server is reached: a trait, so that the judging of servers is tested without any.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, TryFutureExt};
use tokio::time::Instant;
use troupe_outbound::UpstreamError;
use troupe_outbound::http_error::rejection;
use troupe_protocol::error::Code;
use troupe_protocol::failure::Failure;
use troupe_protocol::health::BlockingCall;
use troupe_protocol::jsonrpc::{ErrorObject, RawReply, code as jsonrpc_code};
use troupe_protocol::mcp::{Era, ListKind, method};
use troupe_protocol::server::{Audience, ServerName};
use troupe_protocol::upstream::{StartProgress, UpstreamInfo, UpstreamState};
use troupe_runtime::Deadline;

use crate::upstream::{BusyState, CallOptions, UpstreamHandle, UpstreamsHandle};

/// When Troupe has suspended a process for so long during a probe, the node answers for it.
const SUSPENDED_MAX: Duration = Duration::from_millis(200);

/// A server's answer to a probe.
#[derive(Debug, Clone)]
pub struct ProbeSuccess {
    /// The round-trip time of the exchange, without what a start took.
    pub latency: Duration,
    /// Whether the node has answered for a process that works on a call, or that it has suspended.
    pub is_busy: bool,
    pub blocking_call: Option<BlockingCall>,
    /// The server's description of itself.
    pub info: Arc<UpstreamInfo>,
    /// The names of its tools; nothing when the server did not list them.
    pub tool_names: Option<Vec<String>>,
    /// The transport that was found, if it is another than the registered one.
    pub transport: Option<&'static str>,
    /// Why the server does not work although it is reached.
    pub rejection: Option<ProbeRejection>,
}

/// The error with which a server answers a request that working servers serve.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProbeRejection {
    pub reason: Box<Failure>,
    pub code: Code,
}

/// Why there is no answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProbeFailure {
    pub reason: Box<Failure>,
    /// The PATH that was searched for a missing command.
    pub search_path: Option<String>,
    pub code: Code,
    /// Whether the failure lasts until the entry, a secret or the machine is changed.
    pub is_lasting: bool,
    /// Whether the server is still being started.
    pub is_starting: bool,
}

/// How a server is reached, and its log.
pub trait ProbeTransport: Send + Sync + 'static {
    /// Waits until the connection follows the server's current entry.
    fn follow_entry<'a>(&'a self, _: &'a ServerName) -> BoxFuture<'a, ()> {
        Box::pin(async {})
    }

    /// Starts a server, unless it is running.
    fn start<'a>(&'a self, _: &'a ServerName, _: Deadline) -> BoxFuture<'a, Result<(), ProbeFailure>> {
        Box::pin(async { Ok(()) })
    }

    /// Makes a cheap exchange with a server.
    fn probe<'a>(
        &'a self,
        name: &'a ServerName,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<ProbeSuccess, ProbeFailure>>;

    /// Progress of a server's start, while it lasts.
    fn start_progress(&self, _name: &ServerName) -> Option<StartProgress> {
        None
    }

    /// Whether the first process waits for its node, while other nodes serve the server's people.
    fn is_partly_away(&self, _name: &ServerName) -> bool {
        false
    }

    /// Adds a line to a server's log.
    fn note(&self, _name: &ServerName, _text: &str) {}
}

impl ProbeTransport for UpstreamsHandle {
    fn follow_entry<'a>(&'a self, name: &'a ServerName) -> BoxFuture<'a, ()> {
        Box::pin(async move { self.local_servers().follow_entry(name).await })
    }

    fn start<'a>(
        &'a self,
        name: &'a ServerName,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<(), ProbeFailure>> {
        Box::pin(
            self.get(name, deadline)
                .map_ok(drop)
                .map_err(move |error| failure(self, name, error)),
        )
    }

    fn probe<'a>(
        &'a self,
        name: &'a ServerName,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<ProbeSuccess, ProbeFailure>> {
        Box::pin(probe(self, name, deadline).map_err(move |error| failure(self, name, error)))
    }

    fn start_progress(&self, name: &ServerName) -> Option<StartProgress> {
        match self.diagnostics().state(name, Audience::Others) {
            UpstreamState::Connecting { progress } => progress,
            _ => None,
        }
    }

    fn is_partly_away(&self, name: &ServerName) -> bool {
        self.local_servers().is_partly_away(name)
    }

    fn note(&self, name: &ServerName, text: &str) {
        self.note(name, text);
    }
}

fn failure(upstreams: &UpstreamsHandle, name: &ServerName, error: UpstreamError) -> ProbeFailure {
    let state = upstreams.diagnostics().state(name, Audience::Others);
    ProbeFailure {
        search_path: error.search_path().map(str::to_owned),
        code: error.code(),
        is_lasting: is_lasting(error.code()),
        is_starting: matches!(state, UpstreamState::Connecting { .. }),
        reason: error.without_search_path().to_failure().into(),
    }
}

/// Makes an exchange. The time in which the process is suspended counts neither as latency nor towards a failure.
async fn probe(
    upstreams: &UpstreamsHandle,
    name: &ServerName,
    deadline: Deadline,
) -> Result<ProbeSuccess, UpstreamError> {
    let server = upstreams.get(name, deadline).await?;
    let suspended_before = upstreams.suspended_for(name);
    let suspended = || upstreams.suspended_for(name).saturating_sub(suspended_before);
    let suspended_max = SUSPENDED_MAX.min(deadline.remaining() / 4);
    let suspended_for_long = async {
        while suspended() <= suspended_max {
            tokio::time::sleep(suspended_max / 2).await;
        }
    };
    tokio::select! {
        biased;
        answer = exchange(&server, deadline) => {
            let mut answer = answer?;
            answer.latency = answer.latency.saturating_sub(suspended());
            Ok(answer)
        }
        () = suspended_for_long => Ok(ProbeSuccess {
            latency: Duration::ZERO,
            is_busy: true,
            blocking_call: None,
            info: server.info(),
            tool_names: None,
            transport: server.other_transport(),
            rejection: None,
        }),
    }
}

async fn exchange(server: &UpstreamHandle, deadline: Deadline) -> Result<ProbeSuccess, UpstreamError> {
    let info = server.info();
    let method = match info.era {
        Era::Legacy => method::PING,
        Era::Modern => method::DISCOVER,
    };
    let timed = |method: &'static str| async move {
        let began = Instant::now();
        let reply = server.request(method, None, CallOptions::own(deadline)).await?;
        Ok::<_, UpstreamError>((reply, began.elapsed()))
    };
    // Some working servers ignore a ping.
    let listed = async {
        tokio::time::sleep(deadline.remaining() / 2).await;
        timed(method::TOOLS_LIST).await
    };
    let (reply, latency) = tokio::select! {
        biased;
        answered = timed(method) => answered?,
        Ok(answered) = listed, if info.era == Era::Legacy => answered,
    };
    let busy = BusyState::read(&reply);
    let mut answer = ProbeSuccess {
        latency,
        is_busy: busy.is_some(),
        blocking_call: busy.and_then(|busy| busy.blocking_call),
        tool_names: None,
        transport: server.other_transport(),
        rejection: rejection_in(method, &reply),
        info,
    };
    if answer.is_busy {
        // The time was not the server's, and a request for its tools would wait, too.
        answer.latency = Duration::ZERO;
        return Ok(answer);
    }
    if answer.rejection.is_some() {
        // Some working servers reject a ping. Their list tells, as long as it is not a cached one.
        let method = method::TOOLS_LIST;
        let reply = server.request(method, None, CallOptions::own(deadline)).await?;
        if let Some(rejection) = rejection_in(method, &reply) {
            answer.rejection = Some(rejection);
            return Ok(answer);
        }
        answer.rejection = None;
    }
    if !answer.info.offers(ListKind::Tools) {
        answer.tool_names = Some(Vec::new());
        return Ok(answer);
    }
    match server.tools(deadline).await {
        Ok(tools) => answer.tool_names = Some(tools.iter().map(|tool| tool.name.clone()).collect()),
        Err(UpstreamError::Protocol { reason, .. }) => {
            let code = Code::UpstreamProtocol;
            answer.rejection = Some(ProbeRejection { reason, code });
        }
        Err(UpstreamError::Rejected {
            method, reason, code, ..
        }) => {
            let reason = reason.with_context(format!("{method} failed")).into();
            answer.rejection = Some(ProbeRejection { reason, code });
        }
        Err(error) => {
            answer.rejection = Some(ProbeRejection {
                code: error.code(),
                reason: error.to_failure().into(),
            });
        }
    }
    Ok(answer)
}

/// The rejection of a request. A method that the server does not know says nothing about its health.
fn rejection_in(method: &str, reply: &RawReply) -> Option<ProbeRejection> {
    let RawReply::Error(error) = reply else {
        return None;
    };
    let code = ErrorObject::read(error).map_or(jsonrpc_code::INTERNAL_ERROR, |error| error.code);
    (code != jsonrpc_code::METHOD_NOT_FOUND).then(|| ProbeRejection {
        reason: rejection(error).with_context(format!("{method} failed")).into(),
        code: Code::UpstreamProtocol,
    })
}

/// Whether an error lasts until the entry, a secret or the machine is changed.
fn is_lasting(code: Code) -> bool {
    matches!(
        code,
        Code::CommandNotFound
            | Code::NoTransport
            | Code::SecretNotFound
            | Code::InvalidSecretTemplate
            | Code::VaultSealed
            | Code::ServerNotFound
            | Code::ServerDisabled
            | Code::UpstreamNeedsLogin
    )
}
