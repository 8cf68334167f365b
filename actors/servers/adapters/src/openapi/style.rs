//! Values of parameters in their styles (OpenAPI 3.1, "style values"; RFC 6570). Pure.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

/// Everything but what RFC 3986 calls unreserved.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~');
/// What has to be encoded in a query whose parameter allows reserved characters: what would end or split it.
const SPLITTING: &AsciiSet = &RESERVED
    .remove(b':')
    .remove(b'/')
    .remove(b'?')
    .remove(b'@')
    .remove(b'!')
    .remove(b'$')
    .remove(b'\'')
    .remove(b'(')
    .remove(b')')
    .remove(b'*')
    .remove(b',')
    .remove(b';');

/// The marks of Azure and GitHub for a parameter that is several segments of a path.
pub(super) const SLASH_EXTENSIONS: [&str; 2] = ["x-ms-skip-url-encoding", "x-multi-segment"];
/// What has to be encoded in such a parameter.
const IN_SEGMENTS: &AsciiSet = &SPLITTING.add(b'?').add(b';');

/// Where a parameter goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::EnumString, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub(super) enum ParameterLocation {
    Path,
    Query,
    Header,
    Cookie,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::EnumString)]
#[strum(serialize_all = "camelCase")]
enum StyleKind {
    Simple,
    Label,
    Matrix,
    Form,
    SpaceDelimited,
    PipeDelimited,
    /// Of Swagger 2.0 alone.
    TabDelimited,
    DeepObject,
}

/// How a value is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ParameterStyle {
    kind: StyleKind,
    explode: bool,
    is_json: bool,
    pub allows_reserved: bool,
}

impl ParameterStyle {
    /// As members of forms are written that say nothing else.
    pub const FORM: Self = Self {
        kind: StyleKind::Form,
        explode: true,
        is_json: false,
        allows_reserved: false,
    };

    /// The style that the parameter names, or the default of its place. A parameter with `content` has that media type.
    pub fn read(parameter: &Value, place: ParameterLocation, media_type: Option<&str>) -> Self {
        let default = match place {
            ParameterLocation::Path | ParameterLocation::Header => StyleKind::Simple,
            ParameterLocation::Query | ParameterLocation::Cookie => StyleKind::Form,
        };
        let kind = parameter["style"].as_str().and_then(|style| style.parse().ok());
        let kind = kind.unwrap_or(default);
        let explode = parameter["explode"].as_bool();
        Self {
            kind,
            explode: explode.unwrap_or(matches!(kind, StyleKind::Form | StyleKind::DeepObject)),
            is_json: media_type.is_some_and(|media_type| media_type.contains("json")),
            allows_reserved: SLASH_EXTENSIONS
                .iter()
                .chain(&["allowReserved"])
                .any(|name| parameter[name] == true),
        }
    }

    /// Whether the members of an object are written under names of their own.
    pub fn spreads_members(self) -> bool {
        self.explode && !self.is_json && self.kind != StyleKind::DeepObject
    }

    /// The value as names and values of a query or cookie, encoded.
    pub fn pairs(self, name: &str, value: &Value) -> Vec<(String, String)> {
        let set = if self.allows_reserved { SPLITTING } else { RESERVED };
        let encoded = |text: &str| utf8_percent_encode(text, set).to_string();
        let key = encoded(name);
        let delimiter = match self.kind {
            StyleKind::SpaceDelimited => "%20",
            StyleKind::PipeDelimited => "%7C",
            StyleKind::TabDelimited => "%09",
            _ => ",",
        };
        match value {
            _ if self.is_json => vec![(key, encoded(&value.to_string()))],
            _ if self.kind == StyleKind::DeepObject => {
                let mut pairs = Vec::new();
                deep(&key, value, &encoded, &mut pairs);
                pairs
            }
            Value::Array(items) if self.explode => {
                let pair = |item| (key.clone(), encoded(&text_of(item)));
                items.iter().map(pair).collect()
            }
            Value::Object(members) if self.explode => {
                let pair = |(name, value): (&String, &Value)| (encoded(name), encoded(&text_of(value)));
                members.iter().map(pair).collect()
            }
            value => vec![(key, parts(value, &encoded).join(delimiter))],
        }
    }

    /// The value as a part of a path, encoded.
    pub fn in_path(self, name: &str, value: &Value) -> String {
        let set = if self.allows_reserved {
            IN_SEGMENTS
        } else {
            RESERVED
        };
        let encoded = |text: &str| utf8_percent_encode(text, set).to_string();
        if self.is_json {
            return encoded(&value.to_string());
        }
        let key = encoded(name);
        let named: Vec<String> = match value {
            Value::Object(members) => members
                .iter()
                .map(|(name, value)| format!("{}={}", encoded(name), encoded(&text_of(value))))
                .collect(),
            Value::Array(items) if self.kind == StyleKind::Matrix => items
                .iter()
                .map(|item| format!("{key}={}", encoded(&text_of(item))))
                .collect(),
            value => parts(value, &encoded),
        };
        let is_compound = value.is_array() || value.is_object();
        let joined = |delimiter: &str| {
            if self.explode {
                named.join(delimiter)
            } else {
                parts(value, &encoded).join(",")
            }
        };
        match self.kind {
            StyleKind::Label => format!(".{}", joined(".")),
            StyleKind::Matrix if is_compound && self.explode => format!(";{}", joined(";")),
            StyleKind::Matrix => format!(";{key}={}", parts(value, &encoded).join(",")),
            _ => joined(","),
        }
    }

    /// The value as that of a header.
    pub fn in_header(self, value: &Value) -> String {
        match value {
            _ if self.is_json => value.to_string(),
            Value::Object(members) if self.explode => {
                let named = members
                    .iter()
                    .map(|(name, value)| format!("{name}={}", text_of(value)));
                named.collect::<Vec<_>>().join(",")
            }
            value => parts(value, &str::to_owned).join(","),
        }
    }
}

/// `name[member]=value`, for members of members too. The specification leaves lists open; services that take this style
/// read `name[]=value`, and `name[0][member]=value` for objects.
fn deep(key: &str, value: &Value, encoded: &impl Fn(&str) -> String, pairs: &mut Vec<(String, String)>) {
    match value {
        Value::Object(members) => {
            for (name, value) in members {
                deep(&format!("{key}%5B{}%5D", encoded(name)), value, encoded, pairs);
            }
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                let key = match item {
                    Value::Object(_) | Value::Array(_) => format!("{key}%5B{index}%5D"),
                    _ => format!("{key}%5B%5D"),
                };
                deep(&key, item, encoded, pairs);
            }
        }
        value => pairs.push((key.to_owned(), encoded(&text_of(value)))),
    }
}

/// The items of a list, the names and values of an object, or the value itself.
fn parts(value: &Value, encoded: &impl Fn(&str) -> String) -> Vec<String> {
    match value {
        Value::Array(items) => items.iter().map(|item| encoded(&text_of(item))).collect(),
        Value::Object(members) => members
            .iter()
            .flat_map(|(name, value)| [encoded(name), encoded(&text_of(value))])
            .collect(),
        value => vec![encoded(&text_of(value))],
    }
}

/// A value as text: what has parts of its own is written as JSON.
pub(super) fn text_of(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn style(kind: &str, explode: bool) -> ParameterStyle {
        ParameterStyle::read(
            &json!({"style": kind, "explode": explode}),
            ParameterLocation::Query,
            None,
        )
    }

    fn query(style: ParameterStyle, value: &Value) -> String {
        let pairs = style.pairs("color", value).into_iter();
        let written: Vec<String> = pairs.map(|(name, value)| format!("{name}={value}")).collect();
        written.join("&")
    }

    /// The table of examples in the specification, "style examples".
    #[test]
    fn values_are_written_as_the_specification_shows() {
        let array = json!(["blue", "black", "brown"]);
        let object = json!({"R": 100, "G": 200, "B": 150});
        for (kind, explode, in_array, in_object) in [
            (
                "matrix",
                false,
                ";color=blue,black,brown",
                ";color=R,100,G,200,B,150",
            ),
            (
                "matrix",
                true,
                ";color=blue;color=black;color=brown",
                ";R=100;G=200;B=150",
            ),
            ("label", false, ".blue,black,brown", ".R,100,G,200,B,150"),
            ("label", true, ".blue.black.brown", ".R=100.G=200.B=150"),
            ("simple", false, "blue,black,brown", "R,100,G,200,B,150"),
            ("simple", true, "blue,black,brown", "R=100,G=200,B=150"),
        ] {
            let style = style(kind, explode);
            assert_eq!(style.in_path("color", &array), in_array, "{kind} {explode}");
            assert_eq!(style.in_path("color", &object), in_object, "{kind} {explode}");
        }
        for (kind, explode, in_array, in_object) in [
            ("form", false, "color=blue,black,brown", "color=R,100,G,200,B,150"),
            (
                "form",
                true,
                "color=blue&color=black&color=brown",
                "R=100&G=200&B=150",
            ),
            (
                "spaceDelimited",
                false,
                "color=blue%20black%20brown",
                "color=R%20100%20G%20200%20B%20150",
            ),
            (
                "pipeDelimited",
                false,
                "color=blue%7Cblack%7Cbrown",
                "color=R%7C100%7CG%7C200%7CB%7C150",
            ),
        ] {
            let style = style(kind, explode);
            assert_eq!(query(style, &array), in_array, "{kind} {explode}");
            assert_eq!(query(style, &object), in_object, "{kind} {explode}");
        }
        let deep = style("deepObject", true);
        let members = "color%5BR%5D=100&color%5BG%5D=200&color%5BB%5D=150";
        assert_eq!(query(deep, &object), members);
        assert_eq!(
            query(deep, &array),
            "color%5B%5D=blue&color%5B%5D=black&color%5B%5D=brown"
        );
        assert_eq!(query(deep, &json!([{"a": 1}])), "color%5B0%5D%5Ba%5D=1");
        assert_eq!(
            style("matrix", false).in_path("color", &json!("blue")),
            ";color=blue"
        );
        assert_eq!(style("label", false).in_path("color", &json!("blue")), ".blue");
    }

    #[test]
    fn nothing_in_a_value_can_leave_its_place() {
        let simple = style("simple", false);
        assert_eq!(simple.in_path("id", &json!("../a?b#c/d")), "..%2Fa%3Fb%23c%2Fd");
        assert_eq!(
            query(ParameterStyle::FORM, &json!("a&b=c d")),
            "color=a%26b%3Dc%20d"
        );
        let reserved = ParameterStyle::read(&json!({"allowReserved": true}), ParameterLocation::Query, None);
        assert_eq!(query(reserved, &json!("a/b&c#d")), "color=a/b%26c%23d");
        let json = ParameterStyle::read(&json!({}), ParameterLocation::Query, Some("application/json"));
        assert_eq!(query(json, &json!({"a": [1]})), "color=%7B%22a%22%3A%5B1%5D%7D");
    }
}
