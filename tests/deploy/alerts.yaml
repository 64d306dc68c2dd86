# The rules of ops/alerts.yaml in the worst outages, for `promtool test rules`. Each outage begins after five minutes.
rule_files: [../../ops/alerts.yaml]
evaluation_interval: 30s
tests:
  - name: all nodes stop
    interval: 1m
    input_series:
      - { series: 'up{job="quorate", instance="a"}', values: 1x4 0x10 }
      - { series: 'up{job="quorate", instance="b"}', values: 1x4 0x10 }
      - { series: 'quorate_node_id{job="quorate", instance="a"}', values: 1x4 stale }
      - { series: 'quorate_node_id{job="quorate", instance="b"}', values: 2x4 stale }
    promql_expr_test:
      - { expr: &critical 'count by (alertname) (ALERTS{severity="critical", alertstate="firing"})', eval_time: 4m }
      - { expr: *critical, eval_time: 7m, exp_samples: [{ labels: '{alertname="QuorateAllScrapesFail"}', value: 1 }] }

  - name: no scrape has ever worked
    interval: 1m
    input_series:
      - { series: 'up{job="quorate", instance="a"}', values: 0x10 }
    promql_expr_test:
      - { expr: *critical, eval_time: 2m, exp_samples: [{ labels: '{alertname="QuorateAllScrapesFail"}', value: 1 }] }

  - name: the pods of a job with another name vanish
    interval: 1m
    input_series:
      - { series: 'up{job="pods", instance="a"}', values: 1x4 stale }
      - { series: 'quorate_node_id{job="pods", instance="a"}', values: 1x4 stale }
    promql_expr_test:
      - { expr: *critical, eval_time: 7m, exp_samples: [{ labels: '{alertname="QuorateAllScrapesFail"}', value: 1 }] }

  - name: a single scrape fails
    interval: 1m
    input_series:
      - { series: 'up{job="quorate", instance="a"}', values: 1x4 0x10 }
      - { series: 'up{job="quorate", instance="b"}', values: 1x15 }
      - { series: 'quorate_node_id{job="quorate", instance="a"}', values: 1x4 stale }
      - { series: 'quorate_node_id{job="quorate", instance="b"}', values: 2x15 }
    promql_expr_test:
      - { expr: *critical, eval_time: 10m }
      - expr: &warnings 'count by (alertname, instance) (ALERTS{severity="warning", alertstate="firing"})'
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="QuorateScrapeFails", instance="a"}', value: 1 }]

  - name: one node of three is left
    interval: 1m
    input_series:
      - { series: 'quorate_net_connected{job="quorate", instance="a", peer="2"}', values: 1x4 0x10 }
      - { series: 'quorate_net_connected{job="quorate", instance="a", peer="3"}', values: 1x4 0x10 }
      - { series: 'quorate_ranges{job="quorate", instance="a", state="unavailable"}', values: 0x4 4x10 }
    promql_expr_test:
      - { expr: *critical, eval_time: 4m }
      - expr: *critical
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="QuorateNodeDown"}', value: 2 }
          - { labels: '{alertname="QuorateRangesUnavailable"}', value: 1 }

  - name: the disks are full, and a hold gives way
    interval: 1m
    input_series:
      - { series: 'quorate_writes_refused{job="quorate", instance="a"}', values: 0x4 1x4 0x5 }
      - { series: 'quorate_writes_refused{job="quorate", instance="b"}', values: 0x4 1x4 0x5 }
      - { series: 'quorate_holds_lost{job="quorate", instance="a"}', values: 0x4 1x4 0x5 }
    promql_expr_test:
      - { expr: *critical, eval_time: 4m }
      - expr: *critical
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="QuorateHoldLost"}', value: 1 }
          - { labels: '{alertname="QuorateWritesRefused"}', value: 1 }
      - { expr: *critical, eval_time: 11m }

  - name: a clock is an hour behind
    interval: 1m
    input_series:
      - { series: 'quorate_clock_offset_seconds{job="quorate", instance="a"}', values: 0x4 -3600x10 }
      - { series: 'quorate_clock_offset_seconds{job="quorate", instance="b"}', values: 0.2x15 }
    promql_expr_test:
      - { expr: *warnings, eval_time: 4m }
      - { expr: *warnings, eval_time: 7m, exp_samples: [{ labels: '{alertname="QuorateClockIsWrong", instance="a"}', value: 1 }] }
