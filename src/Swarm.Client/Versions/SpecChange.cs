// SPDX-License-Identifier: Apache-2.0
using Swarm.Client.Internal;

namespace Swarm.Client;

/// <summary>A difference between two specs. Immutable.</summary>
/// <param name="Path">The name of the field, for example <c>task.container.image</c>.</param>
/// <param name="Before">The old value as a text. Null if the old spec does not have the value.</param>
/// <param name="After">The new value as a text. Null if the new spec does not have the value.</param>
public sealed record SpecChange(string Path, string? Before, string? After)
{
    /// <summary>Gets the name of the field for people, for example "image" or "memory limit". Programs must use <see cref="Path"/>.</summary>
    public string Name => SpecFieldNames.Of(Path);
}
