/**
 * Specifies a blocking command as atomic steps of the model. The command tries its source keys one
 * by one, so each key is a step of its own:
 * - If the command got a result, one key supplied it, and all earlier keys were empty.
 * - If the command timed out, every key was empty.
 * - If the command got no reply, it popped from at most one key, and may have undone that pop.
 *
 * An element that a pop has removed therefore reaches its client, unless the pop has no reply.
 */
import type { KvOperation } from './kvClients.js';
import { runCommand } from './kvCommands.js';
import type { Blocking } from './model/command.js';
import type { ModelStore } from './model/values.js';
import { isError, type RespValue } from './respClient.js';

/** The model's store, plus its raw state, in which steps set flags ("marks") for later steps. */
type MarkedStore = ModelStore & { readonly state: Map<string, string> };

export interface BlockingStep {
  readonly text: string;
  readonly run: (store: MarkedStore) => RespValue | undefined;
  readonly output: RespValue | undefined;
}

/** Returns the model steps of a blocking operation. `index` is its position in the history. */
export function blockingStepsOf(
  operation: KvOperation,
  index: number,
  blocking: Blocking,
): readonly BlockingStep[] {
  const { input, output } = operation;
  if (output === undefined) return unansweredStepsOf(operation, `popped ${index}`, blocking);
  const sources = [...new Set(blocking.sources)];
  const attempt = (store: ModelStore, source: string) =>
    runCommand(store, blocking.attemptOn(source, output));
  if (isError(output)) {
    const run = (store: ModelStore) => {
      const readOnlyStore = { ...noOpWrites, get: (key: string) => store.get(key) };
      return sources.map((source) => attempt(readOnlyStore, source)).find(isError) ?? null;
    };
    return [{ text: input!, run, output }];
  }
  // If a command has several source keys, its reply starts with the key that gave the result.
  const resultIndex = Array.isArray(output) ? Math.max(0, sources.indexOf(output[0])) : 0;
  const triedSources = output === null ? sources : sources.slice(0, resultIndex + 1);
  return triedSources.map((source) => ({
    text: sources.length === 1 ? input! : `${input}, for key ${source},`,
    run: (store) => attempt(store, source),
    output: source === triedSources.at(-1) ? output : null,
  }));
}

const noOpWrites = { update() {}, delete: () => false, expire() {}, persist: () => false };

/** The steps of a pop with no reply. Once it has popped, the state maps `mark` to its undo. */
function unansweredStepsOf(
  { input, returned }: KvOperation,
  mark: string,
  blocking: Blocking,
): readonly BlockingStep[] {
  const popFrom = (source: string) => (store: MarkedStore) => {
    if (store.state.has(mark)) return undefined;
    const reply = runCommand(store, blocking.attemptOn(source, undefined));
    if (reply === null || isError(reply)) return undefined;
    store.state.set(mark, blocking.putBack?.(reply as RespValue[]).join(' ') ?? '');
    return reply;
  };
  const putBack = (store: MarkedStore) => {
    const command = store.state.get(mark);
    if (!command) return undefined;
    store.state.set(mark, '');
    return runCommand(store, command.split(' '));
  };
  const runs = [...new Set(blocking.sources)].map(popFrom);
  const mayPutBack = returned !== undefined && blocking.putBack !== undefined;
  return [...runs, ...(mayPutBack ? [putBack] : [])].map((run) => ({
    text: input!,
    run,
    output: undefined,
  }));
}
