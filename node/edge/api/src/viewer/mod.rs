//! What a caller may see of events, logs, lists and names. Routes and live topics ask the [`Viewer`].
//!
//! A role shows how the node works: which steps ran, on which servers and tools, for how long and with which error code.
//! What people ask, send and receive is theirs alone, whatever the role of the viewer.
//!
//! # Layout
//! - here: the decisions;
//! - `outline`: steps and errors without their private parts, without I/O.

mod outline;

use std::{borrow::Cow, sync::Arc};

use troupe_outbound::UpstreamError;
use troupe_protocol::access::{Principal, Role};
use troupe_protocol::call_record::CallRecord;
use troupe_protocol::event::FlowEvent;
use troupe_protocol::guard::Guard;
use troupe_protocol::live::{LiveEvent, LiveTopic};
use troupe_protocol::long_call::CallProgress;
use troupe_protocol::mcp::method::has_public_name;
use troupe_protocol::mcp::{Descriptor, ListKind};
use troupe_protocol::sandbox::SandboxRefusal;
use troupe_protocol::server::{Audience, Sandbox, ServerName};
use troupe_protocol::trace::Span;
use troupe_protocol::upstream::{CallInFlight, LogLine};
use troupe_protocol::virtual_server::{VirtualDetail, VirtualSummary};
use troupe_router::RouterHandle;
use troupe_runtime::Deadline;

use crate::state::ApiState;

/// Replaces a value that only administrators see.
const HIDDEN: &str = "[hidden]";

/// A principal who reads something.
#[derive(Clone, Copy)]
pub struct Viewer<'a> {
    state: &'a ApiState,
    principal: &'a Principal,
}

impl ApiState {
    /// The decisions for this principal.
    pub(crate) fn viewer<'a>(&'a self, principal: &'a Principal) -> Viewer<'a> {
        Viewer {
            state: self,
            principal,
        }
    }
}

impl Viewer<'_> {
    /// The role that a subscription to a topic requires.
    pub fn role_for(topic: LiveTopic) -> Role {
        match topic {
            LiveTopic::Servers | LiveTopic::Documents | LiveTopic::Approvals | LiveTopic::Conversation => {
                Role::User
            }
            LiveTopic::Actors | LiveTopic::Events | LiveTopic::Status => Role::Operator,
        }
    }

    /// An event of this node or another one; `None` if the viewer may not see it.
    pub fn event(self, event: &LiveEvent) -> Option<Cow<'_, LiveEvent>> {
        let state = self.state;
        let principal = self.principal;
        let is_shown = match event {
            LiveEvent::Flow { event } if !self.reads_turn(event) => {
                let event = Box::new(outline::of_event(event));
                return Some(Cow::Owned(LiveEvent::Flow { event }));
            }
            LiveEvent::Flow { .. } | LiveEvent::Actors { .. } | LiveEvent::Status { .. } => {
                principal.may(Role::Operator)
            }
            LiveEvent::Server { server } => state.shows_server(principal, server.name.as_str()),
            LiveEvent::ServerRemoved { name } => state.shows_server(principal, name),
            // These have a source for each subscriber, which reads with the rights of the subscriber.
            LiveEvent::Conversation { .. }
            | LiveEvent::Document { .. }
            | LiveEvent::DocumentRemoved { .. } => false,
            LiveEvent::Approvals | LiveEvent::Lagged { .. } | LiveEvent::Refused { .. } => true,
        };
        is_shown.then_some(Cow::Borrowed(event))
    }

    /// Another node decides for each of its own clients.
    fn reads_turn(self, event: &FlowEvent) -> bool {
        *self.principal == Principal::node()
            || self
                .state
                .conversations
                .belongs_to(event.conversation_id, self.principal)
    }

    /// A step of a trace. A trace has no owner, because a client can choose its ID: all viewers see the same.
    pub fn span(self, span: Span) -> Span {
        Span {
            outcome: outline::of_outcome(span.outcome),
            ..span
        }
    }

    /// A running call, without the address of a resource, the ID of a task or the message of its progress.
    pub fn call(self, call: CallInFlight) -> CallInFlight {
        let name = if has_public_name(&call.method) {
            call.name
        } else {
            None
        };
        let progress = call.progress.map(|progress| CallProgress {
            message: None,
            ..progress
        });
        CallInFlight {
            name,
            progress,
            ..call
        }
    }

    /// An ended call for the console: no more than a running one, and how it ended.
    pub fn call_record(self, record: CallRecord) -> CallRecord {
        let shows_error = self
            .state
            .config
            .console
            .error_messages
            .are_shown_to(self.principal.role);
        CallRecord {
            name: if has_public_name(&record.method) {
                record.name
            } else {
                None
            },
            error: if shows_error { record.error } else { None },
            user: None,
            rule: None,
            arguments: None,
            arguments_hash: None,
            approved_by: None,
            decided_by: None,
            guards: Vec::new(),
            ..record
        }
    }

    /// The lines of a server's log on this node, oldest first: the viewer's own, and for operators the shared ones.
    pub fn log(self, server: &ServerName) -> Vec<LogLine> {
        let mut lines = self.own_log(server);
        if self.principal.may(Role::Operator) || self.state.owns(self.principal, server.as_str()) {
            let upstreams = &self.state.upstreams;
            lines.extend(
                upstreams
                    .diagnostics()
                    .lines_for(self.audience(), server, upstreams.log(server)),
            );
            lines.sort_by_key(|line| line.at);
        }
        lines
    }

    /// The lines from the viewer's own connections to a server on this node, oldest first.
    pub fn own_log(self, server: &ServerName) -> Vec<LogLine> {
        let upstreams = &self.state.upstreams;
        let lines = upstreams.diagnostics().private_log(server, self.principal);
        upstreams.diagnostics().lines_for(self.audience(), server, lines)
    }

    /// What a server's sandbox has refused to its shared processes and to the viewer's own. Only for administrators, who decide on
    /// permissions: the list shows which files exist, and can repeat the server's arguments.
    pub fn refusals(self, server: &ServerName, allowed: &Sandbox) -> Vec<SandboxRefusal> {
        match self.audience() {
            Audience::Administrators => {
                self.state
                    .upstreams
                    .sandboxes()
                    .refusals(server, self.principal, allowed)
            }
            Audience::Others => Vec::new(),
        }
    }

    /// The tool index with the tools of the viewer's own accounts.
    pub async fn router(self) -> RouterHandle {
        self.state.router.with_accounts_of(self.principal).await
    }

    /// A list of a server: that of the viewer's account, if there is one, without the items that access rules deny.
    pub async fn list(
        self,
        server: &ServerName,
        kind: ListKind,
        deadline: Deadline,
    ) -> Result<Vec<Descriptor>, UpstreamError> {
        let upstreams = &self.state.upstreams;
        let principal = self.principal;
        let items = upstreams.list_for(server, principal, kind, deadline).await;
        let items = items.map_err(|error| upstreams.diagnostics().error_for(self.audience(), error))?;
        // Administrators and owners see denied items, too, because they write the rules.
        let permitted = if principal.may(Role::Admin) || self.state.owns(principal, server.as_str()) {
            None
        } else {
            upstreams
                .gate()
                .permitted(principal, server.as_str(), kind, &items)
        };
        let mut items = Arc::unwrap_or_clone(items);
        if let Some(permitted) = permitted {
            let mut permitted = permitted.into_iter();
            items.retain(|_| permitted.next().unwrap_or_default());
        }
        Ok(items)
    }

    /// A virtual server without the names of servers that the viewer may not see; `None` if it is hidden itself.
    pub fn virtual_server(self, mut summary: VirtualSummary) -> Option<VirtualSummary> {
        let state = self.state;
        let principal = self.principal;
        if state.delegation(principal).audits {
            return Some(summary);
        }
        summary
            .servers
            .retain(|server| state.shows_server(principal, server.as_str()));
        state
            .gateway
            .directory()
            .shows_virtual_server(principal, &summary.name)
            .then_some(summary)
    }

    /// A virtual server with its definition. Only administrators see fixed values, which may be confidential.
    pub fn virtual_detail(self, mut detail: VirtualDetail) -> VirtualDetail {
        if self.audience() == Audience::Others {
            for item in &mut detail.definition.items {
                item.fixed.values_mut().for_each(|value| *value = HIDDEN.into());
            }
            // Warnings can quote fixed values and the errors of servers.
            for warning in &mut detail.warnings {
                HIDDEN.clone_into(&mut warning.reason);
            }
        }
        detail
    }

    /// A guard. Only administrators see more of a webhook's URL than its origin: any other part may be a credential.
    pub fn guard(self, mut guard: Guard) -> Guard {
        if let Some(webhook) = &mut guard.definition.webhook
            && self.audience() == Audience::Others
        {
            let origin = url::Url::parse(&webhook.url).map(|url| url.origin().ascii_serialization());
            webhook.url = format!("{}/{HIDDEN}", origin.unwrap_or_default());
        }
        guard
    }

    fn audience(self) -> Audience {
        Audience::of(self.principal)
    }
}
