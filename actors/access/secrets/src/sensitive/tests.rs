//! Tokens are made up, and assembled at run time so that scanners do not report this file.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use proptest::prelude::*;
use serde_json::{Value, json};
use strum::VariantArray;

use super::*;

const ALL: Masker<'static> = Masker {
    wanted: SensitiveData::VARIANTS,
    purpose: MaskPurpose::Guard(b"key"),
    spared: &["nextCursor"],
};

fn random(length: usize) -> String {
    let mut random = fastrand::Rng::with_seed(7);
    std::iter::repeat_with(|| random.alphanumeric())
        .take(length)
        .collect()
}

fn masked(value: &Value) -> Value {
    let masked = ALL.json(&value.to_string()).masked;
    masked.map_or_else(|| value.clone(), |masked| serde_json::from_str(&masked).unwrap())
}

/// Each text has its data between « and ».
fn assert_masked(data: SensitiveData, texts: &[&str]) {
    let wrong = texts.iter().filter_map(|marked| {
        let (before, rest) = marked.split_once('«').unwrap();
        let expected = format!("{before}[masked {data}]{}", rest.split_once('»').unwrap().1);
        let masked = ALL.text(&marked.replace(['«', '»'], ""));
        (masked.as_ref() != Some(&expected)).then(|| format!("{marked}: {masked:?}"))
    });
    assert_eq!(wrong.collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn secrets_are_found_by_their_format() {
    let tokens = [
        ("ghp_", 36),
        ("gsk_", 52),
        ("xai-", 80),
        ("hvs.", 90),
        ("ATATT3", 186),
        ("sk-ant-api03-", 95),
        ("trp_", 43),
        ("tra_", 43),
        ("trr_", 86),
        ("SG.a1b2c3d4e5f6g7h8i9j0k1.", 43),
        ("eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxMjM0In0.", 43),
    ];
    for (start, length) in tokens {
        let token = format!("{start}{}", random(length));
        let hidden = format!("{}\u{200b}{}", &token[..2], &token[2..]);
        for form in [STANDARD.encode(&token), hidden, token] {
            assert_masked(SensitiveData::Secret, &[&format!("use «{form}», please")]);
        }
    }
    assert_masked(SensitiveData::Secret, &[&format!("«AKIA{}»", "LJS6CEZFZTZRW6D6")]);
    let key = |end: &str| format!("-----{end} RSA PRIVATE KEY-----");
    assert_masked(
        SensitiveData::Secret,
        &[
            &format!("a «{}\nMIIB\n{}» b", key("BEGIN"), key("END")),
            &format!("https://hooks.slack.com/services/«T01/B02/{}»", random(24)),
            "postgres://«app:p@ss#1»@localhost/shop",
            "curl -s -u «ana:hunter2» https://example.com",
        ],
    );
}

#[test]
fn secrets_are_found_by_their_names() {
    let key = random(40);
    assert_masked(
        SensitiveData::Secret,
        &[
            &format!("aws_secret_access_key = «{key}»"),
            &format!("DATADOG_KEY=«{key}»\nNEXT=1"),
            &format!("Your API key is «{key}»."),
            &format!("Authorization: Bearer «{key}»"),
            &format!("https://example.com/?access_token=«{key}»&page=2"),
            &format!("setProperty(\"SHOP_TOKEN\", \"«{key}»\")"),
            &format!("Cookie: «theme=dark; sid={key}»"),
            r#"said {"password":"«correct horse»"} twice"#,
            "export DB_PASSWORD=«p&ss;w)rd»",
            "db:\n  password: «letmein»\n  port: 1",
            "Server=db;Pwd=«hunter2»;Database=shop",
            "<password>«letmein»</password>",
            "login --password «hunter2» --verbose",
            "- name: DB_PASSWORD\n  value: «hunter2»",
        ],
    );
    let secret = "[masked secret]";
    assert_eq!(
        masked(&json!({
            "password": "letmein", "pin": 1234, "apiKeys": [key], "command": ["--password", "hunter2", "go"],
            "headers": [{ "value": format!("Basic {key}"), "name": "Authorization" }],
        })),
        json!({
            "password": secret, "pin": secret, "apiKeys": [secret], "command": ["--password", secret, "go"],
            "headers": [{ "value": secret, "name": "Authorization" }],
        })
    );
}

#[test]
fn numbers_are_found_with_any_spacing_and_next_to_others() {
    assert_masked(
        SensitiveData::Card,
        &[
            "«4111 1111 1111 1111» 123",
            "2026 «4111-1111-1111-1111» 12 28",
            "«3782 822463 10005»",
            "«378282246310005».",
            "«41 11 11 11 11 11 11 11»",
            "«4111\u{a0}1111\u{202f}1111 \u{2013} 11\u{ad}11»",
            "«４１１１　１１１１　１１１１　１１１１»",
            "?n=«4111+1111%201111&nbsp;1111»&x",
        ],
    );
    assert_masked(
        SensitiveData::Iban,
        &[
            "«DE89 3704 0044 0532 0130 00» BIC",
            "«DE89-3704-0044-0532-0130-00»",
            "«de89370400440532013000»",
            "«FR14\u{a0}2004\u{a0}1010\u{a0}0505\u{a0}0001\u{a0}3M02\u{a0}606»",
            "«GB29NWBK60161331926819»",
        ],
    );
}

#[test]
fn addresses_are_found_in_any_script_and_encoding() {
    assert_masked(
        SensitiveData::Email,
        &[
            "write to «ana.b+x@mail.example.com», please @all",
            "«josé@example.es»",
            "«jose\u{301}@example.es».",
            "«o'brien@example.ie»",
            "«info@müller.example»",
            "«почта@пример.рф»",
            "«info@xn--e1afmkfd.xn--p1ai»",
            "«用户@例子.广告»",
            "请联系«ana@example.com»谢谢",
            "«ana@163.com».pdf",
            "?email=«ana%40example.com»&x",
            "?next=«jos%25C3%25A9%2540example.es»",
            "<b>«ana&#64;example&period;com»</b>",
            "«ana&amp;#x40;example.com»",
            r"«ana\u0040example.com»",
            "«ana＠example.com»",
            &format!(
                "https://example.com/u/«{}»",
                STANDARD.encode("to: ana@example.com")
            ),
        ],
    );
}

#[test]
fn ordinary_text_and_code_stay() {
    let picture = format!("data:image/png;base64,{}/EAAC{}", "+/ab".repeat(30), random(120));
    let texts = [
        "logo@2x.png icon@1.5x.webp git@github.com:acme/web.git ssh://git@example.com/web",
        "react@18.2.0, a@b, name@, @example.com, x@1.0.beta2, pkg@1.2.3.tgz",
        "4111 1111 1111 1112, 1733000000000, 1234567890123452, 0.4111111111111111",
        "DE88 3704 0044 0532 0130 00 and AB12 CDEF",
        "a sk-8 ticket, ghp_short, AKIA, eyJust.eyText and sk-learn-is-a-good-library",
        "let token = lexer.next_token(); password: String, secret = config.secret",
        "print('password:', password); print('done')",
        "connect(password=password, api_key=os.environ['API_KEY'], token=None)",
        "PASSWORD=${DB_PASSWORD} TOKEN=$TOKEN PWD=/home/ana https://user:${PASS}@localhost",
        "password: must have twelve characters. The password is wrong",
        "max_tokens=4096 key=PROJ-1234 secret=checks Authorization: Bearer <token>",
        &picture,
    ];
    let changed: Vec<String> = texts.iter().filter_map(|text| ALL.text(text)).collect();
    assert_eq!(changed, [""; 0]);
    let ordinary = json!({
        "nextPageToken": random(40), "public_key": random(40), "token_type": "bearer", "secret": false, "id": 1_733_000_000_000_u64,
        "key": "0b9e6c1e-5d1a-4c57-9a55-0c6f6a3c2f10", "password": { "type": "string", "title": "Password" },
        "nextCursor": STANDARD.encode("after ana@example.com"), "data": format!("{}AKIAIOSFODNN7EXAMPLE/abc", "+/ab".repeat(300)),
    });
    assert_eq!(ALL.json(&ordinary.to_string()), MaskFindings::default());
}

#[test]
fn texts_and_structured_content_are_masked_alike() {
    let result = r#"{"content":[{"type":"text","text":"{\"mail\": \"ana@example.com\", \"card\": 4111111111111111}"}],
        "structuredContent":{"a@example.com":"ana\u0040example.com","b@example.com":4111111111111111,"n":1e400}}"#;
    assert_eq!(
        ALL.json(result).masked.unwrap(),
        r#"{"content":[{"type":"text","text":"{\"mail\": \"[masked email]\", \"card\": \"[masked card]\"}"}],
        "structuredContent":{"[masked email]":"[masked email]","[masked email] 2":"[masked card]","n":1e400}}"#
    );
    let with_half_a_pair = ALL.json(r#"["\ud800 ana@example.com"]"#).masked.unwrap();
    assert!(!with_half_a_pair.contains("ana@"), "{with_half_a_pair}");
}

#[test]
fn text_files_keep_their_encoding() {
    let encodings: [fn(&str) -> Vec<u8>; 3] = [
        |text| text.into(),
        |text| text.chars().map(|c| u8::try_from(c).unwrap()).collect(),
        |text| {
            format!("\u{feff}{text}")
                .encode_utf16()
                .flat_map(u16::to_le_bytes)
                .collect()
        },
    ];
    for encode in encodings {
        let file = |text| json!({ "blob": STANDARD.encode(encode(text)) });
        assert_eq!(
            masked(&file("José,ana@example.com\n")),
            file("José,[masked email]\n")
        );
    }
}

#[test]
fn masked_addresses_of_resources_are_valid_and_distinct() {
    let uri = |name: &str| masked(&json!({ "uri": format!("crm://{name}@example.com/card") }))["uri"].clone();
    assert_ne!(uri("ana"), uri("bob"));
    let url = url::Url::parse(uri("ana").as_str().unwrap()).unwrap();
    assert!(url.host_str().unwrap().starts_with("masked-email-"), "{url}");
}

#[test]
fn masked_values_fit_the_changed_schema() {
    let mut schema = json!({
        "type": "object",
        "$defs": { "mail": { "type": "string", "format": "email", "maxLength": 8 } },
        "properties": {
            "to": { "type": "array", "uniqueItems": true, "items": { "$ref": "#/$defs/mail" } },
            "from": { "enum": ["a@b.org"] },
            "state": { "enum": ["open"] },
            "card": { "type": "integer" },
            "age": { "type": "integer", "maximum": 150 },
            "either": { "oneOf": [{ "type": "string", "pattern": "@" }, { "type": "string", "pattern": "^\\d" }] },
            "by_mail": { "patternProperties": { "@": {} }, "additionalProperties": false },
        },
    });
    let value = json!({
        "to": ["a@b.org", "c@d.org"], "from": "a@b.org", "state": "open", "card": 4_111_111_111_111_111_u64, "age": 7,
        "either": "a@b.org", "by_mail": { "a@b.org": 1 },
    });
    let fits = |schema: &Value, value: &Value| {
        let validator = jsonschema::options().should_validate_formats(true).build(schema);
        validator.unwrap().is_valid(value)
    };
    assert!(fits(&schema, &value) && !fits(&schema, &masked(&value)));
    admit_masks(&mut schema, &ALL);
    assert!(
        fits(&schema, &value) && fits(&schema, &masked(&value)),
        "{schema:#}"
    );
    for wrong in [
        json!({ "state": "other" }),
        json!({ "age": "7" }),
        json!({ "to": [1] }),
    ] {
        assert!(!fits(&schema, &wrong), "{wrong}");
    }
}

#[test]
fn logs_have_no_secrets() {
    assert_eq!(for_log("", &format!("with gsk_{}", random(52))), "with [secret]");
    assert_eq!(for_log("password", "hunter2"), "[secret]");
    assert_eq!(
        json_for_log("{\"m\":\"password=hunter2\"}\n"),
        "{\"m\":\"password=[secret]\"}\n"
    );
}

proptest! {
    #[test]
    fn the_outcome_is_json(
        around in proptest::collection::vec(r#"\PC{0,3}|%[0-9C]{1,2}|&#?[a-z0-9]{0,3};?|\\u?|[ "'=:@>]|key|password|4111|://"#, 0..24),
    ) {
        let around = around.concat();
        let value = json!({ "list": [format!("{around} ana@example.com {around}"), 4_111_111_111_111_111_u64], around: 1 });
        let masked = masked(&value);
        prop_assert!(!masked.to_string().contains("ana@example.com"));
    }
}
