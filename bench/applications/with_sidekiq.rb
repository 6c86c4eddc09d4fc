# A Sidekiq application; count_jobs.py describes the roles. Sidekiq itself reads REDIS_URL.
require "sidekiq"

def record(word, rest)
  File.write(ENV.fetch("LEDGER"), "#{word} #{rest}\n", mode: "a")
end

class LedgerJob
  include Sidekiq::Worker

  def perform(job)
    record("ran", job)
  end
end

unless Sidekiq.server?
  (0..).each do |job|
    begin
      LedgerJob.perform_async(job)
      record("sent", job)
    rescue StandardError => error
      record("error", error.inspect)
    end
    sleep(Integer(ENV.fetch("INTERVAL_MILLIS")) / 1000.0)
  end
end
