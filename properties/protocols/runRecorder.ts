/** Records what the run page shows of a run of a user's nodes. */
import type { Message } from '../../machines/state/messages.js';
import type { Film, Frame } from '../../sim/analysis/runRecording.js';
import type { StateChange } from '../../sim/analysis/stateChanges.js';
import { truncate } from '../../sim/analysis/truncate.js';
import { valueText } from '../../sim/clients/formatValue.js';
import type { Case } from '../../sim/format/scheduleFormat.js';
import type { Run } from '../../sim/run.js';
import type { TraceEvent } from '../../sim/trace.js';
import type { NodeListeners } from './nodeCluster.js';
import type { SimulatedNode, StepInput } from './simulatedNode.js';

const valueLengthMax = 160;
const messageLengthMax = 1_000;

export class RunRecorder<N extends SimulatedNode> implements NodeListeners<N> {
  /** The contents of each message, by the index of the event in which it arrives or is lost. */
  readonly messages = new Map<number, string>();
  protected readonly trace: TraceEvent[] = [];
  readonly #frames = new Map<number, Frame>();
  readonly #ends: { server: string; at: number }[] = [];
  readonly #lastFields = new Map<string, ReadonlyMap<string, string>>();

  readonly onEvent = (event: TraceEvent): void => void this.trace.push(event);

  onMessage(message: Message): void {
    this.messages.set(this.trace.length, truncate(this.contentsOf(message), messageLengthMax));
  }

  onStep({ id, state, variables }: N, _input: StepInput): void {
    const fields = new Map(Object.entries(variables).map(([name, value]) => [name, textOf(value)]));
    const changes = changesOf(this.#lastFields.get(id), fields);
    this.#frames.set(this.trace.length, { state, changes });
    this.#lastFields.set(id, fields);
  }

  onCrash({ id }: N, at: number): void {
    this.#ends.push({ server: id, at });
  }

  filmOf(testCase: Case<unknown>, servers: readonly string[], run: Run): Film {
    const { delayScale = 1 } = testCase.schedule;
    // The page shows the delays that the messages really had.
    const trace = this.trace.map((event) =>
      'fault' in event && 'maxMs' in event.fault
        ? { ...event, fault: { ...event.fault, maxMs: Math.ceil(event.fault.maxMs * delayScale) } }
        : event,
    );
    return { ...testCase, servers, run, trace, frames: this.#frames, ends: this.#ends };
  }

  protected contentsOf(message: Message): string {
    return JSON.stringify(message);
  }
}

function changesOf(
  before: ReadonlyMap<string, string> | undefined,
  after: ReadonlyMap<string, string>,
): StateChange[] {
  return [...after].flatMap(([name, text]): StateChange[] => {
    const oldText = before?.get(name) ?? '';
    if (oldText === text) return [];
    return [[name, truncate(oldText, valueLengthMax), truncate(text, valueLengthMax)]];
  });
}

function textOf(value: unknown): string {
  try {
    return valueText(value instanceof Set || value instanceof Map ? [...value] : value) ?? '';
  } catch {
    // JSON cannot represent a bigint or a cycle.
    return String(value);
  }
}
