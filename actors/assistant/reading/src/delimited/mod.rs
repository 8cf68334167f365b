//! Files of comma-separated values, whatever separates them → tables.

mod records;

use self::records::Records;
use super::{CHUNK_BYTES, Part, ReadError, Sink, charset};
use crate::tables::sheet::RowWriter;

/// What may separate values; of two that fit as well, the first.
const SEPARATORS: [char; 4] = ['\t', ';', ',', '|'];
/// Lines from which the separator is detected.
const LINES_COMPARED: usize = 20;
/// An empty line ends a table behind so many rows, with the names of the columns.
const ROWS_OF_TABLE_MIN: usize = 3;

/// Lines end with a line feed.
pub fn read(text: &str, sink: &mut Sink<'_>) -> Result<(), ReadError> {
    let mut records = records(text);
    let mut rows = RowWriter::default();
    let has_tables = has_tables(text);
    let mut rows_of_table = 0;
    let mut is_behind_gap = false;
    while let Some(cells) = records.next()? {
        if cells.is_empty() {
            is_behind_gap = true;
            continue;
        }
        if std::mem::take(&mut is_behind_gap) && has_tables && rows_of_table >= ROWS_OF_TABLE_MIN {
            rows.row(Vec::new());
            rows_of_table = 0;
        }
        rows_of_table += 1;
        rows.row(cells);
        if let Some(text) = rows.take_beyond(CHUNK_BYTES) {
            sink(Part::Text(text))?;
        }
    }
    sink(Part::Text(rows.finish()))?;
    records
        .remark()
        .map_or(Ok(()), |remark| sink(Part::Remark(remark)))
}

/// The values as Markdown tables, and the remarks about them.
///
/// # Errors
/// When the text cannot be read as records.
pub fn as_markdown(text: &str) -> Result<(String, Vec<String>), ReadError> {
    let mut tables = String::new();
    let mut remarks = Vec::new();
    read(&charset::decoded(text.as_bytes(), Some("utf-8")), &mut |part| {
        match part {
            Part::Text(text) => tables.push_str(&text),
            Part::Remark(remark) => remarks.push(remark),
            _ => {}
        }
        Ok(())
    })?;
    Ok((tables, remarks))
}

/// The ASCII character between the values of a text.
pub fn separator_of(text: &str) -> char {
    records(text).separator
}

/// Whether empty lines may stand between tables, rather than behind each row.
fn has_tables(text: &str) -> bool {
    let empty = text.lines().filter(|line| line.trim().is_empty()).count();
    empty > 0 && 4 * empty < text.lines().count()
}

/// The records, with the separator that a first line such as `sep=;` names, or that the first lines show.
fn records(text: &str) -> Records<'_> {
    let (first, rest) = text.split_once('\n').unwrap_or((text, ""));
    let (named, text, first_line) = match first
        .trim_end_matches(' ')
        .strip_prefix("sep=")
        .map(str::as_bytes)
    {
        Some([separator]) => (Some(char::from(*separator)), rest, 2),
        _ => (None, text, 1),
    };
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    let lines: Vec<&str> = lines.take(LINES_COMPARED).collect();
    let separator = named.unwrap_or_else(|| {
        let fits = SEPARATORS.map(|separator| (separator, lines_of_usual_width(&lines, separator)));
        let best = fits.into_iter().rev().max_by_key(|(_, lines)| *lines);
        best.filter(|(_, lines)| *lines > 0)
            .map_or(',', |(separator, _)| separator)
    });
    Records::new(text, separator, first_line)
}

/// How many lines have the most usual number of cells, if that is more than one.
fn lines_of_usual_width(lines: &[&str], separator: char) -> usize {
    let widths = Records::widths(lines, separator);
    let alike = |width: &usize| widths.iter().filter(|other| *other == width).count();
    widths
        .iter()
        .filter(|width| **width > 1)
        .map(alike)
        .max()
        .unwrap_or(0)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn table(text: &str) -> String {
        as_markdown(text).unwrap().0
    }

    #[test]
    fn values_are_separated_by_what_the_file_uses() {
        let wanted = "\n| port | fee |\n| --- | --- |\n| Kiel | 12,50 |\n| Riga | 9,00 |\n";
        for text in [
            "port;fee\nKiel;12,50\nRiga;9,00\n",
            "port\tfee\nKiel\t12,50\nRiga\t9,00",
            "port,fee\nKiel,\"12,50\"\n\nRiga,\"9,00\"",
            "sep=;\nport;fee\nKiel;12,50\nRiga;9,00\n",
        ] {
            assert_eq!(table(text), wanted, "{text}");
        }
    }

    #[test]
    fn amounts_behind_letters_make_no_form() {
        let text = table("item;fee\nRope;kr 1 200,50\nPaint;kr 300\nSail;kr 20\n");
        assert!(text.contains("| Paint | kr 300 |"), "{text}");
    }

    #[test]
    fn empty_line_separates_tables() {
        let text = table(
            "day,hours\n2025-03-03,7\n2025-03-04,6\n2025-03-05,8\n\nproject,lead\nPier,Ada\nGate,Ben\n",
        );
        let wanted = "| 2025-03-05 | 8 |\n\n| project | lead |\n| --- | --- |\n| Pier | Ada |\n";
        assert!(text.contains(wanted), "{text}");
    }

    /// The rows below the header `item,note,sum`, and the remarks.
    fn rows(rows: &str) -> Result<(Vec<String>, String), ReadError> {
        let text = format!("item,note,sum\n{rows}");
        let mut records = records(&text);
        let mut rows = Vec::new();
        while let Some(cells) = records.next()? {
            rows.push(cells.join("|"));
        }
        Ok((rows.split_off(1), records.remark().unwrap_or_default()))
    }

    #[test]
    fn cells_may_hold_separators_and_quotation_marks() {
        let long = "é".repeat(2_000);
        for (text, row) in [
            ("a,\"say \"\"hi\"\", b\",1", "a|say \"hi\", b|1"),
            ("a,5\" wide,1", "a|5\" wide|1"),
            ("a,\"Navy\" blue,1", "a|Navy blue|1"),
            ("a, \"b, c\",1", "a|b, c|1"),
            ("\"\",\"\"\"\",", "|\"|"),
            (&format!("a,{long},1"), &format!("a|{long}|1")),
        ] {
            let (rows, remark) = rows(&format!("{text}\nz,y,\"9\"")).unwrap();
            assert_eq!(
                (rows, remark.as_str()),
                (vec![row.to_owned(), "z|y|9".to_owned()], "")
            );
        }
    }

    #[test]
    fn the_first_cell_that_spans_lines_is_named() {
        let (rows, remark) = rows("y,x,9\n\na,\"big,1\nb,c,2\nd,5\",3\ne,\"one\n\ntwo\",4").unwrap();
        assert_eq!(rows, ["y|x|9", "", "a|big,1\nb,c,2\nd,5|3", "e|one\n\ntwo|4"]);
        assert!(remark.contains("in column 2, from line 4 to line 6."), "{remark}");
    }

    #[test]
    fn a_cell_of_several_lines_hides_no_joined_rows() {
        let (_, remark) = rows("\"a\nx\",Kiel,1\n\"b,Riga,10\nc,Kiel,100\nd\",Riga,1000").unwrap();
        let joined = "Of 2 such cells, the one most like rows is in column 1, from line 4 to line 6.";
        assert!(remark.contains(joined), "{remark}");
    }

    #[test]
    fn an_open_quotation_mark_is_refused_with_its_line() {
        for text in [
            "a,\"big,1\nb,c,2",
            "a,\"big,1\nb,\"c, d\",2",
            "a,\"big,1\nb,\"\",2\n",
            "\"a\",\"big,\"1\"\n\"b\",\"c\",\"2\"",
            "a,b,\"1,200",
            "a,b,\"",
        ] {
            let error = rows(&format!("y,\"one\ntwo\",9\n{text}"))
                .unwrap_err()
                .to_string();
            assert!(
                error.starts_with("line 4 has a quotation mark that is not closed"),
                "{text}: {error}"
            );
        }
    }
}
