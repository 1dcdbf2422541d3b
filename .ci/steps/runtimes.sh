# Other versions of Node, Bun and Deno.
install_nodes 20.19.0 22 24 26

step 'the same runs, to the byte, on Node 20, 22 and 24; npm ci warns on none'
expected=
for version in 20 22 24; do
  node=$scratch/node$version/node_modules/node/bin/node
  result=$("$node" dist/cli/main.js simulate --seed 1 --runs 40 --json 2>/dev/null)
  digest=$(node -p 'JSON.parse(process.argv[1]).digest' "$result")
  echo "$("$node" --version): $digest"
  [ "$digest" = "${expected:=$digest}" ] || fail "another version of Node produced different runs from the same seed"
  PATH=$(dirname "$node"):$PATH npm ci --dry-run >"$scratch/install$version" 2>&1
  ! grep 'npm warn' "$scratch/install$version" || fail "npm ci warns on Node $version"
done

step 'a MapReduce app in TypeScript, on Node 22 and 24'
for version in 22 24; do
  mkdir -p "$scratch/types$version"
  echo 'a few words of a text' >"$scratch/types$version/text"
  cp "$programs"/{wordsOf,lengths}.ts "$scratch/types$version"
  (cd "$scratch/types$version" && "$scratch/node$version/node_modules/node/bin/node" --no-warnings \
    "$checkout/dist/cli/main.js" mapreduce run --app lengths.ts --reduce 1 --workers 1 text >/dev/null)
  lengths=$(tr '\n' ',' <"$scratch/types$version/mr-out-0")
  echo "Node $version: $lengths"
  [ "$lengths" = '1 2,2 1,3 1,4 1,5 1,' ] || fail 'an app in TypeScript produced wrong output'
done

step 'compressed MapReduce input, on Node 22 and 24: Node 20 has no zstd, and their decompressors differ'
for version in 22 24; do
  "$scratch/node$version/node_modules/node/bin/node" node_modules/vitest/vitest.mjs run --project unit \
    services/mapReduce/input/nodeDecodeInput.test.ts 2>&1 | tee -a "$log"
done

step 'the steps of replicated machines and the loader, on Node 26: a deprecation warning is an error'
PATH=$scratch/node26/node_modules/node/bin:$PATH NODE_OPTIONS=--throw-deprecation node node_modules/vitest/vitest.mjs run \
  services/replicated/{sandbox,model/packing,step/evaluation/{actorSystem,hostedMachine}.test} \
  services/platform/loading/nodeImportModule cli/machines/libraries 2>&1 | tee -a "$log"

step 'three servers and a restart, on Bun and Deno'
mkdir "$scratch/runtimes"
(cd "$scratch/runtimes" && npm init --yes >/dev/null && npm install --no-audit --no-fund bun@1.5 deno@2.9 >/dev/null 2>&1)
timeout 120 "$scratch/runtimes/node_modules/.bin/bun" fixtures/runtimeSmoke.js || fail 'it does not work on Bun'
DENO_NO_UPDATE_CHECK=1 timeout 120 "$scratch/runtimes/node_modules/.bin/deno" run -A --no-lock fixtures/runtimeSmoke.js ||
  fail 'it does not work on Deno'
