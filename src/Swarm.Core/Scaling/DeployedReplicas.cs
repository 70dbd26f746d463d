// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>
/// Remembers the number of replicas and the settings of scaling that the last deployment of a stack or a program requested. A deployment that
/// repeats them changes neither. Pure functions.
/// </summary>
/// <remarks>
/// A service gets <see cref="Label"/> with its first range, so other services do not change. A client that reads, changes and writes a spec
/// sends the label back. A spec from a file or a program does not have it.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DeployedReplicas
{
    /// <summary>The label that identifies the last request. If this request is not known, it has all candidates, separated by spaces.</summary>
    internal const string Label = "swarm.ext.v1.deployed-replicas";

    /// <summary>The label of a service that a program has declared.</summary>
    public const string DeclarationLabel = "swarm.ext.v1.declaration";

    /// <summary>The label of a declared service with the start time of the application that wrote it.</summary>
    public const string DeclarationStartLabel = "swarm.ext.v1.declaration-start";

    private const string SettingPrefix = "swarm.scale.";

    /// <summary>Gets the spec to store for a deployment.</summary>
    /// <param name="requested">The spec of a file or a program. It does not change.</param>
    /// <param name="stored">The current spec. Null for a new service.</param>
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

    /// <summary>Gets the spec to store for an update that can come from a deployment or from a person.</summary>
    /// <param name="requested">The spec of the update. It does not change.</param>
    /// <param name="stored">The current spec.</param>
    /// <param name="getHistory">Gets the earlier specs of the service.</param>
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

        // A person has set the first range: deployments have called Deploy before. People can also have changed the number of the file.
        IEnumerable<ServiceSpec> earlier = getHistory().OfType<ServiceSpec>().Append(stored).Where(static s => s.Replicated is not null);
        return WithLabel(requested, string.Join(' ', earlier.Select(Identify).Distinct()));
    }

    /// <summary>Gets whether the last deployment of a service had settings for scaling.</summary>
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
