<script lang="ts">
  // A notice of the keys, invitation links and accounts that another person has made for the user.
  import { get } from "$lib/api";
  import { moment } from "$lib/format";
  import type { ChangeByOther, Page } from "$lib/types";

  const PAGES_MAX = 10;
  const WORDS: Record<string, string> = {
    "key.create": "created an API key",
    "key.rotate": "rotated an API key",
    "user.invite": "created an invitation link",
    "account.connect": "connected an account",
  };

  let { user }: { user: string } = $props();
  let changes = $state.raw<ChangeByOther[]>([]);
  const storageKey = $derived(`troupe.changes-seen.${user}`);

  // A restricted key cannot read the changes, and a browser may have no storage.
  read().catch(() => {});

  async function read() {
    const key = storageKey;
    let cursor: string | undefined;
    const found: ChangeByOther[] = [];
    for (let page = 0; page < PAGES_MAX; page++) {
      const next = await get<Page<ChangeByOther>>("/me/audit", { cursor });
      found.push(...next.items.filter(({ action }) => action in WORDS));
      cursor = next.next_cursor ?? undefined;
      if (cursor === undefined) break;
    }
    changes = found;
    const seenAt = localStorage.getItem(key) ?? "";
    changes = found.filter(({ at }) => at > seenAt);
  }

  function dismiss() {
    const latest = changes[0]?.at ?? "";
    changes = [];
    localStorage.setItem(storageKey, latest);
  }
</script>

{#if changes.length > 0}
  <section aria-label="Access that others created for you" class="bg-warn-soft text-warn flex items-start gap-4 px-4 py-1.5 text-xs">
    <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
    <ul class="max-h-24 flex-1 overflow-y-auto" tabindex="0">
      {#each changes as change, index (index)}
        <li>{change.actor} {WORDS[change.action]} in your name: {change.subject} ({moment(change.at)})</li>
      {/each}
    </ul>
    <button type="button" class="btn btn-small" onclick={dismiss}>Dismiss</button>
  </section>
{/if}
