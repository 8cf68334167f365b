//! A setup as TOML files: reading and writing them, and finding the line of a value.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde_json::{Map, Value, json};
use troupe_protocol::setup::{Setup, SetupFile};
use troupe_protocol::text::without_byte_order_mark;
use troupe_secrets::sensitive::{MASKED_CREDENTIAL, without_credentials};

use crate::{ObjectId, SINGLE_TABLES, SetupError};

const FAULTS_SHOWN_MAX: usize = 10;
/// The only key of a table that stands for a JSON value which TOML lacks, such as `null`.
const JSON_KEY: &str = "$json";

static SCHEMA: LazyLock<Value> = LazyLock::new(Setup::json_schema);

/// What is wrong, and the path of the value from the top of its file.
pub(super) struct FileFault {
    pub path: Vec<String>,
    pub text: String,
    /// The name that matches nothing, if that is the fault.
    pub unknown_name: Option<String>,
}

impl FileFault {
    pub fn at(path: &[&str], text: impl ToString) -> Self {
        Self {
            path: path.iter().map(|part| (*part).to_owned()).collect(),
            text: text.to_string(),
            unknown_name: None,
        }
    }

    pub fn of_unknown_name(path: &[&str], text: String, name: &str) -> Self {
        Self {
            unknown_name: Some(name.to_owned()),
            ..Self::at(path, text)
        }
    }
}

/// Files that were read.
#[derive(Default)]
pub(super) struct ParsedFiles {
    files: Vec<SetupFile>,
    /// The position of the file that has an object.
    places: BTreeMap<ObjectId, usize>,
}

impl ParsedFiles {
    pub fn read(files: Vec<SetupFile>) -> Result<(Self, Setup), SetupError> {
        let mut read = Self::default();
        let mut merged = Map::new();
        for (position, mut file) in files.into_iter().enumerate() {
            file.text = without_byte_order_mark(&file.text).replace("\r\n", "\n");
            let table: toml::Table = file.text.parse().map_err(|error: toml::de::Error| {
                let line = line_at(&file.text, error.span().map_or(0, |span| span.start));
                let text = file.text.lines().nth(line.saturating_sub(1)).unwrap_or_default();
                let advice = if text.contains('\\') {
                    "; text with backslashes needs single quotes"
                } else {
                    ""
                };
                let message = printable(error.message());
                SetupError::Invalid(format!("{}:{line}: {message}{advice}", file.name))
            })?;
            let value = to_json(toml::Value::Table(table));
            let mut faults = Vec::new();
            check_keys(&value, &SCHEMA, &mut Vec::new(), &mut faults);
            if faults.is_empty() {
                faults.extend(typed(&value).err());
            }
            let valid = if faults.is_empty() {
                value.as_object()
            } else {
                None
            };
            let tables = valid.into_iter().flatten();
            let mut repeated = Vec::new();
            for (table, objects) in tables {
                let names = if SINGLE_TABLES.contains(&table.as_str()) {
                    vec![String::new()]
                } else {
                    objects
                        .as_object()
                        .into_iter()
                        .flat_map(Map::keys)
                        .cloned()
                        .collect()
                };
                for name in names {
                    if let Some(other) = read.places.insert((table.clone(), name.clone()), position) {
                        repeated.push(FileFault::at(
                            &[table, &name],
                            format!("is also in {}", read.files[other].name),
                        ));
                    }
                }
                if let (Value::Object(all), Value::Object(own)) =
                    (merged.entry(table).or_insert(json!({})), objects)
                {
                    all.extend(own.clone());
                }
            }
            faults.extend(repeated);
            if !faults.is_empty() {
                return Err(error_of(
                    faults.len(),
                    faults.iter().map(|fault| describe(&file, fault)),
                ));
            }
            read.files.push(file);
        }
        let setup = typed(&merged.into()).map_err(|fault| SetupError::Invalid(fault.text))?;
        Ok((read, setup))
    }

    pub fn have_masks(&self) -> bool {
        self.files
            .iter()
            .any(|file| file.text.contains(MASKED_CREDENTIAL))
    }

    pub fn has(&self, id: &ObjectId) -> bool {
        self.places.contains_key(id)
    }

    pub fn ids(&self) -> impl Iterator<Item = &ObjectId> {
        self.places.keys()
    }

    /// The fault with its file and line, if the files have its object.
    pub fn describe(&self, fault: &FileFault) -> String {
        let part = |position: usize| fault.path.get(position).cloned().unwrap_or_default();
        match self
            .places
            .get(&(part(0), part(1)))
            .or(self.places.get(&(part(0), String::new())))
        {
            Some(position) => describe(&self.files[*position], fault),
            None => format!("{}: {}", dotted(&fault.path), printable(&fault.text)),
        }
    }

    pub fn error(&self, faults: &[FileFault]) -> SetupError {
        error_of(faults.len(), faults.iter().map(|fault| self.describe(fault)))
    }
}

fn error_of(count: usize, lines: impl Iterator<Item = String>) -> SetupError {
    let more = (count > FAULTS_SHOWN_MAX).then(|| format!("and {} more", count - FAULTS_SHOWN_MAX));
    SetupError::Invalid(
        lines
            .take(FAULTS_SHOWN_MAX)
            .chain(more)
            .collect::<Vec<_>>()
            .join("\n"),
    )
}

pub(super) fn typed(value: &Value) -> Result<Setup, FileFault> {
    let text = value.to_string();
    serde_path_to_error::deserialize(&mut serde_json::Deserializer::from_str(&text)).map_err(|error| {
        let path = error.path().iter().map(|part| match part {
            serde_path_to_error::Segment::Seq { index } => index.to_string(),
            other => other.to_string(),
        });
        let mut text = error.inner().to_string();
        // A value in the wrong place may be a credential that no name gives away.
        if text.starts_with("invalid type")
            && let (Some(start), Some(end)) = (text.find(['"', '`']), text.rfind(", expected"))
            && start < end
        {
            text = format!("{}{}", text[..start].trim_end(), &text[end..]);
        }
        // The position is that in the JSON text.
        FileFault {
            unknown_name: None,
            path: path.collect(),
            text: text
                .rsplit_once(" at line ")
                .map_or(&*text, |(text, _)| text)
                .to_owned(),
        }
    })
}

fn check_keys(value: &Value, schema: &Value, path: &mut Vec<String>, faults: &mut Vec<FileFault>) {
    if let Some(named) = schema["$ref"]
        .as_str()
        .and_then(|reference| SCHEMA.pointer(&reference[1..]))
    {
        return check_keys(value, named, path, faults);
    }
    if let Some(choice) = schema["oneOf"]
        .as_array()
        .into_iter()
        .flatten()
        .find(|choice| choice["$ref"].is_string())
    {
        return check_keys(value, choice, path, faults);
    }
    let members: Vec<(String, &Value, &Value)> = match value {
        Value::Array(items) => items
            .iter()
            .enumerate()
            .map(|(index, item)| (index.to_string(), item, &schema["items"]))
            .collect(),
        Value::Object(members) => {
            let schema_of = |key: &String| {
                schema["properties"]
                    .get(key)
                    .unwrap_or(&schema["additionalProperties"])
            };
            members
                .iter()
                .map(|(key, member)| (key.clone(), member, schema_of(key)))
                .collect()
        }
        _ => return,
    };
    for (key, member, own) in members {
        path.push(key.clone());
        if *own == Value::Bool(false) {
            let known = schema["properties"].as_object().into_iter().flat_map(Map::keys);
            faults.push(FileFault {
                unknown_name: None,
                path: path.clone(),
                text: unknown_key(&key, &Vec::from_iter(known.map(String::as_str))),
            });
        } else if own.is_object() {
            check_keys(member, own, path, faults);
        }
        path.pop();
    }
}

/// The closest key misleads unless it is similar.
fn unknown_key(key: &str, known: &[&str]) -> String {
    let is_similar = |known: &&str| {
        strsim::osa_distance(key, known) * 3 <= key.len() || known.ends_with(&format!("_{key}"))
    };
    match closest(key, known.iter().copied().filter(is_similar)) {
        advice if advice.is_empty() => format!("unknown key; the known keys are {}", known.join(", ")),
        advice => format!("unknown key{advice}"),
    }
}

fn describe(file: &SetupFile, fault: &FileFault) -> String {
    let mut start = 0;
    let document = toml_edit::Document::parse(file.text.as_str());
    let mut item = document.as_ref().ok().map(|document| document.as_item());
    for part in &fault.path {
        let Some(parent) = item else { break };
        let by_key = parent.as_table_like().and_then(|table| table.get_key_value(part));
        item = by_key
            .map(|(_, item)| item)
            .or_else(|| parent.get(part.parse::<usize>().ok()?));
        let span = by_key.and_then(|(key, _)| key.span()).or_else(|| item?.span());
        start = span.map_or(start, |span| span.start);
    }
    format!(
        "{}:{}: {}: {}",
        file.name,
        line_at(&file.text, start),
        dotted(&fault.path),
        printable(&fault.text)
    )
}

/// A message without the credentials that it quotes.
pub(super) fn printable(text: &str) -> String {
    let masked = without_credentials("", &text.into());
    masked.as_str().unwrap_or_default().to_owned()
}

fn dotted(path: &[String]) -> String {
    path.join(".").trim_end_matches('.').to_owned()
}

fn line_at(text: &str, offset: usize) -> usize {
    1 + text.bytes().take(offset).filter(|byte| *byte == b'\n').count()
}

fn to_json(value: toml::Value) -> Value {
    match value {
        toml::Value::String(text) => text.into(),
        toml::Value::Integer(number) => number.into(),
        toml::Value::Float(number) => number.into(),
        toml::Value::Boolean(flag) => flag.into(),
        toml::Value::Datetime(at) => {
            let rest = if at.time.is_none() {
                "T00:00:00Z"
            } else if at.offset.is_none() {
                "Z"
            } else {
                ""
            };
            format!("{at}{rest}").into()
        }
        toml::Value::Array(items) => items.into_iter().map(to_json).collect(),
        toml::Value::Table(table) => {
            let literal = if table.len() == 1 {
                table
                    .get(JSON_KEY)
                    .and_then(|text| serde_json::from_str(text.as_str()?).ok())
            } else {
                None
            };
            literal.unwrap_or_else(|| {
                Value::Object(
                    table
                        .into_iter()
                        .map(|(key, value)| (key, to_json(value)))
                        .collect(),
                )
            })
        }
    }
}

/// The text of a setup. Equal setups have equal texts.
pub(super) fn text_of(mut setup: Value) -> Result<String, SetupError> {
    fn for_toml(value: &mut Value, is_free_form: bool) {
        match value {
            Value::Array(items) => items.iter_mut().for_each(|item| for_toml(item, is_free_form)),
            Value::Object(members) if !members.contains_key(JSON_KEY) => {
                // The order of such members does not survive reading.
                if is_free_form {
                    members.sort_keys();
                }
                for (key, member) in members {
                    for_toml(
                        member,
                        is_free_form || matches!(key.as_str(), "manifest" | "fixed" | "extra"),
                    );
                }
            }
            Value::Number(number) if !number.is_u64() || number.is_i64() => {}
            Value::Bool(_) | Value::String(_) => {}
            other => *other = json!({ JSON_KEY: other.to_string() }),
        }
    }
    for_toml(&mut setup, false);
    toml::to_string(&setup).map_err(|error| SetupError::Internal(error.to_string()))
}

/// Advice with the known name that is most similar.
pub(super) fn closest<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> String {
    let found = known.min_by_key(|known| (strsim::osa_distance(name, known), *known));
    found
        .map(|known| format!("; the closest known name is `{known}`"))
        .unwrap_or_default()
}
