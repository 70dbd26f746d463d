// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>The settings of a service that scales by itself. They are labels of the service. Immutable.</summary>
/// <param name="Min">The minimum number of replicas.</param>
/// <param name="Max">The maximum number of replicas, at least 1.</param>
/// <param name="Targets">What the service scales on. At least one.</param>
/// <param name="Window">The stabilisation window: the service keeps the highest number that it needed in this time.</param>
/// <param name="MetricsEndpoint">The address of the page with the metrics. Empty if the applications supply them.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ScalingSettings(int Min, int Max, IReadOnlyList<ScalingTarget> Targets, TimeSpan Window, string MetricsEndpoint)
{
    /// <summary>The label with the range, such as "2..20". A service scales by itself while it has this label.</summary>
    internal const string ReplicasLabel = ScaledReplicas.RangeLabel;

    /// <summary>The label with the targets, such as "cpu=70%,connections=100,metric=queue:50". Default: "cpu=80%".</summary>
    public const string OnLabel = "swarm.scale.on";

    /// <summary>The label with the stabilisation window, such as "30s". Default: 5 minutes.</summary>
    internal const string WindowLabel = "swarm.scale.window";

    /// <summary>The label with the address of a page in Prometheus's format.</summary>
    internal const string EndpointLabel = "swarm.scale.metrics-page";

    private const int MaxTargets = 8;
    private const string LabelPrefix = "swarm.scale.";
    private const string GatewayLabelPrefix = "swarm.gateway.";

    /// <summary>Gets whether the nodes must count the connections to the service.</summary>
    public bool CountsConnections => Min == 0 || Targets.Any(static t => t.Source == ScalingTarget.Connections);

    /// <summary>Gets whether each task has its own metrics endpoint. Otherwise a metric is the total of the service.</summary>
    public bool HasEndpointInTasks => IsEndpointInTasks(MetricsEndpoint);

    /// <summary>Gets whether an address means a page of each task, such as ":9090/metrics" or "/metrics".</summary>
    public static bool IsEndpointInTasks(string address) => address is [':' or '/', ..];

    /// <summary>Gets whether gateways send clients to a service.</summary>
    public static bool HasGateway(ServiceSpec spec) =>
        spec.Annotations.Labels.Keys.Any(static label => label.StartsWith(GatewayLabelPrefix, StringComparison.Ordinal));

    /// <summary>Gets the settings of a service.</summary>
    /// <returns>The settings. Null if the service does not scale, or if a SwarmKit manager has accepted invalid labels.</returns>
    public static ScalingSettings? Find(ServiceSpec? spec)
    {
        try
        {
            return LabelValues.Find(spec?.Annotations, ReplicasLabel) is null ? null : Parse(spec!);
        }
        catch (SwarmException)
        {
            return null;
        }
    }

    /// <summary>Gets and validates the settings of a service.</summary>
    /// <returns>The settings. Null if the service does not scale.</returns>
    /// <exception cref="SwarmException">InvalidArgument: a label has an invalid value. The message says what to use.</exception>
    internal static ScalingSettings? Parse(ServiceSpec spec)
    {
        IReadOnlyList<ScalingTarget> targets = ParseTargets(LabelValues.Find(spec.Annotations, OnLabel) ?? "cpu=80%");
        string time = LabelValues.Find(spec.Annotations, WindowLabel) ?? "5m";
        LabelValues.Require(
            GoDuration.TryParse(time, out TimeSpan window) && window >= TimeSpan.Zero && window <= TimeSpan.FromHours(1),
            $"the window for scaling is \"{time}\": use a duration from 0s to 1h, such as 5m"
        );
        if (LabelValues.Find(spec.Annotations, ReplicasLabel) is not { } range)
        {
            return null;
        }

        (int min, int max) = ParseRange(range);
        LabelValues.Require(spec.Replicated is not null, "only a replicated service can scale by itself: remove the range of replicas");
        return new ScalingSettings(min, max, targets, window, LabelValues.Find(spec.Annotations, EndpointLabel) ?? "");
    }

    /// <summary>Validates the labels of a service, and checks that the service can scale with them.</summary>
    /// <param name="isOverlay">Gets whether a network of the spec is an overlay network. Null if the networks are not known.</param>
    /// <exception cref="SwarmException">InvalidArgument: the message says what to change.</exception>
    public static void Validate(ServiceSpec spec, Func<string, bool>? isOverlay = null)
    {
        if (Parse(spec) is not { } settings)
        {
            return;
        }

        string page = settings.MetricsEndpoint;
        LabelValues.Require(
            page.Length == 0 || IsValidEndpoint(page, settings.HasEndpointInTasks),
            $"the page with metrics is \"{page}\": use :PORT/PATH for a page of each task, or a URL without a password for a page with totals"
        );
        LabelValues.Require(
            spec.Task?.Resources is { Reservations.MemoryBytes: > 0 } or { Limits.MemoryBytes: > 0 }
                || !settings.Targets.Any(static t => t is { Source: ScalingTarget.Memory, IsPercent: true }),
            "a share of memory needs a reservation or a limit of memory: add one, or use a size such as memory=512m"
        );

        // Otherwise the service would stop while it has clients, or would never start again.
        bool hasAddress =
            spec.Endpoint?.Mode != EndpointSpec.Types.ResolutionMode.Dnsrr
            && (spec.Endpoint?.Ports.Count > 0 || spec.Task?.Networks.Any(n => isOverlay?.Invoke(n.Target) != false) == true);
        bool hasTotal = !settings.HasEndpointInTasks && settings.Targets.Any(static t => t.Metric is not null);
        bool hasGateway = HasGateway(spec);
        LabelValues.Require(
            settings.Min > 0 || hasAddress || hasTotal || hasGateway,
            "nothing can start the service after it has scaled to 0: publish a port, add an overlay network with a virtual address, or use a minimum of 1"
        );
        LabelValues.Require(
            !settings.CountsConnections || spec.Endpoint?.Ports.Any(static p => p.PublishMode == PortConfig.Types.PublishMode.Host) != true,
            "nodes cannot count the connections to a port with the mode host: use the mode ingress, or a minimum of 1 and another target"
        );
        LabelValues.Require(
            hasAddress || hasGateway || !settings.Targets.Any(static t => t.Source == ScalingTarget.Connections),
            "nodes count only connections to a published port or a virtual address: add one without the endpoint mode dnsrr, or use another target"
        );
        LabelValues.Require(
            settings.Min > 0 || spec.Endpoint?.Ports.Any(p => PublishOptions.Get(spec.Annotations, p).IsLocal) != true,
            "a port with local=true cannot start the service, because the task can start on another node: remove local=true, or use a minimum of 1"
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
    /// <exception cref="SwarmException">InvalidArgument: the message lists the labels.</exception>
    public static void RequireKnownLabels(ServiceSpec spec, ServiceSpec? stored)
    {
        foreach ((string name, string value) in spec.Annotations.Labels)
        {
            if (
                name.StartsWith(LabelPrefix, StringComparison.Ordinal)
                && name is not (ReplicasLabel or OnLabel or WindowLabel or EndpointLabel)
            )
            {
                LabelValues.Require(
                    LabelValues.Find(stored?.Annotations, name) == value,
                    $"there is no label {name}: use {ReplicasLabel}, {OnLabel}, {WindowLabel} or {EndpointLabel}"
                );
            }
        }
    }

    private static (int Min, int Max) ParseRange(string text)
    {
        (int min, int max) = ScaledReplicas.ParseRange(text) ?? default;
        LabelValues.Require(min <= max, $"the minimum of {min} replicas is above the maximum of {max}: write the smaller number first");
        LabelValues.Require(max > 0, $"the range of replicas is \"{text}\": use MIN..MAX with a maximum of at least 1, such as 2..20");
        return (min, max);
    }

    private static ScalingTarget[] ParseTargets(string text)
    {
        // The commas between the labels of a metric do not end a target.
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
        LabelValues.Require(targets.Length <= MaxTargets, $"the service scales on {targets.Length} targets: use at most {MaxTargets}");
        LabelValues.Require(
            targets.DistinctBy(static t => t.Source).Count() == targets.Length,
            $"the targets \"{text}\" name a source twice: keep one of them"
        );
        return targets;
    }
}
