//! Gives placeholders their values, as far as the file and the node have them. The user has to set the others.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::example::examples;
use super::placeholder::{Placeholder, PlaceholderKind, TextPiece, pieces};
use crate::draft::missing::{EXAMPLE, MissingValue, escaped, own_variable};
use crate::import::ImportContext;

/// How deep defaults contain further placeholders.
const DEFAULTS_DEPTH_MAX: u32 = 4;

/// The values of one server.
pub(super) struct ServerValues<'a> {
    context: &'a ImportContext,
    inputs: Option<&'a Value>,
    /// The value of `${workspaceFolder}`.
    pub project: Option<&'a str>,
    /// Variables that the entry sets to a text without placeholders.
    own: BTreeMap<String, String>,
    /// Whether other texts refer to these variables, or contain their values.
    refers_to_own: bool,
    pub missing: Vec<MissingValue>,
    /// Placeholders for which the file gives a default.
    pub defaults: BTreeSet<String>,
    /// Placeholders that this node has filled in.
    pub of_node: BTreeSet<String>,
    depth: u32,
}

impl<'a> ServerValues<'a> {
    pub fn new(
        context: &'a ImportContext,
        inputs: Option<&'a Value>,
        own: BTreeMap<String, String>,
        refers_to_own: bool,
    ) -> Self {
        Self {
            context,
            inputs,
            project: None,
            own,
            refers_to_own,
            missing: Vec::new(),
            defaults: BTreeSet::new(),
            of_node: BTreeSet::new(),
            depth: 0,
        }
    }

    /// A text as a template that refers to missing values. `variable` is the variable whose value the text is.
    pub fn template(&mut self, text: &str, variable: Option<&str>) -> String {
        let mut template = String::with_capacity(text.len());
        for piece in pieces(text) {
            match piece {
                TextPiece::Text(text) => self.push_text(&mut template, text, variable),
                TextPiece::Secret(reference) => template.push_str(reference),
                TextPiece::Placeholder(placeholder) => {
                    template.push_str(&self.value(&placeholder, variable));
                }
            }
        }
        template
    }

    /// Adds a text. Examples in it are values that the user has forgotten to set.
    fn push_text(&mut self, template: &mut String, text: &str, variable: Option<&str>) {
        let mut end = 0;
        for example in examples(text) {
            template.push_str(&escaped(&text[end..example.start]));
            end = example.end;
            let example = &text[example];
            let (name, label) = match variable {
                Some(variable) if example == text => (variable, format!("the variable {variable}")),
                _ => (
                    example.trim_matches(['<', '>']),
                    format!("the value for {example}"),
                ),
            };
            let hint = format!("the file has only the example {example}");
            template.push_str(&self.lack(MissingValue::new(EXAMPLE, name, label, Some(hint))));
        }
        template.push_str(&escaped(&text[end..]));
    }

    /// A text for a program that fills in variables itself, such as a shell. Says which variables the program needs.
    pub fn template_for_shell(&mut self, text: &str) -> (String, Vec<String>) {
        let mut template = String::new();
        let mut needed = Vec::new();
        // In a script, `<in >out` is no example.
        let is_header = text
            .split_once(':')
            .is_some_and(|(name, _)| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-'));
        for piece in pieces(text) {
            match piece {
                TextPiece::Placeholder(placeholder) if placeholder.kind == PlaceholderKind::Shell => {
                    template.push_str(&escaped(placeholder.text));
                    let name = placeholder.name;
                    let is_known = self.own.contains_key(name) || self.context.variables.contains_key(name);
                    let is_assigned = text.contains(&format!("{name}="));
                    if !is_known && !is_assigned && placeholder.default.is_none() {
                        needed.push(name.to_owned());
                    }
                }
                TextPiece::Text(text) if is_header => self.push_text(&mut template, text, None),
                TextPiece::Text(text) => template.push_str(&escaped(text)),
                TextPiece::Secret(reference) => template.push_str(reference),
                TextPiece::Placeholder(placeholder) => template.push_str(&self.value(&placeholder, None)),
            }
        }
        (template, needed)
    }

    /// The reference to an environment variable of the client.
    pub fn variable(&mut self, name: &str) -> String {
        let label = format!("the environment variable {name}");
        self.lack(MissingValue::new("env", name, label, None))
    }

    fn value(&mut self, placeholder: &Placeholder<'_>, variable: Option<&str>) -> String {
        let name = placeholder.name;
        match placeholder.kind {
            PlaceholderKind::Input => self.input(name),
            PlaceholderKind::Client => self.client_value(placeholder),
            PlaceholderKind::Shell | PlaceholderKind::Variable => {
                if variable != Some(name)
                    && let Some(own) = self.own.get(name).cloned()
                {
                    return if self.refers_to_own {
                        own_variable(name)
                    } else {
                        self.template(&own, Some(name))
                    };
                }
                if let Some(value) = self.context.variables.get(name) {
                    self.of_node.insert(placeholder.text.to_owned());
                    return escaped(value);
                }
                match placeholder.default {
                    Some(default) if self.depth < DEFAULTS_DEPTH_MAX => {
                        self.defaults.insert(format!("${{{name}}}"));
                        self.depth += 1;
                        let template = self.template(default, variable);
                        self.depth -= 1;
                        template
                    }
                    _ => self.variable(name),
                }
            }
        }
    }

    fn input(&mut self, id: &str) -> String {
        let inputs = self.inputs.and_then(Value::as_array).into_iter().flatten();
        let input = inputs.into_iter().find(|input| input["id"].as_str() == Some(id));
        let text = |member: &str| {
            input
                .and_then(|input| input[member].as_str())
                .filter(|text| !text.is_empty())
        };
        if let Some(default) = text("default") {
            self.defaults.insert(format!("${{input:{id}}}"));
            return escaped(default);
        }
        let hint = text("description").map(str::to_owned);
        self.lack(MissingValue::new("input", id, format!("the input {id}"), hint))
    }

    fn client_value(&mut self, placeholder: &Placeholder<'_>) -> String {
        let name = placeholder.name;
        if name == "workspaceFolder"
            && let Some(project) = self.project
        {
            self.defaults.insert(format!("{} ({project})", placeholder.text));
            return escaped(project);
        }
        let home = ["HOME", "USERPROFILE"]
            .iter()
            .find_map(|name| self.context.variables.get(*name));
        match (name, home) {
            ("/" | "pathSeparator", _) => return "/".to_owned(),
            ("userHome", Some(home)) => {
                self.of_node.insert(placeholder.text.to_owned());
                return escaped(home);
            }
            _ => {}
        }
        let hint = match name.split_once(':') {
            Some(("file", path)) => format!("the content of {path}"),
            Some(("command" | "config", _)) => {
                format!("the value that the client uses for {}", placeholder.text)
            }
            _ => "a path on the machine that runs the server".to_owned(),
        };
        self.lack(MissingValue::new(
            "variable",
            name,
            format!("the value of {name}"),
            Some(hint),
        ))
    }

    fn lack(&mut self, missing: MissingValue) -> String {
        let reference = missing.reference();
        if !self.missing.contains(&missing) {
            self.missing.push(missing);
        }
        reference
    }
}
