//! `troupe access matrix`

use troupe_protocol::access::AccessMatrix;

use crate::output::Table;

const LEGEND: &str = "everyone: a user without groups; group:NAME: a user in only this group; some: see `troupe access matrix USER`";

/// One line for each server. Several callers get one word each.
pub fn describe(matrix: AccessMatrix) -> String {
    let is_one = matrix.rows.len() == 1;
    let callers: Vec<String> = matrix.rows.iter().map(|row| row.caller.to_string()).collect();
    let mut table = Table::new(&Vec::from_iter(
        ["server"].into_iter().chain(callers.iter().map(String::as_str)),
    ));
    for (index, server) in matrix.servers.iter().enumerate() {
        let cells = matrix
            .rows
            .iter()
            .map(|row| match row.calls.get(index).map_or("", String::as_str) {
                "" => "-",
                calls if is_one || calls == "all" => calls,
                _ => "some",
            });
        table.whole_row([server.as_str()].into_iter().chain(cells).map(str::to_owned));
    }
    let notes = matrix
        .warnings
        .iter()
        .map(String::as_str)
        .chain((!is_one).then_some(LEGEND));
    table.or("no servers") + &notes.collect::<Vec<_>>().join("\n")
}
