//! The steps of `docs/upgrade.md` and `docs/reference/earlier-upgrades.md` that concern a setup's objects.

use std::collections::BTreeMap;

use troupe_protocol::access::NewAccessRule;
use troupe_protocol::access::RuleCaller;
use troupe_protocol::access::RuleEffect;
use troupe_protocol::api::UpgradeStep;
use troupe_protocol::setup::Setup;

fn names<T>(objects: &BTreeMap<String, T>, is_concerned: impl Fn(&T) -> bool) -> Vec<String> {
    objects
        .iter()
        .filter(|(_, object)| is_concerned(object))
        .map(|(name, _)| name.clone())
        .collect()
}

pub fn steps_for(setup: &Setup, files: Vec<String>) -> Vec<UpgradeStep> {
    let mut steps = Vec::new();
    let mut add = |from: &str, text: &str, objects: Vec<String>| {
        if !objects.is_empty() {
            steps.push(UpgradeStep {
                from: from.to_owned(),
                text: text.to_owned(),
                objects,
            });
        }
    };
    let sees_person = |rule: &NewAccessRule| {
        rule.effect != RuleEffect::Allow
            && (rule.condition.is_some()
                || rule
                    .callers
                    .iter()
                    .any(|caller| matches!(caller, RuleCaller::Role(_))))
    };
    add(
        "0.4",
        "these rules now see the role and claims of a key's user; check `troupe access explain USER`",
        names(&setup.rules, sees_person),
    );
    add(
        "0.4",
        "at these servers, a repeated long call no longer gets an old result as a success",
        names(&setup.servers, |server| {
            server.answer_within_ms.is_some() || !server.tool_answer_within_ms.is_empty()
        }),
    );
    add(
        "0.4",
        "where these virtual servers offer chosen tools, read resources by the links in their results",
        names(&setup.virtual_servers, |_| true),
    );
    add(
        "0.4",
        "`apply --strict` refuses further risks; make pending plans of these setup files again",
        files.clone(),
    );
    add(
        "0.3",
        "apply each of these setup files once, which stores its expectations",
        files,
    );
    add(
        "0.3",
        "TMPDIR of these servers is emptied; they must keep lasting files in HOME",
        names(&setup.servers, |server| server.sandbox.is_some()),
    );
    add(
        "0.3",
        "these guards also shorten structuredContent; exempt tools whose structure a program needs",
        names(&setup.guards, |guard| guard.keep_results_over_bytes.is_some()),
    );
    steps
}
