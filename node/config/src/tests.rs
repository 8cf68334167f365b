#![allow(clippy::unwrap_used)]

use std::{collections::BTreeSet, path::Path};

use troupe_multimodal::embedding::OwnModel;
use troupe_protocol::text::nearest;

use crate::load::{load, parse};
use crate::{Config, ConfigError, Flags, read_passphrase_file, read_secret_file};

const SHIPPED: &str = include_str!("../../../cluster.toml");
const SIGN_IN_PAGE: &str = include_str!("../../../docs/sign-in.md");

fn wrong(text: &str) -> String {
    parse(Path::new("cluster.toml"), text).unwrap_err().to_string()
}

fn load_with(variables: &[(&str, &str)]) -> Result<Config, ConfigError> {
    let file = tempfile::NamedTempFile::new().unwrap();
    let flags = Flags {
        config: Some(file.path().to_owned()),
        ..Flags::default()
    };
    load(
        &flags,
        variables
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned())),
    )
}

#[test]
fn the_shipped_file_says_exactly_the_defaults() {
    assert_eq!(
        parse(Path::new("cluster.toml"), SHIPPED).unwrap(),
        Config::default()
    );
}

#[test]
fn the_shipped_file_documents_every_setting() {
    let settings = toml::Table::try_from(Config::default()).unwrap();
    let documented: toml::Table = SHIPPED.parse().unwrap();
    fn names(table: &toml::Table) -> BTreeSet<String> {
        let names = table.iter().flat_map(|(name, value)| match value {
            toml::Value::Table(section) => names(section).iter().map(|key| format!("{name}.{key}")).collect(),
            _ => vec![name.clone()],
        });
        names.collect()
    }
    assert_eq!(names(&settings), names(&documented));
    let lines: Vec<&str> = SHIPPED.lines().collect();
    for (above, line) in lines.iter().zip(lines.iter().skip(1)) {
        if line.contains(" = ") && !line.starts_with('#') {
            assert!(above.starts_with('#'), "no comment above `{line}`");
        }
    }
}

#[test]
fn an_unknown_setting_is_refused_with_its_place_and_what_is_allowed() {
    let message = wrong("[health]\nprobe_intervall_ms = 5\n");
    assert_eq!(
        message,
        "cluster.toml:2:1: unknown setting `probe_intervall_ms` in [health]; did you mean `probe_interval_ms`?"
    );
    let message = wrong("[audit]\ncolour = 5\n");
    assert!(
        message.ends_with("unknown setting `colour` in [audit]; allowed: entries_max, age_ms_max, webhook_url, webhook_secret, otlp"),
        "{message}"
    );
}

#[test]
fn an_unknown_section_is_refused() {
    let message = wrong("[helth]\n");
    assert!(
        message.starts_with("cluster.toml:1:2: unknown setting `helth`"),
        "{message}"
    );
    assert!(message.ends_with("did you mean `health`?"), "{message}");
}

#[test]
fn a_number_out_of_range_is_refused_with_the_range() {
    let message = wrong("[edge]\nopen = true\n  body_bytes_max = 3\n");
    assert_eq!(
        message,
        "cluster.toml:3:20: edge.body_bytes_max is 3, but must be a whole number from 1024 to 268435456"
    );
}

#[test]
fn wrong_types_and_forms_are_refused() {
    for (text, valid) in [
        (
            "[edge]\nlisten = 7500\n",
            "edge.listen is 7500, but must be an IP address and a port in quotes, such as \"127.0.0.1:7500\"",
        ),
        (
            "[edge]\nlisten = \"localhost:80\"\n",
            "must be an IP address and a port, such as 127.0.0.1:80 for this machine only",
        ),
        (
            "[health]\nprobe_interval_ms = \"30s\"\n",
            "health.probe_interval_ms is \"30s\", but must be a whole number from 100 to 86400000, such as 30000",
        ),
        (
            "edge.open = \"yes\"\n",
            "edge.open is \"yes\", but must be true or false",
        ),
        ("[edge.tls]\nkey_file = 5\n", "must be a text in quotes"),
        (
            "[edge]\nhosts_allowed = \"a\"\n",
            "must be a list, such as [\"a\", \"b\"]",
        ),
        ("edge = 5\n", "must be a section, such as [edge]"),
        (
            "[edge]\ntrusted_proxies = [\"proxy\"]\n",
            "must be an IP address or a range of addresses, such as 127.0.0.1 or 10.0.0.0/8",
        ),
    ] {
        let message = wrong(text);
        assert!(message.ends_with(valid) || message.contains(valid), "{message}");
    }
    assert!(wrong("[log]\nfilter = \"troupe=loud\"\n").contains("must be a log level"));
    assert!(wrong("[log]\nformat = \"xml\"\n").contains("`human`"));
    assert!(wrong("[router]\nplanner_url = \"ftp://x\"\n").contains("http://"));
    assert!(wrong("[edge\n").starts_with("cluster.toml:1:"));
}

#[test]
fn the_environment_overrides_the_file_and_is_checked_alike() {
    let config = load_with(&[
        ("TROUPE_EDGE_LISTEN", "127.0.0.1:1"),
        ("TROUPE_EDGE_HOSTS_ALLOWED", "a, b"),
        ("PATH", "/"),
    ])
    .unwrap();
    assert_eq!(config.edge.listen.port(), 1);
    assert_eq!(config.edge.hosts_allowed, ["a", "b"]);
    let unknown = load_with(&[("TROUPE_EDGE_LISTN", "x")]).unwrap_err().to_string();
    assert!(unknown.contains("did you mean TROUPE_EDGE_LISTEN?"), "{unknown}");
    let outside = load_with(&[("TROUPE_HEALTH_PROBE_INTERVAL_MS", "1")])
        .unwrap_err()
        .to_string();
    assert_eq!(
        outside,
        "environment variable TROUPE_HEALTH_PROBE_INTERVAL_MS is \"1\", but must be a whole number from 100 to 86400000"
    );
    let wrong = |name, value| load_with(&[(name, value)]).unwrap_err().to_string();
    assert_eq!(
        wrong("TROUPE_HEALTH_PROBE_INTERVAL_MS", "30s"),
        "environment variable TROUPE_HEALTH_PROBE_INTERVAL_MS is \"30s\", but must be a whole number, such as 30000"
    );
    assert!(
        wrong("TROUPE_CLUSTER_STALL_TOLERANCE_MS", "2s").ends_with("must be a whole number, such as 4000")
    );
    assert!(
        wrong("TROUPE_EDGE_LISTEN", "here").contains("is \"here\", but must be an IP address and a port")
    );
}

#[test]
fn flags_override_the_environment() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let flags = Flags {
        config: Some(file.path().to_owned()),
        listen: Some("127.0.0.1:2".parse().unwrap()),
        ..Flags::default()
    };
    let config = load(
        &flags,
        [("TROUPE_EDGE_LISTEN".to_owned(), "127.0.0.1:1".to_owned())].into_iter(),
    )
    .unwrap();
    assert_eq!(config.edge.listen.port(), 2);
}

#[test]
fn without_an_endpoint_vectors_come_from_one_of_the_nodes_own_models() {
    let multilingual = ("TROUPE_EMBEDDING_MODEL", "multilingual-minilm-l12-v2");
    let config = load_with(&[multilingual]).unwrap();
    assert_eq!(config.embedding.own_model(), Ok(OwnModel::Multilingual));
    assert_eq!(
        load_with(&[]).unwrap().embedding.own_model(),
        Ok(OwnModel::English)
    );
    let elsewhere = ("TROUPE_EMBEDDING_MODEL", "nomic-embed-text");
    let refused = load_with(&[elsewhere]).unwrap_err().to_string();
    assert!(
        refused.contains("minilm-l6-v2, multilingual-minilm-l12-v2"),
        "{refused}"
    );
    load_with(&[elsewhere, ("TROUPE_EMBEDDING_URL", "http://127.0.0.1:1/v1")]).unwrap();
}

#[test]
fn variables_reach_settings_in_sections_of_sections() {
    let certificate = ("TROUPE_EDGE_TLS_CERTIFICATE_FILE", "cert.pem");
    let config = load_with(&[certificate, ("TROUPE_EDGE_TLS_KEY_FILE", "key.pem")]).unwrap();
    assert_eq!(config.edge.tls.certificate_file, "cert.pem");
    let refused = load_with(&[certificate]).unwrap_err().to_string();
    assert!(refused.contains("edge.tls.key_file is not"), "{refused}");
    let unknown = load_with(&[("TROUPE_EDGE_TLS_KEYFILE", "x")])
        .unwrap_err()
        .to_string();
    assert!(
        unknown.contains("did you mean TROUPE_EDGE_TLS_KEY_FILE?"),
        "{unknown}"
    );
}

#[test]
fn the_key_for_external_account_binding_is_read_in_any_form_of_base64() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut variables = vec![
        ("TROUPE_EDGE_ACME_HOSTS", "a.example.org"),
        ("TROUPE_EDGE_ACME_EAB_KEY_FILE", file.path().to_str().unwrap()),
    ];
    let refused = load_with(&variables).unwrap_err().to_string();
    assert!(refused.contains("needs both"), "{refused}");
    variables.push(("TROUPE_EDGE_ACME_EAB_KEY_ID", "kid-1"));
    let account_with = |text: &str| {
        std::fs::write(file.path(), text).unwrap();
        let settings = load_with(&variables).unwrap().edge.acme.settings();
        settings.map(|settings| settings.unwrap().external_account.unwrap())
    };
    for text in ["-_8", "+/8=\r\n"] {
        let key = account_with(text).unwrap().key;
        assert_eq!(secrecy::ExposeSecret::expose_secret(&key), [0xfb, 0xff]);
    }
    for text in ["", "key: abc"] {
        let refused = account_with(text).unwrap_err().to_string();
        assert!(refused.contains("does not contain a key in Base64"), "{refused}");
    }
}

#[test]
fn hosts_that_no_authority_verifies_are_refused() {
    let hosts = |hosts: &str| load_with(&[("TROUPE_EDGE_ACME_HOSTS", hosts)]);
    assert_eq!(
        hosts("a.example.org, b.example.org")
            .unwrap()
            .edge
            .acme
            .hosts
            .len(),
        2
    );
    for wrong in ["localhost", "192.0.2.7", "*.example.org", "https://a.example.org"] {
        let refused = hosts(wrong).unwrap_err().to_string();
        assert!(refused.contains("such as troupe.example.org"), "{refused}");
    }
    let both = load_with(&[
        ("TROUPE_EDGE_ACME_HOSTS", "a.example.org"),
        ("TROUPE_EDGE_TLS_CERTIFICATE_FILE", "cert.pem"),
        ("TROUPE_EDGE_TLS_KEY_FILE", "key.pem"),
    ]);
    assert!(
        both.unwrap_err()
            .to_string()
            .contains("remove one of these settings")
    );
}

#[test]
fn plain_http_on_a_network_is_noticed() {
    let is_unencrypted = |variables: &[(&str, &str)]| load_with(variables).unwrap().edge.is_unencrypted();
    let network = ("TROUPE_EDGE_LISTEN", "0.0.0.0:7500");
    assert!(!is_unencrypted(&[]));
    assert!(is_unencrypted(&[network]));
    assert!(!is_unencrypted(&[
        network,
        ("TROUPE_EDGE_HOSTS_ALLOWED", "troupe.example.org")
    ]));
}

#[test]
fn open_is_refused_off_loopback() {
    let refused = load_with(&[
        ("TROUPE_EDGE_OPEN", "true"),
        ("TROUPE_EDGE_LISTEN", "0.0.0.0:7500"),
    ])
    .unwrap_err();
    assert!(refused.to_string().contains("loopback"), "{refused}");
}

#[test]
fn a_missing_file_is_reported() {
    let flags = Flags {
        config: Some("/no/such/file.toml".into()),
        ..Flags::default()
    };
    let error = load(&flags, std::iter::empty()).unwrap_err().to_string();
    assert!(
        error.starts_with("cannot read the configuration file /no/such/file.toml:"),
        "{error}"
    );
}

#[test]
fn unrelated_words_get_no_suggestion() {
    assert_eq!(nearest("zzz", ["listen", "open"].into_iter()), None);
}

#[test]
fn the_stall_tolerance_extends_a_lease_that_is_too_short_for_it() {
    let lease_ms = |variables: &[(&str, &str)]| {
        let settings = load_with(variables).unwrap().cluster.timing().settings();
        settings.lease.lasts.as_millis()
    };
    let tolerance = "TROUPE_CLUSTER_STALL_TOLERANCE_MS";
    let lease = "TROUPE_CLUSTER_LEASE_MS";
    assert_eq!(lease_ms(&[]), 4_750);
    assert_eq!(lease_ms(&[(tolerance, "20000"), (lease, "1100")]), 20_750);
    let detection = ("TROUPE_CLUSTER_DETECTION_MS", "3000");
    assert_eq!(lease_ms(&[(lease, "6000"), detection]), 6_000);
    assert_eq!(lease_ms(&[(tolerance, "0")]), 1_100);
    assert_eq!(
        wrong("[cluster]\nstall_tolerance_ms = 3\n"),
        "cluster.toml:2:22: cluster.stall_tolerance_ms is 3, but must be a whole number from 1000 to 20000, or 0"
    );
}

#[test]
fn settings_of_the_cluster_that_do_not_go_together_are_refused() {
    let refused = |name: &str, value: &str| load_with(&[(name, value)]).unwrap_err().to_string();
    assert!(refused("TROUPE_CLUSTER_VOTERS_MAX", "4").ends_with("must be 1, 3 or 5"));
    assert!(refused("TROUPE_CLUSTER_LISTEN", "0.0.0.0:7501").contains("cluster.advertise"));
    assert!(
        refused("TROUPE_CLUSTER_ELECTION_TIMEOUT_MS", "150")
            .contains("at least 260 (twice cluster.heartbeat_ms)")
    );
    assert!(
        refused("TROUPE_CLUSTER_DETECTION_MS", "250").contains("at least 550 (half of cluster.lease_ms)")
    );
    assert!(refused("TROUPE_CLUSTER_ADVERTISE", "here").contains("HOST:PORT"));
    assert!(refused("TROUPE_CLUSTER_ADVERTISE", "0.0.0.0:7501").contains("HOST:PORT"));
    assert!(refused("TROUPE_CLUSTER_ADVERTISE", "[::]:7501").contains("HOST:PORT"));
    assert!(refused("TROUPE_CLUSTER_LISTEN", "here").contains("must be an IP address and a port"));
    assert!(refused("TROUPE_NODE_NAME", "Node A").contains("a-z, 0-9 and -"));
}

#[test]
fn labels_and_zone_come_from_flags_before_the_environment() {
    let variables = [
        ("TROUPE_NODE_LABELS", "gpu, Big_Disk.2"),
        ("TROUPE_NODE_ZONE", "eu-west-1a"),
    ];
    let own = load_with(&variables).unwrap().node.node_labels();
    assert_eq!(Vec::from_iter(own.labels), ["Big_Disk.2", "gpu"]);
    assert_eq!(own.zone.as_deref(), Some("eu-west-1a"));

    let file = tempfile::NamedTempFile::new().unwrap();
    let flags = Flags {
        config: Some(file.path().to_owned()),
        labels: vec!["arm".to_owned()],
        zone: Some(String::new()),
        ..Flags::default()
    };
    let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
    let own = load(&flags, variables.into_iter()).unwrap().node.node_labels();
    assert_eq!(Vec::from_iter(own.labels), ["arm"]);
    assert_eq!(own.zone, None);
}

#[test]
fn invalid_labels_and_zones_are_refused() {
    let refused = |name: &str, value: &str| load_with(&[(name, value)]).unwrap_err().to_string();
    let long = "a".repeat(64);
    for text in ["disk=ssd", "two words", "-gpu", "gpu.", "zürich", long.as_str()] {
        for name in ["TROUPE_NODE_LABELS", "TROUPE_NODE_ZONE"] {
            let message = refused(name, text);
            assert!(message.contains("must be 1 to 63 characters"), "{message}");
        }
    }
    assert!(wrong("[node]\nlabels = [\"\"]\n").starts_with("cluster.toml:2:"));
    let many: Vec<String> = (0..33).map(|number| number.to_string()).collect();
    assert!(refused("TROUPE_NODE_LABELS", &many.join(",")).ends_with("at most 32"));
}

#[test]
fn hosts_and_origins_that_no_request_could_have_are_refused() {
    let loaded = |name: &str, value: &str| load_with(&[(name, value)]);
    for host in ["https://troupe.example.org", "a@troupe.example.org"] {
        let refused = loaded("TROUPE_EDGE_HOSTS_ALLOWED", host).unwrap_err().to_string();
        assert!(refused.contains("such as troupe.example.org"), "{refused}");
    }
    for origin in ["troupe.example.org", "https://troupe.example.org/ui", "null"] {
        let refused = loaded("TROUPE_EDGE_ORIGINS_ALLOWED", origin)
            .unwrap_err()
            .to_string();
        assert!(
            refused.contains("such as https://troupe.example.org"),
            "{refused}"
        );
    }
    loaded(
        "TROUPE_EDGE_HOSTS_ALLOWED",
        "troupe.example.org,a:7500,[::1]:7500",
    )
    .unwrap();
    loaded(
        "TROUPE_EDGE_ORIGINS_ALLOWED",
        "https://troupe.example.org/,vscode-webview://a:1",
    )
    .unwrap();
}

#[cfg(unix)]
#[test]
fn secret_files_that_all_users_can_read_are_refused() {
    use std::os::unix::fs::PermissionsExt;
    let file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path().to_str().unwrap();
    for (mode, is_taken) in [(0o600, true), (0o640, true), (0o644, false)] {
        file.as_file()
            .set_permissions(PermissionsExt::from_mode(mode))
            .unwrap();
        let read = read_secret_file("vault.passphrase_file", path);
        assert_eq!(read.is_ok(), is_taken, "{mode:o}");
    }
}

#[test]
fn keys_and_settings_are_unicode_or_are_refused() {
    use secrecy::ExposeSecret;
    let file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path().to_str().unwrap();
    let write = |bytes: &[u8]| std::fs::write(path, bytes).unwrap();
    let utf16 = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
    let key = || read_secret_file("speech.key_file", path);
    let passphrase = || read_passphrase_file("vault.passphrase_file", path).unwrap();

    write("\u{feff}clé\r\n".as_bytes());
    assert_eq!(key().unwrap().expose_secret(), "clé");
    assert_eq!(passphrase().expose_secret(), "\u{feff}clé");
    write(&utf16("\u{feff}clé\r\n"));
    assert_eq!(key().unwrap().expose_secret(), "clé");
    assert_eq!(passphrase().expose_secret(), "clé");
    write(&utf16("key"));
    assert!(
        key()
            .unwrap_err()
            .to_string()
            .contains("UTF-16 without a byte order mark")
    );

    let flags = Flags {
        config: Some(path.into()),
        ..Flags::default()
    };
    let load = || crate::load(&flags, std::iter::empty());
    write(&utf16("\u{feff}[node]\r\ndata = \"/srv/données\"\r\n"));
    assert_eq!(load().unwrap().node.data, "/srv/données");
    write(b"[node]\ndata = \"/srv/donn\xE9es\"\n");
    assert!(
        load()
            .unwrap_err()
            .to_string()
            .contains("line 2 is not valid UTF-8")
    );
}

#[test]
fn a_node_listens_everywhere_when_it_says_where_it_is_reached() {
    let config = load_with(&[
        ("TROUPE_CLUSTER_LISTEN", "0.0.0.0:7501"),
        ("TROUPE_CLUSTER_ADVERTISE", "a.example.org:7501"),
    ]);
    assert_eq!(
        config.unwrap().cluster.advertise.get(),
        Some("a.example.org:7501")
    );
}

#[test]
fn relative_paths_lead_to_the_folder_of_the_settings_file() {
    let folder = tempfile::tempdir().unwrap();
    let settings = folder.path().join("cluster.toml");
    let key = folder.path().join("key.pem");
    std::fs::write(
        &settings,
        "[edge.tls]\nkey_file = \"key.pem\"\ncertificate_file = \"absent.pem\"\n",
    )
    .unwrap();
    std::fs::write(&key, "").unwrap();
    let flags = Flags {
        config: Some(settings),
        ..Flags::default()
    };
    let tls = load(&flags, std::iter::empty()).unwrap().edge.tls;
    assert_eq!(tls.key_file, key.display().to_string());
    assert_eq!(tls.certificate_file, "absent.pem");
}

#[test]
fn the_settings_for_each_provider_in_the_documentation_are_valid() {
    let blocks = SIGN_IN_PAGE.split("```toml\n").skip(1);
    let blocks: Vec<&str> = blocks.filter_map(|block| block.split("```").next()).collect();
    assert!(blocks.len() > 6, "one for each provider");
    for block in blocks {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), block).unwrap();
        let flags = Flags {
            config: Some(file.path().to_owned()),
            ..Flags::default()
        };
        let config = load(&flags, std::iter::empty()).unwrap_or_else(|error| panic!("{error}: {block}"));
        assert!(config.oauth.servers().next().is_some(), "{block}");
    }
}

#[test]
fn an_authorization_server_in_a_list_has_its_place_in_the_file() {
    let message = wrong("[[oauth.issuers]]\nissuer = \"https://id.example.org\"\nclient = \"x\"\n");
    assert!(
        message.starts_with("cluster.toml:3:1: unknown setting `client` in [oauth.issuers]"),
        "{message}"
    );
}

#[test]
fn new_nodes_that_find_each_other_need_a_secret() {
    let of_member = load_with(&[("TROUPE_CLUSTER_DISCOVERY", "a.example:7501,192.0.2.7:7501")]).unwrap();
    let refused = of_member.cluster.check_for_new_node().unwrap_err();
    assert!(
        refused.to_string().contains("cluster.join_secret_file"),
        "{refused}"
    );
    let loaded = load_with(&[
        ("TROUPE_CLUSTER_DISCOVERY", "a.example:7501,192.0.2.7:7501"),
        ("TROUPE_CLUSTER_JOIN_SECRET_FILE", "join.secret"),
    ]);
    assert_eq!(
        loaded.unwrap().cluster.places(),
        ["a.example:7501", "192.0.2.7:7501"]
    );
    let wrong = load_with(&[("TROUPE_CLUSTER_DISCOVERY", "a.example")]).unwrap_err();
    assert!(wrong.to_string().contains("HOST:PORT"), "{wrong}");
}
