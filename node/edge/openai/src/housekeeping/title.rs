//! Titles and tags by rule: the words of a question that carry its meaning.

use std::cmp::Reverse;

use super::transcript::Transcript;

const TITLE_WORDS_MAX: usize = 5;
const TITLE_CHARS_MAX: usize = 50;
const TAGS_MAX: usize = 3;
/// A chat with fewer messages gets the general tag, as Open WebUI's prompt asks.
const TAGGED_MESSAGES_MIN: usize = 3;
const GENERAL: &str = "General";
/// Shortest word that is a tag, in characters.
const TAG_CHARS_MIN: usize = 4;

/// Words that carry no meaning of their own.
const FILLERS: &[&str] = &[
    "a", "about", "am", "an", "any", "are", "be", "can", "could", "did", "do", "does", "give", "has", "have",
    "hello", "hey", "hi", "how", "i", "i'd", "i'm", "is", "it", "it's", "its", "just", "like", "list", "me",
    "my", "need", "now", "of", "our", "please", "show", "some", "tell", "that", "the", "there", "these",
    "they", "this", "us", "want", "was", "we", "were", "what", "what's", "whats", "when", "where", "which",
    "who", "why", "will", "would", "you", "your",
];
/// Words that connect others: only between them.
const CONNECTORS: &[&str] = &[
    "and", "as", "at", "by", "for", "from", "in", "into", "on", "or", "to", "with",
];

fn is_one_of(word: &str, words: &[&str]) -> bool {
    words.iter().any(|known| word.eq_ignore_ascii_case(known))
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_edge = |c: char| !c.is_alphanumeric();
    text.split_whitespace()
        .map(move |word| word.trim_matches(is_edge))
        .filter(|word| !word.is_empty())
}

/// A title for a chat that begins with this question.
pub fn title(question: &str) -> String {
    let meaningful = words(question).filter(|word| !is_one_of(word, FILLERS));
    let meaningful = meaningful.skip_while(|word| is_one_of(word, CONNECTORS));
    let mut chosen: Vec<&str> = meaningful.take(TITLE_WORDS_MAX).collect();
    while chosen.last().is_some_and(|word| is_one_of(word, CONNECTORS)) {
        chosen.pop();
    }
    if chosen.is_empty() {
        chosen = words(question).take(TITLE_WORDS_MAX).collect();
    }
    if chosen.is_empty() {
        "New chat".to_owned()
    } else {
        capitalised(&cut(&chosen.join(" "), TITLE_CHARS_MAX))
    }
}

/// The words that a chat is about, the most frequent first.
pub fn tags(chat: &Transcript) -> Vec<String> {
    let mut counts: Vec<(String, usize)> = Vec::new();
    if chat.messages >= TAGGED_MESSAGES_MIN {
        let words = chat.questions.iter().flat_map(|question| words(question));
        let is_tag = |word: &&str| {
            let is_word = word.chars().count() >= TAG_CHARS_MIN && word.chars().all(char::is_alphabetic);
            is_word && !is_one_of(word, FILLERS) && !is_one_of(word, CONNECTORS)
        };
        for word in words.filter(is_tag).map(capitalised) {
            match counts.iter_mut().find(|(known, _)| *known == word) {
                Some((_, count)) => *count += 1,
                None => counts.push((word, 1)),
            }
        }
    }
    counts.sort_by_key(|(_, count)| Reverse(*count));
    let tags = counts.into_iter().take(TAGS_MAX).map(|(word, _)| word);
    let tags: Vec<String> = tags.collect();
    if tags.is_empty() {
        vec![GENERAL.to_owned()]
    } else {
        tags
    }
}

/// The beginning of a text, in so many characters.
pub fn cut(text: &str, chars_max: usize) -> String {
    text.chars().take(chars_max).collect::<String>().trim().to_owned()
}

fn capitalised(text: &str) -> String {
    let mut chars = text.chars();
    let first = chars.next().into_iter().flat_map(char::to_uppercase);
    first.chain(chars).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn titles_name_the_topic() {
        for (question, expected) in [
            ("what time is it in Tokyo?", "Time in Tokyo"),
            ("I want to cancel my order at the shop", "Cancel order at shop"),
            (
                "Convert 14:30 from Europe/Berlin to Asia/Tokyo",
                "Convert 14:30 from Europe/Berlin",
            ),
            ("hello", "Hello"),
            ("東京は今何時ですか", "東京は今何時ですか"),
            ("?", "New chat"),
        ] {
            assert_eq!(title(question), expected, "{question}");
        }
    }

    #[test]
    fn short_chats_are_general() {
        let chat = |questions: &[&str], messages| Transcript {
            questions: questions.iter().map(|question| (*question).to_owned()).collect(),
            messages,
        };
        assert_eq!(tags(&chat(&["what time is it in Tokyo?"], 2)), ["General"]);
        let longer = chat(&["flights to Tokyo", "weather in Tokyo", "hotels there"], 6);
        assert_eq!(tags(&longer), ["Tokyo", "Flights", "Weather"]);
    }
}
