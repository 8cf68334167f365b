//! The handshake: detects the protocol generation of a server and reads its information.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, timeout};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{ClientCapabilities, Era, Profile, ProtocolVersion, method};
use troupe_protocol::upstream::UpstreamInfo;

use super::connect::is_worth_another;
use super::era::{DiscoverOutcome, judge_discover, judge_initialize, version_instead};
use crate::upstream::failure::TransportFailure;
use crate::upstream::in_flight::{NewCall, OpenCall, skip_call_ids};
use crate::upstream::session::ResumableSession;
use crate::upstream::transport::dependencies::ConnectionDependencies;
use crate::upstream::transport::http::{EncodedRequest, HttpLink, SseLink};
use crate::upstream::transport::stdio::StdioLink;
use troupe_protocol::mcp::frame;
use troupe_protocol::mcp::frame::Dialect;

/// The protocol version and information of a server, or the failure, with the assumed protocol generation if an
/// attempt with the other one makes sense.
type HandshakeResult = Result<(Dialect, UpstreamInfo), (Option<Era>, TransportFailure)>;

/// The rejection of `initialize` by a server that has not responded to `server/discover` yet. If no response comes
/// before the start timeout, the rejection explains the failure.
#[derive(Default)]
pub(in crate::upstream) struct PendingRefusal(Mutex<Option<TransportFailure>>);

impl PendingRefusal {
    fn set(&self, refusal: &TransportFailure) {
        *self.0.lock() = Some(refusal.clone());
    }

    /// Returns the rejection, if there is one.
    pub fn take(&self) -> Option<TransportFailure> {
        self.0.lock().take()
    }
}

fn begin(
    dependencies: &ConnectionDependencies,
    method: &str,
) -> Result<OpenCall, (Option<Era>, TransportFailure)> {
    let begun = dependencies.calls.begin(NewCall::own(method));
    begun.map_err(|failure| (None, failure))
}

/// Detects the protocol generation of a process and completes the handshake.
pub(in crate::upstream) async fn greet_stdio(
    link: &StdioLink,
    dependencies: &ConnectionDependencies,
    hint: Option<Era>,
    refusal: &PendingRefusal,
) -> HandshakeResult {
    if hint == Some(Era::Legacy) {
        return initialize_stdio(link, dependencies)
            .await
            .map_err(|failure| (Some(Era::Legacy), failure));
    }
    let call = begin(dependencies, method::DISCOVER)?;
    let line = Dialect::MODERN.request(
        call.id,
        method::DISCOVER,
        None,
        &ClientCapabilities::default(),
        false,
    );
    let discovery = link.call(call.id, line);
    tokio::pin!(discovery);
    let probe_timeout = Duration::from_millis(dependencies.settings.probe_timeout_ms);
    let legacy = |failure| (None, failure);
    match timeout(probe_timeout, &mut discovery).await {
        Ok(Ok(reply)) => match judge_discover(&reply) {
            DiscoverOutcome::Modern(info) => Ok((Dialect::MODERN, info)),
            DiscoverOutcome::Refused(reason) | DiscoverOutcome::AskedAgain(reason) => {
                Err((None, TransportFailure::Protocol(reason)))
            }
            DiscoverOutcome::Legacy => initialize_stdio(link, dependencies).await.map_err(legacy),
        },
        Ok(Err(failure)) => Err((Some(Era::Modern), failure)),
        // Either the server is legacy and ignores the unknown request, or it is still starting.
        Err(_) => {
            let initializing = initialize_stdio(link, dependencies);
            tokio::pin!(initializing);
            // If both responses are available, the one to `server/discover` counts.
            tokio::select! {
                biased;
                late = &mut discovery => match late.as_ref().map(judge_discover) {
                    Ok(DiscoverOutcome::Modern(info)) => Ok((Dialect::MODERN, info)),
                    _ => initializing.await.map_err(legacy),
                },
                greeted = &mut initializing => match greeted {
                    // A modern server that is still starting may reject `initialize` before it responds to
                    // `server/discover`.
                    Err(refused @ TransportFailure::Protocol(_)) => {
                        refusal.set(&refused);
                        match discovery.await.as_ref().map(judge_discover) {
                            Ok(DiscoverOutcome::Modern(info)) => Ok((Dialect::MODERN, info)),
                            _ => Err(legacy(refused)),
                        }
                    }
                    greeted => greeted.map_err(legacy),
                },
            }
        }
    }
}

async fn initialize_stdio(
    link: &StdioLink,
    dependencies: &ConnectionDependencies,
) -> Result<(Dialect, UpstreamInfo), TransportFailure> {
    let initialize = move |id, profile, version| link.call(id, frame::initialize(id, profile, version));
    let (dialect, info) = initialize_for(dependencies, initialize).await?;
    link.send(dialect.notification(method::INITIALIZED, None), None)?;
    Ok((dialect, info))
}

/// Sends `initialize` with the capabilities of the clients; a process for all clients gets all capabilities. If the server
/// rejects the request, it is repeated with fewer.
async fn initialize_for<Sending>(
    dependencies: &ConnectionDependencies,
    initialize: impl Fn(u64, Profile, ProtocolVersion) -> Sending,
) -> Result<(Dialect, UpstreamInfo), TransportFailure>
where
    Sending: Future<Output = Result<RawReply, TransportFailure>>,
{
    let own = dependencies.profile;
    let all = if dependencies.options.declares_roots {
        Profile::all_shared().with_roots()
    } else {
        Profile::all_shared()
    };
    let (profile, fewer) = if own.is_none() && dependencies.is_for_all_clients() {
        (all, vec![all.of_first_revisions(), Profile::NONE])
    } else {
        (own, vec![own.of_first_revisions()])
    };
    let first = initialize_once(dependencies, profile, &initialize).await;
    if first.as_ref().is_err_and(TransportFailure::is_rejection) {
        for fewer in fewer.into_iter().filter(|fewer| *fewer != profile) {
            if let Ok(greeted) = initialize_once(dependencies, fewer, &initialize).await {
                return Ok(greeted);
            }
        }
    }
    // The first failure explains most.
    first
}

async fn initialize_once<Sending>(
    dependencies: &ConnectionDependencies,
    profile: Profile,
    initialize: &impl Fn(u64, Profile, ProtocolVersion) -> Sending,
) -> Result<(Dialect, UpstreamInfo), TransportFailure>
where
    Sending: Future<Output = Result<RawReply, TransportFailure>>,
{
    let begin = || begin(dependencies, method::INITIALIZE).map_err(|(_, failure)| failure);
    let call = begin()?;
    let reply = initialize(call.id, profile, ProtocolVersion::LATEST_LEGACY).await;
    let rejection = match &reply {
        Ok(RawReply::Error(error)) => Some(error.get()),
        Err(TransportFailure::Refused { body, .. }) => Some(body.as_str()),
        _ => None,
    };
    let Some(version) = rejection.and_then(version_instead) else {
        return judge_initialize(&reply?);
    };
    let call = begin()?;
    let repeated = initialize(call.id, profile, version).await;
    let greeted = repeated.and_then(|reply| judge_initialize(&reply));
    // The first rejection explains more.
    greeted.or_else(|_| judge_initialize(&reply?))
}

/// Detects the protocol generation of an HTTP server and completes the handshake.
pub(in crate::upstream) async fn greet_http(
    link: &HttpLink,
    dependencies: &ConnectionDependencies,
    hint: Option<Era>,
    refusal: &PendingRefusal,
) -> HandshakeResult {
    if let Some(session) = &dependencies.session {
        match resume_http(link, dependencies, session).await {
            Ok(greeted) => return Ok(greeted),
            Err(TransportFailure::Refused { .. } | TransportFailure::Protocol(_)) => link.leave_session(),
            Err(failure) => return Err((None, failure)),
        }
    }
    if hint == Some(Era::Legacy) {
        return initialize_http(link, dependencies)
            .await
            .map_err(|failure| (Some(Era::Legacy), failure));
    }
    let probe_timeout = Duration::from_millis(dependencies.settings.probe_timeout_ms);
    let probe = match discover_http(link, dependencies, probe_timeout).await? {
        // Another server may run at the same address, or another version of it.
        Some(DiscoverOutcome::AskedAgain(_)) => discover_http(link, dependencies, probe_timeout).await?,
        probe => probe,
    };
    match probe {
        Some(DiscoverOutcome::Modern(info)) => Ok((Dialect::MODERN, info)),
        Some(DiscoverOutcome::Refused(reason) | DiscoverOutcome::AskedAgain(reason)) => {
            Err((None, TransportFailure::Protocol(reason)))
        }
        Some(DiscoverOutcome::Legacy) => initialize_http(link, dependencies)
            .await
            .map_err(|failure| (None, failure)),
        None => greet_slow_http(link, dependencies, probe_timeout, refusal).await,
    }
}

/// Greets a server that has not responded to `server/discover` in time. Either it is legacy and ignores the request, or it is slow.
/// So the request is repeated once the server has shown that it responds, and how fast.
async fn greet_slow_http(
    link: &HttpLink,
    dependencies: &ConnectionDependencies,
    probe_timeout: Duration,
    refusal: &PendingRefusal,
) -> HandshakeResult {
    let began = Instant::now();
    match initialize_http(link, dependencies).await {
        Ok((dialect, legacy)) => {
            let probing = discover_http(link, dependencies, probe_timeout + began.elapsed());
            let probe = link.outside_session(probing).await;
            link.set_dialect(dialect);
            let Ok(Some(DiscoverOutcome::Modern(modern))) = probe else {
                return Ok((dialect, legacy));
            };
            link.end_session().await;
            link.set_dialect(Dialect::MODERN);
            Ok((Dialect::MODERN, modern))
        }
        // A modern server that is still starting. The start timeout limits the second probe.
        Err(refused) if is_worth_another(&refused) => {
            refusal.set(&refused);
            let probe_timeout = Duration::from_millis(dependencies.settings.start_timeout_ms);
            match discover_http(link, dependencies, probe_timeout).await {
                Ok(Some(DiscoverOutcome::Modern(info))) => Ok((Dialect::MODERN, info)),
                _ => Err((None, refused)),
            }
        }
        Err(failure) => Err((None, failure)),
    }
}

/// Continues a session without a handshake. If the server no longer knows it, the link opens a new one.
async fn resume_http(
    link: &HttpLink,
    dependencies: &ConnectionDependencies,
    session: &ResumableSession,
) -> Result<(Dialect, UpstreamInfo), TransportFailure> {
    let version = session.info.protocol_version.parse();
    let version = version.map_err(TransportFailure::quoted_violation)?;
    let dialect = Dialect { version };
    link.set_dialect(dialect);
    link.resume_session(&session.id)?;
    skip_call_ids();
    let call = begin(dependencies, method::PING).map_err(|(_, failure)| failure)?;
    let line = dialect.request(call.id, method::PING, None, &ClientCapabilities::default(), false);
    link.call(EncodedRequest::plain(call.id, method::PING, line))
        .await?;
    Ok((dialect, session.info.clone()))
}

/// Sends `server/discover`; `None` without a response within `probe_timeout`.
async fn discover_http(
    link: &HttpLink,
    dependencies: &ConnectionDependencies,
    probe_timeout: Duration,
) -> Result<Option<DiscoverOutcome>, (Option<Era>, TransportFailure)> {
    link.set_dialect(Dialect::MODERN);
    let call = begin(dependencies, method::DISCOVER)?;
    let line = Dialect::MODERN.request(
        call.id,
        method::DISCOVER,
        None,
        &ClientCapabilities::default(),
        false,
    );
    let outgoing = EncodedRequest::plain(call.id, method::DISCOVER, line);
    match timeout(probe_timeout, link.call(outgoing)).await {
        Ok(Ok(reply)) => Ok(Some(judge_discover(&reply))),
        // A filter in front of the server may refuse a method that it does not know.
        Ok(Err(TransportFailure::Refused { .. })) => Ok(Some(DiscoverOutcome::Legacy)),
        Ok(Err(failure)) if is_worth_another(&failure) => Ok(Some(DiscoverOutcome::Legacy)),
        Ok(Err(failure)) => Err((None, failure)),
        Err(_) => Ok(None),
    }
}

async fn initialize_http(
    link: &HttpLink,
    dependencies: &ConnectionDependencies,
) -> Result<(Dialect, UpstreamInfo), TransportFailure> {
    link.set_dialect(Dialect::LEGACY);
    let initialize = move |id, profile, version| link.initialize(id, profile, version);
    let (dialect, mut info) = initialize_for(dependencies, initialize).await?;
    info.process.has_session_id = link.has_session();
    link.set_dialect(dialect);
    if dependencies.profile.can_be_asked() {
        link.open_stream(None);
    }
    link.send(
        method::INITIALIZED,
        dialect.notification(method::INITIALIZED, None),
    )
    .await?;
    Ok((dialect, info))
}

/// Completes the handshake with a server over HTTP with server-sent events, which only legacy servers use.
pub(in crate::upstream) async fn initialize_sse(
    link: &SseLink,
    dependencies: &ConnectionDependencies,
) -> Result<(Dialect, UpstreamInfo), TransportFailure> {
    let initialize = move |id, profile, version| link.call(id, None, frame::initialize(id, profile, version));
    let (dialect, mut info) = initialize_for(dependencies, initialize).await?;
    // The event stream is the session.
    info.process.has_session_id = true;
    link.send(dialect.notification(method::INITIALIZED, None)).await?;
    Ok((dialect, info))
}
