//! What applying a setup would do: its report and its batch. Blocks.

use std::collections::{BTreeMap, BTreeSet};

use troupe_protocol::access::{SecretName, SecretTemplate};
use troupe_protocol::server::names_credential;
use troupe_protocol::server::recipe::BUILTIN_CATALOG;
use troupe_protocol::setup::{GroupSetup, Setup, SetupAction, SetupReport};
use troupe_runtime::clock;
use troupe_store::RecordBatch;

use crate::difference::{FINDINGS_SHOWN_MAX, SetupObjects, between, listed, objects_of};
use crate::draft::SetupDraft;
use crate::expectations::{SetupState, SetupTransition, storable};
use crate::files::{FileFault, printable};
use crate::former::{AppliedRenames, of_other_source, suspected_renames};
use crate::lineage::ContinuedLineages;
use crate::names::KnownNames;
use crate::rights::{self, openness};
use crate::risks::notes_on_settings;
use crate::risks::risks_of;
use crate::tools::KnownTools;
use crate::{ApplyOptions, ObjectId, ObjectSources, SINGLE_TABLES, SetupError, Setups, SourceRecord};

/// A change of the setup that is checked, and not made yet.
pub struct ApplyPlan {
    pub report: SetupReport,
    /// The setups before and after the change. Renamed objects have their new names in both.
    pub before: Setup,
    pub after: Setup,
    /// The users, groups, keys and rules after the change.
    pub policy: std::sync::Arc<troupe_policy::Policy>,
    /// Whether the change has OpenAPI documents or gRPC descriptors that are not stored yet.
    pub has_new_descriptions: bool,
    /// The expectations of the files that were broken already, in words.
    pub(super) broken_expectations: Vec<String>,
    pub(super) draft: SetupDraft,
    pub(super) batch: RecordBatch,
}

/// Computes the changes that setup files ask for.
#[derive(Clone, Copy)]
pub(crate) struct SetupPlanner<'a> {
    pub(crate) setups: &'a Setups,
}

impl SetupPlanner<'_> {
    pub(super) fn plan_in(
        self,
        mut draft: SetupDraft,
        mut renamed: AppliedRenames,
        before: Setup,
        wanted: &Setup,
        order: &ApplyOptions,
    ) -> Result<ApplyPlan, SetupError> {
        let files = &order.files;
        let source = &order.source;
        let by = &order.by;
        let mut sources = std::mem::take(&mut renamed.sources);
        draft.directory.rights_in_files =
            crate::progress::rights_in_files(&mut sources, &draft.renames, &before);
        draft.registry.enabled_in_files = crate::progress::enabled_in_files(&sources);
        let objects = objects_of(&before);
        let former_policy = draft.directory.policy();
        let former_known = draft.known();
        let mut report = SetupReport::default();
        let provisioned = draft.directory.provisioned()?;
        let left_over = left_over(order, &sources, &objects, &provisioned, &mut report);
        let pruned = if order.prune {
            left_over.clone()
        } else {
            BTreeSet::new()
        };
        let lineages = ContinuedLineages::continued_by(order, wanted, &sources);
        lineages.check_pruned(source, &sources, &pruned)?;
        draft.restores = self
            .setups
            .choose_restores(&draft, order, &objects, &mut report)?;

        let ids = objects
            .keys()
            .filter(|id| !pruned.contains(*id))
            .chain(files.ids());
        let mut names = KnownNames::new(ids, draft.directory.key_names());
        names.check(wanted, &before);
        let mut faults = names.faults;
        report.notes.extend(names.notes);
        if faults.is_empty() {
            faults = draft.change(&storable(wanted, &sources, source), &pruned, by);
        }
        report.notes.append(&mut draft.registry.notes);
        report.notes.append(&mut draft.directory.notes);
        let after = draft.export();
        let objects_after = objects_of(&after);
        report.changes = between(&objects, &objects_after);
        faults.extend(changes_of_other_sources(order, &sources, &report));
        self.setups.report_restores(&draft, &mut report);
        renamed.report(&draft.renames, &mut report);
        report
            .notes
            .extend(suspected_renames(&left_over, &objects, &objects_after));
        let tools = KnownTools::new(&order.tools, &before, &after);
        for (name, expectation) in &wanted.expectations {
            faults.extend(tools.resolved(name, expectation).err());
        }
        if !faults.is_empty() {
            return Err(files.error(&faults));
        }
        let mut doubts = renamed.doubts;
        // The end of an unchanged rule is no risk of this change.
        let (unchanged, ended): (Vec<_>, Vec<_>) = ended_rules(wanted)
            .partition(|fault| before.rules.get(&fault.path[1]) == after.rules.get(&fault.path[1]));
        doubts.extend(tools.doubts().into_iter().chain(ended));
        let shown = doubts.iter().chain(&unchanged).take(FINDINGS_SHOWN_MAX);
        report.notes.extend(shown.map(|doubt| files.describe(doubt)));
        report.notes.extend(notes_on_sources(order, &sources, &pruned));

        let policy = draft.directory.policy();
        let known = draft.known();
        let former_tools = KnownTools::new(&order.tools, &before, &before);
        let transition = SetupTransition {
            before: SetupState::new(&before, &former_policy, &former_known, former_tools),
            after: SetupState::new(&after, &policy, &known, tools),
            waiting: &draft.waiting,
        };
        if !report.changes.is_empty() {
            report.access = rights::impact_of(&former_policy, &policy, draft.known(), &report.changes);
            report.access_by_group = rights::by_group(&report.access, &policy);
            report.rights = Vec::from_iter(
                rights::gained(&before, &after)
                    .iter()
                    .map(|gain| printable(&gain.text)),
            );
            let lost = self.setups.dependents_lost(&draft, &former_policy);
            let is_missing = |secret: &SecretName| self.is_missing(secret);
            report.risks = risks_of(&transition, &report.access, &doubts, &lost, is_missing);
            report.notes.extend(notes_on_settings(&before, &after));
        }
        let broken_expectations = transition.check(wanted, files, &sources, &mut report);

        let mut batch = draft.take_batch()?;
        let mut owned = sources_after(order, &draft, &sources, &objects, &objects_after);
        lineages.join(order, &sources, &mut owned);
        note_adopted(source, &sources, &owned, &objects, &mut report);
        if !order.is_command {
            note_unmanaged(&after, &owned, &objects_after, &provisioned, &mut report);
        }
        self.store_sources(&mut batch, &renamed.stored_sources, &owned)?;
        self.note_secrets(wanted, &draft, &mut report);
        Ok(ApplyPlan {
            report,
            before,
            after,
            policy: policy.into(),
            has_new_descriptions: false,
            broken_expectations,
            draft,
            batch,
        })
    }

    /// Adds the differences between the stored sources and the wanted ones to a batch.
    fn store_sources(
        self,
        batch: &mut RecordBatch,
        sources: &ObjectSources,
        owned: &ObjectSources,
    ) -> Result<(), SetupError> {
        for id in sources.keys().chain(owned.keys()).collect::<BTreeSet<_>>() {
            match (owned.get(id), format!("{}/{}", id.0, id.1)) {
                (record, _) if record == sources.get(id) => {}
                (Some(record), key) => self.setups.sources.put_into(batch, &key, record)?,
                (None, key) => self.setups.sources.remove_into(batch, &key),
            }
        }
        Ok(())
    }

    fn is_missing(self, secret: &SecretName) -> bool {
        secret.source_reference().is_none() && !self.setups.parts.sealer.contains(secret)
    }

    fn note_secrets(self, wanted: &Setup, draft: &SetupDraft, report: &mut SetupReport) {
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
        report.missing_secrets = named.filter(|secret| self.is_missing(secret)).collect();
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
                report.notes.push(format!(
                    "servers.{name}: {key} seems to be a credential in clear text; write ${{secret:NAME}} instead"
                ));
            }
        }
    }
}

/// The objects of this source that the files no longer have, except those of an identity provider.
fn left_over(
    order: &ApplyOptions,
    sources: &ObjectSources,
    objects: &SetupObjects,
    provisioned: &BTreeSet<ObjectId>,
    report: &mut SetupReport,
) -> BTreeSet<ObjectId> {
    let source = &order.source;
    let is_left_over = |(id, record): &(&ObjectId, &SourceRecord)| {
        record.source == *source && !order.files.has(id) && objects.contains_key(*id)
    };
    let (kept, left_over): (BTreeSet<ObjectId>, BTreeSet<ObjectId>) = sources
        .iter()
        .filter(is_left_over)
        .map(|(id, _)| id.clone())
        .partition(|id| provisioned.contains(id));
    if order.prune && !kept.is_empty() {
        report.notes.push(format!(
            "objects that are not pruned, because the identity provider manages them: {}",
            listed(&Vec::from_iter(&kept))
        ));
    }
    if !order.prune && !left_over.is_empty() {
        report.has_extra_objects = true;
        report.notes.push(format!(
            "objects of the source {source} that the files no longer have: {}; --prune removes them",
            listed(&Vec::from_iter(&left_over))
        ));
    }
    left_over
}

/// An ended rule is no error, because a file must stay valid as time passes.
fn ended_rules(wanted: &Setup) -> impl Iterator<Item = FileFault> {
    wanted.rules.iter().filter_map(|(name, rule)| {
        let end = rule.expires_at.filter(|end| end.as_jiff() <= clock::precise())?;
        let text = format!("the rule ended at {}, and applies to no caller", end.as_jiff());
        Some(FileFault::at(&["rules", name, "expires_at"], text))
    })
}

/// Says what a default name of a source may hide: two files with one name, or one file with two names.
fn notes_on_sources(
    order: &ApplyOptions,
    sources: &BTreeMap<ObjectId, SourceRecord>,
    pruned: &BTreeSet<ObjectId>,
) -> Vec<String> {
    let source = &order.source;
    let mut notes = Vec::new();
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
            "objects in the files belong to the source {other}, not to {source}; to move them, write `sources = [{other:?}]` in the table [former]"
        ));
    }
    notes
}

/// The changes of objects that another source manages.
fn changes_of_other_sources(
    order: &ApplyOptions,
    sources: &ObjectSources,
    report: &SetupReport,
) -> Vec<FileFault> {
    let mut faults = Vec::new();
    for change in &report.changes {
        let id = (change.table.clone(), change.name.clone());
        if let Some(other) = sources.get(&id)
            && change.action == SetupAction::Change
            && other.source != order.source
            && order.files.has(&id)
        {
            faults.push(FileFault::at(&[&id.0, &id.1], of_other_source(&other.source)));
        }
    }
    faults
}

fn note_adopted(
    source: &str,
    sources: &ObjectSources,
    owned: &ObjectSources,
    objects: &SetupObjects,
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

/// Names the objects that belong to no source, and not to an identity provider.
fn note_unmanaged(
    after: &Setup,
    owned: &ObjectSources,
    objects: &SetupObjects,
    provisioned: &BTreeSet<ObjectId>,
    report: &mut SetupReport,
) {
    let is_built_in = |(table, name): &ObjectId| {
        SINGLE_TABLES.contains(&table.as_str()) || (table == "catalogs" && name == BUILTIN_CATALOG)
    };
    // A provider gives memberships in its groups, but no role and no rights of groups.
    let is_other_group = |name: &String| !provisioned.contains(&("groups".to_owned(), name.clone()));
    let is_of_provider = |id: &ObjectId| {
        let has_rights = match id.0.as_str() {
            "users" => after
                .users
                .get(&id.1)
                .is_some_and(|user| user.role.is_some() || user.groups.iter().any(is_other_group)),
            _ => after.groups.get(&id.1) != Some(&GroupSetup::default()),
        };
        provisioned.contains(id) && !has_rights
    };
    let is_open = openness(after);
    let (giving, others): (Vec<&ObjectId>, Vec<&ObjectId>) = objects
        .keys()
        .filter(|id| !owned.contains_key(*id) && !is_built_in(id) && !is_of_provider(id))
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

/// The source of each object after the change.
fn sources_after<T>(
    order: &ApplyOptions,
    draft: &SetupDraft,
    sources: &ObjectSources,
    objects: &BTreeMap<ObjectId, T>,
    objects_after: &BTreeMap<ObjectId, T>,
) -> ObjectSources {
    let ApplyOptions { files, source, .. } = order;
    let mut owned = sources.clone();
    owned.retain(|id, _| objects_after.contains_key(id));
    for id in files
        .ids()
        .filter(|id| !id.1.is_empty() && objects_after.contains_key(*id))
    {
        let other = if objects.contains_key(id) {
            sources.get(id)
        } else {
            None
        };
        let record = SourceRecord {
            source: other.map_or(source, |other| &other.source).clone(),
            waits_for_secrets: id.0 == "servers" && draft.waiting.contains_key(&id.1),
            enabled: if id.0 == "servers" {
                draft.registry.enabled_in_files.get(&id.1).copied()
            } else {
                None
            },
            rights: match other {
                Some(other) if other.source != *source => other.rights.clone(),
                _ if id.0 == "users" => draft.directory.rights_in_files.get(&id.1).cloned(),
                _ => None,
            },
            former: other.and_then(|other| other.former.clone()),
            lineage: other.map_or(0, |other| other.lineage),
        };
        owned.insert(id.clone(), record);
    }
    owned
}
