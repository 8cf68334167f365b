<script lang="ts" generics="R">
  // The one dialog of a removal or a similar request: its consequences, then the confirmation.
  import { type Snippet, untrack } from "svelte";
  import { getTagged } from "$lib/api";
  import { type ChangeRequest, isOutdated, readConsequences, write } from "$lib/changes/write";
  import { followed } from "$lib/polled.svelte";
  import { toasts } from "$lib/toasts.svelte";
  import Confirm from "./Confirm.svelte";
  import ConsequenceList from "./ConsequenceList.svelte";
  import Loading from "./Loading.svelte";

  type Props = {
    title: string;
    action: string;
    typed?: string;
    danger?: boolean;
    request: ChangeRequest;
    /** The request whose consequences are shown, if it is not `request`. */
    previewed?: ChangeRequest;
    /** Whether the path has an ETag. The request then fails once if the object has changed since the dialog was opened. */
    isGuarded?: boolean;
    /** The notice after a success. */
    done?: string;
    ondone: (response: R) => unknown;
    onclose: () => void;
    children: Snippet;
  };
  let { title, action, typed, danger, request, previewed, isGuarded = false, done, ondone, onclose, children }: Props = $props();

  const planned = untrack(() => previewed ?? request);
  const consequences = followed(() => readConsequences(planned));
  let etag: string | undefined;

  void readTag();

  async function readTag() {
    // A failed read must not prevent a withdrawal.
    if (isGuarded) etag = (await getTagged(planned.path).catch(() => null))?.etag;
  }

  async function confirm() {
    // The dialog may be closed before the response.
    const [notice, report] = [done, ondone];
    // The warnings after a removal would name the dependents once more.
    const items = consequences.data?.items ?? [];
    const shownWarnings = items.some(({ kind }) => kind === "dependent") ? "all" : items.map(({ text }) => text);
    const response = await write<R>({ subject: title, request, etag, preview: false, shownWarnings }).catch(async (error) => {
      if (!isOutdated(error)) throw error;
      consequences.read();
      await readTag();
      throw new Error("Another change was saved after you opened this dialog, so nothing was done. Check the consequences, and confirm again.");
    });
    if (notice) toasts.ok(notice);
    report(response);
  }
</script>

<Confirm {title} {action} {typed} {danger} disabled={consequences.data === undefined} onconfirm={confirm} {onclose}>
  {@render children()}
  <div aria-live="polite">
    {#if consequences.data === undefined}<Loading label="Checking the consequences" />{:else}<ConsequenceList items={consequences.data?.items} />{/if}
  </div>
</Confirm>
