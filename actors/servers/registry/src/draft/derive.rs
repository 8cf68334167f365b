//! How a server can be reached according to its manifest.
//!
//! A remote that speaks streamable HTTP is preferred, then one that speaks server-sent events, then the first package that
//! can be started: npm through `npx`, PyPI through `uvx`, OCI images through `docker run`, NuGet through `dnx`, MCP bundles
//! by the node itself ([`package`]). No text is ever passed to a shell.

mod package;

use std::collections::BTreeMap;

use troupe_protocol::access::SecretTemplate;
use troupe_protocol::server::validate::braced_names;
use troupe_protocol::server::{Input, KeyValueInput, Package, Remote, ServerJson, TransportKind};

pub(crate) use package::{ArgumentReceiver, is_bare_flag};

use super::missing::{MissingValue, escaped, inline};
use super::{DraftTransport, DraftValue, DraftValues};

/// Values that a user gives beside a manifest.
#[derive(Debug, Default)]
pub(crate) struct SuppliedValues {
    pub headers: DraftValues,
    pub env: DraftValues,
}

/// What a manifest says of how to reach its server.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct DerivedTransport {
    /// Refers to the missing values as secrets.
    pub transport: Option<DraftTransport>,
    /// Required inputs without a value.
    pub missing: Vec<MissingValue>,
    pub unusable: Vec<UnusableTransport>,
}

/// A remote or a package that cannot be used.
#[derive(Debug, PartialEq, thiserror::Error)]
#[error("{list}[{index}].{fault}")]
pub(crate) struct UnusableTransport {
    /// `remotes` or `packages`.
    list: &'static str,
    index: usize,
    /// The field, and what is wrong with it.
    pub fault: String,
}

/// How to reach the server of a manifest. Of several ways the first that lacks no input is taken, else the first.
pub(crate) fn transport(manifest: &ServerJson, given: &SuppliedValues) -> DerivedTransport {
    let mut ways = Vec::new();
    let mut unusable = Vec::new();
    // The older transport is for servers that offer no other.
    let (older, current): (Vec<_>, Vec<_>) = manifest
        .remotes
        .iter()
        .enumerate()
        .partition(|(_, remote)| remote.kind == TransportKind::Sse);
    let remotes = current.into_iter().chain(older);
    let remotes = remotes.map(|(index, remote)| from_remote(index, remote, given));
    let from_package = |(index, package): (usize, &Package)| {
        package::transport(package, given).map_err(|fault| UnusableTransport {
            list: "packages",
            index,
            fault,
        })
    };
    // The settings that a bundle requires are not in the entry: bundles are for servers that offer nothing else.
    let packages = manifest.packages.iter().enumerate();
    let (bundles, packages): (Vec<_>, Vec<_>) =
        packages.partition(|(_, package)| package.registry_type == package::BUNDLE);
    let others: Vec<_> = remotes.chain(packages.into_iter().map(from_package)).collect();
    let needs_bundle = !others.iter().any(Result::is_ok);
    let bundles = if needs_bundle { bundles } else { Vec::new() };
    let bundles = bundles.into_iter().map(from_package);
    for way in others.into_iter().chain(bundles) {
        match way {
            Ok(way) => ways.push(way),
            Err(error) => unusable.push(error),
        }
    }
    let best = ways.iter().position(|way| way.missing.is_empty()).unwrap_or(0);
    let chosen = ways.into_iter().nth(best).unwrap_or_default();
    DerivedTransport { unusable, ..chosen }
}

fn from_remote(
    index: usize,
    remote: &Remote,
    given: &SuppliedValues,
) -> Result<DerivedTransport, UnusableTransport> {
    if remote.kind == TransportKind::Stdio {
        return Err(UnusableTransport {
            list: "remotes",
            index,
            fault: "type must not be `stdio`".to_owned(),
        });
    }
    let mut inputs = InputResolver::default();
    let url = inline(inputs.filled(&remote.url, &remote.variables, BracePolicy::Variables, "the URL"));
    let mut headers = given.headers.clone();
    inputs.add("header", &remote.headers, &mut headers);
    let transport = match remote.kind {
        TransportKind::Sse => DraftTransport::Sse { url, headers },
        _ => DraftTransport::StreamableHttp { url, headers },
    };
    Ok(DerivedTransport {
        transport: Some(transport),
        missing: inputs.missing,
        unusable: Vec::new(),
    })
}

/// What `{name}` means where no variable of this name is declared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum BracePolicy {
    /// Text, as the schema says.
    Text,
    /// A variable: braces make no sense in a URL or a header.
    Variables,
}

/// Finds the values of inputs and collects the missing ones.
#[derive(Debug, Default)]
struct InputResolver {
    missing: Vec<MissingValue>,
}

impl InputResolver {
    /// The value of an input as a template; nothing for an optional input without a value.
    fn value(&mut self, input: &Input, kind: &'static str, name: &str) -> Option<String> {
        let label = format!("the {} {name}", word_for(kind));
        let is_required = input.is_required == Some(true);
        if let Some(template) = &input.value {
            let braces = if kind == "header" {
                BracePolicy::Variables
            } else {
                BracePolicy::Text
            };
            let variables = &input.variables;
            let lacking = braced_names(template)
                .into_iter()
                .filter(|name| lacks(variables, name, braces));
            let is_needed = |name: &str| {
                let variable = variables.get(name);
                variable.is_none_or(|variable| variable.is_required == Some(true))
            };
            let lacking: Vec<&str> = lacking.collect();
            if !lacking.is_empty() && !is_required && !lacking.into_iter().any(is_needed) {
                return None;
            }
            return Some(self.filled(template, variables, braces, &label));
        }
        match &input.default {
            Some(default) if !(is_required && default.is_empty()) => Some(escaped(default)),
            _ => is_required.then(|| self.lack(kind, name, label, input)),
        }
    }

    /// A template of a manifest with the values of its variables.
    fn filled(
        &mut self,
        template: &str,
        variables: &BTreeMap<String, Input>,
        braces: BracePolicy,
        label: &str,
    ) -> String {
        let mut text = String::new();
        let mut rest = template;
        while let Some((before, after)) = rest.split_once('{') {
            let Some((name, behind)) = after.split_once('}') else {
                break;
            };
            if lacks(variables, name, braces) {
                // `${NAME}` is a common mistake for `{NAME}`.
                let before = if variables.contains_key(name) {
                    before
                } else {
                    before.strip_suffix('$').unwrap_or(before)
                };
                text.push_str(&escaped(before));
                let input = variables.get(name).cloned().unwrap_or_default();
                text.push_str(&self.lack("input", name, format!("{name} in {label}"), &input));
            } else {
                text.push_str(&escaped(before));
                let value = variables.get(name).and_then(literal);
                text.push_str(&escaped(&value.unwrap_or_else(|| format!("{{{name}}}"))));
            }
            rest = behind;
        }
        text.push_str(&escaped(rest));
        text
    }

    /// Notes a missing value and gives the reference to it.
    fn lack(&mut self, kind: &'static str, name: &str, label: String, input: &Input) -> String {
        let missing = MissingValue::new(kind, name, label, hint(input));
        let reference = missing.reference();
        if !self.missing.contains(&missing) {
            self.missing.push(missing);
        }
        reference
    }

    /// Adds the values of headers or variables to those that the user gave.
    fn add(&mut self, kind: &'static str, inputs: &[KeyValueInput], values: &mut DraftValues) {
        for KeyValueInput { name, input } in inputs {
            if values.contains_key(name) {
                continue;
            }
            if let Some(value) = self.value(input, kind, name) {
                values.insert(name.clone(), DraftValue::Keep(template(value)));
            }
        }
    }
}

fn template(text: String) -> SecretTemplate {
    SecretTemplate::new(text.as_str()).unwrap_or_else(|_| SecretTemplate::literal(&text))
}

fn word_for(kind: &str) -> &str {
    match kind {
        "env" => "variable",
        kind => kind,
    }
}

/// Whether a name in braces stands for a missing value.
fn lacks(variables: &BTreeMap<String, Input>, name: &str, braces: BracePolicy) -> bool {
    match variables.get(name) {
        Some(variable) => literal(variable).is_none(),
        None => braces == BracePolicy::Variables && is_identifier(name),
    }
}

fn is_identifier(name: &str) -> bool {
    !name.is_empty()
        && name
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.'))
}

/// The value that a manifest itself gives for a variable.
fn literal(input: &Input) -> Option<String> {
    let value = input.value.as_ref().or(input.default.as_ref());
    value.filter(|value| !value.is_empty()).cloned()
}

/// What a person should know to give a value.
fn hint(input: &Input) -> Option<String> {
    let choices = (!input.choices.is_empty()).then(|| format!("one of {}", input.choices.join(", ")));
    let example = input
        .placeholder
        .as_ref()
        .map(|example| format!("such as {example}"));
    let parts: Vec<String> = [input.description.clone(), choices, example]
        .into_iter()
        .flatten()
        .filter(|part| !part.trim().is_empty())
        .collect();
    (!parts.is_empty()).then(|| parts.join("; "))
}

#[cfg(test)]
mod tests;
