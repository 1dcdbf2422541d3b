/**
 * The names of the commands that the store adds to the Redis port. The host needs them without the
 * store's code, so that one ACL file suits every service. A test compares them with the table.
 */
export const dataCommandNames: ReadonlySet<string> = new Set(
  `
  append bitcount bitfield bitfield_ro bitop bitpos blmove blmpop blpop brpop brpoplpush bzmpop
  bzpopmax bzpopmin cluster|countkeysinslot cluster|getkeysinslot copy dbsize decr decrby del eval
  eval_ro evalsha evalsha_ro exists expire expireat expiretime flushall flushdb get getbit getdel
  getex getrange getset hdel hexists hget hgetall hincrby hincrbyfloat hkeys hlen hmget hmset
  hrandfield hscan hset hsetnx hstrlen hvals incr incrby incrbyfloat keys lcs lindex linsert llen
  lmove lmpop lpop lpos lpush lpushx lrange lrem lset ltrim memory memory|usage mget mset msetnx
  object object|encoding object|refcount persist pexpire pexpireat pexpiretime psetex psubscribe
  pttl publish pubsub pubsub|channels pubsub|numpat pubsub|numsub pubsub|shardchannels
  pubsub|shardnumsub punsubscribe raftchart|script-limit randomkey rename renamenx rpop rpoplpush
  rpush rpushx sadd scan scard script script|exists script|flush script|kill script|load sdiff
  sdiffstore set setbit setex setnx setrange sinter sintercard sinterstore sismember smembers
  smismember smove sort sort_ro spop spublish srandmember srem sscan ssubscribe strlen subscribe
  substr sunion sunionstore sunsubscribe touch ttl type unlink unsubscribe xack xadd xautoclaim
  xclaim xdel xgroup xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy
  xgroup|setid xinfo xinfo|consumers xinfo|groups xinfo|stream xlen xpending xrange xread
  xreadgroup xrevrange xsetid xtrim zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard
  zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex zrangebyscore
  zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore zrevrange zrevrangebylex
  zrevrangebyscore zrevrank zscan zscore zunion zunionstore
  `
    .trim()
    .split(/\s+/u),
);
