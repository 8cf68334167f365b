//! What servers tell language models about themselves, within limits. Pure.

/// Longest instructions of one server, in characters.
const OF_SERVER_CHARS_MAX: usize = 16_384;
/// Longest instructions of all servers together, in characters: a client puts them into every conversation.
const TOGETHER_CHARS_MAX: usize = 8_000;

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

/// Those of these instructions that [`together`] shortens.
pub fn longer_than_share(mut servers: Vec<ServerInstructions>) -> Vec<ServerInstructions> {
    let share = fair_share(&servers);
    servers.retain(|server| server.text.chars().count() > share);
    servers
}

/// Adds the instructions of servers to an introduction, each under the name of its server. Long ones are shortened, so that all
/// have room.
pub fn together(introduction: &str, servers: &[ServerInstructions]) -> String {
    let share = fair_share(servers);
    let mut together = introduction.to_owned();
    let mut is_shortened = false;
    for ServerInstructions { server, text } in servers {
        let shown = shortened(text, share);
        is_shortened |= shown != *text;
        together.push_str(&format!("\n\n# {server}\n\n{shown}"));
    }
    if is_shortened {
        together.push_str("\n\nSome instructions are shortened. find_tools returns the full instructions together with the tools.");
    }
    together
}

/// The length that each text may have so that all of them have room. Short texts leave their rest to the others.
fn fair_share(servers: &[ServerInstructions]) -> usize {
    let mut lengths: Vec<usize> = servers.iter().map(|server| server.text.chars().count()).collect();
    lengths.sort_unstable();
    let mut left = TOGETHER_CHARS_MAX;
    for (index, length) in lengths.iter().enumerate() {
        let share = left / (lengths.len() - index);
        if *length > share {
            return share;
        }
        left -= length;
    }
    TOGETHER_CHARS_MAX
}

/// A text of at most so many characters, cut where a line, a sentence or a word ends.
fn shortened(text: &str, chars_max: usize) -> String {
    let text = text.trim();
    let Some((end, _)) = text.char_indices().nth(chars_max) else {
        return text.to_owned();
    };
    let beginning = &text[..end];
    let mut ends = ["\n", ". ", " "]
        .into_iter()
        .filter_map(|end| beginning.rfind(end));
    // The last line may begin far above.
    let end = ends.find(|end| *end > beginning.len() / 2);
    format!("{} …", beginning[..end.unwrap_or(beginning.len())].trim_end())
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
            together("All servers.", &servers),
            "All servers.\n\n# a\n\nAsk first.\n\n# b\n\nBe kind."
        );
        assert_eq!(together("All servers.", &[]), "All servers.");
    }

    #[test]
    fn long_instructions_make_room_for_short_ones() {
        let servers = [
            of("long", &"word ".repeat(2_000)),
            of("longer", &"Sätze. ".repeat(9_000)),
            of("short", "Use it well."),
        ];
        let all = together("All.", &servers);
        assert!(all.contains("# short\n\nUse it well."), "{all}");
        assert!(all.contains("find_tools"), "{all}");
        let chars = all.chars().count();
        assert!((7_500..8_300).contains(&chars), "{chars}");
        assert!(all.contains("word …") && all.contains("Sätze …"), "{all}");
        let longer = longer_than_share(servers.to_vec());
        let longer: Vec<&str> = longer.iter().map(|server| server.server.as_str()).collect();
        assert_eq!(longer, ["long", "longer"]);
        assert_eq!(ServerInstructions::of("silent", Some(" \n")), None);
    }
}
