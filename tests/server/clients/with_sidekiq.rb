# The producer, or with `sidekiq -r` the worker; see job_queues_test.py.
require "sidekiq"

password = ENV["PASSWORD"]
sentinels = ENV["SENTINEL_PORTS"].split.map do |port|
  { host: "127.0.0.1", port: port.to_i, password: password }
end
Redis.silence_deprecations = true
Sidekiq.logger.level = Logger::WARN
Sidekiq.redis = { url: "redis://s6l", sentinels: sentinels, password: password, timeout: 60 }

class Record
  include Sidekiq::Worker

  def perform(number)
    File.write(ENV["LEDGER"], "#{number}\n", mode: "a")
  end
end

unless Sidekiq.server?
  $stdout.sync = true
  $stdin.each_line do |line|
    Record.perform_async(line.to_i)
    puts line
  rescue Redis::BaseError => error
    warn error.message
    sleep 0.2
    retry
  end
end
