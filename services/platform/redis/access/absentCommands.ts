/** The names that an ACL file of Redis may use, although this server may lack them. */

const commands = new Set(
  `
  acl|genpass acl|help acl|log acl|save bgrewriteaof bgsave bitcount bitfield bitfield_ro
  bitop bitpos client|caching client|getredir client|help client|pause client|tracking
  client|trackinginfo client|unpause cluster|addslots cluster|addslotsrange
  cluster|bumpepoch cluster|delslots cluster|delslotsrange cluster|failover
  cluster|flushslots cluster|forget cluster|help cluster|meet cluster|migration
  cluster|myshardid cluster|replicate cluster|reset cluster|saveconfig
  cluster|set-config-epoch cluster|setslot cluster|slaves cluster|slot-stats
  cluster|syncslots command|getkeysandflags command|help config|help config|rewrite delex
  digest dump failover fcall fcall_ro function|delete function|dump function|help
  function|kill function|list function|load function|restore function|stats geoadd geodist
  geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch
  geosearchstore getbit hexpire hexpireat hexpiretime hgetdel hgetex hpersist hpexpire
  hpexpireat hpexpiretime hpttl hsetex httl lastsave latency latency|doctor latency|graph
  latency|help latency|histogram latency|history latency|latest latency|reset lolwut
  memory|doctor memory|help memory|malloc-stats memory|purge memory|stats migrate module
  module|help module|list module|load module|loadex module|unload monitor move msetex
  object|freq object|help object|idletime pfadd pfcount pfdebug pfmerge pfselftest psync
  pubsub|help replconf replicaof restore restore-asking save script|debug script|help setbit
  sflush shutdown slaveof slowlog slowlog|get slowlog|help slowlog|len slowlog|reset stralgo
  swapdb sync vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrem vsetattr
  vsim wait waitaof xack xackdel xautoclaim xclaim xdelex xgroup xgroup|create
  xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|help xgroup|setid
  xinfo|consumers xinfo|help xpending xreadgroup
  `
    .trim()
    .split(/\s+/u),
);

const categories = new Set([
  'bloom',
  'cms',
  'cuckoo',
  'json',
  'search',
  'tdigest',
  'timeseries',
  'topk',
]);

/** Whether `name` is such a command or subcommand. Those of modules have a dot: `json.get`. */
export const isAbsentCommand = (name: string): boolean =>
  commands.has(name) || /^\w+\.\w+$/u.test(name);

export const isAbsentCategory = (name: string): boolean => categories.has(name);
