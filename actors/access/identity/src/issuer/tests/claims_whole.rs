//! No claim is split, cut or dropped in a way that grants more.

use troupe_protocol::access::Principal;
use troupe_runtime::clock;

use super::*;

/// The account of a token with this claim, where the claim grants roles and names groups.
async fn with(name: &str, value: Value) -> Result<Principal, TokenError> {
    let signer = Signer::new("one");
    let server = Server::start(&[&signer]).await;
    let mut settings = server.settings();
    settings.role_claim = name.to_owned();
    settings.group_claim = name.to_owned();
    let token = signer.sign(&server.claims_with(name, value));
    known_to(settings).await.authenticate(&token, "/mcp").await
}

#[tokio::test]
async fn only_scopes_are_split_at_spaces() {
    for (name, value, role) in [
        ("roles", json!("former root"), Role::User),
        ("groups", json!("root\tx"), Role::User),
        ("scp", json!(["former root"]), Role::User),
        ("scope", json!("mcp root"), Role::Admin),
        ("scp", json!("ops mcp"), Role::Operator),
    ] {
        assert_eq!(
            with(name, value.clone()).await.unwrap().role,
            role,
            "{name}: {value}"
        );
    }
}

#[tokio::test]
async fn all_groups_count_or_the_token_is_refused() {
    let many: Vec<String> = (0..600)
        .map(|number| format!("g{number}"))
        .chain(["x".repeat(250)])
        .collect();
    let groups =
        async |value: Value| Ok::<_, TokenError>(with("groups", value).await?.account.unwrap().groups);
    assert_eq!(groups(json!(many)).await.unwrap(), many);
    let forms = json!(["Sales EU", 42, { "value": "ops" }]);
    assert_eq!(groups(forms).await.unwrap(), ["Sales EU", "42", "ops"]);
    for unreadable in [json!([["contractors"]]), json!({ "contractors": {} })] {
        let refused = groups(unreadable).await.unwrap_err().to_string();
        assert!(refused.contains("`groups` is not a list of names"), "{refused}");
    }
    // User info is not bound by the size of a token.
    let server = Server::start(&[]).await;
    let claims = server.claims_with("groups", json!(vec!["x".repeat(100); 400]));
    let refused = server
        .settings()
        .principal(claims.as_object().unwrap(), "", clock::now());
    assert!(refused.unwrap_err().to_string().contains("exceed 32768 bytes"));
}
