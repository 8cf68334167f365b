//! The actor that looks for events.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use troupe_connections::health::HealthHandle;
use troupe_connections::upstream::UpstreamsHandle;
use troupe_protocol::api::{Severity, Warning};
use troupe_protocol::cluster::{Generation, Member, MemberState, Membership};
use troupe_protocol::console::{ClusterEvent, ClusterEventKind};
use troupe_protocol::health::HealthStatus;
use troupe_protocol::id::NodeId;
use troupe_protocol::observe::ExitReason;
use troupe_protocol::server::{Audience, name::BUILTIN_SERVER};
use troupe_protocol::text::shortened;
use troupe_registry::RegistryHandle;
use troupe_runtime::clock;
use troupe_runtime::{Actor, ActorError, ActorPath, ChildSpec, Context, Mailbox, System};
use troupe_secrets::vault::VaultHandle;
use troupe_store::{RecordBatch, WriteError};

use super::sentences::{self, Announcement};
use super::{EventsHandle, NODE, WRITTEN_AT_ONCE_MAX, failover};
use crate::history::HistoryHandle;

const MAILBOX_MESSAGES_MAX: u32 = 1_024;
/// A write without a majority must not delay the end of the node.
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);
const REASON_CHARS_MAX: usize = 300;

/// What events are about.
#[derive(Clone)]
pub struct EventSources {
    pub registry: RegistryHandle,
    pub health: HealthHandle,
    pub upstreams: UpstreamsHandle,
    pub history: HistoryHandle,
    /// The number of this start of the node.
    pub generation: Generation,
    /// The warnings that only this node can know.
    pub own_warnings: Arc<dyn Fn() -> Vec<Warning> + Send + Sync>,
}

#[derive(Debug, Clone, Copy, strum::IntoStaticStr)]
enum EventsTimer {
    MembersChanged,
    CheckMembers,
    CheckServers,
    CheckWarnings,
    Prune,
}

impl EventsTimer {
    fn schedule(self, ctx: &Context<EventsActor>) {
        let interval_s = match self {
            Self::MembersChanged => return,
            Self::CheckMembers => 1,
            Self::CheckServers => 5,
            Self::CheckWarnings => 30,
            Self::Prune => 600,
        };
        ctx.send_after(Duration::from_secs(interval_s), self);
    }
}

struct EventsActor {
    events: EventsHandle,
    sources: EventSources,
    vault: VaultHandle,
    /// For each member, the last membership in which it was up: it tells which servers the member ran.
    last_up: BTreeMap<NodeId, Arc<Membership>>,
}

impl EventsHandle {
    /// The actor that looks for events, and sends them to the webhook.
    pub fn child(
        &self,
        system: &System,
        path: ActorPath,
        sources: EventSources,
        vault: VaultHandle,
    ) -> ChildSpec {
        failover::serve(&self.cluster, sources.upstreams.downgrade());
        let events = self.clone();
        ChildSpec::actor(Mailbox::new(system, path, MAILBOX_MESSAGES_MAX), move || {
            EventsActor {
                events: events.clone(),
                sources: sources.clone(),
                vault: vault.clone(),
                last_up: BTreeMap::new(),
            }
        })
    }

    /// Replaces the states below `prefix`, and adds the event that `describe` makes of each name whose state has changed.
    async fn announce(
        &self,
        prefix: &str,
        current: impl FnOnce(&ObservedStates) -> ObservedStates,
        describe: impl Fn(&str, Option<&str>, Option<&str>) -> Option<ClusterEvent>,
    ) -> Result<(), WriteError> {
        let named = |(key, state): (String, String)| (key[prefix.len()..].to_owned(), state);
        let announced: ObservedStates = self
            .states
            .scan_prefix(prefix)
            .map(|record| record.map(named))
            .collect::<Result<_, _>>()?;
        let current = current(&announced);
        let mut batch = RecordBatch::default();
        let names: BTreeSet<&String> = announced.keys().chain(current.keys()).collect();
        let changed: Vec<_> = names
            .into_iter()
            .filter(|name| announced.get(*name) != current.get(*name))
            .collect();
        for name in changed.into_iter().take(WRITTEN_AT_ONCE_MAX) {
            let key = format!("{prefix}{name}");
            let before = announced.get(name);
            let after = current.get(name);
            self.states.guard_into(
                &mut batch,
                &key,
                before.and_then(|state| self.states.version_of(&key, state)),
            );
            match after {
                Some(state) => self.states.put_into(&mut batch, &key, state)?,
                None => self.states.remove_into(&mut batch, &key),
            }
            if let Some(event) = describe(name, before.map(String::as_str), after.map(String::as_str)) {
                self.put_into(&mut batch, event)?;
            }
        }
        self.write(batch).await
    }
}

type ObservedStates = BTreeMap<String, String>;

fn event(kind: ClusterEventKind, subject: &str, announcement: Announcement) -> ClusterEvent {
    sentences::event(clock::now(), kind, subject, announcement)
}

impl EventsActor {
    async fn check_members(&mut self) -> Result<(), WriteError> {
        let events = &self.events;
        let membership = self.events.cluster.membership();
        self.last_up
            .retain(|node, _| membership.members.contains_key(node));
        self.last_up.extend(
            membership
                .eligible()
                .map(|member| (member.id, Arc::clone(&membership))),
        );
        if !events.leads() {
            return Ok(());
        }
        let Some(crashed) = events.crashes().crashed_unnoticed(&membership).await else {
            return Ok(());
        };
        let members = || membership.members.values();
        let states = |announced: &ObservedStates| {
            let state = |member: &Member| {
                let name = member.name.to_string();
                let state = sentences::state_of(member, &membership, announced.get(&name))?;
                Some((name, state))
            };
            members().filter_map(state).collect()
        };
        let describe = |name: &str, before: Option<&str>, after: Option<&str>| {
            let announcement = sentences::of_member(name, before, after);
            let event = event(ClusterEventKind::Node, name, announcement);
            let is_down = |member: &Member| {
                member.state == MemberState::Down && !membership.drain_when_back.contains(&member.id)
            };
            let failed = members().find(|member| {
                member.name.as_str() == name && (is_down(member) || crashed.contains(&member.id))
            });
            Some(
                match failed.zip(before.and_then(|state| state.strip_prefix("up "))) {
                    Some((member, run)) => events.failovers().begin(
                        event,
                        member,
                        run,
                        self.last_up.get(&member.id),
                        &self.sources,
                    ),
                    None => event,
                },
            )
        };
        events.announce(NODE, states, describe).await?;
        let name = events.cluster.name_of(events.cluster.node_id());
        let elected = |_: &str, before: Option<&str>, _: Option<&str>| {
            before.map(|_| {
                event(
                    ClusterEventKind::Node,
                    &name,
                    (Severity::Info, format!("{name} became the leader.")),
                )
            })
        };
        events
            .announce(
                "cluster/leader",
                |_| ObservedStates::from([(String::new(), name.clone())]),
                elected,
            )
            .await
    }

    async fn check_servers(&self) -> Result<(), WriteError> {
        let registry = self.sources.registry.view();
        let health = self.sources.health.view();
        let enabled = |server: &str| registry.enabled().find(|entry| entry.name.as_str() == server);
        let offline = |announced: &ObservedStates| {
            let offline = registry.enabled().filter(|entry| {
                match health.get(&entry.name).map(|report| report.status) {
                    Some(HealthStatus::Offline) => true,
                    Some(HealthStatus::Online | HealthStatus::Degraded) => false,
                    _ => announced.contains_key(entry.name.as_str()),
                }
            });
            offline
                .map(|entry| (entry.name.to_string(), String::new()))
                .collect()
        };
        let describe = |server: &str, _: Option<&str>, after: Option<&str>| {
            let entry = enabled(server)?;
            let failure = health.get(&entry.name).and_then(|report| report.last_failure());
            let reason = failure
                .unwrap_or_else(|| "no response".into())
                .for_audience(Audience::Others, entry.operation.transport.as_ref())
                .to_string();
            let announcement = match after {
                Some(_) => (
                    Severity::Warning,
                    format!("{server} went offline: {}", shortened(&reason, REASON_CHARS_MAX)),
                ),
                None => (Severity::Info, format!("{server} is online again.")),
            };
            Some(event(ClusterEventKind::Server, server, announcement))
        };
        self.events
            .announce("cluster/offline/", offline, describe)
            .await?;
        self.check_crashes().await?;
        self.check_hangs().await?;
        self.check_calls().await
    }

    /// One event for the first crash of a series. The warning about further ones has its own events.
    async fn check_crashes(&self) -> Result<(), WriteError> {
        let registry = self.sources.registry.view();
        let health = self.sources.health.view();
        let series = |announced: &ObservedStates| {
            let mut states = ObservedStates::new();
            for entry in registry.entries() {
                let crashes = health.get(&entry.name).and_then(|report| report.crashes);
                let first_ms = crashes.map(|crashes| crashes.first_at.unix_ms().to_string());
                // A new leader may not have heard the server's report yet.
                let state = first_ms.or_else(|| announced.get(entry.name.as_str()).cloned());
                states.extend(state.map(|state| (entry.name.to_string(), state)));
            }
            states
        };
        let describe = |server: &str, _: Option<&str>, after: Option<&str>| {
            let text = format!(
                "The process of {server} ended, although Troupe had not stopped it, and was started again."
            );
            after.map(|_| event(ClusterEventKind::Server, server, (Severity::Warning, text)))
        };
        self.events.announce("cluster/crashed/", series, describe).await
    }

    /// One event for each shared process that Troupe has ended for its silence.
    async fn check_hangs(&self) -> Result<(), WriteError> {
        let registry = self.sources.registry.view();
        let health = self.sources.health.view();
        let hangs = |announced: &ObservedStates| {
            let mut states = ObservedStates::new();
            for entry in registry.entries() {
                let hung_at = health.get(&entry.name).and_then(|report| report.hung_at);
                let hung_ms = hung_at.map(|at| at.unix_ms().to_string());
                // A new leader may not have heard the server's report yet.
                let state = hung_ms.or_else(|| announced.get(entry.name.as_str()).cloned());
                states.extend(state.map(|state| (entry.name.to_string(), state)));
            }
            states
        };
        let describe = |server: &str, _: Option<&str>, after: Option<&str>| {
            let text = format!("Troupe restarted the process of {server}, because it had stopped answering.");
            after.map(|_| event(ClusterEventKind::Server, server, (Severity::Warning, text)))
        };
        self.events.announce("cluster/hung/", hangs, describe).await
    }

    /// The state of a warning has its server, if any, and its topic.
    async fn check_calls(&self) -> Result<(), WriteError> {
        let history = &self.sources.history;
        let registry = self.sources.registry.view();
        if let Err(error) = history.store_alerts().await {
            tracing::debug!(%error, "cannot store the warnings about calls yet");
        }
        let Ok(mut warnings) = history.warnings().await else {
            return Ok(());
        };
        warnings.retain(|found| found.warning.severity > Severity::Info);
        let mut states = ObservedStates::new();
        for found in &warnings {
            let server = if found.clients.is_empty() {
                found.warning.subject.as_str()
            } else {
                ""
            };
            states.extend(
                found
                    .id
                    .clone()
                    .map(|id| (id, format!("{server} {}", sentences::topic_of(found)))),
            );
        }
        let describe = |id: &str, before: Option<&str>, after: Option<&str>| {
            let (server, topic) = after.or(before)?.split_once(' ')?;
            let announcement = match warnings.iter().find(|found| found.id.as_deref() == Some(id)) {
                Some(found) => sentences::of_calls(found),
                None if warnings.iter().any(|found| found.warning.subject == server) => (
                    Severity::Info,
                    format!("The warning about {topic} ended, but {server} has another."),
                ),
                None => (Severity::Info, format!("The warning about {topic} ended.")),
            };
            // The removal of a server has its own event.
            let exists = ["", BUILTIN_SERVER].contains(&server)
                || registry.enabled().any(|entry| entry.name.as_str() == server);
            exists.then(|| event(ClusterEventKind::Server, server, announcement))
        };
        // A disabled server shows no warning. If one returns with the server, nothing has begun.
        let with_disabled = |announced: &ObservedStates| {
            for (id, state) in announced {
                let server = state
                    .split_once(' ')
                    .and_then(|(server, _)| registry.entry(server));
                if server.is_some_and(|entry| !entry.operation.enabled) {
                    states.insert(id.clone(), state.clone());
                }
            }
            states
        };
        self.events
            .announce("cluster/calls/", with_disabled, describe)
            .await
    }

    /// One event for each kind of warning, however many actors have it.
    async fn check_warnings(&self) -> Result<(), WriteError> {
        let name = self.events.cluster.name_of(self.events.cluster.node_id());
        let warnings = (self.sources.own_warnings)()
            .into_iter()
            .filter(|warning| warning.severity > Severity::Info);
        let warnings: BTreeMap<String, Warning> = warnings
            .map(|warning| (warning.code.to_string(), warning))
            .collect();
        let describe = |code: &str, _: Option<&str>, _: Option<&str>| {
            let Warning {
                severity,
                text,
                subject,
                ..
            } = warnings.get(code)?;
            let place = format!("{name} {subject}");
            let text = format!("{}: {}", place.trim_end(), shortened(text, REASON_CHARS_MAX));
            Some(event(ClusterEventKind::Node, &name, (*severity, text)))
        };
        self.events
            .announce(&format!("warning/{name}/"), |_| present(&warnings), describe)
            .await
    }
}

/// States that only say that something is present.
fn present<T>(found: &BTreeMap<String, T>) -> ObservedStates {
    found.keys().map(|name| (name.clone(), String::new())).collect()
}

impl Actor for EventsActor {
    type Message = EventsTimer;
    const KIND: &'static str = "events";

    async fn started(&mut self, ctx: &Context<Self>) -> Result<(), ActorError> {
        self.events.crashes().mark_running(true).await;
        let events = self.events.clone();
        let sources = self.sources.clone();
        ctx.spawn("follow failovers", async move {
            events.failovers().follow(sources).await
        });
        let events = self.events.clone();
        let generation = self.sources.generation;
        ctx.spawn("wait for a drill", async move {
            events.drills().wait_for_drill(generation).await
        });
        ctx.spawn(
            "send to the webhook",
            self.events.clone().send_to_webhook(self.vault.clone()),
        );
        for index in 0..self.events.deliveries.len() {
            let events = self.events.clone();
            let vault = self.vault.clone();
            ctx.spawn("deliver audit entries", async move {
                events.audit_sender().deliver(index, vault).await
            });
        }
        let mut epochs = self.events.cluster.epochs();
        let mailbox = ctx.mailbox().clone();
        ctx.spawn("follow members", async move {
            while mailbox.tell(EventsTimer::MembersChanged).is_ok() && epochs.changed().await.is_ok() {}
        });
        for due in [
            EventsTimer::CheckMembers,
            EventsTimer::CheckServers,
            EventsTimer::CheckWarnings,
            EventsTimer::Prune,
        ] {
            due.schedule(ctx);
        }
        Ok(())
    }

    async fn handle(&mut self, due: EventsTimer, ctx: &Context<Self>) -> Result<(), ActorError> {
        let checking = async {
            match due {
                EventsTimer::MembersChanged | EventsTimer::CheckMembers => self.check_members().await,
                EventsTimer::CheckServers if self.events.leads() => self.check_servers().await,
                EventsTimer::CheckWarnings if self.events.cluster.holds_lease() => {
                    self.check_warnings().await
                }
                EventsTimer::Prune if self.events.leads() => self.events.prune().await,
                _ => Ok(()),
            }
        };
        // The next check finds the same difference.
        if let Ok(Err(error)) = tokio::time::timeout(CHECK_TIMEOUT, checking).await {
            tracing::debug!(%error, "cannot write events yet");
        }
        due.schedule(ctx);
        Ok(())
    }

    async fn stopped(&mut self, reason: &ExitReason) {
        if reason.is_clean() {
            self.events.crashes().mark_running(false).await;
        }
    }

    fn snapshot(&self) -> serde_json::Value {
        json!({ "leads": self.events.leads(), "webhook_failure": *self.events.webhook_failure.lock() })
    }
}
