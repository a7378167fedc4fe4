# with_redis_rb.rb PASSWORD SENTINEL-PORT...; see real_clients_test.py.
require "redis"

password, *ports = ARGV
sentinels = ports.map { |port| { host: "127.0.0.1", port: port.to_i, password: password } }
master = Redis.new(url: "redis://s6l", sentinels: sentinels, password: password,
                   reconnect_attempts: 600, reconnect_delay: 0.05, reconnect_delay_max: 0.05)

def expect(got, wanted)
  raise "#{got.inspect} is not #{wanted.inspect}" unless got == wanted
end

round = lambda do |number|
  expect(master.multi { |all| all.incr("rounds"); all.get("rounds") }, [number, number.to_s])
  expect(master.eval("return 2 * redis.call('get', KEYS[1])", keys: ["rounds"]), 2 * number)
  expect(master.set("rounds", 0, nx: true), false)
  expect(master.scan_each.to_a, ["rounds"])
  expect(master.wait(3 - number, 0), 3 - number)
end

round.call(1)
puts "ready"
$stdout.flush
$stdin.read
round.call(2)
