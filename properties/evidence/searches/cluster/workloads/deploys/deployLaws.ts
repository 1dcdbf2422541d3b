/** The invariants of deploys. */
export const deployLaws = {
  /** A payload is handled by the function that it is meant for. */
  logic: 'Work Reaches Its Function',
  /** A payload is handled by the version that it was made for, or converted to. */
  version: 'Payloads Keep Their Meaning',
  /** Each message is handled or returned once, and each delayed event is handled once. */
  messages: 'No Message Vanishes',
  /** An event that is sent again with its id, once the code knows it, is handled once in all. */
  ids: 'Unknown Events Keep Their Ids',
  /** The check accepts ordinary edits, and a deploy that it accepts ends with all its work. */
  progress: 'Accepted Deploys Finish',
  /** After an interrupted step, leadership goes to a server without one, and to no other. */
  handOver: 'Interrupted Leaders Hand Over',
} as const;
