//! What a tool says of itself and of its arguments.

use serde_json::Value;
use troupe_tools::schema;
use troupe_tools::schema::{Parameter, ValueKind};
use troupe_tools::{ToolDocument, effect};
use troupe_words::analysis;

use super::vocabulary::{DATA, Role, RoleRule, WORDS, is_among, is_changing};

/// The part of a description that is read, in bytes.
const DESCRIPTION_BYTES_MAX: usize = 600;

/// The terms of a tool.
pub struct Profile {
    /// Of its name; without the name of its server, unless that is all that it says.
    pub name: Vec<String>,
    /// Of its name, title, server and first sentence.
    pub head: Vec<String>,
    /// Of these and its description.
    pub all: Vec<String>,
    /// Its first sentence, in lower case.
    pub purpose: String,
    /// The verbs for what it changes.
    pub verbs: Vec<String>,
    pub may_change: bool,
    /// Whether it is known to change something. Many tools only fail to say that they do not.
    pub acts: bool,
    pub overwrites: bool,
}

fn beginning(text: &str) -> &str {
    &text[..text.floor_char_boundary(DESCRIPTION_BYTES_MAX)]
}

fn words(text: &str) -> Vec<String> {
    analysis::spaced(text).split(' ').map(str::to_lowercase).collect()
}

impl Profile {
    pub fn of(tool: &ToolDocument) -> Self {
        let description = beginning(tool.description.trim());
        let first = description
            .lines()
            .next()
            .unwrap_or_default()
            .split(". ")
            .next()
            .unwrap_or_default();
        let title = tool.title.as_deref().unwrap_or_default();
        let server = analysis::terms(&tool.server);
        let head = analysis::index_terms(&format!("{} {title} {} {first}", tool.name, tool.server));
        let mut name = analysis::terms(&tool.name);
        let is_telling = |term: &String| !WORDS.generic.has_term(term) && !WORDS.looking.has_term(term);
        if name.iter().any(|term| !server.contains(term) && is_telling(term)) {
            name.retain(|term| !server.contains(term));
        }
        // In `pay_order` and "Pays an order", "order" is a noun.
        let named = words(&tool.name);
        let described = words(first);
        let is_verb = |word: &&String| is_changing(word) || word.strip_suffix('s').is_some_and(is_changing);
        let joined = described
            .windows(2)
            .filter(|pair| matches!(&*pair[0], "and" | "or" | "completely"));
        let verbs = joined
            .map(|pair| &pair[1])
            .chain(described.first())
            .filter(is_verb);
        let verbs = verbs.chain(named.iter().find(|word| is_changing(word)));
        let mut verbs: Vec<String> = verbs.flat_map(|word| analysis::terms(word)).collect();
        let may_change = effect::may_change_something(tool);
        let acts = may_change && (tool.hints.says_it_changes || !verbs.is_empty());
        if acts && !named.iter().any(|word| is_changing(word)) {
            verbs.extend(
                name.first()
                    .cloned()
                    .into_iter()
                    .chain(analysis::terms(first).into_iter().take(1)),
            );
        }
        let all = [head.clone(), analysis::index_terms(description)].concat();
        let overwrites = may_change && head.iter().any(|term| term == "overwrit");
        Self {
            name,
            head,
            all,
            purpose: first.to_lowercase(),
            verbs,
            may_change,
            acts,
            overwrites,
        }
    }

    /// Whether a term says what the tool is about.
    pub fn is_subject(&self, term: &str) -> bool {
        let is_verb =
            WORDS.looking.has_term(term) || (is_among(term, &self.verbs) && self.acts && !self.is_noun(term));
        !is_verb
            && !WORDS.generic.has_term(term)
            && !WORDS.filler.has_term(term)
            && is_among(term, &self.head)
    }

    /// "Mail" and "schedule" are verbs, and words for what a tool is about too.
    fn is_noun(&self, term: &str) -> bool {
        let is_verb = |known: &&String| is_among(known, &self.verbs);
        let nouns: Vec<String> = self
            .head
            .iter()
            .filter(|known| !is_verb(known))
            .cloned()
            .collect();
        let has = |terms: &[String]| terms.iter().any(|known| known == term);
        !has(&self.verbs) && (has(&self.head) || is_among(term, &nouns))
    }
}

/// An argument, with the kind of value that it takes.
pub struct Slot<'a> {
    pub parameter: Parameter<'a>,
    pub role: Role,
    /// The words of its name, in lower case.
    pub words: Vec<String>,
    /// The terms of its name.
    pub terms: Vec<String>,
    /// Its description, in lower case.
    pub described: String,
}

impl<'a> Slot<'a> {
    pub fn all(input_schema: &'a Value, tool: &ToolDocument) -> Vec<Self> {
        let about = format!("{} {} {}", tool.server, tool.name, beginning(&tool.description)).to_lowercase();
        let slot = |parameter: Parameter<'a>| {
            let mut slot = Self {
                role: Role::Other,
                words: words(parameter.name),
                terms: analysis::terms(parameter.name),
                described: beginning(parameter.description).to_lowercase(),
                parameter,
            };
            slot.role = slot.role_in(&about);
            slot
        };
        schema::parameters(input_schema).into_iter().map(slot).collect()
    }

    fn role_in(&self, about: &str) -> Role {
        let item = self.parameter.items.and_then(|items| items["type"].as_str());
        match (self.parameter.kind, item) {
            _ if !self.choices().is_empty() => Role::Choice,
            (ValueKind::Boolean, _) => Role::Flag,
            (ValueKind::Integer | ValueKind::Number, _) | (_, Some("integer" | "number")) => Role::Number,
            (ValueKind::Text, _) | (_, Some("string")) => {
                let format = self.parameter.format.unwrap_or_default();
                let rule = DATA.roles.iter().find(|rule| rule.formats.has(format));
                let rule = rule.or_else(|| DATA.roles.iter().find(|rule| self.meets(rule, about)));
                rule.map_or(Role::Text, |rule| rule.role)
            }
            _ => Role::Other,
        }
    }

    fn meets(&self, rule: &RoleRule, about: &str) -> bool {
        let is_described = |part: &String| self.described.contains(part);
        (rule.names.is_empty() || self.words.iter().any(|word| rule.names.has(word)))
            && (rule.ends.is_empty() || self.words.last().is_some_and(|word| rule.ends.has(word)))
            && (rule.described.is_empty() || rule.described.iter().any(is_described))
            && (rule.about.is_empty()
                || rule
                    .about
                    .iter()
                    .any(|part| about.contains(part) || is_described(part)))
    }

    /// Whether its name is that of an ID or a key, whatever its type.
    pub fn is_identifier(&self) -> bool {
        let is_met = |rule: &RoleRule| rule.role == Role::Code && self.meets(rule, "");
        DATA.roles.iter().any(is_met)
    }

    pub fn is_list(&self) -> bool {
        self.parameter.kind == ValueKind::Array
    }

    pub fn choices(&self) -> Vec<&'a Value> {
        let of_items = self.parameter.items.and_then(|items| items["enum"].as_array());
        self.parameter
            .choices
            .iter()
            .copied()
            .chain(of_items.into_iter().flatten())
            .collect()
    }

    /// Whether a word such as "from" introduces its value.
    pub fn follows(&self, word: &str) -> bool {
        DATA.introduces
            .get(word)
            .is_some_and(|names| self.words.iter().any(|word| names.has(word)))
    }

    /// The value that the schema gives a required argument for which the question has none.
    pub fn default(&self) -> Option<Value> {
        if let [only] = self.parameter.choices.as_slice() {
            return Some((*only).clone());
        }
        // "Use 'primary' for the main calendar", "Use 'UTC' if no timezone is provided"
        let quoted = self
            .parameter
            .description
            .split_once("se '")
            .and_then(|(_, rest)| rest.split_once('\''));
        let described =
            quoted.filter(|(value, rest)| matches!(*value, "primary" | "me") || rest.contains(" if no"));
        self.parameter
            .default
            .cloned()
            .or(described.map(|(value, _)| value.into()))
    }
}
