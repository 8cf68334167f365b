//! Which field of which object names which other object. Pure.
//!
//! The checks for names that match nothing and for objects in use follow from this list. A visitor may rewrite each name.
//! Secrets, and names inside the condition of a rule, are not listed.

use std::collections::{BTreeMap, BTreeSet};

use troupe_protocol::access::{KeyScope, NewAccessRule, RuleApprover, RuleCaller};
use troupe_protocol::guard::GuardDefinition;
use troupe_protocol::limits::LimitDefinition;
use troupe_protocol::server::ServerName;
use troupe_protocol::setup::{AccessSetup, AssistantSetup, Expectation, GroupSetup, Setup, UserSetup};
use troupe_protocol::virtual_server::VirtualDefinition;

/// The caller of a node that requires no key.
const ANONYMOUS: &str = "anonymous";

/// What a name stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReferenceTarget {
    Server,
    ServerOrVirtual,
    User,
    Group,
    Key,
    LanguageModel,
    /// A caller without a user, such as `oauth:NAME`. Troupe has no list of them.
    Account,
}

/// How much a field depends on what it names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReferenceStrength {
    /// One object, which must exist.
    One,
    /// As `One`, but the removal of that object also removes the name.
    Attached,
    /// As `One`, or a pattern.
    OneOrPattern,
    /// A name or pattern that may be meant for later.
    Later,
    /// The part before `__` in the name of a tool: a server, a pattern, or a part of the tool's own name.
    Prefix,
}

/// A name in a field of an object.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reference {
    pub field: &'static str,
    pub target: ReferenceTarget,
    pub need: ReferenceStrength,
    pub name: String,
}

impl Reference {
    pub fn is_pattern(&self) -> bool {
        self.name.contains('*') && !matches!(self.need, ReferenceStrength::One | ReferenceStrength::Attached)
    }

    /// Whether an empty cluster refuses the name if it matches nothing.
    pub fn is_required(&self) -> bool {
        !self.is_pattern() && !matches!(self.need, ReferenceStrength::Later | ReferenceStrength::Prefix)
    }
}

/// A reference with the table and name of its object. The name is empty for `access` and `assistant`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct LocatedReference {
    pub table: &'static str,
    pub object: String,
    pub reference: Reference,
}

/// The change of an object's name.
pub(crate) struct Rename {
    pub table: String,
    pub old: String,
    pub new: String,
}

impl Rename {
    pub fn is_of(&self, target: ReferenceTarget) -> bool {
        matches!(
            (self.table.as_str(), target),
            (
                "servers",
                ReferenceTarget::Server | ReferenceTarget::ServerOrVirtual
            ) | ("virtual_servers", ReferenceTarget::ServerOrVirtual)
                | ("users", ReferenceTarget::User)
                | ("groups", ReferenceTarget::Group)
        )
    }

    /// Returns whether the reference had the old name.
    pub fn rewrite(&self, reference: &mut Reference) -> bool {
        let is_meant = self.is_of(reference.target) && reference.name == self.old;
        if is_meant {
            reference.name.clone_from(&self.new);
        }
        is_meant
    }
}

/// Passes each reference to a function, and writes its name back.
pub struct ReferenceVisitor<'a>(&'a mut dyn FnMut(&mut Reference));

impl ReferenceVisitor<'_> {
    fn names<'n>(
        &mut self,
        field: &'static str,
        target: ReferenceTarget,
        need: ReferenceStrength,
        names: impl IntoIterator<Item = &'n mut String>,
    ) {
        for name in names {
            let mut reference = Reference {
                field,
                target,
                need,
                name: std::mem::take(name),
            };
            (self.0)(&mut reference);
            *name = reference.name;
        }
    }

    fn tools<'n>(
        &mut self,
        field: &'static str,
        need: ReferenceStrength,
        tools: impl IntoIterator<Item = &'n mut String>,
    ) {
        for tool in tools {
            if let Some((server, own)) = tool.split_once("__") {
                let mut server = server.to_owned();
                self.names(field, ReferenceTarget::ServerOrVirtual, need, [&mut server]);
                *tool = format!("{server}__{own}");
            }
        }
    }

    fn caller(&mut self, field: &'static str, need_of_key: ReferenceStrength, caller: &mut RuleCaller) {
        match caller {
            RuleCaller::User(name) => {
                self.names(field, ReferenceTarget::User, ReferenceStrength::One, [name])
            }
            RuleCaller::Group(name) => {
                self.names(field, ReferenceTarget::Group, ReferenceStrength::One, [name])
            }
            RuleCaller::Key(name) => self.names(field, ReferenceTarget::Key, need_of_key, [name]),
            RuleCaller::Everyone | RuleCaller::Role(_) | RuleCaller::Client(_) => {}
        }
    }
}

/// A definition that names other objects.
pub trait HasReferences: Clone {
    fn visit(&mut self, visitor: &mut ReferenceVisitor<'_>);

    fn references(&self) -> Vec<Reference> {
        let mut all = Vec::new();
        let mut collect = |reference: &mut Reference| all.push(reference.clone());
        self.clone().visit(&mut ReferenceVisitor(&mut collect));
        all
    }

    fn refers_to(&self, target: ReferenceTarget, name: &str) -> bool {
        let is_meant = |reference: &Reference| reference.target == target && reference.name == name;
        self.references().iter().any(is_meant)
    }
}

/// Passes each reference of one object to a function, which may change the name.
pub fn visit_one(object: &mut impl HasReferences, each: &mut dyn FnMut(&mut Reference)) {
    object.visit(&mut ReferenceVisitor(each));
}

/// Passes each reference of a setup to a function, with the table and name of its object. The function may change the name.
pub fn visit(setup: &mut Setup, each: &mut dyn FnMut(&'static str, &str, &mut Reference)) {
    fn table<T: HasReferences>(
        table: &'static str,
        objects: &mut BTreeMap<String, T>,
        each: &mut dyn FnMut(&'static str, &str, &mut Reference),
    ) {
        for (name, object) in objects {
            object.visit(&mut ReferenceVisitor(&mut |reference| {
                each(table, name, reference)
            }));
        }
    }
    table("virtual_servers", &mut setup.virtual_servers, each);
    table("groups", &mut setup.groups, each);
    table("users", &mut setup.users, each);
    table("rules", &mut setup.rules, each);
    table("limits", &mut setup.limits, each);
    table("guards", &mut setup.guards, each);
    table("expectations", &mut setup.expectations, each);
    if let Some(access) = &mut setup.access {
        access.visit(&mut ReferenceVisitor(&mut |reference| {
            each("access", "", reference)
        }));
    }
    if let Some(assistant) = &mut setup.assistant {
        assistant.visit(&mut ReferenceVisitor(&mut |reference| {
            each("assistant", "", reference)
        }));
    }
}

/// The references of a setup that fulfil a condition.
pub fn find(setup: &Setup, is_meant: impl Fn(&Reference) -> bool) -> BTreeSet<LocatedReference> {
    let mut found = BTreeSet::new();
    visit(&mut setup.clone(), &mut |table, object, reference| {
        if is_meant(reference) {
            found.insert(LocatedReference {
                table,
                object: object.to_owned(),
                reference: reference.clone(),
            });
        }
    });
    found
}

impl HasReferences for VirtualDefinition {
    fn visit(&mut self, visitor: &mut ReferenceVisitor<'_>) {
        for item in &mut self.items {
            let mut name = item.server.to_string();
            visitor.names(
                "items",
                ReferenceTarget::Server,
                ReferenceStrength::One,
                [&mut name],
            );
            // No server has an invalid name.
            if let Ok(name) = ServerName::new(&name) {
                item.server = name;
            }
        }
    }
}

impl HasReferences for GroupSetup {
    fn visit(&mut self, visitor: &mut ReferenceVisitor<'_>) {
        visitor.names(
            "owns",
            ReferenceTarget::Server,
            ReferenceStrength::Attached,
            &mut self.owns,
        );
    }
}

impl HasReferences for UserSetup {
    fn visit(&mut self, visitor: &mut ReferenceVisitor<'_>) {
        visitor.names(
            "groups",
            ReferenceTarget::Group,
            ReferenceStrength::Attached,
            &mut self.groups,
        );
    }
}

impl HasReferences for NewAccessRule {
    fn visit(&mut self, visitor: &mut ReferenceVisitor<'_>) {
        for caller in &mut self.callers {
            visitor.caller("callers", ReferenceStrength::Later, caller);
        }
        for approver in &mut self.approvers {
            if let RuleApprover::Other(caller) = approver {
                visitor.caller("approvers", ReferenceStrength::Later, caller);
            }
        }
        visitor.names(
            "servers",
            ReferenceTarget::ServerOrVirtual,
            ReferenceStrength::OneOrPattern,
            &mut self.servers,
        );
        visitor.names(
            "except_servers",
            ReferenceTarget::ServerOrVirtual,
            ReferenceStrength::Attached,
            self.except_servers.iter_mut().flatten(),
        );
        visitor.names(
            "after",
            ReferenceTarget::Server,
            ReferenceStrength::OneOrPattern,
            &mut self.after,
        );
        visitor.tools("tools", ReferenceStrength::Prefix, &mut self.tools);
    }
}

impl HasReferences for LimitDefinition {
    fn visit(&mut self, visitor: &mut ReferenceVisitor<'_>) {
        // Keys and accounts without a user count as users of their own.
        if let Some(user) = &mut self.user {
            if let Some(mut key) = user.strip_prefix("key:").map(str::to_owned) {
                visitor.names("user", ReferenceTarget::Key, ReferenceStrength::Later, [&mut key]);
                *user = format!("key:{key}");
            } else if user.contains(':') || user == ANONYMOUS {
                visitor.names("user", ReferenceTarget::Account, ReferenceStrength::Later, [user]);
            } else {
                visitor.names("user", ReferenceTarget::User, ReferenceStrength::One, [user]);
            }
        }
        visitor.names(
            "group",
            ReferenceTarget::Group,
            ReferenceStrength::One,
            &mut self.group,
        );
        visitor.names(
            "key",
            ReferenceTarget::Key,
            ReferenceStrength::Later,
            &mut self.key,
        );
        visitor.names(
            "server",
            ReferenceTarget::ServerOrVirtual,
            ReferenceStrength::OneOrPattern,
            &mut self.server,
        );
        visitor.names(
            "model",
            ReferenceTarget::LanguageModel,
            ReferenceStrength::Later,
            &mut self.model,
        );
        visitor.tools("tool", ReferenceStrength::Prefix, &mut self.tool);
        for (mut tool, price) in std::mem::take(&mut self.prices) {
            visitor.tools("prices", ReferenceStrength::Later, [&mut tool]);
            self.prices.insert(tool, price);
        }
    }
}

impl HasReferences for GuardDefinition {
    fn visit(&mut self, visitor: &mut ReferenceVisitor<'_>) {
        let target = if self.hold_changed_tools {
            ReferenceTarget::Server
        } else {
            ReferenceTarget::ServerOrVirtual
        };
        visitor.names(
            "servers",
            target,
            ReferenceStrength::OneOrPattern,
            &mut self.servers,
        );
        visitor.tools("tools", ReferenceStrength::Prefix, &mut self.tools);
    }
}

impl HasReferences for Expectation {
    fn visit(&mut self, visitor: &mut ReferenceVisitor<'_>) {
        // A statement about a pattern or an unknown key would hold whatever the rules say.
        visitor.caller("caller", ReferenceStrength::One, &mut self.caller);
        visitor.names(
            "server",
            ReferenceTarget::ServerOrVirtual,
            ReferenceStrength::One,
            [&mut self.server],
        );
        visitor.tools("tool", ReferenceStrength::Prefix, &mut self.tool);
    }
}

impl HasReferences for KeyScope {
    fn visit(&mut self, visitor: &mut ReferenceVisitor<'_>) {
        let target = ReferenceTarget::ServerOrVirtual;
        let need = ReferenceStrength::OneOrPattern;
        visitor.names("servers", target, need, &mut self.servers);
        visitor.names("virtual_servers", target, need, &mut self.virtual_servers);
        visitor.tools("tools", ReferenceStrength::Prefix, &mut self.tools);
    }
}

impl HasReferences for AccessSetup {
    fn visit(&mut self, visitor: &mut ReferenceVisitor<'_>) {
        for (field, names) in [
            ("open_servers", &mut self.open_servers),
            ("admin_servers", &mut self.admin_servers),
            ("closed_servers", &mut self.closed_servers),
        ] {
            visitor.names(field, ReferenceTarget::Server, ReferenceStrength::Attached, names);
        }
    }
}

impl HasReferences for AssistantSetup {
    fn visit(&mut self, visitor: &mut ReferenceVisitor<'_>) {
        let target = ReferenceTarget::LanguageModel;
        visitor.names(
            "default_model",
            target,
            ReferenceStrength::Attached,
            &mut self.default_model,
        );
        visitor.names(
            "fallback_model",
            target,
            ReferenceStrength::Attached,
            &mut self.fallback_model,
        );
    }
}
