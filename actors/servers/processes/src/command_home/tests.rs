#![allow(clippy::unwrap_used)]

use std::fs;
use std::os::unix::fs::symlink;

use futures::FutureExt;

use super::*;

struct Volume(tempfile::TempDir);

impl Volume {
    /// Each file contains its own path.
    fn with(files: &[&str]) -> Self {
        let volume = Self(tempfile::tempdir().unwrap());
        for file in files {
            fs::create_dir_all(volume.path(file).parent().unwrap()).unwrap();
            fs::write(volume.path(file), file).unwrap();
        }
        volume
    }

    fn data(&self) -> PathBuf {
        self.0.path().canonicalize().unwrap()
    }

    fn path(&self, file: &str) -> PathBuf {
        self.data().join(file)
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap()
    }

    fn service(&self) -> CommandHome {
        CommandHome::in_environment(&self.data(), Some(self.data()), Some(self.data()))
    }
}

fn moved(home: CommandHome, of_node: &[PathBuf]) -> CommandHome {
    let no_commands = home.wait_for_no_commands().now_or_never().unwrap();
    home.move_files(of_node, &no_commands).unwrap();
    home
}

#[test]
fn a_laptop_keeps_its_home() {
    let volume = Volume::with(&["data/admin.key"]);
    let home = CommandHome::in_environment(&volume.path("data"), Some(volume.data()), Some(volume.data()));
    assert!(!home.is_data_folder() && home.variables().is_empty());
    assert_eq!(home.working_folder().or(home.folder()), None);
}

#[test]
fn the_files_of_commands_move_and_keep_their_old_paths() {
    let staying = ["admin.key", "store/db", "server-files/a", "backups/b"];
    let moving = ["notes.db", ".npm/index", ".npmrc"];
    let volume = Volume::with(&[&staying[..], &moving[..]].concat());
    symlink("backups/b", volume.path("latest")).unwrap();
    assert!(volume.service().is_data_folder());
    moved(volume.service(), &[volume.path("backups")]);

    let home = volume.service();
    assert!(!home.is_data_folder());
    assert_eq!(home.working_folder(), Some(volume.path("home")));
    assert!(
        home.variables()
            .contains(&("HOME".into(), volume.path("home").into()))
    );
    for file in moving {
        assert_eq!(volume.read(file), file);
        assert_eq!(
            volume.path(file).canonicalize().unwrap(),
            volume.path("home").join(file)
        );
    }
    for file in staying {
        assert_eq!(volume.path(file).canonicalize().unwrap(), volume.path(file));
    }
    for later in [".netrc", "all.backup"] {
        fs::write(volume.path(later), "").unwrap();
    }
    let mut remaining = home.remaining();
    remaining.sort();
    assert_eq!(
        remaining,
        [".netrc", "latest", "server-files"].map(|name| volume.path(name))
    );
    assert_eq!(volume.read("home/latest"), "backups/b");
    assert!(!volume.path("home/admin.key").exists() && !volume.path("home/store").exists());
}

#[test]
fn a_move_goes_on_after_a_kill_and_overwrites_nothing() {
    let volume = Volume::with(&["a", "b", "c", "processes/run"]);
    volume.service().prepare_move().unwrap();
    fs::rename(volume.path("a"), volume.path("home/a")).unwrap();
    fs::write(volume.path("home/c"), "another").unwrap();
    assert!(volume.service().is_data_folder());
    moved(volume.service(), &[]);
    let texts = ["a", "home/a", "b", "home/b", "c", "home/c"].map(|file| volume.read(file));
    assert_eq!(texts, ["a", "a", "b", "b", "c", "another"]);
}

#[test]
fn a_used_entry_named_home_moves_like_the_others() {
    let volume = Volume::with(&["notes", "home/notes", "processes/run"]);
    let home = moved(volume.service(), &[]);
    assert_eq!(home.folder(), Some(volume.path("home.1")));
    for file in ["notes", "home/notes"] {
        let followed = home.followed(volume.path(file).to_str().unwrap());
        assert_eq!(Path::new(&followed), volume.path("home.1").join(file));
        assert_eq!([volume.read(file), volume.read(&followed)], [file; 2]);
    }
}

#[test]
fn a_home_that_was_prepared_for_a_new_node_is_used() {
    let volume = Volume::with(&["home/.npmrc"]);
    assert_eq!(moved(volume.service(), &[]).folder(), Some(volume.path("home")));
}

#[test]
fn the_folders_of_a_person_are_not_rearranged() {
    let project = Volume::with(&["src/main.py"]);
    moved(
        CommandHome::in_environment(&project.data(), None, Some(project.data())),
        &[],
    );
    let home = Volume::with(&["src/main.py", ".bashrc"]);
    moved(home.service(), &[]);
    for volume in [project, home] {
        assert!(!volume.path("src").is_symlink());
        assert_eq!(volume.read("home/src/main.py"), "src/main.py");
    }
}

#[test]
fn paths_follow_in_any_word() {
    let volume = Volume::with(&["notes.db"]);
    let home = moved(volume.service(), &[]);
    fs::write(volume.path("later.py"), "").unwrap();
    let filled = |text: &str| text.replace("DATA", volume.data().to_str().unwrap());
    for (old, new) in [
        ("DATA", "DATA/home"),
        ("DATA/", "DATA/home/"),
        ("--db=DATA/notes.db", "--db=DATA/home/notes.db"),
        (
            "sqlite:///DATA/new.db?mode=rw",
            "sqlite:///DATA/home/new.db?mode=rw",
        ),
        (
            "DATA/bin:/bin:DATA/.local/bin",
            "DATA/home/bin:/bin:DATA/home/.local/bin",
        ),
        ("cd DATA && cat 'DATA/a b'", "cd DATA/home && cat 'DATA/home/a b'"),
    ] {
        assert_eq!(home.followed(&filled(old)), filled(new));
    }
    let unchanged =
        "DATA-files/a /mntDATA/a DATA/server-data/a DATA/home/a DATA/later.py DATA/../a DATA/admin.key";
    assert_eq!(home.followed(&filled(unchanged)), filled(unchanged));
}

#[test]
fn files_move_only_while_no_command_runs() {
    let volume = Volume::with(&[]);
    let home = volume.service();
    let running = home.enter().now_or_never().unwrap().unwrap();
    let mut waiting = Box::pin(home.wait_for_no_commands());
    assert!((&mut waiting).now_or_never().is_none());
    assert!(home.enter().now_or_never().is_none());
    drop(running);
    home.move_files(&[], &waiting.now_or_never().unwrap()).unwrap();

    fs::write(volume.path(".npmrc"), "put there later").unwrap();
    home.enter().now_or_never().unwrap().unwrap();
    assert_eq!(volume.read("home/.npmrc"), "put there later");
}

#[test]
fn temporary_files_of_troupe_are_its_own() {
    let own = "admin.key.0123456789abcdef.tmp disk-check.0123456789abcdef.tmp nameless-0123456789abcdef .tmpEdCwa0 client-k1.key";
    assert!(own.split(' ').all(|name| is_own_entry(name.as_ref())));
    let foreign = "home .tmp .npm notes.0123456789abcdef.tmp client.py";
    assert!(!foreign.split(' ').any(|name| is_own_entry(name.as_ref())));
}
