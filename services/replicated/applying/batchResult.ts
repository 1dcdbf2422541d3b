/** Builds the result of a batch together with its JSON, so that no state is serialized twice. */
import { rawJson, stringifyWithRawJson } from '../../../actors/wire/rawJson.js';
import type { BatchResult, InstanceResult } from '../state/instanceCommand.js';

type Outcome = BatchResult['results'][number];

export class BatchResultBuilder {
  readonly #index: number;
  readonly #logTimeMs: number;
  readonly #results: Outcome[] = [];
  #json = '';

  constructor(index: number, logTimeMs: number) {
    this.#index = index;
    this.#logTimeMs = logTimeMs;
  }

  /** `stateText` is the stored text of the result's snapshot, if the event has produced one. */
  add(result: Outcome, stateText: string | undefined): void {
    if (this.#results.push(result) > 1) this.#json += ',';
    this.#json +=
      stateText === undefined
        ? stringifyWithRawJson(result)
        : jsonOf(result as InstanceResult, stateText);
  }

  finish(): BatchResult {
    const fields = { index: this.#index, at: this.#logTimeMs, results: this.#results };
    const json = `{"index":${fields.index},"at":${fields.at},"results":[${this.#json}]}`;
    return rawJson<BatchResult>(json, Object.keys(fields), fields);
  }
}

function jsonOf({ index, version, at, handled, release }: InstanceResult, text: string): string {
  const end = release === undefined ? '}' : `,"release":${release}}`;
  // The text of a large state ends in a space.
  const view = `"version":${version},"snapshot":${text.trimEnd()}`;
  return `{"index":${index},${view},"at":${at},"handled":${handled}${end}`;
}
