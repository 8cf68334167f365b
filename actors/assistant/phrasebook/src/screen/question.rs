//! What a question wants to know of a screen. Pure.

use std::sync::LazyLock;

use serde::Deserialize;

use crate::english::parsed;

static PHRASES: LazyLock<Phrases> = LazyLock::new(|| parsed(include_str!("../../sentences/screen.toml")));

#[derive(Deserialize)]
struct Phrases {
    sight: Vec<String>,
    places: Vec<String>,
    asking: Vec<String>,
    polite: Vec<String>,
    empty: String,
}

/// Kinds of elements by what people call them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Button,
    Link,
    Heading,
    /// What text is entered in.
    Field,
    /// What is chosen or ticked.
    Choice,
    Picture,
    /// Messages that a page puts before the rest.
    Message,
}

impl Kind {
    const WORDS: [(Self, &'static [&'static str]); 7] = [
        (Self::Button, &["button", "buttons"]),
        (Self::Link, &["link", "links"]),
        (Self::Heading, &["heading", "headings", "headline", "headlines"]),
        (Self::Field, &["field", "fields", "textbox", "input", "inputs"]),
        (
            Self::Choice,
            &["checkbox", "checkboxes", "option", "options", "dropdown"],
        ),
        (
            Self::Picture,
            &["image", "images", "picture", "pictures", "icon", "icons"],
        ),
        (
            Self::Message,
            &["message", "messages", "dialog", "popup", "alert", "error"],
        ),
    ];

    /// The roles of its elements.
    pub fn roles(self) -> &'static [&'static str] {
        match self {
            Self::Button => &["button"],
            Self::Link => &["link"],
            Self::Heading => &["heading"],
            Self::Field => &["textbox", "searchbox", "spinbutton", "combobox"],
            Self::Choice => &["checkbox", "radio", "switch", "option", "combobox", "listbox"],
            Self::Picture => &["img", "image"],
            Self::Message => &["alert", "alertdialog", "dialog", "status"],
        }
    }

    /// As people call one of them.
    pub fn word(self) -> &'static str {
        Self::WORDS
            .iter()
            .find(|(kind, _)| *kind == self)
            .map_or("element", |(_, words)| words[0])
    }

    fn called(word: &str) -> Option<Self> {
        let known = Self::WORDS.iter().find(|(_, words)| words.contains(&word));
        known.map(|(kind, _)| *kind)
    }
}

/// Where something is sought: -1 for left or top, 1 for right or bottom, 0 for the middle.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ScreenRegion {
    /// From left to right.
    pub across: Option<i8>,
    /// From top to bottom.
    pub down: Option<i8>,
}

impl ScreenRegion {
    /// Whether any place is sought.
    pub fn is_named(self) -> bool {
        self.across.is_some() || self.down.is_some()
    }
}

/// What a question wants to know.
#[derive(Debug, Clone, PartialEq)]
pub struct Wish {
    /// Which kind of elements.
    pub kind: Option<Kind>,
    /// Whether all of them.
    pub is_plural: bool,
    pub is_count: bool,
    pub place: ScreenRegion,
    /// The words that say what it is about, beside all that.
    pub about: Vec<String>,
    /// Whether it asks for the page's title.
    pub title: bool,
    /// Whether it asks for its address.
    pub address: bool,
}

/// Whether a question is about what is on a screen.
pub fn is_about_screen(question: &str) -> bool {
    let question = plain(question);
    if question.contains("://") || question.contains("www.") {
        return false; // a page that is named is fetched, not looked at
    }
    let has_element = words(&question).any(|word| Kind::called(word).is_some());
    // "Which rooms can you see the sea from?" is about a view.
    let is_view = question.starts_with("from which") || words(&question).last() == Some("from");
    let mut phrases = PHRASES
        .sight
        .iter()
        .filter(|phrase| !is_view || **phrase != "can you see");
    phrases.any(|phrase| question.contains(phrase))
        || (has_element && PHRASES.places.iter().any(|phrase| question.contains(phrase)))
}

/// What the question wants to know, if seeing alone may answer it.
pub fn read(question: &str) -> Option<Wish> {
    let question = plain(question);
    let mut rest = question.trim();
    while let Some(after) = PHRASES.polite.iter().find_map(|polite| rest.strip_prefix(polite)) {
        rest = after.trim_start();
    }
    let asks = PHRASES.asking.iter().any(|opening| rest.starts_with(opening));
    if !asks || rest.contains(" and then ") || rest.contains("; ") {
        return None;
    }
    let mut wish = Wish {
        kind: None,
        is_plural: false,
        is_count: rest.starts_with("how many"),
        place: ScreenRegion::default(),
        about: Vec::new(),
        title: false,
        address: false,
    };
    let is_side = [
        "on the right",
        "to the right",
        "right corner",
        "right side",
        "top right",
        "bottom right",
    ]
    .iter()
    .any(|phrase| rest.contains(phrase));
    for word in words(rest) {
        match word {
            "bottom" | "lowest" | "last" | "lower" => wish.place.down = Some(1),
            "top" | "first" | "upper" | "highest" => wish.place.down = Some(-1),
            "left" | "leftmost" => wish.place.across = Some(-1),
            "rightmost" => wish.place.across = Some(1),
            "right" if is_side => wish.place.across = Some(1),
            "middle" | "center" | "centre" => wish.place.down = Some(0),
            "title" => wish.title = true,
            "url" | "address" => wish.address = true,
            _ => match Kind::called(word) {
                Some(kind) if wish.kind.is_none() => {
                    wish.kind = Some(kind);
                    wish.is_plural = word.ends_with('s');
                }
                _ if PHRASES.empty.split_whitespace().any(|empty| empty == word) => {}
                _ => wish.about.push(word.to_owned()),
            },
        }
    }
    Some(wish)
}

fn plain(text: &str) -> String {
    text.replace('’', "'").to_lowercase()
}

/// The words of a text, without what stands around them.
pub fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_part = |c: char| c.is_alphanumeric() || matches!(c, '\'' | '-');
    text.split(move |c: char| !is_part(c))
        .map(|word| word.trim_matches(['\'', '-']))
        .filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_questions_about_the_screen_read_it() {
        for about in [
            "what does the button at the bottom of the page say?",
            "What is on my screen?",
            "which links are on this page",
            "What’s in the field at the top?",
        ] {
            assert!(is_about_screen(about), "{about}");
        }
        for other in [
            "what does the page https://example.org say?",
            "send me the link to the wiki",
            "what time is it in Tokyo?",
            "what is at the bottom of the sea",
            "which rooms can you see the sea from?",
            "from which rooms can you see the sea",
            "list the files in the top folder",
        ] {
            assert!(!is_about_screen(other), "{other}");
        }
    }

    #[test]
    fn requests_for_actions_are_not_answered_from_the_screen() {
        assert_eq!(read("click the button at the bottom of the page"), None);
        assert_eq!(read("save what is on my screen"), None);
        let wish = read("Can you tell me what the button at the bottom right says?").unwrap();
        assert_eq!((wish.kind, wish.is_plural), (Some(Kind::Button), false));
        assert_eq!(
            wish.place,
            ScreenRegion {
                across: Some(1),
                down: Some(1)
            }
        );
        assert_eq!(wish.about, Vec::<String>::new());
    }
}
