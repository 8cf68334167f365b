<script lang="ts">
  // Creates a link that signs a user in once, and shows the link this one time.
  import { users } from "$lib/access/api";
  import { moment } from "$lib/format";
  import { Resource } from "$lib/resource.svelte";
  import type { UserInvitation } from "$lib/types";
  import CopyBox from "../../components/CopyBox.svelte";
  import Dialog from "../../components/Dialog.svelte";
  import Loading from "../../components/Loading.svelte";
  import LocalOnly from "../../components/LocalOnly.svelte";
  import Problem from "../../components/Problem.svelte";

  let { name, onclose }: { name: string; onclose: () => void } = $props();

  const invitation = new Resource<UserInvitation>();

  create();

  function create() {
    void invitation.load(() => users.invite(name));
  }
</script>

<Dialog title="Invite {name}" {onclose}>
  {#if invitation.error}
    <Problem error={invitation.error} what="The link could not be created" again={create} />
  {:else if !invitation.data}
    <Loading label="Creating the link" />
  {:else}
    <div class="space-y-3 text-sm">
      <p>Send this one-time link to <b>{name}</b> for access to the web UI. The link is shown only once.</p>
      <CopyBox text={invitation.data.url} label="Copy link" />
      <p class="hint">Expires on {moment(invitation.data.expires_at)}, or as soon as you create another link for {name}.</p>
      <LocalOnly url={invitation.data.url} what="link" />
    </div>
  {/if}
  {#snippet footer()}<button type="button" class="btn" onclick={onclose}>Done</button>{/snippet}
</Dialog>
