//! The cluster: its members, and commands of operators.

use std::time::Duration;

use axum::{Extension, Json, extract::State, response::IntoResponse};
use http::StatusCode;
use secrecy::ExposeSecret;
use serde::Deserialize;
use troupe_edge::extract::OptionalJson;
use troupe_edge::{ApiError, ApiPath, ApiQuery, ApiResult, Caller, Proof};
use troupe_policy::audit::NewAuditEvent;
use troupe_protocol::{
    api::{Invitation, MemberCommand, MemberCommandRequest},
    cluster::{ClusterStatus, Compactions, Member, MemberState},
    error::Code,
    id::NodeId,
    long_call::LongCallState,
    text::counted,
};
use troupe_runtime::Deadline;
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::everywhere;
use crate::state::ApiState;
use crate::status::cluster::RECOVERY_ADVICE;
use crate::status::findings::ChangeWarnings;

pub const COMPACTIONS_PATH: &str = "/api/v1/cluster/compactions";
/// How often a node that removes itself checks whether the removal has happened.
const OWN_REMOVAL_INTERVAL: Duration = Duration::from_millis(50);

pub fn routes() -> OpenApiRouter<ApiState> {
    OpenApiRouter::new()
        .routes(routes!(show_cluster))
        .routes(routes!(invite))
        .routes(routes!(compact))
        .routes(routes!(command_member))
        .routes(routes!(remove_member))
}

/// Returns the members of the cluster, the connections from this node to the other members, the state of this node's
/// replicated log, and warnings.
#[utoipa::path(get, path = "/api/v1/cluster", tag = "cluster", responses((status = 200, body = ClusterStatus)))]
async fn show_cluster(State(state): State<ApiState>) -> Json<ClusterStatus> {
    Json(state.cluster.status().await)
}

/// Creates a join string, with which one machine can join the cluster once. Only this response contains the join
/// string.
#[utoipa::path(
    post, path = "/api/v1/cluster/invitations", tag = "cluster", responses((status = 201, body = Invitation))
)]
async fn invite(State(state): State<ApiState>, caller: Caller) -> ApiResult<impl IntoResponse> {
    let audited = state.auditing(&caller, "node.invite", "");
    let made = state.cluster.operations().invite(state.work_deadline()).await;
    audited.ended(&made);
    let invitation = made?;
    Ok((
        StatusCode::CREATED,
        Json(Invitation {
            join: invitation.join.expose_secret().to_owned(),
            expires_in_ms: invitation.expires_in.as_millis() as u64,
        }),
    ))
}

/// Removes deleted data from the disks of all nodes, one node at a time, while the cluster serves. The response arrives
/// when all nodes have compacted. If a node is down or fails, the others still compact, and the error names that node.
/// `remaining` lists deleted data that must stay a while longer.
#[utoipa::path(
    post, path = "/api/v1/cluster/compactions", tag = "cluster", responses((status = 200, body = Compactions))
)]
async fn compact(State(state): State<ApiState>, caller: Caller) -> ApiResult<Json<Compactions>> {
    let audited = state.auditing(&caller, "node.compact", "");
    let compacted = state.compaction.compact_all().await;
    audited.ended(&compacted);
    Ok(Json(Compactions { nodes: compacted? }))
}

/// Drains a member, ends the drain, or changes whether the member votes. A drained member hands over its work, such as
/// MCP server processes, to other members and accepts no new work. The member's audit log, call records and kept
/// results are copied to two nodes that stay. The response arrives when the drain and the copy are complete.
/// If servers cannot leave the member, the drain fails with T8015; the member keeps draining, and keeps running them.
/// Calls may still finish on the member afterwards; `GET /api/v1/calls?node=NAME` lists them.
/// `drill` ends the process of the member as a crash would, if a majority remains; the report appears among the events.
#[utoipa::path(
    post, path = "/api/v1/cluster/members/{id}/{command}", tag = "cluster",
    params(
        ("id" = String, Path, description = "name or ID of the member"),
        ("command" = String, Path, description = "drain, undrain, promote, demote or drill"),
    ),
    request_body = MemberCommandRequest,
    responses((status = 200, body = ClusterStatus))
)]
async fn command_member(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath((id, command)): ApiPath<(String, String)>,
    OptionalJson(request): OptionalJson<MemberCommandRequest>,
) -> ApiResult<Json<ClusterStatus>> {
    let command: MemberCommand = command.parse().map_err(|_| {
        let detail = format!("unknown command {command:?}; allowed: drain, undrain, promote, demote, drill");
        ApiError::new(Code::NotFound, detail)
    })?;
    let member = everywhere::member(&state, &id)?;
    if matches!(
        command,
        MemberCommand::Drain | MemberCommand::Demote | MemberCommand::Drill
    ) {
        require_confirmation(request.confirm.as_deref(), &member, &command.to_string())?;
    }
    if matches!(command, MemberCommand::Drain) && caller.proof == Proof::Node {
        // The other node has drained the member, and chose this node for a copy.
        state
            .removals
            .copy_here(&everywhere::ApiPeers(&state, &caller), member.id)
            .await?;
        return Ok(Json(state.cluster.status().await));
    }
    let cluster = &state.cluster;
    let within = state.work_deadline();
    let audited = state.auditing(&caller, format!("node.{command}"), member.name.as_str());
    let done = match command {
        MemberCommand::Drain => {
            cluster
                .operations()
                .drain(member.id, drain_deadline(&state, member.id))
                .await
        }
        MemberCommand::Undrain => cluster.operations().undrain(member.id, within).await,
        MemberCommand::Promote => cluster.operations().promote(member.id, within).await,
        MemberCommand::Demote => cluster.operations().demote(member.id, within).await,
        MemberCommand::Drill => {
            let ordered = state.events.drills().start(&member, within).await;
            audited.ended(&ordered);
            ordered?;
            return Ok(Json(cluster.status().await));
        }
    };
    let is_drain = matches!(command, MemberCommand::Drain);
    let emptied = if is_drain && member.state != MemberState::Down {
        cluster.operations().check_drained(member.id)
    } else {
        Ok(())
    };
    // Before the copy, which then contains this entry.
    audited.ended(&done.as_ref().and(emptied.as_ref()));
    done?;
    if is_drain {
        state
            .removals
            .copy_history(&everywhere::ApiPeers(&state, &caller), &member)
            .await?;
    }
    emptied?;
    Ok(Json(state.cluster.status().await))
}

/// Servers wait for their long calls, and carry their files.
fn drain_deadline(state: &ApiState, node: NodeId) -> Deadline {
    const MOVES_TIMEOUT: Duration = Duration::from_secs(15 * 60);
    if state.cluster.membership().servers_on(node).is_empty() {
        state.work_deadline()
    } else {
        Deadline::within(MOVES_TIMEOUT.max(state.work_deadline().remaining()))
    }
}

/// Confirms an irreversible removal.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct RemoveQuery {
    /// Name of the member. Required, to confirm the removal.
    confirm: Option<String>,
}

/// Removes a member permanently. A member that is up is drained first, as with `drain`, and stays a member if its
/// history cannot be copied, servers cannot leave it, or long calls run on it (T8016). The other nodes reject its
/// connections, and it can only join again with an empty data folder. Remove only machines that you trust or that are
/// destroyed, because a removed machine still has the cluster's keys. If a machine was stolen, create a new cluster.
#[utoipa::path(
    delete, path = "/api/v1/cluster/members/{id}", tag = "cluster",
    params(("id" = String, Path, description = "name or ID of the member"), RemoveQuery),
    responses((status = 204, description = "removed"))
)]
async fn remove_member(
    State(state): State<ApiState>,
    caller: Caller,
    ApiPath(id): ApiPath<String>,
    ApiQuery(query): ApiQuery<RemoveQuery>,
) -> ApiResult<(Extension<ChangeWarnings>, StatusCode)> {
    let member = everywhere::member(&state, &id)?;
    require_confirmation(query.confirm.as_deref(), &member, "remove")?;
    let audited = state.auditing(&caller, "node.remove", member.name.as_str());
    let removing = async {
        if member.state != MemberState::Down {
            hand_over(&state, &caller, &member).await?;
        }
        Ok::<_, ApiError>(
            state
                .cluster
                .operations()
                .remove(member.id, state.work_deadline())
                .await?,
        )
    };
    let done = tokio::select! {
        done = removing => done,
        () = own_removal(&state, member.id) => Ok(()),
    };
    audited.ended(&done.as_ref().map_err(|error| &error.problem().detail));
    done.map_err(|error| with_recovery_advice(&state, error))?;
    let mut warnings = Vec::new();
    if member.state == MemberState::Down {
        let replaced = state.removals.replace_copies(&member).await;
        warnings.extend(replaced.err().map(|error| error.detail));
    }
    Ok((Extension(ChangeWarnings(warnings)), StatusCode::NO_CONTENT))
}

/// Without a majority, no node can be removed, however often the operator retries.
fn with_recovery_advice(state: &ApiState, error: ApiError) -> ApiError {
    if error.problem().code != Code::NoQuorum.to_string() || state.cluster.lost_members().is_empty() {
        return error;
    }
    let detail = format!(
        "the removal of a node needs a majority of the voters, so start the missing nodes. {RECOVERY_ADVICE}"
    );
    ApiError::new(Code::NoQuorum, detail)
}

/// Moves the work and the whole history of a member to other nodes, before its removal.
async fn hand_over(state: &ApiState, caller: &Caller, member: &Member) -> ApiResult<()> {
    state
        .cluster
        .operations()
        .drain(member.id, drain_deadline(state, member.id))
        .await?;
    state.cluster.operations().check_drained(member.id)?;
    check_no_long_calls(state, member).await?;
    if member.id == state.node_id {
        // The entry with the outcome comes too late for the copy.
        let event = NewAuditEvent::new(&caller.principal, "node.remove", &member.name);
        state
            .audit_log
            .record(event.unknown("the node began its own removal"));
    }
    // The member serves its clients during the slow steps. The second copy takes what was recorded meanwhile.
    state
        .removals
        .copy_history(&everywhere::ApiPeers(state, caller), member)
        .await?;
    state
        .cluster
        .operations()
        .end_vote(member.id, state.work_deadline())
        .await?;
    everywhere::close(state, member.id).await;
    Ok(state
        .removals
        .copy_history(&everywhere::ApiPeers(state, caller), member)
        .await?)
}

/// Fails while long calls run on a member, because its removal stops it.
async fn check_no_long_calls(state: &ApiState, member: &Member) -> ApiResult<()> {
    let mut calls = state.upstreams.long_calls(None).await?;
    calls.retain(|call| call.node == member.id && call.state == LongCallState::Running);
    let Some(oldest) = calls.first() else {
        return Ok(());
    };
    let detail = format!(
        "node {} was not removed, because that would interrupt {} (oldest: {}). Repeat the command when they have \
         ended, or cancel them; see `troupe call list --running`",
        member.name,
        counted(calls.len(), "long call"),
        oldest.id
    );
    Err(ApiError::new(Code::NodeRunsLongCalls, detail))
}

/// Completes when this node knows that it has been removed. The replicated log no longer confirms the removal to a removed node.
///
/// It does not wait until the node stops by itself, with an error: Kubernetes stops a pod only after its hook has this answer.
async fn own_removal(state: &ApiState, removed: NodeId) {
    if removed != state.node_id {
        return std::future::pending().await;
    }
    loop {
        tokio::time::sleep(OWN_REMOVAL_INTERVAL).await;
        let is_dismissed = state
            .cluster
            .links()
            .is_some_and(|links| links.dismissed().borrow().is_some());
        // A member that lags behind can report a removal by mistake, so its report counts only in the last steps.
        let is_ending = state.is_closed() || state.leaving.is_cancelled();
        if (is_dismissed && is_ending) || state.cluster.membership().removed.contains_key(&removed) {
            return;
        }
    }
}

fn require_confirmation(given: Option<&str>, member: &Member, what: &str) -> ApiResult<()> {
    if given == Some(member.name.as_str()) {
        return Ok(());
    }
    let detail = format!(
        "the command `{what}` requires a confirmation; set `confirm` to the name of the node, {:?}",
        member.name.as_str()
    );
    Err(ApiError::new(Code::ConfirmationMissing, detail))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use crate::status::cluster::warnings_of;
    use troupe_protocol::cluster::ClusterWarning;
    use troupe_protocol::cluster::Role;
    use troupe_protocol::{
        cluster::{ClusterFormat, Epoch, Generation, LogStatus, MemberStatus},
        time::Timestamp,
    };

    use super::*;

    fn without_quorum(voters: u128) -> ClusterStatus {
        let id = |voter| NodeId::from_ulid(ulid::Ulid(voter));
        let member = |voter| Member {
            id: id(voter),
            name: format!("node-{voter}").parse().unwrap(),
            generation: Generation(1),
            role: Role::Voter,
            state: MemberState::Up,
            cluster_address: String::new(),
            edge_address: String::new(),
            version: "0.2.0".to_owned(),
            joined_at: Timestamp::from_unix_ms(0),
        };
        let known = |voter| MemberStatus {
            member: member(voter),
            is_self: voter == 0,
            is_leader: false,
            placed: None,
            is_drained: false,
            labels: Vec::new(),
            zone: None,
            servers: Vec::new(),
            link: None,
        };
        ClusterStatus {
            node_id: id(0),
            epoch: Epoch(1),
            has_quorum: false,
            log: LogStatus::default(),
            members: (0..voters).map(known).collect(),
            warnings: vec![ClusterWarning::NoQuorum],
            format: ClusterFormat::default(),
            format_newest: ClusterFormat::default(),
            outdated_members: Vec::new(),
        }
    }

    #[test]
    fn a_single_node_is_not_told_to_start_others() {
        let text = |voters| {
            warnings_of(&without_quorum(voters), &Default::default())
                .remove(0)
                .text
        };
        assert!(text(1).contains("more processor time"), "{}", text(1));
        assert!(text(3).contains("start the missing nodes"), "{}", text(3));
    }
}
