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
/// Null and an empty text both mean that an option is not set. If an option is not valid, the start of the host throws an
/// <see cref="OptionsValidationException"/>.
/// </remarks>
public sealed class SwarmNodeOptions
{
    /// <summary>The maximum number of managers that a node stores: 64.</summary>
    internal const int MaxManagers = 64;

    private const int DefaultManagers = 3;
    private const int MinSecretLength = 32;

    /// <summary>
    /// Gets or sets the machines of the cluster, each as HOST or HOST:PORT. The default port is 4242. A single entry is a DNS name with the
    /// addresses of all machines. All nodes have the same value and the same <see cref="Secret"/>, and start in any order.
    /// </summary>
    /// <value>Default: none. At most 64 entries.</value>
    /// <remarks>
    /// The first start needs all peers. After that, a node with an empty state directory joins as a new node. A node finds its own entry by
    /// its <see cref="Hostname"/> or its addresses, and listens there. If several entries belong to one machine, <see cref="NodeAddressOptions.Listen"/>
    /// selects one of them.
    /// </remarks>
    public IReadOnlyList<string> Peers { get; set; } = [];

    /// <summary>
    /// Gets or sets the secret with which the <see cref="Peers"/> recognize each other. It is never sent. Everyone who knows it can add nodes
    /// to the cluster. To create one, run <c>openssl rand -hex 32</c>.
    /// </summary>
    /// <value>Default: null. With <see cref="Peers"/>, at least 32 characters. Without them, it must be null or empty.</value>
    public string? Secret { get; set; }

    /// <summary>
    /// Gets or sets the directory in which the node stores its certificate and tasks. It is created if it does not exist. Other users
    /// cannot list it.
    /// </summary>
    /// <value>
    /// Default: the directory <c>PROGRAM/swarm</c> in the folder for local application data. On Linux, this is
    /// <c>~/.local/share/PROGRAM/swarm</c>. If the program runs from the folder <c>bin</c> of a project, a hash of the project's path follows
    /// its name. In a Windows service, a relative path starts at the folder of the application.
    /// </value>
    public string StateDirectory
    {
        get;
        set => field = ApplicationFolders.Resolve(value);
    } = ApplicationFolders.GetDefault("swarm");

    /// <summary>
    /// Gets or sets the name of this machine. It is shown in lists of nodes and used by constraints for <c>node.hostname</c>.
    /// </summary>
    /// <value>Default: null. The node then uses the name from the operating system.</value>
    public string? Hostname { get; set; }

    /// <summary>
    /// Gets or sets the timeout of <see cref="SwarmNode.JoinAsync(string, string, CancellationToken)"/>, and for the start of the manager part.
    /// <see cref="NodeClusterOptions.Timeout"/> limits the wait for the cluster in the options.
    /// </summary>
    /// <value>Default: 60 s.</value>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromSeconds(60);

    /// <summary>Gets or sets how a node finds its cluster, and how many managers it has.</summary>
    public NodeClusterOptions Cluster
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();

    /// <summary>Gets or sets the addresses and ports of a node.</summary>
    public NodeAddressOptions Addresses
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();

    /// <summary>Gets or sets how a node uses its state directory.</summary>
    public NodeStorageOptions Storage
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();

    /// <summary>Gets or sets the first settings of a cluster. They have an effect only on the node that creates it.</summary>
    public NewClusterOptions NewCluster
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();

    /// <summary>Gets or sets what a node does after a loss of managers or of the state.</summary>
    public NodeRecoveryOptions Recovery
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();

    /// <summary>Gets or sets which tasks and which work a node gets.</summary>
    public NodePlacementOptions Placement
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();

    /// <summary>Gets or sets how a node runs its tasks.</summary>
    public NodeTaskOptions Tasks
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();

    /// <summary>
    /// Gets the maximum length of a unix socket path in bytes: the size of sockaddr_un.sun_path without its terminating zero (unix(7)).
    /// </summary>
    internal static int MaxSocketPath => Rpc.RpcAddress.MaxSocketPath;

    /// <summary>Gets the name with which the node appears in the cluster.</summary>
    internal string NodeName => string.IsNullOrEmpty(Hostname) ? Dns.GetHostName() : Hostname;

    /// <summary>Gets the number of managers that the leader keeps. Null if it changes no roles.</summary>
    internal int? WantedManagers =>
        Cluster.Managers switch
        {
            null when Peers.Count > 0 => DefaultManagers,
            0 => null,
            var count => count,
        };

    /// <summary>Creates a copy that shares nothing with these options.</summary>
    internal SwarmNodeOptions Copy()
    {
        var copy = (SwarmNodeOptions)MemberwiseClone();
        copy.Peers = [.. Peers];
        copy.Cluster = Cluster.Copy();
        copy.Addresses = Addresses.Copy();
        copy.Storage = Storage.Copy();
        copy.NewCluster = NewCluster.Copy();
        copy.Recovery = Recovery.Copy();
        copy.Placement = Placement.Copy();
        copy.Tasks = Tasks.Copy();
        return copy;
    }

    /// <summary>Validates the options.</summary>
    /// <exception cref="SwarmException">
    /// InvalidArgument: a value is missing or not valid. The message names the option and says what to do.
    /// </exception>
    internal void Validate()
    {
        bool hasAddress = !string.IsNullOrEmpty(Cluster.JoinAddress);
        bool hasToken = !string.IsNullOrEmpty(Cluster.JoinToken);
        Require(StateDirectory.Length > 0, "the state directory is missing. Set --state-dir DIR (in C#: SwarmNodeOptions.StateDirectory).");
        Require(
            !Cluster.IsOptional || (!hasAddress && !hasToken),
            "SwarmNodeOptions.Cluster.IsOptional has no effect together with JoinAddress or JoinToken. "
                + "Call SwarmNode.JoinAsync instead."
        );
        Require(
            Peers.Count > 0 || string.IsNullOrWhiteSpace(Secret),
            "SwarmNodeOptions.Secret is set, but Peers is empty, so this node would create its own cluster. "
                + "Set Peers to the machines of the cluster, or remove the secret."
        );
        if (Peers.Count > 0)
        {
            PeerList.Validate(Peers);
            Require(
                !Cluster.IsOptional && !hasAddress && !hasToken,
                "SwarmNodeOptions.Peers replaces JoinAddress, JoinToken and IsOptional of SwarmNodeOptions.Cluster. Remove these options."
            );
            Require(
                Secret?.Trim().Length >= MinSecretLength,
                $"SwarmNodeOptions.Peers needs a Secret of at least {MinSecretLength} characters, the same on all machines. "
                    + "To create one, run 'openssl rand -hex 32'."
            );
            Require(
                string.IsNullOrWhiteSpace(Cluster.PreviousSecret) || Cluster.PreviousSecret.Trim().Length >= MinSecretLength,
                $"SwarmNodeOptions.Cluster.PreviousSecret has fewer than {MinSecretLength} characters. Set it to the former Secret, or remove it."
            );
        }

        Require(Cluster.MinPeers is >= 1 and <= MaxManagers, $"SwarmNodeOptions.Cluster.MinPeers must be from 1 to {MaxManagers}.");
        Require(
            Cluster.MinPeers == NodeClusterOptions.DefaultMinPeers || Peers.Count == 1,
            "SwarmNodeOptions.Cluster.MinPeers has an effect only if Peers is one DNS name. Remove MinPeers, or set Peers to such a name."
        );
        Require(
            Cluster.FoundingHosts.Count == 0 || Peers.Count > 0,
            "SwarmNodeOptions.Cluster.FoundingHosts has no effect without Peers. Set Peers and Secret, or remove FoundingHosts."
        );
        Require(
            Storage.IsEphemeral != true || Peers.Count > 0,
            "SwarmNodeOptions.Storage.IsEphemeral needs Peers, with which a new host finds the cluster. Set Peers and Secret, or remove IsEphemeral."
        );
        Require(
            Cluster.CanVote || Peers.Count > 0 || hasAddress,
            "SwarmNodeOptions.Cluster.CanVote is false, so this node cannot create a cluster. Set Peers to the hosts that vote."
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
                "there is a join token, but no address of a manager to join. "
                    + "Set --join-addr HOST:PORT (in C#: SwarmNodeOptions.Cluster.JoinAddress)."
            );
            _ = Swarm.Rpc.JoinToken.Parse(Cluster.JoinToken!);
        }

        RequireAddress(Addresses.Listen, "Addresses.Listen", "--listen-remote-api");

        if (!string.IsNullOrEmpty(Addresses.Advertise))
        {
            RequireAddress(Addresses.Advertise, "Addresses.Advertise", "--advertise-remote-api");
        }

        if (!string.IsNullOrEmpty(Storage.UnlockKey))
        {
            _ = Swarm.Rpc.UnlockKey.Parse(Storage.UnlockKey);
        }

        Require(
            Cluster.Managers is null or 0 or 1 or 3 or 5 or 7,
            $"SwarmNodeOptions.Cluster.Managers is {Cluster.Managers}. Set it to 0, 1, 3, 5 or 7. With 3 managers, one can fail. With 5 managers, two can fail."
        );
        Require(
            string.IsNullOrEmpty(Placement.ReservedFor) || ReservedNodes.IsName(Placement.ReservedFor),
            "--reserved-for (in C#: SwarmNodeOptions.Placement.ReservedFor) must have up to 63 letters, digits, '-' and '_'."
        );
        _ = NodeResourceText.Parse(Placement.GenericResources);
        AddressPoolRules.Validate(NewCluster.AddressPools, NewCluster.SubnetSize);
        DataPath.ValidatePort(NewCluster.DataPathPort);
        int socketBytes = System.Text.Encoding.UTF8.GetByteCount(Addresses.ControlSocket ?? "");
        Require(
            socketBytes <= MaxSocketPath,
            $"the path of the control socket has {socketBytes} bytes, but the limit is {MaxSocketPath}. "
                + "Set a shorter path: --listen-control-api PATH (in C#: SwarmNodeOptions.Addresses.ControlSocket)."
        );
        Require(Storage.LockTimeout >= TimeSpan.Zero, "SwarmNodeOptions.Storage.LockTimeout must not be negative");
        Require(Addresses.HttpPort is >= 0 and <= ushort.MaxValue, "SwarmNodeOptions.Addresses.HttpPort must be from 0 to 65535");
        Require(StartTimeout > TimeSpan.Zero, "SwarmNodeOptions.StartTimeout must be greater than zero");
        Require(
            Cluster.Timeout > TimeSpan.Zero || Cluster.Timeout == Timeout.InfiniteTimeSpan,
            "SwarmNodeOptions.Cluster.Timeout must be greater than zero, or infinite"
        );
    }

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
