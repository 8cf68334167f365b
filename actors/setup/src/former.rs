//! Renames, and moves between sources. They come before all other changes, so a plan compares with the renamed setup. Blocks.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::json;
use troupe_protocol::access::NewAccessRule;
use troupe_protocol::difference::FieldChange;
use troupe_protocol::pattern::matches;
use troupe_protocol::setup::{Setup, SetupReport};
use troupe_protocol::time::Timestamp;
use troupe_runtime::clock;

use crate::difference::{FINDINGS_SHOWN_MAX, SetupObjects, add_field, listed, objects_of};
use crate::draft::{DraftFailure, SetupDraft};
use crate::files::FileFault;
use crate::references::{self, Reference, ReferenceStrength, Rename};
use crate::{ApplyOptions, ObjectId, ObjectSources, SetupError, Setups};

/// Later, the former name may mean another person or server.
const REVERT_WINDOW_MS: i64 = 7 * 24 * 3_600_000;

/// The last rename of an object.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FormerName {
    name: String,
    until: Timestamp,
}

/// What `[former]` has done in a draft.
#[derive(Default)]
pub(super) struct AppliedRenames {
    pub stored_sources: ObjectSources,
    /// The sources after the renames and moves.
    pub sources: ObjectSources,
    /// Conditions in the files that have a former name.
    pub doubts: Vec<FileFault>,
    notes: Vec<String>,
}

impl Setups {
    /// Makes the renames and moves in the draft. Returns `before` with the new names.
    pub(super) fn rename_in(
        &self,
        draft: &mut SetupDraft,
        mut before: Setup,
        wanted: &Setup,
        order: &ApplyOptions,
    ) -> Result<(Setup, AppliedRenames), SetupError> {
        let files = &order.files;
        let now = clock::now();
        let stored_sources = self.stored_sources()?;
        let mut notes = Vec::new();
        let mut sources = stored_sources.clone();
        let renames = renames_of(&before, wanted, &sources, order, now);
        let renames = renames.map_err(|fault| files.error(&[fault]))?;
        // An object that comes from elsewhere does not show that the files are those of this source.
        let arriving = crate::lineage::unused(&sources);
        for rename in &renames {
            sources.remove(&rename.new_id());
            if order.is_command {
                continue;
            }
            let mut record = sources.remove(&rename.old_id()).unwrap_or_default();
            if record.source.is_empty() {
                record.source.clone_from(&order.source);
                record.lineage = arriving;
            }
            let name = rename.old.clone();
            record.former = Some(FormerName { name, until: now });
            sources.insert(rename.new_id(), record);
        }
        let mut moved = Vec::new();
        for (id, record) in &mut sources {
            if record.source != order.source
                && wanted.former.sources.contains(&record.source)
                && files.has(id)
            {
                record.source.clone_from(&order.source);
                record.lineage = arriving;
                moved.push(id);
            }
        }
        if !moved.is_empty() {
            let source = &order.source;
            notes.push(format!(
                "objects that move to the source {source}: {}",
                listed(&moved)
            ));
        }

        let mut doubts = Vec::new();
        if !renames.is_empty() {
            let refused = |rename: &Rename, error: DraftFailure| {
                files.error(&[FileFault::at(&[&rename.table, &rename.new], error)])
            };
            let mut followers: BTreeSet<ObjectId> = BTreeSet::new();
            for rename in &renames {
                let fault = |error| refused(rename, error);
                doubts.extend(rename.check(&before, wanted).map_err(fault)?);
                notes.extend(rename.notes_on_old_name());
                notes.extend(rename.note_on_long_calls(&before));
                followers.extend(rename.follow(draft, &mut before, &order.by).map_err(fault)?);
            }
            for rename in &renames {
                draft.rename(rename).map_err(|error| refused(rename, error))?;
                followers.remove(&rename.old_id());
            }
            followers.retain(|id| !files.has(id));
            if !followers.is_empty() {
                let followers = list_followers(followers, draft);
                notes.push(if order.is_command {
                    format!("objects that get the new name: {followers}; also change any setup file that has them")
                } else {
                    format!("objects outside the files that get the new names: {followers}; also change the files that have them")
                });
            }
            before = draft.export();
        }
        draft.renames = renames;
        let renamed = AppliedRenames {
            stored_sources,
            sources,
            doubts,
            notes,
        };
        Ok((before, renamed))
    }
}

/// A rule without a name appears with its ID, as in `troupe access list`. Its derived name may change with
/// the rename.
fn list_followers(followers: BTreeSet<ObjectId>, draft: &SetupDraft) -> String {
    let mut followers = Vec::from_iter(followers);
    for (table, name) in &mut followers {
        if table.as_str() == "rules"
            && let Some(id) = draft.directory.unnamed_rule_id(name)
        {
            *name = id.to_string();
        }
    }
    listed(&Vec::from_iter(&followers))
}

/// The lines of `[former]` that have an effect, and the renames that a reverted file undoes.
fn renames_of(
    before: &Setup,
    wanted: &Setup,
    sources: &ObjectSources,
    order: &ApplyOptions,
    now: Timestamp,
) -> Result<Vec<Rename>, FileFault> {
    let files = &order.files;
    let mut candidates = Vec::new();
    for (table, names) in wanted.former.names() {
        candidates.extend(
            names
                .iter()
                .map(|(new, old)| (Rename::new(table, old, new), true)),
        );
    }
    if order.prune {
        for (id, record) in sources.iter() {
            let Some(former) = &record.former else { continue };
            let revert = Rename::new(&id.0, &id.1, &former.name);
            let is_recent = now.unix_ms() - former.until.unix_ms() < REVERT_WINDOW_MS;
            if is_recent && record.source == order.source && !files.has(id) && files.has(&revert.new_id()) {
                candidates.push((revert, false));
            }
        }
    }
    if candidates.is_empty() {
        return Ok(Vec::new());
    }
    let objects = objects_of(before);
    let mut renames = Vec::new();
    let mut taken = BTreeSet::<ObjectId>::new();
    for (rename, is_stated) in candidates {
        let old = rename.old_id();
        let new = rename.new_id();
        let is_done = || {
            let former = sources.get(&new).and_then(|record| record.former.as_ref());
            former.is_some_and(|former| former.name == rename.old)
        };
        let exists = objects.contains_key(&new);
        let is_taken = taken.contains(&old) || taken.contains(&new);
        if !objects.contains_key(&old) || (exists && is_done()) || (!is_stated && (exists || is_taken)) {
            continue;
        }
        let source = sources.get(&old).map_or(&order.source, |record| &record.source);
        let table = &rename.table;
        let name = &rename.old;
        let text = if exists {
            format!("exists, and is another object than {table}.{name}; remove one of the two, or this line")
        } else if !files.has(&new) && !order.is_command {
            format!("is not in the files; rename the table {table}.{name}, or remove this line")
        } else if files.has(&old) || is_taken {
            format!("the files use the name {name} again; apply the rename first, on its own")
        } else if *source != order.source && !wanted.former.sources.contains(source) {
            format!("{table}.{name} {}", of_other_source(source))
        } else {
            taken.extend([old, new]);
            renames.push(rename);
            continue;
        };
        return Err(FileFault::at(&["former", table, &rename.new], text));
    }
    Ok(renames)
}

pub(super) fn of_other_source(source: &str) -> String {
    format!(
        "belongs to the source {source}; change it there, or move it here with `sources = [{source:?}]` in the table [former]"
    )
}

impl Rename {
    fn new(table: &str, old: &str, new: &str) -> Self {
        let [table, old, new] = [table, old, new].map(str::to_owned);
        Self { table, old, new }
    }

    fn old_id(&self) -> ObjectId {
        (self.table.clone(), self.old.clone())
    }

    fn new_id(&self) -> ObjectId {
        (self.table.clone(), self.new.clone())
    }

    /// What does not follow a server to its new name.
    fn notes_on_old_name(&self) -> Vec<String> {
        let Self { table, old, new } = self;
        if table != "servers" {
            return Vec::new();
        }
        vec![
            format!(
                "servers.{new}: a client that is connected to {old} alone no longer reaches it; see \
                 `troupe client list`"
            ),
            format!(
                "servers.{new}: its log starts empty, and warnings about its calls end until they fail \
                 again; `troupe call list --server {old}` shows the earlier calls"
            ),
        ]
    }

    /// It names no calls, because a plan must stay the same between its review and its application.
    fn note_on_long_calls(&self, before: &Setup) -> Option<String> {
        let Self { table, old, new } = self;
        let has_long_calls = |name: &str| {
            let server = before.servers.get(name);
            server.is_some_and(|server| {
                server.answer_within_ms.is_some() || !server.tool_answer_within_ms.is_empty()
            })
        };
        let effect = match table.as_str() {
            "servers" if has_long_calls(old) => {
                "the rename interrupts the server's running long calls, whose outcome is then unknown, and ends those that \
                 wait for approval"
            }
            "virtual_servers"
                if before
                    .virtual_servers
                    .get(old)?
                    .items
                    .iter()
                    .any(|item| has_long_calls(item.server.as_str())) =>
            {
                "a long call that is repeated under the new name runs again"
            }
            _ => return None,
        };
        Some(format!(
            "{table}.{new}: {effect}; see `troupe call list --running`"
        ))
    }

    /// Refuses what cannot follow the rename. Returns the conditions in the files that have the old name.
    fn check(&self, before: &Setup, wanted: &Setup) -> Result<Vec<FileFault>, DraftFailure> {
        let Self { table, old, new } = self;
        let is_shared = |name: &String| match table.as_str() {
            "servers" => before.virtual_servers.contains_key(name),
            "virtual_servers" => before.servers.contains_key(name),
            _ => false,
        };
        if let Some(name) = [old, new].into_iter().find(|name| is_shared(name)) {
            return Err(format!(
                "cannot be renamed, because {name} would mean both a server and a virtual server in rules"
            )
            .into());
        }
        if let Some(found) =
            references::find(wanted, |reference| self.rewrite(&mut reference.clone())).first()
        {
            let table = found.table;
            let object = &found.object;
            return Err(
                format!("{table} {object} still has the former name {old}; write {new} there").into(),
            );
        }
        if table == "servers"
            && json!(wanted.servers.get(new))
                .to_string()
                .contains(&format!("secret:server/{old}/"))
        {
            return Err(
                format!("its secrets server/{old}/… are renamed too; write server/{new}/… instead").into(),
            );
        }
        if matches!(table.as_str(), "rules" | "limits" | "guards") {
            return Ok(Vec::new());
        }
        for (name, rule) in &before.rules {
            if !wanted.rules.contains_key(name) && (is_in_condition(rule, old) || is_in_condition(rule, new))
            {
                return Err(format!(
                    "cannot be renamed from {old}, because the condition of the rule {name} has one of the two names; add the \
                     rule to the files, and change its condition there"
                )
                .into());
            }
        }
        let rules = wanted.rules.iter().filter(|(_, rule)| is_in_condition(rule, old));
        let text = format!("has the former name {old}; if it means the renamed object, write {new}");
        Ok(rules
            .map(|(name, _)| FileFault::at(&["rules", name, "condition"], &text))
            .collect())
    }

    /// Rewrites the references in `state` and in the draft. Returns the objects that had any.
    ///
    /// A field that covers only one of the two names would change rights where the plan cannot show it, so it is an error.
    fn follow(
        &self,
        draft: &mut SetupDraft,
        state: &mut Setup,
        by: &str,
    ) -> Result<BTreeSet<ObjectId>, DraftFailure> {
        let mut followers = BTreeSet::new();
        let mut covered: BTreeMap<String, [bool; 2]> = BTreeMap::new();
        let mut each = |table: &'static str, object: &str, reference: &mut Reference| {
            let mut covers = [&self.old, &self.new]
                .map(|name| self.is_of(reference.target) && matches(&reference.name, name));
            if covers == [false; 2] {
                return;
            }
            let mut place = format!("`{}` of {table} {object}", reference.field);
            // Each of these is about other tools.
            if matches!(
                reference.need,
                ReferenceStrength::Prefix | ReferenceStrength::Later
            ) {
                place = format!("`{}` in {place}", reference.name);
            }
            if self.rewrite(reference) {
                covers = [true; 2];
                followers.insert((table.to_owned(), object.to_owned()));
            }
            let known = covered.entry(place).or_default();
            *known = [known[0] || covers[0], known[1] || covers[1]];
        };
        references::visit(state, &mut each);
        draft.directory.rewrite_scopes(|key, scope| {
            references::visit_one(scope, &mut |reference| each("keys", key, reference));
        })?;
        if let Some((place, _)) = covered.iter().find(|(_, [old, new])| old != new) {
            return Err(format!(
                "cannot be renamed from {0}, because {place} matches only one of the two names; first make it name {0} \
                 exactly, or match both names or neither",
                self.old
            )
            .into());
        }
        draft.take_references(self, state, by)?;
        Ok(followers)
    }
}

/// Whether a text in the condition is this name, or that of a tool of this server.
fn is_in_condition(rule: &NewAccessRule, name: &str) -> bool {
    let mut texts = rule.condition.as_deref().unwrap_or_default().split(['"', '\'']);
    texts.any(|text| {
        text.strip_prefix(name)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with("__"))
    })
}

impl AppliedRenames {
    /// Shows each rename as a change of the field `name`.
    pub fn report(&self, renames: &[Rename], report: &mut SetupReport) {
        report.notes.extend(self.notes.iter().cloned());
        for rename in renames {
            let [from, to] = [&rename.old, &rename.new].map(|name| Some(json!(name).to_string()));
            let field = "name".to_owned();
            add_field(report, &rename.new_id(), FieldChange { field, from, to });
            if rename.table == "limits" {
                report.notes.push(format!(
                    "limits.{}: the limit counts from zero under its new name",
                    rename.new
                ));
            }
        }
    }
}

/// Advice for each server or user that has left the files, while exactly one equal object is new.
pub(super) fn suspected_renames(
    left_over: &BTreeSet<ObjectId>,
    before: &SetupObjects,
    after: &SetupObjects,
) -> Vec<String> {
    let mut notes = Vec::new();
    let with_dependents = left_over
        .iter()
        .filter(|id| matches!(id.0.as_str(), "servers" | "users"));
    for gone in with_dependents.take(FINDINGS_SHOWN_MAX) {
        let mut equal = after.iter().filter(|(id, object)| {
            id.0 == gone.0 && !before.contains_key(*id) && before.get(gone) == Some(*object)
        });
        if let (Some(((table, new), _)), None) = (equal.next(), equal.next()) {
            let old = &gone.1;
            notes.push(format!(
                "{table}.{new} is a new object; to rename {old} instead, write `{new:?} = {old:?}` in the table [former.{table}]"
            ));
        }
    }
    notes
}
