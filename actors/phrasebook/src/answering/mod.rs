//! The order in which subjects get a message.

use crate::asking::{Ask, Outcome};
use crate::routing::planner::Planner;
use crate::{databases, dates, files, git, notes, quotes, routing, sums, tables, talk};

pub async fn answer(ask: &Ask<'_>, planner: &dyn Planner) -> Outcome {
    let outcome = match by_form(ask).await {
        Some(outcome) => Some(outcome),
        None => by_search(ask, planner).await,
    };
    let mut outcome = outcome.unwrap_or_else(|| Outcome::declined("I did not understand this sentence."));
    if let Some(memo) = outcome.memo.as_mut().filter(|memo| memo.question.is_empty()) {
        ask.sentence.whole().clone_into(&mut memo.question);
    }
    outcome
}

/// The subjects whose sentences have fixed forms. They read with tools only after a pattern has matched.
async fn by_form(ask: &Ask<'_>) -> Option<Outcome> {
    macro_rules! first_of {
        ($($subject:expr),*) => {$(
            if let Some(outcome) = Box::pin($subject).await {
                return Some(outcome);
            }
        )*};
    }
    first_of!(talk::answer(ask), sums::answer(ask), dates::answer(ask), async {
        routing::reply(ask)
    });
    first_of!(
        git::answer(ask),
        files::answer(ask),
        databases::answer(ask),
        notes::answer(ask)
    );
    None
}

/// Any tool, table or text may have the answer.
async fn by_search(ask: &Ask<'_>, planner: &dyn Planner) -> Option<Outcome> {
    let routed = Box::pin(routing::answer(ask, planner)).await;
    if routed.as_ref().is_some_and(|routed| routed.is_certain) {
        return routed.map(|routed| routed.outcome);
    }
    if let Some(outcome) = Box::pin(tables::answer(ask)).await {
        return Some(outcome);
    }
    let found = [
        Box::pin(quotes::answer(ask)).await,
        routed.map(|routed| routed.outcome),
    ];
    let sure = found.iter().flatten().find(|outcome| outcome.is_sure()).cloned();
    sure.or(found.into_iter().flatten().next())
}
