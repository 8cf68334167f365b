//! A server's list as an endpoint of several servers shows it: every client can read each entry, under a name and an address that
//! lead back to the server. Made once for each list that a server gives, and kept as long as the list.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use parking_lot::Mutex;
use serde_json::value::RawValue;
use troupe_policy::guards::with_declared_notice;
use troupe_protocol::jsonrpc::edit::{self, ObjectEdits, json_string};
use troupe_protocol::mcp::{Descriptor, Era, ListKind, names};
use troupe_protocol::server::ServerName;
use url::Url;

use super::conformance::conforming;
use super::readdress::{interface_of, with_exposed_interface};

/// Largest number of short names that are kept; others are found in the lists of their servers.
const SHORT_NAMES_MAX: usize = 20_000;

/// The entries of a list that clients are shown, and those that are left out.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ExposedList {
    pub items: Vec<ExposedItem>,
    pub left_out: Vec<LeftOut>,
    /// Whether a tool among them has an interface (MCP Apps).
    pub has_interfaces: bool,
}

/// An entry as clients are shown it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExposedItem {
    /// The name under which clients ask for it, if it has to lead back to the server.
    pub name: Option<Box<str>>,
    /// The descriptor as JSON text.
    pub text: Box<str>,
    /// Its place in the list that the server gave.
    pub place: usize,
}

/// An entry that clients could not read or use.
#[derive(Debug, PartialEq, Eq)]
pub struct LeftOut {
    /// Its exposed name or address.
    pub name: String,
    pub reason: String,
}

impl ExposedList {
    /// The list of the built-in server, which is valid and keeps its names.
    pub fn of_builtin(descriptors: &[Descriptor]) -> Self {
        let item = |(place, descriptor): (usize, &Descriptor)| ExposedItem {
            name: None,
            text: descriptor.raw.get().into(),
            place,
        };
        Self {
            items: descriptors.iter().enumerate().map(item).collect(),
            ..Self::default()
        }
    }

    /// The list of a server for clients of this generation, whose names of tools have at most `chars_max` characters.
    pub fn of_server(
        kind: ListKind,
        client: Era,
        server: &str,
        descriptors: &[Descriptor],
        chars_max: usize,
    ) -> Self {
        let mut list = Self::default();
        let mut names = HashSet::new();
        for (place, descriptor) in descriptors.iter().enumerate() {
            list.has_interfaces |= interface_of(&descriptor.raw).is_some();
            let exposed = if is_named(kind) && !names.insert(descriptor.name.as_str()) {
                Err("is listed more than once".to_owned())
            } else {
                exposed_by_server(kind, client, server, descriptor, chars_max)
            };
            let exposed = exposed.map(|item| ExposedItem { place, ..item });
            list.push(exposed, || exposed_key(kind, server, &descriptor.name));
        }
        list
    }

    /// The list without the entries that are not permitted. No note names them.
    pub fn only(&self, permitted: &[bool]) -> Self {
        let is_permitted = |item: &&ExposedItem| permitted.get(item.place).copied().unwrap_or_default();
        Self {
            items: self.items.iter().filter(is_permitted).cloned().collect(),
            left_out: Vec::new(),
            has_interfaces: self.has_interfaces,
        }
    }

    /// Adds an entry, or notes why it is left out.
    pub fn push(&mut self, item: Result<ExposedItem, String>, name: impl FnOnce() -> String) {
        match item {
            Ok(item) => self.items.push(item),
            Err(reason) => self.left_out.push(LeftOut { name: name(), reason }),
        }
    }
}

impl ExposedItem {
    /// A descriptor that a virtual server shows. `exposed` gives the address of an interface there.
    ///
    /// # Errors
    /// Why clients could not use it.
    pub fn of_virtual(
        kind: ListKind,
        client: Era,
        descriptor: &Descriptor,
        exposed: &dyn Fn(&str) -> Option<String>,
    ) -> Result<Self, String> {
        let mut edits = ObjectEdits::default();
        let listed = names::listed_tool_name("", &descriptor.name);
        if kind == ListKind::Tools && listed != descriptor.name {
            edits.set.push(("name", json_string(&listed).into()));
        }
        if kind == ListKind::Resources {
            check_address(&descriptor.name)?;
        }
        let text = text_of(kind, client, &descriptor.raw, &edits, exposed)?;
        Ok(Self {
            name: None,
            text,
            place: 0,
        })
    }
}

fn exposed_by_server(
    kind: ListKind,
    client: Era,
    server: &str,
    descriptor: &Descriptor,
    chars_max: usize,
) -> Result<ExposedItem, String> {
    let mut edits = ObjectEdits::default();
    let whole_name = exposed_key(kind, server, &descriptor.name);
    let mut name = None;
    match kind {
        ListKind::Tools => {
            let listed = names::listed_tool_name_within(server, &descriptor.name, chars_max);
            edits.set.push(("name", json_string(&listed).into()));
            // A short name is found by its digest.
            name = (listed == whole_name).then(|| whole_name.into());
        }
        ListKind::Prompts => {
            edits.set.push(("name", json_string(&whole_name).into()));
            name = Some(whole_name.into());
        }
        ListKind::Resources | ListKind::ResourceTemplates => {
            let member = match kind {
                ListKind::Resources => "uri",
                _ => "uriTemplate",
            };
            if kind == ListKind::Resources {
                check_address(&whole_name)?;
            }
            edits.set.push((member, json_string(&whole_name).into()));
            if let Some(own) = edit::string_member(&descriptor.raw, "name") {
                let exposed = names::exposed_name(server, &own);
                edits.set.push(("name", json_string(&exposed).into()));
            }
        }
    }
    let exposed = |uri: &str| Some(names::exposed_uri(server, uri));
    let text = text_of(kind, client, &descriptor.raw, &edits, &exposed)?;
    Ok(ExposedItem { name, text, place: 0 })
}

fn text_of(
    kind: ListKind,
    client: Era,
    descriptor: &RawValue,
    edits: &ObjectEdits<'_>,
    exposed: &dyn Fn(&str) -> Option<String>,
) -> Result<Box<str>, String> {
    let mut text = conforming(kind, client, descriptor)?.into_owned();
    let raw = |text: &str| serde_json::from_str::<Box<RawValue>>(text).map_err(|error| error.to_string());
    if !edits.set.is_empty() {
        text = edit::with_members(&raw(&text)?, edits).unwrap_or(text);
    }
    if kind == ListKind::Tools {
        text = with_exposed_interface(exposed, &raw(&text)?).unwrap_or(text);
        text = with_room_for_notices(&raw(&text)?).unwrap_or(text);
    }
    Ok(text.into())
}

/// The tool with an output schema that allows Troupe's notices; `None` if it is unchanged.
fn with_room_for_notices(tool: &RawValue) -> Option<String> {
    let schema = with_declared_notice(edit::member(tool, "outputSchema")?)?;
    let edits = ObjectEdits {
        set: vec![("outputSchema", schema.into())],
        remove: Vec::new(),
    };
    edit::with_members(tool, &edits)
}

/// What clients call an entry: a name, or an address.
fn exposed_key(kind: ListKind, server: &str, name: &str) -> String {
    if is_named(kind) {
        names::exposed_name(server, name)
    } else {
        names::exposed_uri(server, name)
    }
}

fn is_named(kind: ListKind) -> bool {
    matches!(kind, ListKind::Tools | ListKind::Prompts)
}

/// Some SDKs refuse a list with an address that they cannot parse.
fn check_address(uri: &str) -> Result<(), String> {
    Url::parse(uri)
        .map(drop)
        .map_err(|error| format!("`uri` is not a valid URI ({error})"))
}

/// The exposed lists of all servers, each with the list that it was made from. Cached: made again when the server's list changes.
#[derive(Default)]
pub(crate) struct ExposedLists {
    lists: Mutex<ListsByServer>,
    short_names: Mutex<ToolsByShortName>,
}

type ListsByServer = HashMap<(Arc<str>, ListKind, Era, usize), CachedList>;
type ToolsByShortName = HashMap<Box<str>, (ServerName, Arc<str>)>;

struct CachedList {
    source: Arc<Vec<Descriptor>>,
    exposed: Arc<ExposedList>,
}

impl ExposedLists {
    /// The exposed list for this list of a server. `is_known` says which servers still exist.
    pub fn get(
        &self,
        (server, kind, client, chars_max): (&Arc<str>, ListKind, Era, usize),
        source: &Arc<Vec<Descriptor>>,
        make: impl FnOnce() -> ExposedList,
        is_known: impl Fn(&str) -> bool,
    ) -> Arc<ExposedList> {
        let key = (Arc::clone(server), kind, client, chars_max);
        if let Some(kept) = self.lists.lock().get(&key)
            && Arc::ptr_eq(&kept.source, source)
        {
            return Arc::clone(&kept.exposed);
        }
        let exposed = Arc::new(make());
        if kind == ListKind::Tools
            && let Ok(server) = ServerName::new(server)
        {
            self.note_short_names(&server, source, chars_max);
        }
        let kept = CachedList {
            source: Arc::clone(source),
            exposed: Arc::clone(&exposed),
        };
        let mut lists = self.lists.lock();
        if lists.insert(key, kept).is_none() {
            lists.retain(|(server, ..), _| is_known(server));
        }
        exposed
    }

    fn note_short_names(&self, server: &ServerName, tools: &[Descriptor], chars_max: usize) {
        for tool in tools {
            let listed = names::listed_tool_name_within(server.as_str(), &tool.name, chars_max);
            if names::may_be_short_name(&listed) {
                self.note_short_name(&listed, server, &tool.name);
            }
        }
    }

    pub fn note_short_name(&self, listed: &str, server: &ServerName, name: &str) {
        let mut short_names = self.short_names.lock();
        if short_names.len() >= SHORT_NAMES_MAX {
            short_names.clear();
        }
        short_names.insert(listed.into(), (server.clone(), name.into()));
    }

    /// The server and its own name for a tool with this short name, if its list has been shown.
    pub fn by_short_name(&self, listed: &str) -> Option<(ServerName, Arc<str>)> {
        self.short_names.lock().get(listed).cloned()
    }

    /// The servers whose tools have interfaces; with `tool`, only those that have a tool of this name.
    pub fn servers_with_interfaces(&self, tool: Option<&str>) -> Vec<ServerName> {
        let lists = self.lists.lock();
        let has_tool = |list: &CachedList| {
            tool.is_none_or(|name| list.source.iter().any(|descriptor| descriptor.name == name))
        };
        let with_interfaces = lists
            .iter()
            .filter(|((_, kind, ..), list)| *kind == ListKind::Tools && list.exposed.has_interfaces)
            .filter(|(_, list)| has_tool(list));
        let mut servers: Vec<ServerName> = with_interfaces
            .filter_map(|((server, ..), _)| ServerName::new(server).ok())
            .collect();
        servers.sort();
        servers.dedup();
        servers
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn descriptors(kind: ListKind, texts: &[&str]) -> Vec<Descriptor> {
        let read =
            |text: &&str| Descriptor::read(kind, &serde_json::from_str::<Box<RawValue>>(text).unwrap());
        texts.iter().filter_map(read).collect()
    }

    fn of_server(kind: ListKind, texts: &[&str]) -> ExposedList {
        ExposedList::of_server(kind, Era::Legacy, "demo", &descriptors(kind, texts), 64)
    }

    #[test]
    fn entries_are_renamed_and_otherwise_keep_their_bytes() {
        for (kind, own, exposed) in [
            (
                ListKind::Tools,
                r#"{"name":"now", "inputSchema":{"type":"object"},"x":1e400}"#,
                r#"{"name":"demo__now", "inputSchema":{"type":"object"},"x":1e400}"#,
            ),
            (
                ListKind::ResourceTemplates,
                r#"{"uriTemplate":"demo://x/{id}","name":"X","mimeType":"a/b"}"#,
                r#"{"uriTemplate":"troupe://demo/demo://x/{id}","name":"demo__X","mimeType":"a/b"}"#,
            ),
            (
                ListKind::Resources,
                r#"{"uri":"ui://app/view.html","name":"View"}"#,
                r#"{"uri":"ui://demo/app/view.html","name":"demo__View"}"#,
            ),
            (
                ListKind::Tools,
                r#"{"name":"chart","inputSchema":{"type":"object"},"_meta":{"ui":{"resourceUri":"ui://app/view.html"}}}"#,
                r#"{"name":"demo__chart","inputSchema":{"type":"object"},"_meta":{"ui":{"resourceUri":"ui://demo/app/view.html"}}}"#,
            ),
        ] {
            let list = of_server(kind, &[own]);
            assert_eq!(&*list.items[0].text, exposed);
            assert_eq!(list.has_interfaces, own.contains("resourceUri"));
        }
    }

    #[test]
    fn invalid_and_repeated_entries_are_left_out_and_named() {
        let valid = r#"{"name":"a","inputSchema":{"type":"object"}}"#;
        let list = of_server(
            ListKind::Tools,
            &[valid, r#"{"name":"b","inputSchema":{"type":"string"}}"#, valid],
        );
        assert_eq!(list.items.len(), 1);
        let left_out: Vec<(&str, &str)> = list
            .left_out
            .iter()
            .map(|left_out| (left_out.name.as_str(), left_out.reason.as_str()))
            .collect();
        assert_eq!(
            left_out,
            [
                ("demo__b", "`inputSchema` must have the type \"object\""),
                ("demo__a", "is listed more than once"),
            ]
        );
    }

    #[test]
    fn a_list_is_made_once_and_short_names_lead_back() {
        let lists = ExposedLists::default();
        let source = Arc::new(descriptors(
            ListKind::Tools,
            &[r#"{"name":"get.thing","_meta":{"ui":{"resourceUri":"ui://x"}}}"#],
        ));
        let server: Arc<str> = "demo".into();
        let get = |source: &Arc<Vec<Descriptor>>| {
            let make = || ExposedList::of_server(ListKind::Tools, Era::Legacy, "demo", source, 64);
            lists.get((&server, ListKind::Tools, Era::Legacy, 64), source, make, |_| {
                true
            })
        };
        let first = get(&source);
        assert!(Arc::ptr_eq(&first, &get(&source)));
        assert!(!Arc::ptr_eq(&first, &get(&Arc::new(Vec::clone(&source)))));
        let listed = names::listed_tool_name("demo", "get.thing");
        let (found, name) = lists.by_short_name(&listed).unwrap();
        assert_eq!((found.as_str(), &*name), ("demo", "get.thing"));
        assert_eq!(lists.servers_with_interfaces(Some("get.thing")), [found]);
        assert!(lists.servers_with_interfaces(Some("other")).is_empty());
    }
}
