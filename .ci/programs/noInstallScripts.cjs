/** Fails if an installed package has an install script. */
const { readdirSync, readFileSync, existsSync } = require('node:fs');
const packages = readdirSync('node_modules', { recursive: true, encoding: 'utf8' }).filter(
  (name) => name.endsWith('package.json') && existsSync(`node_modules/${name}`),
);
for (const name of packages) {
  const { scripts = {} } = JSON.parse(readFileSync(`node_modules/${name}`, 'utf8'));
  for (const script of ['preinstall', 'install', 'postinstall']) {
    if (scripts[script] !== undefined) throw new Error(`${name} has a script ${script}`);
  }
}
