/** Limits on instances. A step that exceeds one is rejected, identically on every server. */
export const limits = {
  /** Maximum length of a key, in characters. */
  keyLengthMax: 1_024,
  /** Maximum length of an instance's state as JSON, in characters. */
  stateLengthMax: 1_024 * 1_024,
  /** Maximum length of the type of an event, in characters. */
  eventTypeLengthMax: 1_024,
  /** Maximum length as JSON of a value that has no lower limit, in characters. */
  valueLengthMax: 16 * 1_024 * 1_024,
  /** Maximum length as JSON of the fields that a rejection keeps of a thrown error. */
  errorDataLengthMax: 4_096,
  /** Maximum length of a reply as JSON, in characters. An id keeps its reply in memory. */
  replyLengthMax: 64 * 1_024,
  timersPerInstanceMax: 256,
  activitiesPerInstanceMax: 256,
  /** In bytes of JSON. An upgrade must fit all checkpoints of an instance into one result. */
  checkpointBytesMax: 32 * 1_024,
  /** The default for how many calls of one machine's activity the leader runs concurrently. */
  activitiesAtOnceMax: 256,
  /**
   * How many waiting activities the leader reads, or sorts, before it yields to other work. A call
   * needs many turns, and waits for a slice in each.
   */
  tasksPerSliceMax: 100,
  /** The default for how many attempts of an activity may be interrupted by a lost leader. */
  interruptionsMax: 5,
  /** Without `timeoutMs`, an attempt is in doubt after this long without progress, in ms. */
  attemptSilenceMsMax: 600_000,
  /** Without `retry`, an activity that is in doubt fails its instance after this many attempts. */
  attemptsInDoubtMax: 10,
  /** An attempt of XState's own logic that runs this long resets that count, in ms. */
  stableAttemptMs: 60_000,
  delayMsMax: 1_000 * 365 * 24 * 60 * 60 * 1_000,
  bigintDigitsMax: 10_000,
  /** The default for the processor time of one step, in ms; see `nodeInterrupter.ts`. */
  stepTimeoutMs: 500,
  /** Maximum size of what one step changes, emits and sends, in bytes of JSON. */
  resultBytesMax: 10 * 1024 * 1024,
  /** The size of results after which the steps of a log entry wait, in bytes of JSON. */
  resultBytesPerEntryMax: 4 * 1024 * 1024,
  /** Maximum number of transitions that one event may trigger. */
  microstepsMax: 1_000,
  /** Maximum number of instances. A JavaScript Map holds at most 16 million entries. */
  instancesMax: 8_000_000,
  timersMax: 8_000_000,
  /**
   * Maximum number of timers fired by one tick, a log entry that only advances the time. The leader
   * proposes ticks until no timer is due.
   */
  firedPerTickMax: 128,
  /** Maximum number of timers fired before each command. It is low, as commands come in batches. */
  firedPerCommandMax: 4,
  /**
   * The work after which a log entry starts no further optional step, in characters of state that
   * were read or written. The remaining events, timers, messages and claims go into later entries.
   */
  workPerEntryMax: 2 * 1024 * 1024,
  /** The work that is charged for a step, and for each timer and activity of a changed instance. */
  workPerItem: 200,
  /** From this many running children on, a parent may take several outcomes in one step. */
  wideChildrenMin: 32,
  outcomesPerStepMax: 128,
  /** How long a timer waits if its step found the outbox full, in ms of log time. */
  timerHoldMs: 500,
  /** From feature level 7 on, it waits for an eighth of its delay so far, up to this many ms. */
  timerHoldMsMax: 30_000,
  /** The finishers and running attempts of each account of `memoryLoans.ts`. 0 stops all loans. */
  finishersMax: 32,
  /** A backlog up to this size, or up to a sixteenth of the limit, is not what fills the memory. */
  smallBacklogBytes: 64 * 1024,
  /** An event that adds no more bytes is a signal, such as an approval, and no new data. */
  signalBytesMax: 512,
  /**
   * Maximum count and total characters of the recent changes kept for remote watchers. A watcher
   * that needs older changes receives the current state instead. A step is not rejected for
   * exceeding these two limits.
   */
  changesMax: 10_000,
  changesLengthMax: 16 * 1024 * 1024,
  /** The longest change kept for remote watchers, in characters, including emitted events. */
  changeLengthMax: 4 * 1024 * 1024,
  /** The approximate maximum length of a watch response, in characters. */
  responseLengthMax: 1024 * 1024,
  /** The same for the states that a watcher builds from the patches of one response. */
  patchedResponseLengthMax: 16 * 1024 * 1024,
  /** Watchers get a shorter state whole, in characters. */
  patchedLengthMin: 1_024,
  /** How long a leader waits for the next report of a feed's reader, in ms. */
  feedLeaseMs: 60_000,
  /** How long it waits while memory is short, in ms. A reader at work reports every second. */
  feedSilenceMsMax: 5_000,
} as const;
