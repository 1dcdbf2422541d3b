import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { stringifyWithRawJson } from '../../../../actors/wire/rawJson.js';
import type { Instances } from '../../instances.js';
import { encodeVersions, newestSemantics } from '../../model/semanticsVersions.js';
import { replicate } from '../../replicate.js';
import { reply } from '../../step/messages/reply.js';

const store = assign(({ event }: any) => ({ data: event.data }));
const m = createMachine({
  on: { set: { actions: store }, ask: { actions: [store, reply('"é')] } },
});

// Sessions keep these bytes, so all servers must agree on them.
it.each([1, 2])('results from stored texts equal the parsed ones, at version %i', (version) => {
  const [parsed, unparsed] = [false, true].map((isJson) => {
    const instances = replicate({ m }, { version })('s1') as unknown as Instances;
    if (isJson) instances.useJsonResults();
    let index = 0;
    const apply = (command: object) =>
      instances.apply(command as never, { index: ++index, term: 1, at: 2e12, random: () => 0 });
    apply({ duty: 'upgrade', release: encodeVersions({ release: 0, rules: newestSemantics }) });
    const target = { machine: 'm', key: 'k', release: version };
    const results = [
      '\u0000raw',
      { b: '\ud800', 1: 2 },
      'x'.repeat(2_000),
      'é'.repeat(3_000),
      `${'é'.repeat(3_000)}😀`,
    ].flatMap((data) =>
      ['set', 'ask', 'unknown'].flatMap((type) => [
        apply({ ...target, event: { type, data } }),
        apply({ ...target, duty: 'send', id: type, events: [{ type, data }] }),
      ]),
    );
    return stringifyWithRawJson([results, instances.query({ ...target, watch: true, after: 1 })]);
  });
  expect(unparsed).toBe(parsed);
  expect(parsed).toContain('replyJson');
});
