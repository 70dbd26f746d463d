// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.Options;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Hosting;

/// <summary>Options for a <see cref="SwarmNode"/>. They are validated when the node starts. Do not change them after that.</summary>
/// <remarks>
/// With <c>AddSwarmNode</c>, the start of the host throws an <see cref="OptionsValidationException"/> if an
/// option is not valid. Without it, <see cref="Validate"/> and the node throw a <see cref="SwarmException"/> with the same message.
/// </remarks>
public sealed class SwarmNodeOptions
{
    /// <summary>
    /// The maximum length of a unix socket path in bytes: the size of sockaddr_un.sun_path without its terminating zero (unix(7)).
    /// </summary>
    internal static int MaxSocketPath => Rpc.RpcAddress.MaxSocketPath;

    /// <summary>The maximum number of managers that a node stores: 64.</summary>
    internal const int MaxManagers = 64;

    /// <summary>The default of <see cref="MinPeers"/>.</summary>
    internal const int DefaultMinPeers = 3;

    private const int MinSecretLength = 32;
    private bool _hasManagers;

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
    /// Gets or sets how long the application waits if another process uses its <see cref="StateDirectory"/>. IIS, for example, starts the new
    /// process before it stops the old one.
    /// </summary>
    /// <value>Default: 90 s. At least 0.</value>
    public TimeSpan StateDirectoryTimeout { get; set; } = TimeSpan.FromSeconds(90);

    /// <summary>
    /// Gets or sets whether this host starts no requests, keys, leader-only work and replicas until a backup has been restored into its
    /// cluster. So no key starts without its checkpoint. Locks and enqueueing do not wait. Set it on all hosts.
    /// </summary>
    /// <value>Default: false.</value>
    public bool WaitsForRestore { get; set; }

    /// <summary>
    /// Gets or sets the name of this machine. It is shown in lists of nodes and used by constraints for <c>node.hostname</c>.
    /// </summary>
    /// <value>Default: empty. The node then uses the name from the operating system.</value>
    public string Hostname { get; set; } = "";

    /// <summary>Gets the name with which the node appears in the cluster.</summary>
    internal string NodeName => Hostname.Length > 0 ? Hostname : Dns.GetHostName();

    /// <summary>
    /// Gets or sets the machines of the cluster, each as HOST or HOST:PORT. The default port is 4242. A single entry is a DNS name with the
    /// addresses of all machines. All nodes have the same value and the same <see cref="Secret"/>, and start in any order.
    /// </summary>
    /// <value>Default: none. At most 64 entries.</value>
    /// <remarks>
    /// The first start needs all peers. After that, a node with an empty state directory joins as a new node. A node finds its own entry by
    /// its <see cref="Hostname"/> or its addresses, and listens there. If several entries belong to one machine, <see cref="Listen"/>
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
    /// Gets or sets the secret that <see cref="Secret"/> replaces. A new node also uses it to find its cluster, but a manager never accepts
    /// it. So a deployment of ephemeral hosts can change the secret.
    /// </summary>
    /// <value>Default: null. At least 32 characters, or the start fails. It has no effect without <see cref="Peers"/>.</value>
    public string? PreviousSecret { get; set; }

    /// <summary>
    /// Gets or sets a name that <see cref="Peers"/> must prove together with the secret, for example that of the environment. So a host never
    /// joins another cluster with the same secret, also if a host of that cluster has got the address of a peer.
    /// </summary>
    /// <value>
    /// Default: empty. Case-sensitive. To give a running cluster of ephemeral hosts its first name, also set <see cref="PreviousSecret"/> to its
    /// secret for one deployment.
    /// </value>
    public string ClusterName { get; set; } = "";

    /// <summary>
    /// Gets or sets how many addresses the DNS name in <see cref="Peers"/> must have before the hosts create a cluster. It has no effect on a
    /// cluster that exists.
    /// </summary>
    /// <value>Default: 3. From 1 to 64.</value>
    /// <remarks>
    /// A lower number risks a split brain: if DNS lists only new hosts for a moment, they create a second cluster beside the first one.
    /// </remarks>
    public int MinPeers { get; set; } = DefaultMinPeers;

    /// <summary>
    /// Gets or sets the hosts without which the <see cref="Peers"/> create no cluster, by their <see cref="Hostname"/>. Name hosts with
    /// volumes, such as the first three pods of a StatefulSet. Then no second cluster starts while one of these volumes has its state, even
    /// if DNS does not list its host. It has no effect on a cluster that exists.
    /// </summary>
    /// <value>Default: none. Needs <see cref="Peers"/>.</value>
    public IReadOnlyList<string> FoundingHosts { get; set; } = [];

    /// <summary>
    /// Gets or sets whether the state directory is deleted with this host, as in a container without a volume. Such a node leaves its cluster
    /// when it stops normally, and another node takes its vote. If it is killed, the cluster replaces it within seconds. Needs
    /// <see cref="Peers"/>.
    /// </summary>
    /// <value>
    /// Default: null. The node is then ephemeral if it runs in a Linux container, and its directory is on the file system of the container,
    /// in memory, or in an <c>emptyDir</c> of Kubernetes. Peers with loopback addresses are not. Set true for virtual machines that a deployment replaces.
    /// </value>
    public bool? IsEphemeral { get; set; }

    /// <summary>
    /// Gets or sets the address of a manager to join, as HOST:PORT. Leave it empty if the node creates a cluster or has already joined.
    /// Commas separate several addresses. If all managers have the same list and a token, each of them joins again after the loss of its
    /// state directory.
    /// </summary>
    /// <value>Default: empty.</value>
    public string JoinAddress { get; set; } = "";

    /// <summary>Gets or sets the join token. It also defines the role of the node.</summary>
    /// <value>Default: empty.</value>
    public string JoinToken { get; set; } = "";

    /// <summary>Gets or sets how long a node waits at its first start for its <see cref="Peers"/> or its <see cref="JoinAddress"/>.</summary>
    /// <value>Default: no limit. Must be greater than zero, or <see cref="Timeout.InfiniteTimeSpan"/>.</value>
    public TimeSpan ClusterTimeout { get; set; } = Timeout.InfiniteTimeSpan;

    /// <summary>
    /// Gets or sets whether the node can run without a cluster. If true, a start neither creates nor joins a cluster: call
    /// <see cref="SwarmNode.CreateClusterAsync(CancellationToken)"/> or
    /// <see cref="SwarmNode.JoinAsync(string, string, CancellationToken)"/>. A node that belongs to a cluster continues there.
    /// If it is locked or cannot start, the application still starts, and can call <see cref="SwarmNode.UnlockAsync"/> or
    /// <see cref="SwarmNode.LeaveAsync"/>.
    /// </summary>
    /// <value>Default: false. The node belongs to a cluster after the start, or the start fails.</value>
    public bool IsClusterOptional { get; set; }

    /// <summary>
    /// Gets or sets the address on which a manager listens for other nodes, as ADDRESS:PORT. With port 0, the manager selects a free port,
    /// and uses it again after a restart if it is still free. A worker does not listen.
    /// </summary>
    /// <value>
    /// Default: <c>127.0.0.1:0</c>, which only nodes on this machine can reach. For nodes on other machines, set for example
    /// <c>0.0.0.0:4242</c>. With <see cref="Peers"/>, port 0 means the entry of this node.
    /// </value>
    public string Listen { get; set; } = "127.0.0.1:0";

    /// <summary>
    /// Gets or sets the number of managers that the cluster keeps. The leader promotes nodes up to this number, on different machines if
    /// possible. It keeps an odd number, and replaces a manager that is not reachable for 5 min. Set the same value on all nodes.
    /// </summary>
    /// <value>
    /// 1, 3, 5 or 7. Default: 3 with <see cref="Peers"/>, otherwise null. With null, this node changes no roles by itself, and only an operator
    /// can promote it.
    /// </value>
    /// <remarks>Each node that can join the cluster can then become a manager. So protect the token for workers like the token for managers.</remarks>
    public int? Managers
    {
        get
        {
            if (_hasManagers)
            {
                return field;
            }

            return Peers.Count > 0 ? 3 : null;
        }
        set
        {
            field = value;
            _hasManagers = true;
        }
    }

    /// <summary>Gets or sets the path of the control socket of a manager. Empty: no socket. A worker has no control socket.</summary>
    /// <value>
    /// Default: empty. At most <see cref="MaxSocketPath"/> bytes. An ephemeral manager on Linux then uses <c>swarm.sock</c> in its state
    /// directory, because it cannot start again with other options to recover its cluster.
    /// </value>
    public string ListenControlApi { get; set; } = "";

    /// <summary>Gets or sets the unlock key of the cluster (SWMKEY-1-…). A locked manager needs it to start.</summary>
    /// <value>Default: empty.</value>
    public string UnlockKey { get; set; } = "";

    /// <summary>Gets or sets whether managers are locked from the start, if this node creates a cluster.</summary>
    /// <value>Default: false.</value>
    public bool AutoLock { get; set; }

    /// <summary>
    /// Gets or sets the external authorities that sign the certificates of nodes, if this node creates a cluster. They must have the root
    /// certificate and the key of the new cluster, or name their own root certificate. <c>Swarm.Specs.ExternalCaText</c> parses
    /// the format of Docker.
    /// </summary>
    /// <value>Default: none. The managers sign the certificates.</value>
    public IReadOnlyList<ExternalCA> ExternalAuthorities { get; set; } = [];

    /// <summary>
    /// Gets or sets the ranges from which networks get their IPv4 subnets, if this node creates a cluster.
    /// Networks can also request a subnet. Use ranges that nothing else in your network uses.
    /// </summary>
    /// <value>Default: <c>10.0.0.0/8</c>.</value>
    public IReadOnlyList<string> AddressPools { get; set; } = [AddressPoolRules.Default];

    /// <summary>
    /// Gets or sets the prefix length of the IPv4 subnets from <see cref="AddressPools"/>, if this node creates a cluster. A subnet with
    /// the prefix length 24 has addresses for about 250 tasks.
    /// </summary>
    /// <value>Default: 24. From 8 to 29.</value>
    public int SubnetSize { get; set; } = AddressPoolRules.DefaultSubnetSize;

    /// <summary>Gets or sets the UDP port for traffic between tasks on different nodes, if this node creates a cluster.</summary>
    /// <value>Default: 4789. From 1024 to 49151.</value>
    public int DataPathPort { get; set; } = (int)DataPath.DefaultPort;

    /// <summary>
    /// Gets or sets the address of this node for traffic between tasks on different nodes: an IP address, or the name of a network
    /// interface. Use it if this traffic has its own network.
    /// </summary>
    /// <value>Default: empty. Then other nodes use the address with which this node connects to the managers.</value>
    public string DataPathAddress { get; set; } = "";

    /// <summary>
    /// Gets or sets whether this manager becomes the only manager of a new cluster, with the complete state of its log. Use this once,
    /// after a majority of the managers was permanently lost. If you start with this option again, managers that joined since then are
    /// removed again. Do not start the other old managers with their old state.
    /// </summary>
    /// <value>Default: false.</value>
    public bool ForceNewCluster { get; set; }

    /// <summary>Gets or sets the address that other nodes use to connect to this manager, as HOST:PORT.</summary>
    /// <value>
    /// Default: empty. The node then uses its listen address. If that is a wildcard, it uses the first address of the machine.
    /// </value>
    public string Advertise { get; set; } = "";

    /// <summary>Gets or sets the initial availability of the node.</summary>
    /// <value>Default: active, so the node can receive tasks immediately.</value>
    public NodeSpec.Types.Availability Availability { get; set; } = NodeSpec.Types.Availability.Active;

    /// <summary>Gets the labels of the engine, for constraints <c>engine.labels.KEY</c>.</summary>
    /// <value>Default: none.</value>
    public IDictionary<string, string> EngineLabels { get; private set; } = new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>
    /// Gets or sets whether the work of <c>AddWork</c> and <c>AddLeaderOnly</c> spreads by itself, for example after a host has joined.
    /// Use the same value on all hosts. The node reports it in one of its <see cref="EngineLabels"/>.
    /// </summary>
    /// <value>Default: <see cref="RebalanceMode.Automatic"/>.</value>
    public RebalanceMode Rebalance
    {
        get => EngineLabels.ContainsKey(RebalanceLabels.Engine) ? RebalanceMode.Never : RebalanceMode.Automatic;
        set
        {
            EngineLabels.Remove(RebalanceLabels.Engine);
            if (value == RebalanceMode.Never)
            {
                EngineLabels[RebalanceLabels.Engine] = RebalanceLabels.Never;
            }
        }
    }

    /// <summary>
    /// Gets or sets the generic resources of this machine, for example <c>gpu=GPU-1</c>, <c>fuse=/dev/fuse</c> or <c>license=3</c>. Tasks
    /// can reserve them. Containers get the devices of the names that they reserved.
    /// </summary>
    /// <value>Default: none. <see cref="NodeResourceText"/> describes the format.</value>
    public IReadOnlyList<string> GenericResources { get; set; } = [];

    /// <summary>
    /// Gets or sets whether clients can start programs in the tasks of this node, for example with <c>swarmctl task exec</c>.
    /// </summary>
    /// <value>Default: true.</value>
    public bool AllowExec { get; set; } = true;

    /// <summary>
    /// Gets or sets the time after which another node can get the keys, requests, locks and leader-only work of a failed node.
    /// If no manager responds for two thirds of this time, the work gets a stop request. It then has one fifth of this time to end.
    /// </summary>
    /// <value>Default: 6 s. From 6 s to 15 s. The nodes of a cluster can have different values.</value>
    public TimeSpan LeaseDuration { get; set; } = LeaseTimes.Default.Duration;

    /// <summary>
    /// Gets or sets the same time as <see cref="LeaseDuration"/>, for requests that have run for 10 s. They continue without a manager for two
    /// thirds of this time. After the real loss of their host, they wait for the whole time before they run again.
    /// </summary>
    /// <value>Default: 45 s. From <see cref="LeaseDuration"/> to 1 hour.</value>
    public TimeSpan LongJobLeaseDuration { get; set; } = TimeSpan.FromSeconds(45);

    /// <summary>
    /// Gets or sets the lowest fencing token for keys, requests, locks and leader-only work of the whole cluster. After the loss of all state,
    /// tokens start from the clock. Set this option if your database has a higher token, because a clock was ahead.
    /// </summary>
    /// <value>Default: 0. From 0 to 2^62. Tokens stay above it after you remove the option.</value>
    public long MinFencingToken { get; set; }

    /// <summary>Gets or sets the port at which other hosts send HTTP requests for the keys of this host.</summary>
    /// <value>Default: 0, which selects the first HTTP address of the web server, or else its first HTTPS address. At most 65,535.</value>
    public int HttpPort { get; set; }

    /// <summary>
    /// Gets or sets whether tasks are stopped when the node stops. If false, tasks that can run without the node continue, for example
    /// processes. The node finds them again at its next start. The managers wait one minute for it before they replace the tasks. The node
    /// reads this value when it stops, so the application can change it until then.
    /// </summary>
    /// <value>Default: true.</value>
    public bool StopTasksOnShutdown { get; set; } = true;

    /// <summary>
    /// Gets or sets the timeout of <see cref="SwarmNode.JoinAsync(string, string, CancellationToken)"/>, and for the start of the manager part.
    /// <see cref="ClusterTimeout"/> limits the wait for the cluster in the options.
    /// </summary>
    /// <value>Default: 60 s.</value>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromSeconds(60);

    /// <summary>Gets whether <see cref="Listen"/> has a fixed port.</summary>
    internal bool HasListenPort => !Listen.EndsWith(":0", StringComparison.Ordinal);

    /// <summary>Gets the addresses in <see cref="JoinAddress"/>.</summary>
    internal IReadOnlyList<string> JoinAddresses => SplitAddresses(JoinAddress);

    /// <summary>Divides a list of addresses.</summary>
    internal static IReadOnlyList<string> SplitAddresses(string text) =>
        text.Length == 0 ? [] : text.Split(',', StringSplitOptions.TrimEntries);

    /// <summary>Creates a copy, so that one cluster can have other options. Changes of its collections do not change these options.</summary>
    internal SwarmNodeOptions Copy()
    {
        var copy = (SwarmNodeOptions)MemberwiseClone();
        copy.ExternalAuthorities = [.. ExternalAuthorities];
        copy.Peers = [.. Peers];
        copy.FoundingHosts = [.. FoundingHosts];
        copy.AddressPools = [.. AddressPools];
        copy.EngineLabels = new SortedDictionary<string, string>(EngineLabels, StringComparer.Ordinal);
        copy.GenericResources = [.. GenericResources];
        return copy;
    }

    /// <summary>Validates the options.</summary>
    /// <exception cref="SwarmException">
    /// InvalidArgument: a value is missing or not valid. The message names the option and says what to do.
    /// </exception>
    internal void Validate()
    {
        Require(StateDirectory.Length > 0, "the state directory is missing. Set --state-dir DIR (in C#: SwarmNodeOptions.StateDirectory).");
        Require(
            !IsClusterOptional || (JoinAddress.Length == 0 && JoinToken.Length == 0),
            "SwarmNodeOptions.IsClusterOptional has no effect together with JoinAddress or JoinToken. "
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
                !IsClusterOptional && JoinAddress.Length == 0 && JoinToken.Length == 0,
                "SwarmNodeOptions.Peers replaces JoinAddress, JoinToken and IsClusterOptional. Remove these options."
            );
            Require(
                Secret?.Trim().Length >= MinSecretLength,
                $"SwarmNodeOptions.Peers needs a Secret of at least {MinSecretLength} characters, the same on all machines. "
                    + "To create one, run 'openssl rand -hex 32'."
            );
            Require(
                string.IsNullOrWhiteSpace(PreviousSecret) || PreviousSecret.Trim().Length >= MinSecretLength,
                $"SwarmNodeOptions.PreviousSecret has fewer than {MinSecretLength} characters. Set it to the former Secret, or remove it."
            );
        }

        Require(MinPeers is >= 1 and <= MaxManagers, $"SwarmNodeOptions.MinPeers must be from 1 to {MaxManagers}.");
        Require(
            MinPeers == DefaultMinPeers || Peers.Count == 1,
            "SwarmNodeOptions.MinPeers has an effect only if Peers is one DNS name. Remove MinPeers, or set Peers to such a name."
        );
        Require(
            FoundingHosts.Count == 0 || Peers.Count > 0,
            "SwarmNodeOptions.FoundingHosts has no effect without Peers. Set Peers and Secret, or remove FoundingHosts."
        );
        Require(
            IsEphemeral != true || Peers.Count > 0,
            "SwarmNodeOptions.IsEphemeral needs Peers, with which a new host finds the cluster. Set Peers and Secret, or remove IsEphemeral."
        );
        if (JoinAddress.Length > 0)
        {
            foreach (string address in JoinAddresses)
            {
                RequireAddress(address, nameof(JoinAddress), "--join-addr");
            }

            Require(
                JoinToken.Length > 0,
                $"the join token for {JoinAddress} is missing. Run 'swarmctl cluster inspect default' on a manager, "
                    + "then set --join-token TOKEN (in C#: SwarmNodeOptions.JoinToken)."
            );
        }

        if (JoinToken.Length > 0)
        {
            Require(
                JoinAddress.Length > 0,
                "there is a join token, but no address of a manager to join. "
                    + "Set --join-addr HOST:PORT (in C#: SwarmNodeOptions.JoinAddress)."
            );
            _ = Swarm.Rpc.JoinToken.Parse(JoinToken);
        }

        RequireAddress(Listen, nameof(Listen), "--listen-remote-api");

        if (Advertise.Length > 0)
        {
            RequireAddress(Advertise, nameof(Advertise), "--advertise-remote-api");
        }

        if (UnlockKey.Length > 0)
        {
            _ = Swarm.Rpc.UnlockKey.Parse(UnlockKey);
        }

        Require(
            Managers is null or 1 or 3 or 5 or 7,
            $"SwarmNodeOptions.Managers is {Managers}. Set it to 1, 3, 5 or 7. With 3 managers, one can fail. With 5 managers, two can fail."
        );
        _ = NodeResourceText.Parse(GenericResources);
        AddressPoolRules.Validate(AddressPools, SubnetSize);
        DataPath.ValidatePort(DataPathPort);
        int socketBytes = System.Text.Encoding.UTF8.GetByteCount(ListenControlApi);
        Require(
            socketBytes <= MaxSocketPath,
            $"the path of the control socket has {socketBytes} bytes, but the limit is {MaxSocketPath}. "
                + "Set a shorter path: --listen-control-api PATH (in C#: SwarmNodeOptions.ListenControlApi)."
        );
        Require(
            LeaseDuration >= LeaseTimes.Default.Duration && LeaseDuration <= ClaimLimits.MaxLeaseDuration,
            "SwarmNodeOptions.LeaseDuration must be from 6 s to 15 s"
        );
        Require(
            LongJobLeaseDuration >= LeaseDuration && LongJobLeaseDuration <= ClaimLimits.MaxLongLeaseDuration,
            "SwarmNodeOptions.LongJobLeaseDuration must be from LeaseDuration to 1 hour"
        );
        Require(StateDirectoryTimeout >= TimeSpan.Zero, "SwarmNodeOptions.StateDirectoryTimeout must not be negative");
        Require(MinFencingToken is >= 0 and <= ClaimLimits.MaxMinFencingToken, "SwarmNodeOptions.MinFencingToken must be from 0 to 2^62");
        Require(HttpPort is >= 0 and <= ushort.MaxValue, "SwarmNodeOptions.HttpPort must be from 0 to 65535");
        Require(StartTimeout > TimeSpan.Zero, "SwarmNodeOptions.StartTimeout must be greater than zero");
        Require(
            ClusterTimeout > TimeSpan.Zero || ClusterTimeout == Timeout.InfiniteTimeSpan,
            "SwarmNodeOptions.ClusterTimeout must be greater than zero, or infinite"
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

/// <summary>Validates the options when the host starts, and not only at their first use.</summary>
internal sealed class SwarmNodeOptionsValidator : IValidateOptions<SwarmNodeOptions>
{
    public ValidateOptionsResult Validate(string? name, SwarmNodeOptions options)
    {
        try
        {
            options.Validate();
            return ValidateOptionsResult.Success;
        }
        catch (SwarmException e)
        {
            return ValidateOptionsResult.Fail(e.Message);
        }
    }
}
