// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Tests;

public sealed class TemplatedDependenciesTests
{
    [Fact]
    public async Task GetNodeAddresses_IsForwarded()
    {
        ITaskDependencies wrapper = new TemplatedDependencies(new OneNode(), new ClusterTask(), [], null);

        Assert.Equal(IPAddress.Loopback, Assert.Single(await wrapper.GetNodeAddressesAsync()));
    }

    private sealed class OneNode : ITaskDependencies
    {
        public Secret? GetSecret(string id) => null;

        public Config? GetConfig(string id) => null;

        public Task<IReadOnlyList<IPAddress>> GetNodeAddressesAsync(CancellationToken cancellationToken = default) =>
            Task.FromResult<IReadOnlyList<IPAddress>>([IPAddress.Loopback]);
    }
}
