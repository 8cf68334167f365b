//! Some servers send the thoughts of a model before its answer, between `<think>` and `</think>`. They are no part of it. Pure.
//!
//! The opening tag is missing if a self-hosted model's prompt ends with it. Then only a closing tag at the start of a line shows that the
//! text before was thoughts. The client remembers this, and the next answer is withheld until the closing tag. Answers of other models are not
//! delayed.

const BEGIN: &str = "<think>";
const END: &str = "</think>";

/// The text of an answer without thoughts, piece by piece.
#[derive(Debug, Default)]
pub(super) struct ThoughtFilter {
    state: FilterState,
    has_thought: bool,
    /// Whether the model begins with thoughts without an opening tag: text is withheld until the closing tag.
    is_withheld: bool,
    /// Whether only an opening tag begins thoughts.
    needs_opening_tag: bool,
}

#[derive(Debug)]
enum FilterState {
    /// Nothing was said yet. What came may be the beginning of thoughts.
    Waiting(String),
    /// In thoughts: all of them so far. They are text if no closing tag follows.
    Thinking(String),
    /// All text so far. It is thoughts if a closing tag follows.
    Speaking(String),
    /// The answer, after thoughts.
    Answering,
}

impl Default for FilterState {
    fn default() -> Self {
        Self::Waiting(String::new())
    }
}

/// What a piece adds to an answer.
#[derive(Debug, Default)]
pub(super) struct FilteredText {
    pub text: String,
    /// Whether all text before was thoughts.
    pub begins_anew: bool,
}

impl ThoughtFilter {
    /// For a model whose last answer did, or did not, begin with thoughts without an opening tag.
    pub fn after(began_with_thoughts: bool) -> Self {
        Self {
            is_withheld: began_with_thoughts,
            ..Self::default()
        }
    }

    /// For a provider, which takes care of its model's prompt.
    pub fn of_hosted_model() -> Self {
        Self {
            needs_opening_tag: true,
            ..Self::default()
        }
    }

    /// The same for a reply that comes in one piece, of which nothing has to be withheld.
    pub fn withhold_nothing(&mut self) {
        self.is_withheld = false;
    }

    /// What the next piece adds to the answer.
    pub fn take(&mut self, piece: &str) -> FilteredText {
        let mut said = FilteredText {
            text: piece.to_owned(),
            begins_anew: false,
        };
        loop {
            match &mut self.state {
                FilterState::Answering => return said,
                FilterState::Waiting(came) => {
                    came.push_str(&said.text);
                    let text = came.trim_start().to_owned();
                    if let Some(thoughts) = text.strip_prefix(BEGIN) {
                        said.text = thoughts.to_owned();
                        self.state = FilterState::Thinking(String::new());
                    } else if BEGIN.starts_with(&text) {
                        said.text.clear();
                        return said;
                    } else {
                        said.text = text;
                        self.state = if self.has_thought || self.needs_opening_tag {
                            FilterState::Answering
                        } else {
                            FilterState::Speaking(String::new())
                        };
                    }
                }
                FilterState::Thinking(came) => {
                    let searched = came.floor_char_boundary(came.len().saturating_sub(END.len()));
                    came.push_str(&said.text);
                    let Some((_, text)) = came[searched..].split_once(END) else {
                        said.text.clear();
                        return said;
                    };
                    said.text = text.to_owned();
                    self.has_thought = true;
                    self.state = FilterState::default();
                }
                FilterState::Speaking(came) => {
                    let searched = came.floor_char_boundary(came.len().saturating_sub(END.len()));
                    came.push_str(&said.text);
                    let Some(end) = end_of_thoughts(came, searched) else {
                        if self.is_withheld {
                            said.text.clear();
                        }
                        return said;
                    };
                    said.text = came.split_off(end);
                    said.begins_anew = true;
                    self.has_thought = true;
                    self.state = FilterState::default();
                }
            }
        }
    }

    /// The text that was withheld, if no closing tag has come.
    pub fn rest(self) -> String {
        match self.state {
            FilterState::Speaking(came) if self.is_withheld => came,
            FilterState::Thinking(came) => format!("{BEGIN}{came}"),
            FilterState::Waiting(came) => came.trim_start().to_owned(),
            _ => String::new(),
        }
    }
}

/// Whether what follows this text is within code or a quotation.
pub(super) fn is_quoted_after(text: &str) -> bool {
    let is_fence = |line: &&str| {
        ["```", "~~~"]
            .iter()
            .any(|fence| line.trim_start().starts_with(fence))
    };
    let line = text.rsplit('\n').next().unwrap_or_default();
    let is_open = |sign: char| !line.matches(sign).count().is_multiple_of(2);
    let is_unclosed = |(open, close): (char, char)| text.rfind(open) > text.rfind(close);
    !text.lines().filter(is_fence).count().is_multiple_of(2)
        || line.trim_start().starts_with('>')
        || line.starts_with("    ")
        || line.ends_with(['\'', '‘'])
        || is_open('`')
        || is_open('"')
        || [('“', '”'), ('«', '»')].into_iter().any(is_unclosed)
}

/// Where thoughts without an opening tag end, at `from` or later. An answer may also mention the tags.
fn end_of_thoughts(text: &str, from: usize) -> Option<usize> {
    let mut tags = text[from..].match_indices(END).map(|(at, _)| from + at);
    let is_end = |before: &str| before.ends_with('\n') && !before.contains(BEGIN) && !is_quoted_after(before);
    let tag = tags.find(|at| is_end(&text[..*at]))?;
    Some(tag + END.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The answer, and the text that was handed on before the answer began.
    fn heard(mut spoken: ThoughtFilter, text: &str, length: usize) -> (String, String) {
        let mut answer = String::new();
        let mut before = String::new();
        let characters: Vec<char> = text.chars().collect();
        for piece in characters.chunks(length).map(String::from_iter) {
            let said = spoken.take(&piece);
            if said.begins_anew {
                before = std::mem::take(&mut answer);
            }
            answer.push_str(&said.text);
        }
        answer.push_str(&spoken.rest());
        (answer, before)
    }

    #[test]
    fn thoughts_are_left_out_however_they_are_cut() {
        for text in [
            "\n<think>\nA town? <b>\n</think>\n\nIt is <i>noon</i>.",
            "A town? `b` – ü\n</think>\n\nIt is <i>noon</i>.",
            "It is <i>noon</i>.",
        ] {
            for length in 1..=text.len() {
                for began_with_thoughts in [false, true] {
                    let (answer, before) = heard(ThoughtFilter::after(began_with_thoughts), text, length);
                    assert_eq!(answer, "It is <i>noon</i>.", "in pieces of {length}");
                    assert!(!began_with_thoughts || before.is_empty(), "{before}");
                }
            }
        }
    }

    #[test]
    fn an_answer_may_mention_the_tags() {
        for text in [
            "The tag `</think>` ends thoughts.",
            "Write <think> before and </think> after them.",
            "Your log has a stray </think> tag.",
            "Your log ends with:\n```\n</think>\n```",
            "<think> begins the thoughts of some models.",
        ] {
            for length in 1..=text.len() {
                assert_eq!(heard(ThoughtFilter::default(), text, length).0, text);
            }
        }
        let stray = "Your log has:\n</think>\nand more.";
        assert_eq!(heard(ThoughtFilter::of_hosted_model(), stray, 3).0, stray);
    }

    #[test]
    fn text_is_withheld_only_if_the_last_answer_began_with_thoughts() {
        assert_eq!(ThoughtFilter::after(false).take("It is").text, "It is");
        assert_eq!(ThoughtFilter::after(true).take("It is").text, "");
    }
}
