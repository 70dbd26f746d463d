// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>Options for <see cref="NodeNetworks"/>. They are validated at construction and must not be changed afterward.</summary>
public sealed class NodeNetworksOptions
{
    /// <summary>
    /// The directory for task DNS configuration and container networking state. It is created if necessary and must not be shared with
    /// other nodes.
    /// </summary>
    /// <value>With <c>UseNetworks</c>, the default is <c>networks</c> under the node's state directory.</value>
    public string StateDirectory { get; set; } = "";

    /// <summary>
    /// The name that tags the node's kernel objects: up to 8 lowercase letters and digits, starting with a letter. It must be unique on the
    /// machine. Changing it leaves objects with the old name in the kernel.
    /// </summary>
    /// <value>The default is derived from <see cref="StateDirectory"/>.</value>
    public string Owner
    {
        get => field.Length > 0 || StateDirectory.Length == 0 ? field : CreateOwner(StateDirectory);
        set;
    } = "";

    /// <summary>
    /// The address range for links between the host and its overlay networks, each of which uses four addresses. It must be an otherwise
    /// unused IPv4 network with a prefix length of 24 or less. Nodes on the same machine need different ranges.
    /// </summary>
    /// <remarks>Use a private (RFC 1918) range, because common firewall rules recognize container traffic by those addresses.</remarks>
    /// <value>The default is 172.29.240.0/20.</value>
    public string Uplinks { get; set; } = "172.29.240.0/20";

    /// <summary>The upstream DNS servers for names outside a task's networks, each as <c>IP:PORT</c>.</summary>
    /// <value>The default is null, which uses the servers in the host's <c>/etc/resolv.conf</c>.</value>
    public IReadOnlyList<string>? DnsServers { get; set; }

    /// <summary>Whether Docker containers on this machine can join cluster networks.</summary>
    /// <value>The default is true.</value>
    public bool HasDockerPlugin { get; set; } = true;

    /// <summary>The directory where Docker Engine looks for plugin sockets.</summary>
    /// <value>The default is <c>/run/docker/plugins</c>.</value>
    public string DockerPluginDirectory { get; set; } = "/run/docker/plugins";

    /// <summary>
    /// The directory where Docker Engine looks for plugin spec files. Docker uses this node's spec file only while the node is not running.
    /// Without it, an engine that starts first waits 15 s for each container on a cluster network. If the node runs in a container, mount
    /// this directory from the host.
    /// </summary>
    /// <value>The default is <c>/etc/docker/plugins</c>.</value>
    public string DockerPluginSpecDirectory { get; set; } = "/etc/docker/plugins";

    /// <summary>
    /// Whether the node participates in Docker's gossip protocol, on UDP and TCP port 7946. Enable it on every node whose tasks share a
    /// network with Docker Engine workers.
    /// </summary>
    /// <value>The default is false, in which case the scheduler keeps each network's tasks on one kind of worker.</value>
    public bool HasDockerGossip { get; set; }

    internal DockerGossipOptions DockerGossip { get; set; } = new();

    /// <summary>
    /// How often the node checks the kernel configuration for drift and repairs it. With the default, drift is repaired within 5 seconds.
    /// </summary>
    /// <value>From 100 ms to 1 day. The default is 4 seconds.</value>
    public TimeSpan RepairInterval { get; set; } = TimeSpan.FromSeconds(4);

    /// <summary>How long a starting task waits for the node to receive its networks before the agent retries.</summary>
    /// <value>Must be greater than zero. The default is 10 seconds.</value>
    internal TimeSpan MaxNetworkWait { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The maximum time to delay stopping a task while other nodes confirm that they no longer route new connections to it.
    /// </summary>
    /// <value>The default is 5 seconds. Zero stops tasks immediately.</value>
    internal TimeSpan MaxDrainWait { get; set; } = TimeSpan.FromSeconds(5);

    internal string DockerPluginName => ContainerNetwork.DriverPrefix + Owner;

    internal string DockerPluginSocket => Path.Combine(DockerPluginDirectory, DockerPluginName + ".sock");

    internal string DockerStateFile => Path.Combine(StateDirectory, "docker-networks.json");

    internal IPNetwork ParseUplinks() => IPNetwork.Parse(Uplinks);

    internal IReadOnlyList<IPEndPoint>? ParseDnsServers() => DnsServers?.Select(IPEndPoint.Parse).ToArray();

    /// <summary>Validates all options.</summary>
    /// <exception cref="ArgumentException">An option is missing or out of range.</exception>
    internal void Validate()
    {
        Require(StateDirectory.Length > 0, nameof(StateDirectory), "must be set");
        Require(
            Owner.Length is > 0 and <= 8
                && char.IsAsciiLetterLower(Owner[0])
                && Owner.All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c)),
            nameof(Owner),
            $"is '{Owner}', but must have up to 8 lower-case letters and digits, and start with a letter"
        );
        Require(
            IPNetwork.TryParse(Uplinks, out IPNetwork uplinks)
                && uplinks.BaseAddress.AddressFamily == AddressFamily.InterNetwork
                && uplinks.PrefixLength <= 24,
            nameof(Uplinks),
            "must be an IPv4 network with at least 256 addresses, for example 172.29.240.0/20"
        );
        Require(
            DnsServers?.All(static text => IPEndPoint.TryParse(text, out IPEndPoint? server) && server.Port > 0) != false,
            nameof(DnsServers),
            "must contain addresses with ports, for example 10.0.0.1:53"
        );
        Require(DockerPluginDirectory.Length > 0, nameof(DockerPluginDirectory), "must not be empty");
        Require(DockerPluginSpecDirectory.Length > 0, nameof(DockerPluginSpecDirectory), "must not be empty");
        Require(
            RepairInterval.TotalMilliseconds >= 100 && RepairInterval.TotalDays <= 1,
            nameof(RepairInterval),
            "must be from 100 ms to 1 day"
        );
        Require(MaxNetworkWait > TimeSpan.Zero, nameof(MaxNetworkWait), "must be greater than zero");
        Require(MaxDrainWait >= TimeSpan.Zero, nameof(MaxDrainWait), "must not be negative");
        DockerGossip.Validate();
    }

    /// <summary>Determines whether a name has the format of an auto-generated owner name.</summary>
    internal static bool IsCreatedOwner(string name) =>
        name.Length == 8 && name[0] == 'n' && name.AsSpan(1).IndexOfAnyExcept("0123456789abcdef") < 0;

    // The name is deterministic so that a restarted process can find its existing kernel objects.
    private static string CreateOwner(string directory) =>
        "n"
        + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory)))))[
            ..7
        ];

    private static void Require(bool holds, string name, string rule)
    {
        if (!holds)
        {
            throw new ArgumentException($"NodeNetworksOptions.{name} {rule}");
        }
    }
}
