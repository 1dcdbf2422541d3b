/** Records the replay of a failure, and makes its page and the lines of its message. */
import type { Message } from '../../../machines/state/messages.js';
import { truncate } from '../../../sim/analysis/truncate.js';
import type { Case } from '../../../sim/format/scheduleFormat.js';
import type { Run } from '../../../sim/run.js';
import type { LogTail } from '../../../ui/logTail.js';
import { ownRaftPageRun } from '../../../ui/runPage/protocolViewModel.js';
import type { PageRun } from '../../../ui/runPage/runViewModel.js';
import { eventLine, lastEvents } from '../reportRun.js';
import { RunRecorder } from '../runRecorder.js';
import type { StepInput } from '../simulatedNode.js';
import { peerIds } from './peerCluster.js';
import type { Envelope, PeerNode } from './peerNode.js';
import { findWrongStep, type PeerStep, type StepMessage } from './wrongStep.js';

/** The number of entries at the end of each log that the page gets. */
const tailLength = 24;
const stuckLinesMax = 10;

export class PeerRecorder extends RunRecorder<PeerNode> {
  /** The steps by the index of their event. */
  readonly #steps = new Map<number, PeerStep>();
  readonly #lastSteps = new Map<string, PeerStep>();
  /** The requests of calls, by caller and id. */
  readonly #requests = new Map<string, StepMessage>();
  #envelope: Envelope | undefined;

  override onMessage(message: Message): void {
    this.#envelope = message as unknown as Envelope;
    super.onMessage(message);
  }

  override onStep(node: PeerNode, input: StepInput): void {
    const { id, term, isLeader, lastApplied, log, hasSnapshot } = node;
    const traced = this.trace.at(-1)!;
    const lastIndex = log?.at(-1)?.index ?? lastApplied;
    Object.assign(traced, { term, lastIndex, commitIndex: lastApplied });
    super.onStep(node, input);
    const previous = this.#lastSteps.get(id);
    const received =
      input.from === undefined ? undefined : this.#receive(input.from, traced.cause - 1);
    // A node replaces the last entry of its copy whenever an earlier one changes.
    const isSameLog =
      log?.length === previous?.log?.length && log?.at(-1) === previous?.log?.at(-1);
    const step: PeerStep = {
      id,
      term,
      isLeader,
      lastApplied,
      hasSnapshot,
      previous,
      received,
      event: this.trace.length - 1,
      at: traced.at,
      log: isSameLog ? previous?.log : log?.slice(),
      snapshotIndex: node.snapshotIndex,
      isReady: node.isReady,
      isRestart: input.event === 'Restart' || previous?.isReady === false,
      sent: node.outbox.map(({ to, message }) => {
        const { type, json, callId } = message as Envelope;
        const handled = received?.peer === to && callId === 0 ? received : undefined;
        const request = callId < 0 ? this.#requests.get(`${to} ${-callId}`) : handled;
        const isRequest = node.isRequestType(type);
        return { type, json, peer: to, request: isRequest ? undefined : request };
      }),
    };
    this.#steps.set(step.event, step);
    this.#lastSteps.set(id, step);
  }

  pageOf(testCase: Case<unknown>, run: Run): PageRun {
    const { servers } = testCase.schedule;
    const page = ownRaftPageRun(this.filmOf(testCase, peerIds(servers), run), this.messages);
    const events = page.events.map((event, index) => {
      const step = this.#steps.get(index);
      if (step?.log === undefined) return event;
      const { log, lastApplied, previous } = step;
      const isSame =
        log === previous?.log && (log.length > 0 || lastApplied === previous.lastApplied);
      return isSame ? event : { ...event, log: tailOf(step) };
    });
    const wrongStep = findWrongStep([...this.#steps.values()], servers, run.violations[0]!);
    return { ...page, events, ...(wrongStep && { wrongStep }) };
  }

  /** Lists the events that lead to the first wrong step, and the messages of a stuck server. */
  explanationOf(page: PageRun): string[] {
    const { wrongStep, violation, events } = page;
    const stuckLines =
      violation?.law === 'Progress' ? this.#stuckLines(page, violation.server) : [];
    if (wrongStep === undefined) return stuckLines.length > 0 ? stuckLines : lastEvents(page);
    const event = events[wrongStep.event]!;
    const summary = `${event.summary ?? 'no change'}  <- the first wrong step`;
    const laterLines = lastEvents({ ...page, events: events.slice(wrongStep.event + 1) });
    const ending = stuckLines.length > 0 ? stuckLines : ['The end of the run:', ...laterLines];
    return [
      `First wrong step, at ${Number(event.at.toFixed(4))} ms: ${wrongStep.detail}`,
      wrongStep.rule,
      '',
      ...lastEvents({
        ...page,
        events: [...events.slice(0, wrongStep.event), { ...event, summary }],
      }),
      ...(ending.length > 1 ? ['', ...ending] : []),
    ];
  }

  protected override contentsOf(message: Message): string {
    return (message as unknown as Envelope).json;
  }

  #receive(from: string, sendEvent: number): StepMessage {
    const { type, json, callId } = this.#envelope!;
    const message = { type, json, peer: from, sentIn: this.#steps.get(sendEvent) };
    if (callId > 0) this.#requests.set(`${from} ${callId}`, message);
    return message;
  }

  /** A stuck server's steps change nothing, so its messages tell more. */
  #stuckLines({ events }: PageRun, server: string): string[] {
    const lines = [...this.#steps.values()]
      .filter(
        ({ id, isRestart, received, sent }) =>
          id === server && (isRestart || received || sent.length > 0),
      )
      .slice(-stuckLinesMax)
      .flatMap(({ at, event, received, sent }) => [
        eventLine(at, `${server}: ${events[event]!.title} ${briefly(received?.json ?? '')}`.trim()),
        ...sent.map(({ peer, json }) => eventLine(at, `${server}: sends ${peer} ${briefly(json)}`)),
      ]);
    return [`The last messages of ${server}:`, ...lines.slice(-2 * stuckLinesMax)];
  }
}

/** Replaces long lists with their length, so that the fields after the entries stay visible. */
function briefly(json: string): string {
  const shorten = (_: string, value: unknown) =>
    Array.isArray(value) && value.length > 1 ? `${value.length} items` : value;
  return json && JSON.stringify(JSON.parse(json), shorten);
}

function tailOf({ log = [], lastApplied }: PeerStep): LogTail {
  const lastIndex = log.at(-1)?.index ?? lastApplied;
  const entries = log.slice(-tailLength).map(({ term, command }) => ({
    term,
    label: command === undefined ? 'no-op' : truncate(JSON.stringify(command), 6),
  }));
  return { lastIndex, baseIndex: lastIndex - log.length, entries };
}
