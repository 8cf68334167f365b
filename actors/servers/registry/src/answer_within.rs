//! The settings that let tool calls outlive their callers.

use std::collections::BTreeMap;

use troupe_protocol::server::Operation;

use crate::draft::check::{CALL_TIMEOUT_MS_MAX, bounded, checked_tool_times};
use crate::error::RegistryError;

/// Applies the settings of a request. Absent ones keep their values, and 0 removes one.
pub(crate) fn change(
    operation: &mut Operation,
    of_server_ms: Option<u32>,
    of_tools_ms: &BTreeMap<String, u32>,
) -> Result<(), RegistryError> {
    if let Some(ms) = of_server_ms {
        let is_on = bounded("answer_within_ms", u64::from(ms), CALL_TIMEOUT_MS_MAX)?.is_some();
        operation.answer_within_ms = is_on.then_some(ms);
    }
    let before = std::mem::take(&mut operation.tool_answer_within_ms);
    operation.tool_answer_within_ms = checked_tool_times("tool_answer_within_ms", before, of_tools_ms)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::time::Duration;

    use super::*;

    fn of_export(ms: u32) -> BTreeMap<String, u32> {
        BTreeMap::from([("export".to_owned(), ms)])
    }

    #[test]
    fn a_tool_has_its_own_time_or_that_of_the_server() {
        let mut operation = Operation::default();
        change(&mut operation, None, &of_export(2_000)).unwrap();
        assert_eq!(operation.answer_within("other"), None);
        change(&mut operation, Some(45_000), &BTreeMap::new()).unwrap();
        assert_eq!(operation.answer_within("export"), Some(Duration::from_secs(2)));
        assert_eq!(operation.answer_within("other"), Some(Duration::from_secs(45)));
        change(&mut operation, Some(0), &of_export(0)).unwrap();
        assert_eq!(operation, Operation::default());
    }

    #[test]
    fn long_times_are_refused() {
        let error = change(&mut Operation::default(), None, &of_export(3_600_001)).unwrap_err();
        assert!(error.to_string().contains("tool_answer_within_ms.export"));
        assert!(change(&mut Operation::default(), Some(3_600_001), &BTreeMap::new()).is_err());
    }
}
