// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;

namespace Swarm.Agent.Networking;

/// <summary>Options for <see cref="NodeNetworks"/>. They are validated when the object is created. Do not change them after that.</summary>
public sealed class NodeNetworksOptions
{
    /// <summary>
    /// The directory for the files that connect tasks to DNS servers and to the container engine. It is created if it does not exist. Each
    /// node on a machine needs its own directory.
    /// </summary>
    /// <value>No default. Required.</value>
    public string StateDirectory { get; set; } = "";

    /// <summary>
    /// The name that marks the node's objects in the kernel: up to 8 lower-case letters and digits, starting with a letter. Each node on a
    /// machine needs its own name. If it changes, the objects with the old name stay in the kernel.
    /// </summary>
    /// <value>Default: a name that follows from <see cref="StateDirectory"/>.</value>
    public string Owner
    {
        get => field.Length > 0 || StateDirectory.Length == 0 ? field : CreateOwner(StateDirectory);
        set;
    } = "";

    /// <summary>
    /// The addresses for the links between the machine and the networks. Each network uses four addresses. The range must be an IPv4
    /// network with a prefix length of 24 or less, and nothing else can use it. Two nodes on one machine need different ranges.
    /// </summary>
    /// <value>Default: 169.254.192.0/20.</value>
    public string Uplinks { get; set; } = "169.254.192.0/20";

    /// <summary>The DNS servers for names that are not in the networks of a task, each as <c>IP:PORT</c>.</summary>
    /// <value>Default: null, which means the servers in <c>/etc/resolv.conf</c> of this machine.</value>
    public IReadOnlyList<string>? DnsServers { get; set; }

    /// <summary>Whether containers of a Docker Engine on this machine can join the networks.</summary>
    /// <value>Default: true.</value>
    public bool HasDockerPlugin { get; set; } = true;

    /// <summary>The directory in which the Docker Engine looks for the sockets of its plugins.</summary>
    /// <value>Default: <c>/run/docker/plugins</c>.</value>
    public string DockerPluginDirectory { get; set; } = "/run/docker/plugins";

    /// <summary>
    /// The directory in which the Docker Engine looks for descriptions of its plugins. The engine uses the description of this node only while
    /// the node does not run. Without it, an engine that starts before the node waits 15 s for each container in a network. If the node runs
    /// in a container, mount this directory from the machine.
    /// </summary>
    /// <value>Default: <c>/etc/docker/plugins</c>.</value>
    public string DockerPluginSpecDirectory { get; set; } = "/etc/docker/plugins";

    /// <summary>Options for networks that span this node and Docker Engines that are workers of the same cluster.</summary>
    /// <value>Default: disabled.</value>
    public DockerGossipOptions DockerGossip { get; set; } = new();

    /// <summary>
    /// How often the node checks whether the kernel still has the desired state, and repairs it. With the default value, damage is repaired
    /// within 5 s.
    /// </summary>
    /// <value>Default: 4 s. Range: 100 ms to 1 day.</value>
    public TimeSpan RepairInterval { get; set; } = TimeSpan.FromSeconds(4);

    /// <summary>How long the start of a task waits until the node knows the networks of the task. Then the agent tries again.</summary>
    /// <value>Default: 10 s. Must be greater than zero.</value>
    public TimeSpan MaxNetworkWait { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long a task continues to run before it is stopped if other nodes do not confirm that they send no new connections to it.
    /// </summary>
    /// <value>Default: 5 s. 0 stops tasks immediately.</value>
    public TimeSpan MaxDrainWait { get; set; } = TimeSpan.FromSeconds(5);

    internal IPNetwork ParseUplinks() => IPNetwork.Parse(Uplinks);

    internal IReadOnlyList<IPEndPoint>? ParseDnsServers() => DnsServers?.Select(IPEndPoint.Parse).ToArray();

    /// <summary>Validates all options.</summary>
    /// <exception cref="ArgumentException">An option is missing or out of range. The message contains its name.</exception>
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
            "must be an IPv4 network with at least 256 addresses, for example 169.254.192.0/20"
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

    /// <summary>Gets whether a name has the form of the names that follow from a directory.</summary>
    internal static bool IsCreatedOwner(string name) =>
        name.Length == 8 && name[0] == 'n' && name.AsSpan(1).IndexOfAnyExcept("0123456789abcdef") < 0;

    // The same directory gives the same name, so a new start of the program finds the objects of the last one.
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
