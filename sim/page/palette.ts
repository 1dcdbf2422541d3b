/** The colours of a run's SVG diagram, for the light and the dark theme. */

export type RunPalette = Readonly<Record<ColourName, string>>;

export type ColourName =
  | 'paper'
  | 'ink'
  | 'muted'
  | 'grid'
  | 'follower'
  | 'preCandidate'
  | 'candidate'
  | 'leader'
  | 'log'
  | 'committed'
  | 'election'
  | 'entries'
  | 'snapshot'
  | 'lost'
  | 'fault'
  | 'broken'
  | 'held'
  | 'done'
  | 'unknown'
  | 'notDone';

export const lightPalette: RunPalette = {
  paper: '#ffffff',
  ink: '#1e2633',
  muted: '#5b6577',
  grid: '#e3e8ef',
  follower: '#a3b0c2',
  preCandidate: '#e0b252',
  candidate: '#d97706',
  leader: '#4338ca',
  log: '#c6e3df',
  committed: '#8cc9c1',
  election: '#b06a00',
  entries: '#8592a6',
  snapshot: '#0f6b62',
  lost: '#d64545',
  fault: '#c2410c',
  broken: '#c81e1e',
  held: '#0f7a4d',
  done: '#2f9e6e',
  unknown: '#c79a1b',
  notDone: '#a3b0c2',
};

export const darkPalette: RunPalette = {
  paper: '#0d1117',
  ink: '#e6ecf3',
  muted: '#95a1b2',
  grid: '#262d37',
  follower: '#5a6678',
  preCandidate: '#b98a2e',
  candidate: '#f0a63c',
  leader: '#8f96ff',
  log: '#22484a',
  committed: '#357f7a',
  election: '#e3a448',
  entries: '#6b7789',
  snapshot: '#5fd0bf',
  lost: '#ff7b72',
  fault: '#ff9248',
  broken: '#ff6b64',
  held: '#4ecb92',
  done: '#3fb27f',
  unknown: '#d9b545',
  notDone: '#5a6678',
};
