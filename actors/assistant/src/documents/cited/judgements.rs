//! How well the statements of passages answer a question, as the reranking model judges them, and which of them to quote. Pure.
//!
//! The thresholds come from 100 everyday questions about 17 documents, which answer 84 of them. The model judged every sentence and row, each
//! with its heading in front.

use jiff::civil::Date;
use troupe_protocol::document::{DocumentId, FoundPassage};

use super::asked::asks_a_document;
use super::candidates::Candidate;
use super::checks::{has_kind_of_value, has_what_is_asked};
use super::held_things::HeldThing;
use super::quoting::quoted_text;
use super::readings::Readings;
use super::statements::{PassageText, Statement};
use super::verdicts;
use super::{COVERED_MIN, Chosen, QUOTED_MAX, Quotation, dates, forms, has_all_names, mistaken, wishes};

/// A statement answers from this logit on. Without an answer in the documents, only statements that [`has_what_is_asked`] refuses reached it.
const ANSWER_LOGIT_MIN: f32 = -0.5;
/// The lowest logit of an answer that leads clearly, and of a hint. Most questions without an answer stayed below.
const HINT_LOGIT_MIN: f32 = -3.0;
/// How far an answer below [`ANSWER_LOGIT_MIN`] leads the other passages. Most right ones led by 2.6 or more, wrong ones by 1.3
/// at most. A row and a sentence closer than this are told apart by their values. That use is not measured: in 150 questions, no such pair
/// reached [`ANSWER_LOGIT_MIN`].
const LEAD_MIN: f32 = 2.5;
/// A statement below [`HINT_LOGIT_MIN`] that leads all other passages by this much is named as the closest one: the model knows few words
/// for a thing, but the right statement still stood out in half of these questions, a wrong one in one of twenty.
const HINT_LEAD_MIN: f32 = 2.0;
/// Statements that lie this close to the best are quoted with it. Second parts of an answer lay up to 1.1 behind, wrong ones 1.7 or more.
const CLOSE_MAX: f32 = 1.2;
/// How far an answer may lie behind a refused statement. A right one lay 1.5 behind, a wrong one 1.9.
const BEHIND_REFUSED_MAX: f32 = 1.7;
/// How far behind the best statement an answer found by its words may lie. Where the model knew no answer, the right ones lay 0.5 behind.
const CONFIRMED_MAX: f32 = 2.0;
/// The lowest logit of a rule, a contact or a deadline that answers by its form. Statements about something else get -11.
const FORM_LOGIT_MIN: f32 = -10.0;
/// The logit of a statement that only seems to answer: it must not stand in the way of others.
const MISTAKEN_LOGIT: f32 = -12.0;
/// Statements that are checked for one question.
const CHECKED_MAX: usize = 16;

/// How well a statement answers the question.
#[derive(Debug, Clone, PartialEq)]
struct Judgement {
    document: DocumentId,
    /// The number of the passage in the document.
    passage: u32,
    /// The place of the statement in the passage.
    statement: usize,
    logit: f32,
    /// Whether the document has the names of the question.
    has_names: bool,
}

impl Judgement {
    fn is_in(&self, found: &FoundPassage) -> bool {
        (self.document, self.passage) == (found.passage.document_id, found.passage.number)
    }
}

/// The judgements of one search.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Judgements {
    /// Best first; none without the model.
    judged: Vec<Judgement>,
    /// The day of the search; nothing where coming and past dates count alike.
    today: Option<Date>,
}

/// A judged statement that may be quoted.
struct Likely<'a> {
    judgement: &'a Judgement,
    /// The place of its passage in the list of passages.
    passage: usize,
    statement: &'a Statement,
    /// Whether it has all that the question asks for.
    has_asked: bool,
    /// Whether it has a value of the asked kind, be it of something else.
    has_value: bool,
}

impl Likely<'_> {
    /// Whether this row has a value of the asked kind and the other sentence does not, or the other way round.
    fn outdoes(&self, other: &Likely<'_>) -> bool {
        self.has_value && !other.has_value && self.statement.is_row != other.statement.is_row
    }

    /// How far it leads another.
    fn ahead_of(&self, other: &Likely<'_>) -> f32 {
        self.judgement.logit - other.judgement.logit
    }
}

impl Judgements {
    /// Those of a search on this day, without the model.
    pub fn on(today: Date) -> Self {
        Self {
            judged: Vec::new(),
            today: Some(today),
        }
    }

    /// The same day with the judgements of the model. `logits`: what it says of each candidate from these passages.
    pub fn with(
        &self,
        question: &str,
        passages: &[FoundPassage],
        candidates: &[Candidate],
        logits: &[f32],
    ) -> Self {
        let has_names: Vec<bool> = passages
            .iter()
            .map(|found| has_all_names(question, found, passages))
            .collect();
        let statements = statements_of(passages);
        let cancellations = mistaken::Cancellations::of(question, passages, &statements);
        let held = HeldThing::of(question, passages);
        let judged = candidates.iter().zip(logits).filter_map(|(candidate, logit)| {
            let found = passages.get(candidate.passage)?;
            let passage = &found.passage;
            let statement = statements.get(candidate.passage)?.get(candidate.statement)?;
            let is_elsewhere = cancellations
                .as_ref()
                .is_some_and(|sections| sections.lack(candidate.passage, statement));
            let lacks_thing = held
                .as_ref()
                .is_some_and(|held| !held.is_in(&statement.text, &statement.headings, found));
            let is_mistaken = is_elsewhere
                || lacks_thing
                || self.is_over(question, &statement.text)
                || self
                    .today
                    .is_some_and(|today| dates::is_below_past(question, statement, found, today))
                || wishes::is_of_other_writer(
                    question,
                    statements.get(candidate.passage)?,
                    candidate.statement,
                )
                || (statement.is_row && mistaken::has_other_code(question, &passage.text))
                || mistaken::lacks_asked(question, &statement.text, statement.is_row);
            Some(Judgement {
                document: passage.document_id,
                passage: passage.number,
                statement: candidate.statement,
                logit: if is_mistaken { MISTAKEN_LOGIT } else { *logit },
                has_names: *has_names.get(candidate.passage)?,
            })
        });
        let mut judged: Vec<Judgement> = judged.collect();
        judged.sort_by(|one, other| other.logit.total_cmp(&one.logit));
        Self {
            judged,
            today: self.today,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.judged.is_empty()
    }

    pub(super) fn today(&self) -> Option<Date> {
        self.today
    }

    /// Whether a text is about a past event, although a question asks for the next one.
    pub(super) fn is_over(&self, question: &str, text: &str) -> bool {
        self.today
            .is_some_and(|today| dates::is_over(question, text, today))
    }

    /// Whether the model takes a statement of a passage for one about something else.
    pub(super) fn denies(&self, found: &FoundPassage, statement: usize) -> bool {
        let mut own = self.judged.iter().filter(|judgement| judgement.is_in(found));
        own.any(|judgement| judgement.statement == statement && judgement.logit < FORM_LOGIT_MIN)
    }

    /// How well the best statement of a passage answers, in logits; nothing if none was judged.
    pub(super) fn best_of(&self, found: &FoundPassage) -> Option<f32> {
        let best = self.judged.iter().find(|judgement| judgement.is_in(found));
        best.map(|best| best.logit)
    }

    /// What to quote. `by_words`: what to quote without the model.
    pub(super) fn chosen<'a>(
        &self,
        readings: &Readings<'_>,
        passages: &'a [FoundPassage],
        by_words: Chosen<'a>,
    ) -> Chosen<'a> {
        // Headings tell topics better than the model does.
        if asks_a_document(readings.asked()) && matches!(by_words, Chosen::Answers(_)) {
            return by_words;
        }
        let statements = statements_of(passages);
        let likely = self.likely(readings, passages, &statements);
        let first = preferred(likely.iter().filter(|likely| likely.has_asked));
        if let Some(first) = first
            && self.is_clear(first, likely.first())
        {
            // There is one next meeting: what another document says is about a different one.
            let is_single = dates::asks_for_next(readings.asked());
            let is_same = |other: &Likely<'_>| other.judgement.document == first.judgement.document;
            let close: Vec<&Likely<'_>> = likely
                .iter()
                .filter(|other| other.has_asked && is_quoted_with(first, other))
                .filter(|other| !is_single || is_same(other))
                .collect();
            return Chosen::Answers(quotations(&close, passages, &statements));
        }
        let mut hint_by_words = None;
        if let Chosen::Hint(number, quotation) = by_words {
            let is_best = self
                .judged
                .first()
                .is_some_and(|best| best.is_in(quotation.found));
            hint_by_words = Some((number, quotation)).filter(|_| is_best);
        } else if let Chosen::Answers(quoted) = by_words {
            let confirmed = quoted.into_iter().filter_map(|(number, quotation)| {
                let statements = statements.get(number.checked_sub(1)?)?;
                Some((number, self.confirmed(readings, quotation, statements)?))
            });
            let confirmed: Vec<_> = confirmed.collect();
            if !confirmed.is_empty() {
                return Chosen::Answers(confirmed);
            }
        }
        let leading = self.leading(passages, &statements);
        if let Some(leading) = &leading
            && self.is_verdict(leading, readings, passages)
        {
            return Chosen::Answers(quotations(&[leading], passages, &statements));
        }
        if let Some(formal) = self.formal(readings, passages, &statements) {
            return Chosen::Answers(quotations(&[&formal], passages, &statements));
        }
        let hint = first
            .filter(|first| first.judgement.logit >= ANSWER_LOGIT_MIN)
            .or_else(|| preferred(likely.iter()));
        let hint = hint.or(leading.as_ref());
        let hint = hint.and_then(|hint| quotations(&[hint], passages, &statements).pop());
        let hint = hint.or(hint_by_words);
        hint.map_or(Chosen::Nothing, |(number, quotation)| {
            Chosen::Hint(number, quotation)
        })
    }

    /// The statements that may be quoted, best first.
    fn likely<'a>(
        &'a self,
        readings: &Readings<'_>,
        passages: &[FoundPassage],
        statements: &'a [Vec<Statement>],
    ) -> Vec<Likely<'a>> {
        let judged = self
            .judged
            .iter()
            .take_while(|judgement| judgement.logit >= HINT_LOGIT_MIN);
        let likely = judged.take(CHECKED_MAX).filter_map(|judgement| {
            let passage = passages.iter().position(|found| judgement.is_in(found))?;
            let statement = statements.get(passage)?.get(judgement.statement)?;
            let has_asked =
                judgement.has_names && has_what_is_asked(readings, statement, passages.get(passage)?);
            Some(Likely {
                judgement,
                passage,
                statement,
                has_asked,
                has_value: readings.any(|question| has_kind_of_value(question, statement)),
            })
        });
        likely.collect()
    }

    /// The best statement, if it stands out although the model gives little for it.
    fn leading<'a>(
        &'a self,
        passages: &[FoundPassage],
        statements: &'a [Vec<Statement>],
    ) -> Option<Likely<'a>> {
        let judgement = self.judged.first().filter(|best| best.has_names)?;
        let passage = passages.iter().position(|found| judgement.is_in(found))?;
        let leading = Likely {
            judgement,
            passage,
            statement: statements.get(passage)?.get(judgement.statement)?,
            has_asked: false,
            has_value: false,
        };
        (self.lead(&leading) >= HINT_LEAD_MIN).then_some(leading)
    }

    /// Whether a statement answers, rather than being the closest one. `best`: the best judged statement, which may have been refused.
    fn is_clear(&self, likely: &Likely<'_>, best: Option<&Likely<'_>>) -> bool {
        let logit = likely.judgement.logit;
        let behind_max = match best.is_some_and(|best| likely.outdoes(best)) {
            true => LEAD_MIN,
            false => BEHIND_REFUSED_MAX,
        };
        self.best() - logit <= behind_max && (logit >= ANSWER_LOGIT_MIN || self.lead(likely) >= LEAD_MIN)
    }

    /// Whether a statement that stands out permits or forbids what the question asks in other words.
    fn is_verdict(&self, leading: &Likely<'_>, readings: &Readings<'_>, passages: &[FoundPassage]) -> bool {
        let found = passages.get(leading.passage);
        self.lead(leading) >= LEAD_MIN
            && verdicts::answers(readings, &leading.statement.text)
            && found.is_some_and(|found| has_what_is_asked(readings, leading.statement, found))
    }

    /// The best statement that has the form of the answer, as a rule has for "may I …?", unless one of another passage lies close.
    fn formal<'a>(
        &'a self,
        readings: &Readings<'_>,
        passages: &[FoundPassage],
        statements: &'a [Vec<Statement>],
    ) -> Option<Likely<'a>> {
        let logit_min = FORM_LOGIT_MIN.max(self.best() - CONFIRMED_MAX);
        let judged = self.judged.iter().take(CHECKED_MAX);
        let judged = judged.take_while(|judgement| judgement.logit >= logit_min);
        let mut formal = judged.filter_map(|judgement| {
            let passage = passages.iter().position(|found| judgement.is_in(found))?;
            let statement = statements.get(passage)?.get(judgement.statement)?;
            let found = passages.get(passage)?;
            let above = found.passage.heading.as_deref().unwrap_or_default();
            let place = format!("{} {above} {}", statement.headings.join(" "), found.name);
            let is_answer = !statement.is_row
                && judgement.has_names
                && forms::answers(readings, &statement.text, &place)
                && has_what_is_asked(readings, statement, found);
            is_answer.then_some(Likely {
                judgement,
                passage,
                statement,
                has_asked: true,
                has_value: true,
            })
        });
        let first = formal.next()?;
        let is_rivalled = formal.any(|other| other.passage != first.passage);
        (!is_rivalled).then_some(first)
    }

    fn best(&self) -> f32 {
        self.judged.first().map_or(f32::NEG_INFINITY, |best| best.logit)
    }

    /// How far a statement leads those of other passages; a row, or a statement of the only passage, all others.
    fn lead(&self, likely: &Likely<'_>) -> f32 {
        let own = likely.judgement;
        let place = |judgement: &Judgement| (judgement.document, judgement.passage);
        let others = || self.judged.iter().filter(move |other| !std::ptr::eq(*other, own));
        let elsewhere = others().find(|other| !likely.statement.is_row && place(other) != place(own));
        let rival = elsewhere.or_else(|| others().next());
        rival.map_or(0.0, |rival| own.logit - rival.logit)
    }

    /// A quotation with what stands around it, if it has most words of the question and one of the best statements. `statements`: those of
    /// its passage.
    fn confirmed<'a>(
        &self,
        readings: &Readings<'_>,
        quotation: Quotation<'a>,
        statements: &[Statement],
    ) -> Option<Quotation<'a>> {
        if quotation.covered < COVERED_MIN {
            return None;
        }
        let logit_min = self.best() - CONFIRMED_MAX;
        let best = self
            .judged
            .iter()
            .take_while(|judgement| judgement.logit >= logit_min);
        let mut own = best.filter(|judgement| judgement.has_names && judgement.is_in(quotation.found));
        let is_quoted = |statement: &Statement| quotation.text.contains(&statement.text);
        let confirming = own.find(|judgement| {
            let statement = statements.get(judgement.statement);
            statement.is_some_and(|statement| {
                is_quoted(statement) && has_what_is_asked(readings, statement, quotation.found)
            })
        })?;
        let quoted = (0..)
            .zip(statements)
            .filter(|(_, statement)| is_quoted(statement));
        let places = [confirming.statement].into_iter().chain(quoted.map(|(at, _)| at));
        let (text, headings) =
            quoted_text(statements, &places.collect::<Vec<usize>>(), &quotation.found.name)?;
        Some(Quotation {
            text,
            headings,
            ..quotation
        })
    }
}

/// The statements of each passage.
fn statements_of(passages: &[FoundPassage]) -> Vec<Vec<Statement>> {
    let texts = passages.iter().map(PassageText::from);
    texts.map(PassageText::statements).collect()
}

/// The best of these statements, or a row or sentence that outdoes it and lies close.
fn preferred<'l, 'a: 'l>(mut likely: impl Iterator<Item = &'l Likely<'a>>) -> Option<&'l Likely<'a>> {
    let best = likely.next()?;
    let better = likely.find(|other| other.outdoes(best) && best.ahead_of(other) < LEAD_MIN);
    Some(better.unwrap_or(best))
}

/// Whether a statement is quoted with the best one: parts of an answer, or what another document says. Of a table, one row is enough.
fn is_quoted_with(first: &Likely<'_>, other: &Likely<'_>) -> bool {
    let (one, two) = (first.judgement, other.judgement);
    let (is_row, is_other_row) = (first.statement.is_row, other.statement.is_row);
    let behind = first.ahead_of(other);
    // The model rates rows and sentences differently.
    let is_close =
        behind <= CLOSE_MAX || (is_row != is_other_row && behind < LEAD_MIN && two.logit >= ANSWER_LOGIT_MIN);
    std::ptr::eq(one, two)
        || (is_close && !first.outdoes(other) && ((!is_row && !is_other_row) || one.document != two.document))
}

/// The quotations of these statements, best first: one of each passage, with the number of the passage.
fn quotations<'a>(
    likely: &[&Likely<'_>],
    passages: &'a [FoundPassage],
    statements: &[Vec<Statement>],
) -> Vec<(usize, Quotation<'a>)> {
    let mut by_passage: Vec<(usize, Vec<usize>)> = Vec::new();
    for likely in likely {
        let statement = likely.judgement.statement;
        match by_passage
            .iter_mut()
            .find(|(passage, _)| *passage == likely.passage)
        {
            Some((_, quoted)) => quoted.push(statement),
            None => by_passage.push((likely.passage, vec![statement])),
        }
    }
    by_passage.truncate(QUOTED_MAX);
    let quotations = by_passage.into_iter().filter_map(|(passage, quoted)| {
        let found = passages.get(passage)?;
        let (text, headings) = quoted_text(statements.get(passage)?, &quoted, &found.name)?;
        Some((passage + 1, Quotation::sure(found, text, headings)))
    });
    quotations.collect()
}

#[cfg(test)]
mod tests;
