// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Networking;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking.Tests.Host;

/// <summary>Two machines on one switch. Both receive the same network content.</summary>
internal sealed class TestHosts : IAsyncDisposable
{
    private readonly NetworkNamespace _switch = NetworkNamespace.Create();

    // The first asynchronous read in the process starts the threads that create thread pool threads. They inherit the network namespace, so
    // they must not be started on one of the machines.
    static TestHosts() => _ = NetworkingCapabilities.Probe();

    /// <summary>Creates the machines.</summary>
    /// <param name="configure">Changes the options of both nodes.</param>
    public TestHosts(Action<NodeNetworksOptions>? configure = null)
    {
        using LinkClient links = _switch.Run(static () => new LinkClient());
        links.Apply(static b => b.AddLink("switch", new BridgeLink(), new LinkSettings { IsUp = true }));
        int bridge = links.FindLink("switch")!.Index;
        First = new TestHost(1, links, bridge, configure);
        Second = new TestHost(2, links, bridge, configure);
    }

    public TestHost First { get; }

    public TestHost Second { get; }

    /// <summary>Sends changes to both nodes, and waits until both have applied them.</summary>
    public async Task SendAsync(params NetworkChange[] changes)
    {
        await First.Manager.SendAsync(changes);
        await Second.Manager.SendAsync(changes);
    }

    public async ValueTask DisposeAsync()
    {
        await First.DisposeAsync();
        await Second.DisposeAsync();
        _switch.Dispose();
    }
}
