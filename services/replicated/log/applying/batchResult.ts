/** Builds the results of events as JSON from the stored states, so that no server parses them. */
import { JsonText, rawJson } from '../../../../actors/wire/rawJson.js';
import type { BatchResult, InstanceResult } from '../../model/state/instanceCommand.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { Draft } from '../../model/stepResult.js';

export class BatchResultBuilder {
  readonly #fields: Pick<BatchResult, 'index' | 'at'>;
  readonly #indexJson: string;
  readonly #atJson: string;
  #json = '';

  constructor(index: number, at: number) {
    this.#fields = { index, at };
    this.#indexJson = `{"index":${index}`;
    this.#atJson = `,"at":${at}`;
  }

  /** If `stateText` is given, it becomes the result's snapshot. */
  add(result: BatchResult['results'][number], stateText?: string): void {
    const json = JSON.stringify(result);
    this.#append(
      stateText === undefined ? json : `${json.slice(0, -1)}${snapshotJson(stateText)}}`,
    );
  }

  /** Adds the `InstanceResult` of the event that has made the store's latest change. */
  addChange(
    { text, handled, replyJson }: Draft,
    { revision, machinesVersion }: Pick<InstanceStore, 'machinesVersion' | 'revision'>,
  ): void {
    const view = `,"version":${revision}${snapshotJson(text)}${replyFieldOf(replyJson)}`;
    this.#append(
      `${this.#indexJson}${view}${this.#atJson},"handled":${handled}${endOf(machinesVersion)}`,
    );
  }

  finish(): BatchResult {
    const json = `${this.#indexJson}${this.#atJson},"results":[${this.#json}]}`;
    return rawJson<BatchResult>(json, ['index', 'at', 'results'], this.#fields);
  }

  #append(json: string): void {
    this.#json += this.#json === '' ? json : `,${json}`;
  }
}

/** Like `addChange`, outside a batch. The result can only be encoded as JSON. */
export function changeResultOf(
  { text, handled, replyJson }: Draft,
  { revision, machinesVersion }: Pick<InstanceStore, 'machinesVersion' | 'revision'>,
  index: number,
  at: number,
): InstanceResult {
  const view = `{"index":${index},"version":${revision}${snapshotJson(text)},"at":${at}`;
  return new JsonText(
    `${view},"handled":${handled}${replyFieldOf(replyJson)}${endOf(machinesVersion)}`,
  ) as never;
}

function replyFieldOf(replyJson: string | undefined): string {
  return replyJson === undefined ? '' : `,"replyJson":${JSON.stringify(replyJson)}`;
}

function endOf(machinesVersion: number): string {
  return machinesVersion > 1 ? `,"release":${machinesVersion}}` : '}';
}

function snapshotJson(text: string): string {
  // The text of a large state ends in a space.
  return `,"snapshot":${text.trimEnd()}`;
}
