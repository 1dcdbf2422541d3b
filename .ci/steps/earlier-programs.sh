# The previous release's examples, and the programs of its manual, against the packed package.
install_programs
# The step `peers` installs the package too, and needs a folder of its own.
scratch=$(mktemp -d -p "$scratch")
install_package
# This drops the extra certificates, which the install may need.
speed_up_node

step 'the programs of the previous release keep working, or the changelog has their upgrade steps'
CHROMIUM=${CHROMIUM:-$(command -v chromium)} node "$checkout/.build/tools/earlierPrograms/main.js"
