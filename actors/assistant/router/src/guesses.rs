//! What follows a request that was not understood: forms of the best tools that may only read, and then of the person's search tools.
//! Nothing is called. Pure.
//!
//! Guesses are ordinary offers behind a route that offers the nearest tools, so every client and node that knows forms can show and
//! run them. The reason for the decline becomes one paragraph, because clients that show forms show only the first.

use std::sync::Arc;

use serde_json::Value;
use troupe_protocol::conversation::{ToolOffer, Turn, TurnStatus};
use troupe_protocol::routing::{Decision, Route};
use troupe_protocol::text::{escape_markdown, shortened};
use troupe_tools::effect::{destroys, may_change_something};
use troupe_tools::{Arguments, SERVER_NAME, ToolDocument, form, schema};
use troupe_words::analysis;

use crate::responder::{Toolbox, TurnEnding};
use crate::selection::{OFFER_CONFIDENCE_MIN, RankedTool};

const GUESSES_MAX: usize = 3;
const SEARCH_TOOLS_MAX: usize = 3;
/// Tools among which search tools are looked for, beside the ranked ones.
const SCANNED_TOOLS_MAX: usize = 5_000;
/// Candidates that the route lists.
const EXPLAINED_TOOLS_MAX: usize = 5;
/// Size of all offers as JSON, beyond which none is added. They share one record with the answer.
const OFFERS_BYTES_MAX: usize = 48 * 1024;
/// Longest question that becomes the query of a search.
const QUERY_CHARS_MAX: usize = 1_000;
/// Longest value of an argument that the answer repeats.
const VALUE_CHARS_MAX: usize = 60;

const SEARCH_DOCUMENTS: &str = "search_documents";
/// Built-in tools that take any text or an attachment, so that their place in a ranking says nothing.
const UNRANKED_BUILT_IN_TOOLS: [&str; 3] = [SEARCH_DOCUMENTS, "find_tools", "find_similar_pictures"];

/// A declined request, with what its responder can read in it.
pub struct GuessRequest<'a> {
    pub turn: &'a Turn,
    pub tools: &'a dyn Toolbox,
    /// The ranking for the question, without the tools that [`is_left_out`] names.
    pub ranked: &'a [RankedTool],
    /// The values that the question has for a tool.
    pub known_arguments: &'a dyn Fn(&ToolDocument) -> Arguments,
    /// The argument that takes the words to search for, if the tool searches.
    pub query_argument: fn(&ToolDocument) -> Option<String>,
}

/// Whether the ranking for guesses leaves this tool out.
pub fn is_left_out(tool: &ToolDocument) -> bool {
    is_known_change(tool) || (is_built_in(tool) && UNRANKED_BUILT_IN_TOOLS.contains(&tool.name.as_str()))
}

/// A tool without annotations is offered, because its form says that it may change something.
fn is_known_change(tool: &ToolDocument) -> bool {
    tool.hints.says_it_changes || destroys(tool)
}

/// Adds guesses behind the offers that a decline has already, and names all of them in its text.
pub fn add_guesses(ending: &mut TurnEnding, request: &GuessRequest<'_>) {
    let offers = &mut ending.offers;
    for offer in offers.iter_mut() {
        request.fill_missing_query(offer);
    }
    let changes = offers.iter().filter(|offer| offer.may_change).count();
    for ranked in request.ranked {
        if offers.len() - changes >= GUESSES_MAX {
            break;
        }
        // Every node has the built-in tools, so they would follow every question for which few servers are near.
        let is_far = is_built_in(&ranked.tool) && ranked.confidence < OFFER_CONFIDENCE_MIN;
        if !is_far && request.may_guess(&ranked.tool) {
            push_new(offers, request.offer(&ranked.tool, ranked.confidence));
        }
    }
    let searches = request.search_offers();
    for search in &searches {
        push_new(offers, search.clone());
    }
    if ending.route.is_none() {
        ending.route = ending.offers.first().map(|first| route_to(first, request.ranked));
    }
    name_guesses(ending, request.turn.is_spoken(), &searches);
}

/// Names the offers of a decline in its text. `searches` are those of them that search for the question.
pub fn name_guesses(ending: &mut TurnEnding, is_spoken: bool, searches: &[ToolOffer]) {
    let Some(first) = ending.offers.first() else {
        return;
    };
    let guesses = if is_spoken {
        spoken_guesses(first, &ending.offers, searches)
    } else {
        written_guesses(first, &ending.offers)
    };
    let reason = ending.text.replace("\n\n", "  \n");
    ending.text = format!("{reason}\n\n{guesses}");
}

/// Adds how free wording would be understood. Only an administrator can use the command.
pub fn advise_language_model(ending: &mut TurnEnding, is_admin: bool) {
    ending.text += "\n\nFor free wording, an administrator can connect a language model";
    ending.text += if is_admin { ": `troupe llm connect`." } else { "." };
}

/// A tool that may be meant, with the values that the request has for it.
pub struct NearTool<'a> {
    pub tool: &'a ToolDocument,
    pub offer: ToolOffer,
    /// Whether the request has the tool's verb and all its values, and nothing else.
    pub is_requested: bool,
}

/// The end of a turn in which no tool is evident: a question if the route says that several take the whole request, or else a
/// decline. The route leads to the first tool, and the text begins with `remark`.
pub fn offer_near_tools(near_tools: Vec<NearTool<'_>>, mut route: Route, remark: &str) -> TurnEnding {
    let is_tied = route.decision == Decision::Ask;
    let mut offers = Vec::new();
    for near in near_tools {
        let keeps_values = !near.offer.may_change || (is_tied && near.is_requested);
        if keeps_values {
            offers.push(near.offer);
            continue;
        }
        // "Cancel ticket 312" must not put 312 into the form that cancels an order.
        if offers.is_empty() {
            route.arguments = Value::Object(Arguments::new());
            route.sources.clear();
        }
        offers.push(form::of(near.tool, &Arguments::new(), near.offer.confidence));
    }
    if is_tied {
        let question = format!("{remark}More than one tool can do this. Which one do you mean?");
        return ask_which(&question, offers, Some(route));
    }
    let text = format!("{remark}I'm not sure what you mean.");
    TurnEnding {
        route: Some(route),
        offers,
        ..TurnEnding::new(TurnStatus::NothingFits, text)
    }
}

/// The end of a turn that asks which of these tools is meant.
pub fn ask_which(question: &str, offers: Vec<ToolOffer>, route: Option<Route>) -> TurnEnding {
    let text = format!(
        "{question}\n\n{}\n\nReply with a number.",
        numbered_lines(&offers)
    );
    TurnEnding {
        route,
        offers,
        ..TurnEnding::new(TurnStatus::ArgumentNeeded, text)
    }
}

impl GuessRequest<'_> {
    fn may_guess(&self, tool: &ToolDocument) -> bool {
        !is_known_change(tool) && !tool.hints.is_hidden_from_models && !self.tools.is_denied(tool)
    }

    /// The form of a tool: that of a search has the question, and one that only reads the values in the question.
    fn offer(&self, tool: &ToolDocument, confidence: f32) -> ToolOffer {
        let arguments = match (self.query_argument)(tool) {
            Some(name) => self.with_question(tool, name, Arguments::new()),
            None if may_change_something(tool) => Arguments::new(),
            None => (self.known_arguments)(tool),
        };
        form::of(tool, &arguments, confidence)
    }

    fn fill_missing_query(&self, offer: &mut ToolOffer) {
        if let Some(tool) = self.tools.tool(&offer.server, &offer.tool)
            && !is_known_change(&tool)
            && let Some(name) = (self.query_argument)(&tool)
            && offer.missing.contains(&name)
        {
            let known = offer.arguments.as_object().cloned().unwrap_or_default();
            *offer = form::of(&tool, &self.with_question(&tool, name, known), offer.confidence);
        }
    }

    /// The arguments with the question as one of them, unless the tool cannot take all of it.
    fn with_question(&self, tool: &ToolDocument, name: String, mut arguments: Arguments) -> Arguments {
        let question = self.turn.question.trim();
        if question.chars().count() > QUERY_CHARS_MAX {
            return arguments;
        }
        arguments.insert(name.clone(), question.into());
        if schema::faulty_arguments(&tool.input_schema.read(), &arguments).contains(&name) {
            arguments.remove(&name);
        }
        arguments
    }

    /// The search of the person's documents, if there are any, and then those of servers, best first.
    fn search_offers(&self) -> Vec<ToolOffer> {
        let mut candidates: Vec<(Arc<ToolDocument>, f32)> = Vec::new();
        if self.tools.has_document(None)
            && let Some(tool) = self.tools.tool(SERVER_NAME, SEARCH_DOCUMENTS)
        {
            candidates.push((tool, 0.0));
        }
        let ranked = self.ranked.iter().map(|ranked| (&ranked.tool, ranked.confidence));
        let unranked = self.tools.tools().iter().take(SCANNED_TOOLS_MAX);
        for (tool, confidence) in ranked.chain(unranked.map(|tool| (tool, 0.0))) {
            if !is_built_in(tool) {
                candidates.push((Arc::clone(tool), confidence));
            }
        }
        let mut offers = Vec::new();
        for (tool, confidence) in &candidates {
            if offers.len() >= SEARCH_TOOLS_MAX {
                break;
            }
            if self.may_guess(tool) && (self.query_argument)(tool).is_some() {
                push_new(&mut offers, self.offer(tool, *confidence));
            }
        }
        offers
    }
}

fn is_built_in(tool: &ToolDocument) -> bool {
    &*tool.server == SERVER_NAME
}

fn is_same_tool(one: &ToolOffer, other: &ToolOffer) -> bool {
    one.server == other.server && one.tool == other.tool
}

/// Adds an offer, unless its tool is offered already or the record has no room for it.
fn push_new(offers: &mut Vec<ToolOffer>, offer: ToolOffer) {
    let size = |offer: &ToolOffer| offer.input_schema.to_string().len() + offer.arguments.to_string().len();
    let bytes = offers.iter().map(size).sum::<usize>() + size(&offer);
    if bytes <= OFFERS_BYTES_MAX && !offers.iter().any(|other| is_same_tool(other, &offer)) {
        offers.push(offer);
    }
}

/// Without such a route, the next message would be taken for a missing value of the first form.
fn route_to(offer: &ToolOffer, ranked: &[RankedTool]) -> Route {
    let why = format!(
        "The request was not understood. {}/{} is a guess, and was not called.",
        offer.server, offer.tool
    );
    let candidates = ranked.iter().take(EXPLAINED_TOOLS_MAX);
    Route {
        decision: Decision::OfferNearest,
        confidence: offer.confidence,
        candidates: candidates.map(RankedTool::to_candidate).collect(),
        ..Route::call(&offer.server, &offer.tool, offer.arguments.clone(), why)
    }
}

fn numbered_lines(offers: &[ToolOffer]) -> String {
    let mut lines = Vec::new();
    for (place, offer) in offers.iter().enumerate() {
        let line = format!(
            "{} ({}/{}){}",
            offer.title,
            offer.server,
            offer.tool,
            describe_values(offer)
        );
        lines.push(format!("{}. {}", place + 1, escape_markdown(&line)));
    }
    lines.join("\n")
}

fn written_guesses(first: &ToolOffer, offers: &[ToolOffer]) -> String {
    let reply = if first.may_change {
        "Reply with a number"
    } else {
        "Reply with a number, or yes for the first"
    };
    format!(
        "I can only guess which tool you need, so I called nothing from this list:\n\n{}\n\n{reply}. You can also ask in other words.",
        numbered_lines(offers)
    )
}

/// The first guess and the first search: a listener cannot follow a list.
fn spoken_guesses(first: &ToolOffer, offers: &[ToolOffer], searches: &[ToolOffer]) -> String {
    let reply = if first.may_change { "number 1" } else { "yes" };
    let mut text = format!(
        "My best guess is: {}{}. For that, say {reply}.",
        first.title,
        describe_values(first)
    );
    let is_search = |offer: &ToolOffer| searches.iter().any(|search| is_same_tool(search, offer));
    if let Some(place) = offers.iter().position(is_search)
        && place > 0
    {
        text += &format!(" To search for your question, say number {}.", place + 1);
    }
    escape_markdown(&text)
}

/// The values with which a reply would run the tool, such as ", with city “London”".
fn describe_values(offer: &ToolOffer) -> String {
    let describe = |(name, value): (&String, &Value)| {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let line = value.split_whitespace().collect::<Vec<_>>().join(" ");
        let name = analysis::spaced(name).to_lowercase();
        format!("{name} “{}”", shortened(&line, VALUE_CHARS_MAX))
    };
    let arguments = offer.arguments.as_object().into_iter().flatten();
    let values: Vec<String> = arguments.map(describe).collect();
    if values.is_empty() {
        String::new()
    } else {
        format!(", with {}", values.join(", "))
    }
}
