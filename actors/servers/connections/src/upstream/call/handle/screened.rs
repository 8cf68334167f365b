//! Requests whose notifications, questions and errors [guards](troupe_policy::guards) mask.

use std::pin::pin;

use serde_json::value::RawValue;
use tokio::sync::mpsc;
use troupe_outbound::UpstreamError;
use troupe_policy::CallContext;
use troupe_policy::guards::{GuardsHandle, TextMask};
use troupe_protocol::jsonrpc::RawReply;
use troupe_protocol::mcp::{ListKind, method};
use troupe_runtime::Deadline;

use crate::upstream::call::handle::UpstreamHandle;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::params::Envelope;

impl UpstreamHandle {
    /// As [`UpstreamHandle::send`]; the caller receives everything but the reply through the screen.
    pub(super) async fn send_screened(
        &self,
        request: &CallContext<'_>,
        mut options: CallOptions,
        screen: Option<TextMask>,
    ) -> Result<RawReply, UpstreamError> {
        let listed = match screen {
            Some(_) => self.with_listed_uri(request, options.deadline).await,
            None => None,
        };
        let mut to_caller = None;
        let mut notifications = None;
        if let Some(screen) = &screen {
            options.questions = options.questions.map(|to| to.through(screen.clone()));
            if let Some(progress) = options.progress.take() {
                let (sender, receiver) = mpsc::channel(progress.max_capacity());
                options.progress = Some(sender);
                to_caller = Some(progress);
                notifications = Some(receiver);
            }
        }
        let envelope = match &listed {
            Some(listed) => Envelope::read(Some(listed)),
            None => request.envelope,
        };
        let mut forwarding = pin!(self.send(request.method, envelope, options));
        let Some(screen) = screen else {
            return forwarding.await;
        };
        let reply = match to_caller.zip(notifications) {
            None => forwarding.await,
            Some((to_caller, mut notifications)) => {
                let pass = |notification| {
                    if let Some(masked) = screen.notification(notification) {
                        // As without guards, a slow caller misses notifications.
                        let _ = to_caller.try_send(masked);
                    }
                };
                let reply = loop {
                    tokio::select! {
                        biased;
                        reply = &mut forwarding => break reply,
                        Some(notification) = notifications.recv() => pass(notification),
                    }
                };
                notifications.close();
                std::iter::from_fn(|| notifications.try_recv().ok()).for_each(pass);
                reply
            }
        };
        reply.map_err(|error| error.map_server_text(|text| screen.text(text)))
    }

    /// The parameters with the server's own address, if the request reads a resource that is listed with a masked one.
    async fn with_listed_uri(&self, request: &CallContext<'_>, deadline: Deadline) -> Option<Box<RawValue>> {
        if request.method != method::RESOURCES_READ {
            return None;
        }
        let uri = request.name()?;
        let guards = self.gate().guards()?;
        if !GuardsHandle::is_masked_uri(&uri) {
            return None;
        }
        let listed = Box::pin(self.list_as_given(ListKind::Resources, deadline)).await;
        guards.with_listed_uri(request, &listed.ok()?)
    }
}
