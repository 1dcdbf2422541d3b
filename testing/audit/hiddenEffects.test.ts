import { runInThisContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { createActor, createMachine } from 'xstate';
import { effectOf } from './hiddenEffects.js';
import { Closures } from './nodeClosures.js';

const self = createActor(createMachine({}));
const context = { id: 'a', tags: ['x'], items: [{ count: 1 }], fixed: Object.freeze({ max: 1 }) };
const args = [
  { context, event: { type: 'go', data: {} }, self, system: self.system },
  context.tags,
];
// The sources are texts, so that no compiler changes their syntax.
const mayAffect = (source: string) =>
  effectOf(runInThisContext(`(${source})`), args, [context], new Closures()) !== 'none';

describe('code that does not run', () => {
  it.each([
    '({ context }) => { const { tags } = context; tags.push(1); }',
    '({ context: c }) => { const d = c; d.id += 1; }',
    '({ context }) => add(context.tags)',
    '({ context }) => add({ context })',
    '({ context }) => add({ ...context })',
    '({ context }) => console.log(add(context))',
    '({ context }) => context.items.forEach((item) => item.count++)',
    '({ context }) => { [context.id] = pair; }',
    '({ context }) => { context[key] = 1; }',
    '({ context }) => { delete context.id; }',
    `({ context }) => \`it's \${context.tags.pop()}, isn't it\``,
    `({ context }) => /'/.test(context.tags?.pop?.() + '')`,
    '({ self: me }) => later(() => me.send(event))',
    '({ system }) => notify({ system })',
    '({ event, ...rest }) => add(rest)',
    'async args => add(args)',
    '(...args) => add(...args)',
    'function () { add(arguments[0]); }',
    '(() => {}).bind(null)',
    '(_, tags) => tags.pop()',
    '() => context.tags.pop()',
  ])('may affect the machine: %s', (source) => expect(mayAffect(source)).toBe(true));

  it.each([
    'console.log',
    '({ context }) => context.onSaved?.()',
    '({ context, event }) => save(context.id.trim(), context.items.length, event)',
    '({ context }) => { const { id, tags } = context; save(id, [...tags], tags.map(String)); }',
    '({ context }) => save({ context: JSON.stringify({ all: context }) }, context.fixed)',
    '({ context, self }) => console.log("self.send(", self, { context }) /* context.id++ */',
    '({ context }) => { if (context.items && !context.tags) cache[context.id] = 1; }',
    `(args) => save(\`context: \${args.context.id}\`, args.context.id >= 'a')`,
  ])('only reads: %s', (source) => expect(mayAffect(source)).toBe(false));
});
