//! The order in which subjects get a message.
//!
//! # Layout
//! - `follow_ups`: their forms; `completion`: the full question behind "and in Paris?"; `details`: a value of the last answer
//! - `several`: several questions in one message
//! - `declining`: what is said when nothing is understood

mod completion;
mod declining;
mod details;
mod follow_ups;
mod several;

use troupe_documents::naming::{NamedFiles, ask_which};
use troupe_protocol::text::escape_markdown;
use troupe_router::responder::{ReadCall, ResponderRequest, Response};
use troupe_tools::SERVER_NAME;

use crate::asking::{Ask, Memo, Outcome};
use crate::{databases, dates, files, git, notes, quotes, routing, sums, tables, talk};

pub async fn answer(ask: &Ask<'_>, request: ResponderRequest<'_>) -> Outcome {
    let outcome = match by_form(ask).await {
        Some(outcome) => Some(outcome),
        None => match of_several(ask).await {
            Some(outcome) => Some(outcome),
            None => without_form(ask).await,
        },
    };
    declining::explained(outcome, ask, request).await
}

async fn of_several(ask: &Ask<'_>) -> Option<Outcome> {
    let mut answers: Vec<_> = Vec::new();
    let mut memo: Memo = ask.memo.clone();
    for question in several::questions(&ask.sentence) {
        let part = Ask {
            memo: &memo,
            ..ask.with(question)
        };
        let outcome = match by_form(&part).await {
            Some(outcome) => Some(outcome),
            None => without_form(&part).await,
        };
        memo = outcome
            .as_ref()
            .and_then(|outcome| outcome.memo.clone())
            .unwrap_or(memo);
        answers.push((question, outcome));
    }
    several::joined(answers, memo, ask).await
}

/// A follow-up, or else a search.
async fn without_form(ask: &Ask<'_>) -> Option<Outcome> {
    if ask.has_new_attachments() {
        return by_search(ask).await;
    }
    if let Some(outcome) = details::answer(ask) {
        return Some(outcome);
    }
    let measured = sums::with_other_measure(ask).await;
    let measured = measured.map(|question| completion::Completed { question, note: None });
    if let Some(completed) = measured.or_else(|| completion::completed(ask)) {
        let ask = ask.with(&completed.question);
        let outcome = match by_form(&ask).await {
            Some(outcome) => Some(outcome),
            None => by_search(&ask).await,
        };
        if let Some(mut outcome) = outcome {
            match (&mut outcome.response, completed.note) {
                (Response::Ended(ending), Some(note)) => ending.text += &format!("\n\n(Note: {note}.)"),
                (Response::Calls { planned, .. }, note) => planned.iter_mut().take(1).for_each(|call| {
                    call.note = [call.note.take(), note.clone()]
                        .into_iter()
                        .flatten()
                        .reduce(|one, other| one + "; " + &other);
                }),
                _ => {}
            }
            return Some(outcome);
        }
    }
    by_search(ask).await
}

/// The subjects whose sentences have fixed forms. They read with tools only after a pattern has matched.
async fn by_form(ask: &Ask<'_>) -> Option<Outcome> {
    macro_rules! first_of {
        ($($subject:expr),*) => {$(
            if let Some(outcome) = Box::pin($subject).await {
                return Some(asked(outcome, ask));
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
async fn by_search(ask: &Ask<'_>) -> Option<Outcome> {
    let mut routed = Box::pin(routing::answer(ask)).await;
    let named = Box::pin(quotes::named_files(ask)).await;
    // No server can read a document by its name.
    routed.take_if(|routed| named.asks_about_documents() && only_reads_servers(&routed.outcome.response));
    if routed.as_ref().is_some_and(|routed| routed.is_certain) {
        return routed.map(|routed| asked(routed.outcome, ask));
    }
    let mut outcome = by_sources(ask, &named, routed.map(|routed| routed.outcome)).await?;
    // A decline, too, replaces the memo, so that "it" is not the file of an earlier answer.
    if !named.names.is_empty() {
        outcome = outcome.noting(|memo| memo.keep(quotes::NAMED, &named.names));
    }
    Some(asked(outcome, ask))
}

fn only_reads_servers(response: &Response) -> bool {
    let reads = |server: &str, may_change: bool| server != SERVER_NAME && !may_change;
    match response {
        Response::Calls { planned, .. } => planned
            .iter()
            .all(|call| reads(&call.route.server, call.may_change)),
        Response::Ended(ending) => ending
            .offers
            .iter()
            .all(|offer| reads(&offer.server, offer.may_change)),
        _ => false,
    }
}

/// Tables, then quotations, then the tool that is not certain.
async fn by_sources(ask: &Ask<'_>, named: &NamedFiles, mut routed: Option<Outcome>) -> Option<Outcome> {
    if let Some(outcome) = Box::pin(tables::answer(ask, named)).await {
        if !named.has_sources()
            && let Some([document, table]) = cited_in(&outcome)
            && let Some(quoted) = Box::pin(quotes::answer(ask, named)).await
            && let Some([_, text]) = cited_in(&quoted).filter(|[other, _]| *other != document)
        {
            return Some(Outcome::declined(ask_which("the question", &[&text, &table])));
        }
        let reads = outcome.ending().into_iter().flat_map(|ending| &ending.sources);
        let notices: Vec<String> = reads.flat_map(ReadCall::notices).map(escape_markdown).collect();
        return Some(outcome.with_remarks(&notices));
    }
    if let Some(routed) = &mut routed
        && let Response::Ended(ending) = &mut routed.response
    {
        named.explain(ending);
        routed.wants_guesses &= named.allows_guesses();
    }
    let declined = named.reason.as_ref().map(|reason| Outcome {
        wants_guesses: named.allows_guesses(),
        ..Outcome::declined(reason)
    });
    let found = [Box::pin(quotes::answer(ask, named)).await, routed, declined];
    let sure = found.iter().flatten().find(|outcome| outcome.is_sure()).cloned();
    let mut outcome = sure.or(found.into_iter().flatten().next())?;
    if !outcome.is_sure()
        && ask.has_new_attachments()
        && named.unresolved.is_none()
        && let Some(offer) = Box::pin(tables::offer_for_attachment(ask)).await
    {
        outcome = outcome.with_remarks(&[offer]);
    }
    Some(outcome)
}

/// The document from which a sure answer comes, and its name.
fn cited_in(outcome: &Outcome) -> Option<[String; 2]> {
    if !outcome.is_sure() {
        return None;
    }
    outcome.memo.as_ref()?.own(tables::CITED)
}

/// Notes the question that follow-ups change, unless the subject has.
fn asked(mut outcome: Outcome, ask: &Ask<'_>) -> Outcome {
    if let Some(memo) = outcome.memo.as_mut().filter(|memo| memo.question.is_empty()) {
        ask.sentence.whole().clone_into(&mut memo.question);
    }
    outcome
}
