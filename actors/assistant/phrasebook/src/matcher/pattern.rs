//! The syntax of patterns.

use std::str::Chars;

use serde::Deserialize;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub(super) enum Pattern {
    Word(String),
    Sequence(Vec<Pattern>),
    Either(Vec<Pattern>),
    Rule(String),
    Slot { name: String, kind: Option<String> },
}

impl TryFrom<String> for Pattern {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        group(&mut text.chars(), None).ok_or_else(|| format!("the brackets of {text:?} do not match"))
    }
}

#[cfg(test)]
impl Pattern {
    /// The names of the rules, lists and kinds that it uses.
    pub fn names(&self) -> Vec<&str> {
        match self {
            Self::Word(_) => Vec::new(),
            Self::Sequence(parts) | Self::Either(parts) => parts.iter().flat_map(Self::names).collect(),
            Self::Rule(name) => vec![name],
            Self::Slot { kind, .. } => kind.as_deref().into_iter().collect(),
        }
    }
}

/// The alternatives up to the closing bracket.
fn group(letters: &mut Chars<'_>, close: Option<char>) -> Option<Pattern> {
    let mut choices = Vec::new();
    let mut parts = Vec::new();
    let mut word = String::new();
    loop {
        let letter = letters.next();
        if let Some(letter) =
            letter.filter(|letter| !letter.is_whitespace() && !"()[]<>{}|".contains(*letter))
        {
            // A backslash makes a bracket a word.
            word.extend(if letter == '\\' {
                letters.next()
            } else {
                Some(letter)
            });
            continue;
        }
        if !word.is_empty() {
            parts.push(Pattern::Word(std::mem::take(&mut word).to_lowercase()));
        }
        let mut until = |close| {
            letters
                .by_ref()
                .take_while(|letter| *letter != close)
                .collect::<String>()
        };
        match letter {
            Some('<') => parts.push(Pattern::Rule(until('>'))),
            Some('{') => {
                let slot = until('}');
                let (name, kind) = slot.split_once(':').unzip();
                parts.push(Pattern::Slot {
                    name: name.unwrap_or(&slot).to_owned(),
                    kind: kind.map(str::to_owned),
                });
            }
            Some('(') => parts.push(group(letters, Some(')'))?),
            Some('[') => parts.push(group(letters, Some(']'))?),
            Some('|') => choices.push(Pattern::Sequence(std::mem::take(&mut parts))),
            Some(space) if space.is_whitespace() => {}
            end if end == close => {
                choices.push(Pattern::Sequence(parts));
                choices.extend((close == Some(']')).then(|| Pattern::Sequence(Vec::new())));
                return Some(Pattern::Either(choices));
            }
            _ => return None,
        }
    }
}
