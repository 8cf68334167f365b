//! `warnings.md`, from the table of warning codes.

use std::fmt::Write as _;

use troupe_protocol::api::WarningCode;

use super::{cell, compare_or_write};

const INTRODUCTION: &str = "\
# Warning codes

Each warning has a stable code. The API returns it in the field `code`, and the [metric](metrics.md) `troupe_warnings` has it as a label.
The warning itself names its cause and a remedy; see [Act on warnings](../warnings.md).
Later releases may add codes, so a program should accept a code that it does not know.

## Codes

| Code | Meaning |
| --- | --- |
";

#[test]
fn the_page_has_every_code() {
    let mut page = INTRODUCTION.to_owned();
    for (code, meaning) in WarningCode::TABLE {
        let _ = writeln!(page, "| `{code}` | {} |", cell(meaning));
    }
    compare_or_write("warnings.md", "protocol/src/api/warning_code.rs", &page);
}
