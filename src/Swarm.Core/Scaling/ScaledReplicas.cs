// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>Pure functions that distinguish a user-specified replica count from one chosen by the autoscaler.</summary>
/// <remarks>
/// The autoscaler's count is stored in the spec, where all clients and SwarmKit managers can see it, and mirrored in
/// <see cref="ChosenLabel"/>. A read-modify-write client sends the label back, so a mismatch means that the user set the count manually. A
/// spec from a file or application lacks the label; its range applies, and its count is used only when creating the service.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ScaledReplicas
{
    /// <summary>The label that enables autoscaling within a replica range, such as "2..20".</summary>
    internal const string RangeLabel = "swarm.scale.replicas";

    /// <summary>The label in which managers record the autoscaler's replica count.</summary>
    public const string ChosenLabel = "swarm.ext.v1.scaled-to";

    private const int MaxReplicas = 1_000_000;

    /// <summary>Parses a range, returning null if it is malformed. Does not check that the bounds are in order.</summary>
    internal static (int Min, int Max)? ParseRange(string? text) =>
        text?.Split("..") is [var first, var second]
        && LabelValues.ParseNumber(first, MaxReplicas) is { } min
        && LabelValues.ParseNumber(second, MaxReplicas) is { } max
            ? (min, max)
            : null;

    /// <summary>Gets a service's replica range, or null if it is not autoscaled.</summary>
    public static (int Min, int Max)? FindRange(ServiceSpec? spec) =>
        spec?.Replicated is not null && ParseRange(LabelValues.Find(spec.Annotations, RangeLabel)) is { } range && range.Min <= range.Max
            ? range
            : null;

    /// <summary>Gets the spec to store for a request. An autoscaled service keeps its replica count, clamped to the new range.</summary>
    /// <param name="requested">A user-supplied or previous spec. It is not modified.</param>
    /// <param name="stored">The current spec, or null for a new service.</param>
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

    /// <summary>Returns a copy of a spec with the autoscaler's replica count.</summary>
    public static ServiceSpec WithChosen(ServiceSpec spec, ulong replicas)
    {
        ServiceSpec copy = Without(spec, ChosenLabel);
        copy.Annotations.Labels[ChosenLabel] = Format(replicas);
        copy.Replicated = new ReplicatedService { Replicas = replicas };
        return copy;
    }

    /// <summary>Returns a spec with the replica count reset to the range minimum, making it independent of autoscaling decisions.</summary>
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
