/** Test fixture: orders that can get stuck in every way, and an operator who repairs them. */
import { assign, createMachine } from 'xstate';
import type { InstanceWarning } from '../../../actors/failedActors.js';
import { asError, RaftError } from '../../../actors/raftError.js';
import { actorAdmin } from '../admin/createActorAdmin.js';
import type { ActorConnection } from '../client/followChanges.js';
import type { Instances } from '../instances.js';
import type { ActivityOutcome } from '../leader/activities/activityRunner.js';
import { copyJson } from '../model/packing/pack.js';
import { replicate } from '../replicate.js';
import { type ActivityCall, activity } from '../step/activity.js';
import { sendToInstance } from '../step/messages/sendToInstance.js';
import { InstancesLog } from './instancesLog.fixture.js';

function computeLateFee(): never {
  throw new TypeError('the order has no plan');
}

export function declineCard(): never {
  throw Object.assign(new Error('the card was declined'), { code: 'DECLINED' });
}

const charge = activity(async () => declineCard(), {
  retry: { attempts: Number.POSITIVE_INFINITY, delayMs: 60_000, factor: 1 },
});
const packer = createMachine({ context: { boxes: 1 }, initial: 'idle', states: { idle: {} } });

const order = createMachine(
  {
    id: 'order',
    context: { notes: [] as unknown[] },
    initial: 'open',
    on: {
      note: { actions: assign({ notes: ({ context, event }) => [...context.notes, event.text] }) },
      tell: {
        actions: sendToInstance(
          'order',
          ({ event }: any) => event.to,
          ({ event }: any) => event.event,
        ),
      },
      '@undelivered': { actions: assign({ notes: ({ event }) => [`returned: ${event.reason}`] }) },
      crash: { actions: assign(computeLateFee) },
    },
    states: {
      open: { on: { pay: 'paying', delay: 'late', reserve: 'reserved', close: 'closed' } },
      late: { after: { 1: { actions: assign(computeLateFee) } } },
      reserved: { after: { 1000: 'expired' }, on: { confirm: 'confirmed' } },
      paying: {
        initial: 'card',
        invoke: { id: 'packer', src: 'packer' },
        states: { card: { invoke: { src: 'charge', input: 7, onDone: '#order.confirmed' } } },
      },
      confirmed: {},
      expired: {},
      closed: { type: 'final' },
    },
  },
  { actors: { charge, packer } },
);

export function orderMachines(options: object = {}) {
  return replicate({ order, offer: packer }, options);
}

/** One leader on a fake log. Its attempts end when a test says so. */
export class TroubledOrders {
  readonly log: InstancesLog;
  readonly attempts: { call: ActivityCall; done: (outcome: ActivityOutcome) => void }[] = [];
  readonly warnings: InstanceWarning[] = [];
  nowMs = 0;
  /** Called before each of the operator's commands is applied. */
  beforeCommand = () => {};
  readonly connection: ActorConnection = {
    query: async (query) => copyJson(this.log.instances.query(query)),
    watch: async () => undefined,
    execute: async (command) => {
      this.beforeCommand();
      try {
        return copyJson(this.log.apply(command, this.nowMs));
      } catch (error) {
        throw new RaftError('RAFT_APPLY_THREW', 'done', asError(error).message);
      } finally {
        this.log.commit(this.nowMs);
      }
    },
  };
  readonly admin = actorAdmin(this.connection);

  constructor(options: object = {}, hasNewestSemantics = true) {
    this.log = new InstancesLog(orderMachines(options)() as unknown as Instances);
    this.log.onAttempt((call, done) => this.attempts.push({ call, done }));
    this.log.instances.whenWarned((warning) => this.warnings.push(warning));
    if (hasNewestSemantics) this.log.adoptNewestSemantics();
    this.log.becomeLeader();
  }

  send(key: string, type: string, payload: object = {}): void {
    this.log.apply({ machine: 'order', key, event: { type, ...payload } }, this.nowMs);
    this.log.commit(this.nowMs);
  }

  tick(nowMs: number): void {
    this.nowMs = nowMs;
    this.log.instances.tick(nowMs);
    this.log.commit(nowMs);
  }

  failLastAttempt(): void {
    try {
      declineCard();
    } catch (error) {
      this.attempts.at(-1)!.done({ error });
    }
    this.log.commit(this.nowMs);
  }

  /** Returns a new server that has restored this one's snapshot. */
  restarted(options: object = {}): TroubledOrders {
    const next = new TroubledOrders(options);
    next.log.stepDown().instances.restore(this.log.instances.snapshot());
    next.nowMs = this.nowMs;
    next.log.becomeLeader(2).commit(this.nowMs);
    return next;
  }

  async describe(key: string) {
    return (await this.admin.describe({ machine: 'order', key }))!;
  }

  async history(key: string) {
    return (await this.admin.history({ machine: 'order', key }))!.entries;
  }
}
