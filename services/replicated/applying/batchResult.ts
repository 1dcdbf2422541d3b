/** Builds the result of a batch as JSON from the stored states, so that no server parses them. */
import { rawJson } from '../../../actors/wire/rawJson.js';
import type { BatchResult } from '../state/instanceCommand.js';
import type { StoreCounters } from '../state/instanceStore.js';
import type { Draft } from '../stepResult.js';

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
  addChange({ text, handled, replyJson }: Draft, { version, release }: StoreCounters): void {
    const end = release > 1 ? `,"release":${release}}` : '}';
    const reply = replyJson === undefined ? '' : `,"replyJson":${JSON.stringify(replyJson)}`;
    const view = `,"version":${version}${snapshotJson(text)}${reply}`;
    this.#append(`${this.#indexJson}${view}${this.#atJson},"handled":${handled}${end}`);
  }

  finish(): BatchResult {
    const json = `${this.#indexJson}${this.#atJson},"results":[${this.#json}]}`;
    return rawJson<BatchResult>(json, ['index', 'at', 'results'], this.#fields);
  }

  #append(json: string): void {
    this.#json += this.#json === '' ? json : `,${json}`;
  }
}

function snapshotJson(text: string): string {
  // The text of a large state ends in a space.
  return `,"snapshot":${text.trimEnd()}`;
}
