/** The list of orders. Each order is an actor, rendered with `useSelector`. */
import { useSelector } from '@xstate/react';

const teas = ['Sencha', 'Assam', 'Oolong', 'Rooibos'];

/**
 * @param {object} props
 * @param {import('./shop.js').Shop} props.shop
 * @param {readonly { key: string, actor: import('xstate').AnyActorRef }[]} props.orders
 */
export function Orders({ shop, orders }) {
  return (
    <section aria-labelledby="orders">
      <div className="heading">
        <h2 id="orders">Orders</h2>
        <p>Place one:</p>
        {teas.map((tea) => (
          <button type="button" key={tea} onClick={() => void shop.place(tea)}>
            {tea}
          </button>
        ))}
      </div>
      {orders.length === 0 && <p className="empty">No orders yet.</p>}
      <ul className="orders">
        {orders.toReversed().map(({ key, actor }) => (
          <Order key={key} shop={shop} orderKey={key} actor={actor} />
        ))}
      </ul>
    </section>
  );
}

function Order({ shop, orderKey, actor }) {
  const state = useSelector(actor, nameOfState);
  const item = useSelector(actor, ({ context }) => context.item);
  const journal = useSelector(actor, ({ context }) => context.journal) ?? [];
  const mayPay = useSelector(actor, (snapshot) => snapshot.can({ type: 'pay' }));
  return (
    <li className="order" data-state={state}>
      <h3>
        {item || '…'} <small>order {orderKey}</small>
      </h3>
      <p className="state">{state}</p>
      <Journal journal={journal} />
      <TimerBar state={state} since={journal.at(-1)?.atMs} delays={shop.delays} />
      {mayPay && (
        <div className="actions">
          <button type="button" onClick={() => void shop.send(orderKey, { type: 'pay' })}>
            Pay<span className="unseen"> order {orderKey}</span>
          </button>
          <button type="button" onClick={() => void shop.send(orderKey, { type: 'cancel' })}>
            Cancel<span className="unseen"> order {orderKey}</span>
          </button>
        </div>
      )}
    </li>
  );
}

function nameOfState({ value }) {
  if (typeof value === 'string') return value;
  // The actor has no state until the order exists.
  if (value.placed === undefined) return 'empty';
  return value.placed === 'reminded' ? 'reminded' : 'payment pending';
}

function Journal({ journal }) {
  return (
    <ol className="journal">
      {journal.map(({ step, atMs }) => (
        <li key={step}>
          {step} <time>{((atMs - journal[0].atMs) / 1_000).toFixed(1)} s</time>
        </li>
      ))}
    </ol>
  );
}

/** A progress bar for the next timer. `since` is log time, which is close to the local clock. */
function TimerBar({ state, since, delays: { remindMs, giveUpMs, packMs } }) {
  const timers = {
    'payment pending': ['until a reminder', remindMs],
    reminded: ['until it is cancelled', giveUpMs - remindMs],
    paid: ['until it is shipped', packMs],
  };
  const timer = timers[state];
  if (timer === undefined) return null;
  const [label, ms] = timer;
  const elapsedMs = Date.now() - since;
  const style = { animationDuration: `${ms}ms`, animationDelay: `${-elapsedMs}ms` };
  return (
    <div className="waiting">
      <span>{label}</span>
      <b key={state} style={style} />
    </div>
  );
}
