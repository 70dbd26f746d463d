// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Client.Internal;

/// <summary>A local copy of a cluster's nodes, services and tasks.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IClusterCopy
{
    /// <summary>Adds or replaces an object.</summary>
    void Put(IStoreObject o);

    /// <summary>Removes an object from the copy.</summary>
    void Remove(IStoreObject o);

    /// <summary>Removes every object of the given type whose ID is not in the set.</summary>
    void Retain<T>(IReadOnlySet<string> ids)
        where T : class, IStoreObject;
}
