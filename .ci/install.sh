# Installs what the steps need. Each function installs once for each run.

# The programs that tests use. A test whose program is missing is skipped and listed.
install_programs() {
  export PATH=$PATH:$scratch/deploy/bin:$scratch/deploy/compose/bin
  [ -d "$scratch/deploy" ] || download_programs
  [ ! -x "$scratch/redis-py/bin/python" ] || export PYTHON=$scratch/redis-py/bin/python
  [ ! -d "$scratch/deploy/node_modules/kubernetes-models" ] || export KUBERNETES_MODELS=$scratch/deploy
}

download_programs() {
  step 'Redis, etcd, Chromium, Graphviz and PlantUML, for the tests that use them'
  for package in redis-tools:redis-cli redis-server:redis-server etcd-server:etcd chromium:chromium \
    chromium-headless-shell:chromium-headless-shell graphviz:dot plantuml:plantuml; do
    command -v "${package#*:}" >/dev/null && continue
    if [ "$(id -u)" -eq 0 ] && command -v apt-get >/dev/null; then
      DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "${package%:*}" >/dev/null 2>&1 ||
        (apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "${package%:*}") \
          >/dev/null 2>&1 || true
    fi
    command -v "${package#*:}" >/dev/null || echo "${package%:*} is not available: continuing without it"
  done

  step 'Celery, RQ, Sidekiq and Django, for the tests that run them'
  if [ "$(id -u)" -eq 0 ] && command -v apt-get >/dev/null; then
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
      python3-celery python3-django-redis python3-redis python3-rq ruby-sidekiq >/dev/null 2>&1 ||
      echo 'they are not available: continuing without them'
  fi

  step 'PostgreSQL, for the test of the guide on feeds'
  if [ ! -x "$(pg_config --bindir 2>/dev/null)/initdb" ] && [ "$(id -u)" -eq 0 ] && command -v apt-get >/dev/null; then
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends postgresql >/dev/null 2>&1 ||
      echo 'PostgreSQL is not available: continuing without it'
  fi

  step 'redis-py, for the tests that use it'
  # Debian's build is too old: it predates the retries that the manual describes.
  micromamba create -y -q -p "$scratch/redis-py" -c conda-forge redis-py >/dev/null 2>&1 ||
    echo 'redis-py is not available: continuing without it'

  step 'nginx, promtool, systemd-analyze, Compose and the Kubernetes schemas, for the tests of deployments'
  mkdir -p "$scratch/deploy/bin"
  # The packages are unpacked instead of installed, so that no service starts.
  unpack() { (cd "$scratch/deploy" && apt-get download -qq "$1" && dpkg-deb -x "$1"_*.deb "$1") >/dev/null 2>&1; }
  if ! command -v promtool >/dev/null && unpack prometheus; then
    ln -s "$scratch/deploy/prometheus/usr/bin/promtool" "$scratch/deploy/bin"
  fi
  if ! command -v nginx >/dev/null && unpack nginx; then
    ln -s "$scratch/deploy/nginx/usr/sbin/nginx" "$scratch/deploy/bin"
  fi
  command -v docker-compose >/dev/null ||
    micromamba create -y -q -p "$scratch/deploy/compose" -c conda-forge docker-compose >/dev/null 2>&1 || true
  npm install --prefix "$scratch/deploy" --no-audit --no-fund kubernetes-models@5 >/dev/null 2>&1 || true
  for program in nginx promtool systemd-analyze docker-compose; do
    command -v "$program" >/dev/null || echo "$program is not available: continuing without it"
  done
}

# Makes each of the many Node processes of a step start faster.
speed_up_node() {
  export NODE_COMPILE_CACHE=$scratch/compiled
  # No test leaves the machine, and each of their many processes would parse these certificates.
  unset NODE_EXTRA_CA_CERTS
}

# Packs the package as $tarball, installs it in an empty folder, and enters that folder.
install_package() {
  step 'the package, installed in an empty folder, with an empty home directory'
  # Other steps are using the build, so `prepack` must not delete it.
  npm pack --ignore-scripts --silent --pack-destination "$scratch"
  tarball=$(ls "$scratch"/raftchart-*.tgz)
  # Keep the registry and cache settings, which may come from the real home directory.
  npm_config_registry=$(npm config get registry)
  npm_config_cache=$(npm config get cache)
  export npm_config_registry npm_config_cache
  xstate=$(node -p "require('./package.json').peerDependencies.xstate")
  mkdir "$scratch/home" "$scratch/user"
  cd "$scratch/user"
  export HOME=$scratch/home
  npm init --yes >/dev/null
  npm install --no-audit --no-fund "$tarball" "xstate@$xstate" 2>&1 | tee "$scratch/installed"
  ! grep -q 'npm warn' "$scratch/installed" || fail 'installing the package prints a warning'
  cp "$programs"/{import,lowest}.mjs .
}
