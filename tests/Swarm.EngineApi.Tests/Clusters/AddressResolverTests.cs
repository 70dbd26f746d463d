// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Tests.Clusters;

public sealed class AddressResolverTests
{
    [Theory]
    [InlineData("0.0.0.0:2377", "0.0.0.0:2377")]
    [InlineData("10.0.0.1", "10.0.0.1:2377")]
    [InlineData(":4242", "0.0.0.0:4242")]
    [InlineData("tcp://10.0.0.1:4242", "10.0.0.1:4242")]
    [InlineData("[::1]:4242", "[::1]:4242")]
    [InlineData("::1", "[::1]:2377")]
    public void FindListen_ValidAddress_HasAHostAndAPort(string text, string address) =>
        Assert.Equal(address, AddressResolver.FindListen(text).ToString());

    [Theory]
    [InlineData("1")]
    [InlineData("host.example.com:2377")]
    [InlineData("10.0.0.1:port")]
    [InlineData("")]
    public void FindListen_OtherText_IsRejected(string text) =>
        Assert.Equal(400, Assert.Throws<EngineApiException>(() => AddressResolver.FindListen(text)).Status);

    [Theory]
    [InlineData("10.0.0.1", "10.0.0.1:4242")]
    [InlineData("10.0.0.1:5000", "10.0.0.1:5000")]
    public void FindAdvertise_WithoutAPort_HasThePortOfTheListenAddress(string text, string address) =>
        Assert.Equal(address, AddressResolver.FindAdvertise(text, 4242).ToString());

    [Fact]
    public void FindAdvertise_Wildcard_IsRejectedWithDockersText() =>
        Assert.Equal(
            "advertise address must be a non-zero IP address or network interface (with optional port number)",
            Assert.Throws<EngineApiException>(() => AddressResolver.FindAdvertise("0.0.0.0", 2377)).Message
        );

    [Fact]
    public void FindDataPath_Interface_HasItsAddress()
    {
        NetworkInterface loopback = NetworkInterface
            .GetAllNetworkInterfaces()
            .First(static i => i.NetworkInterfaceType == NetworkInterfaceType.Loopback);
        IPAddress[] addresses =
        [
            .. loopback
                .GetIPProperties()
                .UnicastAddresses.Select(static a => a.Address)
                .Where(static a => a.AddressFamily == AddressFamily.InterNetwork),
        ];

        if (addresses.Length == 1)
        {
            Assert.Equal(addresses[0], AddressResolver.FindDataPath(loopback.Name));
        }
        else
        {
            EngineApiException error = Assert.Throws<EngineApiException>(() => AddressResolver.FindDataPath(loopback.Name));
            Assert.Contains(loopback.Name, error.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("manager.example.com", "manager.example.com:2377")]
    [InlineData("10.0.0.1:4242", "10.0.0.1:4242")]
    [InlineData("[fd00::1]:4242", "[fd00::1]:4242")]
    public void ReadRemote_AnyHost_HasAPort(string text, string address) => Assert.Equal(address, AddressResolver.ReadRemote(text));
}
