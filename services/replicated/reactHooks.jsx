/**
 * Browser-side scenarios for `react.e2e.test.ts`. Each mounts components under StrictMode, checks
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
        open: {
          target: 'open',
          actions: assign({ opened: ({ context }) => context.opened + 1 }),
        },
        brick: 'bricked',
      },
    },
    open: { on: { shut: 'shut' } },
    bricked: { type: 'final' },
  },
});

const machines = replicate({ door });
const starting = createCluster({ servers: 3, stateMachine: machines });
/** The current number of subscriptions to instances. */
let followers = 0;

/** Counts a subscription until the returned function is called. */
function countFollower() {
  followers++;
  let isOver = false;
  return () => {
    if (!isOver) followers--;
    isOver = true;
  };
}

/**
 * A connection to the in-page servers that counts subscriptions. A symbol in a query requests
 * direct access to a server's instances.
 */
function here(cluster) {
  const servers = [...cluster.servers].map(([id, server]) => {
    const query = (asked, options) => {
      const [symbol] = Object.getOwnPropertySymbols(asked);
      const look = (watchable) => asked[symbol](counting(watchable));
      return server.query(symbol === undefined ? asked : { ...asked, [symbol]: look }, options);
    };
    return [id, { propose: true, query }];
  });
  return { ...elsewhere(cluster), servers: new Map(servers) };
}

function counting(watchable) {
  return {
    observe(...words) {
      const cancel = watchable.observe(...words);
      const forget = countFollower();
      return () => {
        forget();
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

let made = 0;
const newKey = () => `door ${++made}`;

function mounted(element) {
  const place = document.createElement('div');
  document.body.append(place);
  const root = createRoot(place);
  root.render(<StrictMode>{element}</StrictMode>);
  const until = async (text) => {
    await eventually(
      () => place.textContent === text,
      () => `${place.textContent}, not ${text}`,
    );
  };
  return {
    until,
    click: () => place.querySelector('button').click(),
    unmount: async () => {
      root.unmount();
      place.remove();
      await eventually(
        () => followers === 0,
        () => `${followers} followers, not 0`,
      );
    },
  };
}

async function eventually(isSo, instead) {
  const endMs = performance.now() + 10_000;
  while (!isSo()) {
    if (performance.now() > endMs) throw new Error(instead());
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}

function ByActor({ logic }) {
  const [snapshot, send] = useActor(logic);
  const { value, context } = snapshot;
  return <button onClick={() => send({ type: 'open' })}>{`${value} ${context.opened};`}</button>;
}

function ByActorRef({ logic }) {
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
    const { until, unmount } = mounted(<Counting />);
    await until('mounted');
    await eventually(
      () => mounts === 2,
      () => `${mounts} mounts, not 2`,
    );
    await unmount();
  },

  async useActor(cluster) {
    const logic = machines.actor(cluster, 'door', newKey());
    const { until, click, unmount } = mounted(<ByActor logic={logic} />);
    await until('shut 0;');
    click();
    await until('open 1;');
    await logic.execute({ type: 'shut' });
    await until('shut 1;');
    const mountedFollowers = followers;
    await unmount();
    return { mountedFollowers };
  },

  async useActorRef(cluster) {
    const logic = machines.actor(cluster, 'door', newKey());
    const { until, click, unmount } = mounted(<ByActorRef logic={logic} />);
    await until('shut;');
    click();
    await until('open;');
    const mountedFollowers = followers;
    await unmount();
    return { mountedFollowers };
  },

  async mountedAgain(cluster) {
    const logic = machines.actor(cluster, 'door', newKey());
    for (const turn of [0, 1, 2]) {
      const { until, unmount } = mounted(<ByActor logic={logic} />);
      await until(`shut ${turn};`);
      await logic.execute({ type: 'open' });
      await until(`open ${turn + 1};`);
      await unmount();
      await logic.execute({ type: 'shut' });
    }
  },

  async manyActorsOfOneLogic(cluster) {
    const logic = machines.actor(cluster, 'door', newKey());
    const { until, unmount } = mounted(times(50, (i) => <ByActor key={i} logic={logic} />));
    await until('shut 0;'.repeat(50));
    await logic.execute({ type: 'open' });
    await until('open 1;'.repeat(50));
    const mountedFollowers = followers;
    await unmount();
    return { mountedFollowers };
  },

  async manySelectorsOfOneActor(cluster) {
    const logic = machines.actor(cluster, 'door', newKey());
    const actor = createActor(logic).start();
    const { until, unmount } = mounted(times(50, (i) => <Opened key={i} actor={actor} />));
    await until('0;'.repeat(50));
    actor.send({ type: 'open' });
    await until('1;'.repeat(50));
    const mountedFollowers = followers;
    actor.stop();
    await unmount();
    return { mountedFollowers };
  },

  async logicMadeAtEachRender(cluster) {
    const key = newKey();
    const Inline = () => <ByActor logic={machines.actor(cluster, 'door', key)} />;
    const { until, click, unmount } = mounted(<Inline />);
    await until('shut 0;');
    click();
    await until('open 1;');
    await unmount();
  },

  async otherKey(cluster) {
    const keys = [newKey(), newKey()];
    const logics = keys.map((key) => machines.actor(cluster, 'door', key));
    await logics[1].execute({ type: 'open' });
    let show;
    function Chosen() {
      const [number, setNumber] = useState(0);
      show = setNumber;
      return <ByActor key={keys[number]} logic={logics[number]} />;
    }
    const { until, unmount } = mounted(<Chosen />);
    await until('shut 0;');
    show(1);
    await until('open 1;');
    const mountedFollowers = followers;
    show(0);
    await until('shut 0;');
    await unmount();
    return { mountedFollowers };
  },

  async final(cluster) {
    const logic = machines.actor(cluster, 'door', newKey());
    const { until, unmount } = mounted(<ByActor logic={logic} />);
    await logic.execute({ type: 'brick' });
    await until('bricked 0;');
    const late = mounted(<ByActor logic={logic} />);
    await late.until('bricked 0;');
    await late.unmount();
    await unmount();
  },
};

const places = { here, elsewhere };

globalThis.runScenario = async (name, where) => {
  const connection = places[where](await starting);
  return scenarios[name](connection);
};
