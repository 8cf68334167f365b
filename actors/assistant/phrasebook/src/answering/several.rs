//! Several questions in one message. Each answer stands below its question.

use troupe_protocol::conversation::TurnStatus;
use troupe_protocol::text::escape_markdown;
use troupe_router::responder::{PlannedCall, Response, TurnEnding};
use troupe_tools::results::of_parts;

use super::follow_ups::FORMS;
use crate::asking::{Ask, Memo, Outcome};
use crate::matcher::Sentence;
use crate::results;

/// Questions in one message. A longer list is a text.
const QUESTIONS_MAX: usize = 6;
/// A shorter part, such as "and why?", belongs to the question before.
const WORDS_MIN: usize = 3;

/// The questions of a message; none if it has only one, or if a later one depends on the first.
pub fn questions(sentence: &Sentence) -> Vec<&str> {
    let mut questions = Vec::new();
    let mut start = 0;
    let end = sentence.words.len();
    let is_request = |at| FORMS.longest("request", sentence, at).is_some();
    for at in 1..end {
        let next = FORMS
            .longest("joint", sentence, at)
            .filter(|next| is_request(*next) && next + WORDS_MIN <= end);
        if at >= start + WORDS_MIN
            && let Some(next) = next
        {
            if (next..end).any(|at| FORMS.longest("dependent", sentence, at).is_some()) {
                return Vec::new();
            }
            questions.push(sentence.written(start..at));
            start = next;
        }
    }
    questions.push(sentence.written(start..end));
    if (2..=QUESTIONS_MAX).contains(&questions.len()) {
        questions
    } else {
        Vec::new()
    }
}

/// One outcome for all parts; nothing unless all were understood: the others may narrow the first. `memo` is that of the last part.
pub async fn joined(parts: Vec<(&str, Option<Outcome>)>, memo: Memo, ask: &Ask<'_>) -> Option<Outcome> {
    let is_understood = |outcome: &Outcome| {
        outcome
            .ending()
            .is_none_or(|ending| ending.status != TurnStatus::NothingFits)
    };
    let understood =
        |(question, outcome): (_, Option<Outcome>)| Some((question, outcome.filter(is_understood)?));
    let parts: Vec<(&str, Outcome)> = parts.into_iter().map(understood).collect::<Option<_>>()?;
    parts.iter().find(|(_, outcome)| outcome.is_sure())?;
    let calls = parts.iter().map(|(question, outcome)| match &outcome.response {
        Response::Calls { planned, .. } => Some(planned.iter().cloned().map(|mut call| {
            call.question.get_or_insert_with(|| (*question).to_owned());
            call
        })),
        _ => None,
    });
    if let Some(calls) = calls.collect::<Option<Vec<_>>>() {
        return Some(
            Outcome::calls(calls.into_iter().flatten().collect()).noting(|own| own.question = memo.question),
        );
    }
    let mut all = TurnEnding::new(TurnStatus::Answered, String::new());
    let mut texts = Vec::new();
    for (question, outcome) in parts {
        let text = match outcome.response {
            Response::Ended(ending)
                if ending.offers.is_empty() && ending.status != TurnStatus::ArgumentNeeded =>
            {
                all.sources.extend(ending.sources);
                all.confidence = all.confidence.min(ending.confidence);
                ending.text
            }
            Response::Calls { planned, .. } => read(&planned, question, &mut all, ask)
                .await
                .unwrap_or_else(separately),
            _ => separately(),
        };
        texts.push((escape_markdown(question), text));
    }
    all.text = of_parts(
        texts
            .iter()
            .map(|(question, text)| (Some(question.as_str()), text.as_str())),
    );
    Some(Outcome::from(all).noting(|own| *own = Memo { told: None, ..memo }))
}

fn separately() -> String {
    "I did nothing about this. Ask for it in a message of its own.".to_owned()
}

/// The results of calls in words; nothing unless all of them only read.
async fn read(calls: &[PlannedCall], question: &str, all: &mut TurnEnding, ask: &Ask<'_>) -> Option<String> {
    let mut texts = Vec::new();
    for PlannedCall { route, .. } in calls {
        let tool = ask.tools.node.tool(&route.server, &route.tool)?;
        let read = ask
            .tools
            .node
            .read(&tool, route.arguments.as_object()?.clone())
            .await
            .ok()?;
        texts.push(results::describe(&read.result, question));
        all.sources.push(read);
        all.confidence = all.confidence.min(route.confidence);
    }
    Some(texts.join("\n\n"))
}
