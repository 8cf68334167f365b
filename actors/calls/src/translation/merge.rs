//! One list out of the lists of many servers, in pages. Pure.
//!
//! A page is made from the available lists: servers that did not answer in time are named in `_meta`, and never
//! delay or empty the page. A cursor says where the next page begins (server and place in its list), so it stays
//! good when servers come and go between two pages.

use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use troupe_protocol::error::Code;
use troupe_protocol::jsonrpc::edit::{self, json_string};
use troupe_protocol::mcp::ListKind;

use super::exposed_list::{ExposedList, LeftOut};

/// The key in `_meta` under which servers are listed that could not be asked.
pub const UNAVAILABLE_KEY: &str = "troupe/unavailable";
/// The key in `_meta` under which things are listed that their exposed names do not lead to.
pub const SHADOWED_KEY: &str = "troupe/shadowed";
/// The key in `_meta` under which things are listed that clients could not read.
pub const INVALID_KEY: &str = "troupe/invalid";

/// The most entries under each key; the rest is only counted.
const NOTES_MAX: usize = 100;

/// The bounds on one page.
#[derive(Debug, Clone, Copy)]
pub struct PageLimits {
    pub items_max: usize,
    /// How many bytes; a single larger thing still makes a page.
    pub bytes_max: usize,
}

impl Default for PageLimits {
    fn default() -> Self {
        Self {
            items_max: 1_000,
            bytes_max: 4 * 1024 * 1024,
        }
    }
}

/// What one server has of a kind: its own descriptors, or the list that clients are shown.
#[derive(Debug, Clone)]
pub struct ServerListing<List> {
    /// The server's name; the empty text for the built-in server, whose things keep their names.
    pub server: Arc<str>,
    /// Its list, or why the list is missing.
    pub items: Result<Arc<List>, MissingReason>,
    /// For how long the list counts; nothing if the server does not say.
    pub ttl: Option<Duration>,
}

impl<List> ServerListing<List> {
    /// Without saying how long it counts.
    pub fn of(server: &str, items: Result<Arc<List>, MissingReason>) -> Self {
        Self {
            server: server.into(),
            items,
            ttl: None,
        }
    }
}

/// For how long the shortest-lived of these lists counts; nothing if none says.
pub fn ttl<List>(listings: &[ServerListing<List>]) -> Option<Duration> {
    listings.iter().filter_map(|listing| listing.ttl).min()
}

/// Why a server's things are missing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MissingReason {
    pub code: Code,
    pub reason: String,
}

/// Where a page begins: at this place in this server's list.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct PagePosition {
    /// The server, as in [`ServerListing::server`].
    pub server: String,
    /// The place in its list.
    pub index: usize,
}

impl PagePosition {
    /// The position as a cursor, opaque to clients.
    pub fn to_cursor(&self) -> String {
        URL_SAFE_NO_PAD.encode(format!("{}:{}", self.index, self.server))
    }

    /// Reads a cursor; nothing if it is not one of ours.
    pub fn from_cursor(cursor: &str) -> Option<Self> {
        let text = String::from_utf8(URL_SAFE_NO_PAD.decode(cursor).ok()?).ok()?;
        let (index, server) = text.split_once(':')?;
        Some(Self {
            server: server.to_owned(),
            index: index.parse().ok()?,
        })
    }
}

/// A page of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListPage {
    /// The result object as JSON text: the list, `nextCursor` where there is more, `_meta` where something is missing.
    pub result: String,
    /// Whether something is missing, so that the page should be asked for again soon.
    pub is_incomplete: bool,
}

/// A page that begins at `start`. `listings` are sorted by server; `leads_to` says whether an exposed name leads to a server.
pub fn page(
    kind: ListKind,
    listings: &[ServerListing<ExposedList>],
    start: &PagePosition,
    limits: PageLimits,
    leads_to: impl Fn(&str, &str) -> bool,
) -> ListPage {
    page_of(kind.member(), listings, start, limits, leads_to)
}

/// As [`page`], with the entries in this member of the result.
pub fn page_of(
    member: &'static str,
    listings: &[ServerListing<ExposedList>],
    start: &PagePosition,
    limits: PageLimits,
    leads_to: impl Fn(&str, &str) -> bool,
) -> ListPage {
    let mut writer = PageWriter::new(member, limits);
    for listing in listings.iter().filter(|listing| *listing.server >= *start.server) {
        match &listing.items {
            Err(missing) => writer.note_missing(&listing.server, missing),
            Ok(list) => {
                let first = if *listing.server == *start.server {
                    start.index
                } else {
                    0
                };
                writer.push_items(&listing.server, list, first, &leads_to);
            }
        }
        if writer.next.is_some() {
            break;
        }
    }
    writer.finish()
}

/// Entries under one key of `_meta`: so many are written, and the rest is counted.
#[derive(Default)]
struct MetaNotes {
    written: Vec<String>,
    count: usize,
}

impl MetaNotes {
    fn push(&mut self, note: impl FnOnce() -> String) {
        self.count += 1;
        if self.written.len() < NOTES_MAX {
            self.written.push(note());
        }
    }

    fn to_members(&self, key: &str) -> Option<String> {
        let notes = self.written.join(",");
        (self.count > 0).then(|| format!(r#""{key}":[{notes}],"{key}_count":{}"#, self.count))
    }
}

struct PageWriter {
    member: &'static str,
    limits: PageLimits,
    items: String,
    count: usize,
    unavailable: MetaNotes,
    shadowed: MetaNotes,
    invalid: MetaNotes,
    next: Option<PagePosition>,
}

impl PageWriter {
    fn new(member: &'static str, limits: PageLimits) -> Self {
        Self {
            member,
            limits,
            items: String::new(),
            count: 0,
            unavailable: MetaNotes::default(),
            shadowed: MetaNotes::default(),
            invalid: MetaNotes::default(),
            next: None,
        }
    }

    fn note_missing(&mut self, server: &str, missing: &MissingReason) {
        self.unavailable.push(|| {
            let mut note = String::from(r#"{"server":"#);
            edit::push_string(&mut note, server);
            let _ = write!(note, r#","code":"{}","reason":"#, missing.code);
            edit::push_string(&mut note, &missing.reason);
            note.push('}');
            note
        });
    }

    fn push_items(
        &mut self,
        server: &str,
        list: &ExposedList,
        first: usize,
        leads_to: impl Fn(&str, &str) -> bool,
    ) {
        if first == 0 {
            for LeftOut { name, reason } in &list.left_out {
                let name = json_string(name);
                let reason = json_string(reason);
                self.invalid
                    .push(|| format!(r#"{{"name":{name},"reason":{reason}}}"#));
            }
        }
        for (index, item) in list.items.iter().enumerate().skip(first) {
            if self.count >= self.limits.items_max
                || (self.count > 0 && self.items.len() >= self.limits.bytes_max)
            {
                self.next = Some(PagePosition {
                    server: server.to_owned(),
                    index,
                });
                return;
            }
            match &item.name {
                Some(name) if !leads_to(name, server) => self.shadowed.push(|| json_string(name)),
                _ => self.push_item(&item.text),
            }
        }
    }

    fn push_item(&mut self, text: &str) {
        if self.count > 0 {
            self.items.push(',');
        }
        self.items.push_str(text);
        self.count += 1;
    }

    fn finish(self) -> ListPage {
        let mut result = format!(r#"{{"{}":[{}]"#, self.member, self.items);
        if let Some(next) = &self.next {
            let _ = write!(result, r#","nextCursor":"{}""#, next.to_cursor());
        }
        let notes = [
            (UNAVAILABLE_KEY, &self.unavailable),
            (SHADOWED_KEY, &self.shadowed),
            (INVALID_KEY, &self.invalid),
        ];
        let notes: Vec<String> = notes
            .into_iter()
            .filter_map(|(key, notes)| notes.to_members(key))
            .collect();
        if !notes.is_empty() {
            let _ = write!(result, r#","_meta":{{{}}}"#, notes.join(","));
        }
        result.push('}');
        ListPage {
            result,
            is_incomplete: self.unavailable.count > 0,
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::Value;
    use troupe_protocol::mcp::{Descriptor, Era};

    fn tool(name: &str) -> Descriptor {
        let raw = format!(r#"{{"name":"{name}", "inputSchema":{{"type":"object"}},"x":1e400}}"#);
        Descriptor::read(ListKind::Tools, &serde_json::from_str::<Box<_>>(&raw).unwrap()).unwrap()
    }

    fn listing(server: &str, tools: &[&str]) -> ServerListing<ExposedList> {
        let tools: Vec<Descriptor> = tools.iter().map(|name| tool(name)).collect();
        let list = match server {
            "" => ExposedList::of_builtin(&tools),
            _ => ExposedList::of_server(ListKind::Tools, Era::Legacy, server, &tools, 64),
        };
        ServerListing::of(server, Ok(Arc::new(list)))
    }

    fn down(server: &str) -> ServerListing<ExposedList> {
        let missing = MissingReason {
            code: Code::UpstreamTimeout,
            reason: "no answer \"yet\"".to_owned(),
        };
        ServerListing::of(server, Err(missing))
    }

    fn limits(items_max: usize) -> PageLimits {
        PageLimits {
            items_max,
            bytes_max: 1 << 20,
        }
    }

    fn names_of(page: &ListPage) -> (Vec<String>, Option<String>) {
        let result: Value = serde_json::from_str(&page.result.replace("1e400", "1")).unwrap();
        let names = result["tools"]
            .as_array()
            .unwrap()
            .iter()
            .map(|tool| tool["name"].as_str().unwrap().to_owned());
        (names.collect(), result["nextCursor"].as_str().map(str::to_owned))
    }

    #[test]
    fn tools_are_renamed_and_otherwise_untouched() {
        let listings = [listing("", &["find_tools"]), listing("time", &["now"])];
        let page = page(
            ListKind::Tools,
            &listings,
            &PagePosition::default(),
            limits(10),
            |_, _| true,
        );
        assert_eq!(
            page.result,
            r#"{"tools":[{"name":"find_tools", "inputSchema":{"type":"object"},"x":1e400},{"name":"time__now", "inputSchema":{"type":"object"},"x":1e400}]}"#
        );
        assert!(!page.is_incomplete);
    }

    #[test]
    fn an_invalid_tool_is_named_and_the_others_are_there() {
        let mut with_invalid = ExposedList::of_server(ListKind::Tools, Era::Legacy, "a", &[tool("x")], 64);
        with_invalid.push(Err("is odd".to_owned()), || "a__y".to_owned());
        let listings = [
            ServerListing::of("a", Ok(Arc::new(with_invalid))),
            listing("b", &["z"]),
        ];
        let first = page(
            ListKind::Tools,
            &listings,
            &PagePosition::default(),
            limits(1),
            |_, _| true,
        );
        assert_eq!(names_of(&first).0, ["a__x"]);
        assert!(!first.is_incomplete);
        let note =
            r#""_meta":{"troupe/invalid":[{"name":"a__y","reason":"is odd"}],"troupe/invalid_count":1}"#;
        assert!(first.result.contains(note), "{}", first.result);
        let start = PagePosition::from_cursor(&names_of(&first).1.unwrap()).unwrap();
        let second = page(ListKind::Tools, &listings, &start, limits(9), |_, _| true);
        assert_eq!(names_of(&second).0, ["b__z"]);
        assert!(
            !second.result.contains("troupe/invalid"),
            "only on the first page"
        );
    }

    #[test]
    fn a_missing_server_is_named_and_the_others_are_listed() {
        let listings = [listing("a", &["x"]), down("b"), listing("c", &["y"])];
        let page = page(
            ListKind::Tools,
            &listings,
            &PagePosition::default(),
            limits(10),
            |_, _| true,
        );
        assert_eq!(names_of(&page).0, ["a__x", "c__y"]);
        assert!(page.is_incomplete);
        let result: Value = serde_json::from_str(&page.result.replace("1e400", "1")).unwrap();
        assert_eq!(result["_meta"][UNAVAILABLE_KEY][0]["server"], "b");
        assert_eq!(result["_meta"][UNAVAILABLE_KEY][0]["code"], "T3003");
        assert_eq!(result["_meta"]["troupe/unavailable_count"], 1);
    }

    #[test]
    fn pages_hold_everything_once_even_when_servers_come_and_go() {
        let mut listings = vec![
            listing("a", &["1", "2", "3"]),
            listing("b", &[]),
            listing("c", &["4", "5"]),
        ];
        let mut seen = Vec::new();
        let mut start = PagePosition::default();
        let mut pages = 0;
        loop {
            let (names, cursor) = names_of(&page(ListKind::Tools, &listings, &start, limits(2), |_, _| true));
            seen.extend(names);
            pages += 1;
            let Some(cursor) = cursor else { break };
            start = PagePosition::from_cursor(&cursor).unwrap();
            listings.retain(|listing| &*listing.server != "b");
        }
        assert_eq!(seen, ["a__1", "a__2", "a__3", "c__4", "c__5"]);
        assert_eq!(pages, 3);
    }

    #[test]
    fn a_page_is_bounded_in_bytes_too() {
        let tiny = PageLimits {
            items_max: 100,
            bytes_max: 1,
        };
        let page = page(
            ListKind::Tools,
            &[listing("a", &["1", "2"])],
            &PagePosition::default(),
            tiny,
            |_, _| true,
        );
        assert_eq!(names_of(&page).0, ["a__1"]);
        assert!(names_of(&page).1.is_some());
    }

    #[test]
    fn shadowed_tools_are_left_out_and_named() {
        let listings = [listing("a", &["b__c", "d"])];
        let leads_to = |exposed: &str, _: &str| exposed != "a__b__c";
        let page = page(
            ListKind::Tools,
            &listings,
            &PagePosition::default(),
            limits(10),
            leads_to,
        );
        assert_eq!(names_of(&page).0, ["a__d"]);
        assert!(
            page.result.contains(r#""troupe/shadowed":["a__b__c"]"#),
            "{}",
            page.result
        );
    }

    #[test]
    fn only_our_own_cursors_are_read() {
        let position = PagePosition {
            server: "a".to_owned(),
            index: 7,
        };
        assert_eq!(PagePosition::from_cursor(&position.to_cursor()), Some(position));
        for foreign in ["", "x", "!!", "bm8", "LTE6YQ"] {
            assert_eq!(PagePosition::from_cursor(foreign), None, "{foreign:?}");
        }
    }
}
