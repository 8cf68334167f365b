//! Recognises by its output that a program is a web server, and not an MCP server over stdio. Pure.

/// The words that web servers print before their address.
const PHRASES: [&str; 6] = [
    "listening",
    "running on",
    "running at",
    "serving",
    "available at",
    "started on",
];
const PORT_DIGITS_MIN: usize = 2;

/// Whether a line says that the program listens on a port: `Uvicorn running on http://0.0.0.0:8000`, `Listening on port 3000`.
pub(in crate::upstream) fn says_it_listens(line: &str) -> bool {
    let line = line.to_ascii_lowercase();
    let mut rests = PHRASES.iter().filter_map(|phrase| line.split_once(phrase));
    rests.any(|(_, rest)| rest.contains("http://") || rest.contains("https://") || names_port(rest))
}

/// `port 3000`, `:3000`
fn names_port(text: &str) -> bool {
    let begins_with_port = |text: &str| {
        let digits = text.trim_start().bytes().take_while(u8::is_ascii_digit);
        digits.count() >= PORT_DIGITS_MIN
    };
    let mut after_marks = text.split("port").skip(1).chain(text.split(':').skip(1));
    after_marks.any(begins_with_port)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn web_servers_name_their_port() {
        for line in [
            "INFO:     Uvicorn running on http://0.0.0.0:8000 (Press CTRL+C to quit)",
            "Server listening on port 3000",
            "Serving HTTP on 0.0.0.0 port 8000 (http://0.0.0.0:8000/) ...",
            " * Running on https://127.0.0.1:5000",
            "Listening on [::]:8080",
        ] {
            assert!(says_it_listens(line), "{line}");
        }
        for line in [
            "12:30:45 listening for changes",
            "GitHub MCP Server running on stdio",
            "Support: https://example.com",
            "installed 12 packages",
        ] {
            assert!(!says_it_listens(line), "{line}");
        }
    }
}
