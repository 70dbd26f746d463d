// SPDX-License-Identifier: Apache-2.0
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Core;

/// <content>Rules for services.</content>
public static partial class SpecRules
{
    /// <summary>A service must specify a mode.</summary>
    public static readonly SpecRule ServiceMode = new(
        "service-mode",
        InvalidArgument,
        "service mode must be provided: replicated, global, replicated-job or global-job"
    );

    /// <summary>Replicas and batch job completions are limited to 1,000,000. Arguments: the count and the maximum.</summary>
    public static readonly SpecRule ReplicaCount = new(
        "replica-count",
        InvalidArgument,
        "{0} replicas exceeds the per-service limit: use at most {1}"
    );

    /// <summary>The placement strategy and priority labels must be valid. Argument: the error.</summary>
    public static readonly SpecRule PlacementLabel = new("placement-label", InvalidArgument, "{0}");

    /// <summary>The container's runtime, privileged mode, device and disk limit labels must be valid. Argument: the error.</summary>
    public static readonly SpecRule ContainerLabel = new("container-label", InvalidArgument, "{0}");

    /// <summary>The stop delay label must be valid. Argument: the error.</summary>
    public static readonly SpecRule StopDelayLabel = new("stop-delay-label", InvalidArgument, "{0}");

    /// <summary>
    /// Labels that follow the latest version of a secret or config must have valid names and values. Argument: the error.
    /// </summary>
    public static readonly SpecRule LatestVersionLabel = new("latest-version-label", InvalidArgument, "{0}");

    /// <summary>The rebalancing label must be valid. Argument: the error.</summary>
    public static readonly SpecRule RebalanceLabel = new("rebalance-label", InvalidArgument, "{0}");

    /// <summary>The label that pins tasks to their data must be valid. Argument: the error.</summary>
    public static readonly SpecRule DataLabel = new("data-label", InvalidArgument, "{0}");

    /// <summary>The canary labels must be valid. Argument: the error.</summary>
    public static readonly SpecRule CanaryLabel = new("canary-label", InvalidArgument, "{0}");

    /// <summary>The autoscaling labels must be valid and compatible with the service. Argument: the error.</summary>
    public static readonly SpecRule ScalingLabel = new("scaling-label", InvalidArgument, "{0}");

    /// <summary>The maximum restart delay label must be valid. Argument: the error.</summary>
    public static readonly SpecRule RestartMaxDelayLabel = new("restart-max-delay-label", InvalidArgument, "{0}");

    /// <summary>The start order label must name other services. Argument: the error.</summary>
    public static readonly SpecRule StartOrderLabel = new("start-order-label", InvalidArgument, "{0}");

    /// <summary>A batch job's schedule and history labels must be valid. Argument: the error.</summary>
    public static readonly SpecRule BatchJobLabel = new("batch-job-label", InvalidArgument, "{0}");

    /// <summary>The update delay must not be negative. Argument: "update" or "rollback".</summary>
    public static readonly SpecRule UpdateDelay = new("update-delay", InvalidArgument, "TaskSpec: {0}-delay cannot be negative");

    /// <summary>The update monitoring period must not be negative. Argument: "update" or "rollback".</summary>
    public static readonly SpecRule UpdateMonitor = new("update-monitor", InvalidArgument, "TaskSpec: {0}-monitor cannot be negative");

    /// <summary>The maximum failure ratio must be from 0 to 1. Argument: "update" or "rollback".</summary>
    public static readonly SpecRule UpdateRatio = new(
        "update-ratio",
        InvalidArgument,
        "TaskSpec: {0}-maxfailureratio cannot be less than 0 or bigger than 1"
    );

    /// <summary>A batch job cannot have update or rollback settings.</summary>
    public static readonly SpecRule BatchJobUpdate = new(
        "batch-job-update",
        InvalidArgument,
        "update and rollback configurations are not allowed for a batch job"
    );

    /// <summary>
    /// Ports must be from 1 to 65535, except that a published port may be 0. Arguments: "target" or "published", and the port.
    /// </summary>
    public static readonly SpecRule PortRange = new("port-range", InvalidArgument, "EndpointSpec: {0} port {1} is not between 1 and 65535");

    /// <summary>A service can publish a port only once per protocol. Arguments: the port and the protocol.</summary>
    public static readonly SpecRule PortDuplicate = new(
        "port-duplicate",
        InvalidArgument,
        "EndpointSpec: duplicate published ports provided"
    );

    /// <summary>Ingress ports require the VIP endpoint mode.</summary>
    public static readonly SpecRule PortIngressVip = new(
        "port-ingress-vip",
        InvalidArgument,
        "EndpointSpec: port published with ingress mode can't be used with dnsrr mode"
    );
}
