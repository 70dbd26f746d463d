// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>The actions for an object when a stack is deployed or removed.</summary>
public enum StackAction
{
    /// <summary>The object does not exist yet, and is created.</summary>
    Create,

    /// <summary>The object exists, and gets its new spec.</summary>
    Update,

    /// <summary>The object does not change.</summary>
    Keep,

    /// <summary>The object is removed.</summary>
    Remove,
}
