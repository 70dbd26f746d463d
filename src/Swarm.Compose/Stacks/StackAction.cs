// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>The action taken on an object when a stack is deployed or removed.</summary>
public enum StackAction
{
    /// <summary>The object is created.</summary>
    Create,

    /// <summary>The existing object is updated to the new spec.</summary>
    Update,

    /// <summary>The object is left unchanged.</summary>
    Keep,

    /// <summary>The object is removed.</summary>
    Remove,
}
