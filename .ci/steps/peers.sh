# The package with other versions of its peers, and installed from Git.
install_package

step 'the same package, installed from its repository'
mkdir "$scratch/git"
cd "$scratch/git"
npm init --yes >/dev/null
npm install --no-audit --no-fund --allow-git=root "git+file://$checkout" "xstate@$xstate"
diff -r "$scratch/user/node_modules/raftchart" node_modules/raftchart || fail 'the files differ from those of the tarball'
npx --no-install raftchart --version
cd "$scratch/user"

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

step 'applications with their own fast-check and RxJS, the lowest and the newest'
rxjs=$(node -p "require('$checkout/package.json').dependencies.rxjs")
for libraries in "fast-check@4.0.0 rxjs@${rxjs#^}" 'fast-check@latest rxjs@7'; do
  (
    cd "$(mktemp -d -p "$scratch")"
    npm init --yes >/dev/null
    # shellcheck disable=SC2086
    npm install --no-audit --no-fund --save-exact $libraries "xstate@$xstate" @types/node@26
    npm install --no-audit --no-fund "$tarball"
    cp "$programs/ownLibraries.mts" .
    "$checkout/node_modules/.bin/tsc" --strict --skipLibCheck --types node --ignoreConfig --module nodenext ownLibraries.mts
    timeout 300 node ownLibraries.mjs || fail "it does not work with $libraries"
  )
done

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
