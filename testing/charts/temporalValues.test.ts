import { expect, it } from 'vitest';
import { assign, createMachine } from 'xstate';
import { checkChart } from './checkChart.js';

it.each([
  Temporal.PlainDate.from('2030-01-01'),
  Temporal.PlainDateTime.from('2030-01-01'),
  Temporal.ZonedDateTime.from('2030-01-01[Europe/Berlin]'),
  Temporal.Duration.from({ days: 1 }),
])('checkChart tells %s from other values of its class', (first) => {
  const dayOf = (due: any): number => due.day ?? due.days;
  const loan = createMachine({
    context: { due: first },
    on: {
      extend: {
        guard: ({ context }) => dayOf(context.due) < 5,
        actions: assign({ due: ({ context }) => context.due.add({ days: 1 }) }),
      },
    },
  });
  const isDueBy = (day: number) =>
    checkChart(loan, { invariants: { NotLate: ({ context }) => dayOf(context.due) <= day } });
  expect([isDueBy(4).ok, isDueBy(5).ok, isDueBy(5).states]).toEqual([false, true, 5]);
});
