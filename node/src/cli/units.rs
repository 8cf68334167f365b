//! `--call-timeout 30` would be 30 milliseconds, because clap does not say under which of its names an option was given.

use clap::Command;

/// The error for a bare number behind the alias of an option that ends in `-ms`. The commands are built only for such a number.
pub fn missing_unit(build: fn() -> Command, words: &[String]) -> Option<String> {
    let own = words.split(|word| word == "--").next()?;
    for (place, word) in own.iter().enumerate() {
        let Some(option) = word.strip_prefix("--") else {
            continue;
        };
        let next = own.get(place + 1).map_or("", String::as_str);
        let (name, value) = option.split_once('=').unwrap_or((option, next));
        if !value
            .rsplit('=')
            .next()?
            .parse::<u64>()
            .is_ok_and(|number| number > 0)
        {
            continue;
        }
        let troupe = build();
        let command = own[..place].iter().fold(&troupe, |command, word| {
            command.find_subcommand(word).unwrap_or(command)
        });
        if command
            .get_arguments()
            .any(|argument| argument.get_long() == Some(&format!("{name}-ms")))
        {
            return Some(format!("--{name} needs a unit, such as {value}s or {value}ms"));
        }
    }
    None
}
