// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>Pure functions that decide whose replica count applies: a user's, a deployment's or the autoscaler's.</summary>
/// <remarks>
/// <para>The autoscaler's count is stored in the spec, where all clients and SwarmKit managers can see it, and mirrored in
/// <see cref="ChosenLabel"/>. A read-modify-write client sends the label back, so a mismatch means that the user set the count manually. A
/// spec from a file or application lacks the label; its range applies, and its count is used only when creating the service.</para>
/// <para><see cref="DeployedLabel"/> tracks the count and autoscaling settings last deployed by a stack or application, so that redeploying
/// the same values leaves the current ones untouched. It is added when a service first gets a replica range.</para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ScaledReplicas
{
    /// <summary>The label that enables autoscaling within a replica range, such as "2..20".</summary>
    internal const string RangeLabel = "swarm.scale.replicas";

    /// <summary>The label in which managers record the autoscaler's replica count.</summary>
    public const string ChosenLabel = "swarm.ext.v1.scaled-to";

    /// <summary>
    /// The label that identifies the last deployed values. If those are unknown, it lists all candidates, separated by spaces.
    /// </summary>
    internal const string DeployedLabel = "swarm.ext.v1.deployed-replicas";

    /// <summary>The label that marks a service declared by an application.</summary>
    public const string DeclarationLabel = "swarm.ext.v1.declaration";

    /// <summary>The label that records the start time of the application that declared the service.</summary>
    public const string DeclarationStartLabel = "swarm.ext.v1.declaration-start";

    private const int MaxReplicas = 1_000_000;

    private const string SettingPrefix = "swarm.scale.";

    /// <summary>Parses a range, returning null if it is malformed. Does not check that the bounds are in order.</summary>
    internal static (int Min, int Max)? ParseRange(string? text)
    {
        string[]? parts = text?.Split("..");
        if (parts?.Length != 2)
        {
            return null;
        }

        int? min = TypedLabel.ParseNumber(parts[0], 0, MaxReplicas);
        int? max = TypedLabel.ParseNumber(parts[1], 0, MaxReplicas);
        return min is null || max is null ? null : (min.Value, max.Value);
    }

    /// <summary>Gets a service's replica range, or null if it is not autoscaled.</summary>
    public static (int Min, int Max)? FindRange(ServiceSpec? spec) =>
        spec?.Replicated is not null
        && ParseRange(spec.Annotations?.Labels.GetValueOrDefault(RangeLabel)) is { } range
        && range.Min <= range.Max
            ? range
            : null;

    /// <summary>Gets the spec to store for a request. An autoscaled service keeps its replica count, clamped to the new range.</summary>
    /// <param name="requested">A user-supplied or previous spec. It is not modified.</param>
    /// <param name="stored">The current spec, or null for a new service.</param>
    public static ServiceSpec Resolve(ServiceSpec requested, ServiceSpec? stored)
    {
        string? chosen = requested.Annotations?.Labels.GetValueOrDefault(ChosenLabel);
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

    /// <summary>Gets the spec to store for a deployment.</summary>
    /// <param name="requested">The spec from a file or application. It is not modified.</param>
    /// <param name="stored">The current spec, or null for a new service.</param>
    public static ServiceSpec Deploy(ServiceSpec requested, ServiceSpec? stored)
    {
        if (!NeedsDeployedLabel(requested))
        {
            return requested;
        }

        string request = Identify(requested);
        if (stored?.Replicated is null || stored.Annotations?.Labels.GetValueOrDefault(DeployedLabel)?.Split(' ').Contains(request) != true)
        {
            return FindRange(requested) is null ? requested : WithDeployed(requested, request);
        }

        ServiceSpec kept = WithDeployed(requested, request);
        kept.Replicated = stored.Replicated.Clone();
        foreach ((string key, _) in GetSettings(requested))
        {
            kept.Annotations.Labels.Remove(key);
        }

        kept.Annotations.Labels.Add(GetSettings(stored).ToDictionary());
        return kept;
    }

    /// <summary>Gets the spec to store for an update, which may be a deployment or a manual change.</summary>
    /// <param name="requested">The requested spec, which is not modified.</param>
    /// <param name="stored">The current spec.</param>
    /// <param name="getHistory">Returns the service's previous specs.</param>
    public static ServiceSpec Update(ServiceSpec requested, ServiceSpec stored, Func<IEnumerable<ServiceSpec?>> getHistory)
    {
        if (
            !NeedsDeployedLabel(requested)
            || FindRange(requested) is null
            || stored.Annotations?.Labels.GetValueOrDefault(DeployedLabel) is not null
        )
        {
            return Deploy(requested, stored);
        }

        // The first range was set manually, since a deployment would already have gone through Deploy. The replica count may have been
        // changed manually too, so any earlier spec could be the deployed one.
        IEnumerable<ServiceSpec> earlier = getHistory().OfType<ServiceSpec>().Append(stored).Where(static s => s.Replicated is not null);
        return WithDeployed(requested, string.Join(' ', earlier.Select(Identify).Distinct()));
    }

    /// <summary>Gets whether a service's last deployment included autoscaling settings.</summary>
    public static bool HasRequestedScaling(ServiceSpec stored) =>
        stored.Annotations?.Labels.GetValueOrDefault(DeployedLabel)?.Contains('-', StringComparison.Ordinal) == true;

    private static ServiceSpec Without(ServiceSpec spec, string label)
    {
        Annotations annotations = spec.Annotations.Clone();
        annotations.Labels.Remove(label);
        return spec.WithAnnotations(annotations);
    }

    private static string Format(ulong replicas) => replicas.ToString(CultureInfo.InvariantCulture);

    private static bool NeedsDeployedLabel(ServiceSpec spec) =>
        spec.Replicated is not null
        && spec.Annotations?.Labels is { } labels
        && !labels.ContainsKey(DeployedLabel)
        && (labels.ContainsKey(ObjectNaming.StackLabel) || labels.ContainsKey(DeclarationLabel));

    private static IEnumerable<KeyValuePair<string, string>> GetSettings(ServiceSpec spec) =>
        spec
            .Annotations.Labels.Where(static l => l.Key.StartsWith(SettingPrefix, StringComparison.Ordinal))
            .OrderBy(static l => l.Key, StringComparer.Ordinal);

    private static string Identify(ServiceSpec spec)
    {
        string number = spec.Replicated.Replicas.ToString(CultureInfo.InvariantCulture);
        string settings = string.Join('\n', GetSettings(spec).Select(static l => $"{l.Key}={l.Value}"));
        return settings.Length == 0
            ? number
            : $"{number}-{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(settings)).AsSpan(0, 8))}";
    }

    private static ServiceSpec WithDeployed(ServiceSpec spec, string value)
    {
        ServiceSpec copy = spec.WithAnnotations(spec.Annotations.Clone());
        copy.Annotations.Labels[DeployedLabel] = value;
        return copy;
    }
}
