<script lang="ts">
  // One question with all that led to its answer.
  import Pencil from "@lucide/svelte/icons/pencil";
  import RefreshCw from "@lucide/svelte/icons/refresh-cw";
  import { ACCOUNT_NEEDED, serversWithoutAccount } from "$lib/accounts/needed";
  import { withoutDeleted } from "$lib/documents/deleted";
  import { errorHref } from "$lib/manual/addresses";
  import { aboveForms, piecesOf } from "$lib/chat/answer";
  import { changesOf, countsOf, groupedByRemarks, withoutRemarks } from "$lib/chat/calls";
  import { usageText } from "$lib/chat/models";
  import { isFinal, wordsOf } from "$lib/chat/turns";
  import { now } from "$lib/clock.svelte";
  import { duration } from "$lib/format";
  import { featureOf } from "$lib/models";
  import { session } from "$lib/session.svelte";
  import { speech } from "$lib/voice/available.svelte";
  import { citationsOf, withoutSourceList } from "$lib/documents/citations";
  import { staleNoticesOf } from "$lib/documents/stale";
  import type { ApprovalDecision, FormReply, FoundPassage, SayRequest, Turn } from "$lib/types";
  import Copy from "../../components/Copy.svelte";
  import Logo from "../../components/Logo.svelte";
  import Markdown from "../../components/Markdown.svelte";
  import PassageDialog from "../../components/PassageDialog.svelte";
  import ResultTable from "../../components/ResultTable.svelte";
  import StatusBadge from "../../components/StatusBadge.svelte";
  import AccountCard from "./AccountCard.svelte";
  import AnswerPlayer from "./AnswerPlayer.svelte";
  import ApprovalCard from "./ApprovalCard.svelte";
  import AttachmentChips from "./AttachmentChips.svelte";
  import CallLine from "./CallLine.svelte";
  import CallList from "./CallList.svelte";
  import HeldCalls from "./HeldCalls.svelte";
  import ModelOffer from "./ModelOffer.svelte";
  import OfferForm from "./OfferForm.svelte";
  import ProducedFiles from "./ProducedFiles.svelte";
  import Question from "./Question.svelte";
  import Rows from "./Rows.svelte";
  import ScreenCard from "./ScreenCard.svelte";
  import ServerForm from "./ServerForm.svelte";
  import Sources from "./Sources.svelte";

  type Props = {
    turn: Turn;
    last: boolean;
    onsay: (message: SayRequest) => Promise<boolean>;
    ondecide: (decision: ApprovalDecision, allowed: string[]) => Promise<boolean>;
    onreply: (reply: FormReply) => Promise<void>;
    onedit: (turn: Turn) => void;
  };
  let { turn, last, onsay, ondecide, onreply, onedit }: Props = $props();

  const SLOW_MS = 1_000;
  const FIRST_CHANGES = 5;
  const final = $derived(isFinal(turn.status));
  const words = $derived(withoutRemarks(wordsOf(turn), turn.calls));
  const waiting = $derived(!final && words === "" && turn.calls.every((call) => call.failed || call.result !== null));
  const waitsAfterCalls = $derived(waiting && turn.calls.length > 0);
  /** The time of calls and of pauses does not count. */
  const waitingSince = $derived(waitsAfterCalls ? Date.now() : Date.parse(turn.at));
  const waited = $derived(waiting ? now() - waitingSince : 0);
  const changes = $derived(changesOf(turn));
  const withRows = $derived(final && !turn.is_replaced ? turn.calls.findLast((call) => call.table) : undefined);
  const forms = $derived(final ? [] : turn.calls.flatMap(({ form }) => form ?? []));
  const sources = $derived(citationsOf(turn));
  /** All text that may cite a source. */
  const said = $derived([...turn.calls.flatMap(({ remark }) => remark ?? []), words].join("\n\n"));
  const approval = $derived(last && turn.status === "approval_needed" ? turn.approval : undefined);
  const offers = $derived(last && final ? (turn.offers ?? []) : []);
  const withoutAccount = $derived(last && final ? serversWithoutAccount(turn.calls) : []);
  const feature = $derived(last && final ? featureOf(turn) : null);
  const isOnlyAccounts = $derived(withoutAccount.length > 0 && turn.status === "failed" && turn.calls.every((call) => call.problem?.code === ACCOUNT_NEEDED));
  /** The card for accounts replaces the answer. */
  const answer = $derived(isOnlyAccounts ? "" : offers.length > 0 ? aboveForms(turn.answer) : words);
  /** What is copied and read aloud. */
  const text = $derived(approval ? turn.answer : words);
  const pieces = $derived(final ? piecesOf(answer, turn.calls) : [{ text: answer }]);
  let opened = $state.raw<FoundPassage | null>(null);


  async function askAgain(): Promise<boolean> {
    const { question, attachments = [], id: replaces } = turn;
    const kept = await withoutDeleted(attachments);
    return onsay({ text: question, attachments: kept.map(({ id }) => id), replaces });
  }
</script>

<article class={["-mx-2 space-y-3 px-2", !last && "skippable", turn.is_replaced && "text-muted border-line-strong rounded-xl border border-dashed py-3"]} aria-label="Question and answer">
  {#if turn.is_replaced}<p class="text-xs font-medium">Replaced by a later question. Its changes were not undone.</p>{/if}
  {#if turn.attachments?.length}<AttachmentChips attachments={turn.attachments} />{/if}
  <div class="group flex items-center justify-end gap-1">
    {#if last && final}
      <button type="button" class="btn btn-quiet btn-small btn-icon opacity-0 group-hover:opacity-100 focus-visible:opacity-100 pointer-coarse:opacity-100" aria-label="Edit question" title="Edit question" onclick={() => onedit(turn)}>
        <Pencil class="size-3.5" aria-hidden="true" />
      </button>
    {/if}
    <Question text={turn.question} at={turn.at} />
  </div>

  <div class="flex gap-3">
    <Logo class="mt-0.5 hidden size-7 shrink-0 sm:block" />
    <div class="min-w-0 flex-1 space-y-2">
      {#if turn.screen}<ScreenCard screen={turn.screen} askedAt={turn.at} />{/if}
      {#each groupedByRemarks(turn.calls) as calls, index (index)}
        <div>
          {#if calls[0]?.remark}<div class="text-muted"><Markdown text={calls[0].remark} sources={sources.length} oncite={(number) => (opened = sources[number - 1] ?? null)} /></div>{/if}
          <CallLine {turn} {calls} showsRoutes={index === 0} />
        </div>
      {:else}
        {#if final && turn.route && session.may("operator")}<CallLine {turn} calls={[]} showsRoutes />{/if}
      {/each}
      {#if changes.length > 0}
        <div class="panel text-ink" role="group" aria-label="Changes">
          <p class="px-3 pt-2 text-xs break-words"><span class="font-semibold">Calls that may change data</span>{#if changes.length > FIRST_CHANGES}: {countsOf(changes)}{/if}</p>
          <CallList calls={changes} {turn} first={FIRST_CHANGES} />
        </div>
      {/if}

      {#if waiting}
        <p class="text-muted flex items-center gap-2 text-sm">
          <span class="bg-accent animate-breathe size-2 rounded-full" aria-hidden="true"></span>
          {turn.calls.length > 0 ? "Writing the answer …" : "Looking for a tool …"}
          {#if waited > SLOW_MS}<span class="text-faint tabular-nums">{Math.floor(waited / 1000)}&nbsp;s</span>{/if}
        </p>
      {/if}
      {#each pieces as piece, index (index)}
        {#if "table" in piece}
          <ResultTable table={piece.table} />
        {:else if piece.text}
          <Markdown text={withoutSourceList(piece.text, sources)} sources={sources.length} oncite={(number) => (opened = sources[number - 1] ?? null)} />
        {/if}
      {/each}
      <ProducedFiles files={turn.calls.flatMap((call) => call.files ?? [])} />
      {#if withRows?.table}{#key withRows.table.name}<Rows table={withRows.table} tool={withRows.tool} />{/key}{/if}
      {#if final}<Sources passages={sources} answer={said} notices={staleNoticesOf(turn, answer)} onopen={(passage) => (opened = passage)} />{/if}
      {#if approval}
        {#key approval.number}<ApprovalCard turnId={turn.id} request={approval} {ondecide} />{/key}
      {:else if turn.approval}
        <p class="text-muted text-sm break-words">Approval was requested for {countsOf(turn.approval.calls)}.</p>
      {/if}
      {#each forms as form (form.id)}<ServerForm {form} {onreply} />{/each}
      {#if withoutAccount.length > 0}<AccountCard servers={withoutAccount} askedAt={turn.at} onagain={askAgain} />{/if}
      {#if offers.length > 0 && turn.status === "nothing_fits"}
        <p class="text-muted text-sm">{offers.length === 1 ? "This tool is only a guess." : "These tools are only guesses."} Nothing runs until you call a tool.</p>
      {/if}
      {#each offers as offer, index (`${offer.server}/${offer.tool}`)}
        <OfferForm {offer} first={index === 0} name="offers-{turn.id}" onrun={(text) => onsay({ text })} />
      {/each}
      {#if last}<HeldCalls {turn} onagain={askAgain} />{/if}
      {#if feature}<ModelOffer {feature} />{/if}

      {#if final}
        <footer class="text-faint flex min-h-7 flex-wrap items-center gap-x-3 gap-y-1 text-xs">
          {#if turn.status === "failed" || turn.status === "cancelled"}<StatusBadge status={turn.status} />{/if}
          {#if turn.problem && turn.status === "failed"}
            {#if !turn.answer}<span>{turn.problem.detail}</span>{/if}
            <a class="link" href={errorHref(turn.problem.code)} target="_blank" rel="noreferrer">{turn.problem.code}: {turn.problem.title}</a>
          {/if}
          <span class="-ml-1.5 flex items-center">
            {#if text && !turn.is_replaced}<Copy {text} label="Copy answer" />{#if speech.speaks}<AnswerPlayer turnId={turn.id} {text} />{/if}{/if}
            {#if last}
              <button type="button" class="btn btn-quiet btn-small btn-icon" aria-label="Regenerate answer" title="Regenerate answer" onclick={askAgain}><RefreshCw class="size-3.5" aria-hidden="true" /></button>
            {/if}
          </span>
          {#if turn.duration_ms !== null}<span class="tabular-nums">{duration(turn.duration_ms)}</span>{/if}
          {#if turn.usage}<span class="min-w-0 break-words tabular-nums">{usageText(turn.usage)}</span>{/if}
          {#if session.may("operator")}<a class="link" href="#/console/traces/{turn.correlation_id}">View trace</a>{/if}
        </footer>
      {/if}
    </div>
  </div>
</article>
{#if opened}<PassageDialog passage={opened} answer={said} onclose={() => (opened = null)} />{/if}
