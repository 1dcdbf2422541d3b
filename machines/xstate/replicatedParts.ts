/** Recognizes `reply` and `instance` in a chart, even if another copy of raftchart made them. */

/** The type of the event that `reply` emits. */
export const replyType = 'xstate.replicated.reply';

export type ChildKey<Input> =
  | string
  | ((args: { readonly input: Input; readonly parentKey: string }) => string);

/** The arguments of `instance`. */
export interface LinkDefinition {
  readonly machine: string;
  readonly key: ChildKey<any> | undefined;
}

/** The field is enumerable, because the commands that load charts copy inline logic. */
export function withLinkDefinition<T extends object>(logic: T, value: LinkDefinition): T {
  return Object.assign(logic, { raftchartLink: value });
}

export function linkDefinitionOf(logic: unknown): LinkDefinition | undefined {
  return Object(logic).raftchartLink;
}
