//! Quotations from documents, files and notes. A statement is the answer only if every word of the question has a place in it or in
//! its headings. Otherwise it is at most the closest passage.
//!
//! # Layout
//! - `question`: what a message asks for; `sources`: the statements; `values`: their dates and amounts
//! - `candidates`: those that may answer; `choice`: those that do; `wording`: the answer
//! - here: which messages get a quotation

mod candidates;
mod choice;
mod question;
mod sources;
mod values;
mod wording;

use serde_json::json;
use troupe_documents::naming::NamedFiles;
use troupe_documents::quoting::{QuoteCandidate, weighed};
use troupe_protocol::text::escape_markdown;
use troupe_router::responder::ReadCall;
use troupe_words::nouns;

use crate::asking::{Ask, Outcome};
use crate::files::named;
use crate::talk;
use question::{FORMS, Question, READ_BYTES_MAX, begins, contains, words};
use sources::Sources;
use wording::BY_FORM;

/// In the memo: the names of files in the last question.
pub const NAMED: &str = "named";
/// Forms that are tried before a message is read word by word.
const READINGS_MAX: usize = 4;
/// The share of a question's words, or else the search score, from which on a passage is shown as the closest.
const CLOSEST_SHARE_MIN: f32 = 0.45;
const SCORE_MIN: f32 = 0.3;
const NO_PASSAGE: &str = "I found no passage with the words or the dates of your question.";
const NOT_UNDERSTOOD: &str = "I did not understand this question, or no passage has its words.";

/// The files that a message names. If it names none and goes on from the question before, those of that question.
pub async fn named_files(ask: &Ask<'_>) -> NamedFiles {
    let text = ask.sentence.whole();
    let found = FORMS.matching(&ask.sentence);
    let closed = found.iter().find(|form| form.recipe.contains_key("else"));
    let sought = closed.and_then(|form| form.words("topic").or(form.words("thing")));
    let mut named = named::resolve(ask, sought.unwrap_or_default()).await;
    let earlier: Vec<String> = ask.memo.own(NAMED).unwrap_or_default();
    // The text may be a part of the message, or a completed follow-up.
    let message = ask.turns.last().map_or("", |turn| turn.question.as_str());
    let goes_on = begins("continuing", message)
        || refers_back(text)
        || earlier.iter().any(|name| message.contains(name));
    if named.names.is_empty() && !earlier.is_empty() && goes_on && !ask.has_new_attachments() {
        let own_words = named.words;
        named = named::resolve(&ask.with(&format!("“{}”", earlier.join("” “"))), 0..0).await;
        named.words = own_words;
        named.is_inherited = true;
    }
    // "Ping example.com" asks for no text.
    named.is_question = !found.is_empty() || begins("asking", text) || message.contains('?');
    if !named.is_question && named.unresolved.is_none() {
        named.reason = None;
    }
    named
}

/// Whether a text has a pronoun, or points to a text: "that file", but not "the file".
fn refers_back(text: &str) -> bool {
    let sentence = words(text);
    let points_to_text = |at: usize| {
        FORMS.longest("this", &sentence, at) > Some(at + 1) && begins("this", sentence.written(at..at + 1))
    };
    contains("referring", text) || (0..sentence.words.len()).any(points_to_text)
}

pub async fn answer(ask: &Ask<'_>, named: &NamedFiles) -> Option<Outcome> {
    let text = ask.sentence.whole();
    let mut found = FORMS.matching(&ask.sentence);
    // "What is Node.js?" does not ask for the beginning of a document.
    found.retain(|form| form.text("name").is_none() || !named.documents.is_empty());
    let abroad = talk::in_other_language(ask);
    let is_attached = ask.has_new_attachments();
    let is_asked = !found.is_empty() || begins("asking", text) || abroad.is_some();
    let changes = found.is_empty() && contains("changing", text);
    let forms = found.iter().take(READINGS_MAX);
    let mut questions: Vec<_> = forms.map(|form| Question::of_form(form, named)).collect();
    let is_closed = questions.iter().any(|one| !one.key("else").is_empty());
    let plain = Question::of_words(&named.remove_names(text));
    questions.extend((!is_closed && !plain.terms.is_empty()).then_some(plain));
    let first = questions.first()?;
    let is_request = !is_asked && (changes || begins("request", text));
    if is_request || text.len() > READ_BYTES_MAX || named.unresolved.is_some() {
        return None;
    } else if first.key("show") == "similar" {
        return similar(ask).await;
    }
    let query = Some(first.key("query")).filter(|query| !query.is_empty());
    // "When was it sent?" is about the document of the answer before.
    let refers = !is_attached && query.is_some() && first.key("of").is_empty();
    let documents = match ask.memo.own::<Vec<String>>("quotes") {
        _ if named.has_sources() => named.documents.clone(),
        Some(known) if refers => known,
        // "Summarise it" means the last ones.
        _ if first.key("show") == "beginning" => {
            ask.attachments().iter().map(|file| file.id.to_string()).collect()
        }
        _ => ask.attached_ids(),
    };
    let mut sources = Sources::default();
    if (!named.has_sources() && ask.attachments().is_empty()) || !documents.is_empty() {
        sources = Sources::search(ask, query.unwrap_or(text), &documents).await;
    }
    let is_chosen = is_attached || named.has_sources();
    if first.key("show") == "beginning" {
        return (!documents.is_empty()).then(|| wording::beginning(sources))?;
    } else if !named.paths.is_empty() || (!is_chosen && !refers) {
        sources.add_others(ask, &first.terms, &named.paths).await;
    }
    let mut is_guess = false;
    // "My documents" are all texts. If no text is called "the contract", any may be it.
    if let Some(source) = found.first().and_then(|form| form.text("source"))
        && is_kind_of_text(source, named)
    {
        let is_all = FORMS.is("filler", &words(&format!("in {source}")));
        if is_all || candidates::named(first, &sources).is_empty() {
            questions.iter_mut().for_each(Question::forget_source);
            is_guess = !is_all && !is_chosen;
        }
    }
    let is_question = is_asked || is_attached || ask.sentence.text.contains('?');
    let earlier: Vec<String> = ask.memo.own(NAMED).unwrap_or_default();
    let is_other_file = |one: &QuoteCandidate| {
        let source = &sources.all[one.statement.source].0;
        !is_chosen && !earlier.is_empty() && !earlier.iter().any(|name| name.ends_with(source))
    };
    for question in &questions {
        let (quoted, is_sure) = match (question.key("show"), wording::whole(question, &sources)) {
            (_, Some(outcome)) => return Some(outcome.with_remarks(&sources.remarks)),
            ("whole", None) => continue,
            _ => choice::choose(ask, question, candidates::of(question, &sources, named)).await,
        };
        // Nothing before says what "and the bakery?" asks for.
        let is_sure = is_sure && !is_guess && (!begins("continuing", text) || begins("asking_on", text));
        // A question may still mean the file of the one before, in any words.
        let is_sure = is_sure && !quoted.iter().any(is_other_file);
        let Some(best) = quoted.first() else { continue };
        let is_near = best.share() >= CLOSEST_SHARE_MIN || best.logit > Some(0.0) || best.own.is_empty();
        let is_shown = (is_near || is_attached || abroad.is_some()) && is_question && !changes;
        if is_sure || (is_shown && !named.is_mere_mention(best, &question.terms)) {
            let doubt = (!is_sure).then(|| abroad.as_deref().unwrap_or_default());
            return Some(wording::quoted(ask, question, &quoted, &sources, doubt));
        }
    }
    // A multilingual embedding model finds a passage without a word of the question.
    let by_meaning = sources.passages.first().filter(|found| found.score >= SCORE_MIN);
    if abroad.is_some() && by_meaning.is_some() && named.words.is_empty() {
        let opening = weighed(&[], sources.statements.iter().take(1).cloned().collect());
        let doubt = abroad.as_deref();
        return Some(wording::quoted(ask, &questions[0], &opening, &sources, doubt));
    }
    let reason = if is_closed { NO_PASSAGE } else { NOT_UNDERSTOOD };
    let mut declined = Outcome::declined(named.reason.as_deref().unwrap_or(reason));
    // Another tool of the file's server may know more, and "the wiki" may be a server.
    declined.wants_guesses = !named.paths.is_empty() || !is_chosen || named.is_inherited;
    let is_declined = (is_closed || (is_chosen && is_question)) && abroad.is_none();
    let nothing = is_declined.then(|| declined.with_remarks(&sources.remarks));
    let unread = if is_question { sources.unread } else { None };
    unread.map(Outcome::from).or(nothing)
}

/// Whether some words have no name but those of the named files: "the attached file", "the document plan.md".
fn is_kind_of_text(source: &str, named: &NamedFiles) -> bool {
    let rest = named.remove_names(source);
    let mut terms = Question::of_words(&rest).terms.into_iter();
    FORMS.is("this", &words(&rest)) || terms.all(|term| begins("text", &nouns::singular(&term.written)))
}

/// The pictures that look like the attached one.
async fn similar(ask: &Ask<'_>) -> Option<Outcome> {
    let mut attached = ask.attachments().iter();
    let picture = attached.rfind(|file| file.media_type.starts_with("image/"))?;
    let tool = ask.tools.built_in("find_similar_pictures")?;
    let read = ask.tools.read(&tool, &[(&["picture"], json!(picture.id))]).await;
    let said = |read: ReadCall| Outcome::said(escape_markdown(read.text())).with_sources([read], BY_FORM);
    Some(read.map_or_else(Outcome::from, said))
}
