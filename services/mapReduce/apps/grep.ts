/** The grep app: lists each file's lines that match the regular expression `pattern`. */
import type { MakeApp } from '../job/app.js';

export const grep: MakeApp<string> = ({ pattern, ...unknownParameters }) => {
  const [unknownName] = Object.keys(unknownParameters);
  if (unknownName !== undefined)
    throw new Error(`unknown parameter ${unknownName}; expected pattern`);
  if (pattern === undefined) throw new Error('grep needs a pattern: --set pattern=...');
  const regex = new RegExp(pattern, 'u');
  return {
    reads: 'lines',
    map(name, lines, emit) {
      for (const line of lines) if (regex.test(line)) emit(name, line);
    },
    streamsValues: true,
    reduce: (_, lines) => lines,
  };
};

export default grep;
