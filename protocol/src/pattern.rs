//! Names with `*`, which stands for any characters, or none. Access rules, limits, guards, keys and searches use them.

use crate::mcp::names;

/// Whether a name fits a pattern.
pub fn matches(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else {
        return pattern == name;
    };
    let Some(mut left) = name.strip_prefix(start) else {
        return false;
    };
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    // The first place suffices for each part: what follows it is longest then.
    for part in middle.split('*').filter(|part| !part.is_empty()) {
        match left.find(part) {
            Some(at) => left = &left[at + part.len()..],
            None => return false,
        }
    }
    left.ends_with(end)
}

/// Whether a name fits one of these patterns.
pub fn matches_any(patterns: &[String], name: &str) -> bool {
    patterns.iter().any(|pattern| matches(pattern, name))
}

/// Whether a pattern fits a tool: its name at its server, or the name that `/mcp` lists.
pub fn names_tool(pattern: &str, server: &str, tool: &str) -> bool {
    matches(pattern, tool)
        || without_server(pattern, server).is_some_and(|pattern| matches(pattern, tool))
        || (names::may_be_short_name(pattern) && names::is_short_name_of(pattern, server, tool))
}

/// The `TOOL` of a pattern `SERVER__TOOL` that fits this server.
pub fn without_server<'a>(pattern: &'a str, server: &str) -> Option<&'a str> {
    let (_, tool) = names::split_name(pattern, |of_server| matches(of_server, server))?;
    Some(tool)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_stands_for_any_characters() {
        for (pattern, fitting, other) in [
            ("crm", "crm", "crm2"),
            ("*", "", "\u{0}"),
            ("get_*", "get_order", "forget_order"),
            ("*_order", "get_order", "get_orders"),
            ("a*b*c", "a--b--c", "a--c--b"),
            ("a*b*b", "a-bb", "ab"),
            ("**x**", "x", "y"),
        ] {
            assert!(matches(pattern, fitting), "{pattern} {fitting}");
            assert_eq!(matches(pattern, other), pattern == "*", "{pattern} {other}");
        }
    }

    #[test]
    fn start_and_end_do_not_overlap() {
        assert!(!matches("ab*ba", "aba"));
        assert!(matches("ab*ba", "abba"));
    }
}
