/**
 * Scripts on which the engine must agree with `redis-server`, one a line. An indented line
 * continues the previous one, and `¶` is a line break.
 */

const lines = (text: string): string[] =>
  text
    .trim()
    .replaceAll('\n  ', ' ')
    .split('\n')
    .map((line) => line.replaceAll('¶', '\n'));

/** Chunks whose results or errors are compared. */
export const chunks = lines(String.raw`
local a, b, c = (function() return 1, 2, 3 end)() return a, b, c, (select(2, a, b, c))
local function f(...) return select('#', ...), ... end return f(nil, nil), f(), f(f(1, 2))
local function f(a, ...) return arg.n, arg[1], a end return f(1, 2, 3)
local function f(...) local x = ... return arg, x end return f(1)
local t = {} for i = 1, 3 do t[i] = function() i = i + 1 return i end end return t[1](), t[1]()
local t, i = {}, 0 while i < 3 do i = i + 1 local j = i t[i] = function() return j end
  end return t[2]()
local i = 0 repeat local j = i i = i + 1 until j >= 3 return i
local n = 0 for i = 10, 1, -3 do n = n + i end for i = 1, 0 do n = -1 end return n
local n = 0 for i = 0, 1, 0.1 do n = n + 1 end for i = '1', '2' do n = n + i end return n
for i = 1, 'x' do end
for i = {}, 1 do end
for i = 1, 2, nil do end
for k in 5 do end
for k in pairs(nil) do end
for k in next, 5 do end
local a, i = {}, 1 i, a[i] = i + 1, 20 return i, a
local a, b = 1, 2 a, b = b, a return a, b
local function f(n) if n == 0 then return 'done' end return f(n - 1) end return f(100000)
local function f(n) if n == 0 then return 0 end return 1 + f(n - 1) end return f(300)
local t = {x = {}} function t.x:m(a) return self == t.x, a end return t.x:m(4)
local s = '' for i = 1, 5 do s = s .. i .. ',' end local t = s s = s .. 'x' return s, t, #s
local s s = s .. 'x'
local s = 'a' s = s .. {}
return 2^3^2, -2^2, not 1 == 2, 1 .. 2 .. 3, 7 % -3, -7 % 3, 5.5 % 2, 1 / 0, 2^53, 1e15, 1e14
return '10' + 1, '0x10' * 1, ' 1e1 ' - 0, -'2', 10 .. '', 0.1, 1 / 3, 100 / 2, 1e100, 5e-324
return 1 < 2, 'a' < 'b', 'a' <= 'a', 'b' > 'ab', 1 == '1', nil == false, 0 / 0 == 0 / 0
return #{1, 2, nil, 4}, #{1, nil, 3}, #{nil, nil, 3}, #{1, 2, nil}, #{n = 1}, #{nil}
local t = {} for i = 1, 5 do t[i] = i end t[3] = nil return #t
local t = {} t[3] = 3 t[2] = 2 t[1] = 1 return #t, unpack(t)
local t = {[1] = 'a', 'b', [2] = 'c'} return t
local t = {1, 2, 3, a = 1, b = 2} for k in pairs(t) do t[k] = nil end return next(t)
local t = {} for i = 1, 99 do t['k' .. i] = i t['k' .. i - 1] = nil end return t
local t = {} t[1.5] = 1 t[-1] = 2 t[0] = 3 t[2^53] = 4 t[true] = 5 return t, #t
return next({}, 1)
local t = {} t[nil] = 1
local t = {} t[0 / 0] = 1
return {[nil] = 1}
local t = {} return t.a.b
local t = {} return t[1].b
local t local function f() return t.a end return f()
local t = {} t.a.b = 1
local t = {} t.f()
local t = {} t:f()
local t = 5 t:f()
local f f()
return ('x')()
local a = {} return a + 1
local a = 'x' return 1 + a
local t = {} return -t.x
local t = {} return 'a' .. t.x .. 'b'
local t = {} return t .. t.y
local n = 5 return #n
return {} < {}
return 1 < '2'
return nil > 1
return nope
nope = 1
string.x = 1
rawset(_G, 'a', 1)
table.insert(string, 1)
return rawget(_G, 'nope'), type(_G), _VERSION, _G.KEYS, ARGV
local t = setmetatable({}, {__index = function(t, k) return k .. '!' end}) return t.a,
  rawget(t, 'a')
local t = setmetatable({}, {__index = setmetatable({}, {__index = {x = 1}})}) return t.x, t.y
local t = {} setmetatable(t, {__index = t}) return t.x
local o = {} local t = setmetatable({}, {__newindex = o}) t.a = 1 return t, o
local t = setmetatable({a = 1}, {__newindex = function(t, k) rawset(t, k, 0) end}) t.a,
  t.b = 2, 2 return t
local t = setmetatable({}, {__call = function(_, a, b) return b, a end}) return t(1, 2)
local t = setmetatable({}, {__add = function(a, b) return type(a) .. type(b) end})
  return t + 1, 1 + t
local t = setmetatable({}, {__unm = function() return 1 end, __concat = type}) return
  -t, t .. 1, 1 .. t
local m = {__eq = function() return 1 end} return setmetatable({}, m) ==
  setmetatable({}, m), {} == {}
local m = {__lt = function() return nil end} local a = setmetatable({}, m) return a <
  a, a <= a, a > a
return #setmetatable({1}, {__len = function() return 9 end})
return tostring(setmetatable({}, {__tostring = function() return 'me' end}))
local t = setmetatable({}, {__metatable = 1}) return getmetatable(t), pcall(setmetatable, t, {})
return getmetatable('').__index == string, getmetatable(1), ('x'):rep(2), ('x').nope
setmetatable({}, 1)
return pcall(error), pcall(error, 'a'), pcall(error, {1}), pcall(error, {err = 'x'})
local function f() error('a', 2) end¶local function g()¶f()¶end¶g()
local function f() error('a', 2) end¶local function g()¶return f()¶end¶g()
error('a', 0)
error(12)
return xpcall(function() error({1}) end, function(e) return e[1] + 1, 5 end)
return xpcall(function() return 1, 2 end, error)
return xpcall(error, error)
return assert(1, 2, 3), pcall(assert, false), pcall(assert, nil, 'why'), pcall(assert)
assert(false, 'why')
return select(-1, 1, 2), select(5, 1), pcall(select, 0)
return unpack({1, 2, 3}, 2), unpack({1}, 0, 2), pcall(unpack, {}, 1, 1e5)
return tonumber('z', 36), tonumber('ff', 16), tonumber('8', 8), tonumber(''),
  tonumber('1e'), tonumber('0x')
return tonumber('inf'), tonumber('.5'), tonumber('5.'), tonumber('0x1p4'), tonumber('1
  2'), tonumber(nil)
return ('x'):rep({})
return string.rep()
return ('x').rep({}, 1)
local s = {rep = string.rep} return s:rep(1)
return loadstring('return ...')(1, 2), loadstring('x x'), loadstring('x x', '=n'), loadstring('¶')
local p = {'return ', '1'} return load(function() return table.remove(p, 1) end)()
return '\65\066\x\a\b\f\v\'\"\\\¶', [[¶a¶]], [==[]]]=]]==], "\0" -- x
--[==[ a ]] ]==] return 1 --[[ ]] + 0x1F + 1e+2 + .5 + 3. --[= x
return 1..2
return 0x
return 'a¶'
return 'a
return '\300'
return [[a
return [=a
return [[ [[ ]]
--[[ a
if true then¶¶
for i = 1 do end
for i do end
local function f(a, 1) end
local function f() return ... end
break
return 1 2
while true do break local x end
local f = type¶(f)(1)
local t = {} t:f
f() = 1
(a) = 1
a.b
local 1
return {1, 2¶¶
goto x
return 1 != 2
;
return ('abc'):sub(-2), ('abc'):sub(0), ('abc'):sub(2, -5), ('abc'):sub(5), ('abc'):byte(-10, 10)
return ('aBc\200'):upper(), ('aBc'):lower(), ('abc'):reverse(), string.len(100), string.char(0, 255)
return string.char(256)
return ('a.b'):find('.', 1, true), ('abc'):find('', 10), ('abc'):find('b', -1),
  ('abc'):find('(b)()')
return ('f(a(b)c)d'):match('%b()'), ('THE (quick)'):find('%f[%a]%a+'), ('abab'):match('(ab)%1')
return ('hello world'):gsub('o', '%0%0'), ('abc'):gsub('', '-'), ('abc'):gsub('%w', '%%%1', 2)
return ('a b'):gsub('%w', {a = 1, b = false}), ('a b'):gsub('(%w)', string.upper),
  ('a'):gsub('^a', '')
return ('a'):gsub('a', {a = {}})
return ('a'):gsub('a', '%2')
return ('a'):gsub('a')
local t = {} for k, v in ('a=1, b=2'):gmatch('(%w+)=(%w+)') do t[k] = v end return t
return ('%5d|%-5d|%05d|%+d|%x|%#X|%o|%c|%%|%5.2s|'):format(1, 2, -3, 4.9, -1, 255, 8, 65, 'abc')
return ('%f %.0f %.0f %e %g %g %10.3G %#g %.17g'):format(0.1, 0.5, 1.5, 1e5, 1e5, 1e-5,
  1e-10, 1, 0.1)
return ('%q'):format('a"\\\n\r\0\1'), ('%s %s'):format(1, 2.5), ('%d'):format('7'),
  ('%.99f'):format(1e308)
return ('%s'):format({})
return ('%d %d'):format(1)
return ('%y'):format(1)
return ('%100d'):format(1)
local t = {1, 2} table.insert(t, 3) table.insert(t, 1, 0) return t, table.remove(t, 2),
  table.remove(t)
return table.remove({}), table.getn({1}), table.maxn({[7.5] = 1}), pcall(table.insert, {}, 1, 2, 3)
return table.concat({1, 'a', 2.5}, ', '), table.concat({1, 2, 3}, '', 2, 3), table.concat({}, 'x')
return table.concat({1, {}})
local t = {} for i = 1, 50 do t[i] = {i * 7 % 5, i} end table.sort(t, function(a, b)
  return a[1] < b[1] end) return t
table.sort({3, 1, 'a'})
table.sort({1, 2, 3, 4, 5}, function() return true end)
return table.foreachi({5, 6}, function(i, v) if i == 2 then return v end end),
  table.foreach({a = 1}, type)
return math.floor(-0.5), math.ceil(-0.5), math.fmod(-7, 3), math.max(1, 3, 2),
  math.min(2), math.modf(-3.25)
return math.ldexp(1, -1074), math.deg(1), math.rad(90), math.sqrt(2), math.huge, math.frexp(10)
return 10^15, 10^-3, 2^0.5, (-8)^3, 0^0, 0^-1, 1.5^100, 2^1024, 2^-1074,
  math.log10(1000), math.log(1)
math.randomseed(42) return math.random(), math.random(10), math.random(-5, 5), pcall(math.random, 0)
return bit.tobit(2^32 + 5), bit.tobit(1.5), bit.tobit(2.5), bit.bnot(0), bit.tohex(255,
  -4), bit.bswap(1)
return cjson.encode({1, 'a/"\n\127\200', true, {}, {a = cjson.null}, 1e15, 0.1, {[2] = 1}})
return cjson.encode({[100] = 1})
return cjson.encode({type})
return cjson.encode({[true] = 1})
return cjson.encode(1 / 0)
local t = {} t[1] = t return cjson.encode(t)
return cjson.decode('{"a":[1,-2.5e1,null,"\\u00e9\\ud83d\\ude00\\n"],"b":{}}'), cjson.decode('0x10')
return cjson.decode(('['):rep(1001))
local j = cjson.new() j.encode_number_precision(3) return j.encode(math.pi), cjson.encode(math.pi)
local j = cjson.new() return j.encode_sparse_array(true), j.encode({[100] = 1}),
  j.encode_max_depth()
return cmsgpack.pack(1, -1, 200, -200, 2^16, -2^31, 2^40, 0.5, 0.1, 1 / 0, 2^63, 'a',
  {1}, {a = 1}, {}, nil)
return cmsgpack.unpack(cmsgpack.pack({1, {a = ('x'):rep(300)}}, -2^40, 7.4e15, true))
return cmsgpack.unpack_one('\1\2', 1), cmsgpack.unpack_limit('\1\2\3', 2)
return cmsgpack.pack()
return struct.pack('>HbI3<dfc2sx!4i', 1, -1, 2, 0.5, 0.25, 'abc', 'z', -2), struct.size('!bd')
return struct.unpack('>HBc0s<i2', '\0\1\2abcd\0\255\255')
return struct.unpack('i', 'a')
return struct.pack('i')
return redis.sha1hex(''), redis.sha1hex(('x'):rep(55)), redis.sha1hex(('x'):rep(56)),
  redis.sha1hex(('x'):rep(200))
return redis.error_reply('a'), redis.error_reply('-X y\r\n'), redis.status_reply('a'),
  redis.error_reply(1)
return redis.call('echo', 0.1), redis.call('echo', 2^53), redis.call('echo', 7.4e15),
  redis.call('echo', 1 / 0)
return redis.pcall('echo', {}), redis.pcall(), pcall(redis.setresp, 4), pcall(redis.log, 9, 'a')
`);

/** Whole scripts whose replies are compared, in RESP2 and in RESP3. */
export const scripts = lines(String.raw`
return
return {1, 2.9, -2.9, 'a', true, false, {}, {{1}}, type, nil, 5}
return {2^53, 2^63, -1e30, 0 / 0}
return {{ok = 'a\nb'}, {err = 'X a\r\nb'}, {double = 1.5}, {big_number = '12'}, {ok = 1}}
return {{map = {a = 1}}, {set = {a = true}}, {verbatim_string = {format = 'txt', string = 'a'}}}
redis.setresp(3) return {true, false}
return redis.error_reply('')
return {err = 'plain'}
error('a\nb')
¶¶error({err = 'MY error'})
error()
error(setmetatable({err = 'X y'}, {}))
¶return redis.call('echo', {})
local function f()¶local x¶return x.y¶end¶return f()
return redis.sha1hex()
table.sort({1, 'a'})
return x x
`);
