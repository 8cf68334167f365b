//! What a message comes to by rules: an answer without a tool, calls, a question back, or that nothing fits.

use std::borrow::Cow;
use std::time::Duration;

use jiff::Zoned;
use troupe_protocol::approval::Approval;
use troupe_protocol::routing::Decision;

use super::ahead::{CallAhead, Lookup};
use super::attached::{self, Attached};
use super::caller::ToolCaller;
use super::parts::{self, Surroundings, questions};
use super::state::{FillTask, PlannedCall, Routed};
use super::topics::{self, FollowUp, Shown};
use super::unclaimed::{Rest, is_fruitless};
use super::{answer, direct, fill, foreign, replies};
use crate::builtin::SERVER_NAME;
use crate::documents::cited;
use crate::router::index::document::ToolDocument;
use crate::router::planner::rules::entities::Entities;
use crate::router::planner::rules::place;
use crate::router::planner::{PlanContext, PlanRequest};
use crate::router::wording::{endings, phrases, question_form, request};
use troupe_models::reranking::Reranker;

/// From here on a call is made whatever language the question seems to be in.
const SURE_CONFIDENCE_MIN: f32 = 0.7;

/// Words of questions that are about documents, whether these answer them or not.
const ABOUT_DOCUMENTS: &[&str] = &[
    "attachment",
    "attachments",
    "contract",
    "document",
    "documents",
    "letter",
    "pdf",
    "pdfs",
    "spreadsheet",
    "upload",
    "uploaded",
    "uploads",
];

/// Whether a person can see a document with this name, or any at all.
pub type DocumentLookup =
    std::sync::Arc<dyn Fn(&troupe_protocol::access::Principal, Option<&str>) -> bool + Send + Sync>;

/// The interpretation of a message, and the calls that were made for it with `caller`: they change nothing, and show whether documents,
/// notes, files or tables have an answer, for which `reranker` judges their texts. `shown` is what the message may refer to.
pub(super) async fn routed(
    message: &str,
    around: &Surroundings<'_>,
    attached: &Attached,
    documents: &DocumentLookup,
    caller: &dyn ToolCaller,
    reranker: &Reranker,
    shown: &Shown,
) -> (Routed, Vec<CallAhead>) {
    let spelled = around.router.corrected(message);
    let answered = questions::answered(&spelled, around, attached, documents, caller, reranker, shown);
    match answered.await {
        Some(answered) => answered,
        None => understood(message, around, attached, documents, caller, reranker, shown).await,
    }
}

/// The interpretation of a message with one question.
pub(super) async fn understood(
    message: &str,
    around: &Surroundings<'_>,
    attached: &Attached,
    documents: &DocumentLookup,
    caller: &dyn ToolCaller,
    reranker: &Reranker,
    shown: &Shown,
) -> (Routed, Vec<CallAhead>) {
    let now = Zoned::now();
    let message = &*around.router.corrected(message);
    let message = &*endings::without(message);
    let previous_answer = shown.answer.as_deref();
    if let Some(answer) = previous_answer.and_then(|previous| direct::continued(message, previous, &now)) {
        return (Routed::Said(answer), Vec::new());
    }
    let document = shown.document.as_ref().filter(|_| !attached.is_new());
    let followed = document.and_then(|document| document.followed_by(message));
    if followed.is_none() && !attached.is_new() {
        let value = topics::asked_value(message, shown);
        if let Some(told) = value.or_else(|| topics::confirmed_directory(message, around)) {
            return (Routed::Said(told), Vec::new());
        }
    }
    let completed = match followed {
        Some(FollowUp::Answer(answer)) => return (Routed::Said(answer), Vec::new()),
        Some(FollowUp::Question(question)) => Some(question),
        // The question before stands there as it was typed.
        None => topics::completed(message, shown).map(|completed| around.router.corrected(&completed)),
    };
    let message = completed.as_deref().unwrap_or(message);
    if !attached.is_new()
        && let Some(answer) = direct::answer(message, &now, around).await
    {
        return (Routed::Said(answer), Vec::new());
    }
    let mut lookup = Lookup::new(*around, caller, reranker);
    if !attached.is_new()
        && let Some(routed) = topics::referred(message, shown, &mut lookup).await
    {
        let made = topics::with_sources(message, &routed, lookup);
        return (routed, made);
    }
    let searches_documents = !attached.is_empty() || may_be_in_documents(message, &now, around, documents);
    let router = match searches_documents {
        true => around.router.clone(),
        false => around.router.without(is_about_documents),
    };
    let around = &Surroundings {
        router: &router,
        ..*around
    };
    let routed = topics::without_clock(by_tools(message, around).await, message);
    let routed = topics::located(
        routed,
        message,
        shown,
        &mut Lookup::new(*around, caller, reranker),
    )
    .await;
    if let Some(told) = topics::about_unread_source(message, &routed, shown).filter(|_| !attached.is_new()) {
        return (told, Vec::new());
    }
    let tools = [attached::SEARCH, attached::SIMILAR];
    let tools = tools.map(|tool| around.router.tool(SERVER_NAME, tool, around.principal));
    let tools = tools.each_ref().map(Option::as_deref);
    let names_documents = asks_about_documents(message, &now, around, documents);
    // "Which pictures look like this one?" is about the attached picture.
    let rest = match Rest::of(&routed, names_documents || !attached.is_empty()) {
        // The offer stands beside attachments of earlier messages.
        Rest::Doubtful if !attached.is_empty() => Rest::Taken,
        rest => rest,
    };
    // What no tool answers may stand in a document. "Price of the lamp" gets the same answer as "what is the price of the lamp?"
    let [search_tool, _] = tools;
    let full = question_form::in_full(message);
    let question = full.as_deref().unwrap_or(message);
    let asks = question_form::is_question(question);
    let routed = match search_tool.filter(|_| rest != Rest::Taken && asks) {
        Some(search) => attached.searched(question, search, around.policy),
        None => attached.decide(routed, question, tools, around.policy),
    };
    let is_open = attached.is_empty() && !names_documents;
    // "And the sauna?" may ask for anything if no question before says what.
    let is_incomplete = completed.is_none() && shown.has_questions() && topics::is_incomplete(message);
    let search = match is_open || (is_incomplete && !attached.is_new()) {
        true => search_ahead(&routed, around, caller).await,
        false => None,
    };
    let search = match is_incomplete {
        true => search.map(CallAhead::in_doubt),
        false => search,
    };
    let search_is_fruitless = is_open && search.as_ref().is_some_and(|search| is_fruitless(search, rest));
    let routed = match search_is_fruitless {
        // The answer is the same as without documents.
        true => {
            let router = router.without(is_about_documents);
            let around = Surroundings {
                router: &router,
                ..*around
            };
            let routed = topics::without_clock(by_tools(message, &around).await, message);
            topics::located(routed, message, shown, &mut Lookup::new(around, caller, reranker)).await
        }
        false => routed,
    };
    let is_sure = match &routed {
        Routed::Calls(calls) => calls
            .iter()
            .all(|call| call.route.confidence >= SURE_CONFIDENCE_MIN),
        _ => false,
    };
    if let Some(explained) = direct::foreign(question, around).filter(|_| !is_sure && attached.is_empty()) {
        // The documents may be in the language of the question.
        let search_tool = search_tool.filter(|_| asks);
        return foreign::answered(message, explained, search_tool, search, around, caller).await;
    }
    let search = search.filter(|_| !search_is_fruitless);
    let found = search.as_ref().and_then(|search| search.outcome.as_ref().ok());
    let routed = match found.and_then(answer::confidence) {
        Some(confidence) => fill::with_confidence(routed, confidence),
        None => routed,
    };
    if is_sure || search.is_some() || !attached.is_empty() {
        return (routed, search.into_iter().collect());
    }
    let mut lookup = Lookup::new(*around, caller, reranker);
    match topics::answer(message, &routed, shown, &mut lookup).await {
        Some(found) => {
            let made = topics::with_sources(message, &found, lookup);
            (found, made)
        }
        None if search_is_fruitless => (unanswered(routed), Vec::new()),
        None => (routed, Vec::new()),
    }
}

/// What a question comes to once a reply has completed the arguments of `routed`, and the calls that were made for it.
pub(super) async fn supplied(
    task: &FillTask,
    routed: Routed,
    around: &Surroundings<'_>,
    caller: &dyn ToolCaller,
    reranker: &Reranker,
    shown: &Shown,
) -> (Routed, Vec<CallAhead>) {
    let Routed::Calls(calls) = &routed else {
        return (routed, Vec::new());
    };
    let mut context = task.context.clone();
    let arguments = calls.iter().filter_map(|call| call.route.arguments.as_object());
    for (name, value) in arguments.flatten() {
        if task.missing.contains(name) {
            context.earlier.insert(name.clone(), value.clone());
        }
    }
    let around = Surroundings {
        context: &context,
        ..*around
    };
    let mut lookup = Lookup::new(around, caller, reranker);
    match topics::in_repository(task, shown, &mut lookup).await {
        Some(found) => (found, lookup.into_calls()),
        None => {
            let located = topics::located(routed, &task.question, shown, &mut lookup).await;
            (located, Vec::new())
        }
    }
}

/// Whether a message is a question of its own that has an answer, although arguments were asked for: "what time is it in Oslo?" is no text
/// for a mail, and "weather in Oslo" no time zone.
pub(super) async fn is_new_question(task: &FillTask, tool: &ToolDocument, around: &Surroundings<'_>) -> bool {
    let reply = task.reply.as_str();
    if task.missing.is_empty() {
        return false;
    }
    let now = Zoned::now();
    if request::is_question(reply) {
        if direct::answer(reply, &now, around).await.is_some() {
            return true;
        }
    } else {
        let request = PlanRequest {
            question: reply,
            tool,
            context: around.context,
            now: &now,
            within: Duration::ZERO,
        };
        if replies::asks_for_text(tool, &task.missing) || !replies::says_more(request) {
            return false;
        }
    }
    let is_other = |call: &PlannedCall| {
        let is_sure = call.route.confidence >= SURE_CONFIDENCE_MIN;
        is_sure
            && (call.route.server.as_str(), call.route.tool.as_str()) != (&*tool.server, tool.name.as_str())
    };
    matches!(route(reply, around).await, Routed::Calls(calls) if calls.iter().any(is_other))
}

/// The end of a question that neither the documents nor a tool answers.
fn unanswered(routed: Routed) -> Routed {
    match routed {
        Routed::NoCall {
            route,
            decision,
            offered,
        } if offered.is_empty() && decision != Decision::Ask => Routed::Explained {
            text: format!(
                "{} {}",
                cited::NOTHING_FOUND,
                answer::offers::of_no_call(decision, &offered)
            ),
            route,
            offered,
        },
        routed => routed,
    }
}

/// Makes the call if all that a message leads to is a search of documents.
pub(super) async fn search_ahead(
    routed: &Routed,
    around: &Surroundings<'_>,
    caller: &dyn ToolCaller,
) -> Option<CallAhead> {
    let Routed::Calls(calls) = routed else { return None };
    let [call] = calls.as_slice() else { return None };
    let route = &call.route;
    if !attached::is_search(&route.server, &route.tool) || call.approval != Approval::Auto {
        return None;
    }
    let arguments = route.arguments.as_object().cloned().unwrap_or_default();
    let names = (route.server.as_str(), route.tool.as_str());
    Some(CallAhead::make(names, arguments, around, caller, around.deadline).await)
}

async fn by_tools(message: &str, around: &Surroundings<'_>) -> Routed {
    let Some(previous) = &around.context.previous else {
        return alone(message, around).await;
    };
    let message = &*with_place(message, &previous.question);
    // "Close it": the arguments of the turn before hold.
    let context = PlanContext {
        follows_up: around.context.follows_up || points_back(message),
        ..around.context.clone()
    };
    let around = &Surroundings {
        context: &context,
        ..*around
    };
    let routed = alone(message, around).await;
    // "What about tomorrow?" is understood with the question before.
    let is_unclear = matches!(&routed, Routed::NoCall { decision, .. } if *decision != Decision::Ask);
    if !is_unclear || !goes_on(message) {
        return routed;
    }
    let both = format!(
        "{} {message}",
        previous.question.trim_end_matches(['?', '.', '!', ' '])
    );
    let goes_on = |call: &PlannedCall| {
        let arguments = call.route.arguments.as_object();
        let mut arguments = arguments.into_iter().flatten();
        let says_more = arguments.any(|(name, value)| context.earlier.get(name) != Some(value));
        says_more && call.route.server == previous.server
    };
    match route(&both, around).await {
        Routed::Calls(calls) if calls.iter().all(goes_on) => Routed::Calls(calls),
        _ => routed,
    }
}

async fn alone(message: &str, around: &Surroundings<'_>) -> Routed {
    match parts::calls(message, around).await {
        Some(calls) => Routed::Calls(calls),
        None => route(message, around).await,
    }
}

async fn route(question: &str, around: &Surroundings<'_>) -> Routed {
    let Surroundings {
        router,
        policy,
        principal,
        context,
        deadline,
    } = *around;
    let routing = router.route(question, context, principal, deadline).await;
    fill::interpret(routing, policy)
}

/// Whether a message begins as if it went on from the one before, or is too short to stand alone.
fn goes_on(message: &str) -> bool {
    const OPENINGS: [&str; 4] = ["and ", "what about ", "how about ", "or "];
    const SHORT_WORDS_MAX: usize = 3;
    let message = message.to_lowercase();
    let is_short = message.split_whitespace().count() <= SHORT_WORDS_MAX && !request::is_request(&message);
    is_short || OPENINGS.iter().any(|opening| message.starts_with(opening))
}

/// Whether a request ends with a word for what was spoken of: "close it". "What time is it" does not.
fn points_back(message: &str) -> bool {
    let words: Vec<String> = phrases::words(message)
        .into_iter()
        .map(|word| word.text)
        .collect();
    match words.as_slice() {
        [.., before, last] => {
            matches!(last.as_str(), "it" | "that" | "this" | "them" | "one")
                && !matches!(before.as_str(), "is" | "was" | "what's" | "are")
        }
        _ => false,
    }
}

/// The message with the place that "there" means, if the question before names one.
fn with_place<'a>(message: &'a str, previous: &str) -> Cow<'a, str> {
    let trimmed = message.trim_end_matches(['?', '.', '!', ' ']);
    let places = place::places(previous);
    match (trimmed.strip_suffix(" there"), places.last()) {
        (Some(rest), Some(place)) if !rest.ends_with(" is") && !rest.ends_with(" are") => {
            let name = &previous[place.span.clone()];
            Cow::Owned(format!("{rest} in {name}"))
        }
        _ => Cow::Borrowed(message),
    }
}

/// Whether documents may answer: the person has some, and does not name a file or a page that is none of them.
fn may_be_in_documents(
    message: &str,
    now: &Zoned,
    around: &Surroundings<'_>,
    documents: &DocumentLookup,
) -> bool {
    let entities = Entities::read(message, now);
    let names_page = !entities.urls.is_empty();
    match entities.paths.first() {
        Some(path) => documents(around.principal, Some(&path.text)),
        None => !names_page && documents(around.principal, None),
    }
}

/// Whether a message names documents, or one of the person's own.
fn asks_about_documents(
    message: &str,
    now: &Zoned,
    around: &Surroundings<'_>,
    documents: &DocumentLookup,
) -> bool {
    let words = phrases::words(message);
    let entities = Entities::read(message, now);
    let mut paths = entities.paths.iter();
    cited::asks_a_document(message)
        || words
            .iter()
            .any(|word| ABOUT_DOCUMENTS.contains(&word.text.as_str()))
        || paths.any(|path| documents(around.principal, Some(&path.text)))
}

fn is_about_documents(tool: &ToolDocument) -> bool {
    attached::is_for_documents(&tool.server, &tool.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_lean_on_the_one_before() {
        assert!(points_back("close it") && points_back("Delete that."));
        assert!(!points_back("what time is it?") && !points_back("it"));
        assert_eq!(
            with_place("what's the weather there?", "time in San Francisco?"),
            "what's the weather in San Francisco"
        );
        assert_eq!(
            with_place("how many are there?", "time in Rome"),
            "how many are there?"
        );
        assert!(goes_on("tomorrow?") && goes_on("and on Friday at ten o'clock") && !goes_on("list files"));
    }
}
