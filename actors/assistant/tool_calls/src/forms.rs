//! Forms of servers during a call (MCP elicitation).
//!
//! A legacy server asks while its call runs. A modern server ends the call with `input_required`, and gets the call again with the
//! replies. The gateway's translations read and write these messages.

use std::future::pending;
use std::sync::Arc;

use futures::FutureExt;
use futures::future::BoxFuture;
use serde::Deserialize;
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};
use troupe_calls::gateway::input::{INPUT_ROUNDS_MAX, requests_of, with_input};
use troupe_calls::gateway::is_about_era;
use troupe_calls::gateway::url_elicitation;
use troupe_connections::upstream::{CallOptions, QuestionsTo, UpstreamHandle, UpstreamsHandle};
use troupe_outbound::UpstreamError;
use troupe_protocol::api::FormReply;
use troupe_protocol::conversation::CallForm;
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::{ErrorObject, RawReply, edit};
use troupe_protocol::mcp::{ClientCapabilities, Era, Profile, method, wants_input};
use troupe_protocol::server::Audience;
use ulid::Ulid;
use url::Url;

use super::{CallFailure, failure, long};

/// Largest form, and largest reply, in bytes of JSON.
pub const FORM_BYTES_MAX: usize = 64 * 1024;

/// Shows a form to the user and returns the reply, if there is one. Dropping the future closes the form.
pub type FormAsker = Arc<dyn Fn(CallForm) -> BoxFuture<'static, Option<FormReply>> + Send + Sync>;

/// The capabilities of a client that shows forms and links.
pub(super) fn capabilities() -> ClientCapabilities {
    let object = to_raw_value(&json!({ "elicitation": { "form": {}, "url": {} } }));
    object.map(ClientCapabilities::new).unwrap_or_default()
}

/// A tool call whose server may ask the user.
pub(super) struct CallWithForms<'a> {
    pub upstreams: &'a UpstreamsHandle,
    pub upstream: UpstreamHandle,
    pub options: CallOptions,
    pub asker: FormAsker,
}

impl CallWithForms<'_> {
    /// Makes the call, and repeats it with the user's replies as long as the server requires input.
    pub async fn run(mut self, mut params: Box<RawValue>) -> Result<RawReply, Box<CallFailure>> {
        let mut has_replied = false;
        for _ in 0..INPUT_ROUNDS_MAX {
            let reply = match self.round(params.clone()).await {
                Ok(reply) => reply,
                Err(error) => {
                    let mut failure =
                        failure(&self.upstreams.diagnostics().error_for(Audience::Others, error));
                    // The server may have acted on a reply, so the call must not start again.
                    failure.is_retryable &= !has_replied;
                    failure.may_have_had_effects |= has_replied;
                    return Err(Box::new(failure));
                }
            };
            self.options.began = None;
            self.options.long_call = self.options.long_call.map(long::next_round);
            self.report_newer_era_needed(&reply).await;
            let reply = match self.upstream.era() {
                Era::Legacy => url_elicitation::for_modern(Profile::of(&self.options.client), reply),
                Era::Modern => reply,
            };
            let result = match reply {
                RawReply::Result(result) if wants_input(&result) => result,
                reply => return Ok(reply),
            };
            params = match self.with_replies(&params, &result).await {
                Ok(params) => params,
                Err(reason) => return Err(self.without_input(&reason, has_replied)),
            };
            has_replied = true;
        }
        let reason = format!("the server requested input more than {INPUT_ROUNDS_MAX} times in one call");
        Err(self.without_input(&reason, has_replied))
    }

    /// Sends the request once, and shows the forms that a legacy server sends meanwhile. They pause the call's timeout.
    async fn round(&self, params: Box<RawValue>) -> Result<RawReply, UpstreamError> {
        let (to, mut questions) = QuestionsTo::channel(Profile::of(&self.options.client));
        let options = CallOptions {
            questions: (self.upstream.era() == Era::Legacy).then_some(to),
            ..self.options.clone()
        };
        let request = self.upstream.request(method::TOOLS_CALL, Some(params), options);
        let answering = async {
            while let Some(question) = questions.recv().await {
                let answer = self.ask(&question.method, question.params.as_deref()).await;
                match answer {
                    Ok(result) => question.answer(&RawReply::Result(result)),
                    Err(reason) => question.fail(&reason),
                }
            }
            pending().await
        };
        tokio::select! {
            biased;
            reply = request.boxed() => reply,
            never = answering => never,
        }
    }

    /// Lets the status advise the newer era, if the tool can ask only in that one.
    async fn report_newer_era_needed(&self, reply: &RawReply) {
        if let RawReply::Error(error) = reply
            && ErrorObject::read(error).is_some_and(|error| is_about_era(&error))
            && self.upstreams.is_shared_older_process(&self.upstream)
        {
            let report = self
                .upstreams
                .report_newer_era_needed(&self.upstream, self.options.deadline);
            report.boxed().await;
        }
    }

    /// The parameters of the next round, or why there is none.
    async fn with_replies(&self, params: &RawValue, result: &RawValue) -> Result<Box<RawValue>, String> {
        let requests = edit::member(result, "inputRequests").map(requests_of);
        let requests = requests.unwrap_or_default();
        let mut answers = Vec::new();
        for (key, request) in &requests {
            answers.push((key.as_str(), self.ask(request.method(), request.params()).await?));
        }
        let state = edit::member(result, "requestState").filter(|state| state.get() != "null");
        let mut next = with_input(Some(params), &answers, state);
        if self.upstream.era() == Era::Legacy {
            next = url_elicitation::repeated(next).map_err(|_| "the user did not open the requested URL")?;
        }
        next.ok_or_else(|| "the parameters of the call are not an object".to_owned())
    }

    /// The user's reply as an `ElicitResult`, or why there is none.
    async fn ask(&self, asked: &str, params: Option<&RawValue>) -> Result<Box<RawValue>, String> {
        if asked != method::ELICITATION_CREATE {
            return Err(format!("the chat does not support {asked}"));
        }
        let form = form_of(self.upstream.name().as_str(), params.map_or("{}", RawValue::get))?;
        let has_fields = form.schema.is_some();
        let reply = (self.asker)(form).await.ok_or("the form was not answered")?;
        let result = match (reply.accepted, has_fields) {
            (true, true) => {
                json!({ "action": "accept", "content": reply.content.unwrap_or_else(|| json!({})) })
            }
            (true, false) => json!({ "action": "accept" }),
            (false, _) => json!({ "action": "decline" }),
        };
        to_raw_value(&result).map_err(|error| error.to_string())
    }

    fn without_input(&self, reason: &str, may_have_had_effects: bool) -> Box<CallFailure> {
        let server = self.upstream.name();
        let detail = format!("server {server} did not receive the requested user input: {reason}");
        Box::new(CallFailure {
            may_have_had_effects,
            ..CallFailure::not_done(Code::UpstreamProtocol, detail)
        })
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Elicitation {
    mode: Option<String>,
    message: String,
    requested_schema: Option<Value>,
    url: Option<String>,
}

/// The form for the parameters of `elicitation/create`, or why it cannot be shown.
fn form_of(server: &str, params: &str) -> Result<CallForm, String> {
    if params.len() > FORM_BYTES_MAX {
        return Err(format!("the form has more than {FORM_BYTES_MAX} bytes"));
    }
    let asked: Elicitation =
        serde_json::from_str(params).map_err(|error| format!("the form is invalid ({error})"))?;
    let mut form = CallForm {
        id: Ulid::generate().to_string(),
        server: server.to_owned(),
        message: asked.message,
        schema: None,
        url: None,
    };
    if asked.mode.as_deref() == Some("url") {
        let url = asked.url.and_then(|url| Url::parse(&url).ok());
        let url = url.filter(|url| matches!(url.scheme(), "http" | "https"));
        form.url = Some(url.ok_or("`url` must be an http or https URL")?.to_string());
    } else {
        let schema = asked.requested_schema.filter(Value::is_object);
        form.schema = Some(schema.ok_or("`requestedSchema` must be an object")?);
    }
    Ok(form)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_has_fields_or_a_web_address_and_a_bounded_size() {
        let link = |url: &str| {
            form_of(
                "s",
                &json!({ "mode": "url", "message": "Sign in", "url": url }).to_string(),
            )
        };
        let form = link("https://shop.example/sign-in").unwrap();
        assert_eq!(form.url.as_deref(), Some("https://shop.example/sign-in"));
        for url in ["javascript:void(0)", "file:///notes.txt", "sign-in"] {
            assert!(link(url).unwrap_err().contains("http or https"), "{url}");
        }
        let fields = |message: &str| {
            form_of(
                "s",
                &json!({ "message": message, "requestedSchema": {} }).to_string(),
            )
        };
        assert_eq!(fields("Who?").unwrap().schema, Some(json!({})));
        assert!(fields(&"a".repeat(FORM_BYTES_MAX)).is_err());
        assert!(form_of("s", r#"{"message":"Who?"}"#).is_err());
    }
}
