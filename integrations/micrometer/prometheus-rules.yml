# Prometheus alerts for Holdfast's meters. Each alert but the last keeps the labels of its series, including the instance.
#
# increase() cannot see an event that precedes the first scrape of its series, such as a failed call at startup.
# The second line of each counter's expression covers that event, and tolerates an hour without scrapes.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastLeaseLost
        expr: |
          increase(holdfast_lock_losses_total{cause!="max_hold"}[5m]) > 0
          or (holdfast_lock_losses_total{cause!="max_hold"} > 0 unless last_over_time(holdfast_lock_losses_total[1h] offset 5m))
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} lost a lease ({{ $labels.cause }}), so its work may have overlapped with another holder's"

      - alert: HoldfastAcquireFailed
        expr: |
          increase(holdfast_lock_acquire_seconds_count{outcome=~"unavailable|refused"}[5m]) > 0
          or (holdfast_lock_acquire_seconds_count{outcome=~"unavailable|refused"} > 0 unless last_over_time(holdfast_lock_acquire_seconds_count[1h] offset 5m))
        labels:
          severity: critical
        annotations:
          summary: "An acquire on {{ $labels.instance }} failed ({{ $labels.outcome }}); check the lock servers"

      - alert: HoldfastRenewalUnanswered
        expr: |
          increase(holdfast_lock_renewals_total{outcome="unanswered"}[5m]) > 0
          or (holdfast_lock_renewals_total{outcome="unanswered"} > 0 unless last_over_time(holdfast_lock_renewals_total[1h] offset 5m))
        labels:
          severity: warning
        annotations:
          summary: "The lock servers did not confirm a renewal of {{ $labels.instance }}, which may lose its leases"

      - alert: HoldfastMaxHoldReached
        expr: |
          increase(holdfast_lock_losses_total{cause="max_hold"}[5m]) > 0
          or (holdfast_lock_losses_total{cause="max_hold"} > 0 unless last_over_time(holdfast_lock_losses_total[1h] offset 5m))
        labels:
          severity: warning
        annotations:
          summary: "Work on {{ $labels.instance }} outlasted its maxHold and lost its lock; restart the instance if the work hangs"

      # Set the threshold above your longest normal hold, in seconds.
      - alert: HoldfastLockHeldTooLong
        expr: |
          holdfast_lock_held_longest_seconds > 900
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has held a lock for {{ $value | humanizeDuration }}; its work may hang"

      # A later instance can still run a blocked tick, so this rule compares all instances. It fires until a tick runs, for at most a day.
      - alert: HoldfastTickMissed
        expr: |
          max by (namespace, job, method) (max_over_time(holdfast_tick_last_seconds{outcome="blocked"}[1d]) > time() - 86400)
          > max by (namespace, job, method) (max_over_time(holdfast_tick_last_seconds{outcome="started"}[2d]))
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "No instance has run the tick {{ $value | humanizeTimestamp }} of {{ $labels.method }}; the warning 'Could not start the tick' names its lock's holder"
