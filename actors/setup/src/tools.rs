//! Finds the names of tools and arguments in a setup that the servers do not have. Pure.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock};

use troupe_policy::arguments_read_by;
use troupe_protocol::access::{NewAccessRule, RuleEffect};
use troupe_protocol::condition::may_have_argument;
use troupe_protocol::pattern::{matches, names_tool, without_server};
use troupe_protocol::server::name::BUILTIN_SERVER;
use troupe_protocol::setup::{Expectation, Setup};
use troupe_protocol::virtual_server::VirtualKind;
use troupe_tools::document::ToolDocument;

use crate::files::{FileFault, closest};

/// The tools of the servers that have listed them, and that the setup leaves as they are.
pub(super) struct KnownTools<'a> {
    of_server: HashMap<&'a str, Vec<&'a ToolDocument>>,
    before: &'a Setup,
    after: &'a Setup,
    /// Leaves out patterns, which may be meant for later, and conditions.
    has_only_names: bool,
}

impl<'a> KnownTools<'a> {
    pub fn new(listed: &'a [Arc<ToolDocument>], before: &'a Setup, after: &'a Setup) -> Self {
        let mut of_server: HashMap<&str, Vec<&ToolDocument>> = HashMap::new();
        for tool in listed {
            of_server.entry(&tool.server).or_default().push(tool);
        }
        of_server.retain(|name, _| before.servers.get(*name) == after.servers.get(*name));
        Self {
            of_server,
            before,
            after,
            has_only_names: false,
        }
    }

    /// For a state instead of a change: doubts the exact names of tools in all objects.
    pub fn of_state(listed: &'a [Arc<ToolDocument>], setup: &'a Setup) -> Self {
        static NOTHING: LazyLock<Setup> = LazyLock::new(Setup::default);
        Self {
            before: &NOTHING,
            has_only_names: true,
            ..Self::new(listed, setup, setup)
        }
    }

    /// The expectation with the name that its tool has at the server. With a misspelt tool, it would hold whatever the rules say.
    pub fn resolved(&self, name: &str, expectation: &Expectation) -> Result<Expectation, FileFault> {
        let server = expectation.server.as_str();
        let Some(given) = expectation.tool.as_deref() else {
            return Ok(expectation.clone());
        };
        let fault = |text: String| FileFault::at(&["expectations", name, "tool"], text);
        if given.contains('*') {
            return Err(fault(
                "must be one tool, not a pattern; without `tool`, the expectation is about all tools"
                    .to_owned(),
            ));
        }
        let virtual_server = self.after.virtual_servers.get(server);
        let known: Option<Vec<&str>> = match virtual_server {
            Some(definition) if !self.after.servers.contains_key(server) => {
                let tools = definition
                    .items
                    .iter()
                    .filter(|item| item.kind() == VirtualKind::Tool);
                let is_known = !tools.clone().any(|item| item.is_whole());
                is_known.then(|| tools.map(|item| item.exposed_name()).collect())
            }
            _ => self
                .of_server
                .get(server)
                .map(|tools| tools.iter().map(|tool| tool.name.as_str()).collect()),
        };
        let tool = match &known {
            None => without_server(given, server).unwrap_or(given),
            Some(known) => known
                .iter()
                .find(|tool| names_tool(given, server, tool))
                .ok_or_else(|| fault(no_tool(given, known.iter().copied())))?,
        };
        Ok(Expectation {
            tool: Some(tool.to_owned()),
            ..expectation.clone()
        })
    }

    /// Probable mistakes in the rules, guards, limits and virtual servers that change. They are no errors, because tools can come later.
    pub fn doubts(&self) -> Vec<FileFault> {
        let mut doubts = Vec::new();
        for (name, rule) in self
            .after
            .rules
            .iter()
            .filter(|(name, rule)| self.before.rules.get(*name) != Some(rule))
        {
            doubts.extend(self.doubts_of_rule(name, rule));
        }
        for (name, guard) in &self.after.guards {
            if self.before.guards.get(name) != Some(guard) {
                doubts.extend(self.doubts_of_tools(["guards", name, "tools"], &guard.servers, &guard.tools));
            }
        }
        for (name, limit) in &self.after.limits {
            if self.before.limits.get(name) != Some(limit) {
                doubts.extend(self.doubts_of_tools(
                    ["limits", name, "tool"],
                    limit.server.as_slice(),
                    limit.tool.as_slice(),
                ));
            }
        }
        let virtual_servers = self.after.virtual_servers.iter();
        for (name, server) in
            virtual_servers.filter(|(name, server)| self.before.virtual_servers.get(*name) != Some(server))
        {
            for item in server
                .items
                .iter()
                .filter(|item| item.kind() == VirtualKind::Tool)
            {
                let tools = if !item.is_whole() {
                    self.of_server.get(item.server.as_str())
                } else {
                    None
                };
                if let Some(tools) = tools.filter(|tools| tools.iter().all(|tool| tool.name != item.name)) {
                    let text = no_tool(&item.name, tools.iter().map(|tool| tool.name.as_str()));
                    doubts.push(FileFault::at(&["virtual_servers", name, "items"], text));
                }
            }
        }
        doubts
    }

    /// Guards and limits select tools as rules do, but no server means all servers.
    fn doubts_of_tools(&self, path: [&str; 3], servers: &[String], tools: &[String]) -> Vec<FileFault> {
        let mut rule = NewAccessRule::new(RuleEffect::Deny, Vec::new(), servers.to_vec());
        rule.servers.extend(servers.is_empty().then(|| "*".to_owned()));
        rule.tools = tools.to_vec();
        let doubts = self.doubts_of_rule("", &rule).into_iter();
        doubts.map(|doubt| FileFault::at(&path, doubt.text)).collect()
    }

    fn doubts_of_rule(&self, name: &str, rule: &NewAccessRule) -> Vec<FileFault> {
        let mut doubts = Vec::new();
        let Some(mut tools) = self.at_servers_of(rule) else {
            return doubts;
        };
        let fits = |pattern: &str, tool: &ToolDocument| names_tool(pattern, &tool.server, &tool.name);
        for pattern in rule
            .tools
            .iter()
            .filter(|pattern| !(self.has_only_names && pattern.contains('*')))
            .filter(|pattern| !tools.iter().any(|tool| fits(pattern, tool)))
        {
            let text = no_tool(pattern, tools.iter().map(|tool| tool.name.as_str()));
            doubts.push(FileFault::of_unknown_name(
                &["rules", name, "tools"],
                text,
                pattern,
            ));
        }
        if self.has_only_names {
            return doubts;
        }
        tools.retain(|tool| rule.tools.is_empty() || rule.tools.iter().any(|pattern| fits(pattern, tool)));
        for argument in rule
            .condition
            .iter()
            .flat_map(|condition| arguments_read_by(condition))
        {
            if !tools
                .iter()
                .any(|tool| may_have_argument(&tool.input_schema.read(), &argument.name))
            {
                let text = format!("no tool of the rule has the argument `{}`", argument.name);
                doubts.push(FileFault::at(&["rules", name, "condition"], text));
            }
        }
        doubts
    }

    /// The tools of a rule's servers, if the rule depends on them and all are known.
    fn at_servers_of(&self, rule: &NewAccessRule) -> Option<Vec<&'a ToolDocument>> {
        if self.of_server.is_empty() || (rule.tools.is_empty() && rule.condition.is_none()) {
            return None;
        }
        let is_named = |server: &&str| rule.servers.iter().any(|pattern| matches(pattern, server));
        if rule
            .servers
            .iter()
            .any(|name| self.after.virtual_servers.contains_key(name))
        {
            return None;
        }
        let enabled = self
            .after
            .servers
            .iter()
            .filter(|(_, server)| server.enabled != Some(false));
        let mut tools = Vec::new();
        for server in enabled.map(|(name, _)| name.as_str()).filter(is_named) {
            tools.extend(self.of_server.get(server)?);
        }
        if is_named(&BUILTIN_SERVER) {
            tools.extend(self.of_server.get(BUILTIN_SERVER).into_iter().flatten());
        }
        (!tools.is_empty()).then_some(tools)
    }
}

fn no_tool<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> String {
    format!("no tool matches `{name}`{}", closest(name, known))
}
