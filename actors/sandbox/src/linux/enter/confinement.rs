//! The new process gives up the node's secrets and other processes' variables, and keeps all else.

use std::fs::File;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode};

use landlock::{
    ABI, Access as _, AccessFs, BitFlags, Ruleset, RulesetAttr, RulesetCreatedAttr, RulesetError,
    RulesetStatus, path_beneath_rules,
};
use nix::sched::{CloneFlags, setns, unshare};
use rustix::thread::{CapabilitySet, capabilities, remove_capability_from_bounding_set, set_capabilities};

use super::access::TRUNCATE_ABI;
use super::{covers, landlock_abi, namespaces, pass, read_plan};
use crate::ConfinementMeans;
use crate::linux::ErrorContext;
use crate::linux::confinement::{ConfinementPlan, PlanTarget};

/// With these, a program of root could remove a cover, open a file by its handle, or read the memory of another process.
const ESCAPES: [CapabilitySet; 5] = [
    CapabilitySet::SYS_ADMIN,
    CapabilitySet::SYS_PTRACE,
    CapabilitySet::SYS_RAWIO,
    CapabilitySet::DAC_READ_SEARCH,
    CapabilitySet::PERFMON,
];

/// Returns only after a failure, or a plan without a program.
pub(super) fn follow_plan(node: &UnixStream) -> Result<ExitCode, String> {
    let plan: ConfinementPlan = read_plan(node)?;
    if let PlanTarget::Running { process } = plan.target {
        join(process, plan.means)?;
        covers::cover_all(&plan.paths).doing("cover the node's secrets")?;
    } else {
        confine(&plan)?;
    }
    pass(node, &[])?;
    let PlanTarget::Program(program) = plan.target else {
        return Ok(ExitCode::SUCCESS);
    };
    let mut command = Command::new(program.path);
    command.args(program.args).envs(program.env);
    // After the mounts, so that a working directory in a covered folder is covered, too.
    if let Some(cwd) = program.cwd {
        command.current_dir(cwd);
    }
    Err(command.exec().to_string())
}

fn confine(plan: &ConfinementPlan) -> Result<(), String> {
    match plan.means {
        ConfinementMeans::Mounts => {
            unshare(CloneFlags::CLONE_NEWNS).doing("create a mount namespace")?;
            covers::prepare(&plan.paths, false).doing("cover the node's secrets")?;
            // These rules allow all files. A process with any rules cannot inspect those outside of them.
            allow_only(AccessFs::Refer.into(), &["/".into()])?;
        }
        // No process can inspect one in another user namespace.
        ConfinementMeans::UserMounts => {
            namespaces::enter_as_user(CloneFlags::CLONE_NEWNS)?;
            covers::prepare(&plan.paths, true).doing("cover the node's secrets")?;
        }
        ConfinementMeans::Landlock => {
            let abi = ABI::from(i32::from(landlock_abi().min(TRUNCATE_ABI)));
            // The right to list a parent of a secret would pass on to all folders below it anyway.
            allow_only(
                AccessFs::from_all(abi) & !AccessFs::ReadDir,
                &plan.paths.open_paths(),
            )?;
        }
    }
    drop_escapes(plan.means).doing("drop the capabilities")
}

fn allow_only(rights: BitFlags<AccessFs>, paths: &[PathBuf]) -> Result<(), String> {
    let apply = || -> Result<_, RulesetError> {
        let rules = Ruleset::default().handle_access(rights)?.create()?;
        rules
            .add_rules(path_beneath_rules(paths, rights))?
            .restrict_self()
    };
    match apply().doing("apply the rules of Landlock")?.ruleset {
        RulesetStatus::NotEnforced => Err("the kernel lacks Landlock".to_owned()),
        RulesetStatus::FullyEnforced | RulesetStatus::PartiallyEnforced => Ok(()),
    }
}

fn drop_escapes(means: ConfinementMeans) -> rustix::io::Result<()> {
    let mut sets = capabilities(None)?;
    for capability in ESCAPES {
        // Landlock sets `no_new_privs` instead.
        if means == ConfinementMeans::UserMounts && sets.permitted.contains(capability) {
            remove_capability_from_bounding_set(capability)?;
        }
        for set in [&mut sets.effective, &mut sets.permitted, &mut sets.inheritable] {
            set.remove(capability);
        }
    }
    set_capabilities(None, sets)
}

/// Enters the mount namespace of a confined process.
fn join(process: u32, means: ConfinementMeans) -> Result<(), String> {
    let open = |kind: &str| File::open(format!("/proc/{process}/ns/{kind}")).doing("find the process");
    let mounts = open("mnt")?;
    if means == ConfinementMeans::UserMounts {
        setns(open("user")?, CloneFlags::CLONE_NEWUSER).doing("enter its user namespace")?;
    }
    setns(mounts, CloneFlags::CLONE_NEWNS).doing("enter its mount namespace")
}
