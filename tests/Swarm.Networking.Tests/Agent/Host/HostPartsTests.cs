// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Swarm.Networking.Internal;
using Swarm.Networking.Netlink;
using Swarm.Networking.Overlays;
using static Swarm.Agent.Networking.Tests.Mapping.Cluster;

namespace Swarm.Agent.Networking.Tests.Host;

/// <summary>Tests the small node components that don't need a kernel.</summary>
public sealed class HostPartsTests
{
    [Theory]
    [InlineData(
        "nameserver 10.0.0.1\nnameserver fd00::1\nsearch a.example b.example\noptions edns0\n",
        "10.0.0.1:53 [fd00::1]:53",
        "a.example b.example"
    )]
    [InlineData("# nameserver 1.1.1.1\nnameserver\t127.0.0.53\r\ndomain old.example\nsearch\n", "127.0.0.53:53", "")]
    [InlineData("nameserver nonsense\n", "127.0.0.1:53", "")]
    [InlineData("", "127.0.0.1:53", "")]
    public void ResolverSettings_AreRead(string text, string servers, string search)
    {
        ResolverSettings settings = ResolverSettings.Parse(text);

        Assert.Equal(servers, string.Join(' ', settings.Servers));
        Assert.Equal(search, string.Join(' ', settings.Search));
    }

    [Fact]
    public void FileForTasks_HasTheirServerAndTheDomainsOfTheMachine()
    {
        Assert.Equal(
            "nameserver 127.0.0.11\nsearch a.example\noptions ndots:0\n",
            ResolverSettings.Parse("nameserver 10.0.0.1\nsearch a.example").ToTaskFile()
        );
        Assert.Equal("nameserver 127.0.0.11\noptions ndots:0\n", ResolverSettings.Parse("").ToTaskFile());
    }

    [Fact]
    public void Owner_FollowsFromTheStateDirectory()
    {
        var options = new NodeNetworksOptions { StateDirectory = "/var/lib/one" };
        options.Validate();

        Assert.Equal(options.Owner, new NodeNetworksOptions { StateDirectory = "/var/lib/one/" }.Owner);
        Assert.NotEqual(options.Owner, new NodeNetworksOptions { StateDirectory = "/var/lib/two" }.Owner);
        Assert.Equal("mine", new NodeNetworksOptions { StateDirectory = "/var/lib/one", Owner = "mine" }.Owner);
    }

    [Fact]
    public void NewNode_DoesNotTouchTheKernel_BeforeItNeedsANetwork()
    {
        var state = new NodeState(new NodeNetworksOptions { StateDirectory = "/var/lib/one" }, TimeProvider.System);
        state.Start([], []);
        state.Configure(
            new Api.Objects.Node
            {
                Id = "n1",
                Status = new NodeStatus { Addr = "192.168.60.1" },
            }
        );
        state.Update(Message(1, BackNetwork(), IngressNetwork(), NodeItem(1), NodeItem(2), Web(1, 2)));
        Assert.Null(state.CreateDesired());

        state.Update(Message(2, WebService()));
        Assert.Equal("ingress", Assert.Single(state.CreateDesired()!.Networks).Name);

        // Now there is something to remove.
        state.Update(
            Message(
                3,
                new NetworkChange
                {
                    Service = new NetworkService { Id = "svcweb" },
                    IsRemoved = true,
                }
            )
        );
        Assert.Empty(state.CreateDesired()!.Networks);
    }

    [Fact]
    public void NodeWithAnEarlierRun_RemovesWhatItNoLongerNeeds()
    {
        var state = new NodeState(new NodeNetworksOptions { StateDirectory = "/var/lib/one" }, TimeProvider.System);
        state.Restore(
            new Api.Objects.Node
            {
                Id = "n1",
                Status = new NodeStatus { Addr = "192.168.60.1" },
            }
        );
        state.Start([], []);
        state.Update(Message(1, BackNetwork(), IngressNetwork(), NodeItem(1)));

        Assert.Empty(state.CreateDesired()!.Networks);
    }

    [Fact]
    public void EncryptedNetwork_WaitsForTheKeys_AndFollowsTheirRotationInThreeSteps()
    {
        NetworkChange network = BackNetwork(("encrypted", ""));
        var state = new NodeState(new NodeNetworksOptions { StateDirectory = "/var/lib/one" }, TimeProvider.System);
        state.Restore(
            new Api.Objects.Node
            {
                Id = "n1",
                Status = new NodeStatus { Addr = "192.168.60.1" },
            }
        );
        state.Load(Message(1, network, NodeItem(1), Web(1, 1)));
        state.Start([LocalTask.Create(TaskObject(1, network), "task")!], []);

        // After a restart, the existing tunnels stay up until the first session delivers the keys.
        Assert.Null(state.CreateDesired());

        // Each rotation replaces the oldest key. Key 4 is first only known, then encrypts, then only decrypts, and is finally dropped.
        var steps = new List<string>();
        for (ulong oldest = 1; oldest <= 5; oldest++)
        {
            state.SetKeys([
                .. Enumerable
                    .Range((int)oldest, 3)
                    .Select(static time => new EncryptionKey
                    {
                        Subsystem = NetworkObjects.IpsecKeySubsystem,
                        LamportTime = (ulong)time,
                        Key = ByteString.CopyFrom(new byte[16]),
                    }),
            ]);
            HostNetworks desired = state.CreateDesired()!;
            Assert.True(Assert.Single(desired.Networks).IsEncrypted);
            steps.Add(string.Join(' ', desired.Keys.Select(static k => k.Tag)));
        }

        Assert.Equal(["2 1 3", "3 2 4", "4 3 5", "5 4 6", "6 5 7"], steps);
    }

    [Fact]
    public void NodeThatLeaves_RemovesItsNetworks_AtTheirAddressAndPort()
    {
        var state = new NodeState(new NodeNetworksOptions { StateDirectory = "/var/lib/one" }, TimeProvider.System);
        state.Restore(
            new Api.Objects.Node
            {
                Id = "n1",
                VXLANUDPPort = 5000,
                Status = new NodeStatus { Addr = "fd00::1" },
            }
        );
        state.Start([], []);

        state.Clear();

        HostNetworks desired = state.CreateDesired()!;
        Assert.Empty(desired.Networks);
        Assert.Equal(IPAddress.Parse("fd00::1"), desired.Address);
        Assert.Equal(5000, desired.TunnelPort);
    }

    /// <summary>Error 95: a kernel without VXLAN does not support the link. Error 1: the process lacks permission.</summary>
    [Theory]
    [InlineData(
        95,
        true,
        "the kernel lacks support for network namespaces or VXLAN (cannot add the link trial: ",
        "'modprobe vxlan' enables it."
    )]
    [InlineData(1, true, "the process is not permitted to configure networks.", "NET_ADMIN and SYS_ADMIN capabilities.")]
    [InlineData(1, false, "the process is not running as root.", "Start it as root.")]
    public void MachineWithoutNetworks_HasOneClearReason(int errno, bool isRoot, string reason, string advice)
    {
        string text = HostSupport.Explain(new NetlinkException(errno, "add the link", "trial"), isRoot);

        Assert.StartsWith(reason, text, StringComparison.Ordinal);
        Assert.EndsWith(advice, text, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', text);
    }

    [Theory]
    [InlineData("eth0", "", "172.29.0.5", 16, true)]
    [InlineData("eth0", "veth", "172.29.250.5", 24, true)]
    [InlineData("br-0123abcd", "bridge", "172.29.240.1", 24, true)]
    [InlineData("br-0123abcd", "bridge", "172.29.0.1", 16, false)]
    [InlineData("eth0", "", "172.29.0.5", 24, false)]
    [InlineData("n0123abc-1000", "veth", "172.29.240.1", 30, false)]
    public void FindOverlap_EachInterface_IsReportedIfUplinksCouldHideItsNeighbors(
        string name,
        string kind,
        string address,
        int prefixLength,
        bool isReported
    )
    {
        string? found = HostSupport.FindOverlap(
            IPNetwork.Parse("172.29.240.0/20"),
            [new Link(1, name, kind, IsUp: true, Mtu: 1500, Address: null, Master: 0)],
            [new LinkAddress(1, IPAddress.Parse(address), prefixLength)]
        );

        Assert.Equal(isReported ? name : null, found);
    }

    [Fact]
    public void FindOwners_OnlyUplinksOfOtherNodes_AreFound()
    {
        (string Name, string Kind, string Address)[] links =
        [
            ("n0123abc-1000", "veth", "169.254.192.1"),
            ("n0123abc-1001", "veth", "169.254.192.5"),
            ("nfedcba9-1000", "veth", "169.254.192.1"),
            ("n1111111-1000", "veth", "169.254.0.1"),
            ("br-0123abcd", "bridge", "169.254.193.1"),
            ("vx-1", "veth", "169.254.193.2"),
            ("eth0", "", "169.254.193.3"),
        ];

        IReadOnlyList<string> owners = OrphanedNetworks.FindOwners(
            "nfedcba9",
            IPNetwork.Parse("169.254.192.0/20"),
            [.. links.Select(static (l, i) => new Link(i, l.Name, l.Kind, IsUp: true, Mtu: 1500, Address: null, Master: 0))],
            [.. links.Select(static (l, i) => new LinkAddress(i, IPAddress.Parse(l.Address), 30))]
        );

        Assert.Equal(["n0123abc"], owners);
    }

    public static TheoryData<string, Action<NodeNetworksOptions>> InvalidOptions =>
        new()
        {
            { "StateDirectory must be set", static o => o.StateDirectory = "" },
            { "Owner is 'Upper', but must have", static o => o.Owner = "Upper" },
            { "Uplinks must be an IPv4 network", static o => o.Uplinks = "10.0.0.0/25" },
            { "DnsServers must contain addresses with ports", static o => o.DnsServers = ["127.0.0.1"] },
            { "RepairInterval must be", static o => o.RepairInterval = TimeSpan.Zero },
            { "MaxNetworkWait must be", static o => o.MaxNetworkWait = TimeSpan.Zero },
            { "MaxDrainWait must not", static o => o.MaxDrainWait = TimeSpan.FromSeconds(-1) },
        };

    [Theory]
    [MemberData(nameof(InvalidOptions))]
    public void Options_OutOfTheirRange_AreNamed(string expected, Action<NodeNetworksOptions> change)
    {
        var options = new NodeNetworksOptions { StateDirectory = "/var/lib/one" };
        change(options);

        Assert.Contains(expected, Assert.Throws<ArgumentException>(options.Validate).Message, StringComparison.Ordinal);
    }
}
