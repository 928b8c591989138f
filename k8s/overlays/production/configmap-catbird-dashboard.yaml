# Generated from charts/catbird by `make chart`: change the values, not this file.
apiVersion: v1
data:
  catbird.json: |-
    {
     "uid": "catbird",
     "title": "Catbird",
     "description": "Health of a Catbird cluster, from overview to details. docs/monitoring.md explains every metric.",
     "tags": [
      "catbird"
     ],
     "timezone": "utc",
     "editable": true,
     "graphTooltip": 1,
     "schemaVersion": 39,
     "version": 1,
     "refresh": "30s",
     "time": {
      "from": "now-3h",
      "to": "now"
     },
     "templating": {
      "list": [
       {
        "name": "datasource",
        "label": "Data source",
        "type": "datasource",
        "query": "prometheus",
        "current": {},
        "hide": 0,
        "includeAll": false,
        "multi": false,
        "refresh": 1,
        "regex": ""
       },
       {
        "name": "namespace",
        "label": "Namespace",
        "type": "query",
        "datasource": {
         "type": "prometheus",
         "uid": "${datasource}"
        },
        "query": {
         "query": "label_values(node_ready, namespace)",
         "refId": "namespace"
        },
        "definition": "label_values(node_ready, namespace)",
        "refresh": 2,
        "sort": 1,
        "multi": true,
        "includeAll": true,
        "allValue": ".*",
        "current": {
         "text": "All",
         "value": "$__all"
        },
        "hide": 0,
        "regex": ""
       },
       {
        "name": "job",
        "label": "Job",
        "type": "query",
        "datasource": {
         "type": "prometheus",
         "uid": "${datasource}"
        },
        "query": {
         "query": "label_values(node_ready{namespace=~\"$namespace\"}, job)",
         "refId": "job"
        },
        "definition": "label_values(node_ready{namespace=~\"$namespace\"}, job)",
        "refresh": 2,
        "sort": 1,
        "multi": true,
        "includeAll": true,
        "allValue": ".*",
        "current": {
         "text": "All",
         "value": "$__all"
        },
        "hide": 0,
        "regex": ""
       },
       {
        "name": "instance",
        "label": "Instance",
        "type": "query",
        "datasource": {
         "type": "prometheus",
         "uid": "${datasource}"
        },
        "query": {
         "query": "label_values(node_ready{namespace=~\"$namespace\", job=~\"$job\"}, instance)",
         "refId": "instance"
        },
        "definition": "label_values(node_ready{namespace=~\"$namespace\", job=~\"$job\"}, instance)",
        "refresh": 2,
        "sort": 1,
        "multi": true,
        "includeAll": true,
        "allValue": ".*",
        "current": {
         "text": "All",
         "value": "$__all"
        },
        "hide": 0,
        "regex": ""
       }
      ]
     },
     "annotations": {
      "list": [
       {
        "name": "Changes of the flags",
        "datasource": {
         "type": "prometheus",
         "uid": "${datasource}"
        },
        "enable": true,
        "iconColor": "purple",
        "expr": "sum by (instance) (increase(actor_flag_changes_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) > 0",
        "titleFormat": "flags changed",
        "textFormat": "{{instance}}",
        "step": "30s"
       }
      ]
     },
     "links": [],
     "panels": [
      {
       "type": "row",
       "id": 1,
       "title": "Health",
       "collapsed": false,
       "gridPos": {
        "h": 1,
        "w": 24,
        "x": 0,
        "y": 0
       },
       "panels": []
      },
      {
       "type": "stat",
       "id": 2,
       "title": "Ready nodes",
       "description": "Nodes that serve clients.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 4,
        "w": 4,
        "x": 0,
        "y": 1
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(node_ready{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "",
         "range": false,
         "instant": true
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "color": {
          "mode": "thresholds"
         },
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "red",
            "value": null
           },
           {
            "color": "green",
            "value": 1
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ],
         "fields": "",
         "values": false
        },
        "colorMode": "value",
        "graphMode": "none",
        "justifyMode": "auto",
        "orientation": "auto",
        "textMode": "auto"
       }
      },
      {
       "type": "stat",
       "id": 3,
       "title": "Requests",
       "description": "Client requests per second.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 4,
        "w": 4,
        "x": 4,
        "y": 1
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(http_requests_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "",
         "range": false,
         "instant": true
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "reqps",
         "color": {
          "mode": "thresholds"
         },
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "text",
            "value": null
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ],
         "fields": "",
         "values": false
        },
        "colorMode": "value",
        "graphMode": "none",
        "justifyMode": "auto",
        "orientation": "auto",
        "textMode": "auto"
       }
      },
      {
       "type": "stat",
       "id": 4,
       "title": "Failed",
       "description": "Share of requests with a status of 500 or higher.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 4,
        "w": 4,
        "x": 8,
        "y": 1
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "(sum(rate(http_requests_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\", status=~\"5..\"}[$__rate_interval]))) / (sum(rate(http_requests_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) > 0)",
         "legendFormat": "",
         "range": false,
         "instant": true
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "percentunit",
         "color": {
          "mode": "thresholds"
         },
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "green",
            "value": null
           },
           {
            "color": "yellow",
            "value": 0.0001
           },
           {
            "color": "red",
            "value": 0.001
           }
          ]
         },
         "decimals": 3
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ],
         "fields": "",
         "values": false
        },
        "colorMode": "value",
        "graphMode": "none",
        "justifyMode": "auto",
        "orientation": "auto",
        "textMode": "auto"
       }
      },
      {
       "type": "stat",
       "id": 5,
       "title": "95th percentile",
       "description": "95% of requests get a response within this time.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 4,
        "w": 4,
        "x": 12,
        "y": 1
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.95, sum by (le) (rate(http_request_duration_seconds_bucket{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))",
         "legendFormat": "",
         "range": false,
         "instant": true
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "color": {
          "mode": "thresholds"
         },
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "green",
            "value": null
           },
           {
            "color": "yellow",
            "value": 0.05
           },
           {
            "color": "red",
            "value": 0.5
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ],
         "fields": "",
         "values": false
        },
        "colorMode": "value",
        "graphMode": "none",
        "justifyMode": "auto",
        "orientation": "auto",
        "textMode": "auto"
       }
      },
      {
       "type": "stat",
       "id": 6,
       "title": "Active actors",
       "description": "Conversations held in memory, by all nodes.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 4,
        "w": 4,
        "x": 16,
        "y": 1
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(actor_registry_active_actors{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "",
         "range": false,
         "instant": true
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "color": {
          "mode": "thresholds"
         },
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "text",
            "value": null
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ],
         "fields": "",
         "values": false
        },
        "colorMode": "value",
        "graphMode": "none",
        "justifyMode": "auto",
        "orientation": "auto",
        "textMode": "auto"
       }
      },
      {
       "type": "stat",
       "id": 7,
       "title": "Duplicate epochs",
       "description": "Result of the last data check; a panel below shows when that was. Any value but 0 is an alarm.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 4,
        "w": 4,
        "x": 20,
        "y": 1
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "max(integrity_findings{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\", kind=\"duplicate_epochs\"})",
         "legendFormat": "",
         "range": false,
         "instant": true
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "color": {
          "mode": "thresholds"
         },
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "green",
            "value": null
           },
           {
            "color": "red",
            "value": 1
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ],
         "fields": "",
         "values": false
        },
        "colorMode": "value",
        "graphMode": "none",
        "justifyMode": "auto",
        "orientation": "auto",
        "textMode": "auto"
       }
      },
      {
       "type": "timeseries",
       "id": 8,
       "title": "Requests by status",
       "description": "Requests per second.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 5
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (status) (rate(http_requests_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{status}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "reqps",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 20,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "normal",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 9,
       "title": "Failed requests",
       "description": "Share of requests with a status of 500 or higher. The first objective is 0.01%.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 5
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "(sum(rate(http_requests_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\", status=~\"5..\"}[$__rate_interval]))) / (sum(rate(http_requests_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) > 0)",
         "legendFormat": "failed",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "percentunit",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 10,
       "title": "Response time",
       "description": "All endpoints. The objective for the 95th percentile is 50 ms.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 5
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.5, sum by (le) (rate(http_request_duration_seconds_bucket{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))",
         "legendFormat": "p50",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.95, sum by (le) (rate(http_request_duration_seconds_bucket{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))",
         "legendFormat": "p95",
         "range": true,
         "instant": false
        },
        {
         "refId": "C",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.99, sum by (le) (rate(http_request_duration_seconds_bucket{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))",
         "legendFormat": "p99",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "row",
       "id": 11,
       "title": "HTTP by endpoint",
       "collapsed": false,
       "gridPos": {
        "h": 1,
        "w": 24,
        "x": 0,
        "y": 13
       },
       "panels": []
      },
      {
       "type": "timeseries",
       "id": 12,
       "title": "Requests by endpoint",
       "description": "Requests per second.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 14
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (op) (rate(http_requests_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{op}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "reqps",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 13,
       "title": "95th percentile by endpoint",
       "description": "",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 14
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.95, sum by (le, op) (rate(http_request_duration_seconds_bucket{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))",
         "legendFormat": "{{op}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 14,
       "title": "99th percentile by endpoint",
       "description": "",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 14
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.99, sum by (le, op) (rate(http_request_duration_seconds_bucket{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))",
         "legendFormat": "{{op}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 15,
       "title": "Errors by name",
       "description": "Error responses per second. MailboxFull, Overloaded, Unavailable and OutcomeUnknown are caused by the service, the others by clients.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 22
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (error) (rate(http_errors_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) > 0",
         "legendFormat": "{{error}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "reqps",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 16,
       "title": "In progress",
       "description": "Requests in progress. Beyond MAX_IN_FLIGHT, further ones are rejected.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 22
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (http_requests_in_flight{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 17,
       "title": "Bytes in progress",
       "description": "Memory for the bodies and responses of requests in progress.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 22
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (http_in_flight_bytes{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "bytes",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 18,
       "title": "Client connections",
       "description": "Open connections to the client port.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 30
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (http_connections_open{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 19,
       "title": "Tokens",
       "description": "Tokens verified per second, and how many signatures were in the cache.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 30
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (result) (rate(auth_tokens_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) > 0",
         "legendFormat": "{{result}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(auth_token_cache_hits_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "signature known",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "reqps",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 20,
       "title": "DID documents",
       "description": "Lookups per second, keys found in the cache, and the duration of lookups.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 30
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (method, result) (rate(auth_did_resolutions_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) > 0",
         "legendFormat": "{{method}} {{result}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(auth_did_cache_hits_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "known",
         "range": true,
         "instant": false
        },
        {
         "refId": "C",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.95, sum by (le) (rate(auth_did_resolution_seconds_bucket{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))",
         "legendFormat": "p95 of the time, s",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "row",
       "id": 21,
       "title": "Cluster",
       "collapsed": false,
       "gridPos": {
        "h": 1,
        "w": 24,
        "x": 0,
        "y": 38
       },
       "panels": []
      },
      {
       "type": "timeseries",
       "id": 22,
       "title": "Members by state",
       "description": "As each node sees them. For each state, all lines should be the same.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 39
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance, state) (cluster_members{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}) > 0",
         "legendFormat": "{{state}}, by {{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 23,
       "title": "Ready",
       "description": "1: ready. 0: joining or leaving.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 39
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "node_ready{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         },
         "max": 1
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 24,
       "title": "Membership changes",
       "description": "Changes of each node's view per second.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 39
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (rate(cluster_member_changes_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 25,
       "title": "Gossip health",
       "description": "How far a node is behind with gossip: 0 is healthy.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 47
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "cluster_gossip_health{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 26,
       "title": "Joining",
       "description": "Attempts per second to join addresses of GOSSIP_JOIN, invalid metadata, and nodes that were evicted because another one has their name.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 47
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (rate(cluster_joins_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{outcome}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(cluster_metadata_ignored_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "metadata ignored",
         "range": true,
         "instant": false
        },
        {
         "refId": "C",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(cluster_evictions_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "name taken",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 27,
       "title": "Versions",
       "description": "Nodes of each version.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 47
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "count by (version) (catbird_build_info{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "{{version}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 20,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "normal",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "row",
       "id": 28,
       "title": "Ring and ownership",
       "collapsed": false,
       "gridPos": {
        "h": 1,
        "w": 24,
        "x": 0,
        "y": 55
       },
       "panels": []
      },
      {
       "type": "timeseries",
       "id": 29,
       "title": "Different rings",
       "description": "1 while two nodes have different hash rings. If it stays at 1, they see different members.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 56
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "max(cluster_ring_version{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}) != bool min(cluster_ring_version{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "they differ",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         },
         "max": 1
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 30,
       "title": "Members of the ring",
       "description": "As each node sees them.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 56
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "cluster_ring_members{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 31,
       "title": "Partitions",
       "description": "Partitions that the ring assigns to each node.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 56
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "cluster_ring_partitions{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 32,
       "title": "Ring changes",
       "description": "Changes per second, and the duration of a change.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 64
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (rate(cluster_ring_changes_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.99, sum by (le) (rate(cluster_ring_change_seconds_bucket{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))",
         "legendFormat": "p99 of the time, s",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 33,
       "title": "Session renewal",
       "description": "Time since the session was renewed in the database. After 0.8 LEASE_TTL, the node stops serving from memory.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 64
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "session_renewal_age_seconds{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "max(session_ttl_seconds{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "LEASE_TTL",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 34,
       "title": "Session age",
       "description": "Age of each session. If it drops, the session was lost or the node has restarted.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 64
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "session_age_seconds{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 35,
       "title": "Renewals",
       "description": "Renewals per second, by outcome.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 72
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (rate(session_renewals_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{outcome}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 36,
       "title": "Sessions lost and ended",
       "description": "Sessions of a node that another node has ended, and sessions of other nodes that this node has ended because they had expired.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 72
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (increase(session_lost_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "lost by {{instance}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (increase(session_ended_others_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "ended by {{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 37,
       "title": "Release requests",
       "description": "Conversations per second whose release was requested through the database, because their owner was unreachable, and that were released.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 72
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (side) (rate(delivery_wants_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{side}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "row",
       "id": 38,
       "title": "Leases",
       "collapsed": false,
       "gridPos": {
        "h": 1,
        "w": 24,
        "x": 0,
        "y": 80
       },
       "panels": []
      },
      {
       "type": "timeseries",
       "id": 39,
       "title": "Redis",
       "description": "1 while the node reaches Redis, 0 while it continues without; and the number of outages.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 81
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "redis_up{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(increase(redis_outages_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "outages",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 40,
       "title": "Leases requested",
       "description": "Requests per second, by outcome; taken_over: the session of the previous owner had expired.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 81
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (rate(lease_takes_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{outcome}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (rate(lease_acquisitions_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "calls: {{outcome}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 41,
       "title": "Session renewal in Redis",
       "description": "",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 81
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "lease_renewal_age_seconds{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 42,
       "title": "Calls to Redis",
       "description": "99th percentile of the duration, by operation.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 89
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.99, sum by (le, op) (rate(redis_call_seconds_bucket{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))",
         "legendFormat": "{{op}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 43,
       "title": "Failed calls to Redis",
       "description": "Failures per second; refused: not sent, because Redis was known to be unreachable.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 89
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (op) (rate(redis_errors_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) > 0",
         "legendFormat": "{{op}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(redis_refused_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "refused",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 44,
       "title": "Lease updates",
       "description": "Fences and releases that wait to be written to Redis, updates that were dropped, and leases with a higher fence of another node, per second.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 89
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (lease_notes_waiting{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "waiting, {{instance}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(lease_notes_dropped_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "dropped",
         "range": true,
         "instant": false
        },
        {
         "refId": "C",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(lease_losses_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "met another's fence",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 45,
       "title": "Reused tokens",
       "description": "Token ids checked per second; local: by one node alone; forgotten: removed from the memory of a node too early.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 97
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (rate(replay_checks_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{outcome}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(replay_forgotten_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "forgotten",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "reqps",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "row",
       "id": 46,
       "title": "Hand-off",
       "collapsed": false,
       "gridPos": {
        "h": 1,
        "w": 24,
        "x": 0,
        "y": 105
       },
       "panels": []
      },
      {
       "type": "timeseries",
       "id": 47,
       "title": "Running",
       "description": "1 while conversations are handed over.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 106
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "handoff_running{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         },
         "max": 1
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 48,
       "title": "Duration of hand-offs",
       "description": "",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 106
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.99, sum by (le) (rate(handoff_duration_seconds_bucket{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))",
         "legendFormat": "p99",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum (rate(handoff_duration_seconds_sum{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) / sum (rate(handoff_duration_seconds_count{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "mean",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 49,
       "title": "Conversations handed over",
       "description": "Conversations per second.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 106
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (rate(handoff_moved_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 50,
       "title": "Batches offered",
       "description": "Batches of conversations per second, by outcome.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 114
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (rate(handoff_chunks_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{outcome}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "row",
       "id": 51,
       "title": "Actors, mailboxes, batches",
       "collapsed": false,
       "gridPos": {
        "h": 1,
        "w": 24,
        "x": 0,
        "y": 122
       },
       "panels": []
      },
      {
       "type": "timeseries",
       "id": 52,
       "title": "Active actors",
       "description": "Conversations in each node's memory, and the lowest ACTOR_MAX.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 123
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "actor_registry_active_actors{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "min(actor_registry_max_actors{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "ACTOR_MAX",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 53,
       "title": "Share served by actors",
       "description": "According to the flags of each node; and changes of the flags.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 123
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "actor_rollout_percent{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(increase(actor_flag_changes_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "changes",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 54,
       "title": "Paths",
       "description": "Operations per second: through actors, or directly on the database.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 123
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (path) (rate(delivery_operations_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{path}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "reqps",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 55,
       "title": "Actors started",
       "description": "Actors per second that loaded their conversation, and that failed to.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 131
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(actor_spawns_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "loaded",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(actor_spawn_failures_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "failed",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 56,
       "title": "Actors stopped",
       "description": "Actors per second, by reason.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 131
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (reason) (rate(actor_stops_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) > 0",
         "legendFormat": "{{reason}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 57,
       "title": "Claims in the database",
       "description": "Claims per second, by outcome.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 131
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (rate(actor_claims_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{outcome}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 58,
       "title": "Actor requests by type",
       "description": "Requests per second that actors processed.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 139
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (message_type) (rate(actor_messages_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{message_type}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "reqps",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 59,
       "title": "Actor response time by type",
       "description": "99th percentile of the time from the mailbox to the response.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 139
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.99, sum by (le, message_type) (rate(actor_message_duration_seconds_bucket{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))",
         "legendFormat": "{{message_type}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 60,
       "title": "Actor errors by type",
       "description": "Errors per second.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 139
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (error_type) (rate(actor_errors_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) > 0",
         "legendFormat": "{{error_type}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 61,
       "title": "Mailboxes",
       "description": "Requests that wait in mailboxes, and requests without a response yet.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 147
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (actor_mailbox_size{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "waiting, {{instance}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (actor_letters{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "not answered, {{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 62,
       "title": "Bytes of requests to actors",
       "description": "",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 147
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (actor_letter_bytes{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "bytes",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 63,
       "title": "Batches",
       "description": "Changes in one batch of an actor, and batches in one transaction: means and 99th percentiles.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 147
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum (rate(actor_batch_size_sum{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) / sum (rate(actor_batch_size_count{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "changes, mean",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.99, sum by (le) (rate(actor_batch_size_bucket{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))",
         "legendFormat": "changes, p99",
         "range": true,
         "instant": false
        },
        {
         "refId": "C",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum (rate(journal_batch_units_sum{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) / sum (rate(journal_batch_units_count{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "batches, mean",
         "range": true,
         "instant": false
        },
        {
         "refId": "D",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.99, sum by (le) (rate(journal_batch_units_bucket{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))",
         "legendFormat": "batches, p99",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 64,
       "title": "Batches by outcome",
       "description": "Batches per second that the database has processed.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 155
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (rate(actor_appends_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{outcome}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 65,
       "title": "Waiting batches",
       "description": "Batches that wait for a transaction.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 155
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (journal_queue_units{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 66,
       "title": "Unread counts",
       "description": "Conversations per second whose unread counts were updated.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 155
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(actor_unread_folds_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "written",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "row",
       "id": 67,
       "title": "Forwarding",
       "collapsed": false,
       "gridPos": {
        "h": 1,
        "w": 24,
        "x": 0,
        "y": 163
       },
       "panels": []
      },
      {
       "type": "timeseries",
       "id": 68,
       "title": "Forwarded requests by outcome",
       "description": "Requests per second that were forwarded to other nodes.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 164
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (rate(peer_asks_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) > 0",
         "legendFormat": "{{outcome}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "reqps",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 69,
       "title": "Forwarded requests by node",
       "description": "Requests per second.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 164
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance, peer) (rate(peer_asks_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) > 0",
         "legendFormat": "{{instance}} to {{peer}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "reqps",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 70,
       "title": "Response time by node",
       "description": "99th percentile of the time until the other node responds.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 164
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "histogram_quantile(0.99, sum by (le, peer) (rate(peer_ask_duration_seconds_bucket{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])))",
         "legendFormat": "{{peer}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 71,
       "title": "Queues",
       "description": "Requests that wait to be sent to other nodes.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 172
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance, peer) (peer_queue_length{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}) > 0",
         "legendFormat": "{{instance}} to {{peer}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 72,
       "title": "Traffic between nodes",
       "description": "Bytes per second.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 172
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance, direction) (rate(peer_bytes_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{instance}} {{direction}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "Bps",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 73,
       "title": "Requests from other nodes",
       "description": "Requests per second, by outcome; and requests in progress.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 172
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (rate(peer_questions_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) > 0",
         "legendFormat": "{{outcome}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(peer_questions_in_flight{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "in work",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 74,
       "title": "Connections between nodes",
       "description": "Connections from other nodes; connections opened and failed per second.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 180
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (peer_streams{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "to {{instance}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (rate(peer_connects_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{outcome}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 75,
       "title": "Rejected connections",
       "description": "Connections to the internal port per second; unauthorized: the client has a different CLUSTER_SECRET.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 180
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (reason) (rate(peer_handshakes_refused_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{reason}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 76,
       "title": "Unknown outcomes",
       "description": "Attempts per second after which it is unknown whether the change was stored.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 180
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (rate(delivery_unknown_outcomes_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "row",
       "id": 77,
       "title": "Database",
       "collapsed": false,
       "gridPos": {
        "h": 1,
        "w": 24,
        "x": 0,
        "y": 188
       },
       "panels": []
      },
      {
       "type": "timeseries",
       "id": 78,
       "title": "Connections",
       "description": "Connections in each node's pool.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 189
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (db_pool_connections_active{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "in use, {{instance}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (db_pool_connections_idle{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "free, {{instance}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "C",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "min(db_pool_connections_max{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "DATABASE_MAX_CONNECTIONS",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 79,
       "title": "Waits for a connection",
       "description": "Waits per second.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 189
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (rate(db_pool_waits_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 80,
       "title": "Cleanup",
       "description": "Rows deleted and conversations counted per second; and failed runs.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 189
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (kind) (rate(housekeeping_removed_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval])) > 0",
         "legendFormat": "{{kind}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (increase(housekeeping_runs_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "rounds: {{outcome}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 81,
       "title": "Data check",
       "description": "Findings of the last check, by kind.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 197
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "max by (kind) (integrity_findings{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "{{kind}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "stat",
       "id": 82,
       "title": "Last data check",
       "description": "Time since the last check. Without a check, the previous panel shows nothing.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 4,
        "w": 8,
        "x": 8,
        "y": 197
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "time() - (max(integrity_checked_timestamp_seconds{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}) > 0)",
         "legendFormat": "",
         "range": false,
         "instant": true
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "color": {
          "mode": "thresholds"
         },
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "green",
            "value": null
           },
           {
            "color": "yellow",
            "value": 172800
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ],
         "fields": "",
         "values": false
        },
        "colorMode": "value",
        "graphMode": "none",
        "justifyMode": "auto",
        "orientation": "auto",
        "textMode": "auto"
       }
      },
      {
       "type": "row",
       "id": 83,
       "title": "Process",
       "collapsed": false,
       "gridPos": {
        "h": 1,
        "w": 24,
        "x": 0,
        "y": 205
       },
       "panels": []
      },
      {
       "type": "timeseries",
       "id": 84,
       "title": "Memory",
       "description": "Resident memory, and the size of the heap.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 206
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "process_resident_memory_bytes{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "resident, {{instance}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "go_memstats_heap_inuse_bytes{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "heap, {{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "bytes",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 85,
       "title": "CPU",
       "description": "Cores in use.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 206
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (rate(process_cpu_seconds_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 86,
       "title": "Goroutines",
       "description": "",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 206
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "go_goroutines{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 87,
       "title": "Garbage collection",
       "description": "Longest pauses.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 0,
        "y": 214
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "go_gc_duration_seconds{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\", quantile=\"1\"}",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "s",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 88,
       "title": "Open files",
       "description": "Open files, and the limit.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 8,
        "y": 214
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "process_open_fds{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "min(process_max_fds{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "limit",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 89,
       "title": "Traces",
       "description": "Spans per second that ended, and that were exported. Empty if traces are off.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 8,
        "x": 16,
        "y": 214
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(trace_spans_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "ended",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (rate(trace_exported_spans_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{outcome}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "row",
       "id": 90,
       "title": "Events",
       "collapsed": false,
       "gridPos": {
        "h": 1,
        "w": 24,
        "x": 0,
        "y": 222
       },
       "panels": []
      },
      {
       "type": "timeseries",
       "id": 91,
       "title": "Subscriptions",
       "description": "Open WebSockets by node.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 6,
        "x": 0,
        "y": 223
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (instance) (events_subscriptions{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"})",
         "legendFormat": "{{instance}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 92,
       "title": "Events",
       "description": "Events per second, by kind. An event counts once, however many clients receive it.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 6,
        "x": 6,
        "y": 223
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (kind) (rate(events_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{kind}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 93,
       "title": "Lost events and recovery",
       "description": "Per second: notifications that were not published, conversations whose subscribers had to fetch messages, and clients that read too slowly.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 6,
        "x": 12,
        "y": 223
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(events_lost_notifications_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "lost",
         "range": true,
         "instant": false
        },
        {
         "refId": "B",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(events_gaps_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "gaps",
         "range": true,
         "instant": false
        },
        {
         "refId": "C",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(events_overflows_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "slow clients",
         "range": true,
         "instant": false
        },
        {
         "refId": "D",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(rate(events_comparisons_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "comparisons",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      },
      {
       "type": "timeseries",
       "id": 94,
       "title": "Push notifications",
       "description": "Notifications for the push webhook per second, by outcome.",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "h": 8,
        "w": 6,
        "x": 18,
        "y": 223
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (rate(push_notifications_total{namespace=~\"$namespace\", job=~\"$job\", instance=~\"$instance\"}[$__rate_interval]))",
         "legendFormat": "{{outcome}}",
         "range": true,
         "instant": false
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "short",
         "min": 0,
         "color": {
          "mode": "palette-classic"
         },
         "custom": {
          "drawStyle": "line",
          "lineWidth": 1,
          "fillOpacity": 5,
          "showPoints": "never",
          "spanNulls": false,
          "stacking": {
           "mode": "none",
           "group": "A"
          }
         }
        },
        "overrides": []
       },
       "options": {
        "legend": {
         "displayMode": "list",
         "placement": "bottom",
         "showLegend": true
        },
        "tooltip": {
         "mode": "multi",
         "sort": "desc"
        }
       }
      }
     ]
    }
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/component: metrics
    app.kubernetes.io/instance: catbird
    app.kubernetes.io/name: catbird
    app.kubernetes.io/part-of: catbird
    app.kubernetes.io/version: 0.1.0
    grafana_dashboard: "1"
  name: catbird-dashboard
