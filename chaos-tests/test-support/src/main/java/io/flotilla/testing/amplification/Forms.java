package io.flotilla.testing.amplification;

/**
 * The costliest forms of every command, one on each line. An indented line continues a form.
 *
 * <pre>
 *   GET|STRLEN       as the first word: each of these commands
 *   NX|EX,1|         alternatives; the n-th case of a form takes the n-th of each such word
 *   &#64;string          the key of a {@link Dataset}; +&#64;string loads it without naming it
 *   &#64;&#64;list           one case with a few huge elements, and one with many tiny ones
 *   $huge            a value that {@link CaseGenerator} defines
 *   [ m# 1 ]         repeated $n times; # counts from 0
 *   MULTI ; EXEC     the last command is under test, and the others precede it
 *   BLPOP … &lt;- RPUSH …   a command that blocks, and the one that serves it
 * </pre>
 */
final class Forms {
  /** The commands that a shard's state machine executes. */
  static final String SHARD =
      """
      GET|GETDEL|STRLEN|DUMP|DIGEST @string
      GETEX @string EX,100000|PX,$future|EXAT,$future|PXAT,$future|PERSIST
      GETRANGE|SUBSTR @string 0|1 -1|$max
      SET $new|$hugekey $huge NX|EX,100000|PX,$future|EXAT,$future|PXAT,$future
      SET @string 1 XX,GET,KEEPTTL|NX,GET
      SET @string 1 IFEQ,$huge|IFNE,$huge|IFDEQ,0123456789abcdef|IFDNE,0123456789abcdef
      DELEX @string |IFEQ,$huge|IFNE,$huge|IFDEQ,0123456789abcdef|IFDNE,0123456789abcdef
      DELIFEQ @string $huge
      SETNX|GETSET|APPEND @string|$new 1|$huge
      SETEX|PSETEX $new $future $huge
      SETRANGE $new|$new|@string|@string $offset|$maxoffset|0|$offset x
      MGET [ @string ]
      MSET|MSETNX [ {a}# 1 ]
      MSETEX $n [ {a}# 1 ] NX,EX,100000|PX,$future|EXAT,$future|PXAT,$future|XX|KEEPTTL
      INCR|DECR @number|@string
      INCRBY|DECRBY|INCRBYFLOAT @number|@string|@number 1|1|$digits
      INCRBYFLOAT $new 1e4900
      INCREX @number|@string BYINT 1 LBOUND 0 UBOUND 1 SATURATE
      INCREX $new BYFLOAT 1e4900|1e-4900|1|1|$digits UBOUND 1e4930
        EX,100000,ENX|PX,$future|EXAT,$future|PXAT,$future|PERSIST
      LCS @number|@text|@text|@string|@string @number|@text|@text|@string|@number
        |LEN|IDX,MINMATCHLEN,1,WITHMATCHLEN||

      SETBIT $new|$new|@string $bitoffset|$maxbitoffset|0 1
      GETBIT @string $maxbitoffset
      BITCOUNT @string |1,-1,BIT|0,-1,BYTE
      BITPOS @string 0|1 0,-1,BYTE|1,-1,BIT
      SETBIT $other $bitoffset 1 ; BITPOS $other 1
      BITOP NOT $new @string
      BITOP AND|OR|XOR|DIFF|DIFF1|ANDOR|ONE $new [ @string ]
      BITFIELD $new OVERFLOW WRAP|SAT|FAIL SET|INCRBY u8 $bitoffset|$bitoffset|$maxbitoffset 1
      BITFIELD @string [ INCRBY i64 # 1 ]
      BITFIELD|BITFIELD_RO @string [ GET i64 # ]

      PFADD $new|@hll [ e# ]
      PFCOUNT|PFMERGE @hll |[,@hll,]
      PFMERGE $new @hll
      PFDEBUG GETREG @hll
      PFADD $other 1 ; PFDEBUG TODENSE $other
      PFSELFTEST

      JSON.SET $new $ $jsonstring|$jsonobject|$jsonnested|$digits NX
      JSON.SET $new $ $jsonfloats FPHA FP16|BF16|FP32|FP64
      JSON.SET @@json $.s|$..s|$.o.*|$.o.* 1|$jsonstring|$jsonobject|$jsonnested XX
      JSON.MSET [ @@json $.o.m# 1 ]
      JSON.MSET [ {a}json# $ 1 ]
      JSON.MERGE @@json $.o|$..*|$.o {"m0":null}|{"n":1}|$jsonobject
      JSON.GET @@json |$..*|$..*..*..*|$jsonunion|[,$.a[#:],]
      JSON.GET @@json INDENT x|$huge NEWLINE n SPACE s NOESCAPE $
      JSON.GET @@json $..[?$..[?@==$.a]]|$..[?@<$.s]|$..[?@=~"(.*a){99}b"]|$.a[?@==$.a[0]]
      JSON.MGET [ @@json ] $|.s|$..n
      JSON.TYPE|JSON.RESP|JSON.STRLEN|JSON.ARRLEN|JSON.OBJLEN|JSON.OBJKEYS @@json $|$..*|$jsonunion
      JSON.DEBUG MEMORY @@json $..*
      JSON.DEBUG HELP
      JSON.DEL|JSON.FORGET|JSON.CLEAR @@json $|$.o.m0|$.o.*|$.a[::2]|$..s
      JSON.TOGGLE @@json $..b
      JSON.NUMINCRBY|JSON.NUMMULTBY|JSON.NUMPOWBY @@json $.o.m0|$..*|$.o.* 3|1.1|$digits
      JSON.STRAPPEND @@json $.s|$..s "y"|$jsonstring
      JSON.ARRAPPEND @@json $.a|$..a|$jsonunion|$..a 1|$jsonstring|$jsonstring|[,#,]
      JSON.ARRINSERT @@json $.a|$..a|$jsonunion 0 1|$jsonobject|[,#,]
      JSON.ARRPOP @@json $.a|$..a|$jsonunion 0
      JSON.ARRTRIM @@json $.a|$..a|$jsonunion 1 -2
      JSON.ARRINDEX @@json $.a|$..a|$jsonunion 2|$jsonobject|$jsonstring
      COPY @@json $new
      DUMP @@json
      BF.RESERVE $new 0.01|1e-100|0.1 100|$million|1073741824 EXPANSION,32768|NONSCALING|
      BF.ADD|BF.EXISTS $new|@bloom|@bloom $huge|m0|x
      BF.MADD|BF.MEXISTS $new|@bloom|@bloom [ m#|m#|x# ]
      BF.INSERT $new|$new|@bloom CAPACITY 1|$million|1 ERROR 1e-300
        EXPANSION,1|NONSCALING|NOCREATE ITEMS [ m# ]
      BF.CARD @bloom
      BF.INFO @bloom |CAPACITY|SIZE|FILTERS|ITEMS|EXPANSION
      BF.SCANDUMP @bloom 0|1
      BF.LOADCHUNK @bloom|$new 9|1 abcdefgh|$bloomheader
      CF.RESERVE $new 1000|$million|1073741824 BUCKETSIZE 255 MAXITERATIONS 65535 EXPANSION 32768
      CF.ADD|CF.ADDNX|CF.EXISTS|CF.COUNT $new|@cuckoo|@cuckoo $huge|m0|copy
      CF.INSERT|CF.INSERTNX $new|$new|@cuckoo CAPACITY,4|CAPACITY,$million|NOCREATE ITEMS [ m# ]
      CF.INSERT @cuckoo ITEMS [ copy ]
      CF.RESERVE $other 4 EXPANSION 32768 ; CF.INSERT $other ITEMS [ copy ]
      CF.MEXISTS @cuckoo [ m# ]
      CF.DEL @cuckoo copy|$huge
      CF.COMPACT|CF.INFO @cuckoo
      CF.SCANDUMP @cuckoo 0|1
      CF.LOADCHUNK @cuckoo|$new 9|1 abcdefgh|$cuckooheader
      CMS.INITBYDIM $new 100|$million|$max 5|10|$max
      CMS.INITBYPROB $new 0.01|1e-5|1e-300 0.01|1e-9|1e-300
      CMS.INCRBY @cms $huge,$max|[,m#,1,]
      CMS.QUERY @cms $huge|[,m#,]
      CMS.INITBYDIM $other 1 50000 ; CMS.QUERY $other $huge
      CMS.MERGE @cms 1|$n @cms|[,@cms,] WEIGHTS 2|[,1,]
      CMS.INFO @cms
      TOPK.RESERVE $new 10|$million|1 |8,7,0.9|$million,10,1
      TOPK.ADD|TOPK.QUERY|TOPK.COUNT @@topk $huge|[,x#,]
      TOPK.INCRBY @@topk x,100000|[,x#,2,]|[,x#,100000,]
      TOPK.LIST @@topk WITHCOUNT
      TOPK.INFO @tiny_topk
      TDIGEST.CREATE $new COMPRESSION 100|100000
      TDIGEST.ADD @tdigest $digits|[,#,]
      TDIGEST.RESET|TDIGEST.MIN|TDIGEST.MAX|TDIGEST.INFO @tdigest
      TDIGEST.MERGE $new|@tdigest|$new 1|$n|1 @tdigest|[,@tdigest,]|@tdigest
        OVERRIDE||COMPRESSION,100000
      TDIGEST.QUANTILE|TDIGEST.CDF|TDIGEST.RANK|TDIGEST.REVRANK @tdigest [ 0.# ]
      TDIGEST.BYRANK|TDIGEST.BYREVRANK @tdigest [ # ]
      TDIGEST.TRIMMED_MEAN @tdigest 0.1 0.9
      DUMP @bloom|@cuckoo|@cms|@@topk|@tdigest
      COPY @bloom|@cuckoo|@cms|@@topk|@tdigest $new

      DEL|UNLINK|EXISTS|TOUCH|WATCH [ @@set ]
      DEL|EXISTS|WATCH +@tiny_keys [ {a}# ]
      TYPE|TTL|PTTL|EXPIRETIME|PEXPIRETIME|PERSIST @tiny_hash
      EXPIRE|PEXPIRE|EXPIREAT|PEXPIREAT @number $future|0 NX|XX|GT|LT
      RENAME|RENAMENX @tiny_list|@huge_stream|@number $new|$new|$hugekey
      COPY @string|@hll|@@list|@@set|@@hash|@expiring_hash|@@zset|@@stream|@@groups $new
      COPY @string $new DB 0 REPLACE
      MOVE @number 1
      SWAPDB 0 1
      DUMP @@list|@@set|@@hash|@expiring_hash|@@zset|@@stream|@@groups
      RESTORE|RESTORE-ASKING $new 0 $compressed|$empties|$payload REPLACE,IDLETIME,1|ABSTTL,FREQ,1
      SET $new $compressed|$empties|$payload ; RESTORE $new 0 $nothing STAGED
      OBJECT,ENCODING|OBJECT,FREQ|OBJECT,IDLETIME|OBJECT,REFCOUNT @string|@tiny_zset
      MEMORY USAGE @tiny_list|@tiny_set|@tiny_hash|@tiny_zset|@tiny_stream|@tiny_groups SAMPLES 0
      KEYS +@@keys *|$glob|$class
      SCAN +@@keys 0 COUNT $million |MATCH,$glob|MATCH,$class|TYPE,list
      RANDOMKEY|DBSIZE +@@keys
      FLUSHALL|FLUSHDB +@tiny_keys SYNC|ASYNC
      CLUSTER COUNTKEYSINSLOT +@tiny_keys $slot
      CLUSTER GETKEYSINSLOT +@@keys $slot $million
      SORT|SORT_RO @@list|@@set|@@zset ALPHA ASC|DESC,LIMIT,0,1|BY,nosort
      SORT @@list|@@set ALPHA STORE $new
      RPUSH $other $digits [ # 1e-# ] ; SORT $other LIMIT 0 1
      SORT|SORT_RO @huge_list BY nosort GET #
      OBJECT|SCRIPT|XGROUP|XINFO HELP

      LPUSH|RPUSH|LPUSHX|RPUSHX @@list $huge|[,#,]
      LPOP|RPOP @@list |$max
      LMPOP|BLMPOP,0.001 $n [ @@list ] LEFT|RIGHT COUNT $max
      BLPOP|BRPOP [ @@list ] 0.001
      BLPOP @huge_list $digits
      LLEN @tiny_list
      LINDEX @@list 2|$n
      LRANGE @@list 0 -1
      LSET @@list 1 $huge|1
      LTRIM @@list 1|1 -2|1
      LINSERT @@list BEFORE|AFTER $huge|m999 1
      LREM @@list 0|-1 $huge|m0
      LPOS @@list $huge|m0 RANK 1|-1 COUNT 0 MAXLEN 0
      RPUSH $other [ 1 1 1 ] ; LPOS $other 1 COUNT 0
      LMOVE @@list @@list|$new LEFT|RIGHT RIGHT|LEFT
      BLMOVE @@list @@list|$new LEFT|RIGHT RIGHT|LEFT 0.001
      RPOPLPUSH @huge_list @huge_list|$new
      BRPOPLPUSH @huge_list @huge_list|$new 0.001
      BLPOP|BRPOP $new 0 <- RPUSH $new [ # ]
      BLMPOP 0 1 $new LEFT COUNT $max <- RENAME @@list $new
      BLMOVE $new $new|$other LEFT RIGHT 0 <- RPUSH $new $huge
      BRPOPLPUSH $new $new 0 <- RPUSH $new $huge

      SADD|SREM|SMISMEMBER @@set $huge|[,m#,]
      SISMEMBER @huge_set $huge
      SCARD|SMEMBERS|SPOP|SRANDMEMBER @@set
      SPOP @@set 3|$n|$max
      SRANDMEMBER @@set $n|$million|$-n|$-million
      SMOVE @huge_set $new $huge
      SSCAN @@set 0 COUNT $million |MATCH,$glob|MATCH,$class
      SUNION|SINTER|SDIFF @@set $other|@@set|[,@@set,]
      SUNIONSTORE|SINTERSTORE|SDIFFSTORE $new @@set |[,@@set,]
      SDIFF @tiny_set [ @huge_set ]
      SINTERCARD 1|$n @@set|[,@@set,] LIMIT 0

      HSET|HMSET @@hash m0,$huge|[,f#,1,]
      HSETNX $new $huge $huge
      HGET|HEXISTS|HSTRLEN @huge_hash m0
      HMGET|HDEL @@hash [ m0|m# ]
      HLEN|HGETALL|HKEYS|HVALS|HRANDFIELD @@hash|@expiring_hash
      HRANDFIELD @@hash $million|$-n|$-million|$-million WITHVALUES|WITHVALUES|WITHVALUES|
      HSCAN @@hash 0 COUNT $million |MATCH,$glob|MATCH,$class|NOVALUES
      HINCRBY|HINCRBYFLOAT @@hash m0 1
      HINCRBYFLOAT $new m0 $digits|1e-4900
      HEXPIRE|HEXPIREAT @tiny_hash|@expiring_hash 4000000000|4000000000|0|0 NX|XX|LT|GT
        FIELDS $n [ m# ]
      HPEXPIRE|HPEXPIREAT @huge_hash|@expiring_hash $future NX|XX|LT|GT FIELDS $n [ m0|m# ]
      HTTL|HPTTL|HEXPIRETIME|HPEXPIRETIME|HPERSIST @expiring_hash FIELDS $n [ m# ]
      HGETDEL @@hash|@expiring_hash FIELDS $n [ m# ]
      HGETEX @huge_hash|@tiny_hash|@expiring_hash|@expiring_hash|@tiny_hash
        EX,100000|PX,$future|PERSIST|EXAT,0|PXAT,$future FIELDS $n [ m0|m#|m#|m#|m# ]
      HSETEX $new|@tiny_hash|@expiring_hash|@expiring_hash|$new NX,FNX|XX,FXX|XX|XX|FNX
        EX,100000|PX,$future|KEEPTTL|EXAT,0|PXAT,$future FIELDS $n [ m# 1 ]

      ZADD @@zset NX|XX,GT,CH|LT,INCR [,1,n#,]|[,#,m0,]|-1,$huge
      ZINCRBY @huge_zset 1 $huge
      ZADD $new $digits,m0|[,#e-300,m#,]
      ZADD $other [ 1.#e-300 m# ] ; ZRANGE $other 0 -1 WITHSCORES
      ZCARD @tiny_zset
      ZSCORE @huge_zset $huge
      ZMSCORE|ZREM @@zset [ m# ]
      ZRANK|ZREVRANK @@zset m0 WITHSCORE
      ZCOUNT|ZREMRANGEBYSCORE @@zset -inf +inf
      ZLEXCOUNT|ZREMRANGEBYLEX @@zset - +
      ZREMRANGEBYRANK @@zset 1 -1
      ZRANGE @@zset 0,-1,WITHSCORES|+inf,-inf,BYSCORE,REV|-,+,BYLEX,LIMIT,$n,1
      ZREVRANGE @@zset 0 -1 WITHSCORES
      ZRANGEBYSCORE|ZREVRANGEBYSCORE @@zset 0 0 WITHSCORES LIMIT 0|$million -1
      ZRANGEBYLEX @@zset - + LIMIT 0 -1
      ZREVRANGEBYLEX @@zset + - LIMIT 0 -1
      ZRANGESTORE $new @@zset 0,-1|0,0,BYSCORE,REV|-,+,BYLEX,LIMIT,0,-1
      ZPOPMIN|ZPOPMAX @@zset |$max
      ZMPOP|BZMPOP,0.001 $n [ @@zset ] MIN|MAX COUNT $max
      BZPOPMIN|BZPOPMAX [ @@zset ] 0.001
      ZRANDMEMBER @@zset |$million,WITHSCORES|$-n|$-million,WITHSCORES
      ZSCAN @@zset 0 COUNT $million |MATCH,$glob|MATCH,$class|NOSCORES
      ZUNION|ZINTER 1,@@zset|2,@@zset,@@set|$n,[,@@zset,] WEIGHTS,2||
        AGGREGATE SUM|MIN|MAX WITHSCORES
      ZUNIONSTORE|ZINTERSTORE $new 1,@@zset|1,@@set|$n,[,@@zset,] WEIGHTS,2||
        AGGREGATE SUM|MIN|MAX
      ZUNION|ZINTER 1 @@zset AGGREGATE COUNT
      ZUNIONSTORE|ZINTERSTORE $new 1 @@zset AGGREGATE COUNT
      ZDIFF 1,@@zset|$n,[,@@zset,] WITHSCORES
      ZDIFFSTORE $new 1,@@zset|$n,[,@@zset,]
      ZINTERCARD 1,@@zset|$n,[,@@zset,] LIMIT 0
      BZPOPMIN|BZPOPMAX $new 0 <- RENAME @@zset $new
      BZMPOP 0 1 $new MIN COUNT $max <- RENAME @@zset $new

      GEOADD @@geo NX|XX,CH [ 2 2 m# ]
      GEODIST @huge_geo m0 $huge M|KM|FT|MI
      GEOHASH|GEOPOS @huge_geo [ m0 ]
      GEORADIUS|GEORADIUS_RO @@geo 0 0 $max M|KM|FT|MI
        WITHCOORD,WITHDIST,WITHHASH|COUNT,1,ASC|COUNT,$million,ANY|DESC
      GEORADIUSBYMEMBER|GEORADIUSBYMEMBER_RO @@geo m0 $max M|KM|FT|MI
        WITHCOORD,WITHDIST,WITHHASH|COUNT,1,ASC|COUNT,$million,ANY|DESC
      GEORADIUS @@geo 0 0 $max M STORE|STOREDIST $new
      GEORADIUSBYMEMBER @@geo m0 $max M STORE|STOREDIST $new
      GEOSEARCH @@geo FROMMEMBER,m0|FROMLONLAT,0,0 BYRADIUS,$max|BYBOX,$max,$max M|KM|FT|MI
        WITHCOORD,WITHDIST,WITHHASH|COUNT,1,ASC|COUNT,$million,ANY|DESC
      GEOSEARCH @@geo BYPOLYGON 3,-180,-85,180,-85,0,85|$n,[,0,0,]
      GEOSEARCHSTORE $new @@geo BYPOLYGON 3 -180 -85 180 -85 0 85
      GEOSEARCHSTORE $new @@geo FROMMEMBER,m0|FROMLONLAT,0,0 BYRADIUS,$max|BYBOX,$max,$max
        M|KM|FT|MI STOREDIST|COUNT,1,ASC|COUNT,$million,ANY|DESC

      XADD $new|@tiny_groups * $huge,$huge|f,1
      XADD @@stream NOMKSTREAM MAXLEN,=,1|MINID,~,$future,LIMIT,0 * [ f# 1 ]
      XLEN @tiny_groups
      XRANGE @@stream - + |COUNT,$million
      XREVRANGE @@stream + - COUNT $million
      XDEL @@stream [ #-1 ]
      XTRIM @@stream MAXLEN,=,1|MINID,~,$future,LIMIT,0
      XTRIM @@stream|@@groups MAXLEN,0|MINID,$future KEEPREF|DELREF|ACKED
      XADD @@stream|@@groups KEEPREF|DELREF|ACKED MAXLEN 0 * f 1
      XDELEX @@stream|@@groups KEEPREF|DELREF|ACKED IDS $n [ #-1 ]
      XACKDEL @@stream|@@groups g KEEPREF|DELREF|ACKED IDS $n [ #-1 ]
      XADD $new|@tiny_groups IDMP,$huge,$huge|IDMPAUTO,p * f,1|[,f#,1,]
      XADD $new IDMPAUTO $huge * f $huge
      XIDMPRECORD @tiny_stream $huge $huge 1-1
      XCFGSET @tiny_groups IDMP-DURATION 86400 IDMP-MAXSIZE 10000
      XNACK @@stream g SILENT|FAIL|FATAL IDS $n [ #-1 ]
      XNACK @@stream new FAIL IDS $n [ #-1 ] RETRYCOUNT 1 FORCE
      XREADGROUP GROUP g|new d CLAIM 0 STREAMS @@stream >
      XREADGROUP GROUP g d CLAIM $future STREAMS [ @@stream ] [ > ]
      XSETID @tiny_groups $future ENTRIESADDED $million MAXDELETEDID 1-1
      XREAD COUNT $million STREAMS @@stream,0|[,@@stream,],[,0,]
      XREADGROUP GROUP g c STREAMS @@stream,0|[,@@stream,],[,0,]
      XREADGROUP GROUP new c|$huge COUNT $million NOACK| STREAMS @@stream >
      XACK @@stream g [ #-1 ]
      XCLAIM @@stream g d 0 [ 1-1|#-1 ] IDLE,1,RETRYCOUNT,1|TIME,1,LASTID,1-1
      XCLAIM @@stream new $huge 0 [ #-1 ] FORCE JUSTID
      XAUTOCLAIM @@stream g d 0 0 COUNT $million |JUSTID
      XPENDING @@stream|@@groups g |IDLE,0,-,+,$million
      XPENDING @tiny_stream|@huge_groups g IDLE,$future| - + $million c|$huge
      XPENDING @tiny_stream g - + $million
      XGROUP CREATE @tiny_groups|$new $new|$huge $ MKSTREAM ENTRIESREAD 1
      XGROUP SETID @tiny_groups g 0 ENTRIESREAD 1
      XGROUP CREATECONSUMER @tiny_groups g $new|$huge
      XGROUP DELCONSUMER @tiny_stream|@huge_groups g c|$huge
      XGROUP DESTROY @tiny_stream|@@groups g
      XINFO STREAM @@stream|@@groups
      XINFO STREAM @@stream|@@groups FULL COUNT 0
      XINFO GROUPS @@groups
      XINFO CONSUMERS @@groups g
      XREAD BLOCK 0 STREAMS $new $ <- XADD $new * f,$huge|[,f#,1,]
      XREAD BLOCK 0 STREAMS $new 0 <- RENAME @@stream $new
      XREAD BLOCK 0 STREAMS [ $new ] [ $ ] <- XADD $new * f $huge
      XREADGROUP GROUP g c BLOCK 0 STREAMS @@groups > <- XADD @@groups * f $huge

      EVAL|EVAL_RO $spin|$doubling|$tables|$nested|$long 1 $new $huge
      EVAL|EVAL_RO $copies 1 $new 1|$huge|1 1|$n|$million
      EVALSHA|EVALSHA_RO +@script $sha 1 $new 1|$huge|1 1|$n|$million
      FCALL|FCALL_RO +@library copies|copies|spin 1 $new 1|$huge 1|$n
      SCRIPT LOAD $copies|$long
      SCRIPT EXISTS +@script [ $sha ]
      SCRIPT SHOW +@script $sha
      SCRIPT FLUSH +@script SYNC|ASYNC
      SCRIPT DEBUG YES|SYNC|NO
      SCRIPT KILL
      """;

  /** The forms that only the plain port accepts. */
  static final String PLAIN =
      """
      MOVE @string|@@list|@@set|@@hash|@expiring_hash|@@zset|@@stream|@@groups 1
      SET $hugekey 1 ; MOVE $hugekey 1
      COPY @string|@hll|@@list|@@set|@@hash|@expiring_hash|@@zset|@@stream|@@groups $new DB 1
      COPY @string $hugekey DB 1 REPLACE
      SWAPDB +@@keys $db 1
      COPY @@list $new DB 1 ; SWAPDB $db 1
      BLMOVE $new $new LEFT RIGHT 0 <- EVAL $swapin 1 $new $huge
      RPUSH $other [ string ] ; SORT|SORT_RO $other +@string BY {a}* ALPHA
      SET {a}1 $digits ; RPUSH $other [ 1 ] ; SORT $other BY {a}*
      RPUSH $other [ string ] ; SORT $other +@string BY nosort GET {a}* |STORE,$new
      RPUSH $other [ huge_hash ] ; SORT $other +@huge_hash BY {a}*->m0 GET {a}*->m1 ALPHA
      SORT @@list|@@set|@@zset BY $hugepattern|{a}*|*->f ALPHA
      SORT @@list BY nosort GET $hugepattern|$hugefield
      SORT @@list BY nosort [ GET * ] |STORE,$new
      RPUSH $other [ # ] ; SORT $other +@tiny_keys BY {a}* GET {a}* DESC
      """;

  /** The commands that a node executes itself. */
  static final String NODE =
      """
      PING|ECHO $huge
      HELLO 2|3 SETNAME $huge|$name
      AUTH default $huge
      SELECT 0
      QUIT|RESET|READONLY|READWRITE|ASKING|TIME|ROLE|LASTSAVE|MONITOR|MULTI|UNWATCH|COMMAND
      MULTI ; GET @string ; EXEC|DISCARD
      LOLWUT VERSION 5 $million $million
      INFO everything|[,everything,]
      DEBUG HELP
      REPLCONF $huge,1|rdb-filter-only,$huge|[,capa,eof,]
      REPLICAOF|SLAVEOF NO ONE
      CLUSTER SAVECONFIG
      WAIT 3 1
      WAITAOF 1 3 1
      MIGRATE 127.0.0.1 $port @string 0 1
      ACL|CLIENT|CLUSTER|COMMAND|CONFIG|FUNCTION|LATENCY|MEMORY|MODULE|PUBSUB|SLOWLOG HELP

      ACL CAT|LIST|LOAD|SAVE|USERS|WHOAMI|GENPASS|GENPASS,4096|LOG|LOG,$million
      ACL SETUSER $new reset [,~k#,]|[,+get,]|[,>p#,]
      ACL SETUSER reader reset [ ~k# ] ; ACL GETUSER reader
      ACL DRYRUN default MGET [ {a}# ]
      ACL DELUSER [ {a}new# ]

      CLIENT GETNAME|GETREDIR|ID|INFO|LIST|TRACKINGINFO|UNPAUSE|NO-EVICT,ON|NO-TOUCH,ON
      CLIENT REPLY ON|OFF|SKIP
      CLIENT CAPA $huge|[,redirect,]
      CLIENT PAUSE 1 WRITE
      CLIENT KILL ID $max
      CLIENT UNBLOCK $max
      CLIENT SETNAME $huge|$name
      CLIENT SETINFO LIB-NAME $huge|$name
      CLIENT SETNAME $name ; CLIENT GETNAME|INFO|LIST
      CLIENT LIST ID [ 1# ]
      HELLO 3 ; CLIENT TRACKING ON BCAST PREFIX,$huge|[,PREFIX,p#:,]
      HELLO 3 ; CLIENT TRACKING ON BCAST PREFIX $huge ; CLIENT TRACKINGINFO
      HELLO 3 ; CLIENT TRACKING ON OPTIN ; CLIENT CACHING YES
      HELLO 3 ; CLIENT TRACKING ON ; MGET [ {a}# ]

      CLUSTER INFO|LINKS|MYID|MYSHARDID|NODES|SHARDS|SLOTS|GETSLOTMIGRATIONS|CANCELSLOTMIGRATIONS
      CLUSTER KEYSLOT $huge
      CLUSTER SLOT-STATS SLOTSRANGE,0,16383|ORDERBY,memory-bytes
      CLUSTERSCAN +@string 0-{a}-0 COUNT $max MATCH *|$glob|$class
      CLUSTER REPLICAS|SLAVES $node
      COMMAND COUNT|DOCS|INFO|LIST
      COMMAND DOCS|INFO [ cluster ]
      COMMAND GETKEYS|GETKEYSANDFLAGS MGET [ {a}# ]
      COMMAND LIST FILTERBY PATTERN $glob|$class
      CONFIG GET *|[,*,]|$glob|$class
      CONFIG SET slowlog-max-len 128
      CONFIG RESETSTAT|REWRITE
      LATENCY DOCTOR|LATEST|GRAPH,command|HISTORY,command|RESET,[,e#,]
      LATENCY HISTOGRAM |[,cluster,]
      MEMORY DOCTOR|MALLOC-STATS|PURGE|STATS
      MODULE LIST
      SLOWLOG GET,-1|LEN|RESET
      COMMANDLOG HELP|GET,-1,large-request|LEN,slow|RESET,large-reply

      SUBSCRIBE|PSUBSCRIBE|SSUBSCRIBE $hugekey|[,{a}#,]
      SUBSCRIBE [ {a}# ] ; UNSUBSCRIBE |[,{a}#,]
      PSUBSCRIBE [ {a}# ] ; PUNSUBSCRIBE |[,{a}#,]
      SSUBSCRIBE [ {a}# ] ; SUNSUBSCRIBE |[,{a}#,]
      HELLO 3 ; PSUBSCRIBE [ *[^#] ] ; PUBLISH channel $huge
      HELLO 3 ; PSUBSCRIBE $glob|$class ; PUBLISH $huge 1
      HELLO 3 ; SSUBSCRIBE $other ; SPUBLISH $other $huge
      HELLO 3 ; SUBSCRIBE $huge ; PUBSUB CHANNELS |$glob|$class
      HELLO 3 ; SSUBSCRIBE $hugekey ; PUBSUB SHARDCHANNELS |$glob|$class
      PUBSUB NUMSUB|SHARDNUMSUB [ {a}# ]
      PUBSUB NUMPAT

      FUNCTION LOAD REPLACE $library|$longlibrary|$spinlibrary
      FUNCTION RESTORE $librarydump|$compressedlibrary REPLACE
      FUNCTION +@library DUMP|STATS|KILL|FLUSH|DELETE,amplification
      FUNCTION LIST +@library WITHCODE |LIBRARYNAME,$class
      """;

  private Forms() {}
}
