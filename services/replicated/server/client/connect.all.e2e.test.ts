import { describe, expect, expectTypeOf, it, onTestFinished } from 'vitest';
import { assign, createActor, createMachine, setup, toPromise, waitFor } from 'xstate';
import { bootstrapServer } from '../../../../actors/bootstrap.js';
import { createClient } from '../../../../actors/client/createClient.js';
import { directoryStore } from '../../../../actors/store/nodeDirectoryStore.js';
import { createAuthority } from '../../../../actors/testSupport/nodeTlsCertificates.fixture.js';
import { tcpClientPort } from '../../../../actors/transport/tcp/nodeTcpClientPort.js';
import { redisClient } from '../../../../cli/testSupport/processes.fixture.js';
import { eventually } from '../../../../testSupport/eventually.js';
import { kvServer } from '../../../kv/service/nodeKvServer.js';
import { replicate } from '../../replicate.js';
import { devServer } from '../dev/nodeDevServer.js';
import {
  localServer,
  patient,
  singleMember,
  stoppedLater,
  temporaryFolder,
} from '../testSupport/localServer.fixture.js';
import { connect } from './nodeConnect.js';

const cart = setup({
  types: { context: {} as { count: number }, events: {} as { type: 'add' | 'hold' | 'close' } },
}).createMachine({
  context: { count: 0 },
  initial: 'open',
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
  states: { open: { on: { hold: 'held', close: 'closed' } }, held: {}, closed: { type: 'final' } },
});
const machines = replicate({ cart }, { storedAs: { cart: 'basket' }, create: { cart: true } });
const keys = Array.from({ length: 40 }, (_, number) => `c${number}`);

const changePlan = (adminPort: number) => {
  const redis = redisClient(adminPort);
  return (change: object) => redis.call('RAFTCHART', 'PLAN', JSON.stringify(change));
};

describe('connect', () => {
  it('follows instances into a group that joins, and out of its first group', async () => {
    const first = await localServer(machines);
    const client = stoppedLater(
      await connect<typeof machines>(`s1=${first.address}`, { ...patient, watchesMax: 8 }),
    );
    const actors = keys.map((key) => createActor(client.actor('cart', key)).start());
    const addToAll = async (count: number) => {
      await Promise.all(
        keys.map((key) => client.actor('cart', key).execute({ type: 'add' }, patient)),
      );
      await Promise.all(
        actors.map((actor) => waitFor(actor, ({ context }) => context.count === count)),
      );
      expect((await client.count(patient)).byMachine).toEqual({ cart: 40 });
      expect((await machines.list(client, patient)).instances).toHaveLength(40);
    };
    await addToAll(1);

    const second = await localServer(machines, { cluster: 'shop/2' });
    const plan = changePlan(first.adminPort);
    await eventually(() => plan({ type: 'join', groups: { 'shop/2': [second.address] } }));
    const redis = redisClient(first.adminPort);
    await eventually(async () => {
      const { groups } = JSON.parse((await redis.call('RAFTCHART', 'SHARDS')) as string);
      expect(groups).toMatchObject([{ slots: 128 }, { slots: 128 }]);
    });
    await addToAll(2);
    // Concurrent events on a server's own connection go to both groups as well.
    const onServer = (key: string) =>
      machines.actor(first.server, 'cart', key).execute({ type: 'hold' }, patient);
    await onServer('c0');
    await Promise.all(keys.slice(1).map(onServer));

    await eventually(() => plan({ type: 'leave', groups: ['shop'] }));
    await first.server.stopped;
    await addToAll(3);
  });

  it('reaches a development server on its one port, across a reload', async () => {
    const options = { folder: temporaryFolder(), port: 0 };
    const server = stoppedLater(await devServer(replicate({ cart }), options));
    const client = stoppedLater(await connect<typeof machines>(server.url!, patient));
    const logic = client.actor('cart', 'ann');
    const ended = toPromise(createActor(logic).start());
    await logic.start(patient);
    await logic.execute({ type: 'add' }, patient);
    await devServer(replicate({ cart }), options);
    const { snapshot } = await logic.execute({ type: 'close' }, patient);
    await ended;
    expectTypeOf(snapshot.context).toEqualTypeOf<{ count: number }>();
    expectTypeOf(snapshot).not.toHaveProperty('can');
    expect([snapshot.matches('closed'), snapshot.context]).toEqual([true, { count: 1 }]);
    expect((await fetch(`${server.url}/live`)).status).toBe(200);
    await expect(client.list({ machine: 'kart' as never })).rejects.toThrow('known machines: cart');
  });

  it('uses TLS and a token for every group, and names what is wrong with them', async () => {
    const authority = createAuthority('shop');
    const tls = { ca: authority.cert };
    const own = authority.issue({ uris: ['raftchart://shop/s1'] });
    const { address } = await localServer(machines, {
      groups: 2,
      tls: { ...tls, ...own },
      clientToken: 'secret',
      password: 'for the admin port',
    });
    const options = { ...patient, tls, cluster: 'shop', token: 'secret' };
    await expect(connect(address, { ...options, token: 'guess' })).rejects.toThrow(
      'token is wrong',
    );
    await expect(connect(address, { ...options, cluster: 'bank' })).rejects.toThrow('certificate');
    const distrust = await connect(address, {
      ...options,
      tls: { ca: createAuthority('other').cert },
    }).catch((error) => error);
    expect([distrust.code, distrust.message]).toEqual([
      undefined,
      expect.stringContaining('certificate'),
    ]);
    const client = stoppedLater(await connect([address], options));
    await eventually(async () => expect(await client.connections!()).toHaveLength(2));
    await Promise.all(keys.map((key) => client.actor('cart', key).start(patient)));
    expect((await client.count(patient)).total).toBe(40);
  });

  it('shows a state that the machines of the client lack, and so does every list', async () => {
    const { server, address } = await localServer(machines);
    const older = replicate({ basket: createMachine({ initial: 'open', states: { open: {} } }) });
    const client = stoppedLater(await connect(address, patient));
    await older.actor(client, 'basket', 'ann').start(patient);
    const { snapshot } = await older
      .actor(client, 'basket', 'bob')
      .execute({ type: 'hold' }, patient);
    expect([snapshot.value, snapshot.can({ type: 'add' })]).toEqual(['held', false]);
    const { instances } = await older.list(server, patient);
    expect(instances.map((instance) => instance.snapshot.value)).toEqual(['open', 'held']);
  });

  it('has its payloads converted or rejected according to its version', async () => {
    const book = { actions: assign({ cents: ({ event }) => event['amount'] }) };
    const events = { book: (old: any) => ({ ...old, amount: 100 * old.amount }) };
    const ledger = createMachine({ on: { book } });
    const { address } = await localServer(
      replicate({ ledger }, { version: 2, migratePayloads: { ledger: { events } } }),
    );
    const bookAs = async (version: number | undefined) => {
      const client = stoppedLater(await connect(address, { ...patient, version }));
      const logic = client.actor('ledger', 'k');
      return (await logic.execute({ type: 'book', amount: 5 }, patient)).snapshot.context;
    };
    expect([await bookAs(1), await bookAs(2)]).toEqual([{ cents: 500 }, { cents: 5 }]);
    for (const version of [undefined, 3])
      await expect(bookAs(version)).rejects.toMatchObject({ reason: 'unfit', outcome: 'notDone' });
    await expect(bookAs(0)).rejects.toThrow(RangeError);
  });

  it('refuses a group of keys, which cannot share a cluster with machines either', async () => {
    const startStore = async (cluster: string) => {
      const options = await singleMember(cluster);
      const { folder, adminPort, ...member } = options;
      await bootstrapServer({ ...member, store: directoryStore(folder) });
      const store = kvServer({ ...member, folder, redisPort: adminPort });
      await new Promise((resolve) => store.start(resolve));
      onTestFinished(() => new Promise<void>((resolve) => store.stop(resolve)));
      return { address: options.servers.s1, adminPort: options.adminPort };
    };
    const pairs = [
      [await startStore('shop'), await localServer(machines, { cluster: 'shop/2' })],
      [await localServer(machines), await startStore('shop/2')],
    ] as const;
    await expect(connect(pairs[0][0].address, patient)).rejects.toThrow('host no machines');
    for (const [{ adminPort }, { address }] of pairs) {
      const plan = changePlan(adminPort);
      const join = { type: 'join', groups: { 'shop/2': [address] } };
      await eventually(() => expect(plan(join)).rejects.toThrow('hosts another service'));
    }
  });
});

describe('a watch that its caller aborts', () => {
  it('is cancelled at the server, also before the handshake has ended', async () => {
    const { address } = await localServer(machines);
    const tcp = tcpClientPort({ cluster: 'shop', servers: [address], watchesMax: 1 });
    const responses: unknown[] = [];
    const request: typeof tcp.request = (call, done) =>
      tcp.request(call, (response) => responses.push(response) && done(response));
    const client = stoppedLater(
      createClient<never, never, object>({ port: { request, close: (done) => tcp.close(done) } }),
    );
    for (const count of [1, 2]) {
      const controller = new AbortController();
      const watch = client.watch(
        { machine: 'basket', key: 'ann', watch: true, after: 0 },
        controller,
      );
      controller.abort(new Error('enough'));
      await expect(watch).rejects.toThrow('enough');
      await eventually(() => expect(responses).toHaveLength(count));
      expect(responses.at(-1)).toEqual({ type: 'threw', message: 'the watch was cancelled' });
    }
  });
});
