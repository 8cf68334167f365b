//! Finds conversations by their titles and messages. All nodes have the steps, so any node can search.

use std::collections::HashSet;

use troupe_protocol::access::Principal;
use troupe_protocol::conversation::{ConversationSummary, FoundConversation};
use troupe_protocol::event::{FlowEvent, FlowStep};
use troupe_protocol::id::ConversationId;
use troupe_protocol::text::shortened;
use troupe_protocol::time::Timestamp;

use super::handle::ConversationsHandle;
use crate::error::ConversationError;
use crate::state;
use troupe_router::index::bm25;
use troupe_words::analysis;
use troupe_words::analysis::RepeatedWords;

/// The latest conversations whose texts are searched; of older ones, the titles.
const READ_MAX: usize = 1_000;
/// Characters of the text before and after a match.
const BEFORE_CHARS: usize = 30;
const AFTER_CHARS: usize = 90;
/// Characters of a question, and of an answer, that a found turn has.
const SAID_CHARS_MAX: usize = 2_000;
/// Terms of a query that are looked for.
const TERMS_MAX: usize = 32;

/// A turn of an earlier conversation.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct FoundTurn {
    pub conversation_id: ConversationId,
    pub title: String,
    pub at: Timestamp,
    pub question: String,
    pub answer: String,
}

/// Searches an owner's conversations.
#[derive(Clone, Copy)]
pub struct ConversationSearcher<'a> {
    pub(crate) conversations: &'a ConversationsHandle,
}

impl ConversationSearcher<'_> {
    /// The answered turns of the principal's saved conversations that have the most and the rarest words of a query; of equals the
    /// latest first. Reads the store, and so takes a while.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn search_turns(
        self,
        query: &str,
        limit: usize,
        principal: &Principal,
    ) -> Result<Vec<FoundTurn>, ConversationError> {
        let mut terms = analysis::index_terms(query);
        terms.truncate(TERMS_MAX);
        let mut words = RepeatedWords::default();
        let mut turns = 0;
        let mut found = Vec::new();
        for summary in self.conversations.list(principal)?.into_iter().take(READ_MAX) {
            let mut question = String::new();
            for event in state::standing(self.conversations.shared.trees.steps(summary.id)?) {
                let answer = match event.step {
                    FlowStep::UserQueryReceived { text, .. } => {
                        question = text;
                        continue;
                    }
                    FlowStep::AnswerReady { text, .. } => text,
                    _ => continue,
                };
                turns += 1;
                let mut matched = HashSet::new();
                for text in [&summary.title, &question, &answer] {
                    let places = words.index_terms(text, |term| terms.iter().position(|known| known == term));
                    matched.extend(places.into_iter().flatten());
                }
                if !matched.is_empty() {
                    let turn = FoundTurn {
                        conversation_id: summary.id,
                        title: summary.title.clone(),
                        at: event.at,
                        question: part_with(&question, &terms),
                        answer: part_with(&answer, &terms),
                    };
                    found.push((matched, turn));
                }
            }
        }
        let rarity = |term: usize| {
            let with_it = found.iter().filter(|(matched, _)| matched.contains(&term));
            bm25::inverse_document_frequency(turns as f32, with_it.count() as f32)
        };
        let rarities: Vec<f32> = (0..terms.len()).map(rarity).collect();
        let scored = |(matched, turn): (HashSet<usize>, FoundTurn)| {
            let of_turn = (0..terms.len()).filter(|term| matched.contains(term));
            (of_turn.map(|term| rarities[term]).sum::<f32>(), turn)
        };
        let mut found: Vec<(f32, FoundTurn)> = found.into_iter().map(scored).collect();
        found.sort_by(|one, other| other.0.total_cmp(&one.0).then(other.1.at.cmp(&one.1.at)));
        Ok(found.into_iter().take(limit).map(|(_, turn)| turn).collect())
    }

    /// The principal's saved conversations whose title, questions or answers contain this text, in the order of the list. Reads
    /// the store, and so takes a while.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub fn search(
        self,
        text: &str,
        principal: &Principal,
    ) -> Result<Vec<FoundConversation>, ConversationError> {
        let wanted = text.trim().to_lowercase();
        let mut found = Vec::new();
        for (place, summary) in self.conversations.list(principal)?.into_iter().enumerate() {
            let excerpt = if place < READ_MAX {
                excerpt_of(self.conversations.shared.trees.steps(summary.id)?, &wanted)
            } else {
                None
            };
            if excerpt.is_some() || has_title(&summary, &wanted) {
                found.push(FoundConversation { summary, excerpt });
            }
        }
        Ok(found)
    }
}

/// A short text as a whole. Of a long one, the part with the most of these terms; of equals the first.
fn part_with(text: &str, terms: &[String]) -> String {
    let starts = text.char_indices().step_by(SAID_CHARS_MAX / 2);
    let starts = starts.take(text.chars().count().saturating_sub(1) / (SAID_CHARS_MAX / 2));
    let parts = starts.map(|(start, _)| (start, shortened(&text[start..], SAID_CHARS_MAX)));
    let best = parts.min_by_key(|(_, part)| {
        let part = part.to_lowercase();
        terms.iter().filter(|term| !part.contains(term.as_str())).count()
    });
    match best {
        None => text.to_owned(),
        Some((0, part)) => part,
        Some((_, part)) => format!("…{part}"),
    }
}

fn has_title(summary: &ConversationSummary, wanted: &str) -> bool {
    summary.title.to_lowercase().contains(wanted)
}

/// The text around the first match in what was said.
fn excerpt_of(steps: Vec<FlowEvent>, wanted: &str) -> Option<String> {
    let steps = state::standing(steps);
    steps.iter().find_map(|event| match &event.step {
        FlowStep::UserQueryReceived { text, .. } | FlowStep::AnswerReady { text, .. } => around(text, wanted),
        _ => None,
    })
}

/// The text around the first match, as one line.
fn around(text: &str, wanted: &str) -> Option<String> {
    let is_match = |start: usize| {
        let mut rest = text[start..].chars().flat_map(char::to_lowercase);
        wanted.chars().all(|wanted| rest.next() == Some(wanted))
    };
    let (place, _) = text
        .char_indices()
        .enumerate()
        .find(|(_, (start, _))| is_match(*start))?;
    let first = place.saturating_sub(BEFORE_CHARS);
    let length = place - first + wanted.chars().count() + AFTER_CHARS;
    let excerpt: String = text.chars().skip(first).take(length).collect();
    let words: Vec<&str> = excerpt.split_whitespace().collect();
    let is_cut = first + length < text.chars().count();
    let before = if first > 0 { "…" } else { "" };
    let after = if is_cut { "…" } else { "" };
    Some(format!("{before}{}{after}", words.join(" ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_answer_is_cut_around_its_match() {
        let terms = ["ferri".to_owned(), "kiel".to_owned()];
        assert_eq!(part_with("Nothing here.", &terms), "Nothing here.");
        let long = format!(
            "{}It leaves Kiel at nine. {}",
            "Well. ".repeat(900),
            "Yes. ".repeat(900)
        );
        let part = part_with(&long, &terms);
        assert!(
            part.starts_with('…') && part.contains("It leaves Kiel at nine."),
            "{part}"
        );
        assert!(part.chars().count() <= SAID_CHARS_MAX + 2);
    }

    #[test]
    fn an_excerpt_shows_the_text_around_the_match() {
        assert_eq!(
            around("It is 08:14 in Tokyo.", "tokyo").as_deref(),
            Some("It is 08:14 in Tokyo.")
        );
        assert_eq!(around("It is 08:14 in Tokyo.", "paris"), None);
        let long = format!("{}\n\nGRÜSSE aus {}", "a ".repeat(40), "Wien ".repeat(40));
        let excerpt = around(&long, "grüsse").unwrap_or_default();
        assert!(excerpt.starts_with("…a a") && excerpt.ends_with('…'), "{excerpt}");
        assert!(excerpt.contains("a GRÜSSE aus Wien"), "{excerpt}");
    }
}
