# Values for the chart of prometheus-adapter, which provides metrics of pods to the
# HorizontalPodAutoscaler. Required for autoscaling.subscriptions and autoscaling.activeActors:
#
#   helm upgrade --install prometheus-adapter prometheus-community/prometheus-adapter \
#     --set prometheus.url=http://prometheus.monitoring.svc --values adapter-values.yaml
#
# If you already have an adapter, add the rules to its rules.custom. This command then prints a value
# for each node:
#
#   kubectl get --raw "/apis/custom.metrics.k8s.io/v1beta1/namespaces/NAMESPACE/pods/*/events_subscriptions"
rules:
  custom:
    # The chart's ServiceMonitor and PodMonitor add the labels namespace and pod.
    - seriesQuery: actor_registry_active_actors{namespace!="",pod!=""}
      resources:
        overrides:
          namespace: {resource: namespace}
          pod: {resource: pod}
      # max, because two jobs may scrape the same node.
      metricsQuery: max by (<<.GroupBy>>) (<<.Series>>{<<.LabelMatchers>>})
    - seriesQuery: events_subscriptions{namespace!="",pod!=""}
      resources:
        overrides:
          namespace: {resource: namespace}
          pod: {resource: pod}
      metricsQuery: max by (<<.GroupBy>>) (<<.Series>>{<<.LabelMatchers>>})
