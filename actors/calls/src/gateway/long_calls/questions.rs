//! Questions of a legacy server to a client that waits for its long call by ID: in `read_result`, or as a task.
//!
//! The call's runner holds the questions, so a modern client needs no request state and may return to any node. Every function here
//! expects that the call is the client's.

use std::time::Duration;

use serde_json::value::RawValue;
use troupe_connections::upstream::LongCallOutcome;
use troupe_outbound::UpstreamError;
use troupe_policy::stored_results::{LongCallRecord, OpenQuestion};
use troupe_protocol::jsonrpc::{RawReply, edit};
use troupe_protocol::long_call::{LongCall, LongCallId};
use troupe_protocol::mcp::{Era, Profile};

use super::LongCallReader;
use crate::gateway::{ClientRequest, input};

/// Changes the parameters of a question on their way to a legacy client; `None` leaves them as they are.
type AdaptParams<'a> = &'a (dyn Fn(&RawValue) -> Option<Box<RawValue>> + Sync);

impl LongCallReader {
    /// The questions of the call that this client can answer.
    pub(in crate::gateway) async fn open_questions(
        &self,
        id: LongCallId,
        request: &ClientRequest,
    ) -> Vec<OpenQuestion> {
        match self.upstreams.gate().stored_results() {
            Some(stored) => stored.questions().list(id, profile_of(request)).await,
            None => Vec::new(),
        }
    }

    /// Gives the server the answers in a modern client's request.
    pub(in crate::gateway) async fn take_answers(&self, id: LongCallId, request: &ClientRequest) {
        let params = request.params.as_deref();
        let responses = params.and_then(|params| edit::member(params, "inputResponses"));
        let Some(stored) = self.upstreams.gate().stored_results() else {
            return;
        };
        let Some(responses) = responses else {
            return;
        };
        for question in self.open_questions(id, request).await {
            if let Some(response) = edit::member(responses, &question.key()) {
                let reply = RawReply::Result(response.to_owned());
                stored.questions().answer(id, &question, &reply).await;
            }
        }
    }

    /// Waits until the call has questions for this modern client. Returns them as the member `inputRequests`.
    pub(super) async fn next_input_requests(&self, id: LongCallId, request: &ClientRequest) -> String {
        if let Some(stored) = self.upstreams.gate().stored_results()
            && request.client.era == Era::Modern
        {
            return input_requests(&stored.questions().next(id, profile_of(request), &[]).await);
        }
        std::future::pending().await
    }

    /// As [`Self::wait_for`], while a legacy client gets the call's questions on its stream. Each answer restarts the time.
    pub(in crate::gateway) async fn wait_and_ask(
        &self,
        id: LongCallId,
        request: &ClientRequest,
        time: Duration,
        adapt: AdaptParams<'_>,
    ) -> Result<(LongCall, Option<LongCallOutcome>), UpstreamError> {
        let stored = self.upstreams.gate().stored_results();
        let Some(stored) = stored else {
            return self.wait_for(id, request, time).await;
        };
        let Some(session) = &request.session else {
            return self.wait_for(id, request, time).await;
        };
        let Some(to_client) = &request.notifications else {
            return self.wait_for(id, request, time).await;
        };
        let mut asked = Vec::new();
        loop {
            let questions = tokio::select! {
                biased;
                waited = self.wait_for(id, request, time) => return waited,
                questions = async { stored.questions().next(id, profile_of(request), &asked).await } => questions,
            };
            for question in questions {
                asked.push(question.number);
                let given = question.params();
                let params = given.as_deref().and_then(adapt).or(given);
                let reply = tokio::select! {
                    biased;
                    _ = stored.wait(id, LongCallRecord::has_ended) => break,
                    reply = input::ask_client(session, to_client, &question.method, params.as_deref()) => reply,
                };
                // Without a reply, the question stays open for the next caller.
                if let Ok(reply) = reply {
                    stored.questions().answer(id, &question, &reply).await;
                }
            }
        }
    }
}

/// What the client can answer. Scripts and the REST API answer nothing.
fn profile_of(request: &ClientRequest) -> Profile {
    if request.in_script.is_some() {
        return Profile::NONE;
    }
    match (&request.session, request.client.era) {
        (Some(session), _) => session.profile,
        (None, Era::Modern) => Profile::of(&request.client.capabilities),
        (None, Era::Legacy) => Profile::NONE,
    }
}

/// The questions as the member `inputRequests` (2026-07-28, basic/patterns/mrtr).
pub(in crate::gateway) fn input_requests(questions: &[OpenQuestion]) -> String {
    let mut members = Vec::new();
    for question in questions {
        let key = edit::json_string(&question.key());
        let method = edit::json_string(&question.method);
        members.push(match question.params() {
            Some(params) => format!(r#"{key}:{{"method":{method},"params":{params}}}"#),
            None => format!(r#"{key}:{{"method":{method}}}"#),
        });
    }
    format!("{{{}}}", members.join(","))
}
