/** Describes what a step changed in a server's context, for the run page. */
import type { ServerContext } from '../../machines/state/context.js';
import type { Progress } from '../../machines/state/progress.js';
import { truncate } from './truncate.js';

/** A field with its values before and after a step. An absent value is an empty string. */
export type StateChange = readonly [name: string, before: string, after: string];

type FieldTexts = Readonly<Record<string, string>>;

/** Fields that are not shown: constants, write counters and timestamps. */
const hiddenFields: ReadonlySet<string> = new Set<keyof ServerContext>([
  'id',
  'settings',
  'writeNumber',
  'voteNumber',
  'leaderContactMs',
]);

const valueLengthMax = 160;

/** Returns the path of the active state, such as `leader.serving`. */
export function stateName({ value }: { readonly value: string | object }): string {
  if (typeof value === 'string') return value;
  const [name, inner] = Object.entries(value)[0]!;
  return `${name}.${stateName({ value: inner })}`;
}

/** Returns the fields that a step changed; all fields if there is no `before`. */
export function stateChanges(
  before: ServerContext | undefined,
  after: ServerContext,
): readonly StateChange[] {
  const changes: StateChange[] = [];
  for (const name of Object.keys(after) as (keyof ServerContext)[]) {
    if (hiddenFields.has(name) || before?.[name] === after[name]) continue;
    const [oldFields, newFields] = [
      before === undefined ? {} : fieldTextsOf(name, before),
      fieldTextsOf(name, after),
    ];
    for (const field of new Set([...Object.keys(oldFields), ...Object.keys(newFields)])) {
      const [oldText = '', newText = ''] = [oldFields[field], newFields[field]];
      if (oldText !== newText) changes.push([field, oldText, newText]);
    }
  }
  return changes;
}

/** Formats a field of the server's context as one or more labelled rows of text. */
function fieldTextsOf(name: keyof ServerContext, context: ServerContext): FieldTexts {
  switch (name) {
    case 'log': {
      const { firstIndex, lastIndex, lastTerm, length } = context.log;
      const entries = length === 0 ? 'no entries' : `entries ${firstIndex} to ${lastIndex}`;
      return { log: `${entries}, last term ${lastTerm}` };
    }
    case 'snapshot':
      return { snapshot: `up to ${context.snapshot.base.index}` };
    case 'configuration':
      return { configuration: context.configuration.members.map(({ id }) => id).join(', ') };
    case 'leadership':
      return leadershipTexts(context);
    default:
      return { [name]: formatValue(context[name]) };
  }
}

function leadershipTexts({ leadership }: ServerContext): FieldTexts {
  if (leadership === undefined) return {};
  const { noOpIndex, durableIndex, progress, reads, transfer } = leadership;
  const parts: Record<string, string> = {
    noOpIndex: String(noOpIndex),
    durableIndex: String(durableIndex),
  };
  if (reads.length > 0) parts['reads'] = `${reads.length} waiting`;
  if (transfer !== undefined) parts['transfer'] = `to ${transfer.to}`;
  for (const [id, follower] of Object.entries(progress))
    parts[`follower ${id}`] = progressText(follower);
  return parts;
}

function progressText({ state, matchIndex, nextIndex }: Progress): string {
  return `${state}, matchIndex ${matchIndex}, nextIndex ${nextIndex}`;
}

function formatValue(value: unknown): string {
  if (value === undefined) return '';
  if (typeof value === 'string' || typeof value === 'number') return String(value);
  if (Array.isArray(value) && value.every((item) => typeof item === 'string')) {
    return value.length === 0 ? 'none' : value.join(', ');
  }
  const text = JSON.stringify(value) ?? '';
  return truncate(text, valueLengthMax);
}
