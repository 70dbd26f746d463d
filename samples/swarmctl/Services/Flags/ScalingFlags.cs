// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Flags for the replica count, which is either a fixed number or an autoscaling range.</summary>
internal sealed class ScalingFlags
{
    /// <summary>The prefix of the labels that store autoscaling settings.</summary>
    public const string LabelPrefix = "swarm.scale.";

    /// <summary>The label that stores the autoscaling range.</summary>
    public const string RangeLabel = LabelPrefix + "replicas";

    private readonly Option<(ulong Min, ulong? Max)?> _replicas = Flag.Value(
        "--replicas",
        "Number of replicas, or of completions for a replicated batch job (default 1). Use MIN..MAX to enable autoscaling",
        "number",
        ParseReplicas
    );

    private readonly Option<string[]> _scaleOn = Flag.Texts(
        "--scale-on",
        "Target load per task: cpu=70%, memory=512m, connections=100 or metric=NAME:50 (default cpu=80%)",
        "target"
    );

    private readonly Option<TimeSpan?> _window = Flag.Duration(
        "--scale-window",
        "How long the load must stay low before scaling down (default 5m)"
    );

    private readonly Option<string?> _metricsEndpoint = Flag.Text(
        "--scale-metrics-endpoint",
        "Prometheus endpoint: :PORT/PATH on each task, or a URL that reports totals for the service",
        "address"
    );

    /// <summary>Gets the flags that <c>create</c> and <c>update</c> share.</summary>
    public IEnumerable<Symbol> All => [_replicas, _scaleOn, _window, _metricsEndpoint];

    /// <summary>Gets a service's replica range, such as "2..20", or null if autoscaling is off.</summary>
    public static string? FindRange(ServiceSpec? spec) => spec?.Annotations?.Labels.GetValueOrDefault(RangeLabel);

    /// <summary>
    /// Describes a service's autoscaling settings, such as "2..20 replicas on cpu=70%", or returns an empty string if it has none.
    /// </summary>
    public static string Describe(ServiceSpec? spec) =>
        FindRange(spec) is { } range
            ? $"{range} replicas on {spec!.Annotations.Labels.GetValueOrDefault(LabelPrefix + "on", "cpu=80%")}"
            : "";

    /// <summary>Gets a new service's initial replica count. For an autoscaled service, the managers raise it to the minimum.</summary>
    public ulong GetInitialReplicas(ParseResult result) => result.GetValue(_replicas) is (var number, null) ? number : 1;

    /// <summary>Applies the flags to a service spec. The managers validate the values.</summary>
    /// <exception cref="Swarm.Core.SwarmException">A flag doesn't apply to this service.</exception>
    public void Apply(ParseResult result, ServiceSpec spec)
    {
        if (result.GetValue(_replicas) is (var min, var max))
        {
            if (max is not null)
            {
                spec.Annotations.Labels[RangeLabel] = string.Create(CultureInfo.InvariantCulture, $"{min}..{max}");
            }
            else
            {
                Cli.Require(
                    ServiceSpecMapper.TrySetReplicas(spec, min),
                    "--replicas can only be specified in --mode replicated or replicated-job"
                );
            }
        }

        Set(_scaleOn, "on", string.Join(',', result.GetValue(_scaleOn) ?? []));
        Set(_window, "window", GoDuration.Format(result.GetValue(_window) ?? TimeSpan.Zero));
        Set(_metricsEndpoint, "metrics-endpoint", result.GetValue(_metricsEndpoint) ?? "");

        void Set(Option flag, string label, string value)
        {
            if (result.IsSet(flag) && value.Length == 0)
            {
                spec.Annotations.Labels.Remove(LabelPrefix + label);
            }
            else if (result.IsSet(flag))
            {
                Cli.Require(FindRange(spec) is not null, $"{flag.Name} requires a replica range, such as --replicas 2..20");
                spec.Annotations.Labels[LabelPrefix + label] = value;
            }
        }
    }

    private static (ulong Min, ulong? Max) ParseReplicas(string text)
    {
        ulong?[] numbers =
        [
            .. text.Split("..")
                .Select(static n => ulong.TryParse(n, NumberStyles.None, CultureInfo.InvariantCulture, out ulong v) ? v : (ulong?)null),
        ];
        Cli.Require(numbers.Length <= 2 && !numbers.Contains(null), "use a number such as 3, or a range such as 2..20");
        return (numbers[0].GetValueOrDefault(), numbers.ElementAtOrDefault(1));
    }
}
