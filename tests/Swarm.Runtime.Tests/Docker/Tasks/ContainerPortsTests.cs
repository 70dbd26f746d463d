// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Engine;
using PortConfig = Swarm.Api.PortConfig;
using PortStatus = Swarm.Api.PortStatus;
using Protocol = Swarm.Api.PortConfig.Types.Protocol;

namespace Swarm.Runtime.Docker.Tests.Engine;

public sealed class ContainerPortsTests
{
    [Fact]
    public void Of_PortThatIsPublishedTwice_GivesEachHostPortItsName()
    {
        var task = new ClusterTask { Endpoint = new() { Ports = { HostPort("any", 80, 0), HostPort("fixed", 80, 8080) } } };

        // The engine lists each port for IPv4 and for IPv6.
        PortStatus? status = ContainerPorts.Of(Container(("80/tcp", ["8080", "8080", "32768"])), task);

        Assert.Equal([HostPort("fixed", 80, 8080), HostPort("any", 80, 32768)], status!.Ports);
    }

    [Theory]
    [InlineData("127.0.0.1", true, PublishedService.LoopbackPortName, 32768u)]
    [InlineData("127.0.0.1", false, PublishedService.LoopbackPortName, 0u)]
    [InlineData("0.0.0.0", true, "gateway-private", 32768u)]
    public void Of_GatewayPort_SaysWhetherItIsOnLoopback(string address, bool sharesLoopback, string name, uint published)
    {
        var task = new ClusterTask
        {
            Spec = new() { Container = new() },
            ServiceAnnotations = new() { Labels = { [GatewayLabels.Host] = "shop.example" } },
        };
        task.Endpoint = PublishedService.AddGatewayPort(null, task, static () => []);
        ContainerInspectResponse container = Container(("80/tcp", ["32768"]));
        container.NetworkSettings!.Ports!["80/tcp"][0].HostIP = address;

        Assert.Equal([HostPort(name, 80, published)], ContainerPorts.Of(container, task, sharesLoopback)!.Ports);
    }

    [Fact]
    public void Of_UdpPortThatTheTaskDoesNotList_HasItsProtocolAndNoName()
    {
        PortStatus? status = ContainerPorts.Of(Container(("53/udp", ["5353"])), new ClusterTask());

        Assert.Equal([HostPort("", 53, 5353, Protocol.Udp)], status!.Ports);
    }

    [Fact]
    public void Of_PortsThatAreOnlyExposedOrInvalid_IsNull() =>
        Assert.Null(ContainerPorts.Of(Container(("80/tcp", []), ("81/tcp", [""]), ("82/quic", ["1"]), ("x", ["1"])), new ClusterTask()));

    private static PortConfig HostPort(string name, uint target, uint published, Protocol protocol = Protocol.Tcp) =>
        new()
        {
            Name = name,
            Protocol = protocol,
            TargetPort = target,
            PublishedPort = published,
            PublishMode = PortConfig.Types.PublishMode.Host,
        };

    private static ContainerInspectResponse Container(params (string Port, string[] HostPorts)[] ports) =>
        new()
        {
            NetworkSettings = new NetworkSettings
            {
                Ports = ports.ToDictionary(
                    static p => p.Port,
                    static IList<PortBinding> (p) => [.. p.HostPorts.Select(static host => new PortBinding { HostPort = host })]
                ),
            },
        };
}
