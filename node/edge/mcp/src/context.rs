//! What the handlers of a message know about it: its caller, endpoint and headers.

use std::sync::Arc;
use std::time::Duration;

use http::{HeaderMap, HeaderValue};
use troupe_calls::{GatewayRefusal, McpEndpoint, Notice};
use troupe_edge::body::WholeBody;
use troupe_edge::{Caller, Proof, endings};
use troupe_protocol::access::Principal;

use crate::McpState;
use crate::era::McpHeaders;
use crate::fault::RequestFault;
use crate::negotiation::AcceptedFormats;

/// Interval at which the owner of an open stream is checked, besides each change of keys, users and rules.
const CALLER_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The context of a message for its handlers.
pub(crate) struct MessageContext<'a> {
    pub state: &'a McpState,
    pub endpoint: McpEndpoint,
    pub principal: Arc<Principal>,
    pub headers: McpHeaders<'a>,
    pub accepts: AcceptedFormats,
    /// Whether another node forwarded the request.
    pub is_forwarded: bool,
    /// The body, if there is one. Tasks that handle the message share it, so that it uses the memory budget until they are done,
    /// even if the client disconnects earlier.
    pub body: Option<WholeBody>,
    /// The path of the request, if it differs from that of the endpoint.
    pub path: Option<http::uri::PathAndQuery>,
}

impl<'a> MessageContext<'a> {
    pub fn new(
        state: &'a McpState,
        endpoint: McpEndpoint,
        mut caller: Caller,
        headers: McpHeaders<'a>,
        accepts: AcceptedFormats,
    ) -> Result<Self, RequestFault> {
        let admitted = state.gateway.directory().admit(&caller.principal, &endpoint);
        admitted.map_err(|refusal| RequestFault::refused(&refusal))?;
        if let Some(name) = headers.window {
            let window = state
                .gateway
                .upstreams()
                .window_named(&caller.principal, name.as_bytes());
            Arc::make_mut(&mut caller.principal).window = window;
        }
        Ok(Self {
            state,
            endpoint,
            is_forwarded: caller.proof == Proof::Node,
            principal: caller.principal,
            headers,
            accepts,
            body: None,
            path: None,
        })
    }

    /// Lets the principal carry the headers that servers ask for. Each server gets only those that its entry names.
    pub fn keep_client_headers(&mut self, headers: &HeaderMap) {
        for name in &self.state.registry.load().pass_headers {
            let values: Vec<&[u8]> = headers.get_all(name).iter().map(HeaderValue::as_bytes).collect();
            if !values.is_empty() {
                let kept = &mut Arc::make_mut(&mut self.principal).client_headers;
                kept.insert(name.clone(), values.join(&b", "[..]));
            }
        }
    }

    /// Counts an error that is not the HTTP response: it is sent on a stream, or in the response to a batch.
    pub fn count(&self, fault: RequestFault) {
        let path = self.endpoint.to_string();
        endings::count(self.state, &self.principal, &path, &fault.into_failure());
    }

    /// The refusal of a request for which its session has no room.
    pub fn too_many_calls(&self) -> GatewayRefusal {
        self.state
            .gateway
            .counter()
            .too_many_calls(&self.endpoint, &self.principal)
    }

    /// Whether the caller may still read the resource of a notice.
    pub fn may_hear(&self) -> impl Fn(&Notice) -> bool + Send + Sync + use<> {
        let gateway = &self.state.gateway;
        let is_readable = gateway
            .subscriptions()
            .readable(self.principal.clone(), self.endpoint.clone());
        move |notice: &Notice| match notice {
            Notice::ResourceUpdated(uri) => is_readable(uri),
            _ => true,
        }
    }

    /// The context of a request without a body, which only a legacy session has.
    pub fn of_session(
        state: &'a McpState,
        endpoint: McpEndpoint,
        caller: Caller,
        all_headers: &'a HeaderMap,
    ) -> Result<Self, RequestFault> {
        let headers = McpHeaders::read(all_headers)?;
        if headers.is_modern() {
            return Err(RequestFault::modern_is_post_only());
        }
        Self::new(
            state,
            endpoint,
            caller,
            headers,
            AcceptedFormats::read(all_headers),
        )
    }

    /// The context of a request for the stream of a legacy session.
    pub fn of_stream(
        state: &'a McpState,
        endpoint: McpEndpoint,
        caller: Caller,
        all_headers: &'a HeaderMap,
    ) -> Result<Self, RequestFault> {
        let context = Self::of_session(state, endpoint, caller, all_headers)?;
        context.check_takes_events()?;
        Ok(context)
    }

    /// The client must accept an event stream.
    pub fn check_takes_events(&self) -> Result<(), RequestFault> {
        if self.accepts.event_stream {
            Ok(())
        } else {
            Err(RequestFault::not_acceptable("text/event-stream"))
        }
    }

    /// Resolves when a stream to the caller must end: the node stops, the credentials of the caller are no longer valid, or the
    /// caller may no longer use the endpoint.
    pub fn no_longer_served(&self) -> impl Future<Output = ()> + Send + use<> {
        let state = self.state.clone();
        let endpoint = self.endpoint.clone();
        let principal = self.principal.clone();
        async move {
            let mut changes = state.access.policy().changes();
            let stranger = async {
                while state.still_knows(&principal)
                    && state.gateway.directory().admit(&principal, &endpoint).is_ok()
                {
                    // Tokens expire.
                    let _ = tokio::time::timeout(CALLER_CHECK_INTERVAL, changes.changed()).await;
                }
            };
            tokio::select! {
                () = state.stopping.cancelled() => {}
                () = stranger => {}
            }
        }
    }
}
