// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// The labels of a service that follows the latest version of secrets and configs. After a new version was created, the managers update the
/// service. Without a label, the service keeps its version. Thread-safe.
/// </summary>
/// <remarks>SwarmKit's API has no field for this setting. Managers that do not know the labels keep them.</remarks>
internal static class LatestVersions
{
    /// <summary>The start of the label for a secret. The name of its first version follows. The value is <see cref="Value"/>.</summary>
    internal const string SecretPrefix = "swarm.ext.v1.secret.";

    /// <summary>The start of the label for a config. The name of its first version follows. The value is <see cref="Value"/>.</summary>
    internal const string ConfigPrefix = "swarm.ext.v1.config.";

    /// <summary>The value of the labels.</summary>
    public const string Value = "latest";

    /// <summary>Gets whether a label of a service belongs to this setting.</summary>
    /// <param name="label">The name of the label.</param>
    /// <returns>True for the labels of secrets and configs.</returns>
    internal static bool IsLabel(string label) =>
        label.StartsWith(SecretPrefix, StringComparison.Ordinal) || label.StartsWith(ConfigPrefix, StringComparison.Ordinal);

    /// <summary>Validates the labels of a service.</summary>
    /// <param name="annotations">The annotations of the service, or null.</param>
    /// <exception cref="SwarmException">InvalidArgument: a label has an invalid name or value. The message says what is valid.</exception>
    internal static void Validate(Annotations? annotations)
    {
        if (annotations is null)
        {
            return;
        }

        foreach ((string label, string value) in annotations.Labels)
        {
            // Both prefixes have the same length.
            if (IsLabel(label) && (value != Value || !SwarmNames.IsSecretName(label.AsSpan(SecretPrefix.Length))))
            {
                throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"the label {label} is \"{value}\": use the name of a secret or config at its end, and the value {Value}. "
                        + "Without the label, the service keeps its version"
                );
            }
        }
    }

    internal static string GetPrefix(ResourceType type) => type == ResourceType.Config ? ConfigPrefix : SecretPrefix;
}
