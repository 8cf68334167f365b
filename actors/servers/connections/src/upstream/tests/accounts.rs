//! Servers that each person uses with a separate account.

use serde_json::json;
use troupe_outbound::UpstreamError;
use troupe_protocol::access::{KeyId, Principal, Role};
use troupe_protocol::error::Code;
use troupe_protocol::mcp::method;
use troupe_runtime::testkit;
use ulid::Ulid;

use super::bed::*;
use crate::upstream::*;

const TOKEN: &str = "Token ${secret:mine/token}";

fn person(name: &str, number: u128) -> Principal {
    Principal::of_key(name, Role::User, KeyId::from_ulid(Ulid(number)))
}

fn account_of(person: &Principal) -> AccountKey {
    AccountKey::new(&person.identity(), &name("shell")).unwrap()
}

async fn call(bed: &Bed, tool: &str, person: &Principal) -> Result<String, UpstreamError> {
    let on_behalf_of = OnBehalfOf::principal(person);
    let upstream = bed
        .upstreams
        .get_for(&name("shell"), &on_behalf_of, soon())
        .await?;
    let params = raw(json!({ "name": tool, "arguments": {} }));
    let options = CallOptions::on_behalf_of(person.clone(), soon());
    Ok(text(
        &upstream.request(method::TOOLS_CALL, params, options).await?,
    ))
}

async fn bed() -> (Bed, Principal, Principal) {
    let bed = Bed::new().await;
    bed.register("shell", bed.script_with(LEGACY, TOKEN));
    (bed, person("ada", 1), person("ben", 2))
}

#[tokio::test]
async fn each_person_has_a_separate_token_and_process() {
    let (bed, ada, ben) = bed().await;
    for (person, token) in [(&ada, "token-of-ada"), (&ben, "token-of-ben")] {
        bed.set_account_token(&account_of(person), Some(token));
        assert_eq!(
            call(&bed, "token", person).await.unwrap(),
            format!("Token {token}")
        );
    }
    let pid = call(&bed, "pid", &ada).await.unwrap();
    assert_eq!(call(&bed, "pid", &ada).await.unwrap(), pid);
    assert_ne!(call(&bed, "pid", &ben).await.unwrap(), pid);
    // The server writes its token to its log.
    let is_logged = || {
        let log = bed.upstreams.diagnostics().private_log(&name("shell"), &ada);
        log.iter().any(|line| line.text == "token is [secret]")
    };
    let logged = testkit::eventually(testkit::PATIENCE, is_logged).await;
    assert!(
        logged.is_ok(),
        "{:?}",
        bed.upstreams.diagnostics().private_log(&name("shell"), &ada)
    );
    let log = format!("{:?}", bed.upstreams.log(&name("shell")));
    assert!(!log.contains("[secret]") && !log.contains("token-of"), "{log}");
}

#[tokio::test]
async fn without_an_account_tools_are_listed_and_calls_ask_for_one() {
    let (bed, ada, ben) = bed().await;
    bed.upstreams.set_ui_url("https://troupe.example".to_owned());
    bed.set_account_token(&account_of(&ada), Some("token-of-ada"));
    for person in [&ben, &Principal::anonymous()] {
        let error = call(&bed, "token", person).await.unwrap_err();
        assert_eq!(error.code(), Code::AccountNeeded, "{error}");
        let link = "https://troupe.example/#/accounts?connect=shell";
        assert!(error.to_string().contains(link), "{error}");
    }
    let shared = bed.upstreams.get(&name("shell"), soon()).await.unwrap();
    assert_eq!(shared.tools(soon()).await.unwrap()[0].name, "pid");
}

#[tokio::test]
async fn a_new_token_is_used_at_once_and_without_one_the_process_ends() {
    let (bed, ada, ben) = bed().await;
    bed.set_account_token(&account_of(&ada), Some("first"));
    bed.set_account_token(&account_of(&ben), Some("token-of-ben"));
    let first = call(&bed, "pid", &ada).await.unwrap();
    let other = call(&bed, "pid", &ben).await.unwrap();
    bed.set_account_token(&account_of(&ada), Some("second"));
    bed.logged(&format!("end {first}")).await;
    assert_eq!(call(&bed, "token", &ada).await.unwrap(), "Token second");

    let second = call(&bed, "pid", &ada).await.unwrap();
    bed.set_account_token(&account_of(&ada), None);
    bed.logged(&format!("end {second}")).await;
    let error = call(&bed, "token", &ada).await.unwrap_err();
    assert_eq!(error.code(), Code::AccountNeeded, "{error}");
    assert_eq!(call(&bed, "pid", &ben).await.unwrap(), other);
}
