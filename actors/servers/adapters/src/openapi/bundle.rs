//! A document and the files to which it refers, as one document with the parts that tools need.
//!
//! Files are loaded by URL, `file:` URLs included, by the function that the caller gives.

use std::collections::{BTreeMap, HashSet};

use futures::future::join_all;
use serde_json::{Map, Value, json};
use troupe_runtime::blocking;
use url::Url;

use super::document::{
    DOCUMENT_BYTES_MAX, DocumentError, REFERENCES_MAX, continued, headers_of_responses, pointer_of,
};
use super::parse::parse;
use super::style::SLASH_EXTENSIONS;

/// Files to which a document may refer, directly or through others.
const FILES_MAX: usize = 2_000;
const LOADED_AT_ONCE: usize = 16;
/// Where the bundled document has the parts of other files.
const FILES: &str = "x-files";

/// Members that no tool needs; the notes say that they are left out.
const OUTLINED: [&str; 2] = ["callbacks", "webhooks"];
/// Members that no tool needs.
const UNNEEDED: [&str; 5] = ["responses", "links", "externalDocs", "xml", "discriminator"];
/// Members that hold data, in which `$ref` is no reference.
const DATA: [&str; 9] = [
    "tags", "example", "examples", "default", "enum", "const", "security", "servers", "info",
];
/// Members whose own members have names that the document's author chose.
const NAMED: [&str; 17] = [
    "paths",
    "pathItems",
    "additionalOperations",
    "parameters",
    "requestBodies",
    "mediaTypes",
    "content",
    "encoding",
    "headers",
    "schemas",
    "definitions",
    "$defs",
    "properties",
    "patternProperties",
    "dependentSchemas",
    "securitySchemes",
    "securityDefinitions",
];

/// A document in one piece.
#[derive(Debug)]
pub struct DocumentBundle {
    pub document: Value,
    /// Whether parts of other files are in it.
    pub has_files: bool,
    /// Files that could not be read, and why.
    pub notes: Vec<String>,
}

/// Loads the files to which a document refers, and puts their parts into it. References that cannot be followed stay.
///
/// # Errors
/// [`DocumentError::Internal`] when the work itself fails.
pub async fn bundle<L, F>(root: Value, url: Option<Url>, load: L) -> Result<DocumentBundle, DocumentError>
where
    L: Fn(Url) -> F,
    F: Future<Output = Result<String, String>>,
{
    let mut files = ReferencedFiles::new(root, url);
    loop {
        // Large documents take a while: not on a thread that others wait for.
        let bundling = blocking(move || {
            let (document, missing) = Bundler::run(&files);
            (files, document, missing)
        });
        let bundled = bundling.await;
        let (returned, document, missing) = bundled.map_err(|_| DocumentError::Internal)?;
        files = returned;
        if missing.is_empty() {
            return Ok(files.into_bundle(document));
        }
        for missing in missing.chunks(LOADED_AT_ONCE) {
            let (refused, needed): (Vec<_>, Vec<_>) =
                missing.iter().partition(|url| files.refusal(url).is_some());
            for url in refused {
                let refusal = files.refusal(url).unwrap_or_default();
                files.add(url.clone(), Err(refusal));
            }
            let texts = join_all(needed.iter().map(|url| load(Url::clone(url)))).await;
            for (url, text) in needed.into_iter().zip(texts) {
                files.add(url.clone(), text);
            }
        }
    }
}

struct ReferencedFile {
    /// Its name in the bundled document; empty for a file that could not be read.
    name: String,
    content: Result<Value, String>,
}

/// A document and what was loaded for it.
struct ReferencedFiles {
    root: Value,
    url: Option<Url>,
    others: BTreeMap<Url, ReferencedFile>,
    /// The names of the files that could be read.
    names: HashSet<String>,
    bytes: usize,
}

impl ReferencedFiles {
    fn new(root: Value, url: Option<Url>) -> Self {
        let url = url.map(without_fragment);
        Self {
            root,
            url,
            others: BTreeMap::new(),
            names: HashSet::new(),
            bytes: 0,
        }
    }

    /// Why a file is not loaded.
    fn refusal(&self, url: &Url) -> Option<String> {
        let root = self.url.as_ref()?;
        let is_near =
            url.scheme() == root.scheme() && (url.scheme() == "file" || url.origin() == root.origin());
        if !is_near {
            return Some("the file is not on the server of the OpenAPI document".to_owned());
        }
        if self.others.len() >= FILES_MAX {
            return Some(format!(
                "the OpenAPI document refers to more than {FILES_MAX} files"
            ));
        }
        (self.bytes >= DOCUMENT_BYTES_MAX)
            .then(|| format!("the files of the OpenAPI document exceed {DOCUMENT_BYTES_MAX} bytes together"))
    }

    fn add(&mut self, url: Url, text: Result<String, String>) {
        self.bytes += text.as_ref().map_or(0, String::len);
        let content = text.and_then(|text| parse(&text));
        let name = match &content {
            Ok(_) => self.free_name(&url),
            Err(_) => String::new(),
        };
        self.others.insert(url, ReferencedFile { name, content });
    }

    /// A name for a file in the bundled document.
    fn free_name(&mut self, url: &Url) -> String {
        let last = url.path_segments().and_then(|mut segments| segments.next_back());
        let clean = |c: char| {
            if c.is_ascii_alphanumeric() || c == '.' {
                c
            } else {
                '_'
            }
        };
        let base: String = last.unwrap_or_default().chars().map(clean).collect();
        let mut names = std::iter::once(base.clone()).chain((2..).map(|number| format!("{base}_{number}")));
        let name = names.find(|name| !self.names.contains(name));
        let name = name.unwrap_or_else(|| base.clone());
        self.names.insert(name.clone());
        name
    }

    fn into_bundle(self, document: Value) -> DocumentBundle {
        let has_files = self.others.values().any(|file| file.content.is_ok());
        let notes = self.others.into_iter().filter_map(|(url, file)| {
            let name = self.url.as_ref().and_then(|root| root.make_relative(&url));
            let name = name.filter(|name| !name.is_empty()).unwrap_or_else(|| url.into());
            let name = name.split('?').next().unwrap_or_default().to_owned();
            file.content
                .err()
                .map(|reason| format!("cannot read {name}: {reason}"))
        });
        DocumentBundle {
            document,
            has_files,
            notes: notes.collect(),
        }
    }
}

fn without_fragment(mut url: Url) -> Url {
    url.set_fragment(None);
    url
}

/// A part of a file: the file's URL, or none for the document itself, and a pointer.
type FilePart = (Option<Url>, String);

struct Bundler<'a> {
    files: &'a ReferencedFiles,
    bundled: Value,
    copied: HashSet<FilePart>,
    waiting: Vec<FilePart>,
    /// Files to load, in the order of the references to them.
    missing: Vec<Url>,
    known_as_missing: HashSet<Url>,
}

impl<'a> Bundler<'a> {
    /// The document with all parts to which it refers, and the files that it needs further.
    fn run(files: &'a ReferencedFiles) -> (Value, Vec<Url>) {
        let mut bundler = Self {
            files,
            bundled: json!({}),
            copied: HashSet::new(),
            waiting: Vec::new(),
            missing: Vec::new(),
            known_as_missing: HashSet::new(),
        };
        let mut document = Map::new();
        for (name, value) in files.root.as_object().into_iter().flatten() {
            // Of the other members, only referenced parts are copied.
            let is_library = matches!(name.as_str(), "components" | "definitions" | "parameters");
            if !is_library && !is_unneeded(name, value) {
                document.insert(name.clone(), bundler.member(name, value, None));
            }
        }
        if let Some(schemes) = files.root.pointer("/components/securitySchemes") {
            let schemes = bundler.value(schemes, None, true);
            document.insert("components".to_owned(), json!({ "securitySchemes": schemes }));
        }
        bundler.bundled = Value::Object(document);
        while let Some(part) = bundler.waiting.pop() {
            if bundler.copied.insert(part.clone()) {
                bundler.copy(&part);
            }
        }
        (bundler.bundled, bundler.missing)
    }

    fn copy(&mut self, (url, pointer): &FilePart) {
        let file = url.as_ref().and_then(|url| self.files.others.get(url));
        let content = file.map_or(Some(&self.files.root), |file| file.content.as_ref().ok());
        let Some(value) = content.and_then(|content| content.pointer(pointer)) else {
            return;
        };
        let mut steps: Vec<String> = file
            .into_iter()
            .flat_map(|file| [FILES.to_owned(), file.name.clone()])
            .collect();
        let unescaped = |step: &str| step.replace("~1", "/").replace("~0", "~");
        steps.extend(pointer.split('/').skip(1).map(unescaped));
        let copy = self.value(value, url.as_ref(), false);
        if let Some(place) = place(&mut self.bundled, &steps) {
            merge(place, copy);
        }
    }

    fn value(&mut self, value: &Value, url: Option<&Url>, has_names: bool) -> Value {
        match value {
            Value::Array(items) => items.iter().map(|item| self.value(item, url, false)).collect(),
            Value::Object(members) => {
                let mut copy = Map::with_capacity(members.len());
                for (name, value) in members {
                    if has_names {
                        copy.insert(name.clone(), self.value(value, url, false));
                    } else if name == "responses" {
                        copy.extend(
                            headers_of_responses(&self.files.root, value)
                                .map(|headers| (name.clone(), headers)),
                        );
                    } else if !is_unneeded(name, value) {
                        copy.insert(name.clone(), self.member(name, value, url));
                    }
                }
                Value::Object(copy)
            }
            value => value.clone(),
        }
    }

    fn member(&mut self, name: &str, value: &Value, url: Option<&Url>) -> Value {
        match value {
            Value::String(reference) if name == "$ref" => self.reference(reference, url).into(),
            Value::Object(_) if OUTLINED.contains(&name) => json!({}),
            value if DATA.contains(&name) => value.clone(),
            value => {
                let is_reference = value.get("$ref").is_some_and(Value::is_string);
                self.value(
                    value,
                    url,
                    value.is_object() && !is_reference && NAMED.contains(&name),
                )
            }
        }
    }

    /// The reference as it is in the bundled document. What it names is copied, or its file is missing.
    fn reference(&mut self, reference: &str, url: Option<&Url>) -> String {
        let files = self.files;
        let mut followed = reference.to_owned();
        let mut url = url.cloned();
        for _ in 0..REFERENCES_MAX {
            let (address, fragment) = followed.split_once('#').unwrap_or((followed.as_str(), ""));
            let Some(pointer) = pointer_of(fragment) else {
                break;
            };
            if !address.is_empty() {
                let base = url.as_ref().or(files.url.as_ref());
                let Some(target) = base.and_then(|base| base.join(address).ok()) else {
                    break;
                };
                url = Some(target).filter(|target| Some(target) != files.url.as_ref());
            }
            let file = url.as_ref().map(|url| (url, files.others.get(url)));
            let (content, prefix) = match file {
                None => (&files.root, String::new()),
                Some((
                    _,
                    Some(ReferencedFile {
                        name,
                        content: Ok(content),
                    }),
                )) => (content, format!("/{FILES}/{name}")),
                Some((_, Some(_))) => break,
                Some((url, None)) => {
                    if self.known_as_missing.insert(url.clone()) {
                        self.missing.push(url.clone());
                    }
                    break;
                }
            };
            match continued(content, &pointer) {
                None => {
                    let bundled = format!("#{prefix}{fragment}");
                    self.waiting.push((url, pointer));
                    return bundled;
                }
                Some(next) => followed = next,
            }
        }
        reference.to_owned()
    }
}

fn is_unneeded(name: &str, value: &Value) -> bool {
    let is_extension = name.starts_with("x-") && name != "x-nullable" && !SLASH_EXTENSIONS.contains(&name);
    // In a schema, examples are a list of values.
    UNNEEDED.contains(&name) || is_extension || (name == "examples" && value.is_object())
}

/// The value at the end of these steps, made where it is not there.
fn place<'v>(root: &'v mut Value, steps: &[String]) -> Option<&'v mut Value> {
    steps.iter().try_fold(root, |value, step| {
        if value.is_null() {
            *value = json!({});
        }
        match value {
            Value::Object(members) => Some(members.entry(step.clone()).or_insert(Value::Null)),
            Value::Array(items) => items.get_mut(step.parse::<usize>().ok()?),
            _ => None,
        }
    })
}

/// Puts a copy over an earlier one, which may have other parts of the same value.
fn merge(into: &mut Value, copy: Value) {
    match (into, copy) {
        (Value::Object(into), Value::Object(copy)) => {
            for (name, value) in copy {
                merge(into.entry(name).or_insert(Value::Null), value);
            }
        }
        (into, copy) => *into = copy,
    }
}
