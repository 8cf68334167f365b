//! Gives a mention to the argument that a word beside it names, or to the only argument that can take it.

use std::ops::Range;

use serde_json::{Number, Value};
use troupe_words::{analysis, nouns};

use super::profile::Slot;
use super::question::{Kind, Mention, shape};
use super::sheet::Sheet;
use super::vocabulary::{Role, WORDS, is_among};

/// Roles whose values show what they are. They choose before texts do.
const TYPED: [Role; 10] = [
    Role::Choice,
    Role::Zone,
    Role::Clock,
    Role::Url,
    Role::Email,
    Role::Path,
    Role::Sql,
    Role::Channel,
    Role::Number,
    Role::Place,
];
const TEXTS: [Role; 5] = [Role::Code, Role::Prose, Role::Text, Role::Owner, Role::Repository];
/// Most words between the name of an argument and its value, with the name.
const LABEL_WORDS_MAX: usize = 4;
/// Most mentions that are paired, and most listed values of one argument that are looked for.
const MENTIONS_MAX: usize = 40;
const CHOICES_MAX: usize = 300;
/// Most calls for one question.
const CALLS_MAX: usize = 8;

/// A mention that an argument can take.
struct Pair {
    slot: usize,
    mention: Mention,
    value: Value,
    /// How many words beside the mention name the argument.
    label: usize,
}

fn stems(text: &str) -> Vec<String> {
    analysis::stems(text).into_iter().map(|(_, stem)| stem).collect()
}

fn choice_stems(choice: &Value) -> Vec<String> {
    stems(&choice.as_str().map_or_else(|| choice.to_string(), str::to_owned))
}

impl Sheet<'_> {
    /// Fills what can be paired. Returns further values of one argument, for a call each.
    pub fn pair(&mut self) -> Vec<(usize, Value, String)> {
        self.repository();
        let mentions = self.mentions();
        let both = [TYPED.as_slice(), &TEXTS].concat();
        while let Some(pair) = self
            .labelled(&both, &mentions)
            .or_else(|| self.sole(&TYPED, &mentions))
            .or_else(|| self.sole(&TEXTS, &mentions))
        {
            self.take(pair, &mentions);
        }
        self.flags();
        self.further(&mentions)
    }

    /// The mentions for this tool: with its listed values and any unknown word, without the names that are its own words.
    fn mentions(&self) -> Vec<Mention> {
        let question = self.question;
        let is_own = |mention: &Mention| {
            let mut words = mention.words.clone();
            matches!(mention.kind, Kind::Name | Kind::Code)
                && words.all(|at| self.is_in(at, &self.profile.head))
        };
        let mut mentions: Vec<Mention> = question
            .mentions
            .iter()
            .filter(|mention| !is_own(mention))
            .cloned()
            .collect();
        let said = analysis::stems(&question.sentence.text);
        for choice in self
            .slots
            .iter()
            .flat_map(|slot| slot.choices().into_iter().take(CHOICES_MAX))
        {
            let wanted = choice_stems(choice);
            for run in said
                .windows(wanted.len().max(1))
                .filter(|run| run.iter().map(|(_, stem)| stem).eq(&wanted))
            {
                let words = question.words_at(&(run[0].0.start..run[run.len() - 1].0.end));
                let is_longer =
                    |other: &Mention| other.words.contains(&words.start) && other.words.len() > words.len();
                let is_whole = !words.is_empty() && stems(question.text(&words)) == wanted;
                let is_filler =
                    |at: usize| question.is_filler(at) && !matches!(question.word(at), "all" | "on");
                if is_whole && !words.clone().all(is_filler) && !mentions.iter().any(is_longer) {
                    let is_number = |other: &Mention| matches!(other.kind, Kind::Number(_));
                    mentions.retain(|other| !words.contains(&other.words.start) || is_number(other));
                    mentions.push(Mention {
                        words,
                        kind: Kind::Choice,
                    });
                }
            }
        }
        let is_unknown = |at: &usize| {
            !question.is_filler(*at)
                && question.terms[*at]
                    .iter()
                    .any(|term| !self.profile.all.contains(term))
        };
        for at in (0..question.count()).filter(is_unknown) {
            let is_alone = at + 1 == question.count() || question.is_filler(at + 1);
            if is_alone
                && !question.binds[at]
                && question.value_at(at).is_none()
                && !mentions.iter().any(|other| other.words.contains(&at))
            {
                mentions.push(Mention {
                    words: at..at + 1,
                    kind: Kind::Word,
                });
            }
        }
        // A known place counts once, and not as a part of a longer name.
        if self.open(&[Role::Zone]).is_empty() {
            let names: Vec<_> = mentions
                .iter()
                .filter(|other| other.kind == Kind::Name)
                .map(|name| name.words.clone())
                .collect();
            mentions.retain(|other| {
                !matches!(other.kind, Kind::Zone(_))
                    || !names.iter().any(|name| name.contains(&other.words.start))
            });
        }
        mentions.sort_by_key(|mention| mention.words.start);
        mentions.truncate(MENTIONS_MAX);
        mentions
    }

    /// The value that a mention gives an argument, and whether it needs a label to do so.
    fn value(&self, slot: &Slot<'_>, mention: &Mention) -> Option<(Value, bool)> {
        if self.is_amount_for_identifier(slot, mention) {
            return None;
        }
        let text = self.question.text(&mention.words);
        let required = slot.parameter.required;
        let before = self.question.before(mention.words.start);
        let is_quoted = mention.kind == Kind::Quoted;
        let quoted_shape = if is_quoted { shape(text) } else { None };
        let needs_label = match (slot.role, quoted_shape.as_ref().unwrap_or(&mention.kind)) {
            (Role::Choice, _) if mention.kind == Kind::Choice => {
                let choice = slot
                    .choices()
                    .into_iter()
                    .find(|choice| choice_stems(choice) == stems(text))?;
                let is_weak = !choice.is_string() || slot.words.iter().any(|word| word == "sort");
                return Some((
                    choice.clone(),
                    !required && (is_weak || self.is_in(mention.words.start, &self.profile.name)),
                ));
            }
            (Role::Number, Kind::Number(digits)) => {
                return Some((digits.parse::<Number>().ok()?.into(), !required));
            }
            (Role::Clock, Kind::Clock(time)) => {
                return Some((time.strftime("%H:%M").to_string().into(), false));
            }
            // In "a meeting in Berlin", the place is no time zone.
            (Role::Zone, Kind::Zone(zone)) => {
                let has_others = self
                    .slots
                    .iter()
                    .any(|other| matches!(other.role, Role::Place | Role::DateTime));
                return Some((zone.as_str().into(), has_others && !required));
            }
            (Role::Url, Kind::Url) if !text.contains("://") => {
                return Some((format!("https://{text}").into(), false));
            }
            (Role::Url, Kind::Url) | (Role::Email, Kind::Email) | (Role::Path, Kind::Path) => false,
            (Role::Sql, Kind::Sql) | (Role::Channel, Kind::Channel) => false,
            (Role::Sql, Kind::Quoted) => !WORDS.statements.has(&text.split(' ').next()?.to_lowercase()),
            (Role::Place, Kind::Name | Kind::Zone(_) | Kind::Quoted) => {
                !(matches!(before, "in" | "at" | "near")
                    || (required && matches!(before, "for" | "of" | "from" | "to")))
            }
            (Role::Prose | Role::Text, Kind::Dictated) => !required,
            (Role::Prose | Role::Text, _) if is_quoted => !required && self.slots.len() > 1,
            (Role::Code, Kind::Number(_)) => return Some((text.trim_start_matches('#').into(), !required)),
            (Role::Code, Kind::Code) => !required,
            (Role::Code, Kind::Name) if !text.contains(char::is_lowercase) => !required,
            (Role::Text, Kind::Name | Kind::Code | Kind::Path | Kind::Url | Kind::Email) => {
                !required || matches!(before, "in" | "at" | "on" | "with")
            }
            (Role::Text, Kind::Number(_)) => true,
            (
                Role::Code | Role::Text | Role::Path | Role::Channel | Role::Owner | Role::Repository,
                Kind::Word | Kind::Code | Kind::Quoted,
            ) => true,
            _ => return None,
        };
        Some((
            text.into(),
            needs_label || (required && slot.role == Role::Code && slot.default().is_some()),
        ))
    }

    /// The number in "2 orders" says how many. It is no value for the argument that says which one.
    fn is_amount_for_identifier(&self, slot: &Slot<'_>, mention: &Mention) -> bool {
        let Range { start, end } = mention.words;
        let noun = self.question.word(end);
        matches!(mention.kind, Kind::Number(_))
            && nouns::is_plural(noun)
            && self.is_in(end, &self.profile.name)
            && (start == 0 || !self.is_subject(start - 1))
            && slot.is_identifier()
            && !slot.described.contains(noun)
    }

    /// How many words beside a mention name an argument.
    fn label(&self, slot: &Slot<'_>, mention: &Mention) -> usize {
        let question = self.question;
        let start = mention.words.start;
        let is_number = slot.role == Role::Number;
        let names = |at: usize| {
            let is_other = |at: &usize| {
                question
                    .value_at(*at)
                    .is_some_and(|other| other.kind != Kind::Code)
            };
            // A bare `id` is that of the tool's subject: "order 7". In gRPC it is never marked as required.
            let is_own_id = slot.words == ["id"] && matches!(mention.kind, Kind::Number(_) | Kind::Code);
            if is_own_id && !slot.parameter.required && self.is_in(at, &self.profile.name) {
                return self.is_subject(at);
            }
            // In "create a task 'Tax'", "task" is the tool's word, not that of `parent_task`.
            if !slot.parameter.required && !is_number && self.is_in(at, &self.profile.name) {
                return false;
            }
            let is_term = self.is_in(at, &slot.terms) && !is_other(&at);
            is_term || (slot.words.len() > 1 && slot.words.iter().any(|word| word == question.word(at)))
        };
        let connects =
            |at: usize| WORDS.labelling.has(question.word(at)) || (is_number && question.word(at) == "of");
        let earlier = (0..start).rev().take(LABEL_WORDS_MAX);
        let run: Vec<usize> = earlier.take_while(|at| names(*at) || connects(*at)).collect();
        let mut label = 2 * run
            .iter()
            .filter(|at| names(**at) && !WORDS.prepositions.has(question.word(**at)))
            .count();
        let before = question.before(start);
        if mention.kind == Kind::Word {
            // "With label bug" has a value; "list project members" has none.
            let is_introduced = run
                .last()
                .is_some_and(|first| WORDS.prepositions.has(question.before(*first)));
            let is_called = matches!(before, "called" | "named");
            return if is_introduced || is_called {
                label + usize::from(is_called && slot.follows(before))
            } else {
                0
            };
        }
        label += usize::from(slot.follows(before));
        let after = mention.words.end;
        if is_number {
            let counts = slot.words.iter().any(|word| WORDS.counting.has(word))
                || ["number of", "how many", " n "]
                    .iter()
                    .any(|part| slot.described.contains(part));
            let described = analysis::terms(&slot.described);
            let is_counted =
                after < question.count() && (self.is_in(after, &described) || self.is_subject(after));
            let is_ranked = WORDS.ranking.has(before);
            label += usize::from(after < question.count() && names(after));
            label += usize::from(counts && is_counted)
                + usize::from(counts && is_ranked && is_among(before, &described));
        }
        // "4 pm in Chicago" is where a time comes from.
        let is_clock = |at: usize| {
            question
                .value_at(at)
                .is_some_and(|other| matches!(other.kind, Kind::Clock(_)))
        };
        let is_at_clock = (start.saturating_sub(2)..start).any(is_clock) && !matches!(before, "to" | "into");
        label + usize::from(slot.role == Role::Zone && slot.follows("from") && is_at_clock)
    }

    fn pairs(&self, roles: &[Role], mentions: &[Mention]) -> Vec<Pair> {
        let mut pairs = Vec::new();
        for number in self.open(roles) {
            let slot = &self.slots[number];
            for mention in mentions.iter().filter(|mention| self.is_free(&mention.words)) {
                let Some((value, needs_label)) = self.value(slot, mention) else {
                    continue;
                };
                let label = self.label(slot, mention);
                let before = self.question.before(mention.words.start);
                let is_opposed = match before {
                    "from" => slot.follows("to"),
                    "to" => slot.follows("from"),
                    "by" => !slot.follows("by"),
                    _ => WORDS.negating.has(before),
                };
                if label > 0 || !(needs_label || is_opposed) {
                    pairs.push(Pair {
                        slot: number,
                        mention: mention.clone(),
                        value,
                        label,
                    });
                }
            }
        }
        pairs
    }

    /// A pair whose label is better than that of all pairs with its argument or its words.
    fn labelled(&self, roles: &[Role], mentions: &[Mention]) -> Option<Pair> {
        let mut pairs = self.pairs(roles, mentions);
        let weight = |pair: &Pair| (pair.label, self.slots[pair.slot].parameter.required);
        let is_best = |pair: &Pair| {
            let rivals = pairs
                .iter()
                .filter(|other| other.slot == pair.slot || other.mention.words == pair.mention.words);
            pair.label > 0 && rivals.filter(|other| weight(other) >= weight(pair)).count() == 1
        };
        let best = pairs.iter().position(is_best)?;
        Some(pairs.swap_remove(best))
    }

    /// An argument that can take only one mention, or one enumeration, which no other argument can take.
    fn sole(&self, roles: &[Role], mentions: &[Mention]) -> Option<Pair> {
        let mut pairs = self.pairs(roles, mentions);
        let is_sole = |pair: &Pair| {
            let takers = pairs
                .iter()
                .filter(|other| other.mention.words == pair.mention.words);
            let joined = self.joined(&pair.mention, mentions);
            let mut others = pairs
                .iter()
                .filter(|other| other.slot == pair.slot && other.mention != pair.mention);
            self.foremost(takers.map(|other| other.slot).collect()) == [pair.slot]
                && others.all(|other| joined.contains(&&other.mention))
        };
        let sole = pairs.iter().position(is_sole)?;
        Some(pairs.swap_remove(sole))
    }

    /// The free mentions of the same kind that go on from this one: "A, B and in C".
    fn joined<'m>(&self, first: &Mention, mentions: &'m [Mention]) -> Vec<&'m Mention> {
        let question = self.question;
        let mut end = first.words.end;
        let mut joined = Vec::new();
        let preposition = question.before(first.words.start);
        for mention in mentions
            .iter()
            .filter(|other| std::mem::discriminant(&other.kind) == std::mem::discriminant(&first.kind))
        {
            let between: Vec<&str> = (end..mention.words.start).map(|at| question.word(at)).collect();
            let joins = |word: &&str| matches!(*word, "," | "and") || *word == preposition;
            let is_joined = matches!(between.first(), Some(&"," | &"and")) && between.iter().all(joins);
            let is_same_place = mention.words.start == end
                && matches!(first.kind, Kind::Zone(_))
                && mention.kind == first.kind;
            if (is_joined || is_same_place) && self.is_free(&mention.words) {
                end = mention.words.end;
                joined.push(mention);
            }
        }
        joined
    }

    fn take(
        &mut self,
        Pair {
            slot: number,
            mut mention,
            mut value,
            ..
        }: Pair,
        mentions: &[Mention],
    ) {
        let question = self.question;
        let slot = &self.slots[number];
        let joined = self.joined(&mention, mentions);
        let has_and =
            |other: &Mention| (mention.words.end..other.words.start).any(|at| question.word(at) == "and");
        let mut end = mention.words.end;
        if slot.is_list() {
            let values = joined
                .iter()
                .map_while(|other| Some((self.value(slot, other)?.0, other.words.end)));
            let (values, ends): (Vec<Value>, Vec<usize>) = values.unzip();
            value = [value].into_iter().chain(values).collect();
            end = ends.last().copied().unwrap_or(end);
        } else if let Some(last) = joined.last().filter(|last| !has_and(last)) {
            // "Paris, France" is one place.
            match slot.role {
                Role::Place => {
                    (end, value) = (
                        last.words.end,
                        question.text(&(mention.words.start..last.words.end)).into(),
                    )
                }
                Role::Zone if joined.iter().all(|other| other.kind == mention.kind) => end = last.words.end,
                _ => {}
            }
        }
        mention.words.end = end;
        self.set(number, value, mention.words.clone());
        self.placed.push((number, mention));
    }

    /// "In Tokyo and in Paris" asks twice, if the tool only reads and nothing else could take the second value.
    fn further(&mut self, mentions: &[Mention]) -> Vec<(usize, Value, String)> {
        let question = self.question;
        for (number, mention) in self.placed.clone() {
            let slot = &self.slots[number];
            let joined = self.joined(&mention, mentions);
            let commas = (mention.words.end..joined.last().map_or(0, |last| last.words.end))
                .filter(|at| question.word(*at) == ",");
            let is_plain = match slot.role {
                Role::Zone => joined.last().is_some_and(|last| {
                    (mention.words.end..last.words.start).any(|at| question.word(at) == "and")
                }),
                Role::Place => commas.count() == 0,
                Role::Number => {
                    self.slots
                        .iter()
                        .filter(|other| other.role == Role::Number)
                        .count()
                        == 1
                        && self.label(slot, &mention) > 1
                }
                role => matches!(role, Role::Url | Role::Path | Role::Code),
            };
            let value = |other: &&Mention| {
                Some((
                    number,
                    self.value(slot, other)?.0,
                    question.text(&other.words).to_owned(),
                ))
            };
            let further: Vec<_> = joined.iter().filter_map(value).collect();
            if is_plain
                && !self.profile.may_change
                && further.len() == joined.len()
                && (1..CALLS_MAX).contains(&further.len())
            {
                joined
                    .iter()
                    .for_each(|other| self.taken[other.words.clone()].fill(true));
                return further;
            }
        }
        Vec::new()
    }

    /// "acme/web", for one argument or for two.
    fn repository(&mut self) {
        let question = self.question;
        let parts = |mention: &Mention| {
            let text = question.text(&mention.words);
            let path = text
                .strip_prefix("https://github.com/")
                .or(if mention.kind == Kind::Path {
                    Some(text)
                } else {
                    None
                })?;
            let (owner, name) = path.split_once('/')?;
            let is_file = name.contains('.') && !self.open(&[Role::Path]).is_empty();
            (!owner.is_empty() && !name.is_empty() && !name.contains('/') && !is_file)
                .then(|| (mention.clone(), owner, name))
        };
        let found: Vec<_> = question.mentions.iter().filter_map(parts).collect();
        let [(mention, owner, name)] = found.as_slice() else {
            return;
        };
        let &[slot] = self.open(&[Role::Repository]).as_slice() else {
            return;
        };
        match self.open(&[Role::Owner]).first() {
            Some(&of_owner) => {
                self.set(of_owner, (*owner).into(), mention.words.clone());
                self.set(slot, (*name).into(), mention.words.clone());
            }
            None => self.set(slot, format!("{owner}/{name}").into(), mention.words.clone()),
        }
        self.placed.push((slot, mention.clone()));
    }

    /// A flag is set by its name, and cleared by "no" or "without" before that.
    fn flags(&mut self) {
        let question = self.question;
        for slot in self.open(&[Role::Flag]) {
            let wanted: Vec<&String> = self.slots[slot]
                .terms
                .iter()
                .filter(|term| !WORDS.flagging.has_term(term))
                .collect();
            if wanted.iter().all(|term| self.profile.name.contains(term)) {
                continue;
            }
            let says = |words: &Range<usize>| {
                let is_plain = words.clone().all(|at| question.value_at(at).is_none());
                is_plain
                    && self.is_free(words)
                    && question.terms[words.clone()]
                        .iter()
                        .flatten()
                        .eq(wanted.iter().copied())
            };
            let mut runs = (wanted.len()..=question.count()).map(|end| end - wanted.len()..end);
            if let Some(words) = runs.find(says) {
                let is_cleared = words.start > 0 && WORDS.negating.has(question.word(words.start - 1));
                self.set(
                    slot,
                    (!is_cleared).into(),
                    words.start - usize::from(is_cleared)..words.end,
                );
            }
        }
    }
}
