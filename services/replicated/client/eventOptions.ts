/** The options that `execute` has and `start` lacks, for native clients and the web client. */

/** The options of `execute` besides those that it shares with `start`. */
export interface EventOptions<HasSnapshot extends boolean = boolean> {
  /** If false, a call to an instance that does not exist is rejected with the reason `missing`. */
  readonly create?: boolean | undefined;
  /** If false, the result has no `snapshot`, and the servers do not send the state. */
  readonly snapshot?: HasSnapshot | undefined;
}

/** Adds `undefined` to the type of a snapshot that the caller has declined. */
export type NoSnapshot<HasSnapshot> = [HasSnapshot] extends [false] ? undefined : never;

export interface EventFields {
  readonly start?: false;
  readonly omitsState?: true;
}

/** Validates the options. Returns their fields of a request, or undefined for the defaults. */
export function eventFieldsOf(options: EventOptions | undefined): EventFields | undefined {
  const { create = true, snapshot = true } = options ?? {};
  if (typeof create !== 'boolean') throw new TypeError('create must be true or false');
  if (typeof snapshot !== 'boolean') throw new TypeError('snapshot must be true or false');
  if (create && snapshot) return undefined;
  return { ...(!create && { start: false }), ...(!snapshot && { omitsState: true }) };
}

export function assertStartOptions(options: object): void {
  for (const name of ['create', 'snapshot'])
    if (Reflect.get(options, name) === false)
      throw new TypeError(`${name}: false is an option of execute, not of start`);
}
