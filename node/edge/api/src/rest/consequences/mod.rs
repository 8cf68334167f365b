//! What a change would do beyond what it states. Commands, the web UI and the plans of setup files get it from here.
//!
//! It reads only views, and waits for no node that is slow, so that nothing delays a withdrawal.
//!
//! # Layout
//! - here: from the effects of a change to its consequences; `requests`: the effects of a planned request; `calls`: running calls;
//!   `homes`: the files of a server's processes; `rights`: roles, and what groups delegate

mod calls;
mod homes;
mod requests;
mod rights;

use std::sync::Arc;

use troupe_policy::{Policy, is_active};
use troupe_protocol::access::{AccessImpact, NewAccessRule, Principal, Role, RuleEffect, RuleId, listed};
use troupe_protocol::consequence::{Consequence, ConsequenceKind};
use troupe_protocol::id::NodeId;
use troupe_protocol::setup::Setup;
use troupe_protocol::text::escaped;
use troupe_setup::{ApplyPlan, Referrer, SetupError, WithdrawnObject};

use crate::state::ApiState;
pub(crate) use requests::routes;

const DEPENDENTS_LISTED_MAX: usize = 20;

/// What a change does, as far as consequences follow from it.
#[derive(Default)]
struct ChangeEffects {
    withdrawn: Vec<WithdrawnObject>,
    /// Whether they leave the allow rules that name them, as a removed server does.
    leave_allow_rules: bool,
    /// The setup after the change, if other objects change too.
    remaining: Option<Setup>,
    /// The users, groups, keys and rules after the change, if they differ.
    policy: Option<Arc<Policy>>,
    access: AccessImpact,
    /// The node that stops serving.
    node: Option<NodeId>,
    /// What only this kind of change can tell.
    others: Vec<Consequence>,
}

/// The consequences of a plan that its report does not have already.
pub(crate) async fn of_plan(
    state: &ApiState,
    principal: &Principal,
    plan: &ApplyPlan,
) -> Result<Vec<Consequence>, SetupError> {
    if plan.report.changes.is_empty() {
        return Ok(Vec::new());
    }
    let effects = ChangeEffects {
        withdrawn: plan.withdrawn(),
        remaining: Some(plan.after.clone()),
        policy: Some(Arc::clone(&plan.policy)),
        others: rights::changed(&state.access.policy().load(), &plan.policy),
        ..ChangeEffects::default()
    };
    effects.consequences(state, principal).await
}

impl ChangeEffects {
    async fn consequences(
        self,
        state: &ApiState,
        principal: &Principal,
    ) -> Result<Vec<Consequence>, SetupError> {
        let before = state.access.policy().load_full();
        let mut all = self.others;
        all.extend(self.policy.and_then(|after| lockout(&before, &after, principal)));
        all.extend(self.access.consequences());
        all.extend(
            self.access
                .warnings
                .iter()
                .map(|warning| ConsequenceKind::Warning.of(warning)),
        );
        all.extend(self.node.and_then(|node| last_models(state, node)));
        // A planner neither reads nor owns the calls.
        if principal.may(Role::Operator) || self.remaining.is_none() {
            all.extend(calls::running(state, &self.withdrawn, self.node).await);
        }
        if !self.withdrawn.is_empty() {
            let mut referrers = state.setups.referrers(self.withdrawn, self.remaining).await?;
            if let Some(own) = state.readable_servers(principal) {
                let is_own = |rule: &NewAccessRule| own.covers(&rule.servers);
                referrers.retain(|referrer| referrer.rule.as_ref().is_some_and(is_own));
            }
            all.extend(dependents(&referrers, self.leave_allow_rules));
        }
        Ok(all)
    }
}

fn last_models(state: &ApiState, node: NodeId) -> Option<Consequence> {
    let jobs = state
        .model_pool
        .jobs_only_of((node != state.node_id).then_some(node));
    let name = state.cluster.name_of(node);
    let text = format!(
        "only {name} has the models for {}; `troupe model install --on NODE` gives them to another node",
        jobs.join(", ")
    );
    (!jobs.is_empty()).then(|| ConsequenceKind::Dependent.of(text))
}

fn lockout(before: &Policy, after: &Policy, principal: &Principal) -> Option<Consequence> {
    const LOCKED_OUT: &str = "you lock yourself out, and only another administrator can let you in again";
    let caller = before.caller(principal);
    if caller.key().is_some_and(|key| after.key(key.id).is_none()) {
        return Some(ConsequenceKind::Lockout.of("you lose the key with which you are signed in"));
    }
    let own = caller.user()?;
    let text = match after.user(own.id) {
        Some(user) if !is_active(user) => LOCKED_OUT.to_owned(),
        Some(user) if user.role < own.role => {
            format!(
                "you lose the role {}, and only another administrator can give it back",
                own.role
            )
        }
        Some(user) => {
            let end = user
                .expires_at
                .filter(|end| own.expires_at.is_none_or(|former| *end < former))?;
            format!("your own access expires at {end}")
        }
        None => LOCKED_OUT.to_owned(),
    };
    Some(ConsequenceKind::Lockout.of(text))
}

fn dependents(referrers: &[Referrer], leave_allow_rules: bool) -> Vec<Consequence> {
    let (shown, others) = referrers.split_at(referrers.len().min(DEPENDENTS_LISTED_MAX));
    let mut texts = Vec::from_iter(shown.iter().map(|referrer| describe(referrer, leave_allow_rules)));
    if !others.is_empty() {
        let names = Vec::from_iter(others.iter().map(|referrer| &referrer.object));
        texts.push(format!("further objects name it: {}", listed(&names)));
    }
    texts
        .iter()
        .map(|text| ConsequenceKind::Dependent.of(escaped(text)))
        .collect()
}

fn describe(referrer: &Referrer, leaves_allow_rules: bool) -> String {
    let Referrer { object, named, .. } = referrer;
    match (referrer.table, &referrer.rule) {
        (_, Some(rule)) => {
            let text = NewAccessRule {
                name: None,
                ..rule.clone()
            }
            .describe();
            let title = match object.parse::<RuleId>() {
                Ok(_) => format!("the rule \"{text}\""),
                Err(_) => format!("the rule {object} ({text})"),
            };
            let is_taken_out =
                leaves_allow_rules && rule.effect == RuleEffect::Allow && rule.servers.contains(named);
            if !is_taken_out {
                format!("{title} names {named}")
            } else if rule.servers.len() == 1 {
                format!("{title} is removed with {named}")
            } else {
                format!("{named} is taken out of {title}")
            }
        }
        ("keys", _) => format!("the key {object} is restricted to {named}"),
        ("virtual_servers", _) if leaves_allow_rules => {
            format!(
                "the virtual server {object} offers parts of {named}, also of a later server of that name"
            )
        }
        ("virtual_servers", _) => format!("the virtual server {object} offers parts of {named}"),
        ("groups", _) => format!("the group {object} owns {named}"),
        ("assistant", _) => format!("{named} is the {}", referrer.field.replace('_', " ")),
        (table, _) => format!("the {} {object} names {named}", table.trim_end_matches('s')),
    }
}
