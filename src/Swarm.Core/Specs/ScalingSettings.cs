// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>A service's autoscaling settings, which are stored as service labels. Immutable.</summary>
/// <param name="Min">The minimum number of replicas.</param>
/// <param name="Max">The maximum number of replicas, at least 1.</param>
/// <param name="Targets">One or more targets to scale on.</param>
/// <param name="Window">The stabilization window. The service keeps the highest replica count it needed during this period.</param>
/// <param name="MetricsEndpoint">The metrics endpoint to scrape, or empty if the application supplies the metrics.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ScalingSettings(int Min, int Max, IReadOnlyList<ScalingTarget> Targets, TimeSpan Window, string MetricsEndpoint)
{
    /// <summary>The label that enables autoscaling within a replica range, such as "2..20".</summary>
    internal const string ReplicasLabel = ScaledReplicas.RangeLabel;

    /// <summary>The label that sets the targets, such as "cpu=70%,connections=100,metric=queue:50". The default is "cpu=80%".</summary>
    public const string OnLabel = "swarm.scale.on";

    /// <summary>The label that sets the stabilization window, such as "30s". The default is 5 minutes.</summary>
    internal const string WindowLabel = "swarm.scale.window";

    /// <summary>The label that sets the address of a Prometheus metrics endpoint.</summary>
    internal const string EndpointLabel = "swarm.scale.metrics-endpoint";

    private const int MaxTargets = 8;
    private const string LabelPrefix = "swarm.scale.";
    private const string GatewayLabelPrefix = "swarm.gateway.";

    /// <summary>Gets whether nodes must count connections to the service.</summary>
    public bool CountsConnections => Min == 0 || Targets.Any(static t => t.Source == ScalingTarget.Connections);

    /// <summary>Gets whether each task has its own metrics endpoint. If not, metrics are service-wide totals.</summary>
    public bool HasEndpointInTasks => IsEndpointInTasks(MetricsEndpoint);

    /// <summary>Gets whether an address refers to a per-task endpoint, such as ":9090/metrics" or "/metrics".</summary>
    public static bool IsEndpointInTasks(string address) => address is [':' or '/', ..];

    /// <summary>Gets whether a service is published through a gateway.</summary>
    public static bool HasGateway(ServiceSpec spec) =>
        spec.Annotations.Labels.Keys.Any(static label => label.StartsWith(GatewayLabelPrefix, StringComparison.Ordinal));

    /// <summary>Gets a service's autoscaling settings.</summary>
    /// <returns>The settings, or null if autoscaling is off or the labels are invalid, which a SwarmKit manager would allow.</returns>
    public static ScalingSettings? Find(ServiceSpec? spec)
    {
        try
        {
            return spec?.Annotations?.Labels.GetValueOrDefault(ReplicasLabel) is null ? null : Parse(spec!);
        }
        catch (SwarmException)
        {
            return null;
        }
    }

    /// <summary>Parses and validates a service's autoscaling settings.</summary>
    /// <returns>The settings, or null if autoscaling is off.</returns>
    /// <exception cref="SwarmException">InvalidArgument: a label is invalid. The message describes the allowed values.</exception>
    internal static ScalingSettings? Parse(ServiceSpec spec)
    {
        IReadOnlyList<ScalingTarget> targets = ParseTargets(spec.Annotations?.Labels.GetValueOrDefault(OnLabel) ?? "cpu=80%");
        string time = spec.Annotations?.Labels.GetValueOrDefault(WindowLabel) ?? "5m";
        SwarmException.Require(
            GoDuration.TryParse(time, out TimeSpan window) && window >= TimeSpan.Zero && window <= TimeSpan.FromHours(1),
            $"invalid scaling window \"{time}\": use a duration from 0s to 1h, such as 5m"
        );
        if (spec.Annotations?.Labels.GetValueOrDefault(ReplicasLabel) is not { } range)
        {
            return null;
        }

        (int min, int max) = ParseRange(range);
        SwarmException.Require(spec.Replicated is not null, "only a replicated service can autoscale: remove the replica range");
        return new ScalingSettings(min, max, targets, window, spec.Annotations?.Labels.GetValueOrDefault(EndpointLabel) ?? "");
    }

    /// <summary>Validates the autoscaling labels and checks that the rest of the spec supports them.</summary>
    /// <param name="isOverlay">Tests whether a network is an overlay network. Pass null if the networks are unknown.</param>
    /// <exception cref="SwarmException">InvalidArgument: the settings are invalid. The message explains how to fix them.</exception>
    public static void Validate(ServiceSpec spec, Func<string, bool>? isOverlay = null)
    {
        if (Parse(spec) is not { } settings)
        {
            return;
        }

        string page = settings.MetricsEndpoint;
        SwarmException.Require(
            page.Length == 0 || IsValidEndpoint(page, settings.HasEndpointInTasks),
            $"invalid metrics endpoint \"{page}\": use :PORT/PATH for per-task metrics, or a URL without credentials for service-wide "
                + "totals"
        );
        ResourceRequirements? resources = spec.Task?.Resources;
        SwarmException.Require(
            resources?.Reservations?.MemoryBytes > 0
                || resources?.Limits?.MemoryBytes > 0
                || !settings.Targets.Any(static t => t.Source == ScalingTarget.Memory && t.IsPercent),
            "a memory percentage requires a memory reservation or limit: add one, or use a size such as memory=512m"
        );

        // Reject configurations in which the service could stop while it has clients, or never wake up again.
        bool hasAddress =
            spec.Endpoint?.Mode != EndpointSpec.Types.ResolutionMode.Dnsrr
            && (spec.Endpoint?.Ports.Count > 0 || spec.Task?.Networks.Any(n => isOverlay?.Invoke(n.Target) != false) == true);
        bool hasTotal = !settings.HasEndpointInTasks && settings.Targets.Any(static t => t.Metric is not null);
        bool hasGateway = HasGateway(spec);
        SwarmException.Require(
            settings.Min > 0 || hasAddress || hasTotal || hasGateway,
            "nothing can start the service after it has scaled to 0: publish a port, add an overlay network with a virtual address, or use a minimum of 1"
        );
        SwarmException.Require(
            !settings.CountsConnections || spec.Endpoint?.Ports.Any(static p => p.PublishMode == PortConfig.Types.PublishMode.Host) != true,
            "nodes cannot count connections to a host-mode port: use ingress mode, or a minimum of 1 and another target"
        );
        SwarmException.Require(
            hasAddress || hasGateway || !settings.Targets.Any(static t => t.Source == ScalingTarget.Connections),
            "nodes count only connections to a published port or a virtual address: add one without the endpoint mode dnsrr, or use another target"
        );
        SwarmException.Require(
            settings.Min > 0 || spec.Endpoint?.Ports.Any(p => PublishOptions.Get(spec.Annotations, p).IsLocal) != true,
            "a port with local=true cannot wake the service because the task may start on another node: remove local=true, or use a "
                + "minimum of 1"
        );
    }

    private static bool IsValidEndpoint(string page, bool isInTasks)
    {
        string address = isInTasks ? "http://task" + page : page;
        if (page.Length > 1000 || !Uri.TryCreate(address, UriKind.Absolute, out Uri? url))
        {
            return false;
        }

        bool isHttpWithoutUser = (url.Scheme is "http" or "https") && url.UserInfo.Length == 0;
        return isHttpWithoutUser && (!isInTasks || url.Host == "task");
    }

    /// <summary>Rejects misspelled labels. Only new and changed labels are checked, because SwarmKit accepts all labels.</summary>
    /// <exception cref="SwarmException">InvalidArgument: a label is unknown. The message lists the valid ones.</exception>
    public static void RequireKnownLabels(ServiceSpec spec, ServiceSpec? stored)
    {
        foreach ((string name, string value) in spec.Annotations.Labels)
        {
            if (
                name.StartsWith(LabelPrefix, StringComparison.Ordinal)
                && name is not (ReplicasLabel or OnLabel or WindowLabel or EndpointLabel)
            )
            {
                SwarmException.Require(
                    stored?.Annotations?.Labels.GetValueOrDefault(name) == value,
                    $"unknown label {name}: use {ReplicasLabel}, {OnLabel}, {WindowLabel} or {EndpointLabel}"
                );
            }
        }
    }

    private static (int Min, int Max) ParseRange(string text)
    {
        (int min, int max) = ScaledReplicas.ParseRange(text) ?? default;
        SwarmException.Require(min <= max, $"the minimum of {min} replicas is above the maximum of {max}: write the smaller number first");
        SwarmException.Require(max > 0, $"invalid replica range \"{text}\": use MIN..MAX with a maximum of at least 1, such as 2..20");
        return (min, max);
    }

    private static ScalingTarget[] ParseTargets(string text)
    {
        // Commas inside a metric's braces do not separate targets.
        List<string> parts = [];
        foreach (string part in text.Split(',', StringSplitOptions.TrimEntries))
        {
            if (parts is [.., var last] && last.LastIndexOf('{') > last.LastIndexOf('}'))
            {
                parts[^1] = $"{last},{part}";
            }
            else
            {
                parts.Add(part);
            }
        }

        ScalingTarget[] targets = [.. parts.Select(ScalingTarget.Parse)];
        SwarmException.Require(targets.Length <= MaxTargets, $"the service scales on {targets.Length} targets: use at most {MaxTargets}");
        SwarmException.Require(
            targets.DistinctBy(static t => t.Source).Count() == targets.Length,
            $"the targets \"{text}\" contain the same source twice: remove one"
        );
        return targets;
    }
}
