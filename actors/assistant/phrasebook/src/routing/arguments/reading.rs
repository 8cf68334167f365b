//! What a message gives a tool, and what it says for or against the tool.

use std::ops::Range;

use jiff::Timestamp;
use serde_json::Value;
use troupe_tools::schema;
use troupe_tools::{Arguments, ToolDocument, effect};
use troupe_words::analysis;

use super::profile::{Profile, Slot};
use super::question::{Kind, Question};
use super::sheet::Sheet;
use super::source::ValueSource;
use super::vocabulary::{Role, WORDS, is_among, is_changing};

/// What the conversation knows beside the message.
#[derive(Debug, Clone, Default)]
pub struct Known {
    /// The arguments of a form to which the message replies, and the names that were asked for.
    pub given: Arguments,
    pub asked: Vec<String>,
    /// Values for required arguments that the message leaves out.
    pub earlier: Arguments,
    /// The terms for what "it" stands for.
    pub about: Vec<String>,
}

#[derive(Debug, Clone, Default)]
pub struct Reading {
    pub arguments: Arguments,
    pub sources: Vec<(String, ValueSource)>,
    /// Further values of one argument, for a call each: its name, the value and its words.
    pub further: Vec<(String, Value, String)>,
    pub missing: Vec<String>,
    /// The parts of the message that have no place, and how many words that carry meaning they have.
    pub unplaced: Vec<String>,
    pub unplaced_words: usize,
    /// The place for which a time zone is missing.
    pub unknown_place: Option<String>,
    /// Terms that say what the tool is about, and those of them that are in its name.
    pub subjects: usize,
    pub named: usize,
    /// Terms of the tool's name that the message does not say.
    pub unsaid: usize,
    /// Values that show what they are, such as addresses and statements.
    pub typed: usize,
    /// Those of them that the schema lists, if the message is a question.
    pub asked_choices: usize,
    pub has_verb: bool,
    /// Whether the tool is known to change something.
    pub acts: bool,
    /// Whether the message asks for another kind of effect than the tool has.
    pub is_opposed: bool,
}

impl Reading {
    pub fn of(question: &Question<'_>, tool: &ToolDocument, known: &Known) -> Self {
        let profile = Profile::of(tool);
        let input_schema = tool.input_schema.read();
        let mut slots = Slot::all(&input_schema, tool);
        for slot in &mut slots {
            slot.parameter.required |= known.asked.iter().any(|name| name == slot.parameter.name);
        }
        let given = |slot: &Slot<'_>| {
            Some((
                known.given.get(slot.parameter.name)?.clone(),
                ValueSource::Conversation,
            ))
        };
        let mut sheet = Sheet {
            question,
            profile: &profile,
            slots: &slots,
            values: slots.iter().map(given).collect(),
            taken: vec![false; question.count()],
            placed: Vec::new(),
        };
        let started = known
            .given
            .values()
            .find_map(|value| value.as_str()?.parse::<Timestamp>().ok());
        sheet.times(
            started
                .map(|at| at.to_zoned_datetime(question.sentence.now.time_zone().clone()))
                .as_ref(),
        );
        let further = sheet.pair().into_iter();
        let mut reading = Self {
            further: further
                .map(|(slot, value, words)| (slots[slot].parameter.name.to_owned(), value, words))
                .collect(),
            ..Self::default()
        };
        // The words for the tool count before free text takes some of them.
        reading.weigh(&sheet, tool, known);
        sheet.free_text();
        reading.complete(&mut sheet, known);
        for name in schema::faulty_arguments(&input_schema, &reading.arguments) {
            let value = reading.arguments.shift_remove(&name).unwrap_or_default();
            reading.sources.retain(|(argument, _)| *argument != name);
            reading
                .unplaced
                .push(value.as_str().map_or_else(|| value.to_string(), str::to_owned));
            reading.unplaced_words += 1;
            let is_required = slots
                .iter()
                .any(|slot| slot.parameter.name == name && slot.parameter.required);
            reading.missing.extend(is_required.then_some(name));
        }
        reading
    }

    /// Whether the call can be made as it is.
    pub fn is_complete(&self) -> bool {
        self.missing.is_empty() && self.unplaced.is_empty()
    }

    fn weigh(&mut self, sheet: &Sheet<'_>, tool: &ToolDocument, known: &Known) {
        let question = sheet.question;
        let profile = sheet.profile;
        let plain = (0..question.count()).filter(|at| {
            !sheet.taken[*at]
                && question
                    .value_at(*at)
                    .is_none_or(|value| value.kind == Kind::Code)
        });
        let mut said: Vec<String> = plain
            .flat_map(|at| question.terms[at].clone())
            .chain(known.about.clone())
            .collect();
        for (slot, mention) in &sheet.placed {
            let kind = match sheet.slots[*slot].role {
                Role::Path if question.text(&mention.words).contains('.') => "file",
                Role::Path => "directory",
                Role::Url => "url",
                Role::Sql => "sql query",
                Role::Channel => "channel message",
                Role::Choice => question.text(&mention.words),
                Role::Zone | Role::Clock | Role::Email | Role::Repository | Role::Code | Role::Number => "",
                _ => continue,
            };
            said.extend(analysis::terms(kind));
            self.typed += 1;
            self.asked_choices += usize::from(question.asks && mention.kind == Kind::Choice);
        }
        said.sort();
        said.dedup();
        self.subjects = said.iter().filter(|term| profile.is_subject(term)).count();
        let telling = profile.name.iter().filter(|term| {
            !WORDS.generic.has_term(term)
                && !WORDS.looking.has_term(term)
                && !term.starts_with(char::is_numeric)
        });
        let (named, unsaid): (Vec<_>, Vec<_>) = telling.partition(|term| is_among(term, &said));
        self.has_verb = sheet.has_verb();
        self.acts = profile.acts;
        self.named = named.iter().filter(|term| profile.is_subject(term)).count();
        self.unsaid = unsaid
            .iter()
            .filter(|term| !(self.has_verb && profile.verbs.contains(term)))
            .count();
        let is_other_verb = is_changing(question.verb) || (profile.acts && WORDS.looking.has(question.verb));
        // "Run" is the verb of a tool that "executes a SELECT query", too.
        let described: Vec<String> = analysis::terms(&profile.purpose).into_iter().take(1).collect();
        let is_own = |term: &String| profile.head.contains(term) || is_among(term, &described);
        let is_own_verb = analysis::terms(question.verb).iter().any(is_own);
        let is_done = is_own_verb || (self.has_verb && profile.may_change);
        self.is_opposed = (profile.acts && question.asks)
            || (is_other_verb && !question.asks && !is_done)
            || (effect::destroys(tool) && !question.starts_with("removing"))
            || (profile.overwrites && !question.starts_with("writing"));
    }

    /// Adds what the conversation and the schema give, and notes what is left over on both sides.
    fn complete(&mut self, sheet: &mut Sheet<'_>, known: &Known) {
        let question = sheet.question;
        let slots = sheet.slots;
        let open_zones = sheet.open(&[Role::Zone]);
        let is_placed = |run: &Range<usize>| {
            matches!(question.before(run.start), "in" | "for" | "to")
                && question.value_at(run.start).is_none()
        };
        let lost = if slots.iter().all(|slot| slot.role != Role::DateTime) {
            runs(sheet).into_iter().find(is_placed)
        } else {
            None
        };
        self.unknown_place = if !open_zones.is_empty() {
            lost.map(|run| question.text(&run).to_owned())
        } else {
            None
        };
        for (number, slot) in slots.iter().enumerate() {
            let name = slot.parameter.name;
            let is_lost = self.unknown_place.is_some() && open_zones.contains(&number);
            if sheet.values[number].is_none() && slot.parameter.required && !is_lost {
                // A result calls its `issue_number` just `number`.
                let own = if slot.terms.iter().any(|term| known.about.contains(term)) {
                    slot.words.last()
                } else {
                    None
                };
                let earlier = known.earlier.get(name).or_else(|| known.earlier.get(own?));
                // The same default for both zones would answer another question.
                let default = if known.asked.is_empty() && (slot.role != Role::Zone || open_zones.len() == 1)
                {
                    slot.default()
                } else {
                    None
                };
                let earlier = earlier.map(|value| (value.clone(), ValueSource::Conversation));
                sheet.values[number] = earlier.or(default.map(|value| (value, ValueSource::Default)));
            }
            match sheet.values[number].clone() {
                Some((value, source)) => {
                    self.arguments.insert(name.to_owned(), value);
                    self.sources.push((name.to_owned(), source));
                }
                None => self
                    .missing
                    .extend((slot.parameter.required || is_lost).then(|| name.to_owned())),
            }
        }
        let loose = sheet.loose();
        // A quotation or a date counts once.
        let is_first = |at: &&usize| {
            question
                .value_at(**at)
                .is_none_or(|value| value.words.start == **at)
        };
        self.unplaced_words = loose.iter().filter(is_first).count();
        self.unplaced = runs(sheet)
            .iter()
            .map(|run| question.text(run).to_owned())
            .collect();
        // The place is a value for the tool, if not one that it can take.
        if self.unknown_place.is_some() && self.unplaced.len() == 1 && self.named > 0 {
            (self.unplaced_words, self.typed) = (0, self.typed + 1);
        }
    }
}

/// The words without a place, joined where only fillers stand between them.
fn runs(sheet: &Sheet<'_>) -> Vec<Range<usize>> {
    let mut runs: Vec<Range<usize>> = Vec::new();
    for at in sheet.loose() {
        match runs.last_mut() {
            Some(run) if (run.end..at).all(|at| sheet.question.is_filler(at)) => run.end = at + 1,
            _ => runs.push(at..at + 1),
        }
    }
    runs
}
