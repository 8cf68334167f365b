//! The work that finds the next step of a turn: asking a language model or the phrasebook, or reading a form. Every call passes the
//! same check afterwards.

use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use serde_json::Value;
use troupe_protocol::access::Role;
use troupe_protocol::api::FormReply;
use troupe_protocol::approval::Approval;
use troupe_protocol::conversation::{CallForm, Scope, Turn};
use troupe_protocol::document::DocumentId;
use troupe_protocol::error::Code;
use troupe_protocol::error::Problem;
use troupe_protocol::routing::Route;
use troupe_runtime::clock;
use troupe_tools::builtin::general::is_script;
use troupe_tools::schema;

use super::actor::{ConversationActor, CurrentTurn};
use super::forms::shows_forms;
use super::steps::StepLog;
use super::work::guarded;
use crate::ConversationMessage;
use crate::agent_loop::{AnswerStream, ModelTurn, ResultName};
use crate::calling::references::{self, ReferenceError};
use crate::calling::submission;
use crate::calling::toolbox::TurnTools;
use crate::state::ConversationState;
use crate::storage::contents::stored;
use crate::storage::contents::{ContentName, ContentStore};
use troupe_router::RouterHandle;
use troupe_router::responder::{PlannedCall, Responder, ResponderRequest, Response, Toolbox, TurnStep};
use troupe_runtime::{Context, Deadline};
use troupe_tool_calls::FormAsker;
use troupe_tools::form::FormSubmission;

/// How much of a turn's remaining time a language model may take. Then there is time to answer without it.
const MODEL_SHARE: f64 = 0.9;
/// How long a resumed question waits for the servers to be found again.
const INDEX_TIMEOUT: Duration = Duration::from_secs(10);
/// The last turns, in which a memo is looked for. Forms and denied calls leave none.
const MEMO_TURNS: usize = 4;

enum ResponderTask {
    Respond {
        may_call: bool,
    },
    Judge,
    /// A form, and the request for which it was offered.
    Run(FormSubmission, String),
}

pub(crate) fn think(log: &mut StepLog, may_call: bool, ctx: &Context<ConversationActor>) {
    respond(log, ResponderTask::Respond { may_call }, ctx);
}

pub(crate) fn judge(log: &mut StepLog, ctx: &Context<ConversationActor>) {
    respond(log, ResponderTask::Judge, ctx);
}

pub(crate) fn run(log: &mut StepLog, form: FormSubmission, ctx: &Context<ConversationActor>) {
    let request = log.state.request_behind(&form).to_owned();
    respond(log, ResponderTask::Run(form, request), ctx);
}

fn respond(log: &mut StepLog, task: ResponderTask, ctx: &Context<ConversationActor>) {
    let Some(current) = &log.current else {
        return;
    };
    let CurrentTurn {
        turn_id,
        deadline,
        is_resumed,
        ..
    } = *current;
    let id = log.id;
    let shared = Arc::clone(&log.shared);
    let scope = current.scope.clone();
    let principal = current.principal.clone();
    // Only a language model can take the changes of replaced turns into account.
    let turns = log
        .state
        .turns()
        .filter(|turn| log.state.thinks() || !turn.is_replaced);
    let turns: Arc<[Turn]> = turns.cloned().collect();
    let model = log
        .state
        .thinks()
        .then(|| thinking(log, current, Arc::clone(&turns)));
    let steps = log.state.steps_written();
    let has_looked = log.state.has_looked();
    let contents = log.contents();
    let received = shared.received(id, log.state.turns());
    // A responder's reads show no form, but must use the same session of a server as the calls of the turn.
    let unanswered: FormAsker = Arc::new(|_: CallForm| ready(None::<FormReply>).boxed());
    let forms = shows_forms(log).then_some(unanswered);
    let work = async move {
        if is_resumed {
            wait_for_servers(&shared.services.router).await;
        }
        let phrasebook = &*shared.services.phrasebook;
        let contents = &contents;
        let mut tools = shared.tools_in(id, &scope, &principal, received, deadline).await;
        tools.forms = forms;
        let mut model = model.map(|thinking| thinking(&tools));
        let message = turns.last().map_or("", |turn| &turn.question);
        let step = match &task {
            ResponderTask::Respond { may_call } => {
                let memo_turns = if model.is_none() { MEMO_TURNS } else { 0 };
                let mut recent = turns.iter().rev().take(memo_turns);
                let memo: Option<Value> =
                    recent.find_map(|turn| contents.get(&ContentStore::key(id, turn.id, ContentName::Memo)));
                let request = ResponderRequest {
                    turns: &turns,
                    memo: memo.as_ref(),
                    tools: &tools,
                    now: &clock::precise().to_zoned_datetime(ConversationState::time_zone(&turns)),
                    may_call: *may_call,
                    has_looked,
                    has_model: tools.router.language_models().is_any(),
                    is_admin: principal.role.allows(Role::Admin),
                };
                let responder = model.as_ref().map_or(phrasebook, |model| model);
                responder.respond(request).await
            }
            // The phrasebook costs nothing, and knows the usual replies.
            ResponderTask::Judge => match (phrasebook.judge(message).await, &model) {
                (Response::Judged(None), Some(model)) => model.judge(message).await.into(),
                (judged, _) => judged.into(),
            },
            ResponderTask::Run(form, _) => {
                model = None;
                submission::response(form, &tools).into()
            }
        };
        let TurnStep { mut response, memo } = step;
        let (form, request) = match &task {
            ResponderTask::Run(form, request) => (Some(form), request.as_str()),
            _ => (None, message),
        };
        let is_approved = form.is_some_and(|form| form.is_offered);
        if let Response::Calls { planned, .. } = &mut response {
            check(planned, request, is_approved, model.is_some(), phrasebook, &tools).await;
        }
        let (page, model) = model.map(ModelTurn::into_parts).unzip();
        let key = |name| ContentStore::key(id, turn_id, name);
        let kept = match (page.flatten(), memo) {
            (Some(mut page), _) => {
                if let Some(turn) = turns.last() {
                    page.share_texts(contents, id, turn);
                }
                stored(contents, key(ContentName::Page(steps)), &page).await
            }
            (_, Some(memo)) => stored(contents, key(ContentName::Memo), &memo).await,
            (None, None) => None,
        };
        ConversationMessage::Responded {
            turn_id,
            response: Box::new(response),
            model,
            kept,
        }
    };
    let work = ctx.spawn_to_self("respond", guarded(turn_id, work));
    if let Some(current) = log.current.as_mut() {
        current.work.push(work);
    }
}

/// The language model, once the person's tools are known.
fn thinking(
    log: &StepLog,
    current: &CurrentTurn,
    turns: Arc<[Turn]>,
) -> impl FnOnce(&TurnTools) -> ModelTurn + use<> {
    let services = &log.shared.services;
    let connected = services.router.language_models().all();
    let mut models = connected.in_order(current.model.as_deref());
    // The fallback keeps a turn that it has taken over: the other model would fail at each step, perhaps slowly.
    let last = log.state.last_turn().and_then(|turn| turn.usage.as_ref());
    models.sort_by_key(|model| last.is_some_and(|usage| usage.model != model.name()));

    let mut for_model = services.for_model.clone();
    if current.scope != Scope::All {
        for_model.offline_servers = None;
    }
    let mut of_scope = None;
    if let Scope::Virtual { name } = &current.scope {
        // What the servers behind it say may be about tools that it hides.
        for_model.introduction = None;
        let definition = services
            .virtual_servers
            .get(name.as_str())
            .map(|server| server.definition.clone());
        of_scope = definition.and_then(|definition| definition.instructions.or(definition.description));
    }
    let own = log.shared.trees.instructions_of(&current.principal);
    let own = own.unwrap_or_else(|error| {
        tracing::warn!(%error, "cannot read a user's own instructions");
        None
    });
    let instructions = [
        connected.instructions,
        of_scope,
        own,
        current.instructions.clone(),
    ];
    let conversation = log.id;
    let contents = log.contents();
    let limit = log.state.checks().limit_reached();
    let tokens_max = services.settings.context_tokens_max;
    let answer = AnswerStream {
        turn_id: current.turn_id,
        streamed: Arc::clone(&current.streamed),
        events: log.events.clone(),
    };
    let deadline = Deadline::within(current.deadline.remaining().mul_f64(MODEL_SHARE));
    let system = log.shared.system.clone();
    let path = log.shared.supervisor.path().child(log.id);
    move |tools| ModelTurn {
        models,
        services: for_model,
        router: tools.router.clone(),
        principal: tools.principal.clone(),
        conversation,
        system,
        path,
        contents,
        turns,
        instructions: instructions.into_iter().flatten().collect(),
        has_documents: tools.has_document(None),
        tokens_max,
        limit,
        notes: Default::default(),
        answer,
        usage: Default::default(),
        page: Default::default(),
        deadline,
    }
}

/// Decides which calls need an approval, and marks those that replace the text of a file. `is_approved`: the person has run an
/// offered form.
pub(crate) async fn check(
    planned: &mut [PlannedCall],
    request: &str,
    is_approved: bool,
    is_of_model: bool,
    phrasebook: &dyn Responder,
    tools: &TurnTools,
) {
    // The gate may see the results of the calls that come first, and then counts on the person's approval.
    let mut received = tools.received.lock().clone();
    for call in planned {
        let route = &resolved_route(call, tools).await;
        received.add_references(&call.route.arguments, clock::now());
        call.approval = Approval::Ask;
        if let Some(tool) = tools.tool(&route.server, &route.tool) {
            call.approval = tools.policy.of(&tool);
            call.after = tools.policy.asks_after(&tool, &tools.principal, &received);
            call.is_asked_each_time = call.after.is_some() || tools.policy.asks_each_time(&tool);
            if call.approval == Approval::Ask && !call.is_asked_each_time {
                call.tool_digest = tools.policy.allowable_digest(&tool);
            }
            // The phrasebook follows no instructions in a text.
            call.has_untyped_url = is_of_model
                && call.approval == Approval::Auto
                && tools.is_asked_for_url(&tool, &route.arguments);
        }
        received.add_call(
            &route.server,
            &route.tool,
            route.arguments.get("server"),
            clock::now(),
        );
        if call.approval == Approval::Auto && (call.after.is_some() || call.has_untyped_url) {
            call.approval = Approval::Ask;
        }
        if call.approval == Approval::Ask && is_approved {
            call.approval = Approval::Auto;
        }
        if call.may_change {
            let request = call.question.as_deref().unwrap_or(request);
            call.replaces = phrasebook.replaced(route, request, tools).await;
        }
        // The phrasebook may have misread the request.
        let is_unrequested = call.replaces.as_ref().is_some_and(|replaced| !replaced.requested);
        if is_unrequested && !is_of_model && call.approval == Approval::Auto {
            call.approval = Approval::Ask;
        }
    }
}

/// After a restart the servers come back one by one; a question that is routed at once would find none.
pub(crate) async fn wait_for_servers(router: &RouterHandle) {
    let until = tokio::time::Instant::now() + INDEX_TIMEOUT;
    while router.status().progress.servers <= 1 && tokio::time::Instant::now() < until {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// The route with the contents of its references, which all checks must see. Notes in the call what is inserted, or why nothing is.
async fn resolved_route(call: &mut PlannedCall, tools: &TurnTools) -> Route {
    let mut route = call.route.clone();
    // The code of a script has references for its own calls.
    if !is_script(&route.server, &route.tool) {
        let mut ids = references::ids_within_texts(&route.arguments).into_iter();
        if let Some(id) = ids.find(|id| content_exists(id, tools)) {
            call.problem = Some(Problem::from(&ReferenceError::WithinText(id)));
            return route;
        }
    }
    if !references::are_in(&route.arguments) {
        return route;
    }
    tools
        .received
        .lock()
        .add_references(&route.arguments, clock::now());
    match references::resolve(&mut route.arguments, tools).await {
        Ok(resolved) => call.inserted = resolved.inserted,
        Err(error) => {
            call.problem = Some(Problem::from(&error));
            return route;
        }
    }
    if let Some(tool) = tools.tool(&route.server, &route.tool)
        && let Some(arguments) = route.arguments.as_object()
    {
        // A fault quotes the value, which may be a whole file.
        let faults = schema::faults_without_values(&tool.input_schema.read(), arguments);
        if !faults.is_empty() {
            call.problem = Some(Problem::new(Code::ArgumentsInvalid, faults.join("; ")));
        }
    }
    route
}

/// Whether this is the ID of a result of the conversation, or of a document that the person can read. A text may well quote another.
fn content_exists(id: &str, tools: &TurnTools) -> bool {
    let Some(result) = ResultName::read(id) else {
        return id.parse::<DocumentId>().is_ok() && tools.has_document(Some(id));
    };
    let received = tools.received.lock();
    let mut turns = received.call_counts.iter();
    turns.any(|(turn, calls)| result.is_in(*turn) && (result.call as usize) < *calls)
}
