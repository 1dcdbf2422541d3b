/** Colours of the benchmark plots. */

export interface PlotTheme {
  readonly background: string;
  readonly text: string;
  readonly hint: string;
  readonly rule: string;
  /** The colour of the histogram of acknowledgements. */
  readonly histogram: string;
  /** The colour of the kill marker, and of the label for the time without acknowledgements. */
  readonly kill: string;
  readonly gap: string;
  /** The colour of the dot that shows when a killed server had caught up again. */
  readonly recovered: string;
}

/** The themes by name. The names become part of the plots' file names. */
export const themes: Readonly<Record<'light' | 'dark', PlotTheme>> = {
  light: {
    background: '#ffffff',
    text: '#1e2633',
    hint: '#5b6577',
    rule: '#e3e8ef',
    histogram: '#4338ca',
    kill: '#c2255c',
    gap: '#fdeaf1',
    recovered: '#0f766e',
  },
  dark: {
    background: '#0d1117',
    text: '#f0f4f9',
    hint: '#8b95a5',
    rule: '#272e38',
    histogram: '#8f96ff',
    kill: '#ff6b9d',
    gap: '#331624',
    recovered: '#5fd0bf',
  },
};
