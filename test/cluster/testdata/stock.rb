# Usage: ruby stock.rb HOST PORT TIMEOUT VARIANT
# See stock.py. Both variants are the same.
require "dalli"
require "logger"

# get_multi repeats itself after every closed connection, and only the log shows it.
Dalli.logger = Logger.new(nil)
Dalli.logger.define_singleton_method(:debug) do |&message|
  throw :result, "retries" if message&.call&.start_with?("retrying multi")
end
$stdout.sync = true
host, port, timeout = ARGV
options = timeout == "0" ? {} : { socket_timeout: timeout.to_i }
client = Dalli::Client.new("#{host}:#{port}", options)
puts "started"
$stdin.each_line do |line|
  verb, key, number = line.split
  case verb
  when "set" then puts client.set(key, number, 0, raw: true) || "error: not stored"
  when "get" then puts client.get(key, raw: true)
  when "getmany" then puts catch(:result) { client.get_multi(key.split(",")).size }
  when "connect"
    client.close
    port = number
    client = Dalli::Client.new("#{host}:#{port}", options)
    puts true
  when "incr" then puts client.incr(key, number.to_i)
  end
rescue StandardError => e
  client.close
  client = Dalli::Client.new("#{host}:#{port}", options)
  puts "error #{e.inspect}"
end
