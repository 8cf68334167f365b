//! What tools that see answer, as an observation. Pure.
//!
//! Known forms: Glazyr Viz's semantic tree (`semantic_tree`) and its flat list (`nodes`, with four numbers for a place), MCP
//! image blocks, and the snapshots of Playwright's server, which are lists in words.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use troupe_protocol::screen::ScreenRect;
use troupe_protocol::time::Timestamp;

use super::observation::{Observation, ObservedPart, Picture};

/// The address of a browser that has no page open.
pub const BLANK_PAGE: &str = "about:blank";
/// Most nodes that are read.
const NODES_MAX: usize = 20_000;
/// Deepest tree that is read.
const DEPTH_MAX: usize = 200;

/// What a tool has seen, and when it says that was.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ToolObservation {
    pub seen: Observation,
    /// When, if it says.
    pub at: Option<Timestamp>,
}

/// Why a result has no observation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PayloadError {
    /// The tool reported this error.
    Failed(String),
    /// The format of the result is unknown.
    UnknownFormat,
}

impl PayloadError {
    /// An error with the text that the tool returned, without a full stop: callers put the text into a sentence.
    fn failed(text: &str) -> Self {
        let text: String = text.trim().chars().take(300).collect();
        Self::Failed(match text.trim_end_matches('.') {
            "" => "no reason given".to_owned(),
            reason => reason.to_owned(),
        })
    }
}

/// Reads a `CallToolResult`.
///
/// # Errors
/// When the tool reported an error, or the format of the result is unknown.
pub fn read(result: &Value) -> Result<ToolObservation, PayloadError> {
    let blocks = result["content"]
        .as_array()
        .map(Vec::as_slice)
        .unwrap_or_default();
    let texts = || blocks.iter().filter_map(|block| block["text"].as_str());
    if result["isError"] == true {
        return Err(PayloadError::failed(&texts().collect::<Vec<_>>().join(" ")));
    }
    let mut answer = ToolObservation::default();
    let mut is_known = false;
    for block in blocks.iter().filter(|block| block["type"] == "image") {
        let bytes = block["data"].as_str().and_then(|data| STANDARD.decode(data).ok());
        if let Some(picture) = bytes.and_then(|bytes| Picture::of(bytes.into())) {
            answer.seen.picture = Some(picture);
            is_known = true;
        }
    }
    let structured = Some(&result["structuredContent"]).filter(|value| value.is_object());
    let parsed: Vec<Value> = texts()
        .filter_map(|text| serde_json::from_str(text).ok())
        .collect();
    for value in structured.into_iter().chain(&parsed) {
        is_known |= json(value, &mut answer)?;
    }
    if answer.seen.parts.is_empty() {
        for text in texts() {
            is_known |= snapshot(text, &mut answer.seen);
        }
    }
    if is_known {
        Ok(answer)
    } else {
        Err(PayloadError::UnknownFormat)
    }
}

fn json(value: &Value, answer: &mut ToolObservation) -> Result<bool, PayloadError> {
    if let Some(status) = value["status"].as_str()
        && matches!(status.to_lowercase().as_str(), "error" | "failed" | "unavailable")
    {
        let reason = ["message", "error", "reason"]
            .into_iter()
            .find_map(|name| value[name].as_str());
        return Err(match reason {
            Some(reason) => PayloadError::failed(reason),
            None => PayloadError::failed(&format!("status {status:?}")),
        });
    }
    let seen = &mut answer.seen;
    if let Some(url) = value["url"].as_str() {
        seen.url = Some(url.to_owned());
    }
    if let Some(title) = value["title"].as_str() {
        title.clone_into(&mut seen.title);
    }
    answer.at = moment(&value["timestamp"]).or(answer.at);
    if !value["semantic_tree"].is_null() {
        let roots = match &value["semantic_tree"] {
            Value::Array(roots) => roots.iter().collect(),
            root => vec![root],
        };
        for root in roots {
            tree(root, 0, seen);
        }
        return Ok(true);
    }
    let Some(nodes) = value["nodes"].as_array() else {
        return Ok(false);
    };
    for node in nodes.iter().take(NODES_MAX) {
        let rect = node["rect"]
            .as_array()
            .map(|rect| rect.iter().filter_map(Value::as_f64).collect::<Vec<_>>());
        let rect = rect.and_then(|rect| <[f64; 4]>::try_from(rect).ok());
        let label = node["label"].as_str().or(node["name"].as_str());
        add(
            seen,
            &node["role"],
            label.unwrap_or_default(),
            &node["value"],
            rect,
        );
    }
    Ok(true)
}

fn tree(node: &Value, depth: usize, seen: &mut Observation) {
    if depth > DEPTH_MAX || seen.parts.len() >= NODES_MAX {
        return;
    }
    let number = |name: &str| node["bounds"][name].as_f64();
    let rect = match (number("x"), number("y"), number("w"), number("h")) {
        (Some(x), Some(y), Some(w), Some(h)) => Some([x, y, w, h]),
        _ => None,
    };
    let role = node["role"].as_str().unwrap_or_default();
    let name = node["name"].as_str().unwrap_or_default();
    if matches!(role, "RootWebArea" | "document" | "window") {
        if seen.title.is_empty() {
            name.clone_into(&mut seen.title);
        }
        let size = rect.map(|[_, _, w, h]| (w.round() as i32, h.round() as i32));
        seen.viewport = seen.viewport.or(size.filter(|(w, h)| *w > 0 && *h > 0));
    } else {
        add(seen, &node["role"], name, &node["value"], rect);
    }
    for child in node["children"].as_array().into_iter().flatten() {
        tree(child, depth + 1, seen);
    }
}

fn add(seen: &mut Observation, role: &Value, name: &str, value: &Value, rect: Option<[f64; 4]>) {
    let role = match role.as_str().unwrap_or_default().to_lowercase().as_str() {
        "statictext" | "text" | "paragraph" => "text".to_owned(),
        other => other.to_owned(),
    };
    let rect = rect.map(|[x, y, width, height]| ScreenRect {
        x: x.round() as i32,
        y: y.round() as i32,
        width: width.round() as i32,
        height: height.round() as i32,
    });
    seen.parts.push(ObservedPart {
        role,
        name: name.to_owned(),
        value: value.as_str().map(str::to_owned),
        rect,
    });
}

/// Seconds or milliseconds since 1970, or RFC 3339.
fn moment(value: &Value) -> Option<Timestamp> {
    if let Some(text) = value.as_str() {
        return text.parse().ok();
    }
    let number = value.as_f64().filter(|number| *number > 1e9)?;
    let ms = if number > 1e11 { number } else { number * 1_000.0 };
    Some(Timestamp::from_unix_ms(ms as i64))
}

/// Lines as `- button "Send" [ref=e3]`, after `- Page URL: …` and `- Page Title: …`.
fn snapshot(text: &str, seen: &mut Observation) -> bool {
    let mut is_known = false;
    for line in text.lines().take(NODES_MAX) {
        let Some(line) = line.trim_start().strip_prefix("- ") else {
            continue;
        };
        if let Some(url) = line.strip_prefix("Page URL: ") {
            seen.url = Some(url.trim().to_owned());
            is_known = true;
            continue;
        }
        if let Some(title) = line.strip_prefix("Page Title: ") {
            title.trim().clone_into(&mut seen.title);
            continue;
        }
        let role: String = line.chars().take_while(char::is_ascii_alphabetic).collect();
        let rest = line[role.len()..].trim_start();
        if role.is_empty() || !(rest.is_empty() || rest.starts_with(['"', '[', ':', '/'])) {
            continue;
        }
        let (name, rest) = quoted(rest);
        let said = rest
            .split_once(": ")
            .map(|(_, said)| said.trim().trim_matches('"').to_owned());
        let is_field = matches!(role.as_str(), "textbox" | "searchbox" | "spinbutton" | "combobox");
        let (name, value) = match (name, said) {
            (Some(name), said) => (name, if is_field { said } else { None }),
            (None, Some(said)) => (said, None),
            (None, None) => (String::new(), None),
        };
        let role = if role == "paragraph" || role == "generic" {
            "text".to_owned()
        } else {
            role
        };
        seen.parts.push(ObservedPart {
            role,
            name,
            value,
            rect: None,
        });
    }
    is_known && (!seen.parts.is_empty() || seen.url.as_deref() == Some(BLANK_PAGE))
}

/// What stands in quotation marks at the beginning, and the rest.
fn quoted(text: &str) -> (Option<String>, &str) {
    let Some(inner) = text.strip_prefix('"') else {
        return (None, text);
    };
    let mut name = String::new();
    let mut is_escaped = false;
    for (at, c) in inner.char_indices() {
        match c {
            '\\' if !is_escaped => is_escaped = true,
            '"' if !is_escaped => return (Some(name), &inner[at + 1..]),
            c => {
                name.push(c);
                is_escaped = false;
            }
        }
    }
    (Some(name), "")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    fn text(text: &str) -> Value {
        json!({ "content": [{ "type": "text", "text": text }] })
    }

    fn names(answer: &ToolObservation) -> Vec<(&str, &str)> {
        let parts = answer.seen.parts.iter();
        parts
            .map(|part| (part.role.as_str(), part.name.as_str()))
            .collect()
    }

    #[test]
    fn a_semantic_tree_is_read_with_its_places() {
        let button = json!({"role": "button", "name": "Send", "bounds": {"x": 10, "y": 20.4, "w": 30, "h": 8}, "children": []});
        let root = json!({"role": "RootWebArea", "name": "Shop", "bounds": {"x": 0, "y": 0, "w": 800, "h": 600}, "scroll_x": 0,
            "scroll_y": 0, "children": [button]});
        let payload = json!({"status": "ok", "source": "shm", "latest_sequence": 4, "buffer_bytes": 1, "latency_ms": 7, "semantic_tree": root});
        let answer = read(&text(&payload.to_string())).unwrap();
        assert_eq!(
            (answer.seen.title.as_str(), answer.seen.viewport),
            ("Shop", Some((800, 600)))
        );
        assert_eq!(names(&answer), [("button", "Send")]);
        assert_eq!(
            answer.seen.parts[0].rect,
            Some(ScreenRect {
                x: 10,
                y: 20,
                width: 30,
                height: 8
            })
        );
    }

    #[test]
    fn a_picture_and_a_flat_list_are_read() {
        let jpeg = STANDARD.encode([0xff, 0xd8, 0xff, 0xe0, 1, 2]);
        let picture = json!({ "content": [{ "type": "image", "mimeType": "image/jpeg", "data": jpeg }] });
        assert_eq!(
            read(&picture).unwrap().seen.picture.unwrap().media_type,
            "image/jpeg"
        );
        let payload = json!({"timestamp": 1_770_000_000.5, "nodes": [{"id": 1, "rect": [1, 2, 3, 4], "role": "link", "label": "Home"}], "jitter_ms": 1});
        let answer = read(&text(&payload.to_string())).unwrap();
        assert_eq!(names(&answer), [("link", "Home")]);
        assert_eq!(answer.at, Some(Timestamp::from_unix_ms(1_770_000_000_500)));
    }

    #[test]
    fn a_snapshot_in_words_is_read() {
        let said = "### Page state\n- Page URL: http://a.example/\n- Page Title: A\n- Page Snapshot:\n```yaml\n\
            - generic [ref=e1]:\n  - heading \"Say \\\"hi\\\"\" [level=1] [ref=e2]\n  - textbox \"Name\" [ref=e3]: Ada\n  - paragraph [ref=e4]: Some words.\n```";
        let answer = read(&text(said)).unwrap();
        assert_eq!(answer.seen.url.as_deref(), Some("http://a.example/"));
        assert_eq!(
            names(&answer),
            [
                ("text", ""),
                ("heading", "Say \"hi\""),
                ("textbox", "Name"),
                ("text", "Some words.")
            ]
        );
        assert_eq!(answer.seen.parts[2].value.as_deref(), Some("Ada"));
    }

    #[test]
    fn tool_failures_and_unknown_results_are_reported() {
        let failed = |reason: &str| -> Result<ToolObservation, PayloadError> {
            Err(PayloadError::Failed(reason.to_owned()))
        };
        let with_text = json!({"isError": true, "content": [{"type": "text", "text": "No session."}]});
        assert_eq!(read(&with_text), failed("No session"));
        assert_eq!(read(&json!({ "isError": true })), failed("no reason given"));
        let status = |payload: &str| read(&text(payload));
        assert_eq!(
            status(r#"{"status": "error", "message": "quota"}"#),
            failed("quota")
        );
        assert_eq!(status(r#"{"status": "error"}"#), failed(r#"status "error""#));
        assert_eq!(read(&text("It is sunny.")), Err(PayloadError::UnknownFormat));
        assert_eq!(read(&Value::Null), Err(PayloadError::UnknownFormat));
    }

    proptest! {
        #[test]
        fn no_answer_makes_it_panic(said in "(- [a-z]{0,4} ?\"?[\\\\a\"é]{0,4}\"? ?:? ?.{0,5}\n){0,5}", json in "\\PC{0,60}") {
            let _ = read(&text(&format!("- Page URL: x\n{said}")));
            let _ = read(&text(&json));
        }
    }
}
