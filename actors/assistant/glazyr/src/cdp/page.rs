//! Converts the answers of DevTools about a page into an observation. Pure.

use std::collections::{HashMap, HashSet};

use serde_json::Value;
use troupe_protocol::screen::ScreenRect;

use super::super::context::is_told;
use super::super::observation::{Observation, ObservedPart};
use super::super::redaction::{REDACTED, redact};

/// Most nodes of a page that are read; the rest is left out.
const NODES_MAX: usize = 50_000;

/// The browser's id of a DOM node.
pub type NodeNumber = i64;

/// The secret nodes of a page.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SecretNodes {
    /// Nodes whose value is secret, but not their name: password fields.
    pub entered: HashSet<NodeNumber>,
    /// Nodes whose whole content is secret.
    pub hidden: HashSet<NodeNumber>,
    /// Texts that are secret wherever the page repeats them.
    pub texts: Vec<String>,
}

impl SecretNodes {
    /// Adds an element with all its descendants, from the answer to `DOM.describeNode`.
    pub fn hide(&mut self, node: &Value) {
        let mut waiting = vec![node];
        while let Some(node) = waiting.pop() {
            self.hidden.extend(node["backendNodeId"].as_i64());
            if let Some(text) = node["nodeValue"].as_str().filter(|text| !text.trim().is_empty()) {
                self.texts.push(text.to_owned());
            }
            for below in ["children", "shadowRoots", "pseudoElements"] {
                waiting.extend(node[below].as_array().into_iter().flatten());
            }
        }
    }
}

/// The accessibility tree of a page, without positions.
#[derive(Debug, Clone, PartialEq)]
pub struct AccessibilityTree {
    title: String,
    url: Option<String>,
    parts: Vec<(ObservedPart, Option<NodeNumber>)>,
    /// What secret fields hold.
    texts: Vec<String>,
}

struct AccessibilityNode<'a> {
    value: &'a Value,
    is_hidden: bool,
    is_in_field: bool,
    /// The part for the unnamed message that contains the node.
    message: Option<usize>,
}

impl AccessibilityTree {
    /// Reads the answer to `Accessibility.getFullAXTree`.
    pub fn read(tree: &Value, secrets: &SecretNodes) -> Option<Self> {
        let nodes = tree["nodes"].as_array()?;
        let by_id: HashMap<&str, &Value> = nodes
            .iter()
            .take(NODES_MAX)
            .filter_map(|node| Some((node["nodeId"].as_str()?, node)))
            .collect();
        let root = nodes.first()?;
        let mut page = Self {
            title: text(&root["name"]),
            url: property(root, "url").and_then(|url| url.as_str().map(str::to_owned)),
            parts: Vec::new(),
            texts: Vec::new(),
        };
        let mut waiting = vec![AccessibilityNode {
            value: root,
            is_hidden: false,
            is_in_field: false,
            message: None,
        }];
        let mut seen = HashSet::new();
        while let Some(node) = waiting.pop() {
            if !seen.insert(std::ptr::from_ref(node.value)) {
                continue; // a tree that is none
            }
            let number = node.value["backendDOMNodeId"].as_i64();
            let is = |set: &HashSet<NodeNumber>| number.is_some_and(|number| set.contains(&number));
            let is_hidden = node.is_hidden || is(&secrets.hidden);
            let role = role(node.value);
            let position = page.parts.len();
            page.take(
                node.value,
                &role,
                number,
                is_hidden,
                is(&secrets.entered),
                node.is_in_field,
            );
            let message = page.name_message(position, node.message);
            let is_in_field =
                node.is_in_field || matches!(role.as_str(), "textbox" | "searchbox" | "spinbutton");
            let below = node.value["childIds"].as_array().into_iter().flatten().rev();
            let below = below.filter_map(|id| by_id.get(id.as_str()?).copied());
            waiting.extend(below.map(|value| AccessibilityNode {
                value,
                is_hidden,
                is_in_field,
                message,
            }));
        }
        Some(page)
    }

    /// Browsers do not name a message after its content, so its texts become its name. Returns the message around the children of the
    /// part at `position`.
    fn name_message(&mut self, position: usize, around: Option<usize>) -> Option<usize> {
        let (earlier, [(part, _)]) = self.parts.split_at_mut(position) else {
            return around;
        };
        if part.role == "text"
            && let Some(message) = around
        {
            earlier[message].0.name.extend([" ", &part.name]);
        }
        let is_message = matches!(part.role.as_str(), "alert" | "alertdialog" | "dialog" | "status");
        (is_message && part.name.is_empty())
            .then_some(position)
            .or(around)
    }

    fn take(
        &mut self,
        node: &Value,
        role: &str,
        number: Option<NodeNumber>,
        is_hidden: bool,
        is_entered_secret: bool,
        is_in_field: bool,
    ) {
        let is_text = role == "text";
        if node["ignored"] == true || !(is_told(role) || is_text) || (is_text && is_in_field) {
            return;
        }
        let mut part = ObservedPart {
            role: role.to_owned(),
            name: text(&node["name"]),
            value: Some(text(&node["value"])).filter(|value| !value.is_empty()),
            rect: None,
        };
        if part.value.is_none() {
            part.value = match property(node, "checked").and_then(Value::as_str) {
                Some("true") => Some("checked".to_owned()),
                Some("false") => Some("not checked".to_owned()),
                _ => None,
            };
        }
        if is_hidden || is_entered_secret {
            self.texts.extend(part.value.take());
            part.value = Some(REDACTED.to_owned());
        }
        if is_hidden {
            self.texts
                .push(std::mem::replace(&mut part.name, REDACTED.to_owned()));
            part.value = None;
        }
        self.parts.push((part, number));
    }

    /// All of it, without what is secret.
    pub fn observed(self, layout: &PageLayout, secrets: &SecretNodes) -> Observation {
        let placed = self.parts.into_iter().map(|(part, number)| ObservedPart {
            rect: number.and_then(|number| layout.places.get(&number).copied()),
            ..part
        });
        let mut seen = Observation {
            url: self.url,
            title: self.title,
            parts: placed.collect(),
            viewport: Some(layout.viewport),
            ..Observation::default()
        };
        redact(&mut seen, &[secrets.texts.as_slice(), &self.texts].concat());
        seen
    }
}

fn role(node: &Value) -> String {
    match node["role"]["value"].as_str().unwrap_or_default() {
        "StaticText" => "text".to_owned(),
        other => other.to_lowercase(),
    }
}

fn text(value: &Value) -> String {
    match &value["value"] {
        Value::String(text) => text.clone(),
        Value::Number(number) => number.to_string(),
        _ => String::new(),
    }
}

fn property<'a>(node: &'a Value, name: &str) -> Option<&'a Value> {
    let properties = node["properties"].as_array()?;
    let property = properties.iter().find(|property| property["name"] == name)?;
    Some(&property["value"]["value"])
}

/// Where the nodes of a page are, and how much of it can be seen at once.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct PageLayout {
    /// The place of each node that has one.
    pub places: HashMap<NodeNumber, ScreenRect>,
    /// Width and height, in CSS pixels.
    pub viewport: (i32, i32),
    /// The fields with secret values.
    pub secret_fields: HashSet<NodeNumber>,
}

impl PageLayout {
    /// Reads the answers to `DOMSnapshot.captureSnapshot` and `AccessibilityTree.getLayoutMetrics`.
    pub fn read(snapshot: &Value, metrics: &Value) -> Option<Self> {
        let size = |viewport: &str, name: &str| metrics[viewport][name].as_f64();
        let width = size("cssLayoutViewport", "clientWidth")?;
        let height = size("cssLayoutViewport", "clientHeight")?;
        // The snapshot counts in pixels of the device.
        let scale = size("layoutViewport", "clientWidth")
            .map_or(1.0, |device| device / width.max(1.0))
            .max(0.01);
        let document = &snapshot["documents"][0];
        let nodes = &document["nodes"];
        let layout = &document["layout"];
        let numbers = nodes["backendNodeId"].as_array()?;
        let scrolled = |name: &str| document[name].as_f64().unwrap_or_default();
        let left = scrolled("scrollOffsetX");
        let top = scrolled("scrollOffsetY");
        let boxes = layout["nodeIndex"]
            .as_array()?
            .iter()
            .zip(layout["bounds"].as_array()?);
        let places = boxes.take(NODES_MAX).filter_map(|(index, bounds)| {
            let number = numbers.get(usize::try_from(index.as_u64()?).ok()?)?.as_i64()?;
            let bounds: Vec<f64> = bounds.as_array()?.iter().filter_map(Value::as_f64).collect();
            let [x, y, width, height] = bounds[..] else {
                return None;
            };
            let css = |device: f64| (device / scale).round() as i32;
            Some((
                number,
                ScreenRect {
                    x: css(x - left),
                    y: css(y - top),
                    width: css(width),
                    height: css(height),
                },
            ))
        });
        let strings = snapshot["strings"].as_array()?;
        let text = |index: &Value| strings.get(usize::try_from(index.as_u64()?).ok()?)?.as_str();
        let attributes = nodes["attributes"].as_array().into_iter().flatten();
        let secret_fields = attributes.zip(numbers).filter_map(|(attributes, number)| {
            let attributes: Vec<&str> = attributes.as_array()?.iter().filter_map(text).collect();
            let is_secret = attributes
                .chunks(2)
                .any(|pair| matches!(pair, [name, value] if is_secret(name, value)));
            is_secret.then(|| number.as_i64())?
        });
        Some(Self {
            places: places.collect(),
            viewport: (width.round() as i32, height.round() as i32),
            secret_fields: secret_fields.collect(),
        })
    }
}

/// Whether an attribute says that what is entered is a password, a one-time code, or from a card.
fn is_secret(attribute: &str, value: &str) -> bool {
    let value = value.to_lowercase();
    match attribute {
        "type" => value == "password",
        "autocomplete" => value
            .split_whitespace()
            .any(|token| token.ends_with("password") || token == "one-time-code" || token.starts_with("cc-")),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    fn node(id: &str, role: &str, name: &str, number: i64, below: &[&str]) -> Value {
        json!({"nodeId": id, "ignored": false, "role": {"value": role}, "name": {"value": name}, "backendDOMNodeId": number,
            "childIds": below})
    }

    /// As Chromium answers for a page with two buttons, a secret account and a password, scrolled by 100 on a screen of
    /// two device pixels for one of CSS.
    fn answers() -> (Value, Value, Value) {
        let mut password = node("5", "textbox", "Password", 5, &["6"]);
        password["value"] = json!({"value": "••••"});
        let tree = json!({"nodes": [
            node("1", "RootWebArea", "Shop", 1, &["2", "3", "5", "7"]),
            node("2", "button", "Pay from 4711", 2, &["4"]),
            node("3", "generic", "", 3, &["8"]),
            node("4", "StaticText", "Pay from 4711", 4, &["9"]),
            password,
            node("6", "StaticText", "••••", 6, &[]),
            node("7", "button", "Send", 7, &["1"]),
            node("8", "StaticText", "4711", 8, &[]),
            node("9", "InlineTextBox", "Pay from 4711", 0, &[]),
        ]});
        let snapshot = json!({"strings": ["type", "PassWord", "id", "pw"], "documents": [{"scrollOffsetX": 0, "scrollOffsetY": 200,
            "nodes": {"backendNodeId": [1, 7, 5], "attributes": [[], [], [2, 3, 0, 1]]},
            "layout": {"nodeIndex": [1, 2, 99], "bounds": [[20, 400, 200, 40], [0, 0, 1, 1], [0, 0, 1, 1]]}}]});
        let metrics = json!({"layoutViewport": {"clientWidth": 2000}, "cssLayoutViewport": {"clientWidth": 1000, "clientHeight": 600}});
        (tree, snapshot, metrics)
    }

    #[test]
    fn page_is_read_with_positions_and_without_secrets() {
        let (tree, snapshot, metrics) = answers();
        let layout = PageLayout::read(&snapshot, &metrics).unwrap();
        assert_eq!(layout.viewport, (1000, 600));
        let mut secrets = SecretNodes::default();
        secrets.hide(&json!({"backendNodeId": 3, "children": [{"backendNodeId": 8, "nodeValue": "4711"}]}));
        secrets.entered.clone_from(&layout.secret_fields);
        let seen = AccessibilityTree::read(&tree, &secrets)
            .unwrap()
            .observed(&layout, &secrets);
        let told: Vec<_> = seen
            .parts
            .iter()
            .map(|part| (part.role.as_str(), part.name.as_str(), part.value.as_deref()))
            .collect();
        assert_eq!(
            told,
            [
                ("button", "Pay from [redacted]", None),
                ("text", "Pay from [redacted]", None),
                ("text", "[redacted]", None),
                ("textbox", "Password", Some("[redacted]")),
                ("button", "Send", None),
            ]
        );
        let place = ScreenRect {
            x: 10,
            y: 100,
            width: 100,
            height: 20,
        };
        assert_eq!(seen.parts[4].rect, Some(place));
        assert_eq!(seen.title, "Shop");
    }

    proptest! {
        #[test]
        fn no_answer_makes_it_panic(at in 0usize..30, with in prop_oneof![Just(Value::Null), Just(json!(-1)), Just(json!("x")), Just(json!([1e300, "a"]))]) {
            let (tree, snapshot, metrics) = answers();
            let mut all = json!([tree, snapshot, metrics]);
            let mut places = Vec::new();
            pointers(&all, String::new(), &mut places);
            let place = &places[at * places.len() / 30];
            *all.pointer_mut(place).unwrap() = with;
            let layout = PageLayout::read(&all[1], &all[2]).unwrap_or_default();
            if let Some(page) = AccessibilityTree::read(&all[0], &SecretNodes::default()) {
                let _ = page.observed(&layout, &SecretNodes::default());
            }
        }
    }

    fn pointers(value: &Value, here: String, all: &mut Vec<String>) {
        match value {
            Value::Array(items) => (0..)
                .zip(items)
                .for_each(|(n, item)| pointers(item, format!("{here}/{n}"), all)),
            Value::Object(members) => members
                .iter()
                .for_each(|(name, item)| pointers(item, format!("{here}/{name}"), all)),
            _ => {}
        }
        all.push(here);
    }
}
