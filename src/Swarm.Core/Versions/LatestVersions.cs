// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// The labels that make a service follow the latest version of a secret or config. Managers update labeled services whenever a new version
/// is created; other services stay pinned. Thread-safe.
/// </summary>
/// <remarks>Labels are used because SwarmKit's API has no field for this. Managers that don't recognize them preserve them.</remarks>
internal static class LatestVersions
{
    /// <summary>The label prefix for secrets, followed by the first version's name. The label's value is <see cref="Value"/>.</summary>
    internal const string SecretPrefix = "swarm.ext.v1.secret.";

    /// <summary>The label prefix for configs, followed by the first version's name. The label's value is <see cref="Value"/>.</summary>
    internal const string ConfigPrefix = "swarm.ext.v1.config.";

    /// <summary>The only valid label value.</summary>
    public const string Value = "latest";

    /// <summary>Checks whether a service label is a follow-latest label.</summary>
    /// <param name="label">The label key.</param>
    /// <returns>True if the key has the secret or config prefix.</returns>
    internal static bool IsLabel(string label) =>
        label.StartsWith(SecretPrefix, StringComparison.Ordinal) || label.StartsWith(ConfigPrefix, StringComparison.Ordinal);

    /// <summary>Validates a service's follow-latest labels.</summary>
    /// <param name="annotations">The service's annotations, or null.</param>
    /// <exception cref="SwarmException">InvalidArgument: a label has an invalid key or value.</exception>
    internal static void Validate(Annotations? annotations)
    {
        if (annotations is null)
        {
            return;
        }

        foreach ((string label, string value) in annotations.Labels)
        {
            // Both prefixes have the same length.
            if (IsLabel(label) && (value != Value || !ObjectNaming.IsSecretName(label.AsSpan(SecretPrefix.Length))))
            {
                throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"invalid label {label}=\"{value}\": the key must end with a secret or config name, and the value must be {Value}. "
                        + "Without the label, the service keeps its current version"
                );
            }
        }
    }

    internal static string GetPrefix(ResourceType type) => type == ResourceType.Config ? ConfigPrefix : SecretPrefix;
}
