//! A range of a text, by characters. Pure.

use serde::Serialize;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Excerpt {
    pub text: String,
    /// The characters before it.
    pub offset: usize,
    /// The characters of the whole text.
    pub total: usize,
    /// Where the rest begins, if there is any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_offset: Option<usize>,
}

impl Excerpt {
    /// At most `length` characters behind the first `offset`.
    pub fn of(whole: &str, offset: usize, length: usize) -> Self {
        let total = whole.chars().count();
        let offset = offset.min(total);
        let end = offset.saturating_add(length);
        Self {
            text: whole.chars().skip(offset).take(length).collect(),
            offset,
            total,
            next_offset: Some(end).filter(|end| *end < total),
        }
    }

    /// Which part it is, and how the tool of this name reads on.
    pub fn position(&self, tool: &str) -> String {
        let Self { offset, total, .. } = self;
        match self.next_offset {
            Some(next) => format!(
                "Characters {offset} to {next} of {total}. To read on, call {tool} with offset {next}."
            ),
            None => format!("Characters {offset} to {total} of {total}. This is the end."),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn excerpts_count_characters_and_add_up_to_the_text() {
        let whole = "Grüße aus 東京 🙂";
        let mut read = String::new();
        let mut next = Some(0);
        while let Some(offset) = next {
            let excerpt = Excerpt::of(whole, offset, 7);
            assert_eq!((excerpt.offset, excerpt.total), (offset, 14));
            read.push_str(&excerpt.text);
            next = excerpt.next_offset;
        }
        assert_eq!(read, whole);
        let beyond = Excerpt::of(whole, usize::MAX, usize::MAX);
        assert_eq!(
            (beyond.text.as_str(), beyond.offset, beyond.next_offset),
            ("", 14, None)
        );
    }
}
