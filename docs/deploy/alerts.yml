# Prometheus alerting rules for hundi-gateway. docs/operating/monitoring.md has a runbook entry for each.
groups:
  - name: hundi-gateway
    rules:
      - alert: HundiGatewayDown
        expr: up{job="hundi-gateway"} == 0
        for: 2m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} is unreachable"}
      - alert: HundiGatewayNotReady
        expr: hundi_gateway_ready == 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} is not ready"}
      - alert: HundiBankStopped
        expr: hundi_gateway_stopped == 1
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} has stopped signing: its journal is a copy or lacks a record that the bank signed"}
      - alert: HundiOperationsUnwritten
        expr: hundi_gateway_operations_unwritten == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: the operations file cannot be written"}
      - alert: HundiWritesRefused
        expr: hundi_gateway_writes_refused{store!="operations_file"} == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }}: store {{ $labels.store }} is rejecting writes"}
      - alert: HundiDiskFilling
        expr: hundi_gateway_disk_free_bytes < 2e9
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: the disk of store {{ $labels.store }} is nearly full"}
      - alert: HundiWebhookParked
        expr: hundi_gateway_webhooks_parked > 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: delivery to one of the bank's webhooks is suspended"}
      - alert: HundiMachineBusy
        expr: sum by (instance) (rate(hundi_gateway_processor_seconds_total{mode="busy"}[5m])) / sum by (instance) (rate(hundi_gateway_processor_seconds_total[5m])) > 0.9
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: CPU usage has been above 90% for 15 minutes"}
      - alert: HundiMemoryLow
        expr: hundi_gateway_memory_bytes{kind="available"} / ignoring (kind) hundi_gateway_memory_bytes{kind="total"} < 0.1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: less than 10% of memory is available"}
      - alert: HundiCustomersFail
        expr: sum by (instance) (rate(hundi_gateway_people_request_seconds_count{status=~"5.."}[5m])) / sum by (instance) (rate(hundi_gateway_people_request_seconds_count[5m])) > 0.05
        for: 10m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }}: more than 5% of customer requests are failing"}
      - alert: HundiClockDoubted
        # Wait a minute, because one gateway's clock may be a second behind another's last event.
        expr: hundi_gateway_clock_doubted == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }}: the system clock may be wrong"}
      - alert: HundiStoreSlow
        expr: histogram_quantile(0.99, rate(hundi_gateway_commit_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: p99 commit latency is above 500 ms"}
      - alert: HundiQueueFull
        expr: hundi_gateway_queue_depth / hundi_gateway_queue_capacity > 0.8
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: queue {{ $labels.queue }} is more than 80% full"}
      - alert: HundiEntryOverdue
        # Sixteen days: one for the grant, seven for claims, seven for receipts and one spare. Raise this if your grants
        # last longer.
        expr: hundi_gateway_oldest_unsettled_seconds{standing="waiting"} > 1382400
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: an entry is overdue for settlement"}
      - alert: HundiReviewOpen
        expr: hundi_gateway_reviews_open > 0
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: a double-spending case is open"}
      - alert: HundiRailDown
        expr: max_over_time(hundi_gateway_rail_down[5m]) == 1
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: rail {{ $labels.rail }} fails or refuses the bank's payments"}
      - alert: HundiRailBalanceLow
        expr: hundi_gateway_rail_balance_low == 1
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: the {{ $labels.currency }} balance at {{ $labels.rail }} is low"}
      - alert: HundiRailsNeedStaff
        expr: hundi_gateway_external_reviews_open + hundi_gateway_rail_differences + hundi_gateway_rates_error > 0
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: an external payment, rail case or rate source needs staff"}
      - alert: HundiMemberError
        expr: hundi_gateway_member_error == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: clearing with bank {{ $labels.bank }} needs attention"}
      - alert: HundiSmsFailing
        expr: increase(hundi_gateway_sms_failures_total[1h]) > 2
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: the SMS provider refuses or does not confirm text messages"}
      - alert: HundiTextAlertsUnconfirmed
        expr: increase(hundi_gateway_text_alerts_unconfirmed_total[1h]) > 0 or (hundi_gateway_text_alerts_unconfirmed_total > 0 unless hundi_gateway_text_alerts_unconfirmed_total offset 1h)
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: customers may not have been told of some debits"}
      - alert: HundiGuaranteesUncovered
        expr: hundi_gateway_guarantee_exposure_minor > hundi_gateway_guarantee_pool_minor
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: guarantee exposure in {{ $labels.currency }} exceeds the pool"}
      - alert: HundiVillageNeedsCourier
        expr: hundi_gateway_villages{status="urgent"} > 0
        for: 30m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: a village's limits, cover or claims run out unless a courier goes now"}
      - alert: HundiUnsafe
        expr: hundi_gateway_doctor_findings > 0
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: doctor's check {{ $labels.check }} has a finding"}
      - alert: HundiApiKeyExpiring
        expr: hundi_gateway_expiring_api_keys > 0
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: an API key expires soon"}
      - alert: HundiForgeries
        expr: sum by (instance) (increase(hundi_gateway_items_total{reason=~"malformed|signature"}[10m])) > 1000
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: many submitted records are malformed or have invalid signatures"}
