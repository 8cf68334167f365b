<script lang="ts">
  import { session } from "$lib/session.svelte";
  import PageFrame from "../../components/PageFrame.svelte";
  import NotFound from "../NotFound.svelte";
  import AuditList from "./AuditList.svelte";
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
    { text: "Audit log", href: "/access/audit", page: AuditList, isShown: readsRecords },
  ].filter(({ isShown }) => isShown);

  const isFirst = $derived(!params?.tab || params.tab === (readsRecords ? "users" : "rules"));
  const page = $derived(isFirst ? pages[0] : pages.find(({ href }) => href === `/access/${params?.tab}`));
</script>

<svelte:head><title>{page?.text ?? "Access"} · Access · Troupe</title></svelte:head>
{#if page}
  <PageFrame title="Access" tabs={pages}><page.page /></PageFrame>
{:else}
  <NotFound />
{/if}
