// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>
/// Pure functions that track the replica count and autoscaling settings last deployed by a stack or application. Redeploying the same
/// values leaves the current count and settings untouched.
/// </summary>
/// <remarks>
/// <see cref="Label"/> is added when a service first gets a replica range, so other services are unaffected. A read-modify-write client
/// sends the label back, whereas a spec from a file or application lacks it.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DeployedReplicas
{
    /// <summary>
    /// The label that identifies the last deployed values. If those are unknown, it lists all candidates, separated by spaces.
    /// </summary>
    internal const string Label = "swarm.ext.v1.deployed-replicas";

    /// <summary>The label that marks a service declared by an application.</summary>
    public const string DeclarationLabel = "swarm.ext.v1.declaration";

    /// <summary>The label that records the start time of the application that declared the service.</summary>
    public const string DeclarationStartLabel = "swarm.ext.v1.declaration-start";

    private const string SettingPrefix = "swarm.scale.";

    /// <summary>Gets the spec to store for a deployment.</summary>
    /// <param name="requested">The spec from a file or application. It is not modified.</param>
    /// <param name="stored">The current spec, or null for a new service.</param>
    public static ServiceSpec Deploy(ServiceSpec requested, ServiceSpec? stored)
    {
        if (!NeedsLabel(requested))
        {
            return requested;
        }

        string request = Identify(requested);
        if (stored?.Replicated is null || LabelValues.Find(stored.Annotations, Label)?.Split(' ').Contains(request) != true)
        {
            return ScaledReplicas.FindRange(requested) is null ? requested : WithLabel(requested, request);
        }

        ServiceSpec kept = WithLabel(requested, request);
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
            !NeedsLabel(requested)
            || ScaledReplicas.FindRange(requested) is null
            || LabelValues.Find(stored.Annotations, Label) is not null
        )
        {
            return Deploy(requested, stored);
        }

        // The first range was set manually, since a deployment would already have gone through Deploy. The replica count may have been
        // changed manually too, so any earlier spec could be the deployed one.
        IEnumerable<ServiceSpec> earlier = getHistory().OfType<ServiceSpec>().Append(stored).Where(static s => s.Replicated is not null);
        return WithLabel(requested, string.Join(' ', earlier.Select(Identify).Distinct()));
    }

    /// <summary>Gets whether a service's last deployment included autoscaling settings.</summary>
    public static bool HasRequestedScaling(ServiceSpec stored) =>
        LabelValues.Find(stored.Annotations, Label)?.Contains('-', StringComparison.Ordinal) == true;

    private static bool NeedsLabel(ServiceSpec spec) =>
        spec is { Replicated: not null, Annotations.Labels: var labels }
        && !labels.ContainsKey(Label)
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

    private static ServiceSpec WithLabel(ServiceSpec spec, string value)
    {
        ServiceSpec copy = spec.WithAnnotations(spec.Annotations.Clone());
        copy.Annotations.Labels[Label] = value;
        return copy;
    }
}
