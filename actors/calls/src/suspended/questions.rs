//! The requests for input that a legacy server has sent, and that a modern client has not answered yet. Suspended calls and tasks both
//! keep theirs here.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::value::RawValue;
use troupe_connections::upstream::ServerQuestion;
use troupe_protocol::jsonrpc::{RawReply, edit};
use troupe_protocol::mcp::{Profile, method};

/// Time to wait for further requests after the first one: a server sends several requests one after the other.
pub(crate) const QUESTION_BATCH_WINDOW: Duration = Duration::from_millis(20);
/// Maximum number of open questions of one call or task.
const QUESTIONS_MAX: usize = 16;

/// Open questions by key. Dropping them answers each with an error.
#[derive(Debug, Default)]
pub(crate) struct OpenQuestions(BTreeMap<String, ServerQuestion>);

impl OpenQuestions {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds a question, or answers it with an error if there is no room. Returns whether the question was added.
    pub fn add(&mut self, question: ServerQuestion) -> bool {
        if self.0.len() >= QUESTIONS_MAX {
            question.fail(&format!(
                "{QUESTIONS_MAX} requests of this call are already waiting for the client"
            ));
            return false;
        }
        self.0.insert(question.key(), question);
        true
    }

    /// The object `inputRequests`, as JSON text.
    pub fn to_requests(&self) -> String {
        let mut requests = "{".to_owned();
        for (key, question) in &self.0 {
            if requests.len() > 1 {
                requests.push(',');
            }
            edit::push_string(&mut requests, key);
            requests.push(':');
            question.push_to(&mut requests);
        }
        requests.push('}');
        requests
    }

    /// Sends the answers in `inputResponses` to the server. Questions whose answer is not an object stay open; answers without a
    /// question are ignored.
    pub fn answer(&mut self, responses: &RawValue) {
        let answer_to =
            |key: &str| edit::member(responses, key).filter(|answer| answer.get().starts_with('{'));
        for (key, question) in self.0.extract_if(.., |key, _| answer_to(key).is_some()) {
            if let Some(answer) = answer_to(&key) {
                question.answer(&RawReply::Result(answer.to_owned()));
            }
        }
    }

    /// Refuses questions that the client does not support (basic/patterns/mrtr): its capabilities can differ from round to round.
    pub(super) fn refuse_beyond(&mut self, profile: Profile) {
        let beyond = self.0.extract_if(.., |_, question| {
            !profile.admits(&question.method, question.params.as_deref())
        });
        beyond.for_each(|(_, question)| question.refuse());
    }

    /// Answers for a client that does not return: forms are cancelled, others fail.
    pub(super) fn give_up(&mut self) {
        for question in std::mem::take(&mut self.0).into_values() {
            if question.method == method::ELICITATION_CREATE
                && let Ok(cancel) = RawValue::from_string(r#"{"action":"cancel"}"#.to_owned())
            {
                question.answer(&RawReply::Result(cancel));
            } else {
                question.fail("the client did not respond in time");
            }
        }
    }
}
