//! Whether expectations hold in a state, and what a change does to them. Pure.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashSet};

use troupe_policy::{ImpactScope, Policy};
use troupe_protocol::access::{AccessImpact, SecretName};
use troupe_protocol::setup::{Expectation, RiskKind, Setup, SetupAction, SetupReport, SetupRisk};

use crate::files::{FileFault, ParsedFiles};
use crate::kinds::{ExpectationKind, ObjectKind};
use crate::names::KnownNames;
use crate::tools::KnownTools;
use crate::{ObjectId, SourceRecord};

const TABLE: &str = ExpectationKind::TABLE;
/// Of failed expectations, and of notes about expectations.
const LINES_MAX: usize = 20;

/// A setup with all that decides its expectations.
pub(super) struct SetupState<'a> {
    pub setup: &'a Setup,
    pub policy: &'a Policy,
    pub known: &'a ImpactScope,
    tools: KnownTools<'a>,
}

pub(super) enum ExpectationVerdict {
    /// With the name that the tool has at its server.
    Holds(Expectation),
    Broken(String),
    /// The server lacks the tool.
    NoTool(FileFault),
    /// The caller or the server does not exist; `names` reports that.
    Dangles,
}

impl<'a> SetupState<'a> {
    pub fn new(setup: &'a Setup, policy: &'a Policy, known: &'a ImpactScope, tools: KnownTools<'a>) -> Self {
        Self {
            setup,
            policy,
            known,
            tools,
        }
    }

    pub fn verdicts(
        &self,
        expectations: &BTreeMap<String, Expectation>,
    ) -> BTreeMap<String, ExpectationVerdict> {
        let mut verdicts = BTreeMap::new();
        // Deciding costs a copy of the policy.
        if expectations.is_empty() {
            return verdicts;
        }
        let alone = Setup {
            expectations: expectations.clone(),
            ..Setup::default()
        };
        for found in KnownNames::of(self.setup, self.policy.analysis().key_names().collect()).dangling(&alone)
        {
            if found.reference.is_required() {
                verdicts.insert(found.object, ExpectationVerdict::Dangles);
            }
        }
        let mut resolved = BTreeMap::new();
        for (name, expectation) in expectations {
            match self.tools.resolved(name, expectation) {
                _ if verdicts.contains_key(name) => {}
                Ok(expectation) => drop(resolved.insert(name.clone(), expectation)),
                Err(fault) => drop(verdicts.insert(name.clone(), ExpectationVerdict::NoTool(fault))),
            }
        }
        let reasons = self
            .policy
            .analysis()
            .contradictions(&Vec::from_iter(resolved.values()), self.known);
        for ((name, expectation), reason) in resolved.into_iter().zip(reasons) {
            verdicts.insert(
                name,
                reason.map_or(ExpectationVerdict::Holds(expectation), ExpectationVerdict::Broken),
            );
        }
        verdicts
    }
}

/// The wanted setup without the expectations that would replace one of another source.
pub(super) fn storable<'a>(
    wanted: &'a Setup,
    sources: &BTreeMap<ObjectId, SourceRecord>,
    source: &str,
) -> Cow<'a, Setup> {
    let mut storable = Cow::Borrowed(wanted);
    for name in wanted.expectations.keys() {
        if source_of(sources, name).is_some_and(|other| other != source) {
            storable.to_mut().expectations.remove(name);
        }
    }
    storable
}

fn source_of<'a>(sources: &'a BTreeMap<ObjectId, SourceRecord>, name: &str) -> Option<&'a str> {
    Some(&sources.get(&(TABLE.to_owned(), name.to_owned()))?.source)
}

/// The states before and after an apply.
pub(super) struct SetupTransition<'a> {
    pub before: SetupState<'a>,
    pub after: SetupState<'a>,
    /// The servers that are disabled afterwards, because they lack secrets.
    pub waiting: &'a BTreeMap<String, Vec<SecretName>>,
}

impl SetupTransition<'_> {
    /// Holds the change against the expectations of the files, and against the stored ones. Returns those of the files that
    /// were broken already, in words.
    pub fn check(
        self,
        wanted: &Setup,
        files: &ParsedFiles,
        sources: &BTreeMap<ObjectId, SourceRecord>,
        report: &mut SetupReport,
    ) -> Vec<String> {
        let mut already_broken = Vec::new();
        let mut failed = Vec::new();
        let mut notes = Vec::from_iter(take_changes(report));
        for (name, verdict) in self.verdicts_after(&wanted.expectations) {
            if let ExpectationVerdict::Broken(reason) = verdict {
                let line = |text| files.describe(&FileFault::at(&[TABLE, &name], text));
                match self.broken_by_change(&name, &wanted.expectations[&name], &reason, &report.access) {
                    Some(reason) => failed.push(line(format!("does not hold: {reason}"))),
                    None => already_broken.push(line(format!(
                        "did not hold before this change, and still does not: {reason}"
                    ))),
                }
            }
            if self.after.setup.expectations.get(&name) != wanted.expectations.get(&name)
                && let Some(other) = source_of(sources, &name)
            {
                notes.push(format!(
                    "{TABLE}.{name}: is checked, but not stored, because the source {other} has another of this name; \
                     rename one of them"
                ));
            }
        }
        let mut stored = self.after.setup.expectations.clone();
        stored.retain(|name, expectation| wanted.expectations.get(name) != Some(expectation));
        let mut verdicts = self.verdicts_after(&stored);
        verdicts.retain(|_, verdict| {
            matches!(
                verdict,
                ExpectationVerdict::Broken(_) | ExpectationVerdict::NoTool(_)
            )
        });
        let mut former = self.before.setup.expectations.clone();
        former.retain(|name, _| verdicts.contains_key(name));
        let former = self.before.verdicts(&former);
        for (name, verdict) in verdicts {
            let source = source_of(sources, &name).unwrap_or_default();
            let place = format!("{TABLE}.{name} of the source {source}");
            let verdict = match verdict {
                ExpectationVerdict::Broken(reason) => {
                    match self.broken_by_change(&name, &stored[&name], &reason, &report.access) {
                        Some(reason) => ExpectationVerdict::Broken(reason),
                        None => continue,
                    }
                }
                other => other,
            };
            match (former.get(&name), verdict) {
                (_, ExpectationVerdict::Broken(reason)) if !stored[&name].allowed => failed.push(format!(
                    "{place} does not hold after this change: {reason}; if that is intended, first change or prune the \
                     expectation in that source"
                )),
                // A withdrawal is never refused.
                (Some(ExpectationVerdict::Holds(_)), ExpectationVerdict::Broken(reason)) => {
                    notes.push(format!("{place} does not hold after this change: {reason}"));
                    report.risks.push(SetupRisk {
                        kind: RiskKind::Stops,
                        table: TABLE.to_owned(),
                        name,
                        text: format!("no longer holds: {reason}"),
                    });
                }
                (Some(ExpectationVerdict::Holds(_)), ExpectationVerdict::NoTool(fault)) => {
                    notes.push(format!("{place}: {}", fault.text));
                }
                _ => {}
            }
        }
        report.risks.sort();
        report
            .failed_expectations
            .extend(failed.into_iter().take(LINES_MAX));
        report.notes.extend(notes.into_iter().take(LINES_MAX));
        already_broken.truncate(LINES_MAX);
        already_broken
    }

    /// Why this change breaks an expectation that does not hold afterwards; `None` if it was as broken before.
    fn broken_by_change(
        &self,
        name: &str,
        expectation: &Expectation,
        reason: &str,
        impact: &AccessImpact,
    ) -> Option<String> {
        let alone = BTreeMap::from([(name.to_owned(), expectation.clone())]);
        let was_broken = self.before.setup.expectations.get(name) == Some(expectation)
            && matches!(
                self.before.verdicts(&alone).get(name),
                Some(ExpectationVerdict::Broken(_))
            );
        let leads_there = |server: &String| match server.strip_prefix("virtual/") {
            Some(name) => {
                name == expectation.server
                    || self.after.setup.virtual_servers.get(name).is_some_and(|found| {
                        found
                            .items
                            .iter()
                            .any(|item| item.server.as_str() == expectation.server)
                    })
            }
            None => *server == expectation.server,
        };
        let mut gaining = HashSet::new();
        for gain in &impact.gains {
            if !expectation.allowed && gain.servers.iter().any(leads_there) {
                gaining.extend(&gain.callers);
            }
        }
        match self.after.tools.resolved(name, expectation) {
            Ok(resolved) if was_broken => self.after.policy.analysis().new_contradiction(
                &resolved,
                self.after.known,
                self.before.policy,
                self.before.known,
                &gaining,
            ),
            _ => Some(reason.to_owned()),
        }
    }

    fn verdicts_after(
        &self,
        expectations: &BTreeMap<String, Expectation>,
    ) -> BTreeMap<String, ExpectationVerdict> {
        let mut verdicts = self.after.verdicts(expectations);
        for verdict in verdicts.values_mut() {
            if let ExpectationVerdict::Holds(expectation) = verdict
                && expectation.allowed
                && let Some(server) = self.stopped_server(expectation)
            {
                *verdict = ExpectationVerdict::Broken(format!(
                    "the server {server} stops, because a secret is missing"
                ));
            }
        }
        verdicts
    }

    /// A server of the expectation, if all of them ran before and now wait for secrets.
    fn stopped_server(&self, expectation: &Expectation) -> Option<String> {
        let setup = self.after.setup;
        let name = expectation.server.as_str();
        let mut servers = vec![name];
        if let Some(definition) = setup.virtual_servers.get(name)
            && !setup.servers.contains_key(name)
        {
            let tool = expectation.tool.as_deref();
            let items = definition.items.iter();
            let items =
                items.filter(|item| item.is_whole() || tool.is_none_or(|tool| item.exposed_name() == tool));
            servers = items.map(|item| item.server.as_str()).collect();
        }
        let is_stopped = |server: &&str| {
            let former = self.before.setup.servers.get(*server);
            self.waiting.contains_key(*server) && former.is_some_and(|former| former.enabled != Some(false))
        };
        let first = servers.first()?;
        servers.iter().all(is_stopped).then(|| (*first).to_owned())
    }
}

/// Replaces the changes of expectations by a note: programs read `changes` as changes of the cluster's behaviour.
fn take_changes(report: &mut SetupReport) -> Option<String> {
    let own = Vec::from_iter(report.changes.extract_if(.., |change| change.table == TABLE));
    let removed = own
        .iter()
        .filter(|change| change.action == SetupAction::Remove)
        .count();
    let stored = own.len() - removed;
    (!own.is_empty()).then(|| format!("expectations: {stored} newly stored, {removed} removed"))
}
