/** The servers of the cluster: their roles, their progress, and buttons to kill or restart them. */

const entriesShown = 20;
const roleSymbols = { leader: '◆', follower: '●', stopped: '✕' };
const roleLabels = { preCandidate: 'pre-candidate', stopped: 'dead' };

/**
 * @param {object} props
 * @param {import('./shop.js').Shop} props.shop
 * @param {readonly import('raftchart').Status[]} props.servers
 */
export function Servers({ shop, servers }) {
  const leader = servers.find(({ role }) => role === 'leader');
  const running = servers.filter(({ role }) => role !== 'stopped');
  const newest = servers.reduce((max, { lastApplied }) => Math.max(max, lastApplied ?? 0), 0);
  const hasMajority = running.length > servers.length / 2;
  return (
    <section aria-labelledby="servers">
      <div className="heading">
        <h2 id="servers">Servers</h2>
        <p role="status">
          {leader !== undefined && `${leader.id} leads`}
          {leader === undefined &&
            (hasMajority ? 'an election is in progress' : 'no majority: nothing can be committed')}
        </p>
        <button
          type="button"
          className="strong"
          disabled={leader === undefined}
          onClick={() => void shop.stop(leader.id)}
        >
          Kill the leader
        </button>
      </div>
      <ul className="servers">
        {servers.map((server) => (
          <Server key={server.id} shop={shop} server={server} newest={newest} />
        ))}
      </ul>
    </section>
  );
}

function Server({ shop, server, newest }) {
  const { id, role, term = 0, commitIndex = 0, lastApplied = 0 } = server;
  const isDead = role === 'stopped';
  return (
    <li className="server" data-role={role}>
      <h3>
        <span aria-hidden="true">{roleSymbols[role] ?? '◐'}</span> {id}
        <small>{roleLabels[role] ?? role}</small>
      </h3>
      <dl>
        <Statistic name="term" value={term} />
        <Statistic name="commit index" value={commitIndex} />
        <Statistic name="last applied" value={lastApplied} />
      </dl>
      <div className="foot">
        <Entries applied={lastApplied} newest={newest} />
        <button
          type="button"
          aria-label={`${isDead ? 'Restart' : 'Kill'} ${id}`}
          onClick={() => (isDead ? shop.restart(id) : shop.stop(id))}
        >
          {isDead ? 'Restart' : 'Kill'}
        </button>
      </div>
    </li>
  );
}

function Statistic({ name, value }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  );
}

/** The newest log entries, lit if this server has applied them. */
function Entries({ applied, newest }) {
  const first = Math.max(1, newest - entriesShown + 1);
  const indexes = Array.from({ length: entriesShown }, (_, i) => first + i);
  return (
    <div className="entries" aria-hidden="true">
      {indexes.map((index) => (
        <i key={index} data-applied={index <= applied} />
      ))}
    </div>
  );
}
