<script lang="ts">
  // The checkbox of one value among `all`. The chosen values keep the order of `all`, not that of the clicks.
  type Props = { value: string; all: readonly string[]; chosen: string[]; class?: string };
  let { value, all, chosen = $bindable(), class: className }: Props = $props();

  const choose = (isChecked: boolean) => (chosen = all.filter((other) => (other === value ? isChecked : chosen.includes(other))));
</script>

<input type="checkbox" class={className} {value} bind:checked={() => chosen.includes(value), choose} />
