/** The tabs of one browser. All must see every change, and leave connections free for calls. */
import {
  machines,
  openRules,
  write,
} from '../../../services/replicated/testSupport/journal.fixture.js';
import {
  observe,
  VirtualWeb,
} from '../../../services/replicated/testSupport/virtualWeb.fixture.js';
import {
  type ClientScenario,
  check,
  checkEqual,
  until,
  type World,
} from '../actorSearch/clientWorld.js';

const tabCount = 5;

/** `longPolls` is the number of tabs that keep a connection open. */
const browsers = [
  { locks: 'granted', hidden: false, longPolls: 4 },
  { locks: 'granted', hidden: true, longPolls: 2 },
  { locks: 'denied', hidden: false, longPolls: 0 },
  { locks: 'absent', hidden: false, longPolls: tabCount },
  { locks: 'absent', hidden: true, longPolls: 0 },
] as const;

/** Web Locks with `ifAvailable`. A sandboxed frame is denied them. */
function createLocks(isDenied: boolean) {
  const held = new Set<string>();
  return {
    async request(name: string, _: object, run: (lock: object | null) => Promise<unknown>) {
      if (isDenied) throw new Error('SecurityError');
      if (held.has(name)) return run(null);
      held.add(name);
      return run({}).finally(() => held.delete(name));
    },
  };
}

export function tabScenario(): ClientScenario {
  const document = { hidden: false, baseURI: 'http://a/' };
  const navigator: { locks?: object | undefined } = {};

  async function browse(world: World): Promise<void> {
    const { cluster, connection, sleep, below } = world;
    for (const [n, { locks, hidden, longPolls }] of browsers.entries()) {
      document.hidden = hidden;
      navigator.locks = locks === 'absent' ? undefined : createLocks(locks === 'denied');
      const web = new VirtualWeb([cluster], { ...openRules, clock: cluster.clock }, below(2 ** 20));
      const stored = machines.actor(connection, 'journal', `k${n}`);
      const clients = Array.from({ length: tabCount }, () => web.client());
      const tabs = clients.map((client) => observe(client.actor('journal', `k${n}`)));
      for (const line of ['first', 'second']) {
        await stored.execute(write(line));
        const isSeen = () =>
          tabs.every(({ actor }) => actor.getSnapshot().context.lines?.at(-1) === line);
        await until(world, isSeen, 'each tab sees a line');
      }
      await sleep(100);
      const requestCount = web.requests.length;
      await sleep(500);
      check(web.requests.length - requestCount <= tabCount, 'idle tabs poll without a pause');
      await until(world, () => web.openRequestCount === longPolls, `${longPolls} tabs long-poll`);
      checkEqual('the errors', [...web.errors, ...tabs.flatMap(({ errors }) => errors)], []);
      await stored.forget();
      const hasEnded = () => tabs.every(({ errors }) => errors.length === 1);
      await until(world, hasEnded, 'each tab learns that its instance is gone');
      for (const client of clients) client.close();
    }
  }

  return {
    stateMachine: machines,
    servers: 1,
    globals: { document, navigator },
    programs: { 'Tabs Share Their Connections': browse },
  };
}
