//! The structure of a type in its binary form: every field and every variant, found by deserializing the type.
//!
//! A deserializer that writes down what it is asked for, and answers with made-up values. One run sees one variant of each
//! enum, so the type is deserialized until all variants were seen. Where a text must have a form, such as an id's, examples
//! are tried one after the other.

use std::collections::HashMap;

use serde::de::{self, DeserializeOwned, DeserializeSeed, IntoDeserializer, Visitor, value};
use serde_json::{Map, Value, json};

/// More runs than any type needs; a type that contains itself would need endless ones.
const RUNS_MAX: usize = 10_000;
const DEPTH_MAX: usize = 64;

type Error = value::Error;

/// The known structure of a value.
#[derive(Debug, Default)]
enum Node {
    #[default]
    Unknown,
    Plain(&'static str),
    Optional(Box<Node>),
    List(Box<Node>),
    Map(Box<(Node, Node)>),
    Tuple(Vec<Node>),
    Struct(Vec<(&'static str, Node)>),
    Enum(Vec<Variant>),
}

#[derive(Debug)]
struct Variant {
    name: &'static str,
    content: Node,
    is_complete: bool,
}

/// The structure of a type. `examples` are texts for members that take only texts of some form.
pub(super) fn structure_of<T: DeserializeOwned>(examples: &[String]) -> Value {
    let mut node = Node::default();
    let mut run = Run {
        examples,
        tried: HashMap::new(),
        path: Vec::new(),
        last_text: String::new(),
    };
    for _ in 0..RUNS_MAX {
        run.path.clear();
        let read = T::deserialize(Tracer {
            run: &mut run,
            node: &mut node,
        });
        match read {
            Ok(_) if node.is_complete() => return node.to_json(),
            Ok(_) => {}
            Err(error) => run.try_next_example(&error),
        }
    }
    panic!("{} has no end: {node:?}", std::any::type_name::<T>())
}

impl Node {
    fn is_complete(&self) -> bool {
        match self {
            Self::Unknown => false,
            Self::Plain(_) => true,
            Self::Optional(inner) | Self::List(inner) => inner.is_complete(),
            Self::Map(entry) => entry.0.is_complete() && entry.1.is_complete(),
            Self::Tuple(members) => members.iter().all(Self::is_complete),
            Self::Struct(fields) => fields.iter().all(|(_, field)| field.is_complete()),
            Self::Enum(variants) => variants.iter().all(|variant| variant.is_complete),
        }
    }

    fn to_json(&self) -> Value {
        match self {
            Self::Unknown => json!("unknown"),
            Self::Plain(name) => json!(name),
            Self::Optional(inner) => with_prefix("optional", inner.to_json()),
            Self::List(inner) => with_prefix("list of", inner.to_json()),
            Self::Map(entry) => json!({ "map from": entry.0.to_json(), "to": entry.1.to_json() }),
            Self::Tuple(members) => members.iter().map(Self::to_json).collect(),
            Self::Struct(fields) => {
                let fields = fields
                    .iter()
                    .map(|(name, field)| ((*name).to_owned(), field.to_json()));
                Value::Object(fields.collect())
            }
            Self::Enum(variants) => {
                let variants = variants.iter().enumerate();
                let variants = variants.map(|(number, variant)| {
                    (format!("{number} {}", variant.name), variant.content.to_json())
                });
                Value::Object(variants.collect())
            }
        }
    }
}

fn with_prefix(prefix: &str, inner: Value) -> Value {
    match inner {
        Value::String(name) => json!(format!("{prefix} {name}")),
        inner => Value::Object(Map::from_iter([(prefix.to_owned(), inner)])),
    }
}

/// The state that all runs share.
struct Run<'a> {
    examples: &'a [String],
    /// Which example each text has, by its path.
    tried: HashMap<String, usize>,
    path: Vec<String>,
    /// The path of the text that was read last: the one that a type refuses.
    last_text: String,
}

impl Run<'_> {
    fn text(&mut self) -> String {
        self.last_text = self.path.join(".");
        let at = self.tried.entry(self.last_text.clone()).or_default();
        self.examples[*at].clone()
    }

    fn try_next_example(&mut self, error: &Error) {
        let at = self.tried.entry(self.last_text.clone()).or_default();
        *at += 1;
        assert!(
            *at < self.examples.len(),
            "no example text fits at {:?}: {error}. Add one with `example`",
            self.last_text
        );
    }
}

struct Tracer<'a, 'r> {
    run: &'a mut Run<'r>,
    node: &'a mut Node,
}

macro_rules! plain {
    ($($method:ident $visit:ident $name:literal $value:expr;)*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            *self.node = Node::Plain($name);
            visitor.$visit($value)
        })*
    };
}

macro_rules! not_in_binary {
    ($($method:ident)*) => {
        $(fn $method<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
            Err(de::Error::custom(concat!(stringify!($method), " needs a form that describes itself")))
        })*
    };
}

impl<'de> de::Deserializer<'de> for Tracer<'_, '_> {
    type Error = Error;

    plain! {
        deserialize_bool visit_bool "bool" false;
        deserialize_i8 visit_i8 "i8" 0;
        deserialize_i16 visit_i16 "i16" 0;
        deserialize_i32 visit_i32 "i32" 0;
        deserialize_i64 visit_i64 "i64" 0;
        deserialize_i128 visit_i128 "i128" 0;
        deserialize_u8 visit_u8 "u8" 0;
        deserialize_u16 visit_u16 "u16" 0;
        deserialize_u32 visit_u32 "u32" 0;
        deserialize_u64 visit_u64 "u64" 0;
        deserialize_u128 visit_u128 "u128" 0;
        deserialize_f32 visit_f32 "f32" 0.0;
        deserialize_f64 visit_f64 "f64" 0.0;
        deserialize_char visit_char "char" 'a';
        deserialize_bytes visit_borrowed_bytes "bytes" b"";
        deserialize_byte_buf visit_borrowed_bytes "bytes" b"";
    }
    not_in_binary! { deserialize_any deserialize_identifier deserialize_ignored_any }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        *self.node = Node::Plain("text");
        visitor.visit_string(self.run.text())
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_str(visitor)
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        *self.node = Node::Plain("nothing");
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_unit(visitor)
    }

    /// A newtype is encoded as its content.
    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if !matches!(self.node, Node::Optional(_)) {
            *self.node = Node::Optional(Box::default());
        }
        let Node::Optional(inner) = self.node else {
            unreachable!()
        };
        visitor.visit_some(Tracer {
            run: self.run,
            node: inner,
        })
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if !matches!(self.node, Node::List(_)) {
            *self.node = Node::List(Box::default());
        }
        let Node::List(inner) = self.node else {
            unreachable!()
        };
        visitor.visit_seq(Members::new(self.run, [("each", &mut **inner)]))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if !matches!(self.node, Node::Map(_)) {
            *self.node = Node::Map(Box::default());
        }
        let Node::Map(entry) = self.node else {
            unreachable!()
        };
        let (key, value) = &mut **entry;
        visitor.visit_map(Members::new(self.run, [("key", key), ("value", value)]))
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, len: usize, visitor: V) -> Result<V::Value, Error> {
        if !matches!(self.node, Node::Tuple(_)) {
            *self.node = Node::Tuple(std::iter::repeat_with(Node::default).take(len).collect());
        }
        let Node::Tuple(members) = self.node else {
            unreachable!()
        };
        let names = ["0", "1", "2", "3", "4", "5", "6", "7"].into_iter().cycle();
        visitor.visit_seq(Members::new(self.run, names.zip(members)))
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(len, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        if !matches!(self.node, Node::Struct(_)) {
            *self.node = Node::Struct(fields.iter().map(|name| (*name, Node::default())).collect());
        }
        let Node::Struct(fields) = self.node else {
            unreachable!()
        };
        let fields = fields.iter_mut().map(|(name, field)| (*name, field));
        visitor.visit_seq(Members::new(self.run, fields))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        if !matches!(self.node, Node::Enum(_)) {
            let variants = variants.iter().map(|name| Variant {
                name,
                content: Node::default(),
                is_complete: false,
            });
            *self.node = Node::Enum(variants.collect());
        }
        let Node::Enum(variants) = self.node else {
            unreachable!()
        };
        let number = variants.iter().position(|variant| !variant.is_complete);
        let number = number.unwrap_or(0);
        let variant = &mut variants[number];
        self.run.path.push(variant.name.to_owned());
        let read = visitor.visit_enum(Chosen {
            number: u32::try_from(number).map_err(de::Error::custom)?,
            tracer: Tracer {
                run: self.run,
                node: &mut variant.content,
            },
        })?;
        self.run.path.pop();
        variant.is_complete = variant.content.is_complete();
        Ok(read)
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

/// The members of a list, a tuple, a struct or a map, one after the other.
struct Members<'a, 'r, I> {
    run: &'a mut Run<'r>,
    rest: I,
}

impl<'a, 'r, 'n, I: Iterator<Item = (&'static str, &'n mut Node)>> Members<'a, 'r, I> {
    fn new(run: &'a mut Run<'r>, members: impl IntoIterator<IntoIter = I>) -> Self {
        assert!(run.path.len() < DEPTH_MAX, "too deep: {:?}", run.path);
        Self {
            run,
            rest: members.into_iter(),
        }
    }

    fn next<'de, S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        let Some((name, node)) = self.rest.next() else {
            return Ok(None);
        };
        self.run.path.push(name.to_owned());
        let read = seed.deserialize(Tracer { run: self.run, node })?;
        self.run.path.pop();
        Ok(Some(read))
    }
}

impl<'de, 'n, I: Iterator<Item = (&'static str, &'n mut Node)>> de::SeqAccess<'de> for Members<'_, '_, I> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        self.next(seed)
    }
}

impl<'de, 'n, I: Iterator<Item = (&'static str, &'n mut Node)>> de::MapAccess<'de> for Members<'_, '_, I> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        self.next(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        self.next(seed)?
            .ok_or_else(|| de::Error::custom("a key without a value"))
    }
}

/// The variant that a run looks at.
struct Chosen<'a, 'r> {
    number: u32,
    tracer: Tracer<'a, 'r>,
}

impl<'de, 'a, 'r> de::EnumAccess<'de> for Chosen<'a, 'r> {
    type Error = Error;
    type Variant = Tracer<'a, 'r>;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Tracer<'a, 'r>), Error> {
        let number: value::U32Deserializer<Error> = self.number.into_deserializer();
        Ok((seed.deserialize(number)?, self.tracer))
    }
}

impl<'de> de::VariantAccess<'de> for Tracer<'_, '_> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        *self.node = Node::Plain("nothing");
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, len: usize, visitor: V) -> Result<V::Value, Error> {
        de::Deserializer::deserialize_tuple(self, len, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        de::Deserializer::deserialize_struct(self, "", fields, visitor)
    }
}
