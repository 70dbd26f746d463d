// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Gives placement plugins read access to the store.</summary>
internal sealed class ObjectReader(IStoreReader head) : IObjectReader
{
    public T? Get<T>(string id)
        where T : class, IStoreObject => head.Get<T>(id);

    public T? GetByName<T>(string name)
        where T : class, IStoreObject => head.GetByName<T>(name);

    public IEnumerable<Service> GetServices() => head.All<Service>();
}
