<script lang="ts">
  let { values, label }: { values: number[]; label: string } = $props();

  const top = $derived(Math.max(1, ...values));
</script>

<svg viewBox="0 0 {values.length} 1" preserveAspectRatio="none" class="h-5 w-28" role="img" aria-label={label}>
  <path d={values.map((value, index) => `M${index},1v${-value / top}h.75V1z`).join("")} class="fill-accent/60" />
</svg>
