// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>A cluster volume that a task needs. Immutable and thread-safe.</summary>
/// <param name="Source">The volume name, or <c>group:NAME</c> for any volume in a group. Process tasks can also use a volume ID.</param>
/// <param name="Target">The mount path in the container, or an empty string for non-container tasks.</param>
/// <param name="IsReadOnly">Whether the volume is mounted read-only.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record VolumeRequest(string Source, string Target, bool IsReadOnly);
