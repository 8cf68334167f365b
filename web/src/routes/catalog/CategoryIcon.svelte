<script lang="ts">
  // Publishers' own icons would have to be fetched from their sites.
  import Activity from "@lucide/svelte/icons/activity";
  import AppWindow from "@lucide/svelte/icons/app-window";
  import BookOpen from "@lucide/svelte/icons/book-open";
  import Code from "@lucide/svelte/icons/code";
  import CreditCard from "@lucide/svelte/icons/credit-card";
  import Database from "@lucide/svelte/icons/database";
  import Folder from "@lucide/svelte/icons/folder";
  import Globe from "@lucide/svelte/icons/globe";
  import Lightbulb from "@lucide/svelte/icons/lightbulb";
  import Package from "@lucide/svelte/icons/package";
  import Wrench from "@lucide/svelte/icons/wrench";

  let { category = "" }: { category?: string } = $props();

  const ICONS: Record<string, typeof Package> = {
    Browsers: AppWindow,
    Databases: Database,
    Development: Code,
    Documentation: BookOpen,
    Files: Folder,
    Knowledge: Lightbulb,
    Operations: Activity,
    Payments: CreditCard,
    Utilities: Wrench,
    Web: Globe,
  };
  const Icon = $derived(ICONS[category] ?? Package);
</script>

<span class="bg-accent-soft text-accent grid size-9 shrink-0 place-items-center self-start rounded-lg"><Icon class="size-5" aria-hidden="true" /></span>
