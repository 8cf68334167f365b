//! Questions that a server asks after the first caller of a long call has left. The runner holds them, and a caller that waits at any
//! node fetches and answers them. The first answer counts. The reader of this module checks that the call is the caller's.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use tokio::sync::oneshot;
use troupe_cluster::Rpc;
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::long_call::LongCallId;
use troupe_protocol::mcp::Profile;
use troupe_runtime::{Deadline, boxed_future};

use super::presence::{HeldQuestion, OpenQuestion};
use super::record::{LongCallStage, StoredResult};
use super::{CallClaim, ResultsContext};

const RPC: Rpc<QuestionsRequest, Vec<OpenQuestion>> = Rpc::new("long_call_questions");
/// Timeout for the answer of the runner's node.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
/// Interval at which a waiting caller asks for questions.
const FETCH_INTERVAL: Duration = Duration::from_millis(250);
/// The most questions that a caller gets at once.
const FETCHED_MAX: usize = 16;

/// A message to the runner's node, which responds with the questions that are open afterwards. Pinned.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct QuestionsRequest {
    call: LongCallId,
    answer: Option<ClientAnswer>,
}

#[derive(Debug, Serialize, Deserialize)]
struct ClientAnswer {
    number: u64,
    is_error: bool,
    /// The result or the error object, as JSON.
    text: String,
}

impl OpenQuestion {
    /// Its name in `inputRequests` and `inputResponses`.
    pub fn key(&self) -> String {
        format!("question-{}", self.number)
    }

    /// Its parameters, as guards leave them.
    pub fn params(&self) -> Option<Box<RawValue>> {
        RawValue::from_string(self.params.clone()?).ok()
    }
}

/// Answers the nodes at which callers wait.
pub(super) fn serve(context: &Arc<ResultsContext>) {
    context
        .cluster
        .serve_with(RPC, context, |context, request, _| async move {
            Ok(context.questions().answer_request(request))
        });
}

/// Removes a question when its runner no longer waits for the answer.
struct HeldQuestionGuard<'a> {
    context: &'a ResultsContext,
    number: u64,
}

impl Drop for HeldQuestionGuard<'_> {
    fn drop(&mut self) {
        let questions = &mut self.context.here.lock().questions;
        questions.retain(|held| held.question.number != self.number);
    }
}

impl CallClaim {
    /// Holds a question until a caller answers it. The runner sets the deadline. `may_belong_to_others` says that the question does not
    /// name its call, so that those who wait for the caller's other calls at the server get it, too.
    pub async fn ask(
        &self,
        method: &str,
        params: Option<&RawValue>,
        may_belong_to_others: bool,
    ) -> Option<RawReply> {
        let context = &*self.stored.context;
        let number = fastrand::u64(..);
        let (answer_to, answer) = oneshot::channel();
        let _holding = HeldQuestionGuard { context, number };
        context.here.lock().questions.push(HeldQuestion {
            call: self.id(),
            may_belong_to_others,
            question: OpenQuestion {
                number,
                method: method.to_owned(),
                params: params.map(|params| params.get().to_owned()),
            },
            answer_to,
        });
        answer.await.ok()
    }
}

/// Passes the questions of a server to a later caller, and the answers back.
#[derive(Clone, Copy)]
pub struct CallQuestions<'a> {
    pub(super) context: &'a ResultsContext,
}

impl CallQuestions<'_> {
    /// The open questions of a call that a client with this profile can answer, oldest first.
    #[boxed_future]
    pub async fn list(&self, call: LongCallId, client: Profile) -> Vec<OpenQuestion> {
        if !client.can_be_asked() {
            return Vec::new();
        }
        let mut questions = self.inquire(QuestionsRequest { call, answer: None }).await;
        questions.retain(|question| client.admits(&question.method, question.params().as_deref()));
        questions
    }

    /// Waits until there are [questions](Self::list) other than those with the numbers in `asked`. Cancel safe.
    #[boxed_future]
    pub async fn next(&self, call: LongCallId, client: Profile, asked: &[u64]) -> Vec<OpenQuestion> {
        loop {
            let mut questions = self.list(call, client).await;
            questions.retain(|question| !asked.contains(&question.number));
            if !questions.is_empty() {
                return questions;
            }
            tokio::time::sleep(FETCH_INTERVAL).await;
        }
    }

    /// Sends a client's answer to the runner. If it does not arrive, the question stays open for the next caller.
    #[boxed_future]
    pub async fn answer(&self, call: LongCallId, question: &OpenQuestion, reply: &RawReply) {
        let (RawReply::Result(text) | RawReply::Error(text)) = reply;
        let answer = Some(ClientAnswer {
            number: question.number,
            is_error: matches!(reply, RawReply::Error(_)),
            text: text.get().to_owned(),
        });
        self.inquire(QuestionsRequest { call, answer }).await;
    }

    fn record_of(self, call: LongCallId) -> Option<StoredResult> {
        self.context.records.get(&call.to_string()).ok().flatten()
    }

    async fn inquire(self, request: QuestionsRequest) -> Vec<OpenQuestion> {
        let call = self.record_of(request.call).and_then(|record| record.call);
        let running = call.filter(|call| call.stage == LongCallStage::Running);
        let Some(runner) = running.and_then(|call| call.runner) else {
            return Vec::new();
        };
        let deadline = Deadline::within(RESPONSE_TIMEOUT);
        match self
            .context
            .cluster
            .ask_node(runner, RPC, &request, deadline)
            .await
        {
            Ok(questions) => questions,
            Err(error) => {
                tracing::debug!(call = %request.call, %error, "cannot reach the runner for the questions of a long call");
                Vec::new()
            }
        }
    }

    fn answer_request(self, request: QuestionsRequest) -> Vec<OpenQuestion> {
        let mut questions = self.questions_of(request.call);
        if let Some(answer) = request.answer
            && let Some(position) = questions.iter().position(|open| open.number == answer.number)
            && let Ok(text) = RawValue::from_string(answer.text)
        {
            questions.remove(position);
            let reply = if answer.is_error {
                RawReply::Error(text)
            } else {
                RawReply::Result(text)
            };
            let all = &mut self.context.here.lock().questions;
            if let Some(position) = all.iter().position(|held| held.question.number == answer.number) {
                // The call may have ended.
                let _ = all.remove(position).answer_to.send(reply);
            }
        }
        questions.truncate(FETCHED_MAX);
        questions
    }

    /// The questions on this node that belong to a call, or may.
    fn questions_of(self, call: LongCallId) -> Vec<OpenQuestion> {
        let mut candidates = Vec::new();
        for held in &self.context.here.lock().questions {
            if held.call == call || held.may_belong_to_others {
                candidates.push((held.call, held.question.clone()));
            }
        }
        candidates.retain(|(other, _)| *other == call || self.have_same_caller_and_server(call, *other));
        candidates.into_iter().map(|(_, question)| question).collect()
    }

    fn have_same_caller_and_server(self, one: LongCallId, other: LongCallId) -> bool {
        let Some(one) = self.record_of(one) else {
            return false;
        };
        let Some(other) = self.record_of(other) else {
            return false;
        };
        let key_of = |record: &StoredResult| record.call.as_ref().map(|call| call.confined_key);
        one.server == other.server && one.identity == other.identity && key_of(&one) == key_of(&other)
    }
}
