# The packed package, as a user installs it.
install_nodes

step 'the package'
# Other steps are using the build, so `prepack` must not delete it. The install from Git builds afresh.
npm pack --ignore-scripts --silent --pack-destination "$scratch"
tarball=$(ls "$scratch"/raftchart-*.tgz)
npx --no-install publint "$tarball"
npx --no-install attw "$tarball" --profile esm-only

step 'the package, installed in an empty folder, with an empty home directory'
# Keep the registry and cache settings, which may come from the real home directory.
npm_config_registry=$(npm config get registry)
npm_config_cache=$(npm config get cache)
export npm_config_registry npm_config_cache
xstate=$(node -p "require('./package.json').peerDependencies.xstate")
mkdir "$scratch/home" "$scratch/user"
cd "$scratch/user"
export HOME=$scratch/home
npm init --yes >/dev/null
npm install --no-audit --no-fund "$tarball" "xstate@$xstate"

step 'the same package, installed from its repository'
mkdir "$scratch/git"
cd "$scratch/git"
npm init --yes >/dev/null
npm install --no-audit --no-fund --allow-git=root "git+file://$checkout" "xstate@$xstate"
diff -r "$scratch/user/node_modules/raftchart" node_modules/raftchart || fail 'the files differ from those of the tarball'
npx --no-install raftchart --version
cd "$scratch/user"

step 'what is installed'
native=$(find node_modules -name '*.node' -o -name binding.gyp)
[ -z "$native" ] || fail "native code: $native"
node "$programs/noInstallScripts.cjs"
cp "$programs"/{import,lowest}.mjs .
for version in 20 22 24; do
  node=$scratch/node$version/node_modules/node/bin/node
  "$node" --no-warnings import.mjs >"$scratch/names$version"
  cmp "$scratch/names20" "$scratch/names$version"
  echo "$("$node" --version): import and require"
done
cat "$scratch/names20"

# The size of the tarball, and of the installation without the peer dependency xstate.
ours=$(stat -c %s "$tarball")
installed=$(du -sb --exclude=xstate node_modules | cut -f 1)
echo "tarball: $((ours / 1000)) kB; installed with its dependencies: $((installed / 1000)) kB"
[ "$ours" -le 2650000 ] || fail 'the tarball has more than 2.65 MB'
[ "$installed" -le 18500000 ] || fail 'more than 18.5 MB are installed'

npm install --no-audit --no-fund --no-save @types/node@20 >/dev/null
node -p "Object.keys(require('raftchart/package.json').exports).filter((entry) => !entry.endsWith('.json')).map((entry, n) => \`import * as e\${n} from '\${entry.replace('.', 'raftchart')}'; void e\${n};\`).join('\n')" >types.mts
for module in node16 nodenext 'esnext --moduleResolution bundler'; do
  # shellcheck disable=SC2086
  "$checkout/node_modules/.bin/tsc" --noEmit --strict --target es2022 --types node --ignoreConfig --module $module types.mts
  echo "types: --module $module"
done

version=$(npx --no-install raftchart --version)
echo "raftchart --version: $version"
[ "$version" = "$(node -p "require('raftchart/package.json').version")" ] || fail 'the version differs from package.json'

step 'the lowest version of XState that is declared'
npm install --no-audit --no-fund --no-save "xstate@${xstate#^}" >/dev/null
timeout 120 node lowest.mjs || fail "it does not work with XState ${xstate#^}"

step 'the newest version of every peer'
mkdir "$scratch/newest"
cd "$scratch/newest"
npm init --yes >/dev/null
peers=$(node -p "Object.keys(require('$checkout/package.json').peerDependencies).map((name) => name + '@latest').join(' ')")
# shellcheck disable=SC2086
npm install --no-audit --no-fund $peers
npm install --no-audit --no-fund --strict-peer-deps "$tarball"
cp "$scratch/user/lowest.mjs" gate.mjs
timeout 120 node gate.mjs || fail 'it does not work with the newest XState'
npx --no-install raftchart diagram gate.mjs --out gate.png

step 'an application with XState 4 draws and lints without installing the package'
mkdir "$scratch/old"
cd "$scratch/old"
npm init --yes >/dev/null
npm install --no-audit --no-fund xstate@4
cat >door.js <<'JS'
const states = { shut: { on: { pull: { cond: 'hasKey', target: 'open' } } }, open: { type: 'final' } };
module.exports = require('xstate').Machine({ initial: 'shut', states });
JS
npx --yes -p "$tarball" -p xstate@5 -p elkjs raftchart diagram door.js --out door.svg
grep -q hasKey door.svg || fail 'the guard of XState 4 is not drawn'
npx --yes -p "$tarball" -p xstate@5 -p elkjs raftchart lint door.js
