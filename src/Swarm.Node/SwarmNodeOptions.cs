// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.Options;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Options for a <see cref="SwarmNode"/>. Most applications set only <see cref="Peers"/> and <see cref="Secret"/>. The node copies the options
/// when it is created, so later changes have no effect. Not thread-safe.
/// </summary>
/// <remarks>
/// Null and empty strings are treated as unset. Invalid options cause an <see cref="OptionsValidationException"/> at host startup.
/// </remarks>
public sealed class SwarmNodeOptions
{
    /// <summary>The maximum number of managers that a node keeps track of.</summary>
    internal const int MaxManagers = 64;

    /// <summary>The name of the default <see cref="StateDirectory"/>.</summary>
    internal const string DefaultDirectoryName = "swarm";

    private const int DefaultManagers = 3;
    private const int MinSecretLength = 32;

    /// <summary>
    /// Gets or sets the machines in the cluster, each as HOST or HOST:PORT. The default port is 4242. A lone entry is treated as a DNS name
    /// that resolves to all machines. All nodes must use the same list and <see cref="Secret"/>, and can start in any order.
    /// </summary>
    /// <value>Up to 64 entries. The default is an empty list.</value>
    /// <remarks>
    /// All peers must be running for the cluster to form initially. After that, a node with an empty state directory joins as a new member.
    /// Each node listens on the entry that matches its <see cref="Hostname"/> or addresses. If several match, use
    /// <see cref="NodeAddressOptions.Listen"/> to select one.
    /// </remarks>
    public IReadOnlyList<string> Peers { get; set; } = [];

    /// <summary>
    /// Gets or sets the shared secret that <see cref="Peers"/> use to authenticate each other. It is never transmitted. Anyone who knows it
    /// can add nodes to the cluster. To generate one, run <c>openssl rand -hex 32</c>.
    /// </summary>
    /// <value>At least 32 characters if <see cref="Peers"/> is set; otherwise, it must be null or empty. The default is null.</value>
    public string? Secret { get; set; }

    /// <summary>
    /// Gets or sets the directory in which the node stores its certificate and tasks. It is created if it does not exist. Other users
    /// cannot list it, and Git ignores it. It belongs to the application and host environment that first open it, and others fail to start.
    /// </summary>
    /// <value>
    /// The default is <c>PROGRAM/swarm</c> under the local application data folder (<c>~/.local/share/PROGRAM/swarm</c> on Linux). If the
    /// application runs from a project's <c>bin</c> folder, a hash of the project path is appended to its name, and each host environment
    /// gets its own directory. Relative paths are resolved against the working directory or, in a Windows service, the application folder.
    /// </value>
    /// <remarks>
    /// The directory belongs to one machine. A host with <see cref="Peers"/> deletes a copy of a running node's directory and joins as a
    /// new node. With a removed node's directory, it does so once no manager has accepted it for 30 seconds. A copy of the only manager is
    /// a complete second cluster, which stops only if the original responds during its startup.
    /// </remarks>
    public string StateDirectory
    {
        get;
        set => field = ApplicationFolders.Resolve(value);
    } = ApplicationFolders.GetDefault(DefaultDirectoryName);

    /// <summary>Gets or sets the host name shown in node lists and matched by <c>node.hostname</c> constraints.</summary>
    /// <value>The default is null, which uses the operating system's host name.</value>
    public string? Hostname { get; set; }

    /// <summary>
    /// Gets or sets the timeout for <see cref="SwarmNode.JoinAsync(string, string, CancellationToken)"/> and for manager startup. Waiting
    /// for the cluster configured in these options is governed by <see cref="NodeClusterOptions.Timeout"/> instead.
    /// </summary>
    /// <value>The default is 60 seconds.</value>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromSeconds(60);

    /// <summary>Gets or sets the options for cluster discovery and the number of managers.</summary>
    public NodeClusterOptions Cluster
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();

    /// <summary>Gets or sets the node's addresses and ports.</summary>
    public NodeAddressOptions Addresses
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();

    /// <summary>Gets or sets the state directory options.</summary>
    public NodeStorageOptions Storage
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();

    /// <summary>Gets or sets the initial cluster settings, which apply only if this node creates the cluster.</summary>
    public NewClusterOptions NewCluster
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();

    /// <summary>Gets or sets the options for recovering from lost managers or lost state.</summary>
    public NodeRecoveryOptions Recovery
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();

    /// <summary>Gets or sets the options that control which tasks and other work are assigned to the node.</summary>
    public NodePlacementOptions Placement
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();

    /// <summary>Gets or sets the task execution options.</summary>
    public NodeTaskOptions Tasks
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();

    /// <summary>
    /// Gets the maximum Unix socket path length in bytes: the size of sockaddr_un.sun_path minus the null terminator (unix(7)).
    /// </summary>
    internal static int MaxSocketPath => Rpc.RpcAddress.MaxSocketPath;

    /// <summary>Gets the node's name in the cluster.</summary>
    internal string NodeName => string.IsNullOrEmpty(Hostname) ? Dns.GetHostName() : Hostname;

    /// <summary>Gets the number of managers that the leader maintains, or null if automatic role changes are disabled.</summary>
    internal int? DesiredManagers =>
        Cluster.Managers switch
        {
            null when Peers.Count > 0 => DefaultManagers,
            0 => null,
            var count => count,
        };

    /// <summary>Creates a deep copy of these options.</summary>
    internal SwarmNodeOptions Copy()
    {
        var copy = (SwarmNodeOptions)MemberwiseClone();
        copy.Peers = [.. Peers];
        copy.Cluster = Cluster.Copy();
        copy.Addresses = Addresses.Copy();
        copy.Addresses.Advertise = GetAdvertiseWithPort();
        if (Peers.Count == 0)
        {
            copy.Addresses.Listen = NodeAddresses.ListenAsAdvertised(Addresses.Listen, copy.Addresses.Advertise);
        }

        copy.Storage = Storage.Copy();
        copy.NewCluster = NewCluster.Copy();
        copy.Recovery = Recovery.Copy();
        copy.Placement = Placement.Copy();
        copy.Tasks = Tasks.Copy();
        return copy;
    }

    /// <summary>Validates the options.</summary>
    /// <exception cref="SwarmException">
    /// InvalidArgument: a value is missing or invalid. The message identifies the option and the fix.
    /// </exception>
    internal void Validate()
    {
        bool hasAddress = !string.IsNullOrEmpty(Cluster.JoinAddress);
        bool hasToken = !string.IsNullOrEmpty(Cluster.JoinToken);
        Require(StateDirectory.Length > 0, "the state directory is missing. Set --state-dir DIR (in C#: SwarmNodeOptions.StateDirectory).");
        Require(
            !Cluster.IsOptional || (!hasAddress && !hasToken),
            "SwarmNodeOptions.Cluster.IsOptional cannot be combined with JoinAddress or JoinToken. Call SwarmNode.JoinAsync instead."
        );
        Require(
            Peers.Count > 0 || string.IsNullOrWhiteSpace(Secret),
            "SwarmNodeOptions.Secret is set but Peers is empty, so this node would create its own cluster. "
                + "Set Peers to the cluster's machines, or remove the secret."
        );
        if (Peers.Count > 0)
        {
            PeerList.Validate(Peers);
            Require(
                !Cluster.IsOptional && !hasAddress && !hasToken,
                "SwarmNodeOptions.Peers cannot be combined with JoinAddress, JoinToken or IsOptional in SwarmNodeOptions.Cluster. "
                    + "Remove those options."
            );
            Require(
                Secret?.Trim().Length >= MinSecretLength,
                $"SwarmNodeOptions.Peers requires a Secret of at least {MinSecretLength} characters, identical on all machines, "
                    + $"but Secret is {(string.IsNullOrWhiteSpace(Secret) ? "not set" : "too short")}. To generate one, run 'openssl rand -hex 32'."
            );
            Require(
                string.IsNullOrWhiteSpace(Cluster.PreviousSecret) || Cluster.PreviousSecret.Trim().Length >= MinSecretLength,
                $"SwarmNodeOptions.Cluster.PreviousSecret has fewer than {MinSecretLength} characters. "
                    + "Set it to the previous Secret, or remove it."
            );
        }

        Require(Cluster.MinPeers is >= 1 and <= MaxManagers, $"SwarmNodeOptions.Cluster.MinPeers must be from 1 to {MaxManagers}.");
        Require(
            Cluster.MinPeers == NodeClusterOptions.DefaultMinPeers || Peers.Count == 1,
            "SwarmNodeOptions.Cluster.MinPeers applies only when Peers is a single DNS name. Remove MinPeers, or set Peers to a DNS name."
        );
        Require(
            Cluster.BootstrapHosts.Count == 0 || Peers.Count > 0,
            "SwarmNodeOptions.Cluster.BootstrapHosts has no effect without Peers. Set Peers and Secret, or remove BootstrapHosts."
        );
        Require(
            Cluster.CanVote || Peers.Count > 0 || hasAddress,
            "SwarmNodeOptions.Cluster.CanVote is false, so this node cannot create a cluster. Set Peers to the voting hosts."
        );
        if (hasAddress)
        {
            foreach (string address in Cluster.JoinAddresses)
            {
                RequireAddress(address, "Cluster.JoinAddress", "--join-addr");
            }

            Require(
                hasToken,
                $"the join token for {Cluster.JoinAddress} is missing. Run 'swarmctl cluster inspect default' on a manager, "
                    + "then set --join-token TOKEN (in C#: SwarmNodeOptions.Cluster.JoinToken)."
            );
        }

        if (hasToken)
        {
            Require(
                hasAddress,
                "a join token is set, but the address of the manager to join is missing. Set --join-addr HOST:PORT (in C#: "
                    + "SwarmNodeOptions.Cluster.JoinAddress)."
            );
            _ = Swarm.Rpc.JoinToken.Parse(Cluster.JoinToken!);
        }

        RequireAddress(Addresses.Listen, "Addresses.Listen", "--listen-remote-api");

        if (GetAdvertiseWithPort() is { Length: > 0 } advertise)
        {
            RequireAddress(advertise, "Addresses.Advertise", "--advertise-remote-api");
        }

        if (!string.IsNullOrEmpty(Storage.UnlockKey))
        {
            _ = Swarm.Rpc.UnlockKey.Parse(Storage.UnlockKey);
        }

        Require(
            Cluster.Managers is null or 0 or 1 or 3 or 5 or 7,
            $"SwarmNodeOptions.Cluster.Managers is {Cluster.Managers}. Set it to 0, 1, 3, 5 or 7. "
                + "Three managers tolerate one failure, and five tolerate two."
        );
        Require(
            string.IsNullOrEmpty(Placement.ReservedFor) || ReservedNodes.IsName(Placement.ReservedFor),
            "--reserved-for (in C#: SwarmNodeOptions.Placement.ReservedFor) must be at most 63 characters and contain only letters, "
                + "digits, '-' and '_'."
        );
        _ = GenericResourceParser.Parse(Placement.GenericResources);
        ClusterNetworkRules.ValidatePools(NewCluster.AddressPools, NewCluster.SubnetSize);
        ClusterNetworkRules.ValidateTunnelPort(NewCluster.DataPathPort);
        int socketBytes = System.Text.Encoding.UTF8.GetByteCount(Addresses.ControlSocket ?? "");
        Require(
            socketBytes <= MaxSocketPath,
            $"the control socket path is {socketBytes} bytes, but the limit is {MaxSocketPath}. Set a shorter path: "
                + "--listen-control-api PATH (in C#: SwarmNodeOptions.Addresses.ControlSocket)."
        );
        Require(Storage.LockTimeout >= TimeSpan.Zero, "SwarmNodeOptions.Storage.LockTimeout must not be negative");
        Require(Addresses.HttpPort is >= 0 and <= ushort.MaxValue, "SwarmNodeOptions.Addresses.HttpPort must be from 0 to 65535");
        Require(StartTimeout > TimeSpan.Zero, "SwarmNodeOptions.StartTimeout must be greater than zero");
        Require(
            Cluster.Timeout > TimeSpan.Zero || Cluster.Timeout == Timeout.InfiniteTimeSpan,
            "SwarmNodeOptions.Cluster.Timeout must be greater than zero, or infinite"
        );
    }

    private string? GetAdvertiseWithPort() => NodeAddresses.AddDefaultPort(Addresses.Advertise, Addresses.Listen, Peers);

    private static void RequireAddress(string address, string property, string flag) =>
        NodeAddresses.RequireHostAndPort(address, $"{flag}, in C#: SwarmNodeOptions.{property}");

    private static void Require(bool holds, string message)
    {
        if (!holds)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, message);
        }
    }
}
