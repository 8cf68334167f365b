//! The resources, and the attributes of them that Troupe keeps. Others are accepted and ignored.

use std::collections::HashSet;

use scim_v2::schema_urns;
use serde_json::{Map, Value};
use troupe_edge::{ApiError, ApiResult};
use troupe_identity::access::ProvisionedKind;
use troupe_protocol::error::Code;

pub type Object = Map<String, Value>;

pub struct Resource {
    pub kind: ProvisionedKind,
    pub name: &'static str,
    /// The segment of the path.
    pub endpoint: &'static str,
    pub urn: &'static str,
    /// The attribute that is required and unique.
    pub key: &'static str,
    /// The attribute that lists resources of the other kind, and their endpoint.
    pub related: (&'static str, &'static str),
    pub attributes: &'static [Attribute],
}

pub struct Attribute {
    pub name: &'static str,
    pub form: AttributeType,
    pub is_read_only: bool,
}

#[derive(Clone, Copy)]
pub enum AttributeType {
    /// Text that is compared without regard to case.
    Text,
    Exact,
    Boolean,
    /// The address of a resource of this type. Troupe derives it from the ID.
    Reference(&'static str),
    Complex(&'static [Attribute]),
    /// A list of complex values, each of which has a `value`.
    List(&'static [Attribute]),
}

const fn writable(name: &'static str, form: AttributeType) -> Attribute {
    Attribute {
        name,
        form,
        is_read_only: false,
    }
}

const fn read_only(name: &'static str, form: AttributeType) -> Attribute {
    Attribute {
        name,
        form,
        is_read_only: true,
    }
}

const NAME: &[Attribute] = &[
    writable("formatted", AttributeType::Text),
    writable("givenName", AttributeType::Text),
    writable("middleName", AttributeType::Text),
    writable("familyName", AttributeType::Text),
];
const EMAIL: &[Attribute] = &[
    writable("value", AttributeType::Text),
    writable("type", AttributeType::Text),
    writable("primary", AttributeType::Boolean),
];
const MEMBER: &[Attribute] = &[
    writable("value", AttributeType::Exact),
    writable("$ref", AttributeType::Reference("User")),
    read_only("display", AttributeType::Text),
];
const MEMBERSHIP: &[Attribute] = &[
    read_only("value", AttributeType::Exact),
    read_only("$ref", AttributeType::Reference("Group")),
    read_only("display", AttributeType::Text),
];

pub const USER: Resource = Resource {
    kind: ProvisionedKind::User,
    name: "User",
    endpoint: "Users",
    urn: schema_urns::USER,
    key: "userName",
    related: ("groups", "Groups"),
    attributes: &[
        read_only("id", AttributeType::Exact),
        writable("externalId", AttributeType::Exact),
        writable("userName", AttributeType::Text),
        writable("active", AttributeType::Boolean),
        writable("displayName", AttributeType::Text),
        writable("name", AttributeType::Complex(NAME)),
        writable("emails", AttributeType::List(EMAIL)),
        read_only("groups", AttributeType::List(MEMBERSHIP)),
    ],
};

pub const GROUP: Resource = Resource {
    kind: ProvisionedKind::Group,
    name: "Group",
    endpoint: "Groups",
    urn: schema_urns::GROUP,
    key: "displayName",
    related: ("members", "Users"),
    attributes: &[
        read_only("id", AttributeType::Exact),
        writable("externalId", AttributeType::Exact),
        writable("displayName", AttributeType::Text),
        writable("members", AttributeType::List(MEMBER)),
    ],
};

pub const RESOURCES: [&Resource; 2] = [&USER, &GROUP];

/// Names in SCIM are compared without regard to case.
pub fn find(attributes: &'static [Attribute], name: &str) -> Option<&'static Attribute> {
    attributes
        .iter()
        .find(|known| known.name.eq_ignore_ascii_case(name))
}

/// The field of a message, unless it is missing or `null`.
pub fn field<'a>(object: &'a Object, name: &str) -> Option<&'a Value> {
    let (_, value) = object.iter().find(|(key, _)| key.eq_ignore_ascii_case(name))?;
    (!value.is_null()).then_some(value)
}

pub fn invalid_value(detail: impl Into<String>) -> ApiError {
    ApiError::new(Code::InvalidField, detail)
}

impl Resource {
    /// A path without the resource's URN before it.
    pub fn local<'a>(&self, path: &'a str) -> &'a str {
        match path.split_at_checked(self.urn.len()) {
            Some((urn, rest)) if urn.eq_ignore_ascii_case(self.urn) => rest.strip_prefix(':').unwrap_or(path),
            _ => path,
        }
    }
}

impl Attribute {
    pub fn parts(&self) -> &'static [Attribute] {
        match self.form {
            AttributeType::Complex(parts) | AttributeType::List(parts) => parts,
            _ => &[],
        }
    }

    /// A provider's value in the form that Troupe keeps.
    pub fn read(&self, value: &Value) -> ApiResult<Value> {
        let wrong =
            |expected: &str| invalid_value(format!("the attribute `{}` must be {expected}", self.name));
        match (self.form, value) {
            (_, Value::Null) | (AttributeType::Reference(_), _) => Ok(Value::Null),
            (AttributeType::Text | AttributeType::Exact, Value::String(_))
            | (AttributeType::Boolean, Value::Bool(_)) => Ok(value.clone()),
            (AttributeType::Text | AttributeType::Exact, _) => Err(wrong("a string")),
            // Entra ID sends "True" and "False".
            (AttributeType::Boolean, _) => {
                let text = value.as_str().unwrap_or_default().to_ascii_lowercase();
                text.parse().map(Value::Bool).map_err(|_| wrong("true or false"))
            }
            (AttributeType::Complex(_), _) => self.read_parts(value).map(Value::Object),
            (AttributeType::List(_), _) => {
                let given = value
                    .as_array()
                    .map_or(std::slice::from_ref(value), Vec::as_slice);
                let mut elements = Vec::new();
                for element in given {
                    elements.push(Value::Object(self.read_parts(element)?));
                }
                Ok(Value::Array(elements))
            }
        }
    }

    /// The parts of a complex value, or of one element of a list.
    pub fn read_parts(&self, value: &Value) -> ApiResult<Object> {
        let Some(given) = value.as_object() else {
            return Err(invalid_value(format!(
                "a value of `{}` must be an object",
                self.name
            )));
        };
        let mut parts = Object::new();
        for (name, value) in given {
            if let Some(part) = find(self.parts(), name).filter(|part| !part.is_read_only) {
                parts.insert(part.name.to_owned(), part.read(value)?);
            }
        }
        Ok(parts)
    }

    pub fn are_equal(&self, one: &Value, other: &Value) -> bool {
        match (self.form, one, other) {
            (AttributeType::Text, Value::String(one), Value::String(other)) => {
                one.to_lowercase() == other.to_lowercase()
            }
            _ => one == other,
        }
    }
}

/// Removes what SCIM regards as unassigned, and repeated elements. Returns whether anything is left.
pub fn tidy(value: &mut Value) -> bool {
    match value {
        Value::Object(object) => {
            object.retain(|_, value| tidy(value));
            !object.is_empty()
        }
        Value::Array(elements) => {
            let mut seen = HashSet::new();
            elements.retain_mut(|element| tidy(element) && seen.insert(element.clone()));
            !elements.is_empty()
        }
        other => !other.is_null(),
    }
}
