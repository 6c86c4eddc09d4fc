# The Sidekiq load of `bin/bench applications`. ApplicationProcess describes the input and output.
require "sidekiq"
require "sidekiq/launcher"

QUEUES = %w[critical default low mailers].freeze
PRODUCERS = 10
CONCURRENT_JOBS = 10
MAX_WAITING_JOBS = 100

# The counts of one round.
module Counts
  @lock = Mutex.new
  @values = Hash.new(0)

  def self.add(name) = @lock.synchronize { @values[name] += 1 }
  def self.[](name) = @values[name]
  def self.waiting = self[:sent] - self[:completed]
  def self.reset = @values.clear
end

class CountedJob
  include Sidekiq::Worker

  def perform(_data) = Counts.add(:completed)
end

def now_millis = Process.clock_gettime(Process::CLOCK_MONOTONIC, :millisecond)

def report(error)
  warn error.inspect if Counts.add(:errors) == 1
end

def produce
  return sleep(0.005) if Counts.waiting >= MAX_WAITING_JOBS

  CountedJob.set(queue: QUEUES.sample).perform_async(Counts.waiting)
  Counts.add(:sent)
rescue StandardError => e
  report(e)
end

def run_round(millis)
  Counts.reset
  start = now_millis
  Array.new(PRODUCERS) { Thread.new { produce while now_millis - start < millis } }.each(&:join)
  # After an error, the number of waiting jobs is unknown.
  sleep(0.001) while Counts.waiting.positive? && Counts[:errors].zero?
  "#{Counts[:completed]} #{now_millis - start} #{Counts[:errors]}"
end

# Sidekiq's configuration is global, so each server gets a process.
def serve(port)
  Sidekiq.logger = Logger.new($stderr, level: :error)
  Sidekiq.redis = { url: "redis://127.0.0.1:#{port}/0", size: PRODUCERS + CONCURRENT_JOBS + 5 }
  Sidekiq.error_handlers.replace([->(error, _context) { report(error) }])
  Sidekiq::Launcher.new(Sidekiq.options.merge!(queues: QUEUES.dup, concurrency: CONCURRENT_JOBS, strict: true)).run
  $stdin.each_line { |millis| puts run_round(Integer(millis)) }
  exit!
end

$stdout.sync = true
serve(ARGV.first) unless ARGV.empty?
servers = Hash.new { |all, port| all[port] = IO.popen([RbConfig.ruby, "-W0", __FILE__, port], "r+") }
$stdin.each_line do |line|
  port, millis = line.split
  servers[port].puts(millis)
  puts servers[port].gets
end
