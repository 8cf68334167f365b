//! Results that Python servers write with `str()`, such as `[{'name': 'orders', 'rows': None}]`, as the JSON that they stand for.

use serde_json::{Map, Number, Value};

/// Longest text that is read for an answer, in bytes.
const TEXT_BYTES_MAX: usize = 256 * 1024;
/// Deepest nesting.
const DEPTH_MAX: usize = 8;

/// The list or dictionary that the whole text is; nothing for other text.
pub fn literal(text: &str) -> Option<Value> {
    (text.trim().len() <= TEXT_BYTES_MAX).then(|| literal_of_any_size(text))?
}

/// As [`literal`], for threads that may block.
pub fn literal_of_any_size(text: &str) -> Option<Value> {
    let text = text.trim();
    if !text.starts_with(['[', '{']) {
        return None;
    }
    let mut reader = PythonLiteralParser { rest: text };
    let value = reader.value(0)?;
    reader.rest.trim().is_empty().then_some(value)
}

struct PythonLiteralParser<'a> {
    rest: &'a str,
}

impl PythonLiteralParser<'_> {
    /// Skips blanks, and this token if it comes next.
    fn take(&mut self, token: &str) -> bool {
        self.rest = self.rest.trim_start();
        match self.rest.strip_prefix(token) {
            Some(rest) => {
                self.rest = rest;
                true
            }
            None => false,
        }
    }

    fn value(&mut self, depth: usize) -> Option<Value> {
        if depth > DEPTH_MAX {
            return None;
        }
        if self.take("[") {
            return self.items("]", depth).map(Value::Array);
        }
        if self.take("(") {
            return self.items(")", depth).map(Value::Array);
        }
        if self.take("{") {
            return self.members(depth).map(Value::Object);
        }
        if self.take("None") {
            return Some(Value::Null);
        }
        if self.take("True") {
            return Some(Value::Bool(true));
        }
        if self.take("False") {
            return Some(Value::Bool(false));
        }
        match self.quote() {
            Some(quote) => self.string(quote).map(Value::String),
            None => self.number(),
        }
    }

    fn items(&mut self, end: &str, depth: usize) -> Option<Vec<Value>> {
        let mut items = Vec::new();
        while !self.take(end) {
            items.push(self.value(depth + 1)?);
            if !self.take(",") {
                return self.take(end).then_some(items);
            }
        }
        Some(items)
    }

    fn members(&mut self, depth: usize) -> Option<Map<String, Value>> {
        let mut members = Map::new();
        while !self.take("}") {
            let quote = self.quote()?;
            let name = self.string(quote)?;
            if !self.take(":") {
                return None;
            }
            members.insert(name, self.value(depth + 1)?);
            if !self.take(",") {
                return self.take("}").then_some(members);
            }
        }
        Some(members)
    }

    /// The quotation mark that comes next.
    fn quote(&self) -> Option<char> {
        self.rest.chars().next().filter(|next| matches!(next, '\'' | '"'))
    }

    fn string(&mut self, quote: char) -> Option<String> {
        let rest = self.rest;
        let mut text = String::new();
        let mut letters = rest.char_indices().skip(1);
        while let Some((at, letter)) = letters.next() {
            if letter == quote {
                self.rest = &rest[at + letter.len_utf8()..];
                return Some(text);
            }
            text.push(match letter {
                '\\' => match letters.next()?.1 {
                    'n' => '\n',
                    'r' => '\r',
                    't' => '\t',
                    escaped @ ('\\' | '\'' | '"') => escaped,
                    // Python writes what is not printable, such as a no-break space, as `\xa0`.
                    kind @ ('x' | 'u' | 'U') => {
                        let digits = letters.by_ref().take(2 << "xuU".find(kind)?);
                        let digits: String = digits.map(|(_, digit)| digit).collect();
                        char::from_u32(u32::from_str_radix(&digits, 16).ok()?)?
                    }
                    _ => return None,
                },
                letter => letter,
            });
        }
        None
    }

    fn number(&mut self) -> Option<Value> {
        let rest = self.rest;
        let is_part = |c: char| c.is_ascii_digit() || matches!(c, '+' | '-' | '.' | 'e' | 'E');
        let end = rest.find(|c: char| !is_part(c)).unwrap_or(rest.len());
        self.rest = &rest[end..];
        serde_json::from_str::<Number>(&rest[..end])
            .ok()
            .map(Value::Number)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn escaped_characters_are_read() {
        assert_eq!(
            literal(r"['5\xa0kg\u200b\U0001f600']"),
            Some(json!(["5\u{a0}kg\u{200b}😀"]))
        );
    }

    #[test]
    fn python_literals_are_read() {
        for (text, value) in [
            (
                "[{'name': 'customers'}, {'name': 'orders'}]",
                json!([{"name": "customers"}, {"name": "orders"}]),
            ),
            (
                r#"[{'id': 1, 'note': "Anna's", 'paid': None, 'sum': -2.5, 'is_open': True}]"#,
                json!([{"id": 1, "note": "Anna's", "paid": null, "sum": -2.5, "is_open": true}]),
            ),
            ("[(1, 'a'), (2, 'b\\n')]", json!([[1, "a"], [2, "b\n"]])),
            ("[]", json!([])),
        ] {
            assert_eq!(literal(text), Some(value), "{text}");
        }
        for text in [
            "[the customers]",
            "[{'name': 'customers'}] and more",
            "[Decimal('1.5')]",
            "{'a' 1}",
            "['open",
            "customers",
            "",
        ] {
            assert_eq!(literal(text), None, "{text}");
        }
    }
}
