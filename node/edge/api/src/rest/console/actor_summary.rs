//! Totals of the actors of all nodes, and the few that matter.

use std::{cmp::Reverse, collections::BTreeMap};

use axum::{Json, extract::State};
use serde::Deserialize;
use troupe_edge::{ApiQuery, Caller};
use troupe_protocol::{
    console::{ActorKindTotals, ActorSummary},
    observe::ActorStatus,
};
use utoipa::IntoParams;

use super::actor_work::{describe, sort, work_of};
use crate::everywhere::{RequestScope, as_it_is, located};
use crate::state::ApiState;

const ACTORS_MAX: usize = 50;

/// The conditions that an actor must meet.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct ActorQuery {
    /// Type of the actor, such as `conversation`.
    kind: Option<String>,
    /// Path of the actor's supervisor.
    parent: Option<String>,
    /// Words of the actor's path, node, type or status.
    search: Option<String>,
}

/// Returns the totals of all actors by node and type, and at most 50 actors.
#[utoipa::path(
    get, path = "/api/v1/actors/summary", tag = "observation",
    params(ActorQuery, ("node" = Option<String>, Query, description = "name or ID of a member, or all (default)")),
    responses((status = 200, body = ActorSummary))
)]
pub(super) async fn summarise_actors(
    State(state): State<ApiState>,
    caller: Caller,
    scope: RequestScope,
    ApiQuery(query): ApiQuery<ActorQuery>,
) -> Json<ActorSummary> {
    let others = scope.ask_others::<ActorSummary>(&state, &caller, as_it_is).await;
    let mut actors = located(state.system.directory().reports(), state.node_id);
    describe(&state, &mut actors).await;
    let search = query.search.map(|search| search.to_lowercase());
    actors.retain(|actor| {
        let has_words = |search: &String| {
            let text = format!(
                "{} {} {} {}",
                state.node_name,
                actor.path,
                actor.kind,
                actor.shown_status()
            )
            .to_lowercase();
            search.split_whitespace().all(|word| text.contains(word))
        };
        let is_below = |parent: &String| actor.path.parent().is_some_and(|path| path.as_str() == parent);
        query.kind.as_ref().is_none_or(|kind| actor.kind == *kind)
            && query.parent.as_ref().is_none_or(is_below)
            && search.as_ref().is_none_or(has_words)
    });
    let mut kinds = BTreeMap::new();
    for actor in actors.iter().filter(|actor| actor.status != ActorStatus::Stopped) {
        let totals = kinds.entry(&actor.kind).or_insert_with(|| ActorKindTotals {
            node: state.node_id,
            kind: actor.kind.clone(),
            actors: 0,
            per_second: 0.0,
            waiting: 0,
            restarts: 0,
        });
        totals.actors += 1;
        totals.per_second += actor.per_second;
        totals.waiting += actor.mailbox_depth;
        totals.restarts += actor.restarts;
    }
    let mut summary = ActorSummary {
        kinds: kinds.into_values().collect(),
        matching: actors.len() as u32,
        actors,
        unanswered: others.unanswered,
    };
    for (_, mut other) in others.answers {
        describe(&state, &mut other.actors).await;
        summary.kinds.extend(other.kinds);
        summary.actors.extend(other.actors);
        summary.matching += other.matching;
    }
    summary
        .kinds
        .sort_by_key(|totals| Reverse((work_of(&totals.kind), totals.actors)));
    sort(&mut summary.actors);
    summary.actors.truncate(ACTORS_MAX);
    if query.parent.is_some() {
        let actors = &mut summary.actors;
        actors.sort_by(|a, b| a.place_in_tree().cmp(&b.place_in_tree()));
        actors.sort_by_key(|actor| actor.status == ActorStatus::Stopped);
    }
    Json(summary)
}
