//! Masks what servers send beside results: lists, notifications, requests to the client, instructions and errors.
//!
//! These texts have no call that could be refused, so guards that refuse data in results mask the data here.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use serde_json::Value;
use serde_json::value::RawValue;
use troupe_protocol::access::Principal;
use troupe_protocol::guard::{GuardAction, GuardPlace, SensitiveData};
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};
use troupe_protocol::jsonrpc::{RawMessage, RawReply};
use troupe_protocol::mcp::{Descriptor, ListKind};
use troupe_protocol::server::ServerName;
use troupe_secrets::sensitive::{self, MaskPurpose, Masker};

use super::GuardsHandle;
use super::definition::{CallRoute, GuardedTool};
use super::storage::GuardsView;
use crate::CallContext;

/// Members that clients send back as they are.
pub(super) const HANDLES: [&str; 5] = [
    "nextCursor",
    "requestState",
    "taskId",
    "progressToken",
    "elicitationId",
];
/// The most masked lists that are cached.
const LISTS_MAX: usize = 10_000;

/// The data that guards hide in the texts of a server.
#[derive(Debug, Clone)]
pub struct TextMask {
    hidden: Vec<SensitiveData>,
    /// The part that is masked in results; the rest is refused.
    masked: Vec<SensitiveData>,
    uri_key: [u8; 32],
}

type List = Arc<Vec<Descriptor>>;
/// A server's list, and its masked form if that differs.
type MaskedList = (Weak<Vec<Descriptor>>, Option<List>);

/// Masked lists by server and by the address of the server's list. Valid until guards change.
#[derive(Debug, Default)]
pub(super) struct MaskedLists(Mutex<HashMap<(ServerName, usize), MaskedList>>);

impl TextMask {
    /// `None` if no guard hides data there.
    pub(super) fn of(
        view: &GuardsView,
        route: CallRoute<'_>,
        tool: GuardedTool<'_>,
        uri_key: [u8; 32],
    ) -> Option<Self> {
        let found_by = |actions: &[GuardAction]| {
            let guards = view.about(GuardPlace::Results, route, tool);
            let guards =
                guards.filter(|guard| actions.contains(&guard.definition.action.at(GuardPlace::Results)));
            let mut data: Vec<_> = guards
                .flat_map(|guard| guard.definition.find.iter().copied())
                .collect();
            data.sort_unstable();
            data.dedup();
            data
        };
        let hidden = found_by(&[GuardAction::Mask, GuardAction::Refuse]);
        (!hidden.is_empty()).then(|| Self {
            hidden,
            masked: found_by(&[GuardAction::Mask]),
            uri_key,
        })
    }

    fn masker<'a>(&'a self, spared: &'a [&'a str]) -> Masker<'a> {
        Masker {
            wanted: &self.hidden,
            purpose: MaskPurpose::Guard(&self.uri_key),
            spared,
        }
    }

    pub fn text(&self, text: String) -> String {
        self.masker(&[]).text(&text).unwrap_or(text)
    }

    /// The masked parameters of a request or notification; `None` if they stay as they are.
    pub fn params(&self, params: &RawValue) -> Option<Box<RawValue>> {
        RawValue::from_string(self.masker(&HANDLES).json(params.get()).masked?).ok()
    }

    /// The masked notification; `None` if it cannot be read.
    pub fn notification(&self, notification: RawMessage) -> Option<RawMessage> {
        let message = notification.message().ok()?;
        let Some(params) = message.params.and_then(|params| self.params(params)) else {
            return Some(notification);
        };
        RawMessage::new(edit::call(
            None,
            message.method(),
            Some(&params),
            &ObjectEdits::default(),
        ))
        .ok()
    }

    /// The masked item of a list; `None` if it stays as it is.
    fn item(&self, kind: ListKind, item: &RawValue, spared: &[&str]) -> Option<Box<RawValue>> {
        let admitting = (kind == ListKind::Tools)
            .then(|| self.admitting_masks(item))
            .flatten();
        let masked = self
            .masker(spared)
            .json(admitting.as_deref().unwrap_or(item.get()))
            .masked;
        RawValue::from_string(masked.or(admitting)?).ok()
    }

    /// The tool with an output schema that masked results fit; `None` if they fit already.
    fn admitting_masks(&self, tool: &RawValue) -> Option<String> {
        const MEMBER: &str = "outputSchema";
        let given = edit::member(tool, MEMBER)?;
        if self.masked.is_empty() {
            return None;
        }
        let given: Value = serde_json::from_str(given.get()).ok()?;
        let masker = Masker {
            wanted: &self.masked,
            ..self.masker(&[])
        };
        let mut schema = given.clone();
        sensitive::admit_masks(&mut schema, &masker);
        let edits = (schema != given).then(|| ObjectEdits {
            set: vec![(MEMBER, schema.to_string().into())],
            ..ObjectEdits::default()
        });
        edit::with_members(tool, &edits?)
    }
}

impl GuardsHandle {
    /// Sets the key from which the tags of masked addresses are derived. Only the first one counts.
    pub fn tag_uris_with(&self, cluster_key: &[u8; 32]) {
        let _ = self.context.uri_key.set(*cluster_key);
    }

    pub(super) fn uri_key(&self) -> [u8; 32] {
        self.context.uri_key.get().copied().unwrap_or_default()
    }

    /// The screen for what a server sends during this request.
    pub fn screen(&self, request: &CallContext<'_>) -> Option<TextMask> {
        let name = request.name();
        let tool = GuardedTool::of(request, name.as_deref());
        TextMask::of(
            &self.context.view.load(),
            CallRoute::of(request),
            tool,
            self.uri_key(),
        )
    }

    /// A text that belongs to no tool, such as an error or instructions, without the data that any guard of the server hides.
    pub fn mask_text(&self, server: &ServerName, text: String) -> String {
        let view = self.context.view.load();
        match TextMask::of(&view, CallRoute::to(server), GuardedTool::Any, self.uri_key()) {
            Some(screen) => screen.text(text),
            None => text,
        }
    }

    /// The item as clients see it, with the `spared` members of a resource unmasked; `None` if it stays as it is.
    ///
    /// A tool whose results may become links loses its output schema: clients reject a result without the structured content of the
    /// schema, and a shortened value that fits the schema would pass for the whole one.
    fn masked_item(
        &self,
        view: &GuardsView,
        route: CallRoute<'_>,
        kind: ListKind,
        item: &RawValue,
        spared: &[&str],
    ) -> Option<Box<RawValue>> {
        let name = edit::string_member(item, "name").unwrap_or_default();
        let (tool, spared): (_, &[&str]) = match kind {
            ListKind::Tools => (GuardedTool::Named(&name), &["name"]),
            ListKind::Prompts => (GuardedTool::None, &["name"]),
            ListKind::Resources | ListKind::ResourceTemplates => (GuardedTool::None, spared),
        };
        let mut guards = view.about(GuardPlace::Results, route, tool);
        let shortens = guards.any(|guard| guard.definition.keep_results_over_bytes.is_some());
        let mut changed = None;
        if shortens && kind == ListKind::Tools && !route.server.is_builtin() {
            let edits = ObjectEdits {
                set: Vec::new(),
                remove: vec!["outputSchema"],
            };
            changed = edit::with_members(item, &edits).and_then(|tool| RawValue::from_string(tool).ok());
        }
        let screen = TextMask::of(view, route, tool, self.uri_key());
        let masked = screen.and_then(|screen| screen.item(kind, changed.as_deref().unwrap_or(item), spared));
        masked.or(changed)
    }

    /// A server's list as clients see it.
    pub fn shown_list(&self, server: &ServerName, kind: ListKind, given: List) -> List {
        let given = match kind {
            ListKind::Tools => self.without_held(server, given),
            _ => given,
        };
        let view = self.context.view.load_full();
        let route = CallRoute::to(server);
        if given.is_empty() || !view.hides_in_results(route) {
            return given;
        }
        // The weak pointer keeps the address from being used again.
        let key = (server.clone(), Arc::as_ptr(&given).addr());
        if let Some((_, masked)) = view.masked_lists.0.lock().get(&key) {
            return masked.clone().unwrap_or(given);
        }
        let mut is_changed = false;
        let items =
            given.iter().filter_map(
                |item| match self.masked_item(&view, route, kind, &item.raw, &[]) {
                    Some(masked) => {
                        is_changed = true;
                        Descriptor::read(kind, &masked)
                    }
                    None => Some(item.clone()),
                },
            );
        let items: Vec<Descriptor> = items.collect();
        let masked = is_changed.then(|| Arc::new(items));
        let mut lists = view.masked_lists.0.lock();
        lists.retain(|_, (given, _)| given.strong_count() > 0);
        if lists.len() < LISTS_MAX {
            lists.insert(key, (Arc::downgrade(&given), masked.clone()));
        }
        masked.unwrap_or(given)
    }

    /// A page of a server's own list as clients see it.
    pub(super) fn masked_page(&self, request: &CallContext<'_>, kind: ListKind, page: RawReply) -> RawReply {
        let view = self.context.view.load_full();
        let route = CallRoute::of(request);
        let masked = |result: &RawValue| {
            let items = edit::member(result, kind.member())?;
            let items: Vec<&RawValue> = serde_json::from_str(items.get()).ok()?;
            let masked = |item: &RawValue| {
                self.masked_item(&view, route, kind, item, &[])
                    .unwrap_or_else(|| item.to_owned())
            };
            let items: Vec<Box<RawValue>> = items.into_iter().map(masked).collect();
            let edits = ObjectEdits {
                set: vec![(kind.member(), serde_json::to_string(&items).ok()?.into())],
                ..ObjectEdits::default()
            };
            RawValue::from_string(edit::with_members(result, &edits)?).ok()
        };
        match &page {
            RawReply::Result(result) if view.hides_in_results(route) => {
                masked(result).map_or(page, RawReply::Result)
            }
            _ => page,
        }
    }

    /// Whether an address may be the masked form of a listed one.
    pub fn is_masked_uri(uri: &str) -> bool {
        uri.contains("masked-")
    }

    /// The parameters of a read of a masked address, with the address that the server lists instead.
    pub fn with_listed_uri(&self, request: &CallContext<'_>, listed: &[Descriptor]) -> Option<Box<RawValue>> {
        let uri = request.name()?;
        let key = self.uri_key();
        let resource = listed
            .iter()
            .find(|resource| uri.contains(&sensitive::uri_tag(&key, &resource.name)))?;
        let edits = ObjectEdits {
            set: vec![("uri", edit::json_string(&resource.name).into())],
            ..ObjectEdits::default()
        };
        RawValue::from_string(edit::with_members(request.params()?, &edits)?).ok()
    }

    /// See `CallGate::shown_item`.
    pub(crate) fn shown_item(
        &self,
        principal: &Principal,
        server: &ServerName,
        kind: ListKind,
        item: &Descriptor,
    ) -> Option<Descriptor> {
        let route = CallRoute {
            server,
            via: principal.via.as_deref(),
        };
        let address = if kind == ListKind::Resources {
            "uri"
        } else {
            "uriTemplate"
        };
        let shown = self.masked_item(&self.context.view.load(), route, kind, &item.raw, &[address])?;
        Descriptor::read(kind, &shown)
    }
}
