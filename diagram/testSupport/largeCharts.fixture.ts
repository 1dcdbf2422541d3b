/** Large machines for the tests of the compact layout. */
import { type AnyStateMachine, createMachine } from 'xstate';

const machineOf = (config: object): AnyStateMachine => createMachine(config as never);

/** States that `event` steps through in a ring, each with the transitions of `more`. */
function ring(names: readonly string[], event: string, more: object = {}) {
  const states = names.map((name, i) => [
    name,
    { on: { [event]: names[(i + 1) % names.length], ...more } },
  ]);
  return { initial: names[0], states: Object.fromEntries(states) };
}

const toggle = (off: string, on: string, event: string, back = event) => ({
  initial: off,
  states: { [off]: { on: { [event]: on } }, [on]: { on: { [back]: off } } },
});

const alarm = (id: string, next: string) => ({
  id,
  initial: 'shown',
  on: { a: next },
  states: {
    shown: { ...toggle('off', 'on', 'd'), on: { c: 'setting' } },
    setting: { ...ring(['hour', 'tenMinutes', 'oneMinute'], 'c'), on: { b: 'shown' } },
  },
});

/** A digital watch with four buttons, after the example in Harel's 1987 paper on statecharts. */
export const wristwatch = machineOf({
  id: 'watch',
  initial: 'dead',
  states: {
    dead: { on: { batteryInserted: 'alive' } },
    alive: {
      type: 'parallel',
      on: { batteryRemoved: 'dead' },
      states: {
        main: {
          initial: 'displays',
          states: {
            displays: {
              id: 'displays',
              initial: 'regular',
              on: {
                alarmDue: [{ guard: 'bothDue', target: 'beeping.both' }, { target: 'beeping' }],
              },
              states: {
                last: { type: 'history', history: 'deep' },
                regular: {
                  id: 'regular',
                  type: 'parallel',
                  states: {
                    shown: {
                      initial: 'time',
                      states: {
                        time: { on: { d: 'date', c: 'waiting', a: '#alarm1' } },
                        date: { on: { d: 'time' }, after: { 120_000: 'time' } },
                        waiting: { on: { cReleased: 'time' }, after: { 2_000: 'update' } },
                        update: {
                          description: 'Button c selects a field.\nButton d increments it.',
                          ...ring(
                            [
                              'second',
                              'minute',
                              'tenMinutes',
                              'hour',
                              'month',
                              'date',
                              'day',
                              'year',
                              'mode',
                            ],
                            'c',
                          ),
                          on: { b: 'time', d: { actions: 'increment' } },
                        },
                      },
                    },
                    beepTest: {
                      initial: 'none',
                      states: {
                        none: { on: { b: 'onlyB', d: 'onlyD' } },
                        onlyB: { on: { d: 'beep', bReleased: 'none' } },
                        onlyD: { on: { b: 'beep', dReleased: 'none' } },
                        beep: { entry: 'beep', on: { bReleased: 'onlyD', dReleased: 'onlyB' } },
                      },
                    },
                  },
                },
                out: {
                  initial: 'alarm1',
                  after: { 120_000: 'regular' },
                  states: {
                    alarm1: alarm('alarm1', 'alarm2'),
                    alarm2: alarm('alarm2', 'chime'),
                    chime: { ...toggle('off', 'on', 'd'), on: { a: '#stopwatch.resume' } },
                  },
                },
                stopwatch: {
                  id: 'stopwatch',
                  initial: 'zero',
                  on: { a: 'regular' },
                  states: {
                    resume: { type: 'history' },
                    zero: { id: 'zero', entry: 'clear', on: { b: 'started' } },
                    started: {
                      type: 'parallel',
                      states: {
                        display: {
                          initial: 'running',
                          states: {
                            running: {
                              on: {
                                d: [{ guard: 'isRunning', target: 'lap' }, { target: '#zero' }],
                              },
                            },
                            lap: { on: { d: 'running' } },
                          },
                        },
                        run: toggle('on', 'off', 'b'),
                      },
                    },
                  },
                },
              },
            },
            beeping: {
              initial: 'first',
              entry: 'startBeeping',
              exit: 'stopBeeping',
              on: { anyButton: '#displays.last' },
              after: { 30_000: '#displays.last' },
              states: { first: {}, second: {}, both: {} },
            },
          },
        },
        alarm1Status: toggle('disabled', 'enabled', 'enableAlarm1', 'disableAlarm1'),
        alarm2Status: toggle('disabled', 'enabled', 'enableAlarm2', 'disableAlarm2'),
        chimeStatus: {
          initial: 'disabled',
          states: {
            disabled: { on: { enableChime: 'enabled' } },
            enabled: {
              ...toggle('quiet', 'beep', 'wholeHour', 'beepEnded'),
              on: { disableChime: 'disabled' },
            },
          },
        },
        light: toggle('off', 'on', 'b', 'bReleased'),
        power: toggle('ok', 'blinking', 'batteryWeakens', 'batteryRecovers'),
      },
    },
  },
});

const stepNames = [
  'draft',
  'submitted',
  'checking',
  'review',
  'rework',
  'approved',
  'booking',
  'booked',
  'filed',
];
const stageNames = [
  'intake',
  'credit',
  'stock',
  'pricing',
  'contract',
  'payment',
  'packing',
  'customs',
  'shipping',
  'billing',
];

/** A workflow of 103 states: ten stages in a row, with nine steps each. */
export const workflow = machineOf({
  id: 'workflow',
  initial: 'intake',
  states: {
    ...Object.fromEntries(
      stageNames.map((stage, i) => {
        const steps = stepNames.map((step, k) => {
          if (step === 'filed') return [step, { type: 'final' }];
          if (step === 'review')
            return [
              step,
              {
                on: {
                  approve: 'approved',
                  reject: [{ guard: 'canRework', target: 'rework' }, { target: '#failed' }],
                },
              },
            ];
          if (step === 'booking')
            return [step, { invoke: { src: 'book', onDone: 'booked', onError: 'review' } }];
          return [step, { on: { next: step === 'rework' ? 'submitted' : stepNames[k + 1] } }];
        });
        const onDone = stageNames[i + 1] ?? 'done';
        return [
          stage,
          {
            initial: 'draft',
            onDone,
            on: { cancel: 'cancelled' },
            states: Object.fromEntries(steps),
          },
        ];
      }),
    ),
    done: { type: 'final' },
    failed: { id: 'failed', type: 'final' },
    cancelled: { type: 'final' },
  },
});

const numbered = (count: number) => Array.from({ length: count }, (_, i) => `state${i}`);

/** One long ring. */
export const chain = machineOf({ id: 'chain', ...ring(numbered(100), 'next') });

/** One state that leads to sixty others. */
export const star = machineOf({
  id: 'star',
  initial: 'menu',
  states: {
    menu: { on: Object.fromEntries(numbered(60).map((name, i) => [`open${i}`, name])) },
    ...Object.fromEntries(numbered(60).map((name) => [name, {}])),
  },
});

/** Twenty small regions, and transitions of the root into them. */
export const regions = machineOf({
  id: 'regions',
  type: 'parallel',
  on: { reset: '.state0.off' },
  states: Object.fromEntries(
    numbered(20).map((name, i) => [name, toggle('off', 'on', `switch${i}`)]),
  ),
});

/** A sequence of steps, each of which can fail. `changes` replaces the events of some steps. */
export function pipelineOf(length: number, changes: Readonly<Record<number, object>> = {}) {
  const steps = Array.from({ length }, (_, i) => {
    const next = i + 1 < length ? `step${i + 1}` : 'finished';
    const fail = { guard: 'isFatal', actions: 'report', target: 'failed' };
    return [`step${i}`, { on: { next, fail, ...changes[i] } }];
  });
  const states = { ...Object.fromEntries(steps), finished: {}, failed: {} };
  return machineOf({ id: 'pipeline', initial: 'step0', states });
}
