//! The blocks of a page as steps, and the comparison of what they print.

/// What a test cannot have.
pub const NEEDS: [&str; 9] = [
    "browser",
    "build",
    "docker",
    "internet",
    "kubernetes",
    "machines",
    "model",
    "provider",
    "root",
];

pub enum Step<'p> {
    Run(Run<'p>),
    Terminal(&'p str),
    File { name: &'p str, text: &'p str },
    Edit { name: &'p str, text: &'p str },
    Waiting(&'p str),
}

pub struct Run<'p> {
    pub language: &'p str,
    pub text: &'p str,
    pub ending: Ending,
    pub output: &'p str,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    Succeeds,
    Fails,
    SucceedsInTime,
}

pub fn steps(page: &str) -> Result<Vec<Step<'_>>, String> {
    if page.contains(" ```") {
        return Err("an indented block would not run".to_owned());
    }
    let mut steps = Vec::new();
    let mut has_run = false;
    for block in page.split("\n```").skip(1).step_by(2) {
        let (kind, text) = block.split_once('\n').unwrap_or((block, ""));
        let (language, mark) = kind.split_once(' ').unwrap_or((kind, ""));
        let run = |ending| {
            Step::Run(Run {
                language,
                text,
                ending,
                output: "",
            })
        };
        let follows_run = std::mem::take(&mut has_run);
        let step = match (language, mark) {
            ("sh" | "python", "") => run(Ending::Succeeds),
            ("sh", "fails") => run(Ending::Fails),
            ("sh", "until") => run(Ending::SucceedsInTime),
            ("sh", "terminal") => Step::Terminal(text),
            ("sh", "waits") => Step::Waiting(text),
            ("diff", name) => Step::Edit { name, text },
            ("text", "output") => match steps.last_mut() {
                Some(Step::Run(run)) if follows_run => {
                    run.output = text;
                    continue;
                }
                _ => return Err(format!("no block runs before this output:\n{text}")),
            },
            (_, name) if name.contains('.') => Step::File { name, text },
            ("bash" | "shell" | "console" | "", _) => return Err(format!("write sh or text, not {kind:?}")),
            (_, "") => continue,
            (_, mark) => match mark.strip_prefix("needs=") {
                Some(need) if NEEDS.contains(&need) => continue,
                _ => return Err(format!("unknown mark {kind:?}")),
            },
        };
        has_run = matches!(step, Step::Run(_));
        steps.push(step);
    }
    Ok(steps)
}

/// The text of a file after these edits. One that removes nothing is appended.
pub fn edited(mut text: String, edits: &str) -> Result<String, String> {
    for edit in edits.split("\n\n") {
        let side = |mark: char| -> String {
            edit.lines()
                .filter_map(|line| line.strip_prefix([mark, ' ']))
                .flat_map(|line| [line, "\n"])
                .collect()
        };
        let before = side('-');
        if before.is_empty() {
            text += &side('+');
        } else if text.contains(&before) {
            text = text.replace(&before, &side('+'));
        } else {
            return Err(format!("the file lacks {before:?}"));
        }
    }
    Ok(text)
}

/// The first expected line that is not among the printed ones, in order.
pub fn missing_line<'e>(expected: &'e str, printed: &str) -> Option<&'e str> {
    let mut printed = printed.lines();
    let mut lines = expected.lines().filter(|line| !line.trim().is_empty());
    lines.find(|line| !printed.any(|printed| is_like(line, printed)))
}

fn is_like(expected: &str, printed: &str) -> bool {
    let plain = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
    let expected = plain(expected);
    let printed = plain(printed);
    let Some((start, others)) = expected.split_once('…') else {
        return expected == printed;
    };
    let (middle, end) = others.rsplit_once('…').unwrap_or(("", others));
    let Some(mut rest) = printed
        .strip_prefix(start)
        .and_then(|rest| rest.strip_suffix(end))
    else {
        return false;
    };
    for part in middle.split('…') {
        match rest.split_once(part) {
            Some((_, after)) => rest = after,
            None => return false,
        }
    }
    true
}

#[test]
fn printed_lines_must_match_whole_and_in_order() {
    let printed = "NAME   STATE\nalpha  up in 3 s\nbeta   down\n";
    assert_eq!(missing_line("alpha up in … s\n…down", printed), None);
    assert_eq!(missing_line("beta down\nalpha …", printed), Some("alpha …"));
    assert_eq!(missing_line("alpha up", printed), Some("alpha up"));
    assert_eq!(missing_line("a…down…s", printed), Some("a…down…s"));
}
