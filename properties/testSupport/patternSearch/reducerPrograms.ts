/** `fromTransition` children that change their context in place, or persist it in another form. */
import { type AnyStateMachine, createMachine, forwardTo, fromTransition, sendTo } from 'xstate';
import type { Replicated } from '../../../services/replicated/replicate.js';
import { checkEqual, type World } from '../actorSearch/clientWorld.js';

const tallyOf = (items: readonly number[]) => ({
  list: [[...items]],
  map: new Map([['items', [...items]]]),
  set: new Set(items),
  nested: { count: items.length, none: null },
});

const tally = fromTransition((context, { item }: any) => {
  context.list[0]!.push(item);
  context.map.get('items')!.push(item);
  context.set.add(item);
  context.nested.count++;
  return context;
}, tallyOf([]));

/** Its context is a function, so only the persisted form can be stored, and clients see that. */
const closure = {
  ...fromTransition(({ read }, { item }: any) => ({ read: () => [...read(), item] }), {
    read: (): number[] => [],
  }),
  getPersistedSnapshot: (it: any) => ({ ...it, context: it.context.read() }),
  restoreSnapshot: (it: any) => ({ ...it, context: { read: () => it.context } }),
};

const children = { first: tally, second: tally, closure };

export const reducerParent: AnyStateMachine = createMachine({
  invoke: Object.entries(children).map(([id, src]) => ({ id, src })),
  initial: 'open',
  // This event reaches the initial context itself, which has not been stored yet.
  states: { open: { entry: sendTo('first', { type: 'first', item: -1 }) } },
  on: Object.fromEntries(Object.keys(children).map((id) => [id, { actions: forwardTo(id) }])),
} as never);

/** Each child of each instance has exactly the items that were sent to it. */
export async function feedReducers(
  { connection, dice }: World,
  machines: Replicated<any>,
): Promise<void> {
  for (const key of ['a', 'b']) {
    const logic = machines.actor(connection, 'reducerParent', key);
    const sent = { first: [-1], second: [] as number[], closure: [] as number[] };
    for (let item = 0; item < 3; item++) {
      const type = dice.pick(['first', 'second', 'closure']);
      sent[type].push(item);
      const { snapshot } = await logic.execute({ type, item } as never);
      const contextOf = (id: string) => snapshot.children[id].getSnapshot().context;
      checkEqual(
        `the children of ${key}`,
        [contextOf('first'), contextOf('second'), contextOf('closure')],
        [tallyOf(sent.first), tallyOf(sent.second), sent.closure],
      );
    }
  }
}
