import { expect, it } from 'vitest';
import { metricsPage } from './metricsPage.js';

it('lists metrics with their full name, type and description', () => {
  const page = metricsPage();
  expect(page).toContain('| `raftchart_term` | gauge | The current term. |\n');
  expect(page).toContain('| `raftchart_elections_total` | counter | ');
  expect(page).toContain('| `raftchart_sync_duration_seconds` | histogram | ');
  expect(page).toContain('| `raftchart_process_heap_bytes` | gauge | ');
});
