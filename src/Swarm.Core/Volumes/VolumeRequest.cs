// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>A cluster volume that a task needs. Immutable and thread-safe.</summary>
/// <param name="Source">The name of a volume, or <c>group:NAME</c> for any volume of a group. For a process, also the id of a volume.</param>
/// <param name="Target">The path in the container. Empty for tasks that are not containers.</param>
/// <param name="IsReadOnly">Whether the task only reads.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record VolumeRequest(string Source, string Target, bool IsReadOnly);
