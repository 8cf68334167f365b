//! What a question mentions: quoted text, addresses, paths, places, times, numbers. Found once, used by all parameters.

use std::ops::Range;
use std::sync::LazyLock;

use jiff::Zoned;
use regex::{Match, Regex};

use super::moment::{self, ClockTime, Moment};
use super::place::{self, NamedPlace};
use troupe_models::pattern::constant;

/// A piece of the question.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Piece {
    /// Where it stands, quotes included.
    pub span: Range<usize>,
    /// What it says, without quotes.
    pub text: String,
}

/// A number, with the words around it.
#[derive(Debug, Clone, PartialEq)]
pub struct Number {
    pub span: Range<usize>,
    pub value: f64,
    /// Whether it is written without a fraction.
    pub is_whole: bool,
}

/// All that a question mentions.
#[derive(Debug, Clone)]
pub struct Entities<'a> {
    pub text: &'a str,
    pub quoted: Vec<Piece>,
    /// `http` and `https` addresses.
    pub urls: Vec<Piece>,
    pub emails: Vec<Piece>,
    /// File paths, and names with an extension.
    pub paths: Vec<Piece>,
    /// Places with their zones.
    pub places: Vec<NamedPlace>,
    pub clock_times: Vec<ClockTime>,
    pub moments: Vec<Moment>,
    /// Numbers that belong to no time and no date.
    pub numbers: Vec<Number>,
    pub sql: Option<Piece>,
}

static QUOTED: LazyLock<Regex> = LazyLock::new(|| {
    constant(r#""([^"]+)"|“([^”]+)”|`([^`]+)`|(?:^|[\s(=:])'((?:[^']|'[A-Za-z])+)'(?:$|[\s).,;:?!])"#)
});
static URL: LazyLock<Regex> = LazyLock::new(|| constant(r#"https?://[^\s<>"'`]+"#));
/// A website without its scheme. Other endings may be those of files.
static WEBSITE: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r#"(?i)(?:^|[\s(])((?:www(?:\.[a-z0-9-]+)+|(?:[a-z0-9-]+\.)+(?:co\.uk|com|edu|eu|gov|org))(?:/[^\s<>"'`]*)?)"#,
    )
});
/// A page of a development server without its scheme: "localhost:8080/status".
static HOST_AND_PORT: LazyLock<Regex> =
    LazyLock::new(|| constant(r#"(?:^|[\s(])((?:localhost|\d{1,3}(?:\.\d{1,3}){3}):\d{2,5}/[^\s<>"'`]*)"#));
static EMAIL: LazyLock<Regex> =
    LazyLock::new(|| constant(r"[A-Za-z0-9._%+-]+@[A-Za-z0-9-]+(?:\.[A-Za-z0-9-]+)*\.[A-Za-z]{2,}"));
static PATH: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r#"(?:^|[\s(\[=:])((?:~|\.{1,2})?/[^\s"'`<>,;?)]*|[A-Za-z]:\\[^\s"'`<>]+|[\w-]+(?:/[\w.-]+)+|[\w-]+\.[A-Za-z][A-Za-z0-9]{0,4})(?:$|[\s?!,;)\]]|[.:](?:\s|$))"#,
    )
});
static BEFORE_BRANCH: LazyLock<Regex> = LazyLock::new(|| constant(r"(?i)\bbranch(?: (?:called|named))?:? $"));
static NUMBER: LazyLock<Regex> =
    LazyLock::new(|| constant(r"(?i)(?:^|[^\w.])(-?\d{1,3}(?:,\d{3})+(?:\.\d+)?|-?\d+(?:\.\d+)?)(?:%|\b)"));
static NUMBER_WORD: LazyLock<Regex> = LazyLock::new(|| {
    constant(r"(?i)\b(zero|one|two|three|four|five|six|seven|eight|nine|ten|eleven|twelve)\b")
});
static SQL: LazyLock<Regex> = LazyLock::new(|| {
    constant(
        r"(?is)\b(select\s.+\sfrom\s.+|insert\s+into\s.+|update\s+\S+\s+set\s.+|delete\s+from\s.+|create\s+(?:table|view|index)\s.+|alter\s+table\s.+|drop\s+(?:table|view|index)\s.+|with\s+\w+\s+as\s*\(.+)$",
    )
});

impl<'a> Entities<'a> {
    /// Reads a question; relative times count from `now`.
    pub fn read(text: &'a str, now: &Zoned) -> Self {
        let quoted = quoted(text);
        let urls = urls(text);
        let emails = whole_matches(&EMAIL, text);
        let moments = moment::with_named_days(text, moment::moments(text, now), now);
        let is_no_date = |time: &ClockTime| moments.iter().all(|moment| !overlaps(&moment.span, &time.span));
        let mut clock_times = moment::clock_times(text);
        clock_times.retain(is_no_date);
        if moments.iter().any(|moment| !moment.has_time) {
            let dates: Vec<Range<usize>> = moments.iter().map(|moment| moment.span.clone()).collect();
            clock_times = moment::with_bare_hours(text, clock_times, &dates);
        }
        let taken: Vec<Range<usize>> = urls
            .iter()
            .chain(&emails)
            .map(|piece| piece.span.clone())
            .collect();
        let paths = paths(text, &taken);
        let dated = moments
            .iter()
            .map(|m| &m.span)
            .chain(clock_times.iter().map(|t| &t.span));
        let not_numbers: Vec<Range<usize>> = taken
            .iter()
            .chain(dated)
            .cloned()
            .chain(paths.iter().map(|path| path.span.clone()))
            .collect();
        Self {
            numbers: numbers(text, &not_numbers),
            places: place::places(text),
            sql: sql(text),
            text,
            quoted,
            urls,
            emails,
            paths,
            clock_times,
            moments,
        }
    }
}

/// Whether two spans have a byte in common.
pub fn overlaps(a: &Range<usize>, b: &Range<usize>) -> bool {
    a.start < b.end && b.start < a.end
}

fn quoted(text: &str) -> Vec<Piece> {
    QUOTED
        .captures_iter(text)
        .filter_map(|captures| {
            let inner = (1..captures.len()).find_map(|group| captures.get(group))?;
            let before = text[..inner.start()].chars().next_back();
            let after = text[inner.end()..].chars().next();
            let [before, after] = [before, after].map(|quote| quote.map_or(0, char::len_utf8));
            let span = inner.start() - before..inner.end() + after;
            Some(Piece {
                span,
                text: inner.as_str().to_owned(),
            })
        })
        .collect()
}

/// Without the punctuation that ends the sentence.
fn urls(text: &str) -> Vec<Piece> {
    let piece = |start: usize, written: &str, scheme: &str| {
        let url = written.trim_end_matches(['.', ',', '?', '!', ')', ';', ':']);
        Piece {
            span: start..start + url.len(),
            text: format!("{scheme}{url}"),
        }
    };
    let mut found: Vec<Piece> = URL
        .find_iter(text)
        .map(|url| piece(url.start(), url.as_str(), ""))
        .collect();
    let websites = WEBSITE.captures_iter(text).filter_map(|captures| captures.get(1));
    // "example.company" and "example.com.txt" are no websites.
    let is_whole = |website: &Match<'_>| {
        let mut after = text[website.end()..].chars();
        match after.next() {
            Some('.') => !after.next().is_some_and(char::is_alphanumeric),
            Some(next) => !(next.is_alphanumeric() || matches!(next, '-' | '_' | '@')),
            None => true,
        }
    };
    found.extend(
        websites
            .filter(is_whole)
            .map(|website| piece(website.start(), website.as_str(), "https://")),
    );
    let hosts = HOST_AND_PORT
        .captures_iter(text)
        .filter_map(|captures| captures.get(1));
    found.extend(hosts.map(|host| piece(host.start(), host.as_str(), "http://")));
    found.sort_by_key(|url| url.span.start);
    found
}

fn whole_matches(pattern: &Regex, text: &str) -> Vec<Piece> {
    pattern
        .find_iter(text)
        .map(|found| Piece {
            span: found.range(),
            text: found.as_str().to_owned(),
        })
        .collect()
}

fn paths(text: &str, taken: &[Range<usize>]) -> Vec<Piece> {
    let mut found = Vec::new();
    let mut from = 0;
    // Step by step, since neighbouring paths share the blank between them.
    while let Some(captures) = text.get(from..).and_then(|rest| PATH.captures(rest)) {
        let Some(path) = captures.get(1) else { break };
        let span = from + path.start()..from + path.end();
        let written = path.as_str();
        let is_free = taken.iter().all(|other| !overlaps(other, &span));
        let is_path = written.len() > 1
            && place::zone_of(written).is_none()
            && !is_branch(&text[..span.start], written);
        if written == "/" || (is_path && is_free) {
            found.push(Piece {
                span: span.clone(),
                text: written.to_owned(),
            });
        }
        from = span.end.max(from + 1);
    }
    found
}

/// Whether a word with a slash names a branch, by the text before it: "a branch named *fix/timeout*".
fn is_branch(before: &str, word: &str) -> bool {
    word.contains('/') && !word.starts_with(['/', '~', '.']) && BEFORE_BRANCH.is_match(before)
}

fn numbers(text: &str, taken: &[Range<usize>]) -> Vec<Number> {
    let mut found: Vec<Number> = NUMBER
        .captures_iter(text)
        .filter_map(|captures| {
            let digits = captures.get(1)?;
            let value: f64 = digits.as_str().replace(',', "").parse().ok()?;
            Some(Number {
                span: digits.range(),
                value,
                is_whole: !digits.as_str().contains('.'),
            })
        })
        .collect();
    found.extend(NUMBER_WORD.find_iter(text).filter_map(|word| {
        let value = moment::number_word(&word.as_str().to_lowercase())? as f64;
        Some(Number {
            span: word.range(),
            value,
            is_whole: true,
        })
    }));
    found.retain(|number| taken.iter().all(|span| !overlaps(span, &number.span)));
    found.sort_by_key(|number| number.span.start);
    found
}

fn sql(text: &str) -> Option<Piece> {
    let captures = SQL.captures(text)?;
    let statement = captures.get(1)?;
    let trimmed = statement
        .as_str()
        .trim_end()
        .trim_end_matches(['"', '`', '”', '?'])
        .trim_end();
    Some(Piece {
        span: statement.start()..statement.start() + trimmed.len(),
        text: trimmed.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn read(text: &str) -> Entities<'_> {
        Entities::read(text, &"2026-11-22T12:30:00+00:00[UTC]".parse().unwrap())
    }

    fn texts(pieces: &[Piece]) -> Vec<&str> {
        pieces.iter().map(|piece| piece.text.as_str()).collect()
    }

    #[test]
    fn tells_paths_urls_and_mail_apart() {
        let found =
            read("move /tmp/a.txt to ./b/c.md, see https://example.org/x.html. or mail a.b@example.org");
        assert_eq!(texts(&found.paths), ["/tmp/a.txt", "./b/c.md"]);
        assert_eq!(texts(&found.urls), ["https://example.org/x.html"]);
        assert_eq!(texts(&found.emails), ["a.b@example.org"]);
        assert_eq!(
            texts(&read("read notes.txt and src/main.rs").paths),
            ["notes.txt", "src/main.rs"]
        );
        assert!(read("the time in Europe/Paris").paths.is_empty());
        let found = read("what's on example.com? compare www.example.net/a, data.com.txt and a@example.org");
        assert_eq!(
            texts(&found.urls),
            ["https://example.com", "https://www.example.net/a"]
        );
        assert_eq!(texts(&found.paths), [""; 0]);
    }

    #[test]
    fn numbers_are_not_times_or_dates() {
        let found = read("add 3 and 4.5 at 15:30 on 2026-01-02, then 1,000 and minus two");
        let values: Vec<f64> = found.numbers.iter().map(|number| number.value).collect();
        assert_eq!(values, [3.0, 4.5, 1000.0, 2.0]);
    }

    #[test]
    fn an_hour_beside_a_day_is_a_time() {
        let times = |text| {
            let found = read(text).clock_times;
            found.iter().map(ClockTime::to_24_hours).collect::<Vec<_>>()
        };
        assert_eq!(times("lunch with Bob tomorrow at 12"), ["12:00"]);
        assert_eq!(times("tomorrow from 9 to 5"), ["09:00", "17:00"]);
        assert_eq!(times("from 2 to 4:30 pm on Friday"), ["14:00", "16:30"]);
        assert_eq!(times("dinner tonight at 8"), ["20:00"]);
        for text in [
            "at 10 degrees tomorrow",
            "events from 1 to 5 March",
            "between 4 and 9 May",
            "look at 10",
        ] {
            assert_eq!(times(text), [""; 0], "{text}");
        }
    }

    #[test]
    fn quotes_of_every_kind() {
        assert_eq!(
            texts(&read("say \"hello there\" and 'it' or `x = 1`").quoted),
            ["hello there", "it", "x = 1"]
        );
        assert_eq!(texts(&read("send 'I'm late' to Ann").quoted), ["I'm late"]);
        assert!(read("what's the user's name").quoted.is_empty());
    }

    #[test]
    fn a_statement_is_taken_whole() {
        let found = read("run SELECT name, count(*) FROM users WHERE age > 3");
        assert_eq!(
            found.sql.unwrap().text,
            "SELECT name, count(*) FROM users WHERE age > 3"
        );
        assert!(read("select the best option").sql.is_none());
    }
}
