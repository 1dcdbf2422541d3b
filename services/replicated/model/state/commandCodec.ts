/**
 * Maps system commands to the form in which they are sent and stored. That form has a command's
 * `kind` under the key `duty`, which every release reads.
 */

/** A command in the form in which it is sent and stored. */
export type Stored<C extends { readonly kind: string }> = C extends unknown
  ? { readonly duty: C['kind'] } & Omit<C, 'kind'>
  : never;

/** The stored name of the kind `slowSteps`. */
const storedSlowSteps = 'notice';

export function toStored<C extends { readonly kind: string }>(command: C): Stored<C> {
  const { kind, ...fields } = command;
  return { duty: kind === 'slowSteps' ? storedSlowSteps : kind, ...fields } as unknown as Stored<C>;
}

/** Returns the kind of a stored system command, or undefined for any other request. */
export function storedKindOf(request: unknown): unknown {
  const stored = (request as { readonly duty?: unknown } | null | undefined)?.duty;
  return stored === storedSlowSteps ? 'slowSteps' : stored;
}

/** The inverse of {@link toStored}, without validation. Returns undefined for any other request. */
export function fromStored(request: unknown): { readonly kind: unknown } | undefined {
  const stored = Object(request) as Readonly<Record<string, unknown>>;
  if (stored.duty === undefined) return undefined;
  // A loop is several times faster than a rest pattern.
  const command: { kind: unknown; [name: string]: unknown } = { kind: storedKindOf(stored) };
  for (const name in stored) {
    if (name !== 'duty' && name !== 'kind' && name !== '__proto__') command[name] = stored[name];
  }
  return command;
}

const clientCallKinds = new Set<unknown>([undefined, 'send', 'batch', 'retry', 'forget']);

/** Whether a command comes from an actor's method, and not from an operator, worker or server. */
export function isClientCall(command: unknown): boolean {
  return clientCallKinds.has(storedKindOf(command));
}
