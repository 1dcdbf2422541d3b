# The oldest supported Node, Bun and Deno.
install_programs
oldest=$(node -p "require('./package.json').engines.node.slice(2) + '.0.0'")
npm install --prefix "$scratch/oldest" --no-audit --no-fund "node@$oldest" >/dev/null 2>&1
oldest_bin=$scratch/oldest/node_modules/node/bin

step "the same runs, to the byte, on Node $oldest and $(node --version)"
digest_on() { "$1" dist/cli/main.js simulate --seed 1 --runs 40 --json 2>/dev/null | node -p 'JSON.parse(fs.readFileSync(0)).digest'; }
expected=$(digest_on node)
[ "$(digest_on "$oldest_bin/node")" = "$expected" ] || fail 'another version of Node produced different runs from the same seed'

step "npm test, on Node $oldest"
PATH=$oldest_bin:$PATH npm test 2>&1 | tee -a "$log"

step 'a MapReduce app in TypeScript'
mkdir "$scratch/types"
echo 'a few words of a text' >"$scratch/types/text"
cp "$programs"/{wordsOf,lengths}.ts "$scratch/types"
(cd "$scratch/types" && node --no-warnings "$checkout/dist/cli/main.js" mapreduce run --app lengths.ts --reduce 1 --workers 1 text >/dev/null)
[ "$(tr '\n' ',' <"$scratch/types/mr-out-0")" = '1 2,2 1,3 1,4 1,5 1,' ] || fail 'an app in TypeScript produced wrong output'

step 'the steps of replicated machines and the loader: a deprecation warning is an error'
NODE_OPTIONS=--throw-deprecation node node_modules/vitest/vitest.mjs run \
  services/replicated/{sandbox,model/packing,step/evaluation/{actorSystem,hostedMachine}.test} \
  services/platform/loading/nodeImportModule cli/machines/libraries 2>&1 | tee -a "$log"

step 'three servers and a restart, on Bun and Deno'
mkdir "$scratch/runtimes"
(cd "$scratch/runtimes" && npm init --yes >/dev/null && npm install --no-audit --no-fund bun@1.5 deno@2.9 >/dev/null 2>&1)
timeout 120 "$scratch/runtimes/node_modules/.bin/bun" fixtures/runtimeSmoke.js || fail 'it does not work on Bun'
DENO_NO_UPDATE_CHECK=1 timeout 120 "$scratch/runtimes/node_modules/.bin/deno" run -A --no-lock fixtures/runtimeSmoke.js ||
  fail 'it does not work on Deno'
