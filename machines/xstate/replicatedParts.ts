/** Recognizes `reply`, `sendToInstance`, `instance`, `ask` and `at`, from any copy of raftchart. */

/** The type of the event that `reply` emits. */
export const replyType = 'xstate.replicated.reply';

/** The type of the event that `sendToInstance` emits. */
export const messageType = 'xstate.replicated.message';

export type ChildKey<Input> =
  string | ((args: { readonly input: Input; readonly parentKey: string }) => string);

/** The arguments of `instance` or `ask`. */
export interface LinkDefinition {
  readonly machine: string;
  readonly key: ChildKey<any> | undefined;
  readonly droppable?: true;
  /** Set for `ask`. Each field is a value, or a function of `{ context, event }`. */
  readonly question?: { readonly key: unknown; readonly event: unknown };
}

/** Returns the name of the function that has created a link's logic. */
export function creatorOf({ question }: LinkDefinition): 'instance' | 'ask' {
  return question === undefined ? 'instance' : 'ask';
}

/** The field is enumerable, because the commands that load charts copy inline logic. */
export function withLinkDefinition<T extends object>(logic: T, value: LinkDefinition): T {
  return Object.assign(logic, { raftchartLink: value });
}

export function linkDefinitionOf(logic: unknown): LinkDefinition | undefined {
  return Object(logic).raftchartLink;
}

/** The argument of `at`, as a function. */
export type DeadlineTime = (args: { readonly context: unknown }) => unknown;

export function withDeadline<T extends object>(delay: T, time: DeadlineTime): T {
  return Object.assign(delay, { raftchartDeadline: time });
}

export function deadlineOf(delay: unknown): DeadlineTime | undefined {
  return Object(delay).raftchartDeadline;
}
