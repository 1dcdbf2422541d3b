/** Shows the servers and the bank's ledger, as `main.js` reports them. The app does not need it. */
import { useEffect, useState } from 'react';
import { euros } from './session.js';

export function Backstage() {
  const [{ servers, payouts }, setDemo] = useState({ servers: [], payouts: [] });
  useEffect(() => {
    const load = async () => setDemo(await (await fetch('/demo')).json());
    const timer = setInterval(() => void load().catch(() => {}), 500);
    return () => clearInterval(timer);
  }, []);
  const leader = servers.find(({ role }) => role === 'leader');
  return (
    <aside>
      <section aria-label="Servers">
        <h2>Servers</h2>
        <ul>
          {servers.map(({ id, role }) => (
            <li key={id}>
              {id} <span className={`badge ${String(role)}`}>{role}</span>
            </li>
          ))}
        </ul>
        <p className="hint">Kill the leader at any time, even during a payout:</p>
        <code>{leader ? `kill -9 ${leader.pid}` : 'there is no leader'}</code>
      </section>
      <section aria-label="Bank">
        <h2>Bank</h2>
        {payouts.length === 0 && <p className="hint">No payouts yet.</p>}
        <ul>
          {payouts.map(({ receipt, cents, requests }) => (
            <li key={receipt}>
              <span>
                {receipt} {requests > 1 && <small>requested {requests} times</small>}
              </span>
              <b>{euros(cents)}</b>
            </li>
          ))}
        </ul>
      </section>
    </aside>
  );
}
