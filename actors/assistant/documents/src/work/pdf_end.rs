//! Whether a PDF was cut, as by an interrupted copy. The reader recovers what it can from such a file, and does not miss the rest.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use troupe_runtime::blocking;

/// Programs append padding or a web page to a PDF, so the marker need not be last.
const TAIL_BYTES_MAX: u64 = 1024 * 1024;

/// False if the file cannot be read, which its reader reports.
pub async fn is_missing(file: PathBuf) -> bool {
    let tail = blocking(move || read_tail(&file)).await;
    matches!(tail, Ok(Ok(tail)) if !has_end(&tail))
}

fn read_tail(path: &Path) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    let start = file.metadata()?.len().saturating_sub(TAIL_BYTES_MAX);
    file.seek(SeekFrom::Start(start))?;
    let mut tail = Vec::new();
    file.read_to_end(&mut tail)?;
    Ok(tail)
}

/// Each revision of a file ends with a trailer, and a linearised file also has one near its beginning. So no object may follow the
/// last one.
fn has_end(tail: &[u8]) -> bool {
    let find_last = |word: &[u8]| tail.windows(word.len()).rposition(|part| part == word);
    let end = find_last(b"%%EOF").max(find_last(b"startxref"));
    end > find_last(b" 0 obj")
}

#[cfg(test)]
mod tests {
    use super::has_end;

    #[test]
    fn a_file_ends_with_a_trailer_after_its_last_object() {
        let whole = "%PDF-1.4\n1 0 obj\n<<>>\nendobj\nstartxref\n9\n%%EOF\n";
        assert!(has_end(whole.as_bytes()));
        assert!(has_end(format!("{whole}\0\0<html></html>").as_bytes()));
        assert!(!has_end(&whole.as_bytes()[..28]));
        assert!(!has_end(format!("{whole}2 0 obj\n<</Length").as_bytes()));
        assert!(!has_end(b"the middle of a long stream"));
    }
}
