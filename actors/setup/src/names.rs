//! Finds the names in a setup that match nothing. Pure.

use std::collections::{BTreeSet, HashSet};

use troupe_protocol::pattern::matches;
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::setup::Setup;

use crate::ObjectId;
use crate::files::{FileFault, closest};
use crate::references::{self, LocatedReference, Reference, ReferenceStrength, ReferenceTarget};

/// Of faults, and of notes.
const FINDINGS_MAX: usize = 100;

/// The names that exist after a setup is applied.
pub(super) struct KnownNames<'a> {
    ids: BTreeSet<(&'a str, &'a str)>,
    pub faults: Vec<FileFault>,
    /// Names that may be meant for later, or that a removal leaves behind.
    pub notes: BTreeSet<String>,
}

impl<'a> KnownNames<'a> {
    pub fn new(ids: impl Iterator<Item = &'a ObjectId>, keys: HashSet<&'a str>) -> Self {
        Self::with(ids.map(|(table, name)| (table.as_str(), name.as_str())), keys)
    }

    /// The names of the objects in a setup, and these keys.
    pub fn of(setup: &'a Setup, keys: HashSet<&'a str>) -> Self {
        let tables: [(&str, Vec<&String>); 9] = [
            ("servers", setup.servers.keys().collect()),
            ("virtual_servers", setup.virtual_servers.keys().collect()),
            ("language_models", setup.language_models.keys().collect()),
            ("groups", setup.groups.keys().collect()),
            ("users", setup.users.keys().collect()),
            ("rules", setup.rules.keys().collect()),
            ("limits", setup.limits.keys().collect()),
            ("guards", setup.guards.keys().collect()),
            ("expectations", setup.expectations.keys().collect()),
        ];
        let mut ids = Vec::new();
        for (table, names) in tables {
            ids.extend(names.into_iter().map(|name| (table, name.as_str())));
        }
        Self::with(ids.into_iter(), keys)
    }

    fn with(ids: impl Iterator<Item = (&'a str, &'a str)>, keys: HashSet<&'a str>) -> Self {
        let keys = keys.into_iter().map(|key| ("keys", key));
        Self {
            ids: ids.chain(keys).chain([("servers", BUILTIN_SERVER)]).collect(),
            faults: Vec::new(),
            notes: BTreeSet::new(),
        }
    }

    fn all(&self, target: ReferenceTarget) -> Vec<&'a str> {
        let mut names = Vec::new();
        for &table in tables_of(target) {
            let ids = self.ids.range((table, "")..);
            names.extend(ids.take_while(|id| id.0 == table).map(|id| id.1));
        }
        names
    }

    pub fn has(&self, reference: &Reference) -> bool {
        let target = reference.target;
        let name = reference.name.as_str();
        if target == ReferenceTarget::Account {
            return true;
        }
        if reference.is_pattern() && target != ReferenceTarget::Key {
            return self.all(target).into_iter().any(|known| matches(name, known));
        }
        let mut tables = tables_of(target).iter();
        tables.any(|table| self.ids.contains(&(*table, name)))
    }

    /// The references of a setup that match none of the names.
    pub fn dangling(&self, setup: &Setup) -> BTreeSet<LocatedReference> {
        references::find(setup, |reference| !self.has(reference))
    }

    /// Checks the objects of the files, and the stored objects that stay.
    pub fn check(&mut self, wanted: &Setup, before: &Setup) {
        let former = KnownNames::of(before, self.all(ReferenceTarget::Key).into_iter().collect());
        let added = self.ids.iter().filter(|id| !former.ids.contains(*id));
        let added: BTreeSet<&str> = added.map(|id| id.0).collect();
        // Without a new object, a removal is no rename, and nothing escapes what names the removed object.
        let may_be_renamed = |target| tables_of(target).iter().any(|table| added.contains(table));
        let stored = self.dangling(before);
        for found in self.dangling(wanted) {
            let reference = &found.reference;
            let existed = former.has(reference);
            if reference.need == ReferenceStrength::Prefix && !existed {
                continue;
            }
            let is_server = matches!(
                reference.target,
                ReferenceTarget::Server | ReferenceTarget::ServerOrVirtual
            );
            let is_withdrawn = is_server && !may_be_renamed(reference.target);
            // Single commands accept servers that come later.
            let is_tolerated =
                stored.contains(&found) && (!existed || is_withdrawn) && !is_expectation(&found);
            self.report(&found, reference.is_required() && !is_tolerated, "");
        }
        let in_files = KnownNames::of(wanted, HashSet::new()).ids;
        for found in &stored {
            let id = (found.table, found.object.as_str());
            let reference = &found.reference;
            let stays = self.ids.contains(&id) && !in_files.contains(&id);
            if stays && reference.need != ReferenceStrength::Attached && former.has(reference) {
                let is_refused =
                    reference.is_required() && may_be_renamed(reference.target) && !is_expectation(found);
                let advice = " after this change; change or remove this object, which is not in the files";
                self.report(found, is_refused, advice);
            }
        }
    }

    fn report(&mut self, found: &LocatedReference, is_refused: bool, advice: &str) {
        let target = found.reference.target;
        let name = &found.reference.name;
        let mut path = vec![found.table, found.object.as_str(), found.reference.field];
        path.retain(|part| !part.is_empty());
        let single = if is_refused && name.contains('*') {
            "single "
        } else {
            ""
        };
        let text = format!("no {single}{} matches `{name}`{advice}", noun_of(target));
        if is_refused && self.faults.len() < FINDINGS_MAX {
            let hint = closest(name, self.all(target).into_iter());
            self.faults.push(FileFault::at(&path, text + &hint));
        } else if !is_refused && self.notes.len() < FINDINGS_MAX {
            self.notes.insert(match target {
                ReferenceTarget::Key => {
                    format!("the key {name} does not exist; rules and limits apply to it once it is created")
                }
                _ => format!("{}: {text}", path.join(".")),
            });
        }
    }
}

/// An expectation grants and restricts nothing, so only its own files must keep its names right.
fn is_expectation(found: &LocatedReference) -> bool {
    found.table == "expectations"
}

fn tables_of(target: ReferenceTarget) -> &'static [&'static str] {
    match target {
        ReferenceTarget::Server => &["servers"],
        ReferenceTarget::ServerOrVirtual => &["servers", "virtual_servers"],
        ReferenceTarget::User => &["users"],
        ReferenceTarget::Group => &["groups"],
        ReferenceTarget::Key => &["keys"],
        ReferenceTarget::LanguageModel => &["language_models"],
        ReferenceTarget::Account => &[],
    }
}

pub(super) fn noun_of(target: ReferenceTarget) -> &'static str {
    match target {
        ReferenceTarget::Server | ReferenceTarget::ServerOrVirtual => "server",
        ReferenceTarget::User | ReferenceTarget::Account => "user",
        ReferenceTarget::Group => "group",
        ReferenceTarget::Key => "key",
        ReferenceTarget::LanguageModel => "language model",
    }
}
