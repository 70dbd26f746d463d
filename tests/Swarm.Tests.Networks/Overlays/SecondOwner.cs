// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Overlays;

namespace Swarm.Tests.Overlays;

/// <summary>A second owner's network on the same host, with the same name, VXLAN ID and addresses as the first.</summary>
internal sealed class SecondOwner(NetworkNamespace host) : IDisposable
{
    private const string Owner = "another";
    private readonly HostNetworking _networking = host.Run(static () => new HostNetworking());

    public HostTask Task { get; } = new("other", 1, [IPAddress.Parse("10.0.1.11")], "anothertask");

    private HostNetworks Desired { get; } =
        new(
            IPAddress.Parse("192.168.50.1"),
            [
                new OverlayNetwork("back", 4097, [IPNetwork.Parse("10.0.1.0/24")], [IPAddress.Parse("10.0.1.201")])
                {
                    Endpoints = [new OverlayEndpoint("other", "anothertask", [IPAddress.Parse("10.0.1.11")])],
                    Services =
                    [
                        new OverlayService(
                            "web",
                            [OverlayHosts.VirtualAddress],
                            [new OverlayBackend("other", [IPAddress.Parse("10.0.1.11")])]
                        ),
                    ],
                    Ports = [new PublishedPort(IpvsProtocol.Tcp, OverlayHosts.PublishedPort + 1, "web", TaskServer.Port)],
                },
            ]
        )
        {
            Owner = Owner,
            TunnelPort = 4790,
            Uplinks = IPNetwork.Parse("169.254.208.0/20"),
        };

    public NetworkingReport Apply() => _networking.Apply(Desired);

    public NetworkingReport Clear() => _networking.Clear(Desired);

    public void Dispose()
    {
        _networking.Clear(Desired);
        _networking.DisposeAsync().AsTask().GetAwaiter().GetResult();
        Task.Dispose();
    }
}
