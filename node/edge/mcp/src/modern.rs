//! Messages of modern clients, which are independent of each other.

use axum::response::Response;
use http::HeaderMap;
use serde_json::value::RawValue;
use tokio::sync::mpsc;
use troupe_calls::translation::bridge;
use troupe_calls::{
    ClientRequest, ClientSubscription, GatewayResponse, McpClient, Notice, NoticeFeed, SUBSCRIPTIONS_MAX,
    ServerIntroduction,
};
use troupe_connections::upstream::{Params, WindowEvent};
use troupe_edge::sse::frame;
use troupe_protocol::jsonrpc::{Kind, Message, edit};
use troupe_protocol::mcp::{ClientCapabilities, Era, ProtocolVersion, header, meta, method};
use troupe_runtime::{boxed, trace};

use crate::context::MessageContext;
use crate::era::{self, RequestMeta};
use crate::event_stream::{self, NoticeStream};
use crate::fault::RequestFault;
use crate::forward;
use crate::legacy::NOTIFICATIONS_MAX;
use crate::reply::{ReplyTo, accepted};
use crate::resumption::PendingCall;

/// A message of a modern client.
pub(super) async fn receive(
    context: &MessageContext<'_>,
    message: &Message<'_>,
    meta: &RequestMeta<'_>,
    headers: &HeaderMap,
) -> Result<Response, RequestFault> {
    match message.kind {
        Kind::Notification => return Ok(take_notification(context, message)),
        Kind::Response => {
            return Err(RequestFault::invalid_request(
                "clients with protocol version 2026-07-28 must not send responses",
            ));
        }
        Kind::Request => {}
    }
    let capabilities = era::check_modern(&context.headers, message, meta)?;
    match message.method() {
        method::DISCOVER => boxed(|| discover(context, message)).await,
        method::SUBSCRIPTIONS_LISTEN => {
            boxed(|| listen(context, message, capabilities, url_era(headers))).await
        }
        _ => {
            let params = message.params.map(Params::from);
            let elsewhere = context.state.gateway.parked_at(params.as_ref());
            if !context.is_forwarded
                && let Some(node) = elsewhere
                && let Some(answer) = boxed(|| forward::to_node_of_call(context, node, headers)).await?
            {
                return Ok(answer);
            }
            Ok(call(context, message, params, meta, headers, capabilities).await)
        }
    }
}

/// The revision defines no notification for this transport, so only those of windows have an effect.
fn take_notification(context: &MessageContext<'_>, message: &Message<'_>) -> Response {
    let gateway = &context.state.gateway;
    let mut response = accepted();
    let event = match message.method() {
        method::NOTIFICATION_WINDOW_OPEN => {
            let interval = gateway.upstreams().window_heartbeat_interval();
            let interval_ms = u64::try_from(interval.as_millis()).unwrap_or(u64::MAX);
            response
                .headers_mut()
                .insert(header::WINDOW_HEARTBEAT_MS, interval_ms.into());
            WindowEvent::Heartbeat
        }
        method::NOTIFICATION_WINDOW_CLOSED => WindowEvent::Closed,
        method::NOTIFICATION_ROOTS_CHANGED => WindowEvent::RootsChanged,
        _ => return response,
    };
    gateway.report_window(&context.principal, event);
    response
}

/// The era in which the client wants to reach servers with a URL.
fn url_era(headers: &HeaderMap) -> Era {
    match headers.get(header::URL_GENERATION) {
        Some(value) if value == "legacy" => Era::Legacy,
        _ => Era::Modern,
    }
}

fn reply_to(context: &MessageContext<'_>, message: &Message<'_>) -> ReplyTo {
    let id = message.id.map_or("null", RawValue::get);
    ReplyTo {
        id: id.into(),
        era: Era::Modern,
        accepts: context.accepts,
        resumable: None,
        connected: None,
    }
}

async fn discover(context: &MessageContext<'_>, message: &Message<'_>) -> Result<Response, RequestFault> {
    let answer = match context
        .state
        .gateway
        .introducer()
        .introduce(&context.endpoint, Era::Modern, &context.principal)
        .await
    {
        Ok(introduction) => GatewayResponse::Result(discover_result(&introduction).into()),
        Err(refusal) => refusal.into_answer(Era::Modern),
    };
    Ok(reply_to(context, message).answer(answer))
}

fn discover_result(introduction: &ServerIntroduction) -> String {
    let versions = ProtocolVersion::ALL
        .map(|version| format!("\"{version}\""))
        .into_iter()
        .rev();
    let mut result = format!(
        r#"{{"supportedVersions":[{}],"capabilities":{},"_meta":{{"{}":{}}}"#,
        versions.collect::<Vec<_>>().join(","),
        introduction.capabilities,
        meta::SERVER_INFO,
        introduction.server_info
    );
    if let Some(instructions) = &introduction.instructions {
        result.push_str(",\"instructions\":");
        edit::push_string(&mut result, instructions);
    }
    result.push('}');
    bridge::completed(method::DISCOVER, &result).into_owned()
}

/// A call lasts as long as its connection: when the client disconnects, the call is dropped and thereby cancelled.
async fn call(
    context: &MessageContext<'_>,
    message: &Message<'_>,
    params: Option<Params>,
    meta: &RequestMeta<'_>,
    headers: &HeaderMap,
    capabilities: ClientCapabilities,
) -> Response {
    let wants_notifications = meta.progress_token.is_some() || meta.log_level.is_some();
    let (notifications, received) = (context.accepts.event_stream && wants_notifications)
        .then(|| mpsc::channel(NOTIFICATIONS_MAX))
        .map_or((None, None), |(sender, receiver)| (Some(sender), Some(receiver)));
    let request = ClientRequest {
        endpoint: context.endpoint.clone(),
        client: McpClient {
            era: Era::Modern,
            url_era: url_era(headers),
            principal: context.principal.clone(),
            capabilities,
        },
        method: message.method().into(),
        params,
        notifications,
        session: None,
        param_headers: (message.method() == method::TOOLS_CALL).then(|| era::param_headers(headers)),
        in_script: None,
        disconnected: None,
    };
    let gateway = context.state.gateway.clone();
    let body = context.body.clone();
    let answered = async move {
        let _counted = body;
        gateway.answer(request).await
    };
    let call: PendingCall = Box::pin(trace::within(trace::current(), answered));
    reply_to(context, message)
        .call(call, received, &context.state.timers)
        .await
}

/// The notifications that a subscriber requests, as far as this endpoint offers them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct SubscriptionFilter {
    tools: bool,
    prompts: bool,
    resources: bool,
    /// URIs of resources.
    updates_of: Vec<String>,
}

impl SubscriptionFilter {
    fn read(message: &Message<'_>) -> Result<Self, RequestFault> {
        let filter = message
            .params
            .and_then(|params| edit::member(params, "notifications"));
        let filter = filter.filter(|filter| filter.get().starts_with('{'));
        let filter = filter.ok_or_else(|| {
            RequestFault::invalid_params("params.notifications is required and must be an object")
        })?;
        let is_true = |key: &str| edit::member(filter, key).is_some_and(|value| value.get() == "true");
        Ok(Self {
            tools: is_true("toolsListChanged"),
            prompts: is_true("promptsListChanged"),
            resources: is_true("resourcesListChanged"),
            updates_of: resources_in(filter)?,
        })
    }

    fn includes(&self, notice: &Notice, subscribed: &ClientSubscription) -> bool {
        match notice {
            Notice::ToolsChanged => self.tools,
            Notice::PromptsChanged => self.prompts,
            Notice::ResourcesChanged => self.resources,
            Notice::ResourceUpdated(uri) => subscribed.includes(uri),
        }
    }

    /// The acknowledgement: the requested notifications that the client will receive.
    fn acknowledgement(&self, id: &str, subscribed: &[&str]) -> String {
        let agreed = [
            (self.tools, "toolsListChanged"),
            (self.prompts, "promptsListChanged"),
            (self.resources, "resourcesListChanged"),
        ];
        let mut agreed: Vec<String> = agreed
            .iter()
            .filter(|(is_wanted, _)| *is_wanted)
            .map(|(_, key)| format!("\"{key}\":true"))
            .collect();
        if !subscribed.is_empty() {
            let mut resources = "\"resourceSubscriptions\":[".to_owned();
            for (index, uri) in subscribed.iter().enumerate() {
                if index > 0 {
                    resources.push(',');
                }
                edit::push_string(&mut resources, uri);
            }
            resources.push(']');
            agreed.push(resources);
        }
        format!(
            r#"{{"jsonrpc":"2.0","method":"{}","params":{{"_meta":{{"{}":{id}}},"notifications":{{{}}}}}}}"#,
            method::NOTIFICATION_SUBSCRIPTION_ACKNOWLEDGED,
            meta::SUBSCRIPTION_ID,
            agreed.join(",")
        )
    }
}

/// The resources whose changes a subscriber requests.
fn resources_in(filter: &RawValue) -> Result<Vec<String>, RequestFault> {
    let Some(uris) = edit::member(filter, "resourceSubscriptions") else {
        return Ok(Vec::new());
    };
    let uris: Vec<String> = serde_json::from_str(uris.get()).map_err(|_| {
        RequestFault::invalid_params("params.notifications.resourceSubscriptions must be an array of strings")
    })?;
    if uris.len() > SUBSCRIPTIONS_MAX {
        return Err(RequestFault::invalid_params(format!(
            "params.notifications.resourceSubscriptions has more than {SUBSCRIPTIONS_MAX} items"
        )));
    }
    Ok(uris)
}

async fn listen(
    context: &MessageContext<'_>,
    message: &Message<'_>,
    capabilities: ClientCapabilities,
    url_era: Era,
) -> Result<Response, RequestFault> {
    context.check_takes_events()?;
    let wanted = SubscriptionFilter::read(message)?;
    let id: Box<str> = message.id.map_or("null", RawValue::get).into();
    let closing = GatewayResponse::Result(
        format!(
            r#"{{"resultType":"complete","_meta":{{"{}":{id}}}}}"#,
            meta::SUBSCRIPTION_ID
        )
        .into(),
    );
    // From here on, no change is missed.
    let notices = context.state.gateway.subscriptions().notices(&context.endpoint);
    let client = McpClient {
        era: Era::Modern,
        url_era,
        principal: context.principal.clone(),
        capabilities,
    };
    let gateway = &context.state.gateway;
    let subscribed = gateway
        .subscriptions()
        .subscribe(&context.endpoint, &client, &wanted.updates_of)
        .await;
    let uris: Vec<&str> = subscribed.uris().collect();
    let may_hear = context.may_hear();
    Ok(event_stream::of_notices(NoticeStream {
        opening: frame(&wanted.acknowledgement(&id, &uris)).into(),
        notices: NoticeFeed::Alone(notices),
        closing: frame(&closing.to_response(&id)),
        render: Box::new(move |notice| {
            (may_hear(notice) && wanted.includes(notice, &subscribed))
                .then(|| frame(&tagged(notice, &id)).into())
        }),
        end: Box::pin(context.no_longer_served()),
        in_session: None,
    }))
}

/// A notice as a message of the subscription.
fn tagged(notice: &Notice, id: &str) -> String {
    let mut message = format!(
        r#"{{"jsonrpc":"2.0","method":"{}","params":{{"_meta":{{"{}":{id}}}"#,
        notice.method(),
        meta::SUBSCRIPTION_ID
    );
    if let Notice::ResourceUpdated(uri) = notice {
        message.push_str(",\"uri\":");
        edit::push_string(&mut message, uri);
    }
    message.push_str("}}");
    message
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_available_notifications_are_acknowledged() {
        let text = r#"{"jsonrpc":"2.0","id":"s","method":"subscriptions/listen","params":{"notifications":
            {"toolsListChanged":true,"promptsListChanged":false,"resourceSubscriptions":["a://b"]}}}"#;
        let wanted = SubscriptionFilter::read(&Message::parse_str(text).unwrap()).unwrap();
        assert_eq!(
            wanted,
            SubscriptionFilter {
                tools: true,
                updates_of: vec!["a://b".to_owned()],
                ..SubscriptionFilter::default()
            }
        );
        let with_resource = wanted.acknowledgement("1", &["a://\"b\""]);
        assert!(
            with_resource.contains(r#""resourceSubscriptions":["a://\"b\""]"#),
            "{with_resource}"
        );
        assert_eq!(
            wanted.acknowledgement("\"s\"", &[]),
            r#"{"jsonrpc":"2.0","method":"notifications/subscriptions/acknowledged","params":{"_meta":{"io.modelcontextprotocol/subscriptionId":"s"},"notifications":{"toolsListChanged":true}}}"#
        );
        let no_filter = r#"{"jsonrpc":"2.0","id":1,"method":"subscriptions/listen","params":{}}"#;
        assert!(SubscriptionFilter::read(&Message::parse_str(no_filter).unwrap()).is_err());
    }

    #[test]
    fn an_update_names_its_resource_and_its_subscription() {
        let message = tagged(&Notice::ResourceUpdated("a://b".to_owned()), "7");
        let message: serde_json::Value = serde_json::from_str(&message).unwrap();
        assert_eq!(message["params"]["uri"], "a://b");
        assert_eq!(message["params"]["_meta"][meta::SUBSCRIPTION_ID], 7);
    }

    #[test]
    fn discovery_has_what_the_specification_wants() {
        let introduction = ServerIntroduction {
            capabilities: serde_json::json!({"tools": {}}),
            server_info: serde_json::json!({"name": "x", "version": "1"}),
            instructions: Some("be \"kind\"".to_owned()),
        };
        let result: serde_json::Value = serde_json::from_str(&discover_result(&introduction)).unwrap();
        assert_eq!(result["resultType"], "complete");
        assert_eq!(result["supportedVersions"][0], "2026-07-28");
        assert_eq!(result["_meta"]["io.modelcontextprotocol/serverInfo"]["name"], "x");
        assert_eq!(result["instructions"], "be \"kind\"");
        assert!(result["ttlMs"].is_u64() && result["cacheScope"].is_string());
    }
}
