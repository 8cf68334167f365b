//! The words and rules of `sentences/routing.toml`.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::LazyLock;

use serde::Deserialize;
use troupe_tools::effect;
use troupe_words::analysis;

use crate::english::parsed;
use crate::matcher::Forms;

const FILE: &str = include_str!("../../../sentences/routing.toml");

pub static FORMS: LazyLock<Forms<toml::Table>> = LazyLock::new(|| Forms::of(FILE));
pub static DATA: LazyLock<Data> = LazyLock::new(|| parsed(FILE));
pub static WORDS: LazyLock<&Words> = LazyLock::new(|| &DATA.words);

static SYNONYMS: LazyLock<HashMap<String, Vec<String>>> = LazyLock::new(|| {
    let mut others: HashMap<String, Vec<String>> = HashMap::new();
    for terms in DATA.synonyms.iter().map(|line| analysis::terms(line)) {
        for term in &terms {
            others
                .entry(term.clone())
                .or_default()
                .extend(terms.iter().filter(|other| *other != term).cloned());
        }
    }
    others
});

#[derive(Deserialize)]
pub struct Data {
    synonyms: Vec<String>,
    words: Words,
    pub introduces: BTreeMap<String, List>,
    pub roles: Vec<RoleRule>,
}

#[derive(Deserialize)]
pub struct Words {
    pub filler: List,
    pub asking: List,
    pub looking: List,
    changing: List,
    pub requesting: List,
    pub generic: List,
    pub prepositions: List,
    pub linking: List,
    pub labelling: List,
    pub joining: List,
    pub negating: List,
    pub flagging: List,
    pub counting: List,
    pub ranking: List,
    pub statements: List,
    pub clauses: List,
}

/// Words in lower case.
#[derive(Default, Deserialize)]
#[serde(from = "String")]
pub struct List {
    words: HashSet<String>,
    terms: HashSet<String>,
}

impl From<String> for List {
    fn from(text: String) -> Self {
        Self {
            words: text.split_whitespace().map(str::to_owned).collect(),
            terms: analysis::terms(&text).into_iter().collect(),
        }
    }
}

impl List {
    pub fn has(&self, word: &str) -> bool {
        self.words.contains(word)
    }

    /// Whether a word of the list has this stem.
    pub fn has_term(&self, term: &str) -> bool {
        self.terms.contains(term)
    }

    pub fn is_empty(&self) -> bool {
        self.words.is_empty()
    }
}

/// The kind of value that an argument takes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    Choice,
    Flag,
    Number,
    Zone,
    Clock,
    Date,
    DateTime,
    /// A day as the person says it: "next Monday at 10".
    DateInWords,
    Url,
    Email,
    Path,
    Sql,
    Channel,
    /// "acme" in acme/web.
    Owner,
    Repository,
    Place,
    /// An ID, a key or a symbol, for which no name will do.
    Code,
    /// Free text: a title, a message, a query.
    Prose,
    /// A name, or another short text.
    Text,
    /// Only a form can fill it.
    #[default]
    Other,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RoleRule {
    pub role: Role,
    pub formats: List,
    pub names: List,
    pub ends: List,
    pub described: Vec<String>,
    pub about: Vec<String>,
}

/// Other terms for what a term says, the usual one first.
pub fn synonyms(term: &str) -> &'static [String] {
    SYNONYMS.get(term).map(Vec::as_slice).unwrap_or_default()
}

/// Whether these terms have a term, or another one for the same thing.
pub fn is_among(term: &str, terms: &[String]) -> bool {
    terms
        .iter()
        .any(|known| known == term || synonyms(term).contains(known))
}

/// Whether a word in lower case is a verb that changes something.
pub fn is_changing(word: &str) -> bool {
    effect::is_changing_verb(word) || WORDS.changing.has(word)
}
