//! What is wrong with the current setup: names that match nothing, tools that servers lack, and expectations that do not hold.
//!
//! State: cached, until something changes on which the findings depend.

use std::collections::BTreeMap;
use std::sync::Arc;

use troupe_policy::{ImpactScope, Policy};
use troupe_protocol::access::{Principal, RuleEffect, listed};
use troupe_protocol::api::Severity;
use troupe_protocol::server::NewServer;
use troupe_protocol::setup::{Expectation, GroupSetup, Setup, UserSetup};
use troupe_protocol::text::quoted;
use troupe_provider_registry::ModelsDraft;
use troupe_registry::RegistryView;
use troupe_registry::virtual_servers::VirtualServers;
use troupe_runtime::try_blocking;
use troupe_store::replicated::TreeFeed;
use troupe_tools::document::ToolDocument;

use crate::expectations::{ExpectationVerdict, SetupState};
use crate::files::{FileFault, printable};
use crate::kinds::KINDS;
use crate::names::{KnownNames, noun_of};
use crate::references::ReferenceStrength;
use crate::tools::KnownTools;
use crate::{OTHER_TREES, SetupDependencies, SetupError, Setups};

/// A probable mistake in one object. It has names that only administrators may see.
#[derive(Debug, Clone)]
pub struct Finding {
    pub table: String,
    /// `Warning` if the object is meant to restrict, and may fail to; otherwise `Info`.
    pub severity: Severity,
    pub text: String,
    /// The name that matches nothing, if that is the mistake.
    pub unknown_name: Option<String>,
}

/// The findings by a key that stays the same as long as the mistake does.
pub type Findings = BTreeMap<String, Finding>;

/// The last findings, and what they were made from.
pub(super) struct FindingsCache {
    changes: TreeFeed,
    views: SourceViews,
    findings: Arc<Findings>,
    known: ImpactScope,
    /// The names that match nothing.
    missing: Vec<String>,
    /// The expectations that hold.
    holding: BTreeMap<String, Expectation>,
}

pub(super) struct SourceViews {
    pub policy: Arc<Policy>,
    registry: Arc<RegistryView>,
    virtual_servers: Arc<VirtualServers>,
    tools: Vec<Arc<ToolDocument>>,
}

impl SourceViews {
    pub fn of(parts: &SetupDependencies, tools: Vec<Arc<ToolDocument>>) -> Self {
        Self {
            policy: parts.access.policy().load_full(),
            registry: parts.registry.view(),
            virtual_servers: parts.virtual_servers.view(),
            tools,
        }
    }
}

impl Setups {
    /// The findings of the state that this node uses. `tools` are those that servers have listed.
    ///
    /// # Errors
    /// When the store cannot read.
    pub async fn findings(&self, tools: Vec<Arc<ToolDocument>>) -> Result<Arc<Findings>, SetupError> {
        let this = self.clone();
        try_blocking(move || {
            let parts = &*this.parts;
            let mut slot = this.findings.lock();
            let views = SourceViews::of(parts, tools);
            let cache = match slot.take().and_then(|cache| cache.updated(&views)) {
                Some(cache) => cache,
                None => FindingsCache::new(parts, views)?,
            };
            Ok(Arc::clone(&slot.insert(cache).findings))
        })
        .await
    }
}

impl FindingsCache {
    fn new(parts: &SetupDependencies, views: SourceViews) -> Result<Self, SetupError> {
        let changes = parts.store.follow(&OTHER_TREES);
        let setup = outline(parts, &views)?;
        let mut known = ImpactScope::default();
        known.servers.extend(setup.servers.keys().cloned());
        for server in views.virtual_servers.values() {
            let shares_name = setup.servers.contains_key(server.name.as_str());
            known.virtual_servers.push((Arc::clone(server), shares_name));
        }
        let tools = KnownTools::of_state(&views.tools, &setup);
        let mut faults = tools.doubts();
        let mut missing = Vec::new();
        for found in KnownNames::of(&setup, views.policy.analysis().key_names().collect()).dangling(&setup) {
            let reference = found.reference;
            if !reference.is_pattern() && reference.need != ReferenceStrength::Prefix {
                let text = format!("no {} matches `{}`", noun_of(reference.target), reference.name);
                faults.push(FileFault::of_unknown_name(
                    &[found.table, &found.object, reference.field],
                    text,
                    &reference.name,
                ));
                missing.push(reference.name);
            }
        }
        let mut findings = Findings::new();
        findings.extend(without_servers(
            &views.policy.analysis().users_without_servers(&known),
        ));
        let mut holding = BTreeMap::new();
        let verdicts = SetupState::new(&setup, &views.policy, &known, tools).verdicts(&setup.expectations);
        for (name, verdict) in verdicts {
            match verdict {
                ExpectationVerdict::Holds(expectation) => drop(holding.insert(name, expectation)),
                ExpectationVerdict::Broken(reason) => {
                    findings.extend([broken(&name, &setup.expectations[&name], &reason)])
                }
                ExpectationVerdict::NoTool(fault) => faults.push(fault),
                ExpectationVerdict::Dangles => {}
            }
        }
        for FileFault {
            mut path,
            text,
            unknown_name,
        } in faults
        {
            let table = path[0].clone();
            let severity = severity(restricts(&setup, &path[0], &path[1]));
            path.retain(|part| !part.is_empty());
            let text = printable(&format!("{}: {text}", path.join(".")));
            findings.insert(
                text.clone(),
                Finding {
                    table,
                    severity,
                    text,
                    unknown_name,
                },
            );
        }
        Ok(Self {
            changes,
            views,
            findings: Arc::new(findings),
            known,
            missing,
            holding,
        })
    }

    /// The cache for these views, if at most users and keys were added. Those come by the thousand, so only they are checked.
    fn updated(mut self, views: &SourceViews) -> Option<Self> {
        let own = &self.views;
        let is_same = self.changes.drain().is_none()
            && Arc::ptr_eq(&own.registry, &views.registry)
            && Arc::ptr_eq(&own.virtual_servers, &views.virtual_servers)
            && own
                .tools
                .iter()
                .map(Arc::as_ptr)
                .eq(views.tools.iter().map(Arc::as_ptr));
        if !is_same {
            return None;
        }
        if Arc::ptr_eq(&own.policy, &views.policy) {
            return Some(self);
        }
        let added: Vec<Principal> = views.policy.analysis().callers_added_since(&own.policy)?;
        let has_server_list =
            |caller: &Principal| caller.key_id.is_none() && views.policy.analysis().has_server_list(caller);
        if added
            .iter()
            .any(|caller| self.missing.contains(&caller.name) || has_server_list(caller))
        {
            return None;
        }
        self.views.policy = Arc::clone(&views.policy);
        for (name, expectation) in std::mem::take(&mut self.holding) {
            match views
                .policy
                .analysis()
                .contradiction(&expectation, &self.known, &added, None)
            {
                Some(reason) => {
                    Arc::make_mut(&mut self.findings).extend([broken(&name, &expectation, &reason)])
                }
                None => drop(self.holding.insert(name, expectation)),
            }
        }
        Some(self)
    }
}

/// The setup as far as findings depend on it. Servers, users and groups have little more than their names.
pub(super) fn outline(parts: &SetupDependencies, views: &SourceViews) -> Result<Setup, SetupError> {
    let mut setup = Setup::default();
    for kind in KINDS {
        (kind.export)(parts, &mut setup)?;
    }
    ModelsDraft::read(&parts.language_model)?.export_into(&mut setup);
    for entry in views.registry.entries() {
        let server = NewServer {
            enabled: Some(entry.operation.enabled),
            ..NewServer::default()
        };
        setup.servers.insert(entry.name.to_string(), server);
    }
    for user in views.policy.users() {
        setup.users.insert(user.name.clone(), UserSetup::default());
    }
    for group in views.policy.groups() {
        let outline = GroupSetup {
            owns: group.delegation.owns.clone(),
            ..GroupSetup::default()
        };
        setup.groups.insert(group.name.clone(), outline);
    }
    for rule in views.policy.rules() {
        let name = rule
            .definition
            .name
            .clone()
            .unwrap_or_else(|| rule.id.to_string());
        setup.rules.insert(name, rule.definition.clone());
    }
    setup.access = Some(views.policy.access_default().clone().into());
    Ok(setup)
}

/// The finding about the users whose lists of the only servers leave them none.
fn without_servers(users: &[String]) -> Option<(String, Finding)> {
    let first = quoted(users.first()?);
    let text = printable(&format!(
        "no server is left to {}: their lists of the only servers are empty, have no server in common, or have only closed ones; see `troupe user show {first}`",
        listed(users)
    ));
    let finding = Finding {
        unknown_name: None,
        table: "users".to_owned(),
        severity: Severity::Info,
        text: text.clone(),
    };
    Some((text, finding))
}

/// The key leaves out the reason, which names any one of the callers.
fn broken(name: &str, expectation: &Expectation, reason: &str) -> (String, Finding) {
    let key = format!("expectations.{name}");
    let finding = Finding {
        unknown_name: None,
        table: "expectations".to_owned(),
        severity: severity(!expectation.allowed),
        text: printable(&format!("{key}: does not hold: {reason}")),
    };
    (key, finding)
}

fn restricts(setup: &Setup, table: &str, name: &str) -> bool {
    match table {
        "rules" => setup.rules[name].effect != RuleEffect::Allow,
        "expectations" => !setup.expectations[name].allowed,
        other => matches!(other, "guards" | "limits"),
    }
}

fn severity(restricts: bool) -> Severity {
    if restricts {
        Severity::Warning
    } else {
        Severity::Info
    }
}
