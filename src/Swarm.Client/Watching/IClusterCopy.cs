// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Client.Internal;

/// <summary>A copy of the nodes, services and tasks of a cluster.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IClusterCopy
{
    /// <summary>Adds or replaces an object.</summary>
    void Put(IStoreObject o);

    /// <summary>Removes an object from the copy.</summary>
    void Remove(IStoreObject o);

    /// <summary>Removes all objects of one kind that are not in a complete list.</summary>
    void Retain<T>(IReadOnlySet<string> ids)
        where T : class, IStoreObject;
}
