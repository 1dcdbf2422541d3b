/** Test fixture: a machine that uses every feature of XState 5. */
import {
  and,
  assign,
  cancel,
  createMachine,
  emit,
  fromPromise,
  log,
  not,
  or,
  raise,
  sendTo,
  setup,
  spawnChild,
  stateIn,
  stopChild,
} from 'xstate';

const logic = fromPromise(async () => 1);

export const everything = setup({
  types: {} as { context: { tries: number }; events: { type: string; by?: number } },
  actors: { fetchOrder: logic },
  guards: {
    isOpen: () => true,
    isLate: () => true,
    isAbove: (_context, { least }: { least: number }) => least > 0,
  },
  delays: { patience: 500 },
  actions: {
    welcome: () => {},
    farewell: () => {},
    ring: (_context, _parameters: { times: number }) => {},
    note: () => {},
    begin: () => {},
  },
}).createMachine({
  id: 'everything',
  description: 'all of it',
  context: { tries: 0 },
  output: { result: 'whole' },
  on: {
    reset: { target: '.idle', actions: 'note' },
    ping: { actions: 'note' },
    '*': { actions: assign({ tries: 1 }) },
  },
  initial: 'idle',
  states: {
    idle: {
      tags: ['quiet', 'cheap'],
      meta: { page: 7 },
      description: 'nothing to do',
      entry: ['welcome', raise({ type: 'woken' }, { delay: 100, id: 'alarm' }), log('hello')],
      exit: [cancel('alarm'), 'farewell'],
      after: {
        1000: { target: 'working', actions: 'note' },
        patience: 'over',
      },
      always: { guard: and(['isOpen', not('isLate')]), target: 'working' },
      on: {
        go: [
          { guard: or(['isLate', stateIn('#everything.idle')]), target: 'working' },
          {
            guard: { type: 'isAbove', params: { least: 3 } },
            actions: [{ type: 'ring', params: { times: 2 } }, raise({ type: 'next', by: 2 })],
            description: 'rings twice',
            meta: { risk: 'low' },
          },
          { guard: () => true, target: 'over' },
        ],
        ping: {},
        'mouse.*': { actions: emit({ type: 'moved' }) },
        back: 'working.was',
        deep: 'working.whole',
        both: { target: ['#everything.working.left.b', '#everything.working.right.d'] },
      },
    },
    working: {
      type: 'parallel',
      onDone: { target: 'over', actions: 'note' },
      invoke: [
        {
          src: 'fetchOrder',
          id: 'fetching',
          input: 7,
          onDone: 'over',
          onError: { target: 'idle', actions: 'note' },
          onSnapshot: { actions: 'note' },
        },
        { src: logic },
      ],
      states: {
        left: {
          initial: { target: 'a', actions: 'begin' },
          states: {
            a: { on: { step: 'b' }, entry: spawnChild('fetchOrder', { id: 'fellow' }) },
            b: { type: 'final', output: { side: 'left' }, exit: stopChild('fellow') },
          },
          on: {
            again: { target: 'left', reenter: true },
            into: '.b',
            anew: { target: '.a', reenter: true },
          },
        },
        right: {
          initial: 'c',
          states: {
            c: {
              initial: 'e',
              states: {
                e: {
                  on: {
                    self: { target: 'e', reenter: true },
                    stay: { target: 'e', actions: 'note' },
                  },
                },
              },
              onDone: 'd',
            },
            d: { entry: sendTo('fetching', { type: 'hurry' }), type: 'final' },
          },
          on: { restart: 'right' },
        },
        was: { type: 'history', target: '#everything.working.left' },
        whole: { type: 'history', history: 'deep', target: '#everything.working.right.c' },
      },
    },
    over: { type: 'final', output: ({ context }) => context.tries },
  },
});

const hostileNames = [
  '"quoted"',
  "it's; a #comment {brace} [bracket] (paren)",
  '<b>bold</b> & <script>alert(1)</script>',
  'two\nlines --> [*] : ::: -- ~~ ** __ // end note @enduml',
  '%% note right of x; }; digraph { -> }',
  '状態 état ünï 😀',
];

/** A machine whose states, events, guards and actions have names that are syntax in some format. */
export const hostile = createMachine({
  id: 'hostile: "<&>"',
  description: hostileNames.join(' '),
  initial: hostileNames[0]!,
  states: Object.fromEntries(
    hostileNames.map((name, i) => {
      const next = {
        target: hostileNames[(i + 1) % hostileNames.length]!,
        guard: `${name} \\slashed\\`,
      };
      const on = { [name]: [next, { actions: [name, { type: name, params: { name } }] }] };
      return [name, { entry: name, description: name, tags: name, on }];
    }),
  ),
} as never);

/** The text fragments that every format must show for `everything`. */
export const expectedFragments: readonly string[] = [
  'isAbove(least: 3)',
  'ring(times: 2)',
  'all of it',
  'whole',
  'quiet',
  'cheap',
  'page',
  'nothing to do',
  'welcome',
  'farewell',
  'raise woken after 100 ms as alarm',
  'log',
  'hello',
  'cancel alarm',
  'after 1000 ms',
  'after patience',
  'isOpen and not isLate',
  'isLate or in #everything.idle',
  'isAbove',
  'least',
  'raise next {by: 2}',
  'rings twice',
  'risk',
  '(unnamed)',
  'forbidden',
  'mouse.*',
  'emit moved',
  'fetchOrder as fetching with 7',
  'done fetching',
  'error fetching',
  'reenter',
  'snapshot fetching',
  'begin',
  'side',
  'spawn fetchOrder as fellow',
  'stop fellow',
  'send hurry to fetching',
  'reset',
  'ping',
  'assign(tries)',
  '*',
  'restart',
  'output',
  'deep',
];
