//! Finds the call of an answer that cannot be parsed, because it is too long, nested too deeply, or not a valid
//! message. Pure.

/// Number of bytes that are searched at each end of an answer.
pub(in crate::upstream) const END_BYTES: usize = 256;

/// The id of an answer's request, from the whole answer.
pub(in crate::upstream) fn find(answer: &[u8]) -> Option<u64> {
    let begin = &answer[..answer.len().min(END_BYTES)];
    let end = &answer[answer.len().saturating_sub(END_BYTES)..];
    find_in_ends(begin, end)
}

/// The same from the answer's first and last bytes.
pub(in crate::upstream) fn find_in_ends(begin: &[u8], end: &[u8]) -> Option<u64> {
    at_begin(begin).or_else(|| at_end(end))
}

/// The id, if it precedes the long part of the answer.
fn at_begin(begin: &[u8]) -> Option<u64> {
    let text = String::from_utf8_lossy(begin);
    let place = |key: &&str| text.find(*key);
    let of_answer = ["\"result\"", "\"error\""].iter().filter_map(place).min();
    let of_request = ["\"params\"", "\"method\""].iter().filter_map(place).min();
    // A request has an id that the server chose.
    if of_request.is_some_and(|request| of_answer.is_none_or(|answer| request < answer)) {
        return None;
    }
    let (_, after) = text[..of_answer.unwrap_or(text.len())].split_once("\"id\"")?;
    let digits = after.trim_start().strip_prefix(':')?.trim_start();
    // A number that is cut off would be read as another number.
    let (id, rest) = digits.split_at(digits.find(|c: char| !c.is_ascii_digit())?);
    let is_over = rest.trim_start().starts_with([',', '}']);
    if is_over { id.parse().ok() } else { None }
}

/// The id, if it is the last member: after a member of a nested object there would be another brace.
fn at_end(end: &[u8]) -> Option<u64> {
    let text = String::from_utf8_lossy(end);
    let members = text.trim_end().strip_suffix('}')?.trim_end();
    let before = members.trim_end_matches(|c: char| c.is_ascii_digit());
    let is_id = before
        .trim_end()
        .strip_suffix(':')?
        .trim_end()
        .ends_with("\"id\"");
    if is_id {
        members[before.len()..].parse().ok()
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_name_their_request_and_requests_name_none() {
        let deep = "[".repeat(1_000);
        for (text, id) in [
            (format!(r#"{{"jsonrpc":"2.0","id":9,"result":{deep}"#), Some(9)),
            (format!(r#"{{"jsonrpc":"2.0","result":{deep},"id":9}}"#), Some(9)),
            (
                format!(r#"{{"jsonrpc":"2.0","id":9,"method":"m","params":{deep}"#),
                None,
            ),
            ("not json".to_owned(), None),
        ] {
            assert_eq!(find(text.as_bytes()), id, "{}", &text[..40.min(text.len())]);
        }
    }
}
