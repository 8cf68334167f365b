//! Searching servers by words, fast: all text is put in lower case once, when a server changes.

use troupe_protocol::server::ServerEntry;

/// The text of a server in lower case.
#[derive(Debug)]
pub(crate) struct SearchText {
    name: Box<str>,
    title: Box<str>,
    /// Description, labels, and the name in the manifest, one a line.
    rest: Box<str>,
    /// Names of advertised tools, one a line.
    tools: Box<str>,
}

/// How well a server fits a search; the best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MatchRank {
    /// It is named so.
    Name,
    /// Its name begins so.
    NameStart,
    /// Its name or title has all the words.
    NamePart,
    /// The words occur elsewhere too.
    Elsewhere,
}

impl SearchText {
    pub fn of(entry: &ServerEntry, tool_names: impl IntoIterator<Item = String>) -> Self {
        let mut rest = entry.manifest.description.to_lowercase();
        let labels = entry.operation.labels.iter().map(|label| label.to_lowercase());
        let tools = tool_names.into_iter().map(|name| name.to_lowercase());
        let tools: Vec<String> = tools.collect();
        for line in labels.chain([entry.manifest.name.to_lowercase()]) {
            rest.push('\n');
            rest.push_str(&line);
        }
        Self {
            name: entry.name.as_str().into(),
            title: entry.title().to_lowercase().into_boxed_str(),
            rest: rest.into_boxed_str(),
            tools: tools.join("\n").into_boxed_str(),
        }
    }
}

impl SearchText {
    /// The title in lower case.
    pub fn title(&self) -> &str {
        &self.title
    }
}

/// Words to search for.
#[derive(Debug, Default)]
pub(crate) struct SearchTerms {
    phrase: String,
    words: Vec<String>,
}

impl SearchTerms {
    pub fn new(text: &str) -> Self {
        let phrase = text.trim().to_lowercase();
        let words = phrase.split_whitespace().map(str::to_owned).collect();
        Self { phrase, words }
    }

    pub fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    /// How well a server fits; nothing when a word occurs nowhere. `live_tools` are the names of the tools that it
    /// listed when it was last reached, in lower case; without them, no tool is searched.
    pub fn fit(&self, text: &SearchText, live_tools: Option<&str>) -> Option<MatchRank> {
        if self.is_empty() || *text.name == *self.phrase {
            return Some(MatchRank::Name);
        }
        let in_heading =
            |word: &String| text.name.contains(word.as_str()) || text.title.contains(word.as_str());
        let in_tools =
            |word: &str| live_tools.is_some_and(|live| live.contains(word) || text.tools.contains(word));
        let anywhere =
            |word: &String| in_heading(word) || text.rest.contains(word.as_str()) || in_tools(word.as_str());
        if !self.words.iter().all(anywhere) {
            return None;
        }
        if text.name.starts_with(self.phrase.as_str()) || text.title.starts_with(self.phrase.as_str()) {
            return Some(MatchRank::NameStart);
        }
        Some(if self.words.iter().all(in_heading) {
            MatchRank::NamePart
        } else {
            MatchRank::Elsewhere
        })
    }
}
