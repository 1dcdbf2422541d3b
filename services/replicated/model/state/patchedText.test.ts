import { expect, it, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { attachSearch } from '../../leader/searchHooks.js';
import { replicate } from '../../replicate.js';
import { InstantGroup } from '../../testSupport/instantGroup.fixture.js';
import { stateJson } from '../../testSupport/stores.fixture.js';
import { fieldsAt } from '../packing/jsonRanges.js';
import { createPatch } from '../packing/textPatch.js';
import { copyWith, PatchedText, patchedOf, patchText, textIn, withText } from './patchedText.js';

const json = stateJson('é😀'.repeat(6_000));

it('a copy of a holder has no stale text, and only `copyWith` keeps the patched form', () => {
  const text = PatchedText.of(json);
  const holder = withText({ n: 1 }, text);
  expect([textIn({ ...holder }), textIn({ ...holder, text: '{}' })]).toEqual([json, '{}']);
  expect(patchedOf(copyWith(holder, { n: 2 }))).toBe(text);
  expect({ ...copyWith(holder, { n: 2 }) }).toEqual({ n: 2, text: json });
  expect(() => Object.assign(holder, { text: '{}' })).toThrow(TypeError);
});

it('the end of a list is known after a patch only if the patch has left the list alone', () => {
  const lines = Array.from({ length: 2_000 }, (_, id) => ({ id, note: 'é😀' }));
  const before = JSON.stringify({ count: 9, lines });
  const text = PatchedText.of(before) as PatchedText;
  fieldsAt(before, 0, text);
  const knownEndAfter = (value: object) => {
    const after = JSON.stringify(value);
    const end = (text.patched(createPatch(before, after)) as PatchedText).endOf(after.indexOf('['));
    return end && after.slice(end - 2);
  };
  expect(knownEndAfter({ count: 10, lines, last: 1 })).toBe('}],"last":1}');
  for (const changed of [[...lines, 1], lines.slice(0, -1), lines.with(900, { id: 0, note: '' })])
    expect(knownEndAfter({ count: 9, lines: changed })).toBeUndefined();
});

it('a text with a lone surrogate stays a string', () => {
  const cut = json.indexOf('😀') + 1;
  const patched = patchText(json, [0, cut, cut + 1, json.length]);
  expect(patched).toBe(json.slice(0, cut) + json.slice(cut + 1));
});

it('a follower applies an event to an indexed long state without building its string', () => {
  const m = createMachine({
    context: { notes: 'é😀'.repeat(6_000), count: 0 },
    on: { add: { actions: assign({ count: ({ context }) => context['count'] + 1 }) } },
  });
  const group = new InstantGroup(replicate({ m }, { indexes: { m: ['count'] } }), 2);
  for (let n = 0; n < 2; n++) group.send('k', 'add');
  const { store } = group.members.get('s2')!.instances[attachSearch]();
  const toString = vi.spyOn(PatchedText.prototype, 'toString');
  const before = patchedOf(store.get('m/k'));
  group.send('k', 'add');
  const built = [...toString.mock.contexts];
  toString.mockRestore();
  const after = patchedOf(store.get('m/k'))!;
  expect(built.filter((text) => text === before || text === after).length).toBe(0);
  expect(after.toString()).toContain('"count":3');
});
