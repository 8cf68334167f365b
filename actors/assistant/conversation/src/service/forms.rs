//! Forms of servers in a turn, from the call to the user and back. Forms and replies are never stored.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};
use troupe_protocol::access::Principal;
use troupe_protocol::api::FormReply;
use troupe_protocol::conversation::CallForm;
use troupe_protocol::id::{ConversationId, TurnId};
use troupe_protocol::wire::AsJson;
use troupe_runtime::{Context, Mailbox, Reply};

use crate::service::actor::ConversationActor;
use crate::service::placed::ConversationRequest;
use crate::{ConversationError, ConversationMessage, ConversationsHandle};
use troupe_tool_calls::{FORM_BYTES_MAX, FormAsker};
use troupe_tools::{Arguments, schema};

/// How much of a call's time may pass until its forms are answered. Then the server has time to finish.
const FORMS_SHARE: f64 = 0.9;

/// A form that waits for the user.
pub(crate) struct OpenForm {
    /// The call that shows it.
    pub number: u32,
    pub form: CallForm,
    pub reply: Reply<FormReply>,
    pub since: Instant,
}

/// Sends the forms of one call to the conversation's actor.
struct FormsOfCall {
    mailbox: Mailbox<ConversationMessage>,
    turn_id: TurnId,
    number: u32,
    until: Instant,
    /// In a long call, each form has this time instead.
    each_within: Option<Duration>,
    /// A call shows one form at a time, but a script makes several calls at once.
    showing: Mutex<()>,
}

/// Closes a form when its call no longer waits for the reply.
struct CloseOnDrop<'a>(&'a Mailbox<ConversationMessage>, String);

impl Drop for CloseOnDrop<'_> {
    fn drop(&mut self) {
        // If the mailbox is full, the end of the call closes the form.
        let _ = self.0.tell(ConversationMessage::FormClosed(self.1.clone()));
    }
}

impl FormsOfCall {
    async fn ask(self: Arc<Self>, form: CallForm) -> Option<FormReply> {
        let _showing = self.showing.lock().await;
        let _closing = CloseOnDrop(&self.mailbox, form.id.clone());
        let turn_id = self.turn_id;
        let number = self.number;
        let (reply, replied) = Reply::channel();
        let shown = ConversationMessage::FormShown {
            turn_id,
            number,
            form,
            reply,
        };
        self.mailbox.tell(shown).ok()?;
        let until = self
            .each_within
            .map_or(self.until, |within| Instant::now() + within);
        let Ok(replied) = timeout_at(until, replied).await else {
            let expired = || ConversationMessage::FormExpired { turn_id };
            self.mailbox.tell_surely(expired).await;
            return None;
        };
        replied.ok()
    }
}

impl ConversationActor {
    /// Whether the running turn shows forms.
    pub(crate) fn shows_forms(&self) -> bool {
        let client = self.state.last_turn().and_then(|turn| turn.client.as_ref());
        client.is_some_and(|client| client.shows_forms)
    }

    /// What shows the forms of a call that begins now.
    pub(crate) fn form_asker(&self, number: u32, ctx: &Context<Self>) -> Option<FormAsker> {
        let current = self.current.as_ref()?;
        if !self.shows_forms() {
            return None;
        }
        let call = self.state.last_turn()?.calls.get(number as usize)?;
        let services = &self.shared.services;
        let is_long = services.caller.is_long(&call.server, &call.tool);
        let forms = Arc::new(FormsOfCall {
            each_within: is_long.then_some(services.settings.turn_within),
            mailbox: ctx.mailbox().clone(),
            turn_id: current.turn_id,
            number,
            until: Instant::now() + current.deadline.remaining().mul_f64(FORMS_SHARE),
            showing: Mutex::new(()),
        });
        Some(Arc::new(move |form: CallForm| {
            Arc::clone(&forms).ask(form).boxed()
        }))
    }

    pub(crate) fn show_form(&mut self, open: OpenForm) {
        if let Some(current) = &mut self.current {
            self.state.call_asks(open.number, Some(open.form.clone()));
            current.forms.push(open);
            self.tell_change();
        }
    }

    /// Removes a form. The turn gets back the time that it has waited.
    pub(crate) fn close_form(&mut self, id: &str, ctx: &Context<Self>) -> Option<OpenForm> {
        let current = self.current.as_mut()?;
        let place = current.forms.iter().position(|open| open.form.id == id)?;
        let open = current.forms.remove(place);
        current.extend(open.since.elapsed(), ctx);
        self.state.call_asks(open.number, None);
        self.tell_change();
        Some(open)
    }

    /// Passes a reply to the call that waits for it. After an invalid reply, the form stays open.
    pub(crate) fn answer_form(
        &mut self,
        reply: FormReply,
        ctx: &Context<Self>,
    ) -> Result<(), ConversationError> {
        let mut forms = self.current.iter().flat_map(|current| &current.forms);
        let open = forms.find(|open| open.form.id == reply.form_id);
        let open = open.ok_or(ConversationError::FormNotPending(self.id))?;
        if reply.accepted
            && let Some(schema) = open.form.schema.as_ref()
        {
            check(schema, reply.content.as_ref()).map_err(ConversationError::InvalidFormContent)?;
        }
        if let Some(open) = self.close_form(&reply.form_id, ctx) {
            open.reply.send(reply);
        }
        Ok(())
    }
}

/// Returns what is wrong with the values of a form.
fn check(form_schema: &Value, content: Option<&Value>) -> Result<(), String> {
    let faults = match content {
        Some(Value::Object(values)) => schema::faults(form_schema, values),
        Some(_) => return Err("the values must be an object".to_owned()),
        None => schema::faults(form_schema, &Arguments::new()),
    };
    let faults = faults.iter().map(|fault| fault.trim_start_matches("arguments: "));
    let faults: Vec<&str> = faults.collect();
    if faults.is_empty() {
        Ok(())
    } else {
        Err(faults.join("; "))
    }
}

impl ConversationsHandle {
    /// Replies to the form of a running call.
    ///
    /// # Errors
    /// When there is no such conversation, the form is no longer open, or the values do not match the form.
    pub async fn answer_form(
        &self,
        id: ConversationId,
        reply: FormReply,
        principal: &Principal,
    ) -> Result<(), ConversationError> {
        self.check_owner(id, principal).await?;
        if serde_json::to_vec(&reply).is_ok_and(|json| json.len() > FORM_BYTES_MAX) {
            let fault = format!("the reply may have at most {FORM_BYTES_MAX} bytes");
            return Err(ConversationError::InvalidFormContent(fault));
        }
        let request = ConversationRequest::AnswerForm { reply: AsJson(reply) };
        self.question(id, request).await.map(|_| ())
    }
}
