/**
 * Browser-side scenarios for `react.all.e2e.test.ts`. Each mounts components under StrictMode, checks
 * what they render, and may return the number of active subscriptions.
 */
import { useActor, useActorRef, useSelector } from '@xstate/react';
import { createCluster, replicate } from 'raftchart';
import { StrictMode, useEffect, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { assign, createActor, setup } from 'xstate';

const door = setup({}).createMachine({
  context: ({ input }) => ({ key: input.key, opened: 0 }),
  initial: 'shut',
  states: {
    shut: {
      on: {
        open: { target: 'open', actions: assign({ opened: ({ context }) => context.opened + 1 }) },
        brick: 'bricked',
      },
    },
    open: { on: { shut: 'shut' } },
    bricked: { type: 'final' },
  },
});

const machines = replicate({ door });
const clusterPromise = createCluster({ servers: 3, stateMachine: machines });
let followers = 0;

function countFollower() {
  followers++;
  let isReleased = false;
  return () => {
    if (!isReleased) followers--;
    isReleased = true;
  };
}

/** A connection that counts subscriptions. A symbol in a query accesses a server's instances. */
function here(cluster) {
  const servers = [...cluster.servers].map(([id, server]) => {
    const query = (request, options) => {
      const [symbol] = Object.getOwnPropertySymbols(request);
      const onInstances = (watchable) => request[symbol](withFollowerCount(watchable));
      return server.query(
        symbol === undefined ? request : { ...request, [symbol]: onInstances },
        options,
      );
    };
    return [id, { propose: true, query }];
  });
  return { ...elsewhere(cluster), servers: new Map(servers) };
}

function withFollowerCount(watchable) {
  return {
    observe(...args) {
      const cancel = watchable.observe(...args);
      const release = countFollower();
      return () => {
        release();
        cancel();
      };
    },
  };
}

/** A connection that behaves like a remote client: it has no local servers, and long-polls. */
function elsewhere(cluster) {
  return {
    execute: (command, options) => cluster.execute(command, options),
    query: (query, options) => cluster.query(query, options),
    watch: (query, options) => cluster.watch(query, options).finally(countFollower()),
  };
}

let keyCount = 0;

/** Starts a door, and returns its key. */
async function newKey() {
  const key = `door ${++keyCount}`;
  await machines.actor(await clusterPromise, 'door', key).start();
  return key;
}

function mount(element) {
  const container = document.createElement('div');
  document.body.append(container);
  const root = createRoot(container);
  root.render(<StrictMode>{element}</StrictMode>);
  const waitForText = async (text) => {
    await eventually(
      () => container.textContent === text,
      () => `${container.textContent}, not ${text}`,
    );
  };
  return {
    until: waitForText,
    click: () => container.querySelector('button').click(),
    unmount: async () => {
      root.unmount();
      container.remove();
      await eventually(
        () => followers === 0,
        () => `${followers} followers, not 0`,
      );
    },
  };
}

async function eventually(condition, describeFailure) {
  const endMs = performance.now() + 10_000;
  while (!condition()) {
    if (performance.now() > endMs) throw new Error(describeFailure());
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

function WithUseActor({ logic }) {
  const [snapshot, send] = useActor(logic);
  const { value, context } = snapshot;
  return <button onClick={() => send({ type: 'open' })}>{`${value} ${context.opened};`}</button>;
}

function WithUseActorRef({ logic }) {
  const ref = useActorRef(logic);
  const value = useSelector(ref, (snapshot) => snapshot.value);
  return <button onClick={() => ref.send({ type: 'open' })}>{`${value};`}</button>;
}

function Opened({ actor }) {
  return `${useSelector(actor, ({ context }) => context.opened)};`;
}

const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));

/** Each scenario takes a connection, and throws if a check fails. */
const scenarios = {
  async strictMode() {
    let mounts = 0;
    function Counting() {
      useEffect(() => {
        mounts++;
      }, []);
      return 'mounted';
    }
    const { until: waitForText, unmount } = mount(<Counting />);
    await waitForText('mounted');
    await eventually(
      () => mounts === 2,
      () => `${mounts} mounts, not 2`,
    );
    await unmount();
  },

  async useActor(cluster) {
    const logic = machines.actor(cluster, 'door', await newKey());
    const { until: waitForText, click, unmount } = mount(<WithUseActor logic={logic} />);
    await waitForText('shut 0;');
    click();
    await waitForText('open 1;');
    await logic.execute({ type: 'shut' });
    await waitForText('shut 1;');
    const mountedFollowers = followers;
    await unmount();
    return { mountedFollowers };
  },

  async useActorRef(cluster) {
    const logic = machines.actor(cluster, 'door', await newKey());
    const { until: waitForText, click, unmount } = mount(<WithUseActorRef logic={logic} />);
    await waitForText('shut;');
    click();
    await waitForText('open;');
    const mountedFollowers = followers;
    await unmount();
    return { mountedFollowers };
  },

  async mountedAgain(cluster) {
    const logic = machines.actor(cluster, 'door', await newKey());
    for (const round of [0, 1, 2]) {
      const { until: waitForText, unmount } = mount(<WithUseActor logic={logic} />);
      await waitForText(`shut ${round};`);
      await logic.execute({ type: 'open' });
      await waitForText(`open ${round + 1};`);
      await unmount();
      await logic.execute({ type: 'shut' });
    }
  },

  async manyActorsOfOneLogic(cluster) {
    const logic = machines.actor(cluster, 'door', await newKey());
    const { until: waitForText, unmount } = mount(
      times(50, (i) => <WithUseActor key={i} logic={logic} />),
    );
    await waitForText('shut 0;'.repeat(50));
    await logic.execute({ type: 'open' });
    await waitForText('open 1;'.repeat(50));
    const mountedFollowers = followers;
    await unmount();
    return { mountedFollowers };
  },

  async manySelectorsOfOneActor(cluster) {
    const logic = machines.actor(cluster, 'door', await newKey());
    const actor = createActor(logic).start();
    const { until: waitForText, unmount } = mount(
      times(50, (i) => <Opened key={i} actor={actor} />),
    );
    await waitForText('0;'.repeat(50));
    actor.send({ type: 'open' });
    await waitForText('1;'.repeat(50));
    const mountedFollowers = followers;
    actor.stop();
    await unmount();
    return { mountedFollowers };
  },

  async logicMadeAtEachRender(cluster) {
    const key = await newKey();
    const Inline = () => <WithUseActor logic={machines.actor(cluster, 'door', key)} />;
    const { until: waitForText, click, unmount } = mount(<Inline />);
    await waitForText('shut 0;');
    click();
    await waitForText('open 1;');
    await unmount();
  },

  async otherKey(cluster) {
    const keys = [await newKey(), await newKey()];
    const logics = keys.map((key) => machines.actor(cluster, 'door', key));
    await logics[1].execute({ type: 'open' });
    let show;
    function Chosen() {
      const [number, setNumber] = useState(0);
      show = setNumber;
      return <WithUseActor key={keys[number]} logic={logics[number]} />;
    }
    const { until: waitForText, unmount } = mount(<Chosen />);
    await waitForText('shut 0;');
    show(1);
    await waitForText('open 1;');
    const mountedFollowers = followers;
    show(0);
    await waitForText('shut 0;');
    await unmount();
    return { mountedFollowers };
  },

  async final(cluster) {
    const logic = machines.actor(cluster, 'door', await newKey());
    const { until: waitForText, unmount } = mount(<WithUseActor logic={logic} />);
    await logic.execute({ type: 'brick' });
    await waitForText('bricked 0;');
    const late = mount(<WithUseActor logic={logic} />);
    await late.until('bricked 0;');
    await late.unmount();
    await unmount();
  },
};

const connectionKinds = { here, elsewhere };

globalThis.runScenario = async (name, where) => {
  const connection = connectionKinds[where](await clusterPromise);
  return scenarios[name](connection);
};
