//! When codes and refresh tokens work.

use std::time::Duration;

use troupe_protocol::time::Timestamp;

use super::tokens::{
    ACCESS_TTL, CODE_TTL, CodeTerms, GRACE, GrantEnd, IDLE_MAX, PAIRS_MAX, PresentedCredential, RENEWALS_MAX,
    TokenRefusal, TokenRequest, TokensRecord,
};
use crate::access::token::TokenHash;

const BACK: &str = "https://app.example/back";
const START: Duration = Duration::ZERO;
const MOMENT: Duration = Duration::from_millis(1);
const REUSED: Result<(), TokenRefusal> = Err(TokenRefusal::Ends(GrantEnd::RefreshReused));

fn at(time: Duration) -> Timestamp {
    Timestamp::from_unix_ms(time.as_millis().try_into().unwrap())
}

fn consented() -> TokensRecord {
    let terms = CodeTerms {
        document: None,
        redirect_uri: BACK.to_owned(),
        challenge: "challenge".to_owned(),
    };
    TokensRecord::new(TokenHash::of("key"), TokenHash::of("code"), terms, at(START))
}

fn exchange(presented: PresentedCredential, new: &str) -> TokenRequest {
    TokenRequest {
        client: super::AuthenticatedClient {
            id: "client".to_owned(),
            document: None,
            has_signed: false,
        },
        presented,
        family: TokenHash::of("family"),
        access: TokenHash::of(&format!("access {new}")),
        refresh: TokenHash::of(new),
    }
}

fn redeem(tokens: &mut TokensRecord, uri: &str, challenge: &str, time: Duration) -> Result<(), TokenRefusal> {
    let code = PresentedCredential::Code {
        redirect_uri: Some(uri.to_owned()),
        challenge: challenge.to_owned(),
    };
    tokens.exchange(&exchange(code, "first"), at(time))
}

fn redeemed() -> TokensRecord {
    let mut tokens = consented();
    redeem(&mut tokens, BACK, "challenge", START).unwrap();
    tokens
}

fn renew(tokens: &mut TokensRecord, old: &str, new: &str, time: Duration) -> Result<(), TokenRefusal> {
    tokens.exchange(
        &exchange(PresentedCredential::Refresh(TokenHash::of(old)), new),
        at(time),
    )
}

#[test]
fn a_code_works_once_in_time_and_on_its_terms() {
    let tokens = &mut consented();
    assert_eq!(redeem(tokens, BACK, "other", START), Err(TokenRefusal::Verifier));
    assert_eq!(
        redeem(tokens, "https://app.example/other", "challenge", START),
        Err(TokenRefusal::OtherRedirect)
    );
    assert_eq!(
        redeem(tokens, BACK, "challenge", CODE_TTL),
        Err(TokenRefusal::Ends(GrantEnd::NotRedeemed))
    );
    assert_eq!(redeem(tokens, BACK, "challenge", START), Ok(()));
    assert_eq!(redeem(tokens, BACK, "other", START), Err(TokenRefusal::Verifier));
    assert_eq!(
        redeem(tokens, BACK, "challenge", START),
        Err(TokenRefusal::Ends(GrantEnd::CodeReused))
    );
}

#[test]
fn a_refresh_token_works_again_only_within_the_grace_after_its_first_use() {
    let tokens = &mut redeemed();
    assert_eq!(renew(tokens, "first", "a", START), Ok(()));
    assert_eq!(renew(tokens, "first", "b", GRACE - MOMENT), Ok(()));
    assert_eq!(renew(tokens, "first", "c", GRACE), REUSED);
    assert_eq!(renew(tokens, "a", "a2", ACCESS_TTL * 2), Ok(()));
    assert_eq!(renew(tokens, "b", "b2", ACCESS_TTL * 3), Ok(()));
    assert_eq!(tokens.pairs.len(), 3, "spent pairs are removed");
    assert_eq!(renew(tokens, "first", "c", ACCESS_TTL * 3), REUSED);
}

#[test]
fn a_grant_ends_without_renewals() {
    assert_eq!(renew(&mut redeemed(), "first", "a", IDLE_MAX - MOMENT), Ok(()));
    assert_eq!(
        renew(&mut redeemed(), "first", "a", IDLE_MAX),
        Err(TokenRefusal::Ends(GrantEnd::Idle))
    );
}

#[test]
fn renewals_and_pairs_are_bounded_and_processes_that_renew_at_once_stay_signed_in() {
    let tokens = &mut redeemed();
    let mut shared = "first".to_owned();
    for hour in 1..10 {
        let time = ACCESS_TTL * hour;
        for process in 0..RENEWALS_MAX {
            assert_eq!(renew(tokens, &shared, &format!("{hour} {process}"), time), Ok(()));
            assert!(tokens.pairs.len() <= PAIRS_MAX);
        }
        assert_eq!(renew(tokens, &shared, "more", time), Err(TokenRefusal::TooOften));
        shared = format!("{hour} 0");
    }
    for process in 0..RENEWALS_MAX {
        assert_eq!(
            renew(
                tokens,
                &format!("9 {process}"),
                &format!("10 {process}"),
                ACCESS_TTL * 10
            ),
            Ok(())
        );
    }
}
