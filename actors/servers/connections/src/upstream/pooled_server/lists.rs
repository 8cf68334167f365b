//! Cached lists of a server, valid until it announces a change. They are read again when the cache is lost.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::time::Instant;
use troupe_outbound::UpstreamError;
use troupe_outbound::http_error::rejection;
use troupe_protocol::access::{ToolAnnotation, ToolAnnotations};
use troupe_protocol::error::Code;
use troupe_protocol::failure::Failure;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits};
use troupe_protocol::jsonrpc::{self, ErrorObject, RawReply, string_of};
use troupe_protocol::mcp::{Descriptor, ListKind};
use troupe_protocol::server::ServerName;
use troupe_protocol::upstream::UpstreamInfo;
use troupe_runtime::Deadline;

use super::PooledServer;
use crate::upstream::connection_key::ConnectionIdentity;
use crate::upstream::in_flight::options::CallOptions;
use crate::upstream::params::Envelope;
use crate::upstream::retry;
use crate::upstream::stored_lists::KINDS;
use crate::upstream::stored_lists::record::{GivenList, ListKey};
use crate::upstream::transport::http::{MirroredArgument, mirrors_of};

/// Maximum number of pages of one list.
pub(in crate::upstream) const PAGES_MAX: usize = 200;
/// Maximum number of items of one list; the rest is dropped.
pub(in crate::upstream) const ITEMS_MAX: usize = 20_000;

struct CachedList {
    items: Arc<Vec<Descriptor>>,
    until: Option<Instant>,
}

/// Times at which list changes were last announced: all connections to a server report the same change.
#[derive(Default)]
pub(in crate::upstream) struct AnnouncedListChanges(Mutex<HashMap<(ServerName, ListKind), Instant>>);

impl AnnouncedListChanges {
    /// Records an announcement.
    pub fn announce(&self, server: &ServerName, kind: ListKind) {
        self.0.lock().insert((server.clone(), kind), Instant::now());
    }

    /// Whether a change was announced at this time or later.
    pub fn was_announced_since(&self, server: &ServerName, kind: ListKind, since: Instant) -> bool {
        self.announced_at(server, kind).is_some_and(|at| at >= since)
    }

    pub fn announced_at(&self, server: &ServerName, kind: ListKind) -> Option<Instant> {
        self.0.lock().get(&(server.clone(), kind)).copied()
    }

    /// Removes a server.
    pub fn forget(&self, server: &ServerName) {
        self.0.lock().retain(|(of, _), _| of != server);
    }
}

/// The cached lists of one server.
#[derive(Default)]
pub(in crate::upstream) struct ListCache {
    cached: Mutex<HashMap<ListKind, CachedList>>,
    /// Number of changes per list, so that a list that changed while it was read is not cached.
    epoch: Mutex<HashMap<ListKind, u64>>,
    /// Whether each list was private to its recipient when it was last read.
    private: [AtomicBool; 4],
    /// Held while a list is read, so that concurrent callers read it once.
    reading: [tokio::sync::Mutex<()>; 4],
    /// The mirrored arguments of tools that have some; `None` until the tools have been read.
    mirrors: ArcSwapOption<HashMap<String, Vec<MirroredArgument>>>,
    /// The tools that are left out, with the reason.
    left_out: ArcSwapOption<HashMap<String, String>>,
    /// The tools whose lost calls may be repeated; `None` until the tools have been read.
    repeatable: ArcSwapOption<HashSet<String>>,
    /// The tools that only read; `None` until the tools have been read.
    read_only: ArcSwapOption<HashSet<String>>,
}

impl ListCache {
    pub fn forget(&self, kind: ListKind) {
        if kind == ListKind::Tools {
            self.repeatable.store(None); // a changed tool may no longer be safe to repeat
            self.read_only.store(None);
        }
        *self.epoch.lock().entry(kind).or_default() += 1;
        self.cached.lock().remove(&kind);
    }

    pub fn forget_all(&self) {
        self.mirrors.store(None);
        self.left_out.store(None);
        for kind in KINDS {
            self.forget(kind);
        }
    }

    /// The mirrored arguments of each tool; `None` until the tools have been read.
    pub fn mirrors(&self) -> Option<Arc<HashMap<String, Vec<MirroredArgument>>>> {
        self.mirrors.load_full()
    }

    /// Whether the tools have been read, and none has mirrored arguments: the usual case.
    pub fn mirrors_nothing(&self) -> bool {
        let mirrors = self.mirrors.load();
        mirrors.as_ref().is_some_and(|of_tools| of_tools.is_empty())
    }

    /// Why this tool must not be called; `None` for valid and unknown tools.
    pub fn fault_of(&self, tool: &str) -> Option<String> {
        let left_out = self.left_out.load();
        left_out.as_ref().and_then(|faults| faults.get(tool)).cloned()
    }

    /// Whether a lost call of this tool may be repeated; `None` until the tools have been read.
    pub fn knows_repeatable(&self, tool: &str) -> Option<bool> {
        let repeatable = self.repeatable.load();
        repeatable.as_ref().map(|tools| tools.contains(tool))
    }

    /// Whether the server lists the tool as read-only. Without a list, no tool is.
    pub fn is_read_only(&self, tool: &str) -> bool {
        let read_only = self.read_only.load();
        read_only.as_ref().is_some_and(|tools| tools.contains(tool))
    }

    fn note_read_only(&self, tools: &[Descriptor]) {
        let only_reads =
            |tool: &&Descriptor| ToolAnnotations::of_tool(&tool.raw).has(ToolAnnotation::ReadOnly);
        let names = tools.iter().filter(only_reads).map(|tool| tool.name.clone());
        self.read_only.store(Some(Arc::new(names.collect())));
    }

    /// Stores which tools may be called again.
    pub fn note_repeatable(&self, tools: &[Descriptor]) {
        let repeatable = tools.iter().filter(|tool| retry::is_repeatable(tool));
        let names = repeatable.map(|tool| tool.name.clone()).collect();
        self.repeatable.store(Some(Arc::new(names)));
    }

    /// Stores which arguments are mirrored into headers. Over HTTP, tools with invalid annotations are left out, as
    /// the revision requires. Returns the log messages about them.
    fn note_mirrors(&self, tools: &mut Vec<Descriptor>, is_strict: bool) -> Vec<String> {
        let mut of_tools = HashMap::new();
        let mut left_out = HashMap::new();
        let mut refused = Vec::new();
        tools.retain(|tool| {
            if !has_annotations(&tool.raw) {
                return true;
            }
            match mirrors_of(&tool.tool().input_schema) {
                Ok(mirrors) => {
                    of_tools.insert(tool.name.clone(), mirrors);
                    true
                }
                Err(_) if !is_strict => true,
                Err(wrong) => {
                    refused.push(format!("tool {} was left out, because {wrong}", tool.name));
                    left_out.insert(tool.name.clone(), wrong);
                    false
                }
            }
        });
        let left_out = (!left_out.is_empty()).then(|| Arc::new(left_out));
        self.left_out.store(left_out);
        self.mirrors.store(Some(Arc::new(of_tools)));
        refused
    }

    /// Number of items of each cached list.
    pub fn sizes(&self) -> Vec<(ListKind, usize)> {
        self.cached
            .lock()
            .iter()
            .map(|(kind, cached)| (*kind, cached.items.len()))
            .collect()
    }

    pub fn get(&self, kind: ListKind) -> Option<Arc<Vec<Descriptor>>> {
        let cached = self.cached.lock();
        let list = cached.get(&kind)?;
        list.until
            .is_none_or(|until| until > Instant::now())
            .then(|| Arc::clone(&list.items))
    }

    /// Whether the last list was private to its recipient (2026-07-28, server/utilities/caching, `cacheScope`).
    pub fn is_private(&self, kind: ListKind) -> bool {
        self.private[kind as usize].load(Ordering::Acquire)
    }

    /// Stores whether the last list was private.
    pub fn note_private(&self, kind: ListKind, is_private: bool) {
        self.private[kind as usize].store(is_private, Ordering::Release);
    }

    /// Remaining lifetime of a cached list; `None` if it is not cached, or valid until a change is announced.
    pub fn ttl(&self, kind: ListKind) -> Option<Duration> {
        let until = self.cached.lock().get(&kind)?.until?;
        Some(until.saturating_duration_since(Instant::now()))
    }

    pub fn epoch(&self, kind: ListKind) -> u64 {
        self.epoch.lock().get(&kind).copied().unwrap_or_default()
    }

    /// Caches a list for a limited time, unless it has changed since `epoch`.
    pub fn keep_for(&self, kind: ListKind, epoch: u64, items: &Arc<Vec<Descriptor>>, age_max: Duration) {
        let items = Arc::clone(items);
        let until = Some(Instant::now() + age_max);
        self.keep(kind, epoch, CachedList { items, until });
    }

    fn keep(&self, kind: ListKind, epoch: u64, cached: CachedList) {
        // Locked until the list is cached, so that a change at this moment removes it.
        let epochs = self.epoch.lock();
        if epochs.get(&kind).copied().unwrap_or_default() == epoch {
            self.cached.lock().insert(kind, cached);
        }
    }
}

/// The relevant parts of a page.
pub(in crate::upstream) struct ListPage {
    pub items: Vec<Descriptor>,
    pub next_cursor: Option<String>,
    ttl_ms: Option<u64>,
    is_private: bool,
}

/// A list with all its pages.
pub(in crate::upstream) struct WholeList {
    pub items: Vec<Descriptor>,
    ttl_ms: Option<u64>,
    is_private: bool,
}

pub(in crate::upstream) async fn read_list(
    pooled_server: &Arc<PooledServer>,
    kind: ListKind,
    deadline: Deadline,
) -> Result<Arc<Vec<Descriptor>>, UpstreamError> {
    if pooled_server.connection().is_some()
        && let Some(items) = pooled_server.lists.get(kind)
    {
        return Ok(items);
    }
    let _only_one = tokio::time::timeout_at(
        deadline.instant(),
        pooled_server.lists.reading[kind as usize].lock(),
    )
    .await;
    let connection = pooled_server.ready(deadline).await?;
    let info = &connection.info;
    if let Some(items) = pooled_server.lists.get(kind) {
        return Ok(items);
    }
    let epoch = pooled_server.lists.epoch(kind);
    let store = list_storer(pooled_server, kind);
    // Tools are requested regardless of the declared capabilities: early servers declared none.
    if kind != ListKind::Tools && !info.offers(kind) {
        let items: Arc<Vec<Descriptor>> = Arc::default();
        store(Some(GivenList {
            items: Arc::clone(&items),
            is_private: false,
        }));
        let empty = CachedList {
            items: Arc::clone(&items),
            until: None,
        };
        pooled_server.lists.keep(kind, epoch, empty);
        return Ok(items);
    }
    let WholeList {
        mut items,
        ttl_ms,
        is_private,
    } = match read_pages(pooled_server, kind, deadline).await {
        Ok(read) => read,
        Err(error) => {
            if is_refusal(&error) {
                store(None);
            }
            return Err(error);
        }
    };
    pooled_server.lists.note_private(kind, is_private);
    if kind == ListKind::Tools {
        pooled_server.lists.note_repeatable(&items);
        pooled_server.lists.note_read_only(&items);
        pooled_server
            .lists
            .note_mirrors(&mut items, connection.mirrors_arguments())
            .iter()
            .for_each(|refused| pooled_server.log.note(refused));
    }
    let items = Arc::new(items);
    store(Some(GivenList {
        items: Arc::clone(&items),
        is_private,
    }));
    let retention = ttl_ms.map(Duration::from_millis).or_else(|| {
        // Over HTTP, an announcement may be missed while the stream is reopened.
        let may_be_missed = pooled_server.config.transport.lock().kind() != "stdio" || !announces(info, kind);
        may_be_missed.then(|| Duration::from_millis(pooled_server.settings.list_age_ms_max))
    });
    let until = retention.map(|time| Instant::now() + time);
    pooled_server.lists.keep(
        kind,
        epoch,
        CachedList {
            items: Arc::clone(&items),
            until,
        },
    );
    Ok(items)
}

/// What stores the list that this connection is about to read. The origin is fixed now, because it may change meanwhile.
fn list_storer(pooled_server: &PooledServer, kind: ListKind) -> impl FnOnce(Option<GivenList>) + Send + '_ {
    let stored = pooled_server.settings.stored_lists.as_ref();
    let target = stored.zip(list_key(pooled_server, kind)).map(|(stored, key)| {
        let transport = pooled_server.config.transport.lock().clone();
        let origin = stored.origin(&pooled_server.name, &transport, key.owner.as_deref());
        (stored, key, origin)
    });
    move |list| {
        if let Some((stored, key, origin)) = target {
            stored.put(key, origin, list);
        }
    }
}

/// The key of this connection's stored list. The lists of a session end with it, and are not stored.
fn list_key(pooled_server: &PooledServer, kind: ListKind) -> Option<ListKey> {
    // Such a connection exists for calls. Its clients are listed what the connection of the other generation has.
    if pooled_server.connection_key.is_legacy && pooled_server.connection_key.profile.is_none() {
        return None;
    }
    let owner = match &pooled_server.connection_key.identity {
        ConnectionIdentity::Everybody => None,
        ConnectionIdentity::Principal(identity) => Some(identity.clone()),
        ConnectionIdentity::Session(_) => return None,
    };
    Some(ListKey {
        server: pooled_server.name.clone(),
        kind,
        owner,
        profile: pooled_server.connection_key.profile,
    })
}

pub(in crate::upstream) async fn read_pages(
    pooled_server: &Arc<PooledServer>,
    kind: ListKind,
    deadline: Deadline,
) -> Result<WholeList, UpstreamError> {
    let mut items: Vec<Descriptor> = Vec::new();
    let mut is_private = false;
    let mut ttl_ms: Option<u64> = None;
    let mut cursor: Option<String> = None;
    for _ in 0..PAGES_MAX {
        let params = cursor.as_deref().and_then(params_with_cursor);
        let reply = pooled_server
            .request(
                kind.method(),
                Envelope::read(params.as_deref()),
                CallOptions::own(deadline),
            )
            .await?;
        let page = match reply {
            RawReply::Result(result) => read_page(kind, &result).ok_or_else(|| UpstreamError::Protocol {
                server: pooled_server.name.clone(),
                reason: Failure::described(format!(
                    "the response to {} has no array {:?}",
                    kind.method(),
                    kind.member()
                ))
                .into(),
            })?,
            // The server declared a list that it does not have, or lists resources but no templates.
            RawReply::Error(error) if is_method_not_found(&error) => break,
            RawReply::Error(error) => {
                return Err(UpstreamError::Rejected {
                    server: pooled_server.name.clone(),
                    method: kind.method().to_owned(),
                    reason: rejection(&error).into(),
                    code: Code::UpstreamProtocol,
                });
            }
        };
        items.extend(page.items);
        is_private |= page.is_private;
        ttl_ms = page
            .ttl_ms
            .map(|page_ttl| ttl_ms.map_or(page_ttl, |ttl| ttl.min(page_ttl)))
            .or(ttl_ms);
        if items.len() > ITEMS_MAX {
            pooled_server.log.note(&format!(
                "{} returned more than {ITEMS_MAX} items; the rest was left out",
                kind.method()
            ));
            items.truncate(ITEMS_MAX);
            break;
        }
        let is_stuck = page.next_cursor == cursor;
        match page.next_cursor {
            Some(next) if !is_stuck => cursor = Some(next),
            _ => break,
        }
    }
    Ok(WholeList {
        items,
        ttl_ms,
        is_private,
    })
}

/// A page of tools without those that have invalid annotations; `None` if there are none. Everything else stays
/// unchanged.
pub(in crate::upstream) fn without_wrong_tools(page: &RawValue) -> Option<Box<RawValue>> {
    let tools: Vec<&RawValue> = serde_json::from_str(edit::member(page, "tools")?.get()).ok()?;
    let right = tools.iter().filter(|tool| !is_annotated_wrongly(tool));
    let right: Vec<&str> = right.map(|tool| tool.get()).collect();
    if right.len() == tools.len() {
        return None;
    }
    let edits = ObjectEdits {
        set: vec![("tools", format!("[{}]", right.join(",")).into())],
        ..ObjectEdits::default()
    };
    RawValue::from_string(edit::with_members(page, &edits)?).ok()
}

fn is_annotated_wrongly(tool: &RawValue) -> bool {
    has_annotations(tool)
        && Descriptor::read(ListKind::Tools, tool)
            .is_some_and(|tool| mirrors_of(&tool.tool().input_schema).is_err())
}

/// Whether a list may contain mirrored arguments. Few tools have some, and parsing a schema takes long.
pub(in crate::upstream) fn has_annotations(tools: &RawValue) -> bool {
    tools.get().contains("x-mcp-header")
}

/// Whether the server has answered, and does not give the list to this connection.
fn is_refusal(error: &UpstreamError) -> bool {
    matches!(
        error,
        UpstreamError::Rejected { .. } | UpstreamError::NeedsLogin(_) | UpstreamError::NeedsScopes { .. }
    )
}

/// Whether the server announces changes of this list.
fn announces(info: &UpstreamInfo, kind: ListKind) -> bool {
    info.capabilities[kind.capability()]["listChanged"] == serde_json::Value::Bool(true)
}

pub(in crate::upstream) fn params_with_cursor(cursor: &str) -> Option<Box<RawValue>> {
    let mut params = r#"{"cursor":"#.to_owned();
    edit::push_string(&mut params, cursor);
    params.push('}');
    RawValue::from_string(params).ok()
}

fn is_method_not_found(error: &RawValue) -> bool {
    ErrorObject::read(error).is_some_and(|error| error.code == jsonrpc::code::METHOD_NOT_FOUND)
}

pub(in crate::upstream) fn read_page(kind: ListKind, result: &RawValue) -> Option<ListPage> {
    let items: Vec<&RawValue> = serde_json::from_str(edit::member(result, kind.member())?.get()).ok()?;
    Some(ListPage {
        items: items
            .into_iter()
            .filter_map(|item| Descriptor::read(kind, item))
            .collect(),
        next_cursor: edit::member(result, "nextCursor")
            .and_then(string_of)
            .filter(|cursor| !cursor.is_empty()) // some servers write it on the last page
            .map(|cursor| cursor.into_owned()),
        ttl_ms: edit::member(result, "ttlMs").and_then(|ttl| ttl.get().parse().ok()),
        is_private: edit::string_member(result, "cacheScope").is_some_and(|scope| scope == "private"),
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_page_keeps_items_as_they_are_and_leaves_out_nameless_ones() {
        let text =
            r#"{"tools":[{"name":"a", "x":1e99},{"title":"nameless"}],"nextCursor":"n\"2","ttlMs":5000}"#;
        let page = read_page(ListKind::Tools, &RawValue::from_string(text.to_owned()).unwrap()).unwrap();
        assert_eq!(page.items.len(), 1);
        assert_eq!(page.items[0].raw.get(), r#"{"name":"a", "x":1e99}"#);
        assert_eq!(
            (page.next_cursor.as_deref(), page.ttl_ms),
            (Some("n\"2"), Some(5000))
        );
        assert!(
            read_page(
                ListKind::Prompts,
                &RawValue::from_string(text.to_owned()).unwrap()
            )
            .is_none()
        );
        let params = params_with_cursor("n\"2").unwrap();
        assert_eq!(params.get(), r#"{"cursor":"n\"2"}"#);
    }

    #[test]
    fn an_empty_cursor_ends_the_list() {
        for last in ["", r#","nextCursor":"""#, r#","nextCursor":null"#] {
            let page = RawValue::from_string(format!(r#"{{"tools":[]{last}}}"#)).unwrap();
            assert_eq!(
                read_page(ListKind::Tools, &page).unwrap().next_cursor,
                None,
                "{last}"
            );
        }
    }

    #[test]
    fn tools_that_are_annotated_wrongly_are_left_out_and_nothing_else_is_touched() {
        let raw = |text: String| RawValue::from_string(text).unwrap();
        let tool = |name: &str, kind: &str| {
            format!(
                r#"{{"name":"{name}", "inputSchema":{{"properties":{{"a":{{"type":"{kind}","x-mcp-header":"A"}}}}}}}}"#
            )
        };
        let right = tool("right", "string");
        let wrong = tool("wrong", "number");
        let page = raw(format!(r#"{{"x":1e99,"tools":[{wrong}, {right}],"ttlMs":5}}"#));
        let left = without_wrong_tools(&page).unwrap();
        assert_eq!(left.get(), format!(r#"{{"x":1e99,"tools":[{right}],"ttlMs":5}}"#));
        assert!(without_wrong_tools(&left).is_none());

        let lists = ListCache::default();
        for (is_strict, fault) in [(false, None), (true, Some("tool wrong was left out"))] {
            let mut tools = read_page(ListKind::Tools, &page).unwrap().items;
            let said = lists.note_mirrors(&mut tools, is_strict);
            assert_eq!(said.first().map(|said| &said[..23]), fault);
            assert_eq!(lists.fault_of("wrong").is_some(), is_strict);
            assert_eq!(lists.fault_of("right"), None);
        }
        assert!(!lists.mirrors_nothing());
        lists.note_mirrors(&mut Vec::new(), true);
        assert!(lists.mirrors_nothing());
        assert!(
            !ListCache::default().mirrors_nothing(),
            "the tools are not known yet"
        );
    }

    #[test]
    fn a_change_that_was_told_since_is_not_told_again() {
        let changes = AnnouncedListChanges::default();
        let server = "a".parse().unwrap();
        let before = Instant::now();
        assert!(!changes.was_announced_since(&server, ListKind::Tools, before));
        changes.announce(&server, ListKind::Tools);
        assert!(changes.was_announced_since(&server, ListKind::Tools, before));
        assert!(!changes.was_announced_since(&server, ListKind::Prompts, before));
        let after = Instant::now() + Duration::from_nanos(1);
        assert!(!changes.was_announced_since(&server, ListKind::Tools, after));
        changes.forget(&server);
        assert!(!changes.was_announced_since(&server, ListKind::Tools, before));
    }

    #[test]
    fn a_list_that_changed_while_it_was_read_is_not_kept() {
        let lists = ListCache::default();
        let epoch = lists.epoch(ListKind::Tools);
        lists.forget(ListKind::Tools);
        lists.keep(
            ListKind::Tools,
            epoch,
            CachedList {
                items: Arc::default(),
                until: None,
            },
        );
        assert!(lists.get(ListKind::Tools).is_none());
        lists.keep(
            ListKind::Tools,
            epoch + 1,
            CachedList {
                items: Arc::default(),
                until: None,
            },
        );
        assert!(lists.get(ListKind::Tools).is_some());
    }
}
