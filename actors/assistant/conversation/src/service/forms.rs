//! Forms of servers in a turn, from the call to the user and back. Forms and replies are never stored.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};
use troupe_protocol::api::FormReply;
use troupe_protocol::conversation::CallForm;
use troupe_protocol::id::TurnId;
use troupe_runtime::{Context, Mailbox, Reply};

use super::steps::StepLog;
use crate::ConversationMessage;
use crate::service::actor::ConversationActor;
use troupe_tool_calls::FormAsker;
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

/// Whether the running turn shows forms.
pub(crate) fn shows_forms(log: &StepLog) -> bool {
    let client = log.state.last_turn().and_then(|turn| turn.client.as_ref());
    client.is_some_and(|client| client.shows_forms)
}

/// What shows the forms of a call that begins now.
pub(crate) fn form_asker(log: &StepLog, number: u32, ctx: &Context<ConversationActor>) -> Option<FormAsker> {
    let current = log.current.as_ref()?;
    if !shows_forms(log) {
        return None;
    }
    let call = log.state.last_turn()?.calls.get(number as usize)?;
    let services = &log.shared.services;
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

/// Returns what is wrong with the values of a form.
pub(crate) fn check_values(form_schema: &Value, content: Option<&Value>) -> Result<(), String> {
    let faults = match content {
        Some(Value::Object(values)) => schema::form_faults(form_schema, values),
        Some(_) => return Err("the values must be an object".to_owned()),
        None => schema::form_faults(form_schema, &Arguments::new()),
    };
    if faults.is_empty() {
        Ok(())
    } else {
        Err(faults.join("; "))
    }
}
