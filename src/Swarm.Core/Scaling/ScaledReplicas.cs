// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>Separates what a user requests from the number of replicas that scaling chose. Pure functions.</summary>
/// <remarks>
/// The stored spec contains the chosen number, so all clients and SwarmKit managers see it. <see cref="ChosenLabel"/> repeats the number. A client
/// that reads, changes and writes a spec sends this label back. If the numbers then differ, a person has entered a number. A spec from a file
/// or a program does not have the label. Its range applies, and its number is only the start of a new service.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ScaledReplicas
{
    /// <summary>The label with the range, such as "2..20". A service scales by itself while it has this label.</summary>
    internal const string RangeLabel = "swarm.scale.replicas";

    /// <summary>The label in which the managers repeat the number that scaling chose.</summary>
    public const string ChosenLabel = "swarm.ext.v1.scaled-to";

    private const int MaxReplicas = 1_000_000;

    /// <summary>Parses the numbers of a range. Null if the text has another form. The minimum can be above the maximum.</summary>
    internal static (int Min, int Max)? ParseRange(string? text) =>
        text?.Split("..") is [var first, var second]
        && LabelValues.ParseNumber(first, MaxReplicas) is { } min
        && LabelValues.ParseNumber(second, MaxReplicas) is { } max
            ? (min, max)
            : null;

    /// <summary>Gets the range of a service. Null if the service does not scale by itself.</summary>
    public static (int Min, int Max)? FindRange(ServiceSpec? spec) =>
        spec?.Replicated is not null && ParseRange(LabelValues.Find(spec.Annotations, RangeLabel)) is { } range && range.Min <= range.Max
            ? range
            : null;

    /// <summary>Gets the spec to store for a request. A service that scales keeps its number of replicas, within the new range.</summary>
    /// <param name="requested">The spec of a user, or an earlier spec. It does not change.</param>
    /// <param name="stored">The current spec. Null for a new service.</param>
    public static ServiceSpec Resolve(ServiceSpec requested, ServiceSpec? stored)
    {
        string? chosen = LabelValues.Find(requested.Annotations, ChosenLabel);
        if (FindRange(requested) is not { } range)
        {
            return chosen is null ? requested : Without(requested, ChosenLabel);
        }

        ulong number = requested.Replicated.Replicas;
        ulong current = stored?.Replicated?.Replicas ?? number;
        bool isEntered = chosen is not null && chosen != Format(number) && number != current && FindRange(stored) == range;
        return isEntered
            ? Without(Without(requested, ChosenLabel), RangeLabel)
            : WithChosen(requested, Math.Clamp(current, (ulong)range.Min, (ulong)range.Max));
    }

    /// <summary>Creates a copy of a spec with the number that scaling chose.</summary>
    public static ServiceSpec WithChosen(ServiceSpec spec, ulong replicas)
    {
        ServiceSpec copy = Without(spec, ChosenLabel);
        copy.Annotations.Labels[ChosenLabel] = Format(replicas);
        copy.Replicated = new ReplicatedService { Replicas = replicas };
        return copy;
    }

    /// <summary>Gets a spec without the number that scaling chose: it has the minimum instead. So a decision does not change the result.</summary>
    internal static ServiceSpec? WithoutChosen(ServiceSpec? spec)
    {
        if (FindRange(spec) is not { } range)
        {
            return spec;
        }

        ServiceSpec copy = Without(spec!, ChosenLabel);
        copy.Replicated = new ReplicatedService { Replicas = (ulong)range.Min };
        return copy;
    }

    private static ServiceSpec Without(ServiceSpec spec, string label)
    {
        Annotations annotations = spec.Annotations.Clone();
        annotations.Labels.Remove(label);
        return spec.WithAnnotations(annotations);
    }

    private static string Format(ulong replicas) => replicas.ToString(CultureInfo.InvariantCulture);
}
