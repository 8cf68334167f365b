//! Makes one call of a turn, or runs one stage of a script.

use std::sync::Arc;
use std::time::Instant;

use futures::TryStreamExt;
use serde_json::Value;
use troupe_documents::attachments::ProducedFile;
use troupe_protocol::access::Principal;
use troupe_protocol::conversation::{Scope, ToolCall};
use troupe_protocol::error::{Code, Problem};
use troupe_protocol::id::{ConversationId, TurnId};
use troupe_runtime::clock;

use super::placed::RequestDispatcher;
use super::responding::{check, wait_for_servers};
use super::work::CallStart;
use crate::ConversationMessage;
use crate::agent_loop::ARGUMENTS_BYTES_MAX;
use crate::agent_loop::ResultId;
use crate::agent_loop::result_writer::{ResultWriter, with_whole_result};
use crate::calling::files::keep_files;
use crate::calling::received::{ReceivedData, store_reads};
use crate::calling::references;
use crate::calling::toolbox::TurnTools;
use crate::script::ScriptSuspension;
use crate::script::WaitingScript;
use crate::script::{ScriptStage, StageHost};
use crate::service::context::ConversationContext;
use crate::state::CallResult;
use crate::storage::contents::{ContentName, ContentStore, PreparedContent};
use troupe_router::responder::PlannedCall;
use troupe_runtime::Deadline;
use troupe_tool_calls::{CallExtras, CallFailure, long};
use troupe_tools::Arguments;

const ARGUMENT_FILE_NAME: &str = "script-argument.txt";

/// One call of a turn.
pub(super) struct CallWork {
    pub shared: Arc<ConversationContext>,
    pub conversation: ConversationId,
    pub id: ResultId,
    pub call: ToolCall,
    pub start: CallStart,
    pub scope: Scope,
    pub principal: Principal,
    pub received: ReceivedData,
    pub deadline: Deadline,
    pub extras: CallExtras,
}

/// What the turn knows of a script.
pub(super) struct ScriptSoFar {
    /// Its calls, with their numbers.
    pub made: Vec<(u32, ToolCall)>,
    /// The turns that may have its stages.
    pub turns: Vec<TurnId>,
    /// The number of the turn's next step.
    pub step: usize,
    /// Whether the turn was interrupted.
    pub is_resumed: bool,
    pub waiting: Option<Box<WaitingScript>>,
}

enum FinishedCall {
    Result(Value),
    ScriptWaits {
        planned: Vec<PlannedCall>,
        stage: PreparedContent,
        waiting: Option<Box<WaitingScript>>,
    },
}

impl CallWork {
    pub async fn run(self, script: Option<ScriptSoFar>, result_writer: ResultWriter) -> ConversationMessage {
        let turn_id = self.id.turn;
        let number = self.id.call;
        RequestDispatcher::until_here(&self.shared.services.cluster, self.conversation).await;
        let began = Instant::now();
        let called = match script {
            Some(script) => self.run_stage(script).await,
            None => self.call(self.extras.clone()).await.map(FinishedCall::Result),
        };
        let duration_ms = match (self.start, self.call.started_at) {
            (CallStart::Rejoin, Some(at)) => clock::now().unix_ms().abs_diff(at.unix_ms()),
            _ => began.elapsed().as_millis() as u64,
        };
        let (outcome, kept) = match called {
            Ok(FinishedCall::ScriptWaits {
                planned,
                stage,
                waiting,
            }) => {
                return ConversationMessage::ScriptWaits {
                    turn_id,
                    number,
                    planned,
                    stage,
                    waiting,
                };
            }
            Ok(FinishedCall::Result(mut result)) => {
                let mut files = Vec::new();
                if let Some(file_store) = self.shared.services.files.as_deref() {
                    files = keep_files(
                        file_store,
                        &mut result,
                        &self.call,
                        self.conversation,
                        &self.principal,
                    )
                    .await;
                }
                let (kept, table) = result_writer.keep(&result).await;
                (Ok(Box::new(CallResult { result, files, table })), kept)
            }
            Err(failure) => (Err(*failure), None),
        };
        ConversationMessage::CallEnded {
            turn_id,
            number,
            outcome,
            kept,
            duration_ms,
        }
    }

    async fn call(&self, extras: CallExtras) -> Result<Value, Box<CallFailure>> {
        let call = &self.call;
        let approval = self.shared.approval_within(&self.scope);
        let principal = &approval.caller_with(&self.principal, &self.received);
        if self.start == CallStart::Rejoin {
            let begun = self.shared.services.caller.upstreams().zip(extras.long_call);
            let (upstreams, id) = begun.ok_or_else(|| Box::new(CallFailure::interrupted()))?;
            let mut reader = principal.clone();
            reader.via.clone_from(&approval.via);
            if let Some(result) = long::rejoin(upstreams, id, &reader, extras.report.clone()).await? {
                return Ok(result);
            }
        }
        let arguments = self.resolved_arguments().await?;
        let (router, caller) = self.shared.within(&self.scope);
        // Settings and access rules may have changed since the call was planned.
        let known = router
            .with_accounts_of(principal)
            .await
            .tool(&call.server, &call.tool, principal);
        if let Some(failure) =
            known.and_then(|tool| approval.refuses_start(&tool, &arguments, principal, call.started_at))
        {
            return Err(Box::new(failure));
        }
        let called = caller.call_with(
            &call.server,
            &call.tool,
            arguments,
            principal,
            self.deadline,
            extras,
        );
        called.await.map_err(Box::new)
    }

    async fn tools(&self) -> TurnTools {
        self.shared
            .tools_in(
                self.conversation,
                &self.scope,
                &self.principal,
                self.received.clone(),
                self.deadline,
            )
            .await
    }

    async fn resolved_arguments(&self) -> Result<Arguments, Box<CallFailure>> {
        let mut arguments = self.call.arguments.clone();
        if references::are_in(&arguments) {
            let tools = self.tools().await;
            let resolved = references::resolve(&mut arguments, &tools).await;
            let resolved = resolved.map_err(|error| not_made(Problem::from(&error)))?;
            if let Some(readable) = resolved.readable {
                references::check_guards(&self.call, &readable, &tools)
                    .await
                    .map_err(|problem| not_made(*problem))?;
            }
        }
        match arguments {
            Value::Object(arguments) => Ok(arguments),
            _ => Ok(Arguments::new()),
        }
    }

    /// Replaces long strings by references to new documents of the conversation, so that a step can hold the arguments.
    async fn store_long_strings(&self, arguments: &mut Value) -> Result<(), Box<CallFailure>> {
        let missing = || CallFailure::not_done(Code::Internal, "this node stores no files");
        let file_store = self.shared.services.files.as_deref().ok_or_else(missing)?;
        for value in references::long_strings(arguments) {
            let file = ProducedFile {
                name: ARGUMENT_FILE_NAME.to_owned(),
                other_name: ARGUMENT_FILE_NAME.to_owned(),
                media_type: "text/plain".to_owned(),
                bytes: value.as_str().unwrap_or_default().to_owned().into(),
            };
            let stored = file_store.keep(file, self.conversation, &self.principal).await;
            *value = references::to_text_of(stored.map_err(not_made)?.id);
        }
        Ok(())
    }

    /// Runs a script until it ends, or waits for calls that the turn has to make.
    async fn run_stage(&self, script: ScriptSoFar) -> Result<FinishedCall, Box<CallFailure>> {
        let conversation = self.conversation;
        let contents = &self.shared.trees.contents;
        if script.is_resumed {
            wait_for_servers(&self.shared.services.router).await;
        }
        let is_further = !script.made.is_empty();
        let stages = if is_further && script.waiting.is_none() {
            self.stages(&script.turns).await?
        } else {
            Vec::new()
        };
        let whole = |(number, call)| {
            with_whole_result(
                contents,
                conversation,
                ResultId {
                    call: number,
                    ..self.id
                },
                call,
            )
        };
        let last_stage = script
            .waiting
            .as_ref()
            .map(|waiting| &waiting.stage)
            .or(stages.last());
        let earlier_calls = script
            .made
            .len()
            .saturating_sub(last_stage.map_or(0, |stage| stage.wanted.len()));
        let mut made = Vec::new();
        for call in script.made.into_iter().skip(earlier_calls) {
            made.push(whole(call).await);
        }
        let mut tools = self.tools().await;
        tools.forms = self.extras.forms.clone();
        let host = Arc::new(match script.waiting {
            Some(waiting) => StageHost::continuing(tools, *waiting, &made),
            None => StageHost::new(tools, stages, &made),
        });
        let extras = CallExtras {
            script: Some(host.clone()),
            is_further,
            ..self.extras.clone()
        };
        let result = self.call(extras).await?;
        let mut reads = host.tools().received.lock().reads.clone();
        reads.retain(|read| !self.received.reads.contains(read));
        store_reads(contents, conversation, reads)
            .await
            .map_err(|error| not_made(Problem::from(&error)))?;
        let Some(ScriptSuspension {
            mut stage,
            mut planned,
            mut waiting,
        }) = host.suspension(&result)?
        else {
            return Ok(FinishedCall::Result(result));
        };
        for (place, call) in planned.iter_mut().enumerate() {
            if call.route.arguments.to_string().len() > ARGUMENTS_BYTES_MAX {
                self.store_long_strings(&mut call.route.arguments).await?;
                stage.with_references.insert(place, call.route.arguments.clone());
            }
        }
        if let Some(waiting) = &mut waiting {
            waiting.stage.with_references.clone_from(&stage.with_references);
        }
        check(
            &mut planned,
            "",
            false,
            true,
            &*self.shared.services.phrasebook,
            host.tools(),
        )
        .await;
        let key = ContentStore::key(conversation, self.id.turn, ContentName::Stage(script.step));
        let stage = contents
            .prepare(key, &stage)
            .await
            .map_err(|error| not_made(Problem::from(&error)))?;
        Ok(FinishedCall::ScriptWaits {
            planned,
            stage,
            waiting: waiting.map(Box::new),
        })
    }

    /// The stages of the script that ran last, oldest first. Without one of them, the script would repeat its changes.
    async fn stages(&self, turns: &[TurnId]) -> Result<Vec<ScriptStage>, Box<CallFailure>> {
        let contents = &self.shared.trees.contents;
        let mut stages = Vec::new();
        let mut keys = contents.stages(self.conversation);
        keys.retain(|(turn, _)| turns.contains(turn));
        let mut latest_first =
            contents.load_all::<ScriptStage>(keys.into_iter().rev().map(|(_, key)| key).collect());
        let unavailable = |error| not_made(Problem::from(&error));
        while let Some(Some(stage)) = latest_first.try_next().await.map_err(unavailable)? {
            let is_first = stage.start.is_some();
            stages.push(stage);
            if is_first {
                stages.reverse();
                return Ok(stages);
            }
        }
        let detail =
            "the script cannot continue, because the results of its earlier calls are no longer stored";
        Err(Box::new(CallFailure::not_done(Code::CallCancelled, detail)))
    }
}

fn not_made(problem: Problem) -> CallFailure {
    CallFailure {
        problem,
        may_have_had_effects: false,
        is_retryable: false,
    }
}
