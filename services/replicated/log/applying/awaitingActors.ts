/**
 * Finds the actors of a parent that await an outcome. Every server does that for each outcome, so
 * parsing all actors would take a twentieth of the time that a child costs.
 */
import { actorsIn } from '../../model/packing/packedState.js';
import type { Instance } from '../../model/state/instance.js';
import { linkedActorsOf } from '../../step/messages/links.js';

export interface AwaitingActor {
  readonly number: number;
  readonly id: string;
  readonly linkId: string;
}

/** A parent's step rebuilds an actor for each link, which costs far more than its characters. */
const workPerLink = 1_000;

/** Returns the actors of a parent that await an outcome, and charges the entry for them. */
export function awaitingActorsOf(
  { text }: Pick<Instance, 'text'>,
  store: { work: number },
): readonly AwaitingActor[] {
  const actors = scanPlainActors(text) ?? parseActors(text);
  store.work += workPerLink * actors.length;
  return actors;
}

function parseActors(text: string): AwaitingActor[] {
  const actors = linkedActorsOf({ actors: actorsIn(text) });
  return actors.map(({ number, id, link }) => ({ number, id, linkId: link!.id }));
}

const label = '"actors":';
const unescaped = String.raw`[^"\\]*`;
/**
 * An activity, a child instance or an ask, of which the state holds only the status. The fields are
 * in the order in which `ActorSystem` writes them.
 */
const plainActor = new RegExp(
  String.raw`[[,]\{"number":(\d+),"parent":\d+,"id":"(${unescaped})","src":"${unescaped}",` +
    '("hasEnded":true,)?' +
    String.raw`(?:"link":\{"address":"${unescaped}","id":"(${unescaped})"(?:,"isAsk":true)?\},)?` +
    String.raw`"snapshot":\{"status":"\w+"\}\}`,
  'uy',
);
/** Only one brace follows the state's own list. More would follow a list in its context. */
const endOfState = /\][^{}]*\} ?$/uy;

/** Returns undefined unless the state has actors, and all of them are plain. */
function scanPlainActors(text: string): AwaitingActor[] | undefined {
  const from = text.indexOf(label);
  if (from < 0) return undefined;
  const actors: AwaitingActor[] = [];
  endOfState.lastIndex = plainActor.lastIndex = from + label.length;
  for (let match = plainActor.exec(text); match !== null; match = plainActor.exec(text)) {
    const [, number, id, hasEnded, linkId] = match;
    if (hasEnded === undefined && linkId !== undefined)
      actors.push({ number: Number(number), id: id!, linkId });
    endOfState.lastIndex = plainActor.lastIndex;
  }
  return endOfState.test(text) ? actors : undefined;
}
