// SPDX-License-Identifier: Apache-2.0
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Core;

/// <content>Rules of services.</content>
public static partial class SpecRules
{
    /// <summary>A service needs a mode.</summary>
    public static readonly SpecRule ServiceMode = new(
        "service-mode",
        InvalidArgument,
        "service mode must be provided: replicated, global, replicated-job or global-job"
    );

    /// <summary>
    /// A service has at most 1,000,000 replicas, and a batch job as many completions. Arguments: the number and the maximum.
    /// </summary>
    public static readonly SpecRule ReplicaCount = new(
        "replica-count",
        InvalidArgument,
        "{0} replicas are too many for one service: use at most {1}"
    );

    /// <summary>The labels for the placement strategy and the priority have valid values. Arguments: the error.</summary>
    public static readonly SpecRule PlacementLabel = new("placement-label", InvalidArgument, "{0}");

    /// <summary>The container labels for the runtime, privileged mode, devices and disk limit are valid. Arguments: the error.</summary>
    public static readonly SpecRule ContainerLabel = new("container-label", InvalidArgument, "{0}");

    /// <summary>The label for the time before a task is stopped has a valid value. Arguments: the error.</summary>
    public static readonly SpecRule StopDelayLabel = new("stop-delay-label", InvalidArgument, "{0}");

    /// <summary>The labels for the latest versions of secrets and configs have valid names and values. Arguments: the error.</summary>
    public static readonly SpecRule LatestVersionLabel = new("latest-version-label", InvalidArgument, "{0}");

    /// <summary>The label that decides whether running tasks may move has a valid value. Arguments: the error.</summary>
    public static readonly SpecRule RebalanceLabel = new("rebalance-label", InvalidArgument, "{0}");

    /// <summary>The label that keeps tasks with their data has a valid value. Arguments: the error.</summary>
    public static readonly SpecRule DataLabel = new("data-label", InvalidArgument, "{0}");

    /// <summary>The labels for canaries have valid values. Arguments: the error.</summary>
    public static readonly SpecRule CanaryLabel = new("canary-label", InvalidArgument, "{0}");

    /// <summary>The labels for automatic scaling have valid values, and the service can scale with them. Arguments: the error.</summary>
    public static readonly SpecRule ScalingLabel = new("scaling-label", InvalidArgument, "{0}");

    /// <summary>The label for the maximum restart delay has a valid value. Arguments: the error.</summary>
    public static readonly SpecRule RestartMaxDelayLabel = new("restart-max-delay-label", InvalidArgument, "{0}");

    /// <summary>The label for the start order has names of other services. Arguments: the error.</summary>
    public static readonly SpecRule StartOrderLabel = new("start-order-label", InvalidArgument, "{0}");

    /// <summary>The labels for the schedule and the history of a batch job have valid values. Arguments: the error.</summary>
    public static readonly SpecRule BatchJobLabel = new("batch-job-label", InvalidArgument, "{0}");

    /// <summary>The delay of an update is not negative. Arguments: "update" or "rollback".</summary>
    public static readonly SpecRule UpdateDelay = new("update-delay", InvalidArgument, "TaskSpec: {0}-delay cannot be negative");

    /// <summary>The monitoring time of an update is not negative. Arguments: "update" or "rollback".</summary>
    public static readonly SpecRule UpdateMonitor = new("update-monitor", InvalidArgument, "TaskSpec: {0}-monitor cannot be negative");

    /// <summary>The failure ratio of an update is from 0 to 1. Arguments: "update" or "rollback".</summary>
    public static readonly SpecRule UpdateRatio = new(
        "update-ratio",
        InvalidArgument,
        "TaskSpec: {0}-maxfailureratio cannot be less than 0 or bigger than 1"
    );

    /// <summary>A batch job has no settings for updates and rollbacks.</summary>
    public static readonly SpecRule BatchJobUpdate = new(
        "batch-job-update",
        InvalidArgument,
        "update and rollback configurations are not allowed for a batch job"
    );

    /// <summary>
    /// The target port is from 1 to 65535. The published port can also be 0. Arguments: "target" or "published", and the port.
    /// </summary>
    public static readonly SpecRule PortRange = new("port-range", InvalidArgument, "EndpointSpec: {0} port {1} is not between 1 and 65535");

    /// <summary>A service publishes each port only once for each protocol. Arguments: the port and the protocol.</summary>
    public static readonly SpecRule PortDuplicate = new(
        "port-duplicate",
        InvalidArgument,
        "EndpointSpec: duplicate published ports provided"
    );

    /// <summary>A port on all nodes needs the endpoint mode VIP.</summary>
    public static readonly SpecRule PortIngressVip = new(
        "port-ingress-vip",
        InvalidArgument,
        "EndpointSpec: port published with ingress mode can't be used with dnsrr mode"
    );
}
