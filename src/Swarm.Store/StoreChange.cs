// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Store;

/// <summary>A change to a stored object. The objects must not be modified.</summary>
/// <param name="Action">The kind of change.</param>
/// <param name="Old">The object before the change, or null for <see cref="ChangeAction.Create"/>.</param>
/// <param name="New">The object after the change, or null for <see cref="ChangeAction.Remove"/>.</param>
public readonly record struct StoreChange(ChangeAction Action, IStoreObject? Old, IStoreObject? New)
{
    /// <summary>Gets the new object, or the old one if it was removed.</summary>
    public IStoreObject Subject => New ?? Old!;
}
