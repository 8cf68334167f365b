//! Changes of a resource. The body of a POST or PUT is one operation on an empty resource, so all requests are read alike.
//!
//! An operation on an attribute that Troupe does not keep is skipped, because its refusal would lose a deactivation in the
//! same request.

use std::collections::HashSet;

use scim_v2::filter::PatchPath;
use serde_json::Value;
use troupe_edge::{ApiError, ApiResult};
use troupe_protocol::error::Code;

use super::filter::{Condition, Unsupported};
use super::schema::{Attribute, AttributeType, Object, Resource, field, find, invalid_value, tidy};

/// Each operation can pass over all members of a group.
pub const OPERATIONS_MAX: usize = 1_000;

#[derive(Clone, Copy, PartialEq, Eq, strum::EnumString)]
#[strum(ascii_case_insensitive)]
enum Op {
    Add,
    Replace,
    Remove,
}

/// What a path names: `attribute[filter].part`.
struct PatchTarget {
    attribute: &'static Attribute,
    filter: Option<Condition>,
    part: Option<&'static Attribute>,
}

/// The writable attributes in the body of a POST or PUT.
pub fn whole(resource: &Resource, body: &Object) -> ApiResult<Object> {
    let mut object = Object::new();
    apply_each(resource, &mut object, Op::Replace, body)?;
    finish(resource, object, Code::InvalidField)
}

/// The writable attributes of a resource after the operations of a PATCH.
pub fn patched(resource: &Resource, mut object: Object, body: &Object) -> ApiResult<Object> {
    let malformed = |detail: &str| ApiError::new(Code::MalformedJson, detail);
    let operations = field(body, "Operations").and_then(Value::as_array);
    let operations = operations.ok_or_else(|| malformed("the request needs the list `Operations`"))?;
    if operations.len() > OPERATIONS_MAX {
        let detail = format!("a request can have {OPERATIONS_MAX} operations; send several requests");
        return Err(ApiError::new(Code::BodyTooLarge, detail));
    }
    for operation in operations {
        let operation = operation
            .as_object()
            .ok_or_else(|| malformed("an operation must be an object"))?;
        let op = field(operation, "op").and_then(Value::as_str).unwrap_or_default();
        let op: Op = op
            .parse()
            .map_err(|_| malformed("`op` must be add, replace or remove"))?;
        let value = field(operation, "value").unwrap_or(&Value::Null);
        match (field(operation, "path"), value) {
            (Some(Value::String(path)), _) => {
                let Some(target) = PatchTarget::of(resource, path)? else {
                    continue;
                };
                if target.attribute.is_read_only {
                    let detail = format!("the attribute `{}` is read-only", target.attribute.name);
                    return Err(ApiError::new(Code::ScimMutability, detail));
                }
                target.apply(&mut object, op, value)?;
            }
            (Some(_), _) => return Err(ApiError::new(Code::ScimPath, "`path` must be a string")),
            (None, _) if op == Op::Remove => {
                return Err(ApiError::new(
                    Code::ScimTarget,
                    "the operation `remove` needs a `path`",
                ));
            }
            (None, Value::Object(values)) => apply_each(resource, &mut object, op, values)?,
            (None, _) => return Err(invalid_value("without a `path`, `value` must be an object")),
        }
    }
    finish(resource, object, Code::ScimMutability)
}

/// The keys are paths. Providers send read-only attributes, such as `id`, back as they got them.
fn apply_each(resource: &Resource, object: &mut Object, op: Op, values: &Object) -> ApiResult<()> {
    for (path, value) in values {
        if let Some(nested) = value.as_object()
            && path.eq_ignore_ascii_case(resource.urn)
        {
            apply_each(resource, object, op, nested)?;
        } else if let Some(target) = PatchTarget::of(resource, path)?
            && !target.attribute.is_read_only
        {
            target.apply(object, op, value)?;
        }
    }
    Ok(())
}

/// `missing` is the code of the error for a resource without its name.
fn finish(resource: &Resource, mut object: Object, missing: Code) -> ApiResult<Object> {
    object.retain(|name, value| {
        find(resource.attributes, name).is_some_and(|kept| !kept.is_read_only) && tidy(value)
    });
    if object.get(resource.key).is_none_or(|name| name == "") {
        return Err(ApiError::new(
            missing,
            format!("the attribute `{}` is required", resource.key),
        ));
    }
    Ok(object)
}

impl PatchTarget {
    /// `None` if Troupe does not keep what the path names.
    fn of(resource: &Resource, path: &str) -> ApiResult<Option<Self>> {
        let path = resource.local(path.trim());
        let name = path.split(['.', '[']).next().unwrap_or_default();
        let Some(attribute) = find(resource.attributes, name) else {
            return Ok(None);
        };
        let mut part_name = path.split_once('.').map(|(_, part)| part.to_owned());
        let mut filter = None;
        if path.contains('[') {
            let (Ok(PatchPath::Value(parsed)), AttributeType::List(_)) =
                (path.parse::<PatchPath>(), attribute.form)
            else {
                let detail =
                    format!("the path of `{name}` is invalid; an example is emails[type eq \"work\"].value");
                return Err(ApiError::new(Code::ScimPath, detail));
            };
            filter = match Condition::of_elements(resource, attribute, &parsed.filter) {
                // A removal of members that is skipped would leave them their access.
                Err(Unsupported::Attribute(_)) if attribute.name != "members" => return Ok(None),
                compiled => Some(compiled?),
            };
            part_name = parsed.sub_attr;
        }
        let part = part_name.as_ref().and_then(|name| find(attribute.parts(), name));
        if part_name.is_some() && part.is_none() {
            return Ok(None);
        }
        Ok(Some(Self {
            attribute,
            filter,
            part,
        }))
    }

    fn apply(&self, object: &mut Object, op: Op, value: &Value) -> ApiResult<()> {
        let held = object.entry(self.attribute.name).or_insert(Value::Null);
        // To replace something with `null` removes it.
        let is_removal = op == Op::Remove || value.is_null();
        match self.attribute.form {
            _ if op == Op::Add && value.is_null() => {}
            AttributeType::List(_) => {
                let mut elements = match held.take() {
                    Value::Array(elements) => elements,
                    _ => Vec::new(),
                };
                if self.filter.is_none() && self.part.is_none() {
                    self.change_list(&mut elements, op, value)?;
                } else {
                    self.change_elements(&mut elements, is_removal, value)?;
                }
                *held = Value::Array(elements);
            }
            AttributeType::Complex(_) => self.change_parts(held, is_removal, value)?,
            _ if is_removal => *held = Value::Null,
            _ => *held = self.attribute.read(value)?,
        }
        Ok(())
    }

    fn change_list(&self, elements: &mut Vec<Value>, op: Op, value: &Value) -> ApiResult<()> {
        let Value::Array(given) = self.attribute.read(value)? else {
            elements.clear();
            return Ok(());
        };
        if self.attribute.name == "members" && given.iter().any(|member| member["value"].is_null()) {
            return Err(invalid_value("each member needs the ID of a user as its `value`"));
        }
        match op {
            Op::Add => elements.extend(given),
            Op::Replace => *elements = given,
            // Entra ID lists the members that leave.
            Op::Remove => {
                let leaving: HashSet<&Value> = given.iter().map(|element| &element["value"]).collect();
                elements.retain(|element| !leaving.contains(&element["value"]));
            }
        }
        Ok(())
    }

    fn change_elements(&self, elements: &mut Vec<Value>, is_removal: bool, value: &Value) -> ApiResult<()> {
        let is_meant = |element: &Value| match (&self.filter, element) {
            (Some(filter), Value::Object(parts)) => filter.holds(parts, &[]),
            (_, other) => other.is_object(),
        };
        // Entra ID sets `emails[type eq "work"].value` also for a user without such an address.
        if !is_removal && !elements.iter().any(is_meant) {
            let new = Value::Object(self.filter.as_ref().map(Condition::implied).unwrap_or_default());
            if !is_meant(&new) {
                let detail = format!("no element of `{}` matches the filter", self.attribute.name);
                return Err(ApiError::new(Code::ScimTarget, detail));
            }
            elements.push(new);
        }
        for element in elements.iter_mut() {
            if is_meant(element) {
                self.change_parts(element, is_removal, value)?;
            }
        }
        // An element ends with its value.
        if is_removal {
            elements.retain(|element| !element["value"].is_null());
        }
        Ok(())
    }

    /// `held` is an object or `null`. Parts that the value does not name stay.
    fn change_parts(&self, held: &mut Value, is_removal: bool, value: &Value) -> ApiResult<()> {
        match (self.part, is_removal) {
            (None, true) => *held = Value::Null,
            (Some(part), true) => held[part.name] = Value::Null,
            (Some(part), false) => held[part.name] = part.read(value)?,
            (None, false) => {
                for (name, part) in self.attribute.read_parts(value)? {
                    held[name] = part;
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::schema::GROUP;
    use super::*;

    #[test]
    fn half_of_a_large_group_is_exchanged() {
        let members = |from: u32, to: u32| -> Value {
            (from..to).map(|id| json!({ "value": id.to_string() })).collect()
        };
        let group = json!({ "displayName": "all", "members": members(0, 10_000) });
        let group = whole(&GROUP, group.as_object().unwrap()).unwrap();
        let body = json!({ "Operations": [
            { "op": "Remove", "path": "members", "value": members(0, 4_999) },
            { "op": "remove", "path": "members[value eq \"4999\"]" },
            { "op": "Add", "path": "members", "value": members(9_000, 15_000) },
        ] });
        let group = patched(&GROUP, group, body.as_object().unwrap()).unwrap();
        assert!(group["members"] == members(5_000, 15_000));
    }
}
