# The packed package, as a user installs it.
install_package

step 'what is installed'
(cd "$checkout/tools/libraries" && npx --no-install publint "$tarball" && npx --no-install attw "$tarball" --profile esm-only)
native=$(find node_modules -name '*.node' -o -name binding.gyp)
[ -z "$native" ] || fail "native code: $native"
node "$programs/noInstallScripts.cjs"
node --no-warnings import.mjs

# The size of the tarball, and of the installation without the peer dependency xstate.
ours=$(stat -c %s "$tarball")
installed=$(du -sb --exclude=xstate node_modules | cut -f 1)
echo "tarball: $((ours / 1000)) kB; installed with its dependencies: $((installed / 1000)) kB"
[ "$ours" -le 6300000 ] || fail 'the tarball has more than 6.3 MB'
[ "$installed" -le 32000000 ] || fail 'more than 32 MB are installed'

npm install --no-audit --no-fund --no-save @types/node@26 >/dev/null
node -p "Object.keys(require('raftchart/package.json').exports).filter((entry) => !entry.endsWith('.json')).map((entry, n) => \`import * as e\${n} from '\${entry.replace('.', 'raftchart')}'; void e\${n};\`).join('\n')" >types.mts
for module in node16 nodenext 'esnext --moduleResolution bundler'; do
  # shellcheck disable=SC2086
  "$checkout/node_modules/.bin/tsc" --noEmit --strict --target es2026 --types node --ignoreConfig --module $module types.mts
  echo "types: --module $module"
done

version=$(npx --no-install raftchart --version)
echo "raftchart --version: $version"
[ "$version" = "$(node -p "require('raftchart/package.json').version")" ] || fail 'the version differs from package.json'
