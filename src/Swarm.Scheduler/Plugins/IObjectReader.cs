// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Scheduler;

/// <summary>Reads the stored objects that placement plugins need, for example services and volumes.</summary>
public interface IObjectReader
{
    /// <summary>Gets an object by ID.</summary>
    /// <typeparam name="T">The object type.</typeparam>
    /// <returns>The object, or null if it does not exist.</returns>
    T? Get<T>(string id)
        where T : class, IStoreObject;

    /// <summary>Gets an object by name.</summary>
    /// <typeparam name="T">The object type. Tasks cannot be looked up by name.</typeparam>
    /// <param name="name">The case-insensitive name.</param>
    /// <returns>The object, or null if it does not exist.</returns>
    T? GetByName<T>(string name)
        where T : class, IStoreObject;

    /// <summary>Gets all services. The scheduler uses this to find the service that writes to a volume.</summary>
    /// <returns>The services. The default implementation returns none.</returns>
    IEnumerable<Api.Objects.Service> GetServices() => [];
}
