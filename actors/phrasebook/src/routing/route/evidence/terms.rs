//! The terms with which a tool describes itself, and how much each says of it.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

use crate::routing::synonyms;
use troupe_assistant::tools::document::ToolDocument;
use troupe_assistant::words::analysis;

/// How much of a description and of the arguments' descriptions is looked at, in characters each.
const DESCRIPTION_CHARS_MAX: usize = 600;
/// Words for what is done, and for what every tool has to do with. What they are about tells tools apart.
const GENERIC_TERMS: &str = "get list show read find search look see create add make new update edit change modify set delete \
                             remove cancel close open write save send run execute use do start stop check fetch retrieve put move \
                             copy convert view describe all data name item thing number type current specific id result query text \
                             value";
/// Words in the names of arguments that take a date.
const DATES: [&str; 6] = ["date", "day", "days", "since", "until", "when"];
/// What a word counts that means about the same.
const SYNONYM_SHARE: f32 = 0.85;

pub(super) static GENERIC: LazyLock<HashSet<String>> =
    LazyLock::new(|| analysis::terms(GENERIC_TERMS).into_iter().collect());

/// The terms with which a tool describes itself.
pub(super) struct ToolTerms {
    pub name: Vec<String>,
    /// Each with how much it says of the tool, from 0 to 1.
    shares: HashMap<String, f32>,
    pub takes_date: bool,
}

impl ToolTerms {
    pub fn of(tool: &ToolDocument) -> Self {
        let beginning = |text: &str| text.chars().take(DESCRIPTION_CHARS_MAX).collect::<String>();
        let name = analysis::terms(&tool.name);
        let description = beginning(tool.description.trim());
        let first_sentence = description.split('\n').next().unwrap_or_default();
        let first_sentence = first_sentence.split(". ").next().unwrap_or_default();
        let schema = tool.input_schema.read();
        let properties = schema.get("properties").and_then(serde_json::Value::as_object);
        let parameters: Vec<&str> = properties
            .into_iter()
            .flat_map(|properties| properties.keys())
            .map(String::as_str)
            .collect();
        let parameters = analysis::spaced(&parameters.join(" ")).to_lowercase();
        let mut shares: HashMap<String, f32> = HashMap::new();
        for (text, share) in [
            (&*tool.name, 1.0),
            (first_sentence, 1.0),
            (tool.title.as_deref().unwrap_or_default(), 1.0),
            (&*tool.server, 0.9),
            (&*description, 0.6),
            (&*parameters, 0.6),
            (&*beginning(&tool.parameters_text()), 0.4),
        ] {
            for term in analysis::terms(text) {
                shares.entry(term).or_insert(share);
            }
        }
        Self {
            name,
            shares,
            takes_date: parameters.split(' ').any(|word| DATES.contains(&word)),
        }
    }

    /// How much a term, or another word for it, says of the tool.
    pub fn share_of(&self, term: &str) -> f32 {
        let share = |term: &str| self.shares.get(term).copied().unwrap_or_default();
        let others = synonyms::of_term(term).iter();
        others
            .map(|other| SYNONYM_SHARE * share(other))
            .fold(share(term), f32::max)
    }

    /// The terms of the name that tell what the tool is about.
    pub fn subjects(&self) -> impl Iterator<Item = &String> {
        self.name.iter().filter(|term| !GENERIC.contains(*term))
    }
}
