//! What servers tell language models about themselves, within limits. Pure.

/// Longest instructions of one server.
const OF_SERVER_CHARS_MAX: usize = 16_384;
/// Longest instructions in an introduction: Claude Code cuts the rest. Characters are counted as it does, in UTF-16.
const TOGETHER_CHARS_MAX: usize = 4_096;
/// What is left of a virtual server's description if the instructions of its servers need the room.
const DESCRIPTION_CHARS_MAX: usize = 1_024;
/// A shorter beginning of a server's instructions says nothing.
const SHARE_CHARS_MIN: usize = 120;
const ELLIPSIS: &str = " …";

/// What the aggregate endpoint says to models.
const OF_AGGREGATE: &str = "Tools, resources and prompts of all registered MCP servers. Tool and prompt names have \
    the form SERVER__NAME. If the list is long, search for tools with find_tools and call them with call_tool.";
const REST_AT_AGGREGATE: &str = "Some instructions are shortened or missing. find_tools returns the full instructions together with the tools.";
/// The resource of a virtual server with its instructions in full.
pub const FULL_INSTRUCTIONS_URI: &str = "troupe://instructions";
const REST_AT_VIRTUAL: &str = "Some instructions are shortened or missing. Read the resource troupe://instructions for the full instructions.";

/// The instructions of a server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServerInstructions {
    pub server: String,
    pub text: String,
}

impl ServerInstructions {
    /// The instructions in a server's introduction; `None` if there are none.
    pub fn of(server: &str, text: Option<&str>) -> Option<Self> {
        let text = shortened(text?, OF_SERVER_CHARS_MAX);
        let server = server.to_owned();
        (!text.is_empty()).then_some(Self { server, text })
    }
}

/// The instructions of the aggregate endpoint.
pub fn of_aggregate(servers: &[ServerInstructions]) -> String {
    let full = in_full(OF_AGGREGATE, servers);
    if fits(&full) {
        return full;
    }
    in_part(OF_AGGREGATE, servers, REST_AT_AGGREGATE)
}

/// Those of these instructions that [`of_aggregate`] may shorten or leave out, also for a caller who sees only some of the servers.
pub fn longer_than_share(mut servers: Vec<ServerInstructions>) -> Vec<ServerInstructions> {
    if fits(&in_full(OF_AGGREGATE, &servers)) {
        return Vec::new();
    }
    let share = fair_share(room(OF_AGGREGATE, REST_AT_AGGREGATE), &servers);
    if share >= SHARE_CHARS_MIN {
        servers.retain(|server| length(&server.text) > share);
    }
    servers
}

/// The instructions of a virtual server that are too long or incomplete, with the way to the rest.
pub fn of_virtual_in_part(introduction: &str, servers: &[ServerInstructions]) -> String {
    let introduction = shortened(introduction, DESCRIPTION_CHARS_MAX);
    in_part(&introduction, servers, REST_AT_VIRTUAL)
}

/// An introduction, and the instructions of each server under its name.
pub fn in_full(introduction: &str, servers: &[ServerInstructions]) -> String {
    let mut full = introduction.to_owned();
    for ServerInstructions { server, text } in servers {
        full += &section(server, text);
    }
    full.trim_start().to_owned()
}

/// Whether clients pass these instructions on uncut.
pub fn fits(text: &str) -> bool {
    length(text) <= TOGETHER_CHARS_MAX
}

/// As [`in_full`], within the limit. Long instructions are shortened, so that all have room; of very many, the last are left out.
fn in_part(introduction: &str, servers: &[ServerInstructions], rest: &str) -> String {
    let mut left = room(introduction, rest);
    let share = fair_share(left, servers).max(SHARE_CHARS_MIN);
    let mut part = introduction.to_owned();
    for ServerInstructions { server, text } in servers {
        let section = section(server, &shortened(text, share));
        if let Some(after) = left.checked_sub(length(&section)) {
            left = after;
            part += &section;
        }
    }
    format!("{part}\n\n{rest}").trim_start().to_owned()
}

/// The room for the sections of servers.
fn room(introduction: &str, rest: &str) -> usize {
    TOGETHER_CHARS_MAX.saturating_sub(length(&format!("{introduction}\n\n{rest}")))
}

fn section(server: &str, text: &str) -> String {
    format!("\n\n# {server}\n\n{text}")
}

/// The length that each text may have so that all sections have room. Short texts leave their rest to the others.
fn fair_share(room: usize, servers: &[ServerInstructions]) -> usize {
    let headings = servers.iter().map(|server| length(&section(&server.server, "")));
    let mut left = room.saturating_sub(headings.sum());
    let mut lengths: Vec<usize> = servers.iter().map(|server| length(&server.text)).collect();
    lengths.sort_unstable();
    for (index, length) in lengths.iter().enumerate() {
        let share = left / (lengths.len() - index);
        if *length > share {
            return share;
        }
        left -= length;
    }
    room
}

fn length(text: &str) -> usize {
    text.encode_utf16().count()
}

/// A text of at most so many characters, cut where a line, a sentence or a word ends.
fn shortened(text: &str, chars_max: usize) -> String {
    let text = text.trim();
    if length(text) <= chars_max {
        return text.to_owned();
    }
    let mut chars = length(ELLIPSIS);
    let mut beginning = text;
    for (at, character) in text.char_indices() {
        chars += character.len_utf16();
        if chars > chars_max {
            beginning = &text[..at];
            break;
        }
    }
    let mut ends = ["\n", ". ", " "]
        .into_iter()
        .filter_map(|end| beginning.rfind(end));
    // The last line may begin far above.
    let end = ends.find(|end| *end > beginning.len() / 2);
    format!(
        "{}{ELLIPSIS}",
        beginning[..end.unwrap_or(beginning.len())].trim_end()
    )
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn of(server: &str, text: &str) -> ServerInstructions {
        ServerInstructions::of(server, Some(text)).unwrap()
    }

    #[test]
    fn each_server_has_a_section_of_its_own() {
        let servers = [of("a", "Ask first.\n"), of("b", "Be kind.")];
        assert_eq!(
            in_full("All servers.", &servers),
            "All servers.\n\n# a\n\nAsk first.\n\n# b\n\nBe kind."
        );
        assert_eq!(in_full("All servers.", &[]), "All servers.");
    }

    #[test]
    fn long_instructions_make_room_for_short_ones() {
        let servers = [
            of("long", &"word ".repeat(2_000)),
            of("longer", &"Sätze. ".repeat(9_000)),
            of("short", "Use it well."),
        ];
        let all = of_aggregate(&servers);
        assert!(all.contains("# short\n\nUse it well."), "{all}");
        assert!(all.contains("find_tools"), "{all}");
        let chars = all.chars().count();
        assert!((4_000..=4_096).contains(&chars), "{chars}");
        assert!(all.contains("word …") && all.contains("Sätze …"), "{all}");
        let longer = longer_than_share(servers.to_vec());
        let longer: Vec<&str> = longer.iter().map(|server| server.server.as_str()).collect();
        assert_eq!(longer, ["long", "longer"]);
        assert_eq!(ServerInstructions::of("silent", Some(" \n")), None);
    }

    #[test]
    fn what_the_limit_has_no_room_for_is_announced_and_can_be_found() {
        for count in [1, 2, 3, 25, 400] {
            for text in ["Ask.".to_owned(), "a".repeat(1_359), "🎻 ".repeat(1_400)] {
                let servers: Vec<_> = (0..count).map(|n| of(&format!("s{n}"), &text)).collect();
                let all = of_aggregate(&servers);
                assert!(fits(&all), "{count}: {all}");
                let found = longer_than_share(servers.clone());
                for server in &servers {
                    let is_whole = all.contains(&section(&server.server, &server.text));
                    assert!(is_whole || (found.contains(server) && all.ends_with(REST_AT_AGGREGATE)));
                }
                let part = of_virtual_in_part(&text, &servers);
                assert!(
                    fits(&part) && part.contains(FULL_INSTRUCTIONS_URI),
                    "{count}: {part}"
                );
            }
        }
    }
}
