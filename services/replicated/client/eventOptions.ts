/** The options that `execute` has and `start` lacks, for native clients and the web client. */
import type { StrictStart } from '../model/state/instanceCommand.js';

/** The options of `execute` besides those that it shares with `start`. */
export interface EventOptions<HasSnapshot extends boolean = boolean> {
  /** If false, a call to an instance that does not exist is rejected with the reason `missing`. */
  readonly create?: boolean | undefined;
  /**
   * An event that no transition takes is rejected as `notDone`, with the reason `unhandled`. It has
   * no effect, does not create the instance, and leaves its `id` usable. With `false`, the call
   * succeeds with `handled: false` instead.
   */
  readonly rejectUnhandled?: boolean | undefined;
  /** If false, the result has no `snapshot`, and the servers do not send the state. */
  readonly snapshot?: HasSnapshot | undefined;
}

/** Adds `undefined` to the type of a snapshot that the caller has declined. */
export type NoSnapshot<HasSnapshot> = [HasSnapshot] extends [false] ? undefined : never;

/** Adds `undefined` to the snapshot of a call with an id, which may outlive its instance. */
export type RemovedSnapshot<Id> = [Id] extends [undefined] ? never : undefined;

export interface EventFields {
  readonly start?: false | StrictStart;
  readonly strict?: true;
  readonly omitsState?: true;
}

/**
 * Validates the options, and returns their fields of a request. The default of `rejectUnhandled`
 * begins at feature level 10. An explicit `true` must hold at any level, so it is sent in a form
 * that a group either obeys or rejects.
 */
export function eventFieldsOf(options: EventOptions | undefined): EventFields {
  const { create = true, snapshot = true, rejectUnhandled } = options ?? {};
  if (typeof create !== 'boolean') throw new TypeError('create must be true or false');
  if (typeof snapshot !== 'boolean') throw new TypeError('snapshot must be true or false');
  if (rejectUnhandled !== undefined && typeof rejectUnhandled !== 'boolean')
    throw new TypeError('rejectUnhandled must be true or false');
  return {
    ...(!create && { start: false }),
    ...(rejectUnhandled && { start: create ? 'strict' : 'strictExisting' }),
    ...(rejectUnhandled !== false && { strict: true }),
    ...(!snapshot && { omitsState: true }),
  };
}
