#![allow(clippy::unwrap_used)]
use std::process::Command;

use super::*;

fn unit(scope: Scope) -> Unit {
    let (config, data) = match scope {
        Scope::User => ("/home/ada/my settings/cluster.toml", "/home/ada/100%"),
        Scope::System => (SYSTEM_CONFIG, SERVICE_DATA),
    };
    Unit {
        scope,
        program: PathBuf::from("/usr/bin/troupe"),
        config: PathBuf::from(config),
        data: PathBuf::from(data),
        search_path: (scope == Scope::User).then(|| "/home/ada/.local/bin:/usr/bin".to_owned()),
        working_folder: (scope == Scope::User).then(|| PathBuf::from("/home/ada/my settings")),
        stop_timeout_s: 40,
    }
}

#[test]
fn the_unit_names_program_settings_and_data() {
    let text = unit(Scope::User).to_string();
    let command = r#"ExecStart=/usr/bin/troupe up --config "/home/ada/my settings/cluster.toml" --data "/home/ada/100%%""#;
    let search_path = r#"Environment="PATH=/home/ada/.local/bin:/usr/bin""#;
    for line in [
        command,
        search_path,
        "WorkingDirectory=-/home/ada/my settings",
        "TimeoutStopSec=40",
        "WantedBy=default.target",
    ] {
        assert!(
            text.lines().any(|found| found == line),
            "{line} is missing in {text}"
        );
    }
    assert!(!text.contains("User=") && !text.contains("Protect"), "{text}");

    let text = unit(Scope::System).to_string();
    let command = "ExecStart=/usr/bin/troupe up --config /etc/troupe/cluster.toml --data /var/lib/troupe";
    for line in [
        command,
        "User=troupe",
        "StateDirectory=troupe",
        "NoNewPrivileges=yes",
        "WantedBy=multi-user.target",
    ] {
        assert!(
            text.lines().any(|found| found == line),
            "{line} is missing in {text}"
        );
    }
}

#[test]
fn the_unit_leaves_servers_their_namespaces_and_their_own_proc() {
    let text = unit(Scope::System).to_string();
    for setting in [
        "RestrictNamespaces",
        "SystemCallFilter",
        "ProcSubset",
        "ProtectHostname",
        "ProtectKernelLogs",
        "ProtectKernelTunables",
    ] {
        assert!(!text.contains(setting), "{setting} in {text}");
    }
}

#[test]
fn systemd_accepts_the_unit() {
    if program::on_path("systemd-analyze").is_empty() {
        let reason = "systemd-analyze was not found: run tests/setup systemd";
        assert!(!env::var("CI").is_ok_and(|ci| ci == "true"), "{reason}");
        eprintln!("SKIPPED systemd_accepts_the_unit: {reason}");
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join(SERVICE);
    for scope in [Scope::User, Scope::System] {
        let unit = Unit {
            program: env::current_exe().unwrap(),
            ..unit(scope)
        };
        // The account exists only after an installation.
        fs::write(&file, unit.to_string().replace("User=troupe", "User=root")).unwrap();
        let verified = Command::new("systemd-analyze")
            .args(["verify", "--man=no"])
            .arg(&file)
            .output()
            .unwrap();
        let complaints = String::from_utf8_lossy(&verified.stderr);
        let complaints: Vec<&str> = complaints.lines().filter(|line| line.contains(SERVICE)).collect();
        assert_eq!(complaints, Vec::<&str>::new(), "{scope:?}");
    }
}

#[test]
fn the_stop_timeout_follows_the_settings() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("cluster.toml");
    fs::write(
        &file,
        "[cluster]\ndrain_timeout_ms = 60000\n[node]\ndata = \"/srv/troupe\"\n",
    )
    .unwrap();
    let target = Target {
        data: None,
        node: None,
        key: None,
        json: false,
    };
    let args = InstallArgs {
        system: true,
        config: Some(file.clone()),
        program: Some(PathBuf::from("/usr/bin/troupe")),
        dry_run: true,
    };
    let unit = unit_for(&target, &args).unwrap();
    assert_eq!(unit.stop_timeout_s, 60 + 10 + STOP_MARGIN_S);
    assert_eq!(
        (unit.config, unit.data),
        (file.clone(), PathBuf::from("/srv/troupe"))
    );
    fs::write(&file, "[cluster]\ndrain = 1\n").unwrap();
    assert!(unit_for(&target, &args).is_err(), "wrong settings");
}
