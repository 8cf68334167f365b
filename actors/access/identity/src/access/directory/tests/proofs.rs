//! Users follow what authorization servers state about their accounts.

use std::time::Duration;

use troupe_protocol::access::{Account, UserId};
use troupe_protocol::time::Timestamp;
use ulid::Ulid;

use super::super::{AccountStanding, AccountStatement, ProofTerms};
use super::*;

const ADA: &str = "800102030405060708090a0b0c0d0e0f";
const OTHER: &str = "900102030405060708090a0b0c0d0e0f";
const TERMS: ProofTerms = ProofTerms { age_max: None };
const ADMIN: Option<Role> = Some(Role::Admin);
const USER: Option<Role> = Some(Role::User);

fn account(id: &str, stated_ms: i64, groups: &[&str]) -> Account {
    Account {
        id: id.to_owned(),
        until: then(),
        terms: String::new(),
        groups: groups.iter().map(|group| (*group).to_owned()).collect(),
        claims: Default::default(),
        stated_at: Some(Timestamp::from_unix_ms(stated_ms)),
        subject: None,
    }
}

/// Shows a token to the directory; returns whether that caused a write.
fn show(directory: &mut UserDirectory, terms: ProofTerms, account: Account, role: Option<Role>) -> bool {
    let statement = AccountStatement {
        name: "oauth:ada",
        account: &account,
        role,
        is_sign_in: false,
    };
    let Some(met) = directory.met(statement, terms, then()) else {
        return false;
    };
    directory.take_user(met.user);
    directory.proofs.insert(met.proof.account, met.proof);
    true
}

/// The role and standing of the user of the account `ADA`.
fn state(directory: &UserDirectory) -> (Role, Option<AccountStanding>) {
    let user = directory.user(UserId::of_account(ADA).unwrap()).unwrap();
    (user.role, directory.standing(user))
}

fn vouched_at(ms: i64) -> Option<AccountStanding> {
    Some(AccountStanding::VouchedAt(Timestamp::from_unix_ms(ms)))
}

#[test]
fn an_account_is_one_user_from_its_first_visit_on() {
    let mut directory = directory();
    assert!(
        !show(&mut directory, TERMS, account(ADA, 0, &[]), None),
        "no role, no user"
    );
    assert!(show(&mut directory, TERMS, account(ADA, 0, &[]), USER));
    assert!(show(&mut directory, TERMS, account(ADA, 1, &["x"]), USER));
    let user = directory
        .user_named("ada 2")
        .expect("another user has the name ada");
    assert_eq!(
        user.id.identity(),
        format!("account:{ADA}"),
        "the conversations stay"
    );
    assert_eq!(user.claims, ["x"]);
}

#[test]
fn the_role_follows_the_newest_token() {
    let mut directory = directory();
    for (stated_ms, role, expected) in [
        (10, ADMIN, (Role::Admin, vouched_at(10))),
        (20, USER, (Role::User, vouched_at(20))),
        (10, ADMIN, (Role::User, vouched_at(20))),
        (20, ADMIN, (Role::User, vouched_at(20))),
        (30, ADMIN, (Role::Admin, vouched_at(30))),
        (30, None, (Role::User, Some(AccountStanding::WithoutRole))),
        (40, Some(Role::Operator), (Role::Operator, vouched_at(40))),
    ] {
        show(&mut directory, TERMS, account(ADA, stated_ms, &[]), role);
        assert_eq!(state(&directory), expected, "{role:?} at {stated_ms}");
    }
}

#[test]
fn tokens_that_change_nothing_are_rarely_written() {
    for (age_max, expected) in [(None, 24), (Some(Duration::from_secs(6_000)), 144)] {
        let mut directory = directory();
        let terms = ProofTerms { age_max };
        let seconds = 0..24 * 3_600;
        let written = seconds.filter(|s| show(&mut directory, terms, account(ADA, s * 1_000, &["x"]), USER));
        assert_eq!(written.count(), expected);
    }
}

#[test]
fn a_user_with_linked_accounts_has_the_groups_of_all_and_follows_changes_of_the_role() {
    let mut directory = directory();
    show(&mut directory, TERMS, account(ADA, 1, &["staff"]), ADMIN);
    show(&mut directory, TERMS, account(OTHER, 2, &["contractors"]), USER);
    let (user, linked) = directory.linked("ada 2", "ada 3").unwrap();
    assert_eq!(user.claims, ["staff", "contractors"]);
    directory.drop_user(linked.id);
    directory.take_user(user);
    show(&mut directory, TERMS, account(OTHER, 3, &["guests"]), USER);
    assert_eq!(directory.user_named("ada 2").unwrap().claims, ["guests", "staff"]);
    assert_eq!(state(&directory), (Role::Admin, vouched_at(3)));
    assert_eq!(
        directory.without_account("ada 2", "ada 3").unwrap().claims,
        ["staff"]
    );
    show(&mut directory, TERMS, account(ADA, 4, &[]), None);
    assert_eq!(state(&directory), (Role::User, vouched_at(3)));
}

#[test]
fn users_without_a_stored_proof_count_from_their_creation() {
    let mut directory = directory();
    show(&mut directory, TERMS, account(ADA, 5, &[]), USER);
    directory.proofs.clear();
    assert_eq!(state(&directory), (Role::User, vouched_at(0)));
    let mut invited = directory
        .new_user(&new_user("bob", &[]), "oauth:ada", then())
        .unwrap();
    invited.id = UserId::from_ulid(Ulid::from_parts(1, 7));
    assert_eq!(
        directory.standing(&invited),
        None,
        "only the creator has an account"
    );
}
