// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>The kinds of changes that a watch reports.</summary>
public enum ObjectChangeKind
{
    /// <summary>The object already existed when the watch started.</summary>
    Existing,

    /// <summary>The object was created, or started matching the watch's filters.</summary>
    Created,

    /// <summary>The object was updated.</summary>
    Updated,

    /// <summary>The object was permanently removed.</summary>
    Removed,
}
