/**
 * Delta encoding of the states in watch responses.
 *
 * A watcher keeps the text of its latest state, and names the hash of that text as `base` in its
 * next request. It gets a patch only if that was made from a text with that hash, and otherwise
 * the whole state. So no server remembers a watcher, and a patch is right whatever has happened to
 * the instance in between. A request without `base`, as from an earlier release, gets no patches.
 */
import type { Envelope } from '../../../../actors/client/envelope.js';
import { parseState } from '../../model/packing/packedState.js';
import { applyPatch } from '../../model/packing/textPatch.js';
import type { InstanceChange, InstanceChanges } from '../../model/state/instanceCommand.js';

/** The watcher's side. It works in an envelope, so a custom connection sees whole states. */
export class PatchReader {
  #latest = { text: '', hash: '' };

  /** Returns the envelope for one request, which may be sent more than once. */
  envelope(): Envelope {
    const base = this.#latest;
    return {
      wrap: (query) => Object.assign({}, query, { base: base.hash }),
      unwrap: (sent) => {
        const response = sent as InstanceChanges;
        this.#latest = base;
        if (!('changes' in response)) return this.#withSnapshot(response);
        if (response.changes.every((it) => it.patch === undefined)) return response;
        return { ...response, changes: response.changes.map((it) => this.#withSnapshot(it)) };
      },
    };
  }

  #withSnapshot(change: InstanceChange): InstanceChange {
    if (change.patch === undefined) return change;
    const { patch, hash, ...fields } = change;
    this.#latest = { text: applyPatch(this.#latest.text, patch), hash: hash! };
    return { ...fields, snapshot: parseState(this.#latest.text) };
  }
}
