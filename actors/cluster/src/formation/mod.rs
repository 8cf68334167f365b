//! How nodes without a join string find their cluster, or create it together.
//!
//! Each node has a list of addresses and names, such as that of a headless Kubernetes service, and a secret that all nodes share.
//! It asks every address (`identity/meeting.rs`). If a member answers, that member invites the node, which then joins as with a
//! join string. If there is no cluster yet, the new nodes elect one of them, which creates the cluster.
//!
//! # Why nodes that start at the same moment never create two clusters
//! A node creates a cluster only if all of this holds:
//! - Each discovered address has answered, and none belongs to a cluster. An address without an answer may be a member that is
//!   starting or cut off.
//! - The node has the votes of `initial_nodes` new nodes, itself included. A node votes for one founder; the
//!   vote is on its disk before the founder learns of it.
//!
//! Two founders would need twice `initial_nodes` votes. So one cluster is certain while fewer nodes than that start for the first
//! time, whatever DNS returns to each of them and however they are delayed or restarted. Beyond that number, the first rule still
//! protects all nodes that see each other.
//!
//! The rule needs no ordinals. "Pod 0 creates the cluster" would be wrong after the loss of the volume of pod 0: the pod would
//! create a second cluster beside the first one. With this rule the pod finds too few new nodes, waits for a member and joins.
//!
//! # Why a formation does not get stuck
//! All nodes vote for the first node by name. Nodes that see different sets may vote differently; then the
//! later candidate withdraws its own vote, and a voter that learns of this may vote again. A candidate that
//! is gone keeps its votes, because it may have created the cluster. These votes are released once a node of
//! its name has a new data folder.
//!
//! # Layout
//! - `state`: the decisions, pure; `tests`: seeded schedules with faults; `ballot`: the durable vote;
//!   `lobby`: answers to other new nodes; `discovery`: names to addresses; here: the rounds of requests

mod ballot;
pub(crate) mod discovery;
mod lobby;
mod state;
#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::identity::{
    FormationStatus, IdentityError, JoinSecretSource, JoinSecrets, JoinString, MeetingReply, MeetingRequest,
    NewNode, meet,
};
use crate::link::NodePort;
use ballot::FormationBallot;
use discovery::DiscoveredPeers;
use lobby::FormationListener;
use state::{FormationStep, WaitReason};

/// The pause between two rounds, at least; up to twice as long.
const ROUND_PAUSE: Duration = Duration::from_millis(400);
/// Addresses that are asked at the same time.
const ASKED_TOGETHER: usize = 64;
/// How often the log repeats why the node waits.
const REPORT_INTERVAL: Duration = Duration::from_secs(30);

/// The dependencies of a node that looks for its cluster.
pub struct FormationDependencies {
    /// The data folder.
    pub data: PathBuf,
    pub own: NewNode,
    /// The bound port for other nodes. This node answers there until it has a cluster.
    pub port: NodePort,
    /// Where other nodes may listen, as `host:port`. A name stands for all its addresses.
    pub discovery: Vec<String>,
    /// How many new nodes create a cluster together.
    pub initial_nodes: usize,
    pub secrets: JoinSecretSource,
}

/// Waits until there is a cluster to join, and returns an invitation; or returns `None` once this node is
/// elected to create the cluster.
///
/// # Errors
/// When the vote cannot be read or written, or no certificate can be created.
pub async fn find_cluster(parts: FormationDependencies) -> Result<Option<JoinString>, IdentityError> {
    let ballot = Arc::new(FormationBallot::open(
        &parts.data,
        parts.own.clone(),
        parts.initial_nodes,
    )?);
    let lobby = FormationListener::new(
        parts.port.clone(),
        parts.own.node,
        Arc::clone(&ballot),
        parts.secrets.clone(),
    )?;
    tokio::select! {
        found = search(&parts, &ballot) => found,
        () = lobby.serve() => std::future::pending().await,
    }
}

/// The outcome of a round.
enum RoundOutcome {
    Invited(JoinString),
    Elected,
    Waiting(String),
}

async fn search(
    parts: &FormationDependencies,
    ballot: &FormationBallot,
) -> Result<Option<JoinString>, IdentityError> {
    let mut reported: Option<(String, Instant)> = None;
    loop {
        let reason = match round(parts, ballot).await? {
            RoundOutcome::Invited(join) => return Ok(Some(join)),
            RoundOutcome::Elected => {
                tracing::info!("this node creates the cluster");
                return Ok(None);
            }
            RoundOutcome::Waiting(reason) => reason,
        };
        let is_known = |(known, at): &(String, Instant)| *known == reason && at.elapsed() < REPORT_INTERVAL;
        if !reported.as_ref().is_some_and(is_known) {
            tracing::info!("waiting for a cluster: {reason}");
            reported = Some((reason, Instant::now()));
        }
        tokio::time::sleep(ROUND_PAUSE.mul_f64(1.0 + fastrand::f64())).await;
    }
}

async fn round(
    parts: &FormationDependencies,
    ballot: &FormationBallot,
) -> Result<RoundOutcome, IdentityError> {
    let secrets = match parts.secrets.read() {
        Ok(secrets) => secrets,
        Err(reason) => return Ok(RoundOutcome::Waiting(reason)),
    };
    let round = ballot.decide(|formation| formation.begin_round())?;
    let discovered = discovery::resolve(&parts.discovery, parts.port.address()).await;
    let heard = ask_all(&discovered, parts, MeetingRequest::Introduce, &secrets).await;
    let step = ballot.decide(|formation| formation.after_round(round, &standings(&heard)))?;
    match step {
        FormationStep::Join => Ok(request_invitation(&heard, parts, &secrets).await),
        FormationStep::RequestVotes => {
            let votes = ask_all(&discovered, parts, MeetingRequest::Vote, &secrets).await;
            let is_elected = ballot.decide(|formation| formation.is_elected(&standings(&votes)))?;
            Ok(if is_elected {
                RoundOutcome::Elected
            } else {
                RoundOutcome::Waiting(
                    "the new nodes have not yet agreed on which node creates the cluster".to_owned(),
                )
            })
        }
        FormationStep::Wait(waiting) => Ok(RoundOutcome::Waiting(describe(&waiting, parts, &heard))),
    }
}

/// The answer from a discovered address or name.
struct PeerResponse {
    place: String,
    address: Option<SocketAddr>,
    standing: Result<FormationStatus, String>,
}

fn standings(heard: &[PeerResponse]) -> Vec<Option<FormationStatus>> {
    heard.iter().map(|heard| heard.standing.clone().ok()).collect()
}

async fn ask_all(
    discovered: &DiscoveredPeers,
    parts: &FormationDependencies,
    request: MeetingRequest,
    secrets: &JoinSecrets,
) -> Vec<PeerResponse> {
    let addresses: Vec<SocketAddr> = discovered.addresses.iter().copied().collect();
    let mut heard = Vec::with_capacity(addresses.len());
    for some in addresses.chunks(ASKED_TOGETHER) {
        let asked = some.iter().map(|address| async move {
            let standing = match meet(*address, &parts.own, request, secrets).await {
                Ok(MeetingReply::Standing(standing)) => Ok(standing),
                Ok(MeetingReply::Invitation(_) | MeetingReply::Refused(_)) => {
                    Err("unexpected response".to_owned())
                }
                Err(error) => Err(error.to_string()),
            };
            PeerResponse {
                place: address.to_string(),
                address: Some(*address),
                standing,
            }
        });
        heard.extend(futures::future::join_all(asked).await);
    }
    heard.extend(discovered.unresolved.iter().map(|(name, reason)| PeerResponse {
        place: name.clone(),
        address: None,
        standing: Err(reason.clone()),
    }));
    heard
}

/// Asks one member after the other for an invitation, beginning with any of them.
async fn request_invitation(
    heard: &[PeerResponse],
    parts: &FormationDependencies,
    secrets: &JoinSecrets,
) -> RoundOutcome {
    let members = heard
        .iter()
        .filter(|heard| heard.standing == Ok(FormationStatus::Member));
    let mut members: Vec<SocketAddr> = members.filter_map(|heard| heard.address).collect();
    fastrand::shuffle(&mut members);
    let mut reason = "no member responded".to_owned();
    for member in members {
        match meet(member, &parts.own, MeetingRequest::Invite, secrets).await {
            Ok(MeetingReply::Invitation(join)) => return RoundOutcome::Invited(join.via(member.to_string())),
            Ok(_) => reason = format!("{member} sent an unexpected response"),
            Err(error) => reason = format!("{member} cannot invite this node ({error})"),
        }
    }
    RoundOutcome::Waiting(reason)
}

fn describe(waiting: &WaitReason, parts: &FormationDependencies, heard: &[PeerResponse]) -> String {
    match waiting {
        WaitReason::SameName => format!(
            "another new node also has the name `{}`. Set a different node.name on each node",
            parts.own.name
        ),
        WaitReason::NoAnswer => {
            let silent = heard.iter().filter_map(|heard| {
                let reason = heard.standing.as_ref().err()?;
                Some(format!("{} ({reason})", heard.place))
            });
            let silent: Vec<String> = silent.collect();
            format!(
                "no valid response from {}. To create a cluster, a new node needs a response from every \
                 address in cluster.discovery",
                silent.join(", ")
            )
        }
        WaitReason::TooFewNodes { found } => format!(
            "{found} of {} new nodes found (cluster.initial_nodes)",
            parts.initial_nodes
        ),
        WaitReason::Founder(founder) => format!("{founder} creates the cluster"),
    }
}
