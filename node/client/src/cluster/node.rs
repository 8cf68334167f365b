//! `troupe node …`: the members of the cluster.

use std::{fmt::Write as _, process::ExitCode, time::Duration};

use clap::{Args, Subcommand};
use serde_json::{Value, json};
use tokio::time::Instant;
use troupe_protocol::consequence::{ConsequenceKind, Consequences};
use troupe_protocol::{
    api::{Invitation, Page},
    cluster::{
        ClusterStatus, Compactions, LinkState, LinkStatus, MemberState, MemberStatus, Role, is_local_only,
    },
    id::NodeId,
    upstream::CallInFlight,
};

use super::event;
use super::node_leave::{self, LeaveArgs};
use super::rebalance::{self, RebalanceArgs};
use crate::client::Client;
use crate::error::CliError;
use crate::output::{Output, Table, counted, or_dash};
use crate::prompt::{ask_yes, has_terminal};
use crate::running_calls;

/// Timeout for the shutdown of a node with default settings, with a margin.
const STOP_TIMEOUT: Duration = Duration::from_secs(25);
const STOP_POLL: Duration = Duration::from_millis(100);
/// Timeout of a drain. The node also copies its call records, which may have a gigabyte.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(3_700);
/// Longer than the timeout of the cluster for the compaction of all nodes.
const COMPACT_TIMEOUT: Duration = Duration::from_hours(13);

#[derive(Debug, Subcommand)]
pub enum NodeCommand {
    /// Print a join string. With this string, one new node can join the cluster within an hour.
    ///
    /// On the new machine, run `troupe up --cluster-listen ADDRESS:7501 --join STRING`. ADDRESS is the address of the
    /// new machine. Treat the string as a password: it gives the new node all secrets of the cluster.
    ///
    /// The new node is ready when it has copied all data. It gives up without a connection after a minute, and without
    /// a complete copy after six hours.
    Invite,
    /// List the nodes with state, role and latency.
    ///
    /// Voters and learners both have all data; a change needs a majority of the voters. A draining node takes no new
    /// work, and a drained node runs nothing that other nodes need. Placed actors are the server processes, connections
    /// of personal accounts, health checks, conversations and sessions that the cluster runs on the node.
    ///
    /// A node without a majority shows the members that it cannot reach as down.
    #[command(alias = "ls")]
    List,
    /// Spread the servers with a command evenly over the nodes, for example after a node has joined.
    ///
    /// Servers move one after another, with their private home folders, and their running calls finish first. A server
    /// stays if it names a data path, has written to its node's disk, or if Troupe cannot see its writes. The command
    /// lists these servers, and fails if a move fails. You can stop it at any time, and run it again.
    Rebalance(RebalanceArgs),
    /// Move the work of a node to other nodes, for example before maintenance.
    ///
    /// The audit log and the call records of the node are copied to other nodes. The node accepts no new work until
    /// `troupe node undrain` or a restart. If servers cannot leave the node, the command fails and names them.
    /// Large home folders have up to 15 minutes to move.
    Drain(NodeSelector),
    /// End the drain of a node, so that it accepts new work again.
    Undrain(NodeSelector),
    /// End a node as a crash would, and report the failover.
    ///
    /// The process of the node is killed, so its running calls may be lost. The drill is refused unless a majority of the
    /// voters remains. Troupe does not start the node again. The report can miss calls that the node received in
    /// its last second.
    Drill {
        #[command(flatten)]
        which: NodeSelector,
        /// The name of the node again, to confirm the drill.
        #[arg(long, value_name = "NAME")]
        confirm: String,
    },
    /// Remove deleted data from the disks of all nodes now, and free its space.
    ///
    /// The nodes compact one at a time while the cluster serves. If a node is down or fails, the others still compact,
    /// and the command fails and names that node. It warns of deleted data that must stay a while longer. Nodes also
    /// compact by themselves; see `store.erase_within_ms`.
    Compact,
    /// Make a node a voter, which takes part in leader elections and confirms writes.
    ///
    /// The cluster chooses its voters itself, and refuses a change that it would undo for a better spread over zones.
    Promote(NodeSelector),
    /// Make a node a learner, which replicates data but does not vote.
    Demote(NodeSelector),
    /// Remove a node from the cluster permanently.
    ///
    /// A node that is up is drained first, and running calls have 10 s to end. If its records cannot be copied, the
    /// node stays a member, and `troupe node undrain` lets it serve again. A node that is up and has servers that cannot
    /// leave is not removed. If the node is down and was not drained, its audit log is lost.
    ///
    /// The node can rejoin only with an empty data folder. Its old data folder still contains the keys of the cluster:
    /// run `troupe secret rotate-key`, and if the machine was stolen, create a new cluster.
    Remove(RemoveArgs),
    /// In a Kubernetes pod: remove the node from the cluster if the StatefulSet was scaled down.
    ///
    /// Use this command in the preStop hook of the pod. If the pod only restarts, the node stays in the cluster.
    Leave(LeaveArgs),
    /// Recover the cluster from one remaining node after most nodes are permanently lost.
    ///
    /// Stop the remaining node, then run this command on its machine. The node keeps its data, keys and secrets. Never
    /// start a lost node again with its old data folder: the node would form a second cluster.
    Recover(RecoverArgs),
}

/// The node to remove.
#[derive(Debug, Args)]
pub struct RemoveArgs {
    #[command(flatten)]
    which: NodeSelector,
    /// Skip the confirmation prompt.
    #[arg(long, short = 'y')]
    yes: bool,
}

/// The node that a command changes.
#[derive(Debug, Args)]
pub struct NodeSelector {
    /// Name or ID of the node; see `troupe node list`.
    #[arg(id = "member", value_name = "NODE")] // not the id of the flag --node, which every command has
    node: String,
}

pub async fn run(client: &Client, command: NodeCommand, output: Output) -> Result<ExitCode, CliError> {
    match command {
        NodeCommand::Invite => {
            let made = client.post(&["cluster", "invitations"], &json!({})).await?;
            let status = client.get(&["cluster"], &[]).await?;
            output.note(join_instructions(&status));
            output.show(made, |made: Invitation| made.join)?;
        }
        NodeCommand::List => {
            let status = client.get(&["cluster"], &[]).await?;
            output.show(status, |status: ClusterStatus| describe_members(&status))?;
        }
        NodeCommand::Rebalance(args) => return rebalance::run(client, &args, output).await,
        NodeCommand::Drain(which) => command_member(client, &which, "drain", output).await?,
        NodeCommand::Undrain(which) => command_member(client, &which, "undrain", output).await?,
        NodeCommand::Drill { which, confirm } => {
            let member = Member::find(client, &which.node).await?;
            event::drill(client, &member.name, &confirm, member.is_self, output).await?;
        }
        NodeCommand::Compact => {
            let done = client
                .post_within(&["cluster", "compactions"], &json!({}), COMPACT_TIMEOUT)
                .await?;
            output.show(done, |done: Compactions| describe_compactions(&done))?;
        }
        NodeCommand::Promote(which) => command_member(client, &which, "promote", output).await?,
        NodeCommand::Demote(which) => command_member(client, &which, "demote", output).await?,
        NodeCommand::Remove(RemoveArgs {
            which: NodeSelector { node },
            yes,
        }) => {
            let member = Member::find(client, &node).await?;
            // Before the prompt, because the answer may depend on it.
            if let Some(warning) = servers_warning(&member) {
                output.note(&warning);
            }
            let path = ["cluster", "members", node.as_str()];
            let args = crate::change::ChangeArgs {
                dry_run: false,
                yes: true,
            };
            client
                .change(http::Method::DELETE, &path)
                .previewed(args, output)
                .is_confirmed(&Value::Null)
                .await?;
            if !yes && has_terminal() {
                ask_yes(&format!(
                    "Remove {} permanently? It can rejoin only with an empty data folder.",
                    member.name
                ))?;
            }
            if let Some(warning) = removal_warning(&member, yes || has_terminal()) {
                output.note(&warning);
            }
            let Member {
                name,
                is_self,
                is_down,
                ..
            } = member;
            // The removal drains the node, too, but with a shorter timeout.
            let drained = if is_down {
                Ok(Value::Null)
            } else {
                drain(client, &node, &name).await
            };
            let keeps_key = !is_self && keeps_first_key(client, &name).await;
            let query = [("confirm", name.clone())];
            let answer = client.delete_with(&["cluster", "members", &node], &query).await?;
            if let Err(error) = drained {
                output.note(&format!("warning: {error}"));
            }
            if is_self {
                wait_until_stopped(client).await;
            }
            output.show(answer, |_: Value| {
                if is_self {
                    format!("removed {name}; this node has stopped")
                } else {
                    format!("removed {name}")
                }
            })?;
            output.note(&format!(
                "The data folder of {name} still has the key of the secrets. To protect later secrets, \
                 block its machine from the port for nodes, then run on a remaining node: troupe secret rotate-key"
            ));
            if keeps_key {
                output.note(&format!(
                    "The administrator key of {name} stays valid. If other people can read the data folder of {name}, revoke the key: troupe key revoke admin"
                ));
            }
        }
        NodeCommand::Leave(args) => node_leave::run(client, &args, output).await?,
        NodeCommand::Recover(_) => {} // needs no running node; handled by the caller
    }
    Ok(ExitCode::SUCCESS)
}

fn describe_compactions(done: &Compactions) -> String {
    let size = |bytes: u64| format!("{:.1} MB", bytes as f64 / 1e6);
    let mut table = Table::new(&["node", "before", "after", "write pause"]);
    let mut warnings = String::new();
    for node in &done.nodes {
        for remaining in &node.remaining {
            let _ = write!(warnings, "\nwarning: on {}, {remaining}", node.node_name);
        }
        let pause = format!("{} ms", node.write_pause_ms);
        table.row([
            node.node_name.clone(),
            size(node.bytes_before),
            size(node.bytes_after),
            pause,
        ]);
    }
    format!("{table}{warnings}")
}

/// Whether a node uses the key `admin`, which the first node of a cluster creates. Removing another node revokes its key, but
/// this key also belongs to the administrator.
async fn keeps_first_key(client: &Client, node: &str) -> bool {
    let Ok(keys) = client.get(&["keys"], &[]).await else {
        return false;
    };
    let names: Vec<&str> = keys["items"]
        .as_array()
        .map_or(&[][..], Vec::as_slice)
        .iter()
        .filter_map(|key| key["name"].as_str())
        .collect();
    names.contains(&"admin") && !names.contains(&format!("admin@{node}").as_str())
}

/// A warning about what the removal of a node deletes, or that it was not confirmed.
fn removal_warning(member: &Member, is_confirmed: bool) -> Option<String> {
    let name = &member.name;
    if member.is_down {
        return Some(format!(
            "warning: {name} is down, so its audit log is lost, and some of its call records may be lost, too"
        ));
    }
    let what = if member.is_self {
        ", which executes this command,"
    } else {
        ""
    };
    (!is_confirmed).then(|| {
        format!(
            "warning: the removal of {name}{what} is permanent; {name} can rejoin only with an empty data folder. To \
             confirm the removal in scripts, add --yes"
        )
    })
}

/// A warning about the servers that are still on a node that is down. A node that is up refuses its removal instead.
fn servers_warning(member: &Member) -> Option<String> {
    let name = &member.name;
    (member.is_down && !member.servers.is_empty()).then(|| {
        format!(
            "warning: these servers are still on {name}: {}. After the removal, they lack the files that only {name} \
             has; to keep these files, start {name} and drain it first",
            member.servers.join(", ")
        )
    })
}

/// Moves the work and the history of a node to other nodes.
async fn drain(client: &Client, node: &str, name: &str) -> Result<Value, CliError> {
    let path = ["cluster", "members", node, "drain"];
    client
        .post_within(&path, &json!({ "confirm": name }), DRAIN_TIMEOUT)
        .await
}

/// How to use a join string of this node.
fn join_instructions(status: &Value) -> &'static str {
    let members = status["members"].as_array().map_or(&[][..], Vec::as_slice);
    let own = members.iter().find(|member| member["is_self"] == true);
    let address = own.and_then(|own| own["cluster_address"].as_str());
    if address.is_some_and(is_local_only) {
        "Start the new node within one hour: troupe up --data DIR --listen 127.0.0.1:PORT --join STRING\n\
         Only nodes on this machine can join. For other machines, restart this node with --cluster-listen ADDRESS:7501"
    } else {
        "On the new machine, within one hour: troupe up --cluster-listen ADDRESS:7501 --join STRING\n\
         ADDRESS is an address of the new machine that this node can reach."
    }
}

/// The API requires a confirmation; the command itself is one.
async fn command_member(
    client: &Client,
    which: &NodeSelector,
    verb: &str,
    output: Output,
) -> Result<(), CliError> {
    let Member { name, is_down, .. } = Member::find(client, &which.node).await?;
    let path = ["cluster", "members", &which.node, verb];
    let status = match verb {
        "drain" => drain(client, &which.node, &name).await?,
        _ => client.post(&path, &json!({ "confirm": name })).await?,
    };
    output.note(&match (verb, is_down) {
        ("drain", true) => format!("{name} is down, so no work was moved"),
        ("drain", false) => describe_drained(client, &name).await,
        _ if verb.ends_with('e') => format!("{verb}d {name}"),
        _ => format!("{verb}ed {name}"),
    });
    output.show(status, |status: ClusterStatus| describe_members(&status))
}

/// Whether a drained node can be stopped. Calls finish on the node where they began.
async fn describe_drained(client: &Client, name: &str) -> String {
    let page = client.get(&["calls"], &[("node", name.to_owned())]).await;
    let Ok(Ok(mut page)) = page.map(serde_json::from_value::<Page<CallInFlight>>) else {
        return format!("drained {name}. Before you stop it, check its calls: troupe call list --running");
    };
    // Troupe's own requests have no caller.
    page.items.retain(|call| call.principal.is_some());
    if page.items.is_empty() {
        if let Some(need) = remaining_need(client, name).await {
            return format!("drained {name}, but do not switch it off yet: {need}");
        }
        return format!(
            "drained {name}. Its work, audit log and call records are on other nodes; the machine can be switched off"
        );
    }
    format!(
        "drained {name}, but these calls still run on it:\n{}\nStopping {name} now would interrupt them. When they \
         have ended, drain {name} again to copy their records",
        running_calls::describe_list(&page).trim_end()
    )
}

/// What the cluster still needs a drained node for.
async fn remaining_need(client: &Client, name: &str) -> Option<String> {
    let planned = json!({ "method": "POST", "path": format!("/api/v1/cluster/members/{name}/drain") });
    let consequences: Consequences =
        serde_json::from_value(client.post(&["previews"], &planned).await.ok()?).ok()?;
    let mut items = consequences.items.into_iter();
    Some(items.find(|item| item.kind == ConsequenceKind::Dependent)?.text)
}

/// A node as the cluster status describes it.
struct Member {
    name: String,
    /// Whether this node responds to the request.
    is_self: bool,
    is_down: bool,
    /// The servers that have a process or its files on the node.
    servers: Vec<String>,
}

impl Member {
    /// Finds a node by name or ID. The API rejects unknown ones.
    async fn find(client: &Client, node: &str) -> Result<Self, CliError> {
        let status = client.get(&["cluster"], &[]).await?;
        let members = status["members"].as_array().map_or(&[][..], Vec::as_slice);
        let member = members
            .iter()
            .find(|member| member["id"] == node || member["name"] == node)
            .unwrap_or(&Value::Null);
        Ok(Self {
            name: member["name"].as_str().unwrap_or(node).to_owned(),
            is_self: member["is_self"] == true,
            is_down: member["state"] == "down",
            servers: serde_json::from_value(member["servers"].clone()).unwrap_or_default(),
        })
    }
}

/// Waits until a node that was removed has stopped, for a bounded time.
async fn wait_until_stopped(client: &Client) {
    let deadline = Instant::now() + STOP_TIMEOUT;
    while Instant::now() < deadline && !matches!(client.get(&["me"], &[]).await, Err(CliError::NoNode(_))) {
        tokio::time::sleep(STOP_POLL).await;
    }
}

/// The names of the nodes.
#[derive(Default)]
pub struct NodeNames(Vec<(NodeId, String)>);

impl NodeNames {
    /// Fetches the names. JSON output needs none, because it has ids.
    pub async fn of(client: &Client, output: Output) -> Result<Self, CliError> {
        if output.json {
            return Ok(Self(Vec::new()));
        }
        let status = client.get(&["cluster"], &[]).await?;
        let status: ClusterStatus =
            serde_json::from_value(status).map_err(|error| CliError::unknown_format(&error))?;
        let members = status.members.into_iter().map(|known| known.member);
        Ok(Self(
            members
                .map(|member| (member.id, member.name.to_string()))
                .collect(),
        ))
    }

    /// The name of a node, if there are several.
    pub fn name_among_several(&self, node: Option<NodeId>) -> Option<String> {
        let node = node?;
        if self.0.len() <= 1 {
            return None;
        }
        Some(self.name(node))
    }

    fn name(&self, node: NodeId) -> String {
        let known = self.0.iter().find(|(id, _)| *id == node);
        known.map_or_else(|| node.to_string(), |(_, name)| name.clone())
    }

    /// A line that names the nodes without a response.
    pub fn missing(&self, unanswered: &[NodeId]) -> String {
        if unanswered.is_empty() {
            return String::new();
        }
        let names: Vec<String> = unanswered.iter().map(|node| self.name(*node)).collect();
        format!("no response from {}\n", names.join(", "))
    }
}

/// A line for each member.
fn describe_members(status: &ClusterStatus) -> String {
    let has_zones = status.members.iter().any(|member| member.zone.is_some());
    let has_labels = status.members.iter().any(|member| !member.labels.is_empty());
    let mut headings = vec![
        "name",
        "state",
        "role",
        "placed actors",
        "link",
        "round trip",
        "cluster address",
        "client address",
        "version",
    ];
    headings.extend(has_zones.then_some("zone"));
    headings.extend(has_labels.then_some("labels"));
    let mut table = Table::new(&headings);
    for member in &status.members {
        let link = member.link.as_ref();
        let mut cells = vec![
            describe_name(member),
            describe_state(member),
            describe_role(member),
            or_dash(member.placed),
            describe_link(member),
            or_dash(link.and_then(|link| link.round_trip_us).map(micros)),
            member.member.cluster_address.clone(),
            member.member.edge_address.clone(),
            member.member.version.clone(),
        ];
        let labels = (!member.labels.is_empty()).then(|| member.labels.join(","));
        cells.extend(has_zones.then(|| or_dash(member.zone.as_deref())));
        cells.extend(has_labels.then(|| or_dash(labels)));
        table.row(cells);
    }
    table.or("no members")
}

/// One line for a healthy cluster. A recovery also needs the position of the log, and an upgrade the format.
pub fn describe_cluster(status: &ClusterStatus) -> String {
    let leader = status.members.iter().find(|member| member.is_leader);
    let leader = leader.map_or_else(
        || "no leader".to_owned(),
        |leader| format!("led by {}", leader.member.name),
    );
    let up = status
        .members
        .iter()
        .filter(|known| known.member.state != MemberState::Down);
    let mut text = format!(
        "cluster  {} of {} up, {leader}",
        up.count(),
        counted(status.members.len() as u64, "node")
    );
    if !status.has_quorum {
        let log = &status.log;
        let _ = write!(
            text,
            ", no quorum: writes are refused\nlog      term {}, last entry {}",
            log.term, log.last
        );
    }
    if !status.outdated_members.is_empty() {
        let _ = write!(text, "\nformat   {}", describe_format(status));
    }
    text + "\n"
}

/// The format of the cluster, and the members that prevent a newer one.
fn describe_format(status: &ClusterStatus) -> String {
    let outdated = status.outdated_members.iter();
    let outdated: Vec<String> = outdated
        .map(|member| format!("{} ({})", member.name, member.version))
        .collect();
    format!(
        "{}; format {} after the upgrade of {}",
        status.format,
        status.format_newest,
        outdated.join(", ")
    )
}

fn describe_name(member: &MemberStatus) -> String {
    let mark = if member.is_self { " (this node)" } else { "" };
    format!("{}{mark}", member.member.name)
}

fn describe_state(member: &MemberStatus) -> String {
    if member.is_drained {
        "drained".to_owned()
    } else {
        word(&member.member.state)
    }
}

fn describe_role(member: &MemberStatus) -> String {
    match (member.is_leader, member.member.role) {
        (true, _) => "leader".to_owned(),
        (false, Role::Voter) => "voter".to_owned(),
        (false, Role::Learner) => "learner".to_owned(),
    }
}

fn describe_link(member: &MemberStatus) -> String {
    match &member.link {
        None => "-".to_owned(),
        Some(LinkStatus {
            state: LinkState::Up, ..
        }) => "up".to_owned(),
        Some(link) => match &link.last_error {
            Some(error) => format!("{} ({error})", word(&link.state)),
            None => word(&link.state),
        },
    }
}

/// The serialised name of an enum without fields.
fn word(value: &impl serde::Serialize) -> String {
    match serde_json::to_value(value) {
        Ok(Value::String(word)) => word,
        _ => String::new(),
    }
}

fn micros(us: u64) -> String {
    format!("{:.1} ms", us as f64 / 1_000.0)
}

#[derive(Debug, Args)]
pub struct RecoverArgs {
    /// Confirm that the other nodes are permanently lost. Their machines can rejoin only with empty data folders.
    #[arg(long)]
    pub forget_other_nodes: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removals_that_lose_something_or_were_not_confirmed_have_a_warning() {
        let member = |is_self, is_down| Member {
            name: "beta".to_owned(),
            is_self,
            is_down,
            servers: vec!["notes".to_owned()],
        };
        assert_eq!(servers_warning(&member(false, false)), None);
        assert!(servers_warning(&member(false, true)).is_some_and(|text| text.contains("on beta: notes.")));
        assert_eq!(removal_warning(&member(false, false), true), None);
        let warning = |member, is_confirmed| removal_warning(&member, is_confirmed).unwrap_or_default();
        assert!(warning(member(false, true), true).contains("audit log is lost"));
        assert!(warning(member(false, false), false).contains("--yes"));
        assert!(warning(member(true, false), false).contains("executes this command"));
    }

    #[test]
    fn join_instructions_depend_on_the_cluster_address() {
        let at = |address: &str| {
            let own = json!({ "is_self": true, "cluster_address": address });
            let other = json!({ "is_self": false, "cluster_address": "127.0.0.1:7510" });
            join_instructions(&json!({ "members": [other, own] }))
        };
        assert!(at("127.0.0.1:7501").contains("Only nodes on this machine can join."));
        assert!(!at("192.0.2.7:7501").contains("Only nodes on this machine"));
        assert!(at("192.0.2.7:7501").contains("--cluster-listen"));
    }
}
