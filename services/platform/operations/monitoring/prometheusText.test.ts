import { expect, it } from 'vitest';
import { Histogram } from './histogram.js';
import { prometheusText } from './prometheusText.js';

it('a label value is escaped, and a metric without samples is left out', () => {
  const samples = [{ labels: { group: 'a"b\\c\nd' }, value: Number.POSITIVE_INFINITY }];
  const text = prometheusText([
    { name: 'a', type: 'gauge', help: 'Help.', samples },
    { name: 'b', type: 'gauge', help: 'Help.', samples: [] },
  ]);
  expect(text).toBe('# HELP a Help.\n# TYPE a gauge\na{group="a\\"b\\\\c\\nd"} +Inf\n');
});

it('a histogram has cumulative buckets in seconds, which include their bounds', () => {
  const histogram = new Histogram();
  for (const ms of [1, 2, 59_997]) histogram.record(ms);
  const samples = [{ labels: {}, value: histogram.data() }];
  const lines = prometheusText([{ name: 'h', type: 'histogram', help: '', samples }]).split('\n');
  expect(lines).toEqual(
    expect.arrayContaining([
      'h_bucket{le="0.0005"} 0',
      'h_bucket{le="0.001"} 1',
      'h_bucket{le="10"} 2',
      'h_bucket{le="+Inf"} 3',
      'h_sum 60',
      'h_count 3',
    ]),
  );
});
