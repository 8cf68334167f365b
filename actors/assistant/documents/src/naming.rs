//! The documents and files that a question names. They are its only sources, and no other file answers for one that is
//! missing or ambiguous. Pure; the phrasebook finds the words and lists the file servers.
//!
//! A word with an extension is a name if the person has such a file, or if the extension is that of a document. Any
//! other, such as "Node.js", may be a missing file or a subject. So only a statement that has the word may answer.

use std::collections::BTreeSet;

use troupe_protocol::conversation::{Turn, TurnStatus};
use troupe_protocol::document::has_document_extension;
use troupe_protocol::text::escape_markdown;
use troupe_router::responder::{DocumentMatch, Toolbox, TurnEnding};

use crate::quoting::{QuestionTerm, QuoteCandidate};

/// Words of one question that are looked up. Statements must have the others.
const LOOKUPS_MAX: usize = 8;
/// Names that are offered for an ambiguous name, and for a missing file.
const CANDIDATES_MAX: usize = 40;
const CLOSEST_MAX: usize = 3;

/// Where names are looked up.
pub struct NameLookup<'a> {
    pub tools: &'a dyn Toolbox,
    /// The turns of the conversation, with their attachments.
    pub turns: &'a [Turn],
    /// The paths of the files with a name, on all file servers.
    pub find_paths: &'a dyn Fn(&str) -> Vec<String>,
    /// The names of all files on file servers.
    pub file_names: Vec<String>,
    /// Whether a file that is not listed does not exist.
    pub is_complete: bool,
}

/// A word of a question that has an extension.
pub struct FileWord<'a> {
    pub word: &'a str,
    /// The word with those before it, longest first, because a name may have spaces.
    pub phrases: Vec<&'a str>,
    /// Whether the question asks where this word occurs. Then it names no source.
    pub is_sought: bool,
}

#[derive(Debug, Default)]
pub struct NamedFiles {
    /// As the question writes them, whether the files exist or not.
    pub names: Vec<String>,
    /// The IDs of the named documents.
    pub documents: Vec<String>,
    /// The paths of the named files on file servers.
    pub paths: Vec<String>,
    /// The words with an extension that name no source, in lower case.
    pub words: Vec<String>,
    /// The name that fits no file, or several.
    pub unresolved: Option<String>,
    /// What is said if nothing answers, as one paragraph of Markdown. Clients that show forms show no further one.
    pub reason: Option<String>,
    /// Whether that name fits a document, and also another document or a file.
    is_ambiguous_document: bool,
    /// Whether the names are those of the question before.
    pub is_inherited: bool,
    /// Whether the message asks something, and requests no action.
    pub is_question: bool,
}

impl NamedFiles {
    pub fn resolve(words: &[FileWord<'_>], lookup: &NameLookup<'_>) -> Self {
        let mut named = Self::default();
        for (number, found) in words.iter().enumerate() {
            let mut names = found.phrases.iter().chain([&found.word]);
            if found.is_sought || number >= LOOKUPS_MAX {
                named.words.push(found.word.to_lowercase());
            } else if !names.any(|name| named.add_existing(name, lookup)) {
                named.add_unknown(found.word, lookup);
            }
            if named.unresolved.is_some() {
                return named;
            }
        }
        if named.has_sources() {
            let names = escape_markdown(&named.names.join(" and "));
            named.reason = Some(format!("I found no answer in {names}."));
        }
        named
    }

    /// Whether the question names files, and each name fits one.
    pub fn has_sources(&self) -> bool {
        self.unresolved.is_none() && !self.names.is_empty()
    }

    /// Whether the message is a question that names documents, and no file of a file server.
    pub fn asks_about_documents(&self) -> bool {
        self.is_question && !self.is_inherited && !self.documents.is_empty() && self.paths.is_empty()
    }

    /// A search of all documents is no guess for a missing one. But the "it" of "is it raining?" may mean no file at all.
    pub fn allows_guesses(&self) -> bool {
        self.unresolved.is_none() || self.is_inherited
    }

    /// Why a file server must not show a file with this name: it is that of a document.
    pub fn why_no_file(self) -> Option<String> {
        if self.is_ambiguous_document {
            return self.reason;
        }
        if self.documents.is_empty() {
            return None;
        }
        let name = escape_markdown(self.names.first()?);
        Some(format!(
            "“{name}” is a document, and no file of a file server. Ask a question about it, or say “summarise {name}”."
        ))
    }

    /// A text without the names. They choose the sources, and a statement that repeats their words is no better for it.
    pub fn remove_names(&self, text: &str) -> String {
        let mut rest = text.to_owned();
        for name in &self.names {
            rest = rest.replace(name.as_str(), "");
        }
        rest
    }

    /// Returns whether any document or file has this name.
    fn add_existing(&mut self, name: &str, lookup: &NameLookup<'_>) -> bool {
        let mut candidates = (lookup.find_paths)(name);
        let mut attachments = lookup.turns.iter().flat_map(|turn| &turn.attachments);
        // An address has to decide, because it may also be the end of a path on a file server.
        let means_document =
            name.contains('/') || attachments.any(|file| file.name.eq_ignore_ascii_case(name));
        let path_count = candidates.len();
        match attached_with_name(name, lookup).unwrap_or_else(|| lookup.tools.match_document(name)) {
            DocumentMatch::One { id, .. } if candidates.is_empty() || means_document => {
                candidates.clear();
                self.documents.push(id.to_string());
            }
            DocumentMatch::One { address, .. } => candidates.push(address),
            DocumentMatch::Several(addresses) => candidates.extend(addresses),
            DocumentMatch::Missing if candidates.is_empty() => return false,
            DocumentMatch::Missing => self.paths.extend_from_slice(&candidates),
        }
        self.names.push(name.to_owned());
        if candidates.len() > 1 {
            self.is_ambiguous_document = candidates.len() > path_count;
            self.unresolved = Some(name.to_owned());
            self.reason = Some(ask_which(&format!("“{}”", escape_markdown(name)), &candidates));
        }
        true
    }

    fn add_unknown(&mut self, word: &str, lookup: &NameLookup<'_>) {
        let shown = escape_markdown(word);
        let wanted = without_folders(word);
        // ".pdf" is a type of file.
        if !has_document_extension(word) || wanted.starts_with('.') {
            self.words.push(word.to_lowercase());
            if !lookup.file_names.is_empty() || lookup.tools.has_document(None) {
                self.reason = Some(format!(
                    "I found no answer about “{shown}”, and no file with this name."
                ));
            }
            return;
        }
        let mut reason = format!("I found no file named “{shown}”.");
        if !lookup.is_complete {
            reason += " I could not look into all folders.";
        }
        let mut others = lookup.file_names.clone();
        others.extend(lookup.tools.closest_documents(word));
        if !others.is_empty() {
            others.sort_by_cached_key(|other| strsim::levenshtein(&without_folders(other), &wanted));
            reason += " The closest names are:";
            reason += &list_names(&others, CLOSEST_MAX);
        }
        self.names.push(word.to_owned());
        self.unresolved = Some(word.to_owned());
        self.reason = Some(reason);
    }

    /// Puts the reason into an ending that has no answer. The forms of a request stay, because a tool may create the
    /// file, or find it in another place.
    pub fn explain(&self, ending: &mut TurnEnding) {
        let Some(reason) = &self.reason else { return };
        if ending.status == TurnStatus::NothingFits {
            ending.text.clone_from(reason);
        } else if self.unresolved.is_some() && ending.offers.iter().all(|offer| !offer.may_change) {
            if self.is_question {
                *ending = TurnEnding::new(TurnStatus::NothingFits, reason.clone());
            } else {
                ending.text = format!("{reason}\n\n{}", ending.text);
            }
        }
    }

    /// Whether a statement has the [`words`](Self::words). `source`: the part of the question that says which text is
    /// meant. A text that mentions index.js in one place does not say what index.js says.
    pub fn allows(&self, candidate: &QuoteCandidate, terms: &[QuestionTerm], source: &str) -> bool {
        if self.words.is_empty() {
            return true;
        }
        let said = &candidate.statement;
        let text = format!("{} {} {}", said.text, said.context, said.headings.join(" ")).to_lowercase();
        let source = source.to_lowercase();
        let mut missing = candidate.missing().into_iter().filter_map(|at| terms.get(at));
        let is_absent = |word: &String| source.contains(word) && !text.contains(word);
        !self.words.iter().any(is_absent) && !missing.any(|term| self.is_part_of_word(term))
    }

    /// Whether a statement has nothing of a question but the [`words`](Self::words).
    pub fn is_mere_mention(&self, candidate: &QuoteCandidate, terms: &[QuestionTerm]) -> bool {
        let others = terms.iter().filter(|term| !self.is_part_of_word(term)).count();
        !self.words.is_empty() && others > 0 && candidate.missing().len() == others
    }

    /// "Js" is a part of "node.js".
    fn is_part_of_word(&self, term: &QuestionTerm) -> bool {
        let written = term.written.to_lowercase();
        let is_sign = |letter: char| !letter.is_alphanumeric();
        self.words
            .iter()
            .flat_map(|word| word.split(is_sign))
            .any(|part| part == written)
    }
}

/// The attachments of the conversation with this name, if it has several. No address tells them apart.
fn attached_with_name(name: &str, lookup: &NameLookup<'_>) -> Option<DocumentMatch> {
    let attachments = lookup.turns.iter().flat_map(|turn| &turn.attachments);
    let named = attachments.filter(|file| file.name.eq_ignore_ascii_case(name));
    let mut ids: BTreeSet<String> = named.map(|file| file.id.to_string()).collect();
    ids.retain(|id| lookup.tools.has_document(Some(id)));
    let is_sent_again = lookup
        .turns
        .last()?
        .attachments
        .iter()
        .filter(|file| file.name.eq_ignore_ascii_case(name))
        .count()
        == 1;
    let several = (1..=ids.len())
        .map(|number| format!("{name} (attachment {number}): attach the one that you mean again"));
    (ids.len() > 1 && !is_sent_again).then(|| DocumentMatch::Several(several.collect()))
}

/// Asks which of the files that fit something is meant.
pub fn ask_which(what: &str, names: &[impl AsRef<str>]) -> String {
    let list = list_names(names, CANDIDATES_MAX);
    format!("Several files fit {what}. Say it again with one name:{list}")
}

/// In lower case.
fn without_folders(path: &str) -> String {
    path.rsplit('/').next().unwrap_or(path).to_lowercase()
}

/// A list in Markdown, with a line break before each line.
fn list_names(names: &[impl AsRef<str>], count_max: usize) -> String {
    let mut list = String::new();
    for name in names.iter().take(count_max) {
        list += "\n- ";
        list += &escape_markdown(name.as_ref());
    }
    list
}
