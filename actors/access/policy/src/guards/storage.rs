//! The replicated records of guards and tools, and the view of them by which calls are checked.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use troupe_protocol::guard::{Guard, GuardAction, GuardDefinition, GuardPlace};
use troupe_protocol::server::ServerName;
use troupe_store::life_cycle::{Audit, AuditedKind, LifeCycle, PersonalData, Restore, ServerRemoval};
use troupe_store::{ReplicatedTree, Store, StoreError, TreeChange, TreeFeed};

use super::definition::{self, CallRoute, GuardedTool};
use super::screen::MaskedLists;
use super::tool_pinning::{AcceptedDigests, ToolRecord};

const GUARDS_TREE: &str = "guards";
const TOOLS_TREE: &str = "tool_definitions";
const TREES: &[&str] = &[GUARDS_TREE, TOOLS_TREE];
const SCHEMA_VERSION: u16 = 1;

const GUARDS_LIFE_CYCLE: LifeCycle = LifeCycle::new(
    Restore::Replace,
    PersonalData::Retained,
    Audit::Changes(&[AuditedKind {
        prefix: "",
        fields: Some("/definition"),
        actions: ["guard.set", "guard.set", "guard.remove"],
    }]),
);
const TOOLS_LIFE_CYCLE: LifeCycle = LifeCycle::new(Restore::Replace, PersonalData::None, Audit::None)
    .by_server(ServerRemoval::SetAsideAndReset);

/// The accepted digests of all tools, and how many tools of each server have changed.
type ReadTools = (Arc<AcceptedDigests>, Arc<BTreeMap<ServerName, u32>>);

#[derive(Clone)]
pub(super) struct GuardTrees {
    pub store: Store,
    pub guards: ReplicatedTree<Guard>,
    pub tools: ReplicatedTree<ToolRecord>,
}

/// Everything that a call needs to know, at one moment.
#[derive(Debug, Default)]
pub(super) struct GuardsView {
    pub guards: BTreeMap<String, Guard>,
    pub accepted: Arc<AcceptedDigests>,
    /// How many tools of each server have changed since they were accepted.
    pub changed: Arc<BTreeMap<ServerName, u32>>,
    pub masked_lists: Arc<MaskedLists>,
}

impl GuardTrees {
    pub fn open(store: &Store) -> Self {
        Self {
            store: store.clone(),
            guards: store.replicated(GUARDS_TREE, SCHEMA_VERSION, GUARDS_LIFE_CYCLE),
            tools: store.replicated(TOOLS_TREE, SCHEMA_VERSION, TOOLS_LIFE_CYCLE),
        }
    }

    pub fn follow(&self) -> TreeFeed {
        self.store.follow(TREES)
    }

    /// Reads the records that have changed since `before`. All others stay the same in memory.
    pub fn read(&self, before: &GuardsView, changed: &TreeChange) -> Result<GuardsView, StoreError> {
        let has_changed = |tree: &str| match changed {
            TreeChange::Everything => true,
            TreeChange::Keys(keys) => keys.iter().any(|changed| changed.tree == tree),
        };
        let (accepted, changed_tools) = if has_changed(TOOLS_TREE) {
            self.read_tools(before, changed)?
        } else {
            (Arc::clone(&before.accepted), Arc::clone(&before.changed))
        };
        Ok(GuardsView {
            guards: if has_changed(GUARDS_TREE) {
                self.guards.scan_prefix("").collect::<Result<_, _>>()?
            } else {
                before.guards.clone()
            },
            masked_lists: if has_changed(GUARDS_TREE) {
                Arc::default()
            } else {
                Arc::clone(&before.masked_lists)
            },
            accepted,
            changed: changed_tools,
        })
    }

    /// Reads the tools of servers of which one has changed.
    fn read_tools(&self, before: &GuardsView, changed: &TreeChange) -> Result<ReadTools, StoreError> {
        let prefixes: BTreeSet<&str> = match changed {
            TreeChange::Everything => BTreeSet::from([""]),
            TreeChange::Keys(keys) => {
                let tools = keys.iter().filter(|changed| changed.tree == TOOLS_TREE);
                tools
                    .filter_map(|changed| changed.key.split_inclusive('/').next())
                    .collect()
            }
        };
        let is_read = |server: &ServerName| {
            let mut prefixes = prefixes.iter();
            prefixes.any(|prefix| prefix.is_empty() || prefix.strip_suffix('/') == Some(server.as_str()))
        };
        let mut accepted = AcceptedDigests::clone(&before.accepted);
        accepted.retain(|server, _| !is_read(server));
        let mut changed_tools = BTreeMap::clone(&before.changed);
        changed_tools.retain(|server, _| !is_read(server));
        for record in prefixes.iter().flat_map(|prefix| self.tools.scan_prefix(prefix)) {
            let record = record?.1;
            let digests = record.digests();
            if record.changed.is_some() {
                *changed_tools.entry(record.server.clone()).or_default() += 1;
            }
            let tools = accepted.entry(record.server).or_default();
            tools.insert(record.tool, digests);
        }
        // Lists are compared again when the accepted definitions are others.
        let accepted = if accepted == *before.accepted {
            Arc::clone(&before.accepted)
        } else {
            Arc::new(accepted)
        };
        Ok((accepted, Arc::new(changed_tools)))
    }
}

impl GuardsView {
    pub fn is_empty(&self) -> bool {
        self.guards.is_empty()
    }

    /// The guards that look at this place of this server's tool.
    pub fn about<'a>(
        &'a self,
        place: GuardPlace,
        route: CallRoute<'a>,
        tool: GuardedTool<'a>,
    ) -> impl Iterator<Item = &'a Guard> {
        let guards = self.guards.values();
        guards.filter(move |guard| definition::is_about(guard, place, route, tool))
    }

    /// The guards that mask, refuse or shorten data, and therefore change lists.
    pub fn hiding(&self) -> impl Iterator<Item = &GuardDefinition> {
        self.guards
            .values()
            .map(|guard| &guard.definition)
            .filter(|guard| hides(guard))
    }

    /// Whether a guard masks, refuses or shortens data in the results of any tool, prompt or resource of a server.
    pub fn hides_in_results(&self, route: CallRoute<'_>) -> bool {
        let mut guards = self.about(GuardPlace::Results, route, GuardedTool::Any);
        guards.any(|guard| hides(&guard.definition))
    }

    /// The servers that may offer other tools than before: a changed tool was accepted, or changed tools are now held.
    pub fn other_offers<'a>(&'a self, before: &'a Self) -> impl Iterator<Item = &'a ServerName> {
        let is_other = move |(server, tools): &(&ServerName, &HashMap<String, Vec<String>>)| {
            let known = before.accepted.get(*server);
            let is_accepted = known.is_some_and(|known| {
                let mut known = known.iter();
                known.any(|(tool, digests)| tools.get(tool).is_some_and(|accepted| accepted != digests))
            });
            is_accepted || self.holds_tools_of(server) != before.holds_tools_of(server)
        };
        self.accepted.iter().filter(is_other).map(|(server, _)| server)
    }

    /// Whether changed tools of a server are held.
    pub fn holds_tools_of(&self, server: &ServerName) -> bool {
        let mut guards = self.guards.values();
        guards.any(|guard| definition::holds_tools_of(&guard.definition, server))
    }

    /// Whether new tools of a server are held.
    pub fn holds_new_tools_of(&self, server: &ServerName) -> bool {
        let mut guards = self.guards.values();
        guards.any(|guard| {
            guard.definition.hold_new_tools && definition::holds_tools_of(&guard.definition, server)
        })
    }

    /// The number of held tools of each server.
    pub fn held(&self) -> BTreeMap<ServerName, u32> {
        let held = self
            .changed
            .iter()
            .filter(|(server, _)| self.holds_tools_of(server));
        held.map(|(server, count)| (server.clone(), *count)).collect()
    }
}

fn hides(guard: &GuardDefinition) -> bool {
    let masks_or_refuses = !guard.find.is_empty() && guard.action != GuardAction::Note;
    masks_or_refuses || guard.keep_results_over_bytes.is_some()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use troupe_protocol::guard::SensitiveData;
    use troupe_protocol::time::Timestamp;

    use super::*;
    use crate::guards::tool_pinning::{ToolDefinition, key_of};

    fn server(name: &str) -> ServerName {
        name.parse().unwrap()
    }

    #[test]
    fn errors_hide_what_guards_mask_or_refuse_in_results() {
        let hidden = |action: GuardAction, place: GuardPlace, at: &str| {
            let definition = GuardDefinition {
                servers: vec!["crm*".to_owned()],
                tools: vec!["export".to_owned()],
                places: vec![place],
                find: vec![SensitiveData::Email],
                action,
                ..GuardDefinition::default()
            };
            let guard = Guard {
                name: "privacy".to_owned(),
                definition,
                updated_at: Timestamp::default(),
                updated_by: "admin".to_owned(),
            };
            let view = GuardsView {
                guards: BTreeMap::from([(guard.name.clone(), guard)]),
                ..GuardsView::default()
            };
            view.hides_in_results(CallRoute::to(&server(at)))
        };
        for action in [GuardAction::Mask, GuardAction::Refuse] {
            assert!(hidden(action, GuardPlace::Results, "crm-eu"));
        }
        assert!(!hidden(GuardAction::Note, GuardPlace::Results, "crm-eu"));
        assert!(!hidden(GuardAction::Mask, GuardPlace::Arguments, "crm-eu"));
        assert!(!hidden(GuardAction::Mask, GuardPlace::Results, "shop"));
    }

    #[tokio::test]
    async fn only_records_that_have_changed_are_read_again() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path()).unwrap();
        let trees = GuardTrees::open(&store);
        let mut feed = trees.follow();
        let accept = async |name: &str, tool: &str| {
            let record = ToolRecord {
                server: server(name),
                tool: tool.to_owned(),
                accepted: ToolDefinition {
                    digest: "d1".to_owned(),
                    shown: serde_json::Value::Null,
                },
                former: None,
                changed: None,
            };
            trees
                .tools
                .put(&key_of(&record.server, tool), &record)
                .await
                .unwrap();
        };
        accept("shop", "order").await;
        accept("crm", "find").await;
        let first = trees
            .read(&GuardsView::default(), &TreeChange::Everything)
            .unwrap();
        feed.drain();
        assert_eq!(first.accepted.len(), 2);

        let guard = Guard {
            name: "all".to_owned(),
            definition: GuardDefinition::default(),
            updated_at: Timestamp::default(),
            updated_by: "admin".to_owned(),
        };
        trees.guards.put("all", &guard).await.unwrap();
        let second = trees.read(&first, &feed.drain().unwrap()).unwrap();
        assert_eq!(second.guards.len(), 1);
        assert!(Arc::ptr_eq(&second.accepted, &first.accepted));

        accept("shop", "pay").await;
        trees.tools.remove(&key_of(&server("crm"), "find")).await.unwrap();
        let third = trees.read(&second, &feed.drain().unwrap()).unwrap();
        assert_eq!(third.accepted.len(), 1, "crm has no tools");
        assert_eq!(third.accepted[&server("shop")].len(), 2);
        assert_eq!(third.guards.len(), 1);
    }
}
