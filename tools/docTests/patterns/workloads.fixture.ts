/** Uses each pattern of the guide through a client, and compares its results with the ledger. */
import { expect, onTestFinished } from 'vitest';
import { createActor, toPromise } from 'xstate';
import type { Client } from '../../../services/replicated/clientTypes.js';
import { shardOf } from '../../../services/replicated/log/sharding/shardsOfRequest.js';
import { shardCount } from '../../../services/replicated/model/state/shardMapping.js';
import { eventually, hangTimeoutMs } from '../../../testSupport/eventually.js';
import { type Account, type Ledger, streamLength } from './ledger.fixture.js';

export interface World {
  readonly client: Client;
  readonly ledger: Ledger;
}

/** Work that has begun, and cannot end before `finish`. */
interface Workload {
  /** Sets the work in motion, just before a fault. */
  proceed(): void;
  /** Lets the work end, and checks its results. */
  finish(): Promise<void>;
}

const patient = { timeoutMs: hangTimeoutMs };
const range = (length: number): number[] => Array.from({ length }, (_, n) => n);
const sumUpTo = (n: number): number => (n * (n + 1)) / 2;

export function untilCalled({ calls }: Account, count = 1): Promise<void> {
  return eventually(() => expect(calls.length).toBeGreaterThanOrEqual(count));
}

/** Returns a growing list of the snapshots that a watcher gets. */
async function watch({ client }: World, machine: string, key: string): Promise<any[]> {
  const logic = client.actor(machine, key);
  const actor = createActor(logic, { snapshot: await logic.read(patient) });
  const snapshots: unknown[] = [];
  actor.subscribe((snapshot) => snapshots.push(snapshot));
  onTestFinished(() => void actor.stop());
  actor.start();
  return snapshots;
}

const withoutRepeats = (values: unknown[]) => values.filter((it, n) => it !== values[n - 1]);

/** Order 0 is recalled before the fault. Of the others, the odd ones are signed for during it. */
async function order(world: World, name: string, n: number): Promise<Workload> {
  const key = `${name}-order${n}`;
  const [parent, child] = [world.client.actor('order', key), world.client.actor('shipment', key)];
  const recalls = world.ledger.account(key);
  const isSigned = n % 2 === 1;
  const sign = () => child.execute({ type: 'sign', name: key }, patient);
  const cancel = () => parent.execute({ type: 'cancel' }, patient);
  await expect(sign()).rejects.toMatchObject({ reason: 'missing' });
  await parent.start(patient);
  await eventually(async () => expect(await child.find()).toBeDefined());
  let sent = n === 0 ? cancel() : undefined;
  if (n === 0) await untilCalled(recalls);
  return {
    proceed: () => void (sent ??= isSigned ? sign() : cancel()),
    async finish() {
      recalls.allow();
      await sent;
      await Promise.all([parent, child].map((logic) => toPromise(createActor(logic).start())));
      const { value, context } = await parent.read(patient);
      expect([value, context.signedBy, recalls.calls.length > 0]).toEqual(
        isSigned ? ['delivered', key, false] : ['cancelled', undefined, true],
      );
    },
  };
}

async function copy(world: World, name: string): Promise<Workload> {
  const key = `${name}-table`;
  const pages = world.ledger.account(key);
  await world.client.actor('copy', key).start(patient);
  const seen = await watch(world, 'copy', key);
  return stream(pages, async () => {
    await eventually(() => expect(seen.at(-1).status).toBe('done'));
    expect(seen.at(-1).value).toBe('done');
    expect(withoutRepeats(seen.map(({ context }) => context.rows))).toEqual(
      range(streamLength + 1).map(sumUpTo),
    );
  });
}

async function agent(world: World, name: string): Promise<Workload> {
  const text = `${name}-question`;
  const tokens = range(streamLength).map((n) => `${n + 1} `);
  await world.client.actor('agent', name).execute({ type: 'ask', text }, patient);
  const seen = await watch(world, 'agent', name);
  return stream(world.ledger.account(text), async () => {
    await eventually(() => expect(seen.at(-1).value).toBe('idle'));
    expect(seen.at(-1).context.chat).toEqual([text, tokens.join('')]);
    const drafts = range(streamLength + 1).map((n) => tokens.slice(0, n).join(''));
    expect(withoutRepeats(seen.map(({ context }) => context.draft))).toEqual([...drafts, '']);
  });
}

/** Keeps a stream between its first and its last quarter during the fault. */
async function stream(account: Account, check: () => Promise<void>): Promise<Workload> {
  account.allow(streamLength / 4);
  await untilCalled(account, streamLength / 4 + 1);
  return {
    proceed: () => account.allow(streamLength / 2),
    async finish() {
      account.allow();
      await check();
      const items = account.calls.map(({ item }) => item);
      expect([...new Set(items)]).toEqual(range(streamLength));
      expect(items.lastIndexOf(0), 'no attempt starts from the beginning').toBe(0);
    },
  };
}

/** Starts a batch for a tenant. The returned function lets it end, and checks its results. */
export async function startBatch(
  { client, ledger }: World,
  tenant: string,
  size: number,
): Promise<() => Promise<void>> {
  const logic = client.actor('batch', tenant);
  await logic.start({ input: { tenant, from: 0, to: size }, ...patient });
  return async () => {
    ledger.account(tenant).allow();
    expect(await toPromise(createActor(logic).start())).toEqual({
      pages: sumUpTo(size),
      documents: size,
      failed: 0,
    });
    expect(ledger.account(tenant).lastCalls()).toHaveLength(size);
  };
}

/** Four callers ask for 20 of 18 seats. `onFirstReply` runs while the other three await theirs. */
async function reserveSeats(
  { client }: World,
  key: string,
  onFirstReply: () => Promise<void>,
): Promise<void> {
  const reserve = async (n: number): Promise<any> => {
    const options = { id: `request${n}`, snapshot: false, ...patient } as const;
    return (await client.actor('show', key).execute({ type: 'reserve' }, options)).reply;
  };
  const replies: any[] = [];
  let fault: Promise<void> | undefined;
  const call = async (caller: number) => {
    for (let n = caller; n < 20; n += 4) {
      replies[n] = await reserve(n);
      fault ??= onFirstReply();
    }
  };
  await Promise.all(range(4).map(call));
  await fault;
  expect(new Set(replies.flatMap(({ seat }) => seat ?? []))).toEqual(
    new Set(range(18).map((n) => n + 1)),
  );
  expect(replies.filter(({ error }) => error === 'soldOut')).toHaveLength(2);
  expect(await Promise.all(range(20).map(reserve))).toEqual(replies);
}

/**
 * Runs every pattern once, with keys that start with `name`. When `fault` is called, each pattern
 * has work in flight, and the ledger keeps the activities from ending until it resolves.
 */
export async function runPatterns(
  world: World,
  name: string,
  fault: () => Promise<void>,
  onProceed?: () => void,
): Promise<void> {
  const finishJob = await startBatch(world, `${name}-tenant`, 1);
  await untilCalled(world.ledger.account(`${name}-tenant`));
  await world.client.actor('show', name).start({ input: { seats: 18 }, ...patient });
  const orders = range(8).map((n) => order(world, name, n));
  const workloads = await Promise.all([...orders, copy(world, name), agent(world, name)]);
  onProceed?.();
  for (const workload of workloads) workload.proceed();
  await reserveSeats(world, name, fault);
  await Promise.all([finishJob(), ...workloads.map((workload) => workload.finish())]);
}

/** Returns a name for which the show, the copy and the agent are in the lower shards. */
export function nameInFirstHalf(prefix: string): string {
  const highestShard = (name: string) =>
    Math.max(shardOf('show', name), shardOf('copy', `${name}-table`), shardOf('agent', name));
  return range(999)
    .map((n) => prefix + n)
    .find((name) => highestShard(name) < shardCount / 2)!;
}

/** Returns the accounts of the activities that `runPatterns` keeps running during its fault. */
export function heldAccounts({ ledger }: World, name: string): Account[] {
  return ['order0', 'table', 'question', 'tenant'].map((it) => ledger.account(`${name}-${it}`));
}
