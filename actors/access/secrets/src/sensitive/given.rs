//! Decides which of the values that a server is given are credentials.
//!
//! Names and shapes decide, and not the place where a value is stored: the vault also holds time zones and user names.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use secrecy::SecretString;
use troupe_protocol::guard::SensitiveData;
use troupe_protocol::server::names_credential;

use super::named::{self, FACTS, NameHint, count_words, has, is_placeholder, without_scheme};
use super::settings::{ARGUMENT, PASSWORD, QUERY};

/// Last words of names of identifiers, besides [`FACTS`]. Their values may look random, and results repeat them.
const IDENTIFIERS: &str = "ids account bucket channel database dir domain email folder host hostname model org \
    organization project region sid subdomain team tenant user username workspace zone";
/// Names of keys that sound like names of identifiers.
const DISGUISED_KEYS: [&str; 2] = ["appid", "sessionid"];
const RANDOM_BYTES_MIN: usize = 8;
/// How often random text changes between letters, digits and capitals at least.
const RANDOM_CHANGES_MIN: usize = 3;

/// The credentials among the values of one server.
#[derive(Default)]
pub struct GivenCredentials(Vec<String>);

impl GivenCredentials {
    /// Adds those in the value of a variable, a header or an option. `name` may be empty.
    pub fn add_named(&mut self, name: &str, value: &str) {
        let value = value.trim();
        let within = super::find(value, &[SensitiveData::Secret], false);
        for part in within.into_iter().filter_map(|(range, _)| value.get(range)) {
            self.push(without_scheme(part));
        }
        if is_url(value) {
            self.add_url(value);
        } else if is_credential(name, value) {
            self.add_credential(value);
        }
    }

    /// Adds those in `--token VALUE`, `--token=VALUE`, `TOKEN=VALUE`, `Authorization: VALUE` and unnamed arguments.
    pub fn add_arguments(&mut self, arguments: &[String]) {
        let mut flag = "";
        for argument in arguments {
            let mut name = flag;
            let mut value = argument.as_str();
            let is_flag = value.starts_with('-');
            if !is_flag {
                self.add_named(name, value);
            }
            // Twice, for `--env=TOKEN=VALUE`.
            for _ in 0..2 {
                if let Some(parts) = split_argument(value) {
                    (name, value) = parts;
                    self.add_named(name, value);
                }
            }
            let takes_value = is_flag && !argument.contains('=') && !argument.starts_with("--no-");
            flag = if takes_value { argument } else { "" };
        }
    }

    /// Adds the password in a URL. The path of a service's base URL may have IDs, which its results repeat.
    pub fn add_url_password(&mut self, url: &str) {
        for found in PASSWORD.iter().flat_map(|pattern| pattern.captures_iter(url)) {
            self.push(&found["value"]);
        }
    }

    /// Adds those in the user, path and query of a URL.
    pub fn add_url(&mut self, url: &str) {
        self.add_url_password(url);
        for found in QUERY.iter().flat_map(|pattern| pattern.captures_iter(url)) {
            if is_credential(&found["name"], &found["value"]) {
                self.push(&found["value"]);
            }
        }
        let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
        let rest = rest.split(['?', '#']).next().unwrap_or_default();
        let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
        let user = authority.rsplit_once('@').map_or("", |(user, _)| user);
        // Webhooks and hosted servers have their key in the path.
        for part in user.split(':').chain(path.split('/')) {
            if part.len() >= 2 * RANDOM_BYTES_MIN && looks_random(part) {
                self.push(part);
            }
        }
    }

    /// Adds a secret to which a URL or an argument refers. It is there to be hidden, unless it is a place.
    pub fn add_inline_secret(&mut self, value: &str) {
        let is_place = value.contains('/') && count_words(value) > 0;
        if !is_place {
            self.add_named("secret", value);
        }
    }

    /// Adds the value for a security scheme of an OpenAPI document. Some schemes only say who calls.
    pub fn add_security_scheme(&mut self, scheme: &str, value: &str) {
        if !names_identifier(scheme) || looks_random(value) || value.contains(':') {
            self.add_credential(value.trim());
        }
    }

    pub fn into_secrets(self) -> Vec<SecretString> {
        self.0.into_iter().map(SecretString::from).collect()
    }

    /// Adds a credential, and the parts of it that a server may repeat alone.
    fn add_credential(&mut self, value: &str) {
        let credential = without_scheme(value).trim();
        self.push(credential);
        let has_basic_scheme = value.to_ascii_lowercase().starts_with("basic ");
        let decoded = has_basic_scheme.then(|| String::from_utf8(STANDARD.decode(credential).ok()?).ok());
        let decoded = decoded.flatten();
        let clear = decoded.as_deref().unwrap_or(credential);
        if let Some((_user, password)) = clear.split_once(':')
            && !clear.starts_with('{')
        {
            self.push(clear);
            self.push(&STANDARD.encode(clear));
            self.push(password);
        }
        // As in `SSWS KEY`, `KEY:` and `theme=dark; session=KEY`.
        for part in clear.split(|c: char| c.is_whitespace() || ":;,=&\"".contains(c)) {
            if looks_random(part) && !clear.starts_with('{') {
                self.push(part);
            }
        }
    }

    fn push(&mut self, credential: &str) {
        if !credential.is_empty() && !self.0.iter().any(|known| known == credential) {
            self.0.push(credential.to_owned());
        }
    }
}

/// Whether a name announces a credential, whatever its value looks like.
pub(super) fn announces_credential(name: &str) -> bool {
    let letters = name.to_ascii_lowercase().replace(['_', '-'], "");
    match NameHint::of(name, false) {
        Some(NameHint::Random) => letters.ends_with("key") || letters.ends_with("keys"),
        Some(_) => true,
        None => named::last_word(name) == "pat" || DISGUISED_KEYS.iter().any(|key| letters.ends_with(key)),
    }
}

fn is_credential(name: &str, value: &str) -> bool {
    let is_keyword = value.chars().all(char::is_alphabetic) && is_placeholder(value);
    // Base64 can begin with a slash too.
    let is_path = ["/", "./", "../", "~/"]
        .iter()
        .any(|start| value.starts_with(start));
    let is_certain_path = is_path && (value.contains('.') || count_words(value) > 0 || !looks_random(value));
    if is_keyword || is_certain_path {
        return false;
    }
    if announces_credential(name) || without_scheme(value) != value {
        return true;
    }
    if is_path || value.contains(char::is_whitespace) || names_identifier(name) {
        return false;
    }
    // As in `TOKEN_GITHUB`. A key that announces no credential is one of a project or a table.
    let is_suspected = names_credential(name) && named::last_word(name) != "key";
    let has_letter_and_digit = value.contains(char::is_alphabetic) && value.contains(char::is_numeric);
    looks_random(value) || (is_suspected && has_letter_and_digit && value.len() >= RANDOM_BYTES_MIN)
}

fn names_identifier(name: &str) -> bool {
    let last = named::last_word(name);
    !announces_credential(name) && (has(FACTS, &last) || has(IDENTIFIERS, &last))
}

/// Whether a part of the value is neither a word nor a number, nor a word with a number.
fn looks_random(value: &str) -> bool {
    let is_change = |pair: &&[u8]| {
        pair[0].is_ascii_digit() != pair[1].is_ascii_digit()
            || (pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase())
    };
    value.split(|c: char| !c.is_ascii_alphanumeric()).any(|part| {
        part.len() >= RANDOM_BYTES_MIN
            && part.as_bytes().windows(2).filter(is_change).count() >= RANDOM_CHANGES_MIN
            && count_words(part) == 0
    })
}

fn is_url(value: &str) -> bool {
    let is_scheme = |c: char| c.is_ascii_alphanumeric() || "+-.:".contains(c);
    let scheme = value.split_once("://").map(|(scheme, _)| scheme);
    scheme.is_some_and(|scheme| scheme.chars().all(is_scheme))
}

/// The name and the value in an argument that has both.
fn split_argument(argument: &str) -> Option<(&str, &str)> {
    let found = ARGUMENT.as_ref()?.captures(argument)?;
    let name = found.name("name")?.as_str();
    let value = found.name("value")?.as_str();
    (!is_url(argument)).then_some((name, value))
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "4f9c2e71b8a05d36";

    fn named(name: &str, value: &str) -> Vec<String> {
        let mut given = GivenCredentials::default();
        given.add_named(name, value);
        given.0
    }

    #[test]
    fn credentials_are_known_by_name_or_shape() {
        for (name, value, credential) in [
            ("API_KEY", KEY, KEY),
            ("WEATHER", KEY, KEY),
            ("WOLFRAM_APP_ID", "ABCDEF-GHIJ", "ABCDEF-GHIJ"),
            ("TOKEN_GITHUB", "open-sesame-1", "open-sesame-1"),
            ("MAPS_KEY", "sesame", "sesame"),
            ("GITHUB_PAT", "sesame", "sesame"),
            ("PGPASSWORD", "open sesame", "open sesame"),
            (
                "AWS_SECRET_ACCESS_KEY",
                "/k7Qx2Lm9Zp4+Tb8Wc",
                "/k7Qx2Lm9Zp4+Tb8Wc",
            ),
            ("X-Custom", "Bearer sesame", "sesame"),
            ("Authorization", "SSWS 4f9c2e71b8a05d36", KEY),
            ("Authorization", "Basic YWRhOmxvdmVsYWNl", "lovelace"),
            ("Cookie", "theme=dark; session=4f9c2e71b8a05d36", KEY),
            ("DATABASE_URL", "postgres://ada:p%40ss@db.example/shop", "p%40ss"),
            ("DSN", "Server=db;User Id=ada;Password=hunter2;", "hunter2"),
            ("HOOK_URL", "https://hooks.example/services/4f9c2e71b8a05d36", KEY),
            (
                "BASE_URL",
                "https://api.example/v1?units=metric&appid=sesame",
                "sesame",
            ),
            ("HEADERS", r#"{"Authorization": "Bearer 4f9c2e71b8a05d36"}"#, KEY),
        ] {
            let found = named(name, value);
            assert!(found.iter().any(|found| found == credential), "{name}: {found:?}");
        }
    }

    #[test]
    fn ordinary_values_are_no_credentials() {
        for (name, value) in [
            ("TZ", "Europe/Berlin"),
            ("USE_TOKEN", "true"),
            ("AUTH_MODE", "oauth2"),
            ("MAX_TOKENS", "100000"),
            ("AUTHOR_EMAIL", "ada1815@example.com"),
            ("DB_USER", "reporting"),
            ("AWS_REGION", "eu-central-1"),
            ("MODEL", "claude-3-5-sonnet-20241022"),
            ("JIRA_PROJECT_KEY", "SHOP2024"),
            ("GOOGLE_APPLICATION_CREDENTIALS", "/etc/google/key.json"),
            ("DATA", "/srv/4f9c2e71b8a05d36"),
            ("TOKEN_URL", "https://login.example/oauth2/token?tenant=north"),
            ("X-Tenant-Id", "7c9e6679-7425-40de-944b-e07fc1f90ae7"),
            ("X-Workspace", KEY),
            ("Notion-Version", "2022-06-28"),
            ("Accept", "application/vnd.github+json"),
            ("X-User", "${caller:name}"),
        ] {
            assert_eq!(named(name, value), [""; 0], "{name}");
        }
    }

    #[test]
    fn arguments_have_credentials() {
        let line = "-y @example/server@1.2.3 --no-auth stdio --token first --api-key=second --env=PASSWORD=third \
                    --zone Europe/Berlin postgres://ada:fourth@db.example/shop 4f9c2e71b8a05d36";
        let mut given = GivenCredentials::default();
        given.add_arguments(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        given.0.retain(|found| found != "ada:fourth");
        assert_eq!(given.0, ["first", "second", "third", "fourth", KEY]);
    }

    #[test]
    fn a_user_and_a_place_are_no_credentials_where_secrets_are_expected() {
        let mut given = GivenCredentials::default();
        given.add_security_scheme("api_email", "ada@example.com");
        given.add_inline_secret("Europe/Berlin");
        given.add_inline_secret("https://mcp.example.com");
        given.add_security_scheme("client_id", KEY);
        given.add_inline_secret("sesame");
        assert_eq!(given.0, [KEY, "sesame"]);
    }
}
