//! Short forms of "phone number": "phone nr of the vet", "tel. no.?" Such a question looks a number up; it does not ask for a call. Pure.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::{Captures, Regex};

use crate::routing::arguments::dictation;
use troupe_models::pattern::constant;

/// "*phone nr* of the vet", "what's the *tel* of the vet". "The phone no longer works" has none.
static SHORT: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?ix)
        \b(cell|fax|mobile|phone|tel|telephone)\.?\ (?:no|nr|num)\b\.?(\ (?:at|for|from|of)\b|[?!.\ ]*$)
        | ^((?:(?:find|get|give\ me|show(?:\ me)?|what(?:['’]?s|\ is))\ )?(?:the\ )?)(?:phone|tel|telephone)\.?(\ of\b)",
    )
});

/// The question with "phone number" for its short forms. Dictated text stays as it is.
pub fn written_out(question: Cow<'_, str>) -> Cow<'_, str> {
    let end = dictation::find(&question).map_or(question.len(), |piece| piece.span.start);
    let written = match SHORT.replace_all(&question[..end], with_number) {
        Cow::Owned(written) => Some(format!("{written}{}", &question[end..])),
        Cow::Borrowed(_) => None,
    };
    written.map_or(question, Cow::Owned)
}

fn with_number(found: &Captures<'_>) -> String {
    let part = |group: usize| found.get(group).map_or("", |part| part.as_str());
    let kind = match part(1).to_lowercase().as_str() {
        "" | "tel" => "phone".to_owned(),
        kind => kind.to_owned(),
    };
    format!("{}{kind} number{}{}", part(3), part(2), part(4))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_forms_are_written_out() {
        for (question, written) in [
            ("phone nr of the vet?", "phone number of the vet?"),
            ("phone no. of the vet", "phone number of the vet"),
            ("Ada's mobile no.?", "Ada's mobile number?"),
            ("tel of the vet", "phone number of the vet"),
            (
                "what's the tel. nr for the vet",
                "what's the phone number for the vet",
            ),
            ("the phone no longer works", "the phone no longer works"),
            ("phone the vet", "phone the vet"),
            ("who is the owner of the phone?", "who is the owner of the phone?"),
        ] {
            assert_eq!(written_out(Cow::Borrowed(question)), written, "{question}");
        }
    }
}
