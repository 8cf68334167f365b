//! Masks secrets in output that comes line by line. A value can stand below its name, and a private key has many lines.

use troupe_protocol::guard::SensitiveData;
use zeroize::Zeroizing;

/// An RSA key of 8,192 bits has 100 lines. Later lines show again, in case the key's end never comes.
const KEY_LINES_MAX: usize = 128;
/// A longer line is no name of a value in the next line.
const CONTEXT_BYTES_MAX: usize = 512;

/// Masks the lines of one output.
#[derive(Default)]
pub struct LineMasker {
    /// The line before, or the first line of an unfinished private key.
    context: Zeroizing<String>,
    key_lines: usize,
}

impl LineMasker {
    /// The next line without secrets.
    pub fn mask(&mut self, line: &str) -> String {
        let text = Zeroizing::new(format!("{}\n{line}", *self.context));
        let line_start = text.len() - line.len();
        let mut masked = String::new();
        let mut copied = line_start;
        let mut open_key = None;
        let found = super::find(&text, &[SensitiveData::Secret], false);
        for (range, _) in found.into_iter().filter(|(range, _)| range.end >= line_start) {
            let secret = &text[range.clone()];
            let is_open = secret.starts_with("-----BEGIN") && !secret.contains("-----END");
            open_key = if is_open { secret.lines().next() } else { None };
            if range.end > line_start {
                masked.push_str(&text[copied..range.start.max(copied)]);
                masked.push_str("[secret]");
                copied = range.end;
            }
        }
        masked.push_str(&text[copied..]);
        let open_key = if self.key_lines < KEY_LINES_MAX {
            open_key
        } else {
            None
        };
        self.key_lines = open_key.map_or(0, |_| self.key_lines + 1);
        let context = open_key.or((line.len() <= CONTEXT_BYTES_MAX).then_some(line));
        self.context = Zeroizing::new(context.unwrap_or_default().to_owned());
        super::for_log("", &masked).into_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn masked(output: &str) -> Vec<String> {
        let mut masker = LineMasker::default();
        output.lines().map(|line| masker.mask(line)).collect()
    }

    #[test]
    fn secrets_of_several_lines_are_masked() {
        let [begin, end] = ["BEGIN", "END"].map(|word| format!("-----{word} RSA PRIVATE KEY-----"));
        let key = format!("key: {begin}\nMIIEowIBAAKC\n\nAQEA7bq98s1k\n{end}\nready");
        assert_eq!(
            masked(&key),
            ["key: [secret]", "[secret]", "", "[secret]", "[secret]", "ready"]
        );
        for output in [
            "- name: DB_PASSWORD\n  value: Xk29fjw81a\nready",
            "{\"name\":\"DB_PASSWORD\",\"value\":\"Xk29fjw81a\"}\nready",
        ] {
            let lines = masked(output).join("\n");
            assert!(!lines.contains("Xk29") && lines.ends_with("\nready"), "{lines}");
        }
        let endless = masked(&format!("{begin}\n{}", "ready\n".repeat(KEY_LINES_MAX + 1)));
        assert_eq!(endless.last().map(String::as_str), Some("ready"));
    }
}
