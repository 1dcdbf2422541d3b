# Types, lint, format, the targets of mutants, and workflows.
step 'npm run check'
npm run check

step 'each listed mutant matches the code'
node .build/tools/mutants/mutants.js --check

step 'the workflows for GitHub are valid'
export PATH=$PATH:$scratch/actionlint/bin
command -v actionlint >/dev/null ||
  micromamba create -y -q -p "$scratch/actionlint" -c conda-forge actionlint >/dev/null 2>&1 || true
if command -v actionlint >/dev/null; then
  actionlint
else
  echo 'actionlint is not available: continuing without it'
fi
