/**
 * `raftchart member`: lists or changes the members of a cluster, and prints the progress. The
 * cluster carries out a change on its own, so the command can be interrupted and repeated.
 */
import type { MembersChange } from '../../../actors/membersFormat.js';
import { repeatUntilAborted } from '../../polling.js';
import { Refusal } from '../../refusal.js';
import { progressLines } from '../../terminal/progressLines.js';
import { StopSignals } from '../../terminal/stopSignals.js';
import { askRedis } from '../askRedis.js';
import { changeIn, type GroupOptions, groupsOf } from '../groups/groupsOf.js';
import { changeText, membersDocument, membersTable } from './membersReport.js';
import { isSettled, type MembersView, membersView, named, votersIn } from './membersView.js';

export interface MemberOptions extends GroupOptions {
  /** Prints one JSON document with the final membership. */
  readonly json?: boolean;
}

const pollMs = 200;
/** The CLI's exit code for an operation that neither succeeded nor failed. */
const undecidedCode = 3;

/** Prints the members, and what a change in progress waits for. Rejects with a {@link Refusal}. */
export async function listMembers(options: MemberOptions): Promise<void> {
  const views = new Map<string | undefined, MembersView>();
  for (const group of await groupsOf(options)) {
    views.set(group, await membersView({ ...options, group }));
  }
  if (options.json === true) return printDocument(views);
  for (const [group, view] of views) {
    if (views.size > 1) console.log(`group ${group}`);
    for (const line of membersTable(view)) console.log(line);
    const text = changeText(view);
    if (text !== undefined) console.log(`a change to ${votersIn(view).join(', ')}: ${text}`);
  }
}

/**
 * Starts a change unless it is already in progress or done, and waits for it, in each selected
 * group in turn. Rejects with a {@link Refusal} if the change is invalid or a signal interrupts the
 * wait.
 */
export async function changeMembers(change: MembersChange, options: MemberOptions): Promise<void> {
  const stop = new StopSignals();
  const views = new Map<string | undefined, MembersView>();
  try {
    const groups = await groupsOf(options);
    for (const group of groups) {
      const [own, name] = groups.length === 1 ? [change, ''] : [changeIn(group, change), group];
      const view = await changeGroup(own, { ...options, group }, stop.signal, name);
      views.set(group, view);
    }
    if (options.json === true) printDocument(views);
  } finally {
    stop.forget();
  }
}

/** Prints the first group, and all groups by name if there are several. */
function printDocument(views: ReadonlyMap<string | undefined, MembersView>): void {
  const documents = [...views].map(([group, view]) => [group, membersDocument(view)] as const);
  const groups = documents.length === 1 ? {} : { groups: Object.fromEntries(documents) };
  console.log(JSON.stringify({ ...documents[0]![1], ...groups }));
}

/** Changes one group. `name` prefixes the output if there are several. */
async function changeGroup(
  change: MembersChange,
  options: MemberOptions,
  signal: AbortSignal,
  name: string | undefined,
): Promise<MembersView> {
  const before = await membersView(options);
  const isOld = isWanted(before, change);
  const index = isOld ? before.index : await begin(change, before, options);
  const after = await settled(index, options, signal);
  if (!isWanted(after, change)) throw new Refusal(`the change was reverted: ${whoIn(after)}`);
  const done = isOld && isSettled(before) ? 'already done' : 'done';
  const words = [name || [], done, whoIn(after)].flat();
  if (options.json !== true) console.log(words.join(': '));
  return after;
}

const whoIn = (view: MembersView): string => `the members are ${votersIn(view).join(', ')}`;

/**
 * Returns whether the membership reflects `change`, or will once the change in progress completes.
 */
function isWanted(view: MembersView, { add = {}, remove = [], move = {} }: MembersChange): boolean {
  const voters = votersIn(view);
  const isAt = ([id, address]: readonly [string, string]): boolean =>
    voters.includes(id) && view.members.some((one) => one.id === id && one.address === address);
  const isGone = (id: string): boolean =>
    !voters.includes(id) &&
    (view.retired.includes(id) || view.members.some((one) => one.id === id));
  return [...Object.entries(add), ...Object.entries(move)].every(isAt) && remove.every(isGone);
}

/** Starts the change, and returns its log index. */
async function begin(
  change: MembersChange,
  { from, index: ifIndex }: MembersView,
  { password, group }: MemberOptions,
): Promise<number> {
  const order = ['RAFTCHART', 'CHANGE', JSON.stringify({ ...change, ifIndex }), ...named(group)];
  const [reply] = await askRedis(from, [order], password);
  if (reply!.type === 'text') return Number(reply!.text);
  throw new Refusal(
    reply!.type === 'error' ? reply!.text.replace(/^ERR /u, '') : 'unexpected reply',
  );
}

/** Waits until a membership at `index` or later has settled, and prints the progress. */
async function settled(
  index: number,
  options: MemberOptions,
  signal: AbortSignal,
): Promise<MembersView> {
  const say = options.json === true ? () => {} : progressLines();
  const isOver = new AbortController();
  let end: MembersView | undefined;
  await repeatUntilAborted(pollMs, AbortSignal.any([signal, isOver.signal]), async () => {
    const view = await membersView(options);
    const text = view.index < index ? 'the change is being logged' : changeText(view);
    if (text !== undefined) return say(text);
    end = view;
    isOver.abort();
  });
  if (end !== undefined) return end;
  const how = 'see "raftchart member list", or repeat the command to wait for it';
  throw new Refusal(`the change continues in the background; ${how}`, { exitCode: undecidedCode });
}
