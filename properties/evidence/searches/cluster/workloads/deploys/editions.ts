/**
 * Generates the history of a program: a first edition, and random edits that each give the next.
 * An edition is plain data, from which `deskMachines.ts` builds the machines.
 *
 * Two edits are left out, because no deploy can tell them from an edit of one function: replacing
 * inline logic without an `id` in its place, and reordering closures without an `id` in one place.
 */
import type { Dice } from '../../../../../../testSupport/runs/dice.js';

/** A function or a child machine. */
export interface Logic {
  /** Says what the logic does, so no edit changes it. */
  readonly name: string;
  /** Its name in `actors`, or the `id` of inline logic. */
  label: string;
  naming: 'named' | 'id' | 'anonymous';
  readonly kind: 'resolves' | 'rejects' | 'callback' | 'machine';
  /** Whether its input and outcome change with the version. A conversion needs a label. */
  readonly isVersioned: boolean;
  readonly isWorkerOnly: boolean;
  readonly durationMs: number;
}

/** A state that invokes logic, or a transition that spawns it. The event `name` leads there. */
export interface Place {
  readonly name: string;
  readonly kind: 'state' | 'spawn';
  /** The key of the state. */
  label: string;
  isNested: boolean;
  delayMs: number;
  logics: Logic[];
}

export interface Edition {
  /** The position in the history. */
  number: number;
  /** The edits since the previous edition. */
  edits: EditName[];
  version: number;
  /** The edition that this one has as `before`. */
  before: Edition | undefined;
  places: Place[];
  /** The newest types of event and message are `order` and `note` with this number. */
  lastType: number;
  /** Whether a state that no instance is in has a transition for the next type of message. */
  readonly anticipates: boolean;
}

/** A label is a name with a suffix, so `migrate` needs no table of the earlier ones. */
export const nameOfLabel = (label: string): string => label.split('_')[0]!;

export const logicsOf = ({ places }: Edition): Logic[] => places.flatMap(({ logics }) => logics);

const statesOf = ({ places }: Edition): Place[] => places.filter(({ kind }) => kind === 'state');

function insert<T>(dice: Dice, list: T[], item: T): void {
  list.splice(dice.pick([0, dice.between(0, list.length)]), 0, item);
}

function addLogic(dice: Dice, edition: Edition, place: Place): void {
  const name = `f${logicsOf(edition).length}`;
  const naming = dice.pick(['named', 'id', 'anonymous']);
  const endless: Logic['kind'] = place.kind === 'state' ? 'callback' : 'resolves';
  insert(dice, place.logics, {
    name,
    label: name,
    naming,
    kind: dice.pick(['resolves', 'resolves', 'rejects', 'machine', endless]),
    isVersioned: naming !== 'anonymous',
    isWorkerOnly: dice.oneIn(4),
    durationMs: dice.pick([20, 400, 1_500]),
  });
}

function addPlace(dice: Dice, edition: Edition, kind: Place['kind']): void {
  const name = `${kind}${edition.places.length}`;
  const place = { name, kind, label: name, isNested: false, delayMs: 300, logics: [] };
  insert(dice, edition.places, place);
  dice.list(1, 2, () => addLogic(dice, edition, place));
}

const edits = {
  insertLogic: (dice, edition) => addLogic(dice, edition, dice.pick(edition.places)),
  insertPlace: (dice, edition) => addPlace(dice, edition, dice.pick(['state', 'spawn'])),
  insertTypes: (_, edition) => {
    edition.lastType++;
  },
  reorder(dice, edition) {
    edition.places = dice.subset(edition.places.length, edition.places.length, edition.places);
    for (const { logics } of edition.places) if (!dice.oneIn(3)) logics.reverse();
  },
  changeDelay(dice, edition) {
    dice.pick(statesOf(edition)).delayMs = dice.between(50, 900);
  },
  renameState(dice, edition) {
    dice.pick(statesOf(edition)).label += '_';
  },
  moveState(dice, edition) {
    const state = dice.pick(statesOf(edition));
    state.isNested = !state.isNested;
  },
  renameLogic(dice, edition) {
    const logic = dice.pick(logicsOf(edition));
    if (logic.naming === 'anonymous') logic.naming = 'id';
    else if (logic.naming === 'id' && dice.oneIn(2)) logic.naming = 'named';
    else logic.label += '_';
  },
  moveLogic(dice, { places }) {
    const from = dice.pick(places.filter(({ logics }) => logics.length > 0));
    const to = dice.pick(places.filter(({ kind }) => kind === from.kind));
    insert(dice, to.logics, from.logics.pop()!);
  },
  raiseVersion: (_, edition) => {
    edition.version++;
  },
} satisfies Record<string, (dice: Dice, edition: Edition) => void>;

type EditName = keyof typeof edits;

const editNames = Object.keys(edits) as EditName[];

/** Whether the manual promises that every instance of the previous edition fits this one. */
export function isOrdinary({ edits: names, places }: Edition, previous: Edition): boolean {
  const unnamedOf = (logics: Logic[]): string[] =>
    logics.flatMap(({ naming, name }) => (naming === 'anonymous' ? name : []));
  const isAmbiguous = previous.places.some((old) => {
    const { logics, label, isNested } = places.find((it) => it.name === old.name)!;
    const unnamed = unnamedOf(old.logics);
    // Inline logic needs an `id` to follow a state that changes both its name and its parent.
    if (unnamed.length > 0 && label !== old.label && isNested !== old.isNested) return true;
    if (unnamed.length === 1) return logics.length > old.logics.length;
    return unnamed.length > 1 && unnamed.join() !== unnamedOf(logics).join();
  });
  if (isAmbiguous) return false;
  const isMigrated = names.includes('raiseVersion');
  return names.every((name) =>
    name.endsWith('State') ? isMigrated : !/^(?:rename|move)/u.test(name),
  );
}

function replacesAnonymousLogic(a: Edition, b: Edition): boolean {
  const inlineIn = ({ places }: Edition, name: string) =>
    places.find((it) => it.name === name)?.logics.filter((it) => it.naming !== 'named') ?? [];
  const without = (logics: Logic[], others: Logic[]) =>
    logics.filter(({ name }) => others.every((other) => other.name !== name));
  return a.places.some(({ name }) => {
    const [old, next] = [inlineIn(a, name), inlineIn(b, name)];
    const [lost, gained] = [without(old, next), without(next, old)];
    const isAnonymous = [...lost, ...gained].some(({ naming }) => naming === 'anonymous');
    return lost.length > 0 && gained.length > 0 && isAnonymous;
  });
}

export function drawEditions(dice: Dice): readonly Edition[] {
  const start = { number: 0, edits: [], version: 1, before: undefined, places: [], lastType: 0 };
  const editions: Edition[] = [{ ...start, anticipates: dice.oneIn(2) }];
  for (const kind of ['state', 'spawn', dice.pick(['state', 'spawn'])] as const)
    addPlace(dice, editions[0]!, kind);
  const likely = ['reorder', 'insertTypes', 'raiseVersion'] as const;
  for (const count = dice.between(2, 4); editions.length < count;) {
    const previous = editions.at(-1)!;
    const next: Edition = {
      ...previous,
      number: editions.length,
      edits: [...new Set([...dice.subset(0, 2, editNames), ...dice.subset(1, 2, likely)])],
      places: structuredClone(previous.places),
    };
    for (const name of next.edits) edits[name](dice, next);
    if (next.version > previous.version) next.before = dice.oneIn(3) ? previous : undefined;
    if (!editions.some((other) => replacesAnonymousLogic(other, next))) editions.push(next);
  }
  return editions;
}
