/**
 * `raftchart member`: shows who belongs to a cluster, or changes it and says how that goes. The
 * change is the cluster's own: it goes on without this command, and the same command again finds it
 * where it is.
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
  /** One JSON document: how it is in the end. */
  readonly json?: boolean;
}

const pollMs = 200;
/** As everywhere on the command line: neither done nor refused. */
const undecidedCode = 3;

/** Prints the members, and what a change under way waits for. Rejects with a {@link Refusal}. */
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
 * Begins a change, unless it is under way or done, and answers when it is done: in each group of
 * which these processes have servers, one after the other, or in the one that is named. Rejects
 * with a {@link Refusal} where it cannot be, or somebody does not want to wait.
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

/** The first group, and where there are several, all of them by their names. */
function printDocument(views: ReadonlyMap<string | undefined, MembersView>): void {
  const documents = [...views].map(([group, view]) => [group, membersDocument(view)] as const);
  const groups = documents.length === 1 ? {} : { groups: Object.fromEntries(documents) };
  console.log(JSON.stringify({ ...documents[0]![1], ...groups }));
}

/** Of one group, which is named where there are several. */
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
  if (!isWanted(after, change)) throw new Refusal(`the change was taken back: ${whoIn(after)}`);
  const done = isOld && isSettled(before) ? 'done before' : 'done';
  const words = [name || [], done, whoIn(after)].flat();
  if (options.json !== true) console.log(words.join(': '));
  return after;
}

const whoIn = (view: MembersView): string => `the members are ${votersIn(view).join(', ')}`;

/** Whether the members are as the change has them, or will be once what is under way is done. */
function isWanted(view: MembersView, { add = {}, remove = [], move = {} }: MembersChange): boolean {
  const voters = votersIn(view);
  const isAt = ([id, address]: readonly [string, string]): boolean =>
    voters.includes(id) && view.members.some((one) => one.id === id && one.address === address);
  const isGone = (id: string): boolean =>
    !voters.includes(id) &&
    (view.retired.includes(id) || view.members.some((one) => one.id === id));
  return [...Object.entries(add), ...Object.entries(move)].every(isAt) && remove.every(isGone);
}

/** Answers at which index the change begins. */
async function begin(
  change: MembersChange,
  { from, index: ifIndex }: MembersView,
  { password, group }: MemberOptions,
): Promise<number> {
  const order = ['RAFTCHART', 'CHANGE', JSON.stringify({ ...change, ifIndex }), ...named(group)];
  const [reply] = await askRedis(from, [order], password);
  if (reply!.type === 'text') return Number(reply!.text);
  throw new Refusal(reply!.type === 'error' ? reply!.text.replace(/^ERR /u, '') : 'no answer');
}

/** Waits until the members are settled as of `index` or later, and says what it waits for. */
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
    const text = view.index < index ? 'the change is written down' : changeText(view);
    if (text !== undefined) return say(text);
    end = view;
    isOver.abort();
  });
  if (end !== undefined) return end;
  const how = 'see "raftchart member list", or give the same command again to wait for it';
  throw new Refusal(`the change goes on by itself; ${how}`, { exitCode: undecidedCode });
}
