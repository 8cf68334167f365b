//! The node's own registry, probers and connections as the router's source of servers and tools.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use futures::stream::{BoxStream, StreamExt, select_all};
use tokio_stream::wrappers::BroadcastStream;
use troupe_calls::translation::instructions::ServerInstructions;
use troupe_cluster::{ClusterHandle, Rpc, ServiceError};
use troupe_connections::health::HealthHandle;
use troupe_connections::upstream::{UpstreamEvent, UpstreamsHandle};
use troupe_policy::Action;
use troupe_protocol::access::Principal;
use troupe_protocol::capacity::Capacity;
use troupe_protocol::cluster::{Address, EntityKind};
use troupe_protocol::health::HealthStatus;
use troupe_protocol::id::NodeId;
use troupe_protocol::mcp::{ListKind, ToolDescriptor};
use troupe_protocol::server::{Accounts, Audience, ServerName, Transport};
use troupe_protocol::time::Timestamp;
use troupe_protocol::upstream::UpstreamState;
use troupe_registry::{RegistryEvent, RegistryHandle};
use troupe_runtime::Deadline;

use super::propagation::read_tools_digest;
use super::sources::{AccountTools, LiveServer, ToolChange, ToolSource, ToolsDigest};
use super::storage::ToolStore;

/// A node without a majority still reads the tools.
const STORE_TIMEOUT: Duration = Duration::from_secs(1);
/// Responds with the digest of the tools that a server lists to the node.
const READ_TOOLS_DIGEST: Rpc<ServerName, ToolsDigest> = Rpc::new("read_tools_digest");

/// The node's own registry and connections.
#[derive(Clone)]
pub struct NodeServers {
    /// Which servers are registered and enabled.
    pub registry: RegistryHandle,
    /// What tools they have.
    pub upstreams: UpstreamsHandle,
    /// Which of them are down though this node has not tried.
    pub health: HealthHandle,
    /// Where their instructions are kept.
    pub storage: ToolStore,
    pub capacity: Capacity,
    pub cluster: ClusterHandle,
}

impl NodeServers {
    /// Tells other nodes which tools a server has.
    pub fn serve(self: &Arc<Self>) {
        self.cluster
            .serve_with(READ_TOOLS_DIGEST, self, |servers, server, context| async move {
                servers.upstreams.local_servers().follow_entry(&server).await;
                read_tools_digest(&*servers, &server, context.deadline).await
            });
    }

    /// The node that runs a server, or else checks it. Others have a cached list, or no connection.
    fn connected_node(&self, server: &ServerName) -> Option<NodeId> {
        let membership = self.cluster.membership();
        let running = self.upstreams.local_servers().node_of_shared_process(server);
        running.or_else(|| Address::new(EntityKind::Prober, server.as_str()).owner(&membership))
    }
}

impl ToolSource for NodeServers {
    fn capacity(&self) -> Capacity {
        self.capacity
    }

    fn live(&self) -> Vec<LiveServer> {
        let registered = self.registry.view();
        let is_down = |name: &ServerName| {
            let report = self.health.report(name);
            report.is_some_and(|report| report.status == HealthStatus::Offline)
        };
        let is_connected =
            |name: &ServerName| match self.upstreams.diagnostics().state(name, Audience::Others) {
                UpstreamState::Ready => Some(true),
                UpstreamState::Idle | UpstreamState::Connecting { .. } => (!is_down(name)).then_some(false),
                UpstreamState::Waiting { .. } | UpstreamState::Stopped => None,
            };
        let live = registered.enabled().filter_map(|entry| {
            Some(LiveServer {
                is_connected: is_connected(&entry.name)?,
                name: entry.name.clone(),
                description: entry.manifest.description.clone(),
            })
        });
        live.collect()
    }

    fn is_registered(&self, server: &ServerName) -> bool {
        self.registry.view().get(server.as_str()).is_some()
    }

    fn registered_at(&self, server: &ServerName) -> Option<Timestamp> {
        Some(self.registry.view().get(server.as_str())?.created_at)
    }

    fn catch_up(&self) -> BoxFuture<'_, bool> {
        Box::pin(async { self.registry.refresh().await.is_ok() })
    }

    fn tools<'a>(
        &'a self,
        server: &'a ServerName,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<Arc<Vec<ToolDescriptor>>, String>> {
        Box::pin(async move {
            // Operators read the reason in the router's state.
            let for_others = |error| {
                self.upstreams
                    .diagnostics()
                    .error_for(Audience::Others, error)
                    .to_string()
            };
            let upstream = self.upstreams.get(server, deadline).await.map_err(for_others)?;
            let instructions =
                ServerInstructions::of(server.as_str(), upstream.info().instructions.as_deref());
            let text = instructions.map(|instructions| instructions.text);
            if let Err(error) = self
                .storage
                .keep_instructions(server, text, Deadline::within(STORE_TIMEOUT))
                .await
            {
                tracing::debug!(%server, %error, "cannot store the server's instructions");
            }
            upstream.tools(deadline).await.map_err(for_others)
        })
    }

    fn present_tools_digest<'a>(
        &'a self,
        server: &'a ServerName,
        deadline: Deadline,
    ) -> BoxFuture<'a, Result<Option<ToolsDigest>, ServiceError>> {
        Box::pin(async move {
            let Some(node) = self.connected_node(server) else {
                return Ok(None);
            };
            let digest = self
                .cluster
                .ask_node(node, READ_TOOLS_DIGEST, server, deadline)
                .await;
            digest.map(Some).map_err(|error| ServiceError::from(&error))
        })
    }

    fn read_only_tools(&self, server: &ServerName) -> Vec<String> {
        self.registry.read_only_tools(server)
    }

    fn has_personal_accounts(&self, server: &ServerName) -> bool {
        self.upstreams.has_personal_accounts(server)
    }

    fn account_tools<'a>(
        &'a self,
        principal: &'a Principal,
        deadline: Deadline,
    ) -> BoxFuture<'a, Vec<AccountTools>> {
        let registered = self.registry.view();
        let upstreams = &self.upstreams;
        let personal = registered.enabled().filter(|entry| {
            entry.operation.accounts == Accounts::Personal
                && upstreams
                    .gate()
                    .allows(principal, entry.name.as_str(), &Action::Anything)
        });
        let lists = join_all(personal.map(|entry| {
            let server = entry.name.clone();
            let description = entry.manifest.description.clone();
            async move {
                let listed = upstreams.list_of_account(&server, principal, ListKind::Tools, deadline);
                let tools = listed.await.transpose()?.ok();
                Some(AccountTools {
                    server,
                    description,
                    tools,
                })
            }
        }));
        Box::pin(async move { lists.await.into_iter().flatten().collect() })
    }

    fn repository(&self, server: &str, principal: &Principal) -> Option<String> {
        let entry = self.registry.view().get(server)?;
        let transport = entry.operation.transport.as_ref()?;
        match Audience::of(principal).transport(transport) {
            Transport::Stdio { args, .. } => repository_of(&args),
            _ => None,
        }
    }

    fn changes(&self) -> BoxStream<'static, ToolChange> {
        // Who is too slow and misses events looks at all servers again.
        let registered = BroadcastStream::new(self.registry.subscribe()).map(|event| match event {
            Ok(RegistryEvent::Updated { name }) => vec![ToolChange::Servers, ToolChange::Tools(name)],
            Ok(RegistryEvent::Removed { name }) => vec![ToolChange::Servers, ToolChange::Removed(name)],
            _ => vec![ToolChange::Servers],
        });
        let connected = BroadcastStream::new(self.upstreams.subscribe()).map(|event| match event {
            Ok(UpstreamEvent::ListChanged {
                server,
                kind: ListKind::Tools,
            }) => vec![ToolChange::Tools(server)],
            Ok(UpstreamEvent::Up { server, .. }) => vec![ToolChange::Servers, ToolChange::Tools(server)],
            Ok(UpstreamEvent::ListChanged { .. } | UpstreamEvent::ResourceUpdated { .. }) => Vec::new(),
            Ok(UpstreamEvent::Down { .. }) | Err(_) => vec![ToolChange::Servers],
        });
        let server_health = BroadcastStream::new(self.health.subscribe()).map(|event| match event {
            Ok(event)
                if is_offline(Some(event.before)) == is_offline(event.now.as_ref().map(|now| now.status)) =>
            {
                Vec::new()
            }
            _ => vec![ToolChange::Servers],
        });
        select_all([registered.boxed(), connected.boxed(), server_health.boxed()])
            .flat_map(futures::stream::iter)
            .boxed()
    }
}

fn is_offline(status: Option<HealthStatus>) -> bool {
    status == Some(HealthStatus::Offline)
}

/// The value of the option for a repository in a command line: `--repository /srv/app`, `--repo=/srv/app`, `-r /srv/app`.
fn repository_of(args: &[String]) -> Option<String> {
    const OPTIONS: [&str; 4] = ["--repository", "--repo", "--repo-path", "-r"];
    let joined = args.iter().find_map(|arg| {
        let (option, path) = arg.split_once('=')?;
        OPTIONS.contains(&option).then(|| path.to_owned())
    });
    let mut pairs = args.windows(2);
    let apart = || {
        let pair = pairs.find(|pair| OPTIONS.contains(&pair[0].as_str()))?;
        Some(pair[1].clone())
    };
    let is_path = |path: &String| path.starts_with('/') || path.get(1..3) == Some(":\\");
    joined.or_else(apart).filter(is_path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_repository_of_a_command_line_is_known() {
        let repository = |args: &[&str]| {
            let args: Vec<String> = args.iter().map(|arg| (*arg).to_owned()).collect();
            repository_of(&args)
        };
        let path = Some("/srv/app".to_owned());
        assert_eq!(repository(&["mcp-server-git", "--repository", "/srv/app"]), path);
        assert_eq!(repository(&["--repo=/srv/app"]), path);
        for args in [
            &["-r", "requirements.txt"][..],
            &["--repository"],
            &["/srv/app"],
            &[],
        ] {
            assert_eq!(repository(args), None, "{args:?}");
        }
    }
}
