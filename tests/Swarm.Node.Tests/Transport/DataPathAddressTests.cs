// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Swarm.Core;

namespace Swarm.Hosting.Tests;

/// <summary>Tests how a node finds its address for traffic between tasks.</summary>
public sealed class DataPathAddressTests
{
    [Fact]
    public void FindDataPathAddress_Address_IsUsed() => Assert.Equal("192.0.2.7", NodeAddresses.FindDataPathAddress("192.0.2.7"));

    [Fact]
    public void FindDataPathAddress_Interface_GivesItsIPv4Address()
    {
        (string name, IPAddress[] addresses) = NetworkInterface
            .GetAllNetworkInterfaces()
            .Select(static i => (i.Name, GetIPv4Addresses(i)))
            .First(static i => i.Item2.Length == 1);

        Assert.Equal(addresses[0].ToString(), NodeAddresses.FindDataPathAddress(name));
    }

    [Theory]
    [InlineData("0.0.0.0", "other nodes cannot send to 0.0.0.0")]
    [InlineData("nosuch0", "'nosuch0' is neither an IP address nor a network interface of this machine")]
    public void FindDataPathAddress_OtherText_IsRejected(string text, string message)
    {
        SwarmException error = Assert.Throws<SwarmException>(() => NodeAddresses.FindDataPathAddress(text));

        Assert.Equal(SwarmErrorCode.InvalidArgument, error.Code);
        Assert.StartsWith(message, error.Message, StringComparison.Ordinal);
        Assert.Contains("--data-path-addr", error.Message, StringComparison.Ordinal);
    }

    private static IPAddress[] GetIPv4Addresses(NetworkInterface network) =>
        [
            .. network
                .GetIPProperties()
                .UnicastAddresses.Select(static a => a.Address)
                .Where(static a => a.AddressFamily == AddressFamily.InterNetwork),
        ];
}
