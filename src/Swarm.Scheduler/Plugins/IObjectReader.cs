// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Scheduler;

/// <summary>Reads the stored objects that placement plugins need, for example services and volumes.</summary>
public interface IObjectReader
{
    /// <summary>Gets the object with an id.</summary>
    /// <typeparam name="T">The kind of object.</typeparam>
    /// <returns>The object, or null if it does not exist.</returns>
    T? Get<T>(string id)
        where T : class, IStoreObject;

    /// <summary>Gets the object with a name.</summary>
    /// <typeparam name="T">The kind of object. Tasks have no names.</typeparam>
    /// <param name="name">The name, in any case.</param>
    /// <returns>The object, or null if it does not exist.</returns>
    T? GetByName<T>(string name)
        where T : class, IStoreObject;

    /// <summary>Gets all services. The scheduler finds the writer of a volume among them.</summary>
    /// <returns>The services. By default, there are none.</returns>
    IEnumerable<Api.Objects.Service> GetServices() => [];
}
