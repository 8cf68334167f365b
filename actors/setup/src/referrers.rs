//! The objects that name another one: one that a change withdraws, or one that is missing.

use std::sync::Arc;

use troupe_policy::Policy;
use troupe_protocol::access::NewAccessRule;
use troupe_protocol::consequence::MissingName;
use troupe_protocol::setup::Setup;
use troupe_runtime::try_blocking;
use troupe_tools::document::ToolDocument;

use crate::findings::{SourceViews, outline};
use crate::names::KnownNames;
use crate::references::{
    self, HasReferences, LocatedReference, Reference, ReferenceStrength, ReferenceTarget,
};
use crate::tools::KnownTools;
use crate::{ApplyPlan, SetupError, Setups};

/// An object that a change removes or disables.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WithdrawnObject {
    /// The table of a setup file, or `keys`.
    pub table: &'static str,
    pub name: String,
}

impl WithdrawnObject {
    fn is_named_by(&self, reference: &Reference) -> bool {
        let is_of_table = match reference.target {
            ReferenceTarget::Server => self.table == "servers",
            ReferenceTarget::ServerOrVirtual => matches!(self.table, "servers" | "virtual_servers"),
            ReferenceTarget::User | ReferenceTarget::Account => self.table == "users",
            ReferenceTarget::Group => self.table == "groups",
            ReferenceTarget::Key => self.table == "keys",
            ReferenceTarget::LanguageModel => self.table == "language_models",
        };
        is_of_table && reference.name == self.name
    }
}

/// An object that names a withdrawn one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Referrer {
    pub table: &'static str,
    /// Its name; for a rule without a name, its ID.
    pub object: String,
    pub field: &'static str,
    /// The name of the withdrawn object.
    pub named: String,
    pub rule: Option<NewAccessRule>,
}

impl ApplyPlan {
    /// The servers, virtual servers and models that the plan removes or disables.
    pub fn withdrawn(&self) -> Vec<WithdrawnObject> {
        let before = &self.before;
        let after = &self.after;
        let servers = before.servers.iter().filter(|(name, server)| {
            let new = after.servers.get(*name);
            new.is_none_or(|new| new.enabled == Some(false) && server.enabled != Some(false))
        });
        let virtual_servers = before
            .virtual_servers
            .keys()
            .filter(|name| !after.virtual_servers.contains_key(*name));
        let models = before
            .language_models
            .keys()
            .filter(|name| !after.language_models.contains_key(*name));
        let all = servers
            .map(|(name, _)| ("servers", name))
            .chain(virtual_servers.map(|name| ("virtual_servers", name)))
            .chain(models.map(|name| ("language_models", name)));
        Vec::from_iter(all.map(|(table, name)| WithdrawnObject {
            table,
            name: name.clone(),
        }))
    }
}

impl Setups {
    /// The objects and keys that name withdrawn objects. With `remaining`, only the objects of that setup count.
    ///
    /// # Errors
    /// When the store cannot read.
    pub async fn referrers(
        &self,
        withdrawn: Vec<WithdrawnObject>,
        remaining: Option<Setup>,
    ) -> Result<Vec<Referrer>, SetupError> {
        let parts = Arc::clone(&self.parts);
        try_blocking(move || {
            let views = SourceViews::of(&parts, Vec::new());
            let setup = remaining.map_or_else(|| outline(&parts, &views), Ok)?;
            let is_meant =
                |reference: &Reference| withdrawn.iter().any(|object| object.is_named_by(reference));
            let found = references::find(&setup, is_meant).into_iter();
            // Whom a server serves without a rule goes with the server.
            let found = found.filter(|found| found.table != "access");
            let mut all: Vec<Referrer> = Vec::new();
            for LocatedReference {
                table,
                object,
                reference,
            } in found.chain(in_keys(&views.policy, is_meant))
            {
                let is_known = |last: &Referrer| {
                    last.table == table && last.object == object && last.named == reference.name
                };
                if !all.last().is_some_and(is_known) {
                    all.push(Referrer {
                        rule: if table == "rules" {
                            setup.rules.get(&object).cloned()
                        } else {
                            None
                        },
                        table,
                        object,
                        field: reference.field,
                        named: reference.name,
                    });
                }
            }
            Ok(all)
        })
        .await
    }

    /// The names in objects and keys that match nothing, apart from patterns.
    ///
    /// # Errors
    /// When the store cannot read.
    pub async fn missing_names(&self) -> Result<Vec<MissingName>, SetupError> {
        let parts = Arc::clone(&self.parts);
        try_blocking(move || {
            let views = SourceViews::of(&parts, Vec::new());
            let setup = outline(&parts, &views)?;
            let known = KnownNames::of(&setup, views.policy.analysis().key_names().collect());
            let is_missing = |reference: &Reference| {
                !reference.is_pattern()
                    && reference.need != ReferenceStrength::Prefix
                    && !known.has(reference)
            };
            let found = references::find(&setup, is_missing).into_iter();
            let found = found.chain(in_keys(&views.policy, is_missing));
            Ok(Vec::from_iter(found.map(|found| MissingName {
                table: found.table.to_owned(),
                object: found.object,
                field: found.reference.field.to_owned(),
                name: found.reference.name,
            })))
        })
        .await
    }

    /// The tools of a rule that its servers do not list, in words. Blocks.
    ///
    /// # Errors
    /// When the store cannot read.
    pub fn doubts_about(
        &self,
        rule: &NewAccessRule,
        tools: &[Arc<ToolDocument>],
    ) -> Result<Vec<String>, SetupError> {
        let mut setup = outline(&self.parts, &SourceViews::of(&self.parts, Vec::new()))?;
        setup.rules = [(String::new(), rule.clone())].into();
        let doubts = KnownTools::of_state(tools, &setup).doubts().into_iter();
        Ok(doubts
            .filter(|doubt| doubt.path[0] == "rules")
            .map(|doubt| doubt.text)
            .collect())
    }
}

fn in_keys(policy: &Policy, is_meant: impl Fn(&Reference) -> bool) -> Vec<LocatedReference> {
    let mut found = Vec::new();
    for key in policy.keys() {
        for reference in key.scope.references().into_iter().filter(&is_meant) {
            let object = key.name.clone();
            found.push(LocatedReference {
                table: "keys",
                object,
                reference,
            });
        }
    }
    found
}
