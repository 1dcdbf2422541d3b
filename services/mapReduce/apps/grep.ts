/** Finds the lines that match the regular expression in the parameter `pattern`, by file. */
import type { MakeApp } from '../app.js';

export const grep: MakeApp<string> = ({ pattern, ...others }) => {
  const [other] = Object.keys(others);
  if (other !== undefined) throw new Error(`unknown parameter ${other}; expected pattern`);
  if (pattern === undefined) throw new Error('grep needs a pattern: --set pattern=...');
  const wanted = new RegExp(pattern, 'u');
  return {
    reads: 'lines',
    map(name, lines, emit) {
      for (const line of lines) if (wanted.test(line)) emit(name, line);
    },
    reduce: (_, lines) => lines,
  };
};

export default grep;
