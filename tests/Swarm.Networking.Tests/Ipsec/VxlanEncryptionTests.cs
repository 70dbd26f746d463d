// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Tests.Ipsec;

/// <summary>Tests the desired associations and policies, and the changes that produce them, without a kernel.</summary>
public sealed class VxlanEncryptionTests
{
    private const string Add = "add the security association";
    private const string Remove = "remove the security association";
    private const string Set = "set the IPsec policy";
    private const string RemovePolicy = "remove the IPsec policy";
    private static readonly IPAddress[] Hosts = [.. Enumerable.Range(1, 3).Select(static h => new IPAddress([192, 168, 50, (byte)h]))];
    private static readonly VxlanKey[] Keys = [.. Enumerable.Range(1, 3).Select(static tag => KeyOf((uint)tag, (byte)tag))];

    [Theory]
    [InlineData("192.168.50.1", "192.168.50.2", 7, 0x1deb1ded)]
    [InlineData("192.168.50.2", "192.168.50.1", 7, 0x2f4abe9d)]
    [InlineData("::ffff:192.168.50.1", "::ffff:192.168.50.2", 7, 0x1deb1ded)]
    [InlineData("fd00::1", "fd00::2", 0x01020304, 0xdf53a998)]
    public void Spi_IsTheHashThatOthersCompute(string source, string destination, uint tag, uint expected) =>
        Assert.Equal(expected, VxlanEncryption.GetSpi(IPAddress.Parse(source), IPAddress.Parse(destination), tag));

    [Theory]
    [InlineData(93, "this kernel does not support ESP, which encrypted networks require. ")]
    [InlineData(17, "of the kernel; ")]
    public void RejectedAssociation_WithoutSupportForEsp_SaysWhatIsMissing(int errno, string reason)
    {
        IpsecBatch changes = new IpsecBatch().Add(Of(0, Keys).GetAssociations()[0]);

        NetlinkException error = changes.ErrorOf(new NetlinkFailure(0, errno, "of the kernel"));

        Assert.Equal((errno, Add), (error.Errno, error.Operation));
        Assert.Contains(": " + reason, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void EachPairOfHosts_AgreesWithoutTalking()
    {
        for (int a = 0; a < 3; a++)
        {
            for (int b = 0; b < 3; b++)
            {
                // The order of the peers must not matter.
                SecurityAssociation[] here = [.. Of(a, Keys).GetAssociations().Where(s => IsBetween(s, a, b))];
                SecurityAssociation[] there =
                [
                    .. (Of(b, Keys) with { Peers = [.. Of(b).Peers.Reverse()] }).GetAssociations().Where(s => IsBetween(s, a, b)),
                ];
                Assert.Equal(a == b ? 0 : 6, here.Length);
                Assert.Equal(here.ToHashSet(), there.ToHashSet());
            }
        }

        Assert.NotEqual(KeyOf(1, 1), KeyOf(1, 2));
    }

    [Fact]
    public void Policies_SendWithTheFirstKey_AndLoseWhatGoesToUnknownPeers()
    {
        IReadOnlyList<IpsecPolicy> policies = Of(0, Keys[1], Keys[0]).GetPolicies();

        Assert.Equal(
            [(Hosts[1], VxlanEncryption.GetSpi(Hosts[0], Hosts[1], 2)), (Hosts[2], VxlanEncryption.GetSpi(Hosts[0], Hosts[2], 2))],
            policies.Where(static p => p.Template is not null).Select(static p => (p.Template!.Destination, p.Template.Spi))
        );
        IpsecPolicy rest = Assert.Single(policies, static p => p.Blocks);
        Assert.Equal((IPNetwork.Parse("0.0.0.0/0"), true), (rest.Destination, policies.All(p => p == rest || p.Priority < rest.Priority)));
        Assert.Equal(rest, Assert.Single(Of(0).GetPolicies()));
    }

    [Fact]
    public void Rotation_AddsThenSwitchesThenRemoves()
    {
        Assert.Equal([.. Enumerable.Repeat(Add, 4), .. Enumerable.Repeat(Set, 3)], Changes(null, Of(0, Keys[0])));
        Assert.Empty(Changes(Of(0, Keys[0]), Of(0, Keys[0])));
        Assert.Equal(Enumerable.Repeat(Add, 4), Changes(Of(0, Keys[0]), Of(0, Keys[0], Keys[1])));
        Assert.Equal(Enumerable.Repeat(Set, 2), Changes(Of(0, Keys[0], Keys[1]), Of(0, Keys[1], Keys[0])));
        Assert.Equal(Enumerable.Repeat(Remove, 4), Changes(Of(0, Keys[1], Keys[0]), Of(0, Keys[1])));

        // All changes at once, and a peer is removed: new associations must be in use before the old ones are removed.
        Assert.Equal([.. Enumerable.Repeat(Add, 4), Set, Set, .. Enumerable.Repeat(Remove, 4)], Changes(Of(0, Keys[0]), Of(0, Keys[1])));
        Assert.Equal([RemovePolicy, Remove, Remove], Changes(Of(0, Keys[0]), Of(0, Keys[0]) with { Peers = [Hosts[1]] }));
    }

    [Fact]
    public void WhatOthersMade_IsLeftAlone()
    {
        VxlanEncryption other = Of(0, Keys[2]) with { RequestId = 77, Port = 4790 };
        Assert.DoesNotContain(Changes(other, Of(0, Keys[0])), static c => c is Remove or RemovePolicy);
        Assert.Equal([.. Enumerable.Repeat(Add, 4), .. Enumerable.Repeat(Set, 3)], Changes(other, Of(0, Keys[0])));
    }

    [Fact]
    public void AssociationWithAnotherKeyOrFewNumbersLeft_IsReplaced()
    {
        VxlanEncryption desired = Of(0, Keys[0]) with { Peers = [Hosts[1]] };
        VxlanEncryption sameTag = desired with { Keys = [KeyOf(1, 99)] };
        Assert.Equal([Remove, Add, Remove, Add], Changes(sameTag, desired));

        // If the kernel does not return keys, they are assumed to be correct. Otherwise each call would replace all associations.
        Assert.Empty(Changes(sameTag, desired, static s => s with { Association = s.Association with { Key = null } }));
        Assert.Equal(
            [Remove, Add],
            Changes(desired, desired, static s => s with { Sequence = s.Association.Source.Equals(Hosts[0]) ? 0x80000000 : 0 })
        );
        Assert.Empty(Changes(desired, desired, static s => s with { Sequence = 0x7fffffff }));
    }

    [Theory]
    [InlineData("91.55.199.162", 1, "103.46.161.169", 1, 3)]
    [InlineData("25.176.159.22", 1, "216.203.52.36", 2, 6)]
    public void PeersWithTheSameSpi_ShareOneAssociation(string one, uint oneTag, string other, uint otherTag, int expected)
    {
        IPAddress host = IPAddress.Parse("10.0.0.1");
        IPAddress[] peers = [IPAddress.Parse(one), IPAddress.Parse(other)];
        uint spi = VxlanEncryption.GetSpi(peers[0], host, oneTag);
        Assert.Equal(spi, VxlanEncryption.GetSpi(peers[1], host, otherTag));
        var encryption = new VxlanEncryption(host, peers, [.. Keys.Take((int)otherTag)]);

        IReadOnlyList<SecurityAssociation> all = encryption.GetAssociations();

        Assert.Equal(expected, all.Count);
        Assert.Equal(new EspKey(Keys[0].Value.Span, spi), Assert.Single(all, s => s.Spi == spi && s.Destination.Equals(host)).Key);
        Assert.Equal(all, (encryption with { Peers = [.. peers.Reverse()] }).GetAssociations());
    }

    [Fact]
    public void Keys_HaveTheLengthsOfAes_AndAreNeverShown()
    {
        Assert.Throws<ArgumentException>(static () => new EspKey(new byte[20], 1));
        var association = new SecurityAssociation(Hosts[0], Hosts[1], 256, 1, new EspKey([.. Enumerable.Repeat((byte)0xab, 32)], 1));
        Assert.Contains("Key = AES-256,", association.ToString(), StringComparison.Ordinal);
        Assert.Throws<ArgumentException>(() => new IpsecBatch().Add(association with { Key = null }));
    }

    private static VxlanKey KeyOf(uint tag, byte value) => new(tag, Enumerable.Repeat(value, 16).ToArray());

    private static VxlanEncryption Of(int host, params VxlanKey[] keys) => new(Hosts[host], [.. Hosts.Where((_, h) => h != host)], keys);

    private static bool IsBetween(SecurityAssociation s, int a, int b) =>
        (s.Source.Equals(Hosts[a]) && s.Destination.Equals(Hosts[b])) || (s.Source.Equals(Hosts[b]) && s.Destination.Equals(Hosts[a]));

    private static string[] Changes(
        VxlanEncryption? present,
        VxlanEncryption desired,
        Func<SecurityAssociationStatus, SecurityAssociationStatus>? seen = null
    )
    {
        IpsecBatch changes = desired.GetChanges(
            [
                .. (present?.GetAssociations() ?? [])
                    .Select(static a => new SecurityAssociationStatus(a, 0, 0, 0, 0, 0))
                    .Select(seen ?? (static s => s)),
            ],
            present?.GetPolicies() ?? []
        );
        return [.. Enumerable.Range(0, changes.Count).Select(i => changes.Describe(i).Operation)];
    }
}
