//! Renewal and the end of a grant, on two nodes.

use serde_json::json;
use troupe_tests::Events;
use troupe_tests::wire::Session;

use super::{
    Browser, CONSENT, Client, REDIRECT_URI, SHOP, approval, assert_error, form, grants, shop_on_two_nodes,
    text,
};

#[tokio::test]
async fn two_nodes_renew_a_token_at_once_and_a_revocation_ends_all_tokens() {
    let (cluster, _upstream) = shop_on_two_nodes().await;
    let ada = Browser::of_new_user(&cluster.nodes[0], "ada", "user").await;
    let first = Client::register(&cluster.nodes[0], REDIRECT_URI).await;
    let second = Client::with_id(&cluster.nodes[1], &first.id).await;
    let tokens = second.exchange(&first.code(&ada).await, &[]).await.ok();
    first.assert_works(&tokens).await;

    let stranger = Client::register(&cluster.nodes[1], REDIRECT_URI).await;
    assert_error(&stranger.refresh(&tokens).await, 400, "invalid_grant");

    let (one, other) = tokio::join!(first.refresh(&tokens), second.refresh(&tokens));
    let pairs = [one.ok(), other.ok()];
    assert_ne!(pairs[0]["refresh_token"], pairs[1]["refresh_token"]);
    for pair in &pairs {
        assert_ne!(pair["refresh_token"], tokens["refresh_token"]);
        first.assert_works(pair).await;
        second.assert_works(pair).await;
    }
    let renewed = [
        second.refresh(&pairs[0]).await.ok(),
        first.refresh(&pairs[1]).await.ok(),
    ];
    for pair in &renewed {
        first.assert_works(pair).await;
    }
    assert_eq!(grants(&cluster.nodes[0]).await.len(), 1);

    // RFC 7009: an unknown token is no error.
    for token in ["unknown", text(&renewed[0]["refresh_token"])] {
        let body = form(&[("token", token), ("client_id", first.id.as_str())], &[]);
        first.post("/oauth/revoke", body).await.ok();
    }
    for pair in &renewed {
        first.assert_ended(pair).await;
        second.assert_ended(pair).await;
    }
}

#[tokio::test]
async fn a_deactivation_by_scim_ends_a_grant_and_its_stream_at_another_node() {
    let (cluster, _upstream) = shop_on_two_nodes().await;
    let first = &cluster.nodes[0];
    let second = &cluster.nodes[1];
    let user = json!({
        "schemas": ["urn:ietf:params:scim:schemas:core:2.0:User"],
        "userName": "ada",
        "externalId": "00u1",
        "active": true,
    });
    let user = first.api.post("/scim/v2/Users", &user).await.ok();
    let ada = Browser::invited(first, "ada").await;
    let client = Client::register(second, REDIRECT_URI).await;
    let tokens = client.connect(&ada).await;
    let unused_code = client.code(&ada).await;
    let bearer = client.bearer(&tokens);
    let session = Session::open(&bearer, SHOP).await.unwrap();
    let mut stream = Events::of(session.listen(&bearer, None).send().await.unwrap());

    let deactivation = json!({
        "schemas": ["urn:ietf:params:scim:api:messages:2.0:PatchOp"],
        "Operations": [{ "op": "replace", "path": "active", "value": false }],
    });
    let path = format!("/scim/v2/Users/{}", text(&user["id"]));
    first.api.patch(&path, &deactivation).await.ok();

    stream.rest().await;
    client.assert_ended(&tokens).await;
    assert_error(&client.exchange(&unused_code, &[]).await, 400, "invalid_grant");
    let consent = approval(&client.query(&[]));
    assert_eq!(ada.post(CONSENT, &consent).await.status, 401);
}
