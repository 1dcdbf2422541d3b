# The previous release's examples, and its tests of the public API, against the packed package.
install_programs
# The step `peers` installs the package too, and must not find the libraries that are linked below.
scratch=$(mktemp -d -p "$scratch")
install_package
# This drops the extra certificates, which the install may need.
use_fast_node

step 'the programs of the previous release keep working'
# The tests find their runner and other libraries one folder above the installed package.
ln -s "$checkout/node_modules" "$scratch/node_modules"
CHROMIUM=${CHROMIUM:-$(command -v chromium)} node "$checkout/.build/tools/earlierPrograms/main.js"
