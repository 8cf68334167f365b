//! What applying a setup would do: its report and its batch. Blocks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use troupe_assistant::tools::document::ToolDocument;
use troupe_policy::Known;
use troupe_protocol::access::SecretTemplate;
use troupe_protocol::server::names_credential;
use troupe_protocol::setup::{Setup, SetupAction, SetupReport};
use troupe_store::RecordBatch;

use crate::difference::{between, objects_of};
use crate::draft::Draft;
use crate::files::{Fault, Files};
use crate::names::Names;
use crate::tools::Tools;
use crate::{Id, SetupError, Setups, SourceRecord};

/// Failed expectations, and doubtful names.
const FINDINGS_SHOWN_MAX: usize = 20;

/// The source of each object.
type Sources = BTreeMap<Id, SourceRecord>;

/// Who applies which files, and how.
pub(super) struct Order {
    pub files: Files,
    pub source: String,
    pub prune: bool,
    pub by: String,
    /// The tools that servers have listed.
    pub tools: Vec<Arc<ToolDocument>>,
}

/// A change of the setup that is checked, and not made yet.
pub struct Plan {
    pub report: SetupReport,
    /// The setups before and after the change.
    pub before: Setup,
    pub after: Setup,
    pub(super) draft: Draft,
    pub(super) batch: RecordBatch,
}

impl Plan {
    /// The users that the change removes.
    pub fn removed_users(&self) -> &[troupe_protocol::access::User] {
        &self.draft.removed_users
    }
}

impl Setups {
    pub(super) fn plan_in(
        &self,
        mut draft: Draft,
        wanted: &Setup,
        order: &Order,
    ) -> Result<Plan, SetupError> {
        let Order {
            files, source, by, ..
        } = order;
        let before = draft.export();
        let sources = self.stored_sources()?;
        let objects = objects_of(&before);
        let former_policy = draft.directory.policy();
        let is_left_over = |(id, record): &(&Id, &SourceRecord)| {
            record.source == *source && !files.has(id) && objects.contains_key(*id)
        };
        let left_over: BTreeSet<Id> = sources
            .iter()
            .filter(is_left_over)
            .map(|(id, _)| id.clone())
            .collect();
        let mut report = SetupReport::default();
        if !order.prune && !left_over.is_empty() {
            report.notes.push(format!(
                "objects of the source {source} that the files no longer have: {}; --prune removes them",
                left_over.len()
            ));
        }
        let pruned = if order.prune { left_over } else { BTreeSet::new() };

        let ids = objects
            .keys()
            .filter(|id| !pruned.contains(*id))
            .chain(files.ids());
        let mut names = Names::new(ids, draft.directory.key_names());
        names.check(wanted, &before);
        let Names {
            mut faults, notes, ..
        } = names;
        report.notes.extend(notes);
        if faults.is_empty() {
            faults = draft.change(wanted, &pruned, by);
        }
        let after = draft.export();
        let objects_after = objects_of(&after);
        report.changes = between(&objects, &objects_after);
        faults.extend(changes_of_other_sources(order, &sources, &report));
        let tools = Tools::new(&order.tools, &before, &after);
        let mut expectations = Vec::new();
        for (name, expectation) in &wanted.expectations {
            match tools.resolved(name, expectation) {
                Ok(resolved) => expectations.push(resolved),
                Err(fault) => faults.push(fault),
            }
        }
        if !faults.is_empty() {
            return Err(files.error(&faults));
        }
        let doubts = Vec::from_iter(tools.doubts().into_iter().chain(ended_rules(wanted)));
        report.notes.extend(
            doubts
                .iter()
                .take(FINDINGS_SHOWN_MAX)
                .map(|doubt| files.in_words(doubt)),
        );
        report.notes.extend(notes_on_sources(order, &sources, &pruned));

        let policy = draft.directory.policy();
        let mut known = draft.known();
        let contradictions = policy.contradictions(&Vec::from_iter(&expectations), &known);
        for (name, reason) in wanted.expectations.keys().zip(contradictions) {
            if let Some(reason) = reason
                && report.failed_expectations.len() < FINDINGS_SHOWN_MAX
            {
                let fault = Fault::at(&["expectations", name], format!("does not hold: {reason}"));
                report.failed_expectations.push(files.in_words(&fault));
            }
        }
        if !report.changes.is_empty() {
            note_changes(&mut known, &report);
            report.access = policy.impact_since(&former_policy, known);
        }

        let mut batch = draft.take_batch()?;
        let owned = sources_after(order, &draft, &sources, &objects, &objects_after);
        let adopted = owned
            .keys()
            .filter(|id| objects.contains_key(*id) && !sources.contains_key(*id))
            .count();
        if adopted > 0 {
            report.notes.push(format!(
                "existing objects that the source {source} manages from now on: {adopted}"
            ));
        }
        self.store_sources(&mut batch, &sources, &owned)?;
        self.note_secrets(wanted, &draft, &mut report);
        Ok(Plan {
            report,
            before,
            after,
            draft,
            batch,
        })
    }

    /// Adds the differences between the stored sources and the wanted ones to a batch.
    fn store_sources(
        &self,
        batch: &mut RecordBatch,
        sources: &Sources,
        owned: &Sources,
    ) -> Result<(), SetupError> {
        for id in sources.keys().chain(owned.keys()).collect::<BTreeSet<_>>() {
            match (owned.get(id), format!("{}/{}", id.0, id.1)) {
                (record, _) if record == sources.get(id) => {}
                (Some(record), key) => self.sources.put_into(batch, &key, record)?,
                (None, key) => self.sources.remove_into(batch, &key),
            }
        }
        Ok(())
    }

    fn note_secrets(&self, wanted: &Setup, draft: &Draft, report: &mut SetupReport) {
        let of_guards = wanted
            .guards
            .values()
            .filter_map(|guard| guard.webhook.as_ref()?.secret.clone());
        let of_models = wanted
            .language_models
            .values()
            .filter_map(|model| model.api_key_secret.clone());
        let headers = wanted
            .catalogs
            .values()
            .flat_map(|catalog| catalog.headers.values());
        let of_headers = headers
            .chain(
                wanted
                    .language_models
                    .values()
                    .flat_map(|model| model.headers.values()),
            )
            .filter_map(|value| SecretTemplate::new(value.expose()).ok())
            .flat_map(|value| value.secrets());
        let named = of_guards
            .chain(of_models)
            .chain(of_headers)
            .chain(draft.waiting.values().flatten().cloned());
        report.missing_secrets = named
            .filter(|secret| secret.source_reference().is_none() && !self.parts.sealer.contains(secret))
            .collect();
        report.missing_secrets.sort_by(|a, b| a.as_str().cmp(b.as_str()));
        report.missing_secrets.dedup();
        for server in draft.waiting.keys() {
            report.notes.push(format!(
                "the server {server} is disabled until its secrets are set and the setup is applied again"
            ));
        }
        for (name, server) in &wanted.servers {
            let values = server.env.iter().chain(&server.headers);
            for (key, _) in values.filter(|(key, value)| names_credential(key) && !value.is_template()) {
                report.notes.push(format!("servers.{name}: {key} seems to be a credential in clear text; write ${{secret:NAME}} instead"));
            }
        }
    }
}

/// An ended rule is no error, because a file must stay valid as time passes.
fn ended_rules(wanted: &Setup) -> impl Iterator<Item = Fault> {
    wanted.rules.iter().filter_map(|(name, rule)| {
        let end = rule
            .expires_at
            .filter(|end| end.as_jiff() <= jiff::Timestamp::now())?;
        let text = format!("the rule ended at {}, and applies to no caller", end.as_jiff());
        Some(Fault::at(&["rules", name, "expires_at"], text))
    })
}

/// Says what a default name of a source may hide: two files with one name, or one file with two names.
fn notes_on_sources(
    order: &Order,
    sources: &BTreeMap<Id, SourceRecord>,
    pruned: &BTreeSet<Id>,
) -> Vec<String> {
    let (source, mut notes) = (&order.source, Vec::new());
    if !pruned.is_empty() {
        let has_users = pruned.iter().any(|(table, _)| table == "users");
        let keys = if has_users {
            "; removed users lose their keys and accounts"
        } else {
            ""
        };
        notes.push(format!(
            "objects that are pruned from the source {source}: {}{keys}",
            pruned.len()
        ));
    }
    let others = order.files.ids().filter_map(|id| Some(&sources.get(id)?.source));
    for other in others.filter(|other| *other != source).collect::<BTreeSet<_>>() {
        notes.push(format!(
            "objects in the files belong to the source {other}, not to {source}; to change or prune them, apply with --source {other}"
        ));
    }
    notes
}

/// The changes of objects that another source manages.
fn changes_of_other_sources(order: &Order, sources: &Sources, report: &SetupReport) -> Vec<Fault> {
    let mut faults = Vec::new();
    for change in &report.changes {
        let id = (change.table.clone(), change.name.clone());
        if let Some(other) = sources.get(&id)
            && change.action == SetupAction::Change
            && other.source != order.source
            && order.files.has(&id)
        {
            let text = format!(
                "belongs to the source {0}; change it there, or apply with --source {0}",
                other.source
            );
            faults.push(Fault::at(&[&id.0, &id.1], text));
        }
    }
    faults
}

/// Notes the changes that matter for the impact on access.
fn note_changes(known: &mut Known, report: &SetupReport) {
    for change in &report.changes {
        match (change.table.as_str(), change.action) {
            ("servers", SetupAction::Add) => known.new_servers.extend([change.name.clone()]),
            ("virtual_servers", SetupAction::Add) => {
                known.new_servers.extend([format!("virtual/{}", change.name)])
            }
            ("users" | "groups", _) => known.has_changed_callers = true,
            _ => {}
        }
    }
}

/// The source of each object after the change.
fn sources_after<T>(
    order: &Order,
    draft: &Draft,
    sources: &Sources,
    objects: &BTreeMap<Id, T>,
    objects_after: &BTreeMap<Id, T>,
) -> Sources {
    let Order { files, source, .. } = order;
    let mut owned = sources.clone();
    owned.retain(|id, _| objects_after.contains_key(id));
    for id in files
        .ids()
        .filter(|id| !id.1.is_empty() && objects_after.contains_key(*id))
    {
        let other = sources.get(id).filter(|_| objects.contains_key(id));
        let record = SourceRecord {
            source: other.map_or(source, |other| &other.source).clone(),
            waits_for_secrets: id.0 == "servers" && draft.waiting.contains_key(&id.1),
        };
        owned.insert(id.clone(), record);
    }
    owned
}
