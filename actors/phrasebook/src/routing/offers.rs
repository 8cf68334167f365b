//! Tools that are offered when none is called: by what they do, in words.

use troupe_protocol::conversation::ToolOffer;
use troupe_protocol::routing::{Candidate, Decision};
use troupe_protocol::text::escape_markdown;

use troupe_assistant::router::selection;

/// The candidates that an answer lists, in their order. A reply with a number chooses one of them.
pub fn named(candidates: &[Candidate]) -> &[Candidate] {
    let confidences = candidates.iter().map(|candidate| candidate.confidence);
    &candidates[..selection::offered(confidences)]
}

/// The answer when no tool was called, with the tools that may be meant. Clients that show forms for these tools show only the first
/// paragraph.
pub fn of_no_call(decision: Decision, offered: &[ToolOffer]) -> String {
    let lines = listed(offered);
    match (lines.as_slice(), decision) {
        ([], _) => "I have no tool for this. Ask “what can you do?” to see what I can do here.".to_owned(),
        ([only], _) => {
            format!("I'm not sure. Do you mean this?\n\n{only}\n\nReply yes, or ask in other words.")
        }
        (several, Decision::Ask) => format!(
            "More than one tool can do this. Which one do you mean?\n\n{}\n\nReply with a number.",
            several.join("\n")
        ),
        (several, _) => format!(
            "I'm not sure. Do you mean one of these?\n\n{}\n\nReply with a number, or ask in other words.",
            several.join("\n")
        ),
    }
}

/// Offered tools as the lines of a numbered list.
pub fn listed(offered: &[ToolOffer]) -> Vec<String> {
    let line = |(place, offer): (usize, &ToolOffer)| {
        format!(
            "{}. {} ({}/{})",
            place + 1,
            escape_markdown(&offer.title),
            offer.server,
            escape_markdown(&offer.tool),
        )
    };
    offered.iter().enumerate().map(line).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn unlikely_tools_are_not_named() {
        let candidate = |confidence| Candidate {
            server: "s".to_owned(),
            tool: "a".to_owned(),
            score: 1.0,
            lexical_score: 1.0,
            dense_score: None,
            confidence,
        };
        assert_eq!(named(&[0.4, 0.3, 0.1, 0.3].map(candidate)).len(), 2);
    }

    #[test]
    fn offered_tools_are_listed() {
        let offer = |tool: &str, title: &str| ToolOffer {
            server: "s".to_owned(),
            tool: tool.to_owned(),
            title: title.to_owned(),
            input_schema: json!({}),
            arguments: json!({}),
            missing: Vec::new(),
            confidence: 0.4,
            may_change: false,
        };
        let offers = [offer("a", "Does *one* thing"), offer("b", "Does another")];
        let text = of_no_call(Decision::OfferNearest, &offers);
        assert!(
            text.contains("1. Does \\*one\\* thing (s/a)\n2. Does another (s/b)"),
            "{text}"
        );
        assert!(of_no_call(Decision::OfferNearest, &offers[..1]).contains("Reply yes"));
        let nothing = of_no_call(Decision::Nothing, &[]);
        assert!(nothing.starts_with("I have no tool for this."), "{nothing}");
    }
}
