# Usage: ruby dalli.rb HOST PORT [USER PASSWORD]
require "dalli"

def check(what, got, want)
  abort "#{what}: got #{got.inspect[0, 300]}" unless got == want
end

def raises?
  yield
  false
rescue Dalli::DalliError
  true
end

host, port, username, password = ARGV
c = Dalli::Client.new("#{host}:#{port}", { username: username, password: password }.compact)

c.set("a", { x: 1 }, 100)
check "get", [c.get("a"), c.get("none")], [{ x: 1 }, nil]
c.add("a", 1)
c.replace("none", 1)
check "add and replace", [c.get("a"), c.get("none")], [{ x: 1 }, nil]
check "fetch", [c.fetch("f") { 1 }, c.fetch("f") { 2 }], [1, 1]
_, token = c.get_cas("a")
check "cas", [!!c.set_cas("a", "b", token), c.set_cas("a", "c", token), c.delete_cas("a", token)], [true, false, false]
check "counters", [c.incr("n", 1, 0, 40), c.incr("n", 2), c.decr("n", 50), c.incr("none")], [40, 42, 0, nil]
c.set("raw", "b", 0, raw: true)
c.append("raw", "c")
c.prepend("raw", "a")
check "append and prepend", c.get("raw", raw: true), "abc"
check "touch", [c.touch("a", 100), c.touch("none", 100), c.gat("a", 100)], [true, nil, "b"]
large = Random.bytes(300_000)
c.multi { c.set("large", large); c.set("key with spaces", 1); c.delete("f") }
check "get_multi", c.get_multi("a", "f", "large", "key with spaces"), { "a" => "b", "large" => large, "key with spaces" => 1 }
check "version", c.version.values.first[0, 4], "1.6."
check "stats", [c.stats.values.first["limit_maxbytes"], c.stats(:settings).values.first["item_size_max"]], %w[67108864 1048576]
check "reset_stats", c.reset_stats, [true]
c.flush
check "flush", c.get("a"), nil
if username
  Dalli.logger.level = :fatal
  check "wrong password", raises? { Dalli::Client.new("#{host}:#{port}", username: username, password: "wrong").get("a") }, true
  check "no login", raises? { Dalli::Client.new("#{host}:#{port}").get("a") }, true
end
puts "passed"
