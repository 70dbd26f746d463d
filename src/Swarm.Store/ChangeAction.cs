// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store;

/// <summary>Specifies how a stored object changed.</summary>
public enum ChangeAction
{
    /// <summary>The object was added.</summary>
    Create,

    /// <summary>The object was replaced by a newer version.</summary>
    Update,

    /// <summary>The object was removed.</summary>
    Remove,
}
