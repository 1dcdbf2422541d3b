/** Builds the results of events as JSON from the stored states, so that no server parses them. */
import { JsonText, type LongText, rawJson } from '../../../../actors/wire/rawJson.js';
import type { BatchResult, InstanceResult } from '../../model/state/instanceCommand.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { type StateText, textIn } from '../../model/state/patchedText.js';
import { replyPartOf } from '../../model/state/stateText.js';
import type { Draft } from '../../model/stepResult.js';

export class BatchResultBuilder {
  readonly #fields: Pick<BatchResult, 'index' | 'at'>;
  readonly #indexJson: string;
  readonly #atJson: string;
  /** The results up to the latest long state, and those after it. */
  readonly #parts: (LongText | string)[] = [];
  #json = '';

  constructor(index: number, at: number) {
    this.#fields = { index, at };
    this.#indexJson = `{"index":${index}`;
    this.#atJson = `,"at":${at}`;
  }

  /** If `stateText` is given, it becomes the result's snapshot. */
  add(result: BatchResult['results'][number], stateText?: StateText): void {
    const json = JSON.stringify(result);
    if (stateText === undefined) this.#append(json);
    else this.#appendAround(json.slice(0, -1), stateText, '}');
  }

  /** Adds the `InstanceResult` of the event that has made the store's latest change. */
  addChange(
    draft: Draft,
    { revision, machinesVersion }: Pick<InstanceStore, 'machinesVersion' | 'revision'>,
  ): void {
    const fields = `${replyFieldOf(draft.replyJson)}${this.#atJson},"handled":${draft.handled}`;
    const end = fields + endOf(machinesVersion);
    this.#appendAround(`${this.#indexJson},"version":${revision}`, textIn(draft), end);
  }

  finish(): BatchResult {
    const [start, end] = [`${this.#indexJson}${this.#atJson},"results":[`, `${this.#json}]}`];
    const json = this.#parts.length === 0 ? start + end : [start, ...this.#parts, end];
    return rawJson<BatchResult>(json, ['index', 'at', 'results'], this.#fields);
  }

  #appendAround(start: string, text: StateText, end: string): void {
    this.#append(`${start},"snapshot":`);
    const state = replyPartOf(text);
    if (typeof state === 'string') this.#json += state + end;
    else {
      this.#parts.push(this.#json, state);
      this.#json = end;
    }
  }

  #append(json: string): void {
    this.#json += this.#json === '' ? json : `,${json}`;
  }
}

/** Like `addChange`, outside a batch. The result can only be encoded as JSON. */
export function changeResultOf(
  draft: Draft,
  { revision, machinesVersion }: Pick<InstanceStore, 'machinesVersion' | 'revision'>,
  index: number,
  at: number,
): InstanceResult {
  const start = `{"index":${index},"version":${revision},"snapshot":`;
  const state = replyPartOf(textIn(draft));
  const fields = `,"at":${at},"handled":${draft.handled}${replyFieldOf(draft.replyJson)}`;
  const end = fields + endOf(machinesVersion);
  return new JsonText(
    typeof state === 'string' ? start + state + end : [start, state, end],
  ) as never;
}

function replyFieldOf(replyJson: string | undefined): string {
  return replyJson === undefined ? '' : `,"replyJson":${JSON.stringify(replyJson)}`;
}

function endOf(machinesVersion: number): string {
  return machinesVersion > 1 ? `,"release":${machinesVersion}}` : '}';
}
