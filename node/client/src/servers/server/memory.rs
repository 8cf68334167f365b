//! The memory limit of a server as an option, and its usage as text.

use troupe_protocol::server::ServerUsage;
use troupe_protocol::text::memory_in_words;

use crate::output::duration;

/// Bytes, of which 0 stands for `none`.
pub fn limit_bytes(text: &str) -> Result<u64, String> {
    if matches!(text, "none" | "0") {
        return Ok(0);
    }
    let expected = || "expected a size such as 500MB, 1.5GB or 2GiB, or `none`".to_owned();
    let number = text.trim_end_matches(char::is_alphabetic);
    let unit_bytes: u32 = match text[number.len()..].to_ascii_lowercase().as_str() {
        "m" | "mb" => 1_000_000,
        "g" | "gb" => 1_000_000_000,
        "mi" | "mib" => 1 << 20,
        "gi" | "gib" => 1 << 30,
        _ => return Err(expected()),
    };
    let count: f64 = number.trim_end().parse().map_err(|_| expected())?;
    let bytes = (count * f64::from(unit_bytes)).round();
    if (1.0..1e15).contains(&bytes) {
        Ok(bytes as u64)
    } else {
        Err(expected())
    }
}

/// The labels and values of the lines about memory and processor time.
pub fn lines(usage: Option<ServerUsage>, limit_bytes: Option<u64>) -> Vec<(&'static str, String)> {
    let mut lines = Vec::new();
    if let Some(usage) = usage {
        let memory = match (usage.processes, usage.memory_bytes.map(memory_in_words)) {
            (Some(0), _) => "none, because no process runs".to_owned(),
            (Some(count @ 2..), Some(memory)) => format!("{memory} in {count} processes"),
            (_, memory) => memory.unwrap_or_else(|| "unknown".to_owned()),
        };
        let time = match (usage.cpu_ms.map(duration), usage.cpu_percent) {
            (Some(time), Some(percent)) => format!("{time} in all, now {percent}% of a core"),
            (time, _) => time.unwrap_or_else(|| "unknown".to_owned()),
        };
        lines.extend([("memory", memory), ("CPU time", time)]);
    }
    if let Some(bytes) = limit_bytes {
        let is_unknown = usage.is_some_and(|usage| usage.memory_bytes.is_none());
        let note = if is_unknown {
            ", as far as Troupe can measure it"
        } else {
            ""
        };
        lines.push((
            "memory limit",
            format!("{} for each process{note}", memory_in_words(bytes)),
        ));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_needs_a_unit() {
        for (text, bytes) in [
            ("500MB", 500_000_000),
            ("1.5g", 1_500_000_000),
            ("1 GiB", 1 << 30),
            ("none", 0),
        ] {
            assert_eq!(limit_bytes(text), Ok(bytes), "{text}");
        }
        for text in ["512", "", "GB", "-1GB", "0GB", "1e30GB", "2 gallons"] {
            assert!(limit_bytes(text).is_err(), "{text}");
        }
    }

    #[test]
    fn what_is_not_measured_is_shown_as_unknown() {
        let expected = [
            ("memory", "unknown".to_owned()),
            ("CPU time", "unknown".to_owned()),
        ];
        assert_eq!(lines(Some(ServerUsage::UNKNOWN), None), expected);
    }
}
