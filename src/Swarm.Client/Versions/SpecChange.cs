// SPDX-License-Identifier: Apache-2.0
using Swarm.Client.Internal;

namespace Swarm.Client;

/// <summary>A difference between two specs. Immutable.</summary>
/// <param name="Path">The field path, for example <c>task.container.image</c>.</param>
/// <param name="Before">The formatted old value, or null if the value was added.</param>
/// <param name="After">The formatted new value, or null if the value was removed.</param>
public sealed record SpecChange(string Path, string? Before, string? After)
{
    /// <summary>
    /// Gets the field's display name, such as "image" or "memory limit". To identify a field in code, use <see cref="Path"/>.
    /// </summary>
    public string Name => SpecFieldNames.Of(Path);
}
