//! Removes secrets from an observation before it leaves the source. Pure.

use super::observation::Observation;

/// What stands where something was taken out.
pub const REDACTED: &str = "[redacted]";
/// Secrets shorter than this, in characters, are taken out only where they stand alone.
const WITHIN_CHARS_MIN: usize = 3;

/// Takes these texts out of all that was seen: also out of what repeats them, as the name of a button around them does.
pub fn redact(seen: &mut Observation, secrets: &[String]) {
    let mut secrets: Vec<String> = secrets.iter().map(|secret| collapsed(secret)).collect();
    secrets.retain(|secret| !secret.is_empty() && secret != REDACTED);
    // The longest first, so that no rest of one stays where another is part of it.
    secrets.sort_by_key(|secret| std::cmp::Reverse(secret.chars().count()));
    secrets.dedup();
    if secrets.is_empty() {
        return;
    }
    let clean = |text: &mut String| {
        let mut cleaned = collapsed(text);
        for secret in &secrets {
            if cleaned == *secret {
                cleaned = REDACTED.to_owned();
            } else if secret.chars().count() >= WITHIN_CHARS_MIN {
                cleaned = cleaned.replace(secret.as_str(), REDACTED);
            }
        }
        if cleaned.contains(REDACTED) {
            *text = cleaned;
        }
    };
    clean(&mut seen.title);
    seen.url.iter_mut().for_each(clean);
    seen.ocr.iter_mut().for_each(clean);
    for part in &mut seen.parts {
        clean(&mut part.name);
        part.value.iter_mut().for_each(clean);
    }
}

/// With single spaces only, as names are made of contents.
pub fn collapsed(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::super::observation::ObservedPart;
    use super::*;

    #[test]
    fn secrets_are_redacted_wherever_they_are_repeated() {
        let mut seen = Observation {
            title: "Account 4711-22".to_owned(),
            parts: vec![
                ObservedPart {
                    role: "button".to_owned(),
                    name: "Pay from\n 4711-22 now".to_owned(),
                    ..ObservedPart::default()
                },
                ObservedPart {
                    name: "7".to_owned(),
                    value: Some("17".to_owned()),
                    ..ObservedPart::default()
                },
            ],
            ..Observation::default()
        };
        redact(
            &mut seen,
            &[
                "4711-22".to_owned(),
                "4711".to_owned(),
                "7".to_owned(),
                " ".to_owned(),
            ],
        );
        assert_eq!(seen.title, "Account [redacted]");
        assert_eq!(seen.parts[0].name, "Pay from [redacted] now");
        assert_eq!(
            (seen.parts[1].name.as_str(), seen.parts[1].value.as_deref()),
            (REDACTED, Some("17"))
        );
    }
}
