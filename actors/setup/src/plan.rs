//! What applying a setup would do: its report and its batch. Blocks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use troupe_assistant::tools::document::ToolDocument;
use troupe_policy::Policy;
use troupe_protocol::access::SecretTemplate;
use troupe_protocol::server::names_credential;
use troupe_protocol::server::recipe::BUILTIN_CATALOG;
use troupe_protocol::setup::{Setup, SetupAction, SetupReport};
use troupe_store::RecordBatch;

use crate::difference::{Objects, between, objects_of};
use crate::draft::Draft;
use crate::files::{Fault, Files, printable};
use crate::names::Names;
use crate::rights;
use crate::risks::{openness, risks_of};
use crate::tools::Tools;
use crate::{Id, SINGLE_TABLES, SetupError, Setups, SourceRecord};

/// Failed expectations, doubtful names, and the objects in a note.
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
    /// Whether the change has OpenAPI documents or gRPC descriptors that are not stored yet.
    pub has_new_descriptions: bool,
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
        before: Setup,
        wanted: &Setup,
        order: &Order,
    ) -> Result<Plan, SetupError> {
        let Order {
            files, source, by, ..
        } = order;
        let sources = self.stored_sources()?;
        draft.registry.enabled_in_files = crate::progress::enabled_in_files(&sources);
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
            report.has_extra_objects = true;
            report.notes.push(format!(
                "objects of the source {source} that the files no longer have: {}; --prune removes them",
                listed(&Vec::from_iter(&left_over))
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
        report.notes.append(&mut draft.registry.notes);
        report.notes.append(&mut draft.directory.notes);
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
        let known = draft.known();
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
            report.access = rights::impact_of(&former_policy, &policy, known, &report.changes);
            report.access_by_group = rights::by_group(&report.access, &policy);
            report.rights =
                Vec::from_iter(rights::gained(&before, &after).iter().map(|line| printable(line)));
            let lost = belongings_lost(&former_policy, &pruned);
            report.risks = risks_of(&before, &after, &report.access, &doubts, &lost);
        }

        let mut batch = draft.take_batch()?;
        let owned = sources_after(order, &draft, &sources, &objects, &objects_after);
        note_adopted(source, &sources, &owned, &objects, &mut report);
        note_unmanaged(&after, &owned, &objects_after, &mut report);
        self.store_sources(&mut batch, &sources, &owned)?;
        self.note_secrets(wanted, &draft, &mut report);
        Ok(Plan {
            report,
            before,
            after,
            has_new_descriptions: false,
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

/// What removed users and servers lose, in words.
fn belongings_lost(policy: &Policy, removed: &BTreeSet<Id>) -> BTreeMap<Id, Vec<String>> {
    let mut keys: BTreeMap<Id, usize> = BTreeMap::new();
    for principal in policy.principals() {
        let caller = policy.caller(&principal);
        if let (Some(_), Some(user)) = (caller.key(), caller.user()) {
            *keys.entry(("users".to_owned(), user.name.clone())).or_default() += 1;
        }
    }
    keys.retain(|id, _| removed.contains(id));
    let in_words = |count: usize| format!("{count} {}", if count == 1 { "key" } else { "keys" });
    keys.into_iter()
        .map(|(id, count)| (id, vec![in_words(count)]))
        .collect()
}

fn note_adopted(
    source: &str,
    sources: &Sources,
    owned: &Sources,
    objects: &Objects,
    report: &mut SetupReport,
) {
    let adopted = owned
        .keys()
        .filter(|id| objects.contains_key(*id) && !sources.contains_key(*id))
        .count();
    if adopted > 0 {
        report.notes.push(format!(
            "existing objects that the source {source} manages from now on: {adopted}"
        ));
    }
}

/// Names the objects that belong to no source.
fn note_unmanaged(after: &Setup, owned: &Sources, objects: &Objects, report: &mut SetupReport) {
    let is_built_in = |(table, name): &Id| {
        SINGLE_TABLES.contains(&table.as_str()) || (table == "catalogs" && name == BUILTIN_CATALOG)
    };
    let is_open = openness(after);
    let (giving, others): (Vec<&Id>, Vec<&Id>) = objects
        .keys()
        .filter(|id| !owned.contains_key(*id) && !is_built_in(id))
        .partition(|id| rights::gives_rights(after, id, &is_open));
    if !giving.is_empty() {
        report.has_extra_objects = true;
        report.notes.push(format!(
            "objects that no source manages, and that give rights: {}",
            listed(&giving)
        ));
    }
    if !others.is_empty() {
        report
            .notes
            .push(format!("objects that no source manages: {}", listed(&others)));
    }
}

fn listed(ids: &[&Id]) -> String {
    let shown = ids.iter().take(FINDINGS_SHOWN_MAX);
    let shown = Vec::from_iter(shown.map(|(table, name)| format!("{table} {name}"))).join(", ");
    match ids.len().saturating_sub(FINDINGS_SHOWN_MAX) {
        0 => shown,
        more => format!("{shown} and {more} more"),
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
            enabled: draft
                .registry
                .enabled_in_files
                .get(&id.1)
                .copied()
                .filter(|_| id.0 == "servers"),
        };
        owned.insert(id.clone(), record);
    }
    owned
}
