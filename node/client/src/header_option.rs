//! The value of the option `--header`.

/// `Name=value`, or `Name: value` as curl takes it.
pub(crate) fn header_value(text: &str) -> Result<(String, String), String> {
    match text.split_once([':', '=']) {
        Some((name, value)) if !name.is_empty() => {
            let is_curl = text[name.len()..].starts_with(':');
            let value = if is_curl { value.trim_start() } else { value };
            Ok((name.to_owned(), value.to_owned()))
        }
        _ => Err("expected NAME=VALUE or \"NAME: VALUE\"".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_are_written_with_either_sign() {
        for (text, name, value) in [
            ("Authorization: Bearer a=b", "Authorization", "Bearer a=b"),
            ("Authorization=Bearer a:b", "Authorization", "Bearer a:b"),
            ("X-Empty=", "X-Empty", ""),
        ] {
            assert_eq!(header_value(text), Ok((name.to_owned(), value.to_owned())));
        }
        assert!(header_value("Authorization").is_err() && header_value(": x").is_err());
    }
}
