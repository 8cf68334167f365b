//! A text as statements that can be quoted by themselves: sentences, lines of lists, and rows with the names of their columns.

use troupe_protocol::text::{is_sentence_end, shortened_between_words};

use crate::passages::BETWEEN_HEADINGS;
use troupe_reading::seen::{push_raised, without_struck};
use troupe_reading::tables::markdown::{cells, is_rule};
use troupe_reading::tables::unsure::Unsure;

/// Longest statement that is quoted or judged whole, in characters.
const STATEMENT_CHARS_MAX: usize = 600;
/// A line of this many characters was probably wrapped; a shorter one only if the next begins in lower case.
const WRAPPED_CHARS_MIN: usize = 55;
const NARROW_CHARS_MIN: usize = 25;
/// Words before the colon of a line such as "Guest password: …".
const LABEL_WORDS_MAX: usize = 3;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum StatementShape {
    #[default]
    Sentence,
    Item,
    Row,
    Heading,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Statement {
    /// The number of its text.
    pub source: usize,
    /// Without Markdown.
    pub text: String,
    pub shape: StatementShape,
    /// The headings above it, from the outermost.
    pub headings: Vec<String>,
    /// What else says what it is about, such as the name of its file.
    pub context: String,
    /// The columns and values of a row.
    pub fields: Vec<(String, String)>,
    /// The doubts about the table of a row.
    pub unsure: Vec<Unsure>,
    /// Statements of a text with no empty line between them have the same number.
    pub block: usize,
}

impl Statement {
    /// A row without its empty cells.
    fn row(&self, mut fields: Vec<(String, String)>) -> Self {
        fields.retain(|(_, value)| !value.is_empty());
        let named = fields.iter().map(|(column, value)| {
            if column.is_empty() {
                value.clone()
            } else {
                format!("{column}: {value}")
            }
        });
        Self {
            text: named.collect::<Vec<_>>().join(", "),
            shape: StatementShape::Row,
            fields,
            ..self.clone()
        }
    }

    pub fn shortened(&self) -> String {
        shortened_between_words(&self.text, STATEMENT_CHARS_MAX)
    }

    /// As an answer quotes it.
    pub fn quoted(&self) -> String {
        self.shortened() + &self.doubts()
    }

    /// What follows each quotation of it.
    pub(super) fn doubts(&self) -> String {
        let mut doubts = String::new();
        for unsure in &self.unsure {
            doubts.extend([" (", unsure.describe(None).as_str(), ")"]);
        }
        doubts
    }

    /// What the reranking model reads of it.
    pub fn to_judge(&self) -> String {
        let text = self.shortened();
        match self.headings.last() {
            Some(heading) => format!("{}. {text}", heading.trim_end_matches(['.', ':'])),
            None => text,
        }
    }
}

/// The statements of a text in Markdown or plain lines. `above`: the headings that it stands below.
pub fn statements(source: usize, name: &str, above: Option<&str>, text: &str) -> Vec<Statement> {
    let text = with_raised(&without_struck(text));
    let text = &*troupe_reading::tables::raised_cents::in_sentences(&text);
    let above = above.into_iter().flat_map(|above| above.split(BETWEEN_HEADINGS));
    let mut reader = StatementReader::default();
    reader.next.source = source;
    name.clone_into(&mut reader.next.context);
    reader.next.headings = above.map(str::to_owned).collect();
    // The level of the innermost heading is unknown, so any other heading ends its section.
    reader.levels = (1..reader.next.headings.len()).chain([usize::MAX]).collect();
    reader.levels.truncate(reader.next.headings.len());
    let lines = text
        .lines()
        .map(|line| line.trim().trim_start_matches(['>', ' ']));
    let mut lines = lines.peekable();
    let mut columns = Vec::new();
    // The doubts about the next table, and about the present one.
    let mut stated = Vec::new();
    let mut unsure = Vec::new();
    while let Some(line) = lines.next() {
        let level = line.bytes().take_while(|byte| *byte == b'#').count();
        if line.starts_with('|') {
            reader.end_line();
            let row = cells(line).into_iter().map(|cell| plain(&cell));
            if lines
                .next_if(|next| next.starts_with('|') && is_rule(next))
                .is_some()
            {
                columns = row.collect();
                unsure = std::mem::take(&mut stated);
            } else {
                let names = columns.iter().cloned().chain(std::iter::repeat(String::new()));
                let mut row = reader.next.row(names.zip(row).collect());
                row.unsure.clone_from(&unsure);
                reader.found.push(row);
            }
            continue;
        }
        columns.clear();
        if let Some(doubt) = Unsure::of(line) {
            stated.extend((!stated.contains(&doubt)).then_some(doubt));
        } else if !line.contains(char::is_alphanumeric) {
            reader.end_block();
        } else if level > 0 && line[level..].starts_with(' ') {
            reader.heading(level, plain(line[level..].trim_matches(['#', '*', '_', ' '])));
        } else {
            reader.line(line);
        }
    }
    reader.end_line();
    reader.found
}

/// The rows of a CSV file, whatever separates its values.
pub fn rows(source: usize, name: &str, text: &str) -> Vec<Statement> {
    let header = text.lines().next().unwrap_or_default();
    let count = |sign: &u8| header.matches(char::from(*sign)).count();
    let delimiter = (*b"\t;,").into_iter().max_by_key(count).unwrap_or(b',');
    let mut builder = csv::ReaderBuilder::new();
    builder.delimiter(delimiter).flexible(true).trim(csv::Trim::All);
    let mut reader = builder.from_reader(text.as_bytes());
    let columns = reader.headers().cloned().unwrap_or_default();
    let empty = Statement {
        source,
        context: name.to_owned(),
        ..Statement::default()
    };
    let row = |row: csv::StringRecord| {
        let names = columns.iter().map(String::from);
        empty.row(names.zip(row.iter().map(String::from)).collect())
    };
    reader.records().flatten().map(row).collect()
}

#[derive(Default)]
struct StatementReader {
    found: Vec<Statement>,
    /// The line that is being read, with those that were wrapped into it.
    next: Statement,
    /// The levels of its headings.
    levels: Vec<usize>,
    /// The characters of the last line.
    width: usize,
}

impl StatementReader {
    fn heading(&mut self, level: usize, words: String) {
        self.end_block();
        let mut above = self.levels.iter().zip(&self.next.headings);
        let ended = above.position(|(above, heading)| *above >= level || *heading == words);
        let kept = ended.unwrap_or(self.levels.len());
        self.levels.truncate(kept);
        self.next.headings.truncate(kept);
        self.add(&words, StatementShape::Heading);
        self.levels.push(level);
        self.next.headings.push(words);
    }

    fn line(&mut self, line: &str) {
        let item = ["- ", "* ", "+ ", "•"]
            .iter()
            .find_map(|mark| line.strip_prefix(mark));
        let after_number = line.trim_start_matches(|letter: char| letter.is_ascii_digit());
        let is_step = after_number.starts_with(". ") || after_number.starts_with(") ");
        let text = plain(item.unwrap_or(line).trim());
        let label = text.split_once(": ").map(|(label, _)| label.split(' ').count());
        let width_min = if text.starts_with(char::is_lowercase) {
            NARROW_CHARS_MIN
        } else {
            WRAPPED_CHARS_MIN
        };
        let is_apart = item.is_some()
            || is_step
            || label.is_some_and(|words| words <= LABEL_WORDS_MAX)
            || (text.starts_with(char::is_numeric) && self.next.text.starts_with(char::is_numeric));
        if is_apart || self.width < width_min {
            self.end_line();
        }
        if item.is_some() || is_step {
            self.next.shape = StatementShape::Item;
        }
        if !self.next.text.is_empty() {
            self.next.text.push(' ');
        }
        self.next.text.push_str(&text);
        self.width = text.chars().count();
    }

    fn end_line(&mut self) {
        let line = std::mem::take(&mut self.next.text);
        let parts = match self.next.shape {
            StatementShape::Item => vec![line.as_str()],
            _ => sentences(&line),
        };
        for text in parts {
            self.add(text, self.next.shape);
        }
        self.next.shape = StatementShape::Sentence;
        self.width = 0;
    }

    fn end_block(&mut self) {
        self.end_line();
        self.next.block += 1;
    }

    fn add(&mut self, text: &str, shape: StatementShape) {
        let mut statement = self.next.clone();
        statement.text = text.to_owned();
        statement.shape = shape;
        self.found.extend((!text.is_empty()).then_some(statement));
    }
}

/// A text with raised digits in place of `<sup>`, which Markdown files and the texts of earlier releases have.
fn with_raised(text: &str) -> String {
    let mut written = String::new();
    let mut rest = text;
    while let Some((before, begun)) = rest.split_once("<sup>")
        && let Some((raised, behind)) = begun.split_once("</sup>")
    {
        written.push_str(before);
        push_raised(&mut written, raised);
        rest = behind;
    }
    written + rest
}

/// A line without the marks of emphasis, and without the backslashes that protect other signs.
fn plain(line: &str) -> String {
    let inner = line.strip_prefix('*').and_then(|line| line.strip_suffix('*'));
    let mut line = inner
        .filter(|inner| !inner.contains('*'))
        .unwrap_or(line)
        .replace("![", "[");
    if line.matches("**").count().is_multiple_of(2) {
        line = line.replace("**", "");
    }
    let unprotected = |line: String, sign: char| line.replace(&format!("\\{sign}"), &sign.to_string());
    if line.contains('\\') {
        "*_[]<>#~`".chars().fold(line, unprotected)
    } else {
        line
    }
}

fn sentences(paragraph: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let mut begin = 0;
    for (at, mark) in paragraph.match_indices(['.', '!', '?', '。', '！', '？']) {
        let rest = paragraph[at + mark.len()..].trim_start_matches(['"', '”', '’', ')', ']']);
        let is_end = match mark {
            "." => is_sentence_end(&paragraph[begin..at], rest),
            "!" | "?" => rest.starts_with(char::is_whitespace),
            _ => true,
        };
        if is_end {
            let end = paragraph.len() - rest.len();
            found.push(paragraph[begin..end].trim());
            begin = end;
        }
    }
    found.push(paragraph[begin..].trim());
    found
}
