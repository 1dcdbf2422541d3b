/**
 * Orders charge a bank through an activity without options. The bank recognizes ids, but it breaks
 * connections, hangs and is down, before or after it has taken the money. An operator repairs the
 * orders that fail. In the end, the bank's ledger and the orders must agree.
 */
import { createMachine } from 'xstate';
import {
  type MachinesByName,
  type Replicated,
  replicate,
} from '../../../../../../services/replicated/replicate.js';
import {
  activity,
  type InstanceCall,
} from '../../../../../../services/replicated/step/activity.js';
import { check, checkEqual } from '../../../../../../testSupport/runs/programChecks.js';
import { spawnWorker, until, type Workload, type World } from '../../world.js';

export const doubtLaw = 'Doubt Is Not Failure';

const situations = {
  failed: 'an activity: in doubt',
  paid: 'an order was paid after its charge had been in doubt',
  declined: 'an order was declined',
} as const;

export const doubtSituations: readonly string[] = Object.values(situations);

const mishaps = [
  'resetsBefore',
  'resetsAfter',
  'resetsAfter',
  'isDown',
  'isBusy',
  'hangs',
] as const;
type Mishap = (typeof mishaps)[number];

interface Order {
  readonly isCovered: boolean;
  /** What happens to the next attempts. The bank responds to further ones. */
  script: Mishap[];
  readonly chargeIds: Set<string>;
  wasInDoubt: boolean;
}

function connectionError(code: string): Error {
  return new TypeError('fetch failed', { cause: { code } });
}

export class DoubtTest {
  world!: World;
  readonly #orders = new Map<string, Order>();

  machines(): Replicated<MachinesByName> {
    const src = activity((call) => this.#charge(call));
    const charging = { invoke: { src, onDone: 'paid', onError: 'declined' } };
    const states = { charging, paid: {}, declined: {} };
    return replicate<MachinesByName>({ purchase: createMachine({ initial: 'charging', states }) });
  }

  async #charge({ key, id }: InstanceCall): Promise<void> {
    const order = this.#orders.get(key)!;
    const mishap = order.script.shift();
    if (mishap === 'isDown') throw connectionError('ECONNREFUSED');
    if (mishap === 'isBusy') throw new Error('503');
    order.wasInDoubt ||= mishap !== undefined;
    if (mishap === 'resetsBefore') throw connectionError('EPIPE');
    if (order.isCovered) order.chargeIds.add(id);
    await (mishap === 'hangs' ? new Promise(() => {}) : this.world.sleep(300));
    if (mishap === 'resetsAfter') throw connectionError('UND_ERR_SOCKET');
    if (!order.isCovered) throw new Error('402');
  }

  async play(world: World): Promise<void> {
    this.world = world;
    const worker = world.dice.oneIn(2) && (await spawnWorker(world, this.machines(), {}));
    await Promise.all(
      world.dice.list(4, 8, (n) => this.buy(`o${n}`).then(() => this.settle(`o${n}`))),
    );
    if (worker) await worker.stop();
  }

  async buy(key: string): Promise<void> {
    const { world } = this;
    const { dice } = world;
    const script = dice.list(0, 4, () => dice.pick(mishaps));
    const isCovered = !dice.oneIn(4);
    const order: Order = { isCovered, script, chargeIds: new Set(), wasInDoubt: false };
    this.#orders.set(key, order);
    await world.sleep(dice.pick([0, 400, 1_500]));
    await this.machines().actor(world.connection, 'purchase', key).start();
  }

  /** Waits for an order's end, repairs it if it fails, and compares it with the bank's ledger. */
  async settle(key: string, wait = until): Promise<void> {
    const [{ world }, order] = [this, this.#orders.get(key)!];
    const { dice } = world;
    const logic = this.machines().actor(world.connection, 'purchase', key);
    let snapshot = await logic.read();
    const hasSettled = async (): Promise<boolean> => {
      snapshot = await logic.read();
      return snapshot.value !== 'charging' || snapshot.status === 'error';
    };
    for (await wait(world, hasSettled, 'an order settles'); snapshot.status === 'error';) {
      checkEqual('the code of a failed order', Object(snapshot.error).code, 'ACTIVITY_IN_DOUBT');
      check(order.wasInDoubt || world.hasFaults, 'an order has failed without doubt:', key);
      world.reach(situations.failed);
      // The operator may be too early.
      order.script = dice.pick<Mishap[]>([[], [], ['isDown'], ['isBusy']]);
      // The operator asks the bank. Under faults, a lost attempt may reach the bank later.
      const isUncharged = !order.isCovered || (order.chargeIds.size === 0 && !world.hasFaults);
      await logic.retry({ hadNoEffect: isUncharged && !dice.oneIn(4) });
      await wait(world, hasSettled, 'a repaired order settles');
    }
    const count = snapshot.value === 'paid' ? 1 : 0;
    checkEqual(`the charges of an order that is ${snapshot.value}`, order.chargeIds.size, count);
    if (count === 0) world.reach(situations.declined);
    else if (order.wasInDoubt) world.reach(situations.paid);
  }
}

export function doubtWorkload(): Workload {
  const test = new DoubtTest();
  return {
    code: () => test.machines(),
    limits: { attemptsInDoubtMax: 3, attemptSilenceMsMax: 700, interruptionsMax: 2 },
    programs: { [doubtLaw]: (world) => test.play(world) },
  };
}
