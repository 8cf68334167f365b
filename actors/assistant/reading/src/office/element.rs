//! XML as trees of elements. A long file is taken piece by piece, so that only one paragraph or row is in memory.

use std::borrow::Cow;
use std::str::FromStr;

use quick_xml::XmlVersion;
use quick_xml::events::BytesStart;
use unicode_normalization::UnicodeNormalization;

use crate::archive::{Archive, Node, Relations, too_much_text};
use crate::equation::Equation;
use crate::{ReadError, TEXT_BYTES_MAX};

/// Readers of trees are recursive.
const NESTED_ELEMENTS_MAX: usize = 256;
/// Elements in one tree.
const ELEMENTS_MAX: usize = 1_000_000;

/// Names are without their prefixes, so that strict and transitional files read alike.
#[derive(Debug, Default)]
pub struct Element {
    pub name: String,
    attributes: Vec<(String, String)>,
    pub children: Vec<Element>,
    pub text: String,
}

impl Element {
    fn new(name: &str, tag: &BytesStart<'_>) -> Self {
        let mut attributes = tag.attributes();
        let attributes = attributes.with_checks(false).flatten().map(|attribute| {
            let value = attribute.normalized_value(XmlVersion::Implicit1_0);
            let value = value.map_or_else(|_| attribute.value.to_string(), Cow::into_owned);
            (attribute.key.local_name().as_ref().to_owned(), value)
        });
        Self {
            name: name.to_owned(),
            attributes: attributes.collect(),
            ..Self::default()
        }
    }

    pub fn attribute(&self, name: &str) -> Option<&str> {
        let found = self.attributes.iter().find(|(key, _)| key == name);
        found.map(|(_, value)| value.as_str())
    }

    pub fn number<T: FromStr>(&self, attribute: &str) -> Option<T> {
        self.attribute(attribute)?.parse().ok()
    }

    pub fn flag(&self, attribute: &str) -> Option<bool> {
        Some(!matches!(self.attribute(attribute)?, "0" | "false" | "off"))
    }

    /// The path or the address to which one of these attributes refers.
    pub fn target<'a>(&self, names: &[&str], relations: &'a Relations) -> Option<&'a str> {
        let mut attributes = self.attributes.iter().rev();
        let found = attributes.find_map(|(key, id)| {
            if names.contains(&key.as_str()) {
                relations.get(id)
            } else {
                None
            }
        });
        found.map(|(_, target)| target.as_str())
    }

    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Self> {
        self.children.iter().filter(move |child| child.name == name)
    }

    pub fn child(&self, name: &str) -> Option<&Self> {
        self.children.iter().find(|child| child.name == name)
    }

    pub fn at(&self, path: &[&str]) -> Option<&Self> {
        path.iter().try_fold(self, |element, name| element.child(name))
    }

    /// The attribute `val` of a child.
    pub fn value(&self, child: &str) -> Option<&str> {
        self.child(child)?.attribute("val")
    }

    pub fn count<T: FromStr>(&self, child: &str) -> Option<T> {
        self.child(child)?.number("val")
    }

    /// Whether a child switches something on or off.
    pub fn switch(&self, child: &str) -> Option<bool> {
        Some(self.child(child)?.flag("val").unwrap_or(true))
    }

    /// The outermost elements of this name, at any depth.
    pub fn within(&self, name: &str) -> Vec<&Self> {
        let mut found = Vec::new();
        let mut open = Vec::from_iter(self.children.iter().rev());
        while let Some(element) = open.pop() {
            if element.name == name {
                found.push(element)
            } else {
                open.extend(element.children.iter().rev())
            }
        }
        found
    }

    pub fn find(&self, name: &str) -> Option<&Self> {
        self.within(name).first().copied()
    }

    /// The text of the runs within, without regard to their look.
    pub fn words(&self) -> String {
        self.within("t").iter().map(|run| run.text.as_str()).collect()
    }

    /// An equation as linear text.
    pub fn equation(&self) -> String {
        self.spell(&mut Equation::default()).unwrap_or_default()
    }

    fn spell(&self, equation: &mut Equation) -> Option<String> {
        equation.start(&self.name);
        match self.name.as_str() {
            // PowerPoint stores letters in italics as characters of their own, which searches would not find.
            "t" => self.text.chars().for_each(|letter| match letter {
                'ℎ' | '\u{1D400}'..='\u{1D7FF}' => {
                    equation.text(&String::from_iter([letter].into_iter().nfkc()))
                }
                _ => equation.text(letter.encode_utf8(&mut [0; 4])),
            }),
            _ => equation.text(self.attribute("val").unwrap_or_default()),
        }
        for child in self
            .children
            .iter()
            .filter(|child| !matches!(child.name.as_str(), "del" | "moveFrom"))
        {
            child.spell(equation);
        }
        equation.end()
    }

    /// The element itself, or one of the forms that it offers to newer and to older programs.
    fn chosen(self) -> Vec<Self> {
        if self.name != "AlternateContent" {
            return vec![self];
        }
        // Only the older form has the preview of an object, and an emoji as text.
        let is_lacking = |form: &Self| {
            form.children.is_empty() || form.find("oleObj").is_some() || form.find("symEx").is_some()
        };
        let forms = self.children.into_iter();
        let form = forms.reduce(|first, next| if is_lacking(&first) { next } else { first });
        form.map(|form| form.children).unwrap_or_default()
    }
}

/// Hands on the trees that stand directly in the `containers`, and each container without its content when it ends.
pub fn stream(
    archive: &Archive,
    path: &str,
    containers: &[&str],
    mut take: impl FnMut(Element) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let mut open: Vec<Element> = Vec::new();
    let mut depth = None::<usize>;
    let mut elements = 0;
    let mut text_bytes = 0;
    archive.clone().visit(path, |node| {
        match node {
            Node::Start(name, tag) => {
                depth = Some(depth.unwrap_or_default() + 1);
                if !open.is_empty() || !containers.contains(&name) {
                    open.push(Element::new(name, tag));
                    elements += 1;
                }
            }
            Node::Text(text) => {
                if let Some(element) = open.last_mut() {
                    element.text.push_str(text);
                    text_bytes += text.len();
                }
            }
            Node::End(name) => {
                depth = depth.map(|depth| depth.saturating_sub(1));
                let mut ended = open.pop().unwrap_or_else(|| Element {
                    name: name.to_owned(),
                    ..Element::default()
                });
                ended.children.shrink_to_fit();
                match open.last_mut() {
                    Some(parent) => parent.children.extend(ended.chosen()),
                    None => {
                        elements = 0;
                        text_bytes = 0;
                        ended.chosen().into_iter().try_for_each(&mut take)?;
                    }
                }
            }
        }
        if open.len() > NESTED_ELEMENTS_MAX {
            return Err(ReadError::TooLarge(format!(
                "{NESTED_ELEMENTS_MAX} nested elements"
            )));
        }
        if elements > ELEMENTS_MAX {
            let limit = format!("{ELEMENTS_MAX} elements in one paragraph, row, slide or chart");
            return Err(ReadError::TooLarge(limit));
        }
        if text_bytes > TEXT_BYTES_MAX {
            Err(too_much_text())
        } else {
            Ok(())
        }
    })?;
    match depth {
        Some(0) => Ok(()),
        _ => Err(ReadError::Damaged(format!("{path} is missing or incomplete"))),
    }
}

/// A whole file.
pub fn tree(archive: &Archive, path: &str) -> Result<Element, ReadError> {
    let mut root = Element::default();
    stream(archive, path, &[], |element| {
        root = element;
        Ok(())
    })?;
    Ok(root)
}
