/** Prometheus metrics for one server. */
export class Metrics {
  #server;
  /** The number of events of each type since the server started. */
  #eventCounts = new Map();

  constructor(server) {
    this.#server = server;
    server.events$.subscribe(({ type }) => {
      this.#eventCounts.set(type, (this.#eventCounts.get(type) ?? 0) + 1);
    });
  }

  /** Returns the metrics in Prometheus's text format. */
  text() {
    const status = this.#server.status();
    const { role, term, commitIndex, lastApplied, lastIndex, baseIndex, sessions, disk } = status;
    const lines = [
      ...formatMetric('role', 'gauge', 'The role of this server.', [[`{role="${role}"}`, 1]]),
      ...formatMetric('term', 'gauge', 'The current term.', [['', term]]),
      ...formatMetric('commit_index', 'gauge', 'The highest committed index.', [['', commitIndex]]),
      ...formatMetric('last_applied', 'gauge', 'The highest applied index.', [['', lastApplied]]),
      ...formatMetric('log_entries', 'gauge', 'Entries in the log.', [['', lastIndex - baseIndex]]),
      ...formatMetric('sessions', 'gauge', 'Open client sessions.', [['', sessions]]),
      ...formatMetric('disk', 'gauge', 'The condition of the disk.', [
        [`{condition="${disk}"}`, 1],
      ]),
      ...formatMetric(
        'events_total',
        'counter',
        'Server events since the start, by type.',
        [...this.#eventCounts].map(([type, count]) => [`{type="${type}"}`, count]),
      ),
    ];
    return `${lines.join('\n')}\n`;
  }
}

function formatMetric(name, type, help, samples) {
  return [
    `# HELP raftchart_${name} ${help}`,
    `# TYPE raftchart_${name} ${type}`,
    ...samples.map(([labels, value]) => `raftchart_${name}${labels} ${value}`),
  ];
}
