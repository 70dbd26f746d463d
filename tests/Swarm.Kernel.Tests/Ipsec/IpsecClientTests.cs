// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Netlink;

namespace Swarm.Kernel.Tests.Ipsec;

/// <summary>
/// Tests the client against the kernel's IPsec in a separate network namespace, and compares the results with <c>ip xfrm</c>.
/// </summary>
public sealed class IpsecClientTests : IDisposable
{
    private const int NotFound = 2;
    private const int NoSuchAssociation = 3;
    private const int Exists = 17;
    private static readonly EspKey Key = new([.. Enumerable.Range(1, 32).Select(static b => (byte)b)], 0xa1b2c3d4);
    private readonly NetworkNamespace _namespace = NetworkNamespace.Create();
    private readonly IpsecClient _ipsec;

    public IpsecClientTests() => _ipsec = _namespace.Run(static () => new IpsecClient());

    public void Dispose()
    {
        _ipsec.Dispose();
        _namespace.Dispose();
    }

    [Theory]
    [InlineData("192.168.50.1", "192.168.50.2", 0, 8, 0)]
    [InlineData("192.168.50.1", "192.168.50.2", 32, 12, 5)]
    [InlineData("fd50::1", "fd50::2", 4096, 16, 0)]
    public void Association_ReadsBackAsItWasMade_AndGoes(string source, string destination, int window, int check, uint mark)
    {
        var association = new SecurityAssociation(IPAddress.Parse(source), IPAddress.Parse(destination), 0x12345678, 77, Key)
        {
            ReplayWindow = window,
            IcvBytes = check,
            Mark = mark == 0 ? default : IpsecMark.Exactly(mark),
        };
        _ipsec.Apply(b => b.Add(association));

        Assert.Equal(new SecurityAssociationStatus(association, 0, 0, 0, 0, 0), Assert.Single(_ipsec.GetAssociations()));
        string seen = string.Join(' ', _namespace.Run(static () => Programs.Output("ip", "xfrm", "state")));
        Assert.Contains($"src {source} dst {destination} proto esp spi 0x12345678 reqid 77 mode transport", seen, StringComparison.Ordinal);
        string key = "0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f20" + "a1b2c3d4";
        Assert.Contains($"aead rfc4106(gcm(aes)) 0x{key} {8 * check}", seen, StringComparison.Ordinal);

        _ipsec.Apply(b => b.Remove(association));
        Assert.Empty(_ipsec.GetAssociations());
    }

    [Theory]
    [InlineData(nameof(IpsecDirection.Out), "192.168.50.1/32", "192.168.50.2/32")]
    [InlineData(nameof(IpsecDirection.In), "192.168.0.0/17", "0.0.0.0/0")]
    [InlineData(nameof(IpsecDirection.Forward), "fd50::/64", "fd50::2/128")]
    public void Policy_ReadsBackAsItWasMade_IsReplaced_AndGoes(string direction, string source, string destination)
    {
        var policy = new IpsecPolicy(Enum.Parse<IpsecDirection>(direction), IPNetwork.Parse(source), IPNetwork.Parse(destination))
        {
            Protocol = ProtocolType.Udp,
            SourcePort = 1234,
            DestinationPort = 4789,
            Mark = new IpsecMark(0x10, 0xf0),
            Priority = 9,
            Template = new IpsecTemplate(IPNetwork.Parse(source).BaseAddress, IPNetwork.Parse(destination).BaseAddress, 77, 0x12345678),
        };
        IpsecPolicy unmarked = policy with { Mark = default, Template = null };
        _ipsec.Apply(b => b.Set(policy).Set(unmarked));
        Assert.Equal(new[] { policy, unmarked }.ToHashSet(), _ipsec.GetPolicies().ToHashSet());

        IpsecPolicy block = policy with { Template = null, Blocks = true };
        _ipsec.Apply(b => b.Set(block).Remove(unmarked));
        Assert.Equal(block, Assert.Single(_ipsec.GetPolicies()));
        Assert.Contains(
            "action block",
            string.Join(' ', _namespace.Run(static () => Programs.Output("ip", "xfrm", "policy"))),
            StringComparison.Ordinal
        );

        _ipsec.Apply(b => b.Remove(block));
        Assert.Empty(_ipsec.GetPolicies());
    }

    [Fact]
    public void WhatTheKernelRejects_SaysWhatAndWhy()
    {
        var association = new SecurityAssociation(IPAddress.Parse("10.0.0.1"), IPAddress.Parse("10.0.0.2"), 0x1234, 77, Key);
        var policy = new IpsecPolicy(IpsecDirection.Out, IPNetwork.Parse("10.0.0.1/32"), IPNetwork.Parse("10.0.0.2/32"));
        _ipsec.Apply(b => b.Add(association));

        NetlinkException twice = Assert.Throws<NetlinkException>(() => _ipsec.Apply(b => b.Add(association)));
        Assert.Equal(Exists, twice.Errno);
        Assert.StartsWith(
            "cannot add the security association 10.0.0.1 > 10.0.0.2 SPI 00001234: ",
            twice.Message,
            StringComparison.Ordinal
        );
        Assert.Equal(
            NoSuchAssociation,
            Assert.Throws<NetlinkException>(() => _ipsec.Apply(b => b.Remove(association with { Spi = 7 }))).Errno
        );
        Assert.Equal(NotFound, Assert.Throws<NetlinkException>(() => _ipsec.Apply(b => b.Remove(policy))).Errno);
    }
}
