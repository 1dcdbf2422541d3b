/** Prometheus metrics for one server. */
export class Metrics {
  #server;
  /** The number of events of each type since the server started. */
  #events = new Map();

  constructor(server) {
    this.#server = server;
    server.events$.subscribe(({ type }) => {
      this.#events.set(type, (this.#events.get(type) ?? 0) + 1);
    });
  }

  /** Returns the metrics in Prometheus's text format. */
  text() {
    const status = this.#server.status();
    const { role, term, commitIndex, lastApplied, lastIndex, baseIndex, sessions, disk } = status;
    const lines = [
      ...metric('role', 'gauge', 'The role of this server.', [[`{role="${role}"}`, 1]]),
      ...metric('term', 'gauge', 'The current term.', [['', term]]),
      ...metric('commit_index', 'gauge', 'The highest committed index.', [['', commitIndex]]),
      ...metric('last_applied', 'gauge', 'The highest applied index.', [['', lastApplied]]),
      ...metric('log_entries', 'gauge', 'Entries in the log.', [['', lastIndex - baseIndex]]),
      ...metric('sessions', 'gauge', 'Open client sessions.', [['', sessions]]),
      ...metric('disk', 'gauge', 'The condition of the disk.', [[`{condition="${disk}"}`, 1]]),
      ...metric(
        'events_total',
        'counter',
        'Server events since the start, by type.',
        [...this.#events].map(([type, count]) => [`{type="${type}"}`, count]),
      ),
    ];
    return `${lines.join('\n')}\n`;
  }
}

function metric(name, type, help, samples) {
  return [
    `# HELP raftchart_${name} ${help}`,
    `# TYPE raftchart_${name} ${type}`,
    ...samples.map(([labels, value]) => `raftchart_${name}${labels} ${value}`),
  ];
}
