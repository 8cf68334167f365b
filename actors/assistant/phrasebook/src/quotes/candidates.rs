//! The statements that may answer a question, with what the lines around them add.

use std::collections::HashMap;

use troupe_documents::naming::NamedFiles;
use troupe_documents::quoting;
use troupe_documents::quoting::{QuestionTerm, QuoteCandidate, SURE_MIN, Statement, StatementShape, Stems};
use troupe_words::analysis;

use super::question::{FORMS, Question, begins, contains, words};
use super::sources::Sources;

/// Statements before one that may say what it is about.
const BEFORE_MAX: usize = 5;

/// Those with most terms first.
pub fn of(question: &Question, sources: &Sources, files: &NamedFiles) -> Vec<QuoteCandidate> {
    let mut all = quoting::weighed(&question.terms, sources.statements.clone());
    let names = named(question, sources);
    let cue = question.key("has");
    let page = question.key("page");
    let is_topic = question.key("show") == "topic";
    let source = if is_topic { question.key("of") } else { "" };
    let mut found = Vec::new();
    for (at, said) in sources.statements.iter().enumerate() {
        let (before, rest) = all.split_at_mut(at);
        inherit(&mut rest[0], before, &question.terms);
        let name = &sources.all[said.source].0;
        let passage = sources.passages.get(said.source);
        let is_header = || name.ends_with(".eml") && begins("header", &said.text);
        if (rest[0].share() > 0.0 || question.terms.is_empty() || passage.is_some())
            && names.contains(&name.as_str())
            && files.allows(&rest[0], &question.terms, source)
            && !quoting::is_concealed(said, &question.terms)
            && (page.is_empty() || passage.and_then(|found| found.passage.page) == page.parse().ok())
            && (if cue.is_empty() {
                !is_header()
            } else {
                contains(cue, &said.text)
            })
        {
            let mut one = rest[0].clone();
            one.statement.text = with_following(said, &sources.statements[at + 1..]);
            found.push(one);
        }
    }
    found.sort_by_key(|one| one.statement.shape == StatementShape::Heading);
    found.sort_by(|one, other| other.share().total_cmp(&one.share()));
    found
}

pub fn has_own(candidate: &QuoteCandidate) -> bool {
    candidate.own.iter().any(|place| *place >= SURE_MIN)
}

/// The names of the texts that have the words of the key `of`: in their names, if any does.
pub fn named<'a>(question: &Question, sources: &'a Sources) -> Vec<&'a str> {
    let terms = Question::of_words(question.key("of")).terms;
    let line = question.key("line");
    let mut texts: HashMap<&str, String> = HashMap::new();
    for (at, said) in sources.statements.iter().enumerate() {
        let text = texts.entry(&sources.all[said.source].0).or_default();
        if !terms.is_empty() && (line.is_empty() || contains(line, &said.text)) {
            let whole = with_following(said, &sources.statements[at + 1..]);
            *text += &format!(" {whole} {} {}", said.context, said.headings.join(" "));
        }
    }
    let has_all = |text: Stems| terms.iter().all(|term| term.place_in(&text) >= SURE_MIN);
    let is_named = texts.keys().any(|name| has_all(Stems::of(name)));
    texts.retain(|name, text| has_all(Stems::of(if is_named { name } else { text })));
    texts.into_keys().collect()
}

/// "It costs …" and "Phone: …" are about what the lines before name. "The south tower …" has a subject of its own.
fn inherit(one: &mut QuoteCandidate, before: &[QuoteCandidate], terms: &[QuestionTerm]) {
    let place = |said: &Statement| (said.source, said.block);
    let said = &one.statement;
    let before = before.iter().rev().take(BEFORE_MAX);
    let mut before: Vec<_> = before
        .take_while(|other| place(&other.statement) == place(said))
        .collect();
    before.retain(|other| other.statement.shape == StatementShape::Sentence || said.text.contains(": "));
    if said.shape == StatementShape::Row || !before.iter().any(|other| other.share() > 0.0) {
        return;
    }
    let subject = said
        .text
        .split(' ')
        .find(|word| !analysis::terms(word).is_empty());
    let subject = Stems::of(subject.unwrap_or_default());
    let count = match terms.iter().position(|term| term.place_in(&subject) >= SURE_MIN) {
        _ if begins("referring", &said.text) => 1,
        Some(at) => before.iter().take_while(|other| other.own[at] < SURE_MIN).count(),
        None => 0,
    };
    for other in before.into_iter().take(count) {
        for (at, around) in one.around.iter_mut().enumerate() {
            *around = around.max(other.own[at]).max(other.around[at]);
        }
    }
}

/// A heading, "Present:" and "Kind regards" say something only with the lines below.
fn with_following(first: &Statement, rest: &[Statement]) -> String {
    let leads = first.shape == StatementShape::Heading
        || first.text.ends_with(':')
        || FORMS.is("closing", &words(&first.text));
    let block = rest
        .first()
        .filter(|next| leads && next.shape != StatementShape::Heading);
    let block = block.map(|next| (first.source, next.block));
    let lines = rest
        .iter()
        .take_while(|next| block == Some((next.source, next.block)));
    let lines: Vec<&str> = lines.map(|next| next.text.as_str()).collect();
    let lead = first.text.trim_end_matches([':', ',']);
    let lines = lines.join("; ");
    match lines.as_str() {
        "" => first.text.clone(),
        lines => format!("{lead}: {}", lines.replace(".;", ".")),
    }
}
