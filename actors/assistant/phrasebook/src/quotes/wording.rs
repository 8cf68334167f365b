//! Quotations as answers, with their sources.

use std::collections::BTreeMap;

use troupe_documents::quoting;
use troupe_documents::quoting::{QuestionTerm, QuoteCandidate, SURE_MIN, Stems};
use troupe_protocol::text::escape_markdown;

use super::choice::{self, LISTED_MAX};
use super::question::{Question, begins};
use super::sources::{PASSAGES_MAX, Sources};
use super::values;
use crate::asking::{Ask, Memo, Outcome, ThingKind, only};
use crate::tables::CITED;

/// The confidence in an answer that its form decides, in one that another text gives as well, and in the closest passage.
pub const BY_FORM: f32 = 0.8;
const WITH_RIVAL: f32 = 0.55;
const CLOSEST: f32 = 0.2;
/// Longest file that is shown in full.
const WHOLE_BYTES_MAX: usize = 4_000;

/// What the search says to a query without terms.
pub fn beginning(sources: Sources) -> Option<Outcome> {
    let Some((_, read, _)) = sources.all.into_iter().next() else {
        return sources.unread.map(Outcome::from);
    };
    Some(Outcome::said(read.result["_meta"]["troupe/answer"].as_str()?).with_sources([read], BY_FORM))
}

/// The only short file that has all terms, and the last of them in its name or its title.
pub fn whole(question: &Question, sources: &Sources) -> Option<Outcome> {
    let terms = &question.terms;
    let is_asked = question.key("show") == "whole";
    if !is_asked {
        return None;
    }
    let subject = terms.last()?;
    let files = sources.all.iter().filter(|(name, read, file)| {
        let text = read.text();
        let title = read.text().lines().next().unwrap_or_default();
        let has =
            |text, term: &QuestionTerm| term.place_in(&Stems::of(&format!("{name} {text}"))) >= SURE_MIN;
        let is_file = file.as_ref().is_some_and(|file| file.kind == ThingKind::File);
        let is_about = is_file && text.len() <= WHOLE_BYTES_MAX && has(title, subject);
        is_about && terms.iter().all(|term| has(text, term))
    });
    let (name, read, file) = only(files)?;
    let text = escape_markdown(&format!("{name} says:\n{}", read.text().trim())).replace('\n', "  \n> ");
    let outcome = Outcome::said(text).with_sources([read.clone()], BY_FORM);
    Some(outcome.noting(|memo| memo.things.extend(file.clone())))
}

/// `doubt` marks statements that may not be the answer. Unless it is empty, it is the reason for which the message is declined.
pub fn quoted(
    ask: &Ask<'_>,
    asked: &Question,
    all: &[QuoteCandidate],
    sources: &Sources,
    doubt: Option<&str>,
) -> Outcome {
    let mut cited = BTreeMap::new();
    let mut reads = Vec::new();
    let mut memo = Memo::default();
    let mut lines = Vec::new();
    let mut names = Vec::new();
    let mut remarks = sources.remarks.clone();
    let today = ask.sentence.now.date();
    ask.sentence.whole().clone_into(&mut memo.question);
    if let ([best], None) = (all, doubt) {
        let said = &best.statement;
        let mut amounts = values::amounts(&best.statement.text);
        memo.quote = Some(said.quoted());
        memo.fields = said.fields.clone();
        let day = |is_past| choice::day(best, is_past, today);
        memo.date = day(asked.key("show") == "last").or(day(true));
        memo.amount = amounts.pop().filter(|_| amounts.is_empty()).map(|(value, unit)| {
            let unit = unit.split(' ').next().filter(|unit| begins("unit", unit));
            unit.map_or(value.clone(), |unit| format!("{value} {unit}"))
        });
        if let Some(date) = memo.date
            && asked.key("show") == "until"
        {
            let days = (date - today).get_days();
            let amount = format!("{days} {}", if days == 1 { "day" } else { "days" });
            lines.push(format!("{amount} until {}.", date.strftime("%A, %-d %B %Y")));
            memo.amount = Some(amount);
        }
    }
    for said in all.iter().take(LISTED_MAX).map(|one| &one.statement) {
        let (name, read, file) = &sources.all[said.source];
        let mut name = name.as_str();
        let number = said.source + 1;
        let text = escape_markdown(&said.quoted());
        if let Some(found) = sources.passages.get(said.source) {
            let source = escape_markdown(&quoting::source(found, &said.headings));
            cited.entry(number).or_insert(format!("[{number}] {source}"));
            lines.push(format!("{text} [{number}]"));
            memo.keep("quotes", &[found.passage.document_id]);
            name = found.cited_name();
            if said.fields.is_empty() {
                memo.keep(CITED, &[&found.passage.document_id.to_string(), name]);
            }
            remarks.extend(found.stale.map(|reason| escape_markdown(&reason.describe(name))));
        } else {
            let place = [vec![name.to_owned()], said.headings.clone()].concat();
            lines.push(format!("{text} ({})", escape_markdown(&place.join(" › "))));
        }
        names.extend((!names.contains(&name)).then_some(name));
        let file = file.clone().filter(|file| !memo.things.contains(file));
        memo.things.extend(file);
        reads.extend((!reads.contains(read)).then(|| read.clone()));
    }
    lines.extend((all.len() > LISTED_MAX).then(|| format!("There are {} more.", all.len() - LISTED_MAX)));
    if asked.key("show") == "all" && cited.contains_key(&PASSAGES_MAX) {
        remarks.push(format!("I read only {PASSAGES_MAX} passages of your documents."));
    }
    if let Some(reason) = doubt {
        let closest = quoting::introduce_closest(&names.join(" and "));
        lines.insert(0, format!("{reason}\n\n{closest}"));
    }
    let confidence = match all {
        _ if doubt.is_some() => CLOSEST,
        [best] => best.confidence().max(BY_FORM),
        _ => WITH_RIVAL,
    };
    lines.push(cited.into_values().collect::<Vec<_>>().join("\n"));
    let outcome = match (doubt, lines.join("\n\n")) {
        (None | Some(""), text) => Outcome::said(text.trim()),
        (_, text) => Outcome::declined(text.trim()),
    };
    let memo = Some(memo);
    let outcome = Outcome { memo, ..outcome }.with_remarks(&remarks);
    outcome.with_sources(reads, confidence)
}
