<script lang="ts">
  import { session } from "$lib/session.svelte";
  import Tabs from "../../components/Tabs.svelte";
  import NotFound from "../NotFound.svelte";
  import AuditList from "./AuditList.svelte";
  import CallRecordList from "./CallRecordList.svelte";
  import GroupList from "./GroupList.svelte";
  import GuardList from "./GuardList.svelte";
  import KeyList from "./KeyList.svelte";
  import LimitList from "./LimitList.svelte";
  import Matrix from "./Matrix.svelte";
  import RuleList from "./RuleList.svelte";
  import UserList from "./UserList.svelte";

  let { params }: { params?: { tab?: string | null } } = $props();

  const { readsRules, readsRecords } = session;
  const pages = [
    { text: "Users", href: "/access", page: UserList, exact: true, isShown: readsRecords },
    { text: "Groups", href: "/access/groups", page: GroupList, isShown: readsRecords },
    { text: "API keys", href: "/access/keys", page: KeyList, isShown: readsRecords },
    { text: "Access rules", href: readsRecords ? "/access/rules" : "/access", page: RuleList, exact: !readsRecords, isShown: readsRules },
    { text: "Who may use what", href: "/access/matrix", page: Matrix, isShown: readsRules },
    { text: "Limits", href: "/access/limits", page: LimitList, isShown: readsRecords },
    { text: "Guards", href: "/access/guards", page: GuardList, isShown: readsRecords },
    { text: "Call records", href: "/access/calls", page: CallRecordList, isShown: readsRecords },
    { text: "Audit log", href: "/access/audit", page: AuditList, isShown: readsRecords },
  ].filter(({ isShown }) => isShown);

  const isFirst = $derived(!params?.tab || params.tab === (readsRecords ? "users" : "rules"));
  const page = $derived(isFirst ? pages[0] : pages.find(({ href }) => href === `/access/${params?.tab}`));
</script>

<svelte:head><title>{page?.text ?? "Access"} · Access · Troupe</title></svelte:head>
{#if page}
  <div class="flex h-full min-h-0 flex-col">
    <header class="bg-surface px-4 pt-3 md:px-6">
      <h1>Access</h1>
      <div class="mt-1"><Tabs tabs={pages} label="Access" /></div>
    </header>
    <!-- svelte-ignore a11y_no_noninteractive_tabindex (a scrollable region must be reachable by keyboard) -->
    <div class="border-line min-h-0 flex-1 overflow-y-auto border-t -outline-offset-2" tabindex="0" role="group" aria-label="Page content">
      <div class="mx-auto max-w-[96rem] p-3 md:p-6"><page.page /></div>
    </div>
  </div>
{:else}
  <NotFound />
{/if}
