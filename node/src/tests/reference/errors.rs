//! `errors.md`: the text of `GET /errors`, with only the code in each heading, so that `#t2003` leads there.

use std::fmt::Write as _;

use troupe_protocol::error::Code;

use super::compare_or_write;
use crate::tests::Bed;

#[tokio::test(flavor = "multi_thread")]
async fn the_page_has_every_code() {
    let bed = Bed::new().await;
    let served = bed.get("/errors").await.text;
    let mut page = String::new();
    for line in served.lines() {
        if let Some(heading) = line.strip_prefix("### ") {
            let (code, rest) = heading.split_once(' ').unwrap();
            let (title, status) = rest.rsplit_once(" (").unwrap();
            let _ = writeln!(page, "### {code}\n\n**{title}** ({status}");
        } else {
            let _ = writeln!(page, "{line}");
        }
    }
    for entry in Code::TABLE {
        assert!(page.contains(&format!("### {}\n", entry.code)), "{}", entry.code);
    }
    compare_or_write("errors.md", "protocol/src/error.rs", &page);
}
