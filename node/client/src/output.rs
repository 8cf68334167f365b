//! Output for people (text and tables) or for programs (the API's JSON).

use std::{
    fmt::Write as _,
    io::{self, Write as _},
};

use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
pub use troupe_protocol::text::quoted;
use troupe_protocol::{text::escaped, time::Timestamp};
use unicode_width::UnicodeWidthStr;

use super::error::CliError;

/// The output format.
#[derive(Debug, Clone, Copy)]
pub struct Output {
    /// Whether to print JSON instead of text.
    pub json: bool,
}

impl Output {
    /// Prints a response: as JSON, or as the text that `human` creates.
    pub fn show<T: DeserializeOwned>(
        self,
        answer: Value,
        human: impl FnOnce(T) -> String,
    ) -> Result<(), CliError> {
        // This function is compiled for each caller, so the rest of the work is in plain functions.
        if self.json {
            write_json(answer);
            return Ok(());
        }
        match serde_json::from_value(answer) {
            Ok(answer) => write_text(human(answer)),
            Err(error) => return Err(unreadable_answer(error)),
        }
        Ok(())
    }

    /// Prints one of several responses as a line: as JSON, or as the text that `human` creates. Fails when the reader has closed
    /// the pipe.
    pub fn line<T: Serialize>(self, item: &T, human: impl FnOnce(&T) -> String) -> io::Result<()> {
        let text = if self.json {
            serde_json::to_string(item)?
        } else {
            for_terminal(&human(item))
        };
        writeln!(io::stdout().lock(), "{text}")
    }

    /// Prints a note, for people only.
    pub fn note(self, text: &str) {
        if !self.json {
            let _ = writeln!(io::stderr().lock(), "{}", for_terminal(text));
        }
    }

    /// Prints why a command failed: one line on standard error, or the problem document.
    pub fn error(self, error: &CliError) {
        let text = match error {
            CliError::Problem(problem) if self.json => {
                serde_json::to_string_pretty(problem).unwrap_or_else(|_| error.to_string())
            }
            _ if self.json => serde_json::json!({ "error": error.to_string() }).to_string(),
            CliError::Problem(_) => format!("troupe: {}", escaped(&error.to_string())),
            _ => format!("troupe: {}", for_terminal(&error.to_string())),
        };
        let mut stderr = io::stderr().lock();
        let _ = writeln!(stderr, "{text}");
        if !self.json
            && let CliError::Problem(problem) = error
            && let Some(refusal) = &problem.sandbox_refusal
        {
            let _ = writeln!(
                stderr,
                "To allow it, add --allow-{} {}",
                refusal.kind,
                escaped(&quoted(&refusal.value))
            );
        }
        if let Some(step) = error.next_step()
            && !self.json
        {
            let _ = writeln!(stderr, "{step}");
        }
    }
}

/// Text without control characters that a terminal would interpret.
fn for_terminal(text: &str) -> String {
    let lines = text
        .split_inclusive('\n')
        .map(|line| match line.strip_suffix('\n') {
            Some(line) => (line.strip_suffix('\r').unwrap_or(line), "\n"),
            None => (line, ""),
        });
    let mut safe = String::with_capacity(text.len());
    for (line, end) in lines {
        for c in line.chars() {
            match c {
                '\t' => safe.push(c),
                c if c.is_control() => safe.extend(c.escape_default()),
                c => safe.push(c),
            }
        }
        safe.push_str(end);
    }
    safe
}

/// A closed pipe (`troupe … | head`) is no error.
fn write_line(text: &str) {
    let mut stdout = io::stdout().lock();
    let newline = if text.is_empty() || text.ends_with('\n') {
        ""
    } else {
        "\n"
    };
    let _ = write!(stdout, "{text}{newline}");
}

fn write_json(answer: Value) {
    write_line(&format!("{answer:#}"));
}

fn write_text(text: String) {
    write_line(&for_terminal(&text));
}

fn unreadable_answer(error: serde_json::Error) -> CliError {
    CliError::Failed(format!(
        "the response of the node has an unknown format ({error}); use the same version of Troupe as the node, or add --json"
    ))
}

/// Maximum width of a table cell, in columns. `--json` prints the complete text.
const CELL_COLUMNS_MAX: usize = 120;

/// Text in columns, each as wide as its widest cell.
pub struct Table {
    rows: Vec<Vec<String>>,
}

impl Table {
    /// A table with these headings.
    pub fn new(headings: &[&str]) -> Self {
        Self {
            rows: vec![headings.iter().map(|heading| heading.to_uppercase()).collect()],
        }
    }

    /// Adds a row with as many cells as there are headings.
    pub fn row(&mut self, cells: impl IntoIterator<Item = String>) {
        let cells = cells.into_iter().map(|cell| shortened(&cell, CELL_COLUMNS_MAX));
        self.rows.push(cells.collect());
    }

    /// Adds a row whose cells are not shortened.
    pub fn whole_row(&mut self, cells: impl IntoIterator<Item = String>) {
        self.rows
            .push(cells.into_iter().map(|cell| escaped(&cell)).collect());
    }

    /// The table, or `otherwise` when it has no rows.
    pub fn or(self, otherwise: &str) -> String {
        if self.rows.len() == 1 {
            otherwise.to_owned()
        } else {
            self.to_string()
        }
    }
}

impl std::fmt::Display for Table {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let columns = self.rows.first().map_or(0, Vec::len);
        let widths: Vec<usize> = (0..columns)
            .map(|column| {
                self.rows
                    .iter()
                    .filter_map(|row| row.get(column))
                    .map(|cell| width(cell))
                    .max()
                    .unwrap_or(0)
            })
            .collect();
        for row in &self.rows {
            let mut line = String::new();
            for (cell, width_max) in row.iter().zip(&widths) {
                let padding = width_max - width(cell) + 2;
                let _ = write!(line, "{cell}{:padding$}", "");
            }
            writeln!(f, "{}", line.trim_end())?;
        }
        Ok(())
    }
}

/// The width of a text on a terminal, in columns: wide letters and emoji take two.
fn width(cell: &str) -> usize {
    cell.width()
}

/// The value, or a dash.
pub fn or_dash<T: ToString>(value: Option<T>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

/// `1 tool`, `2 tools`.
pub fn counted(count: u64, noun: &str) -> String {
    match count {
        1 => format!("1 {noun}"),
        _ => format!("{count} {noun}s"),
    }
}

/// `3 s ago`.
pub fn ago(at: Timestamp) -> String {
    let elapsed_ms = crate::system::now().as_millisecond() - at.unix_ms();
    match u64::try_from(elapsed_ms).unwrap_or(0) {
        0..1_000 => "just now".to_owned(),
        elapsed_ms => format!("{} ago", duration(elapsed_ms)),
    }
}

/// Milliseconds in the largest unit that fits.
pub fn duration(ms: u64) -> String {
    const SECOND: u64 = 1_000;
    const MINUTE: u64 = 60 * SECOND;
    const HOUR: u64 = 60 * MINUTE;
    const DAY: u64 = 24 * HOUR;
    match ms {
        0..SECOND => format!("{ms} ms"),
        SECOND..MINUTE => format!("{} s", ms / SECOND),
        MINUTE..HOUR => format!("{} min", ms / MINUTE),
        HOUR..DAY => format!("{} h", ms / HOUR),
        _ => format!("{} d", ms / DAY),
    }
}

/// A description in one line: line breaks and repeated spaces become one space.
pub fn in_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The text in one line, with invisible characters escaped, cut to `columns_max` columns.
pub fn shortened(text: &str, columns_max: usize) -> String {
    // More characters than that cannot fit: huge texts are not escaped whole.
    let beginning = text.char_indices().nth(2 * columns_max);
    let line = escaped(beginning.map_or(text, |(end, _)| &text[..end]));
    if beginning.is_none() && width(&line) <= columns_max {
        return line;
    }
    let mut kept = String::new();
    for c in line.chars() {
        kept.push(c);
        if width(&kept) >= columns_max {
            kept.pop();
            break;
        }
    }
    format!("{}…", kept.trim_end())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_as_wide_as_their_widest_cell() {
        let mut table = Table::new(&["name", "status"]);
        table.row(["time".to_owned(), "online".to_owned()]);
        table.row(["everything".to_owned(), "off".to_owned()]);
        assert_eq!(
            table.to_string(),
            "NAME        STATUS\ntime        online\neverything  off\n"
        );
    }

    #[test]
    fn cells_are_one_line_of_bounded_width() {
        let mut table = Table::new(&["name", "status"]);
        table.row(["日本語".to_owned(), "a".to_owned()]);
        table.row(["👩‍👩‍👧 é".to_owned(), "b".to_owned()]);
        table.row(["a\n\u{1b}[31mb".to_owned(), "c".to_owned()]);
        assert_eq!(
            table.to_string(),
            "NAME            STATUS\n日本語          a\n👩‍👩‍👧 é            b\na\\n\\u{1b}[31mb  c\n"
        );
        let mut table = Table::new(&["name", "status"]);
        table.row(["x".repeat(10_000), "a".to_owned()]);
        let widest = table.to_string().lines().map(width).max();
        assert_eq!(widest, Some(CELL_COLUMNS_MAX + "  STATUS".len()));
    }

    #[test]
    fn texts_are_shortened_by_columns() {
        assert_eq!(shortened("日本語", 6), "日本語");
        assert_eq!(shortened("日本語x", 6), "日本…");
        assert_eq!(shortened("first\nsecond", 40), r"first\nsecond");
    }

    #[test]
    fn descriptions_have_no_line_breaks() {
        assert_eq!(in_one_line("Finds files.\n\n  Fast.\n"), "Finds files. Fast.");
    }

    #[test]
    fn terminals_get_lines_and_no_commands() {
        assert_eq!(
            for_terminal("a\r\n\tb\u{1b}[2J\u{7}\nשלום"),
            "a\n\tb\\u{1b}[2J\\u{7}\nשלום"
        );
    }

    #[test]
    fn words_of_commands_are_quoted_where_a_shell_needs_it() {
        assert_eq!(quoted("ada"), "ada");
        assert_eq!(quoted("Ada Lovelace"), "'Ada Lovelace'");
        assert_eq!(quoted("ada's laptop"), r"'ada'\''s laptop'");
        assert_eq!(quoted(""), "''");
    }

    #[test]
    fn durations_read_in_their_largest_unit() {
        assert_eq!(
            [duration(5), duration(61_000), duration(90_000_000)],
            ["5 ms", "1 min", "1 d"]
        );
    }
}
