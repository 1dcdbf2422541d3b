/** The page: the servers, the orders, and a log of recent events. */
import { useSyncExternalStore } from 'react';
import { Orders } from './orders.jsx';
import { Servers } from './servers.jsx';

/** @param {{ shop: import('./shop.js').Shop }} props */
export function Page({ shop }) {
  const { servers, orders, news } = useSyncExternalStore(shop.subscribe, shop.view);
  return (
    <>
      <header>
        <h1>A tea shop that outlives its leader</h1>
        <p>
          Three servers run inside this page. Each order is a statechart that lives on all of them,
          its timers as well. Kill the leader: nothing is lost, and every timer fires once.
        </p>
      </header>
      <main>
        <Servers shop={shop} servers={servers} />
        <Orders shop={shop} orders={orders} />
        <section aria-labelledby="news">
          <h2 id="news">What happened</h2>
          <ol className="news" aria-live="polite" reversed>
            {news.map(({ number, line }) => (
              <li key={number}>{line}</li>
            ))}
          </ol>
        </section>
      </main>
    </>
  );
}
