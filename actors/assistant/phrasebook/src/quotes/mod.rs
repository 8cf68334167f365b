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
use troupe_documents::quoting::{IN_DOUBT, weighed};
use troupe_protocol::text::escape_markdown;
use troupe_router::responder::ReadCall;

use crate::asking::{Ask, Outcome};
use crate::talk;
use question::{FORMS, Question, READ_BYTES_MAX, begins, contains};
use sources::Sources;
use wording::BY_FORM;

/// Forms that are tried before a message is read word by word.
const READINGS_MAX: usize = 4;
/// The share of a question's words, or else the search score, from which on a passage is shown as the closest.
const CLOSEST_SHARE_MIN: f32 = 0.45;
const SCORE_MIN: f32 = 0.3;
const NO_PASSAGE: &str = "I found no passage with the words or the dates of your question.";
const NOT_UNDERSTOOD: &str = "I did not understand this question, or no passage has its words.";

pub async fn answer(ask: &Ask<'_>) -> Option<Outcome> {
    let text = ask.sentence.whole();
    let found = FORMS.matching(&ask.sentence);
    let abroad = talk::in_other_language(ask);
    let is_attached = ask.has_new_attachments();
    let is_asked = !found.is_empty() || begins("asking", text) || abroad.is_some();
    let changes = found.is_empty() && contains("changing", text);
    let mut questions: Vec<_> = found.iter().take(READINGS_MAX).map(Question::of_form).collect();
    let is_closed = questions.iter().any(|one| !one.key("else").is_empty());
    questions.extend(Some(Question::of_words(text)).filter(|plain| !is_closed && !plain.terms.is_empty()));
    let first = questions.first()?;
    if (!is_asked && (changes || begins("request", text))) || text.len() > READ_BYTES_MAX {
        return None;
    } else if first.key("show") == "similar" {
        return similar(ask).await;
    }
    let attached = ask.attachments().iter().map(|file| file.id.to_string());
    let query = Some(first.key("query")).filter(|query| !query.is_empty());
    // "When was it sent?" is about the document of the answer before.
    let refers = !is_attached && query.is_some() && first.key("of").is_empty();
    let documents = match (
        first.key("name"),
        if refers { ask.memo.own("quotes") } else { None },
    ) {
        ("", known) => known.unwrap_or_else(|| attached.collect()),
        (name, _) => vec![ask.tools.node.has_document(Some(name)).then(|| name.to_owned())?],
    };
    let mut sources = Sources::search(ask, query.unwrap_or(text), &documents).await;
    if first.key("show") == "beginning" {
        return if !documents.is_empty() {
            wording::beginning(sources)
        } else {
            None
        };
    } else if !is_attached && !refers {
        sources.add_others(ask, &first.terms).await;
    }
    let is_question = is_asked || is_attached || ask.sentence.text.contains('?');
    for question in &questions {
        let (quoted, is_sure) = match (question.key("show"), wording::whole(question, &sources)) {
            (_, Some(outcome)) => return Some(outcome),
            ("whole", None) => continue,
            _ => choice::choose(ask, question, candidates::of(question, &sources)).await,
        };
        // Nothing before says what "and the bakery?" asks for.
        let is_sure = is_sure && (!begins("continuing", text) || begins("asking_on", text));
        let Some(best) = quoted.first() else { continue };
        let is_near = best.share() >= CLOSEST_SHARE_MIN || best.logit > Some(0.0) || best.own.is_empty();
        if is_sure || ((is_near || is_attached || abroad.is_some()) && is_question && !changes) {
            let doubt = abroad.as_deref().unwrap_or(IN_DOUBT);
            let doubt = if is_sure { "" } else { doubt };
            return Some(wording::quoted(ask, question, &quoted, &sources, doubt));
        }
    }
    // A multilingual embedding model finds a passage without a word of the question.
    let by_meaning = sources.passages.first().filter(|found| found.score >= SCORE_MIN);
    if let Some((reason, _)) = abroad.as_ref().zip(by_meaning) {
        let opening = weighed(&[], sources.statements.iter().take(1).cloned().collect());
        return Some(wording::quoted(ask, first, &opening, &sources, reason));
    }
    let reason = if is_closed { NO_PASSAGE } else { NOT_UNDERSTOOD };
    let nothing = ((is_attached || is_closed) && abroad.is_none()).then(|| Outcome::declined(reason));
    let unread = if is_question { sources.unread } else { None };
    unread.map(Outcome::from).or(nothing)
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
