// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>
/// The objects that all parts of a node share. Used only in the node's mailbox, except <see cref="Credentials"/> and <see cref="Options"/>.
/// </summary>
internal sealed class NodeContext
{
    private readonly SwarmNodeOptions _configured;
    private readonly TaskCompletionSource _needsOthers = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string _waitReason = "";
    private volatile SwarmNodeOptions _options;
    private volatile NodeCredentialsSource _credentials = new();

    public NodeContext(SwarmNodeOptions options, SwarmNodeDependencies dependencies)
    {
        _configured = options;
        _options = options;
        Dependencies = dependencies;
        Logger = dependencies.Loggers.CreateLogger<SwarmNode>();
        Mailbox = dependencies.Mailboxes.Create("node");
        Enroller = new NodeEnroller(dependencies.Transport, dependencies.Issuer, dependencies.Mailboxes.Time, Logger);
        JoinAddresses = options.JoinAddresses;
        JoinToken = options.JoinToken;
        UnlockKey = options.UnlockKey;

        ForcesNewCluster = options.ForceNewCluster;
        dependencies.Manager.ExternalAuthority ??= new CfsslAuthority(() => Credentials.Current);
        Peers = dependencies.Peers is { } peers ? new PeerFormation(this, peers) : null;
        IsEphemeral = Peers is not null && (options.IsEphemeral ?? DetectEphemeral(dependencies));
    }

    /// <summary>Gets whether the state directory is deleted with this host. Always false without peers. Thread-safe.</summary>
    public bool IsEphemeral { get; }

    /// <summary>Gets the path of the control socket of the manager part. Empty if it has none. Thread-safe.</summary>
    public string ControlSocket
    {
        get
        {
            bool needsDefault = Options.ListenControlApi.Length == 0 && IsEphemeral && OperatingSystem.IsLinux();
            if (!needsDefault || Dependencies.Identity is not NodeStateDirectory directory)
            {
                return Options.ListenControlApi;
            }

            string path = Path.Combine(directory.Path, "swarm.sock");
            return System.Text.Encoding.UTF8.GetByteCount(path) <= SwarmNodeOptions.MaxSocketPath ? path : "";
        }
    }

    /// <summary>Gets or sets the options of the node in its current cluster. Thread-safe.</summary>
    public SwarmNodeOptions Options
    {
        get => _options;
        set => _options = value;
    }

    /// <summary>Gets the options of the program, without the addresses that the node has selected.</summary>
    public SwarmNodeOptions Configured => _configured;

    /// <summary>Gets whether to stop the tasks when the node stops. The application can change this option until then.</summary>
    public bool StopsTasks => _configured.StopTasksOnShutdown || IsEphemeral;

    public SwarmNodeDependencies Dependencies { get; }

    public ILogger Logger { get; }

    public Mailbox Mailbox { get; }

    public NodeEnroller Enroller { get; }

    public TimeProvider Time => Mailbox.Time;

    /// <summary>Gets the credentials of the node in its current cluster. Thread-safe.</summary>
    public NodeCredentialsSource Credentials => _credentials;

    /// <summary>Gets the object that finds the cluster of the node's peers. Null without peers, and after the node has left them.</summary>
    public PeerFormation? Peers { get; private set; }

    /// <summary>Gets or sets the addresses of managers to join. Empty if there is none.</summary>
    public IReadOnlyList<string> JoinAddresses { get; set; }

    /// <summary>Gets or sets the join token. Empty if there is none.</summary>
    public string JoinToken { get; set; }

    /// <summary>Gets or sets the unlock key of the managers. Empty if there is none.</summary>
    public string UnlockKey { get; set; }

    /// <summary>Gets or sets whether the next start of the manager part makes it the only manager of a new cluster.</summary>
    public bool ForcesNewCluster { get; set; }

    /// <summary>Gets the current credentials of the node.</summary>
    /// <exception cref="InvalidOperationException">The node does not belong to a cluster.</exception>
    public NodeCredentials Current => Credentials.Current ?? throw new InvalidOperationException("the node does not belong to a cluster");

    /// <summary>Gets a task that completes with the first call of <see cref="ReportWait"/>. Thread-safe.</summary>
    public Task NeedsOthers => _needsOthers.Task;

    /// <summary>Gets the last text of <see cref="ReportWait"/>. It has a meaning only while the node starts. Thread-safe.</summary>
    public string WaitReason => _waitReason;

    /// <summary>
    /// Gets whether the node joins the cluster in its options. Machines start in any order, so it then waits. A person who calls a method needs
    /// the response.
    /// </summary>
    public bool WaitsForCluster => !Options.IsClusterOptional && JoinToken == Options.JoinToken;

    /// <summary>Reports that the start of the node depends on other machines. A web application then starts its web server.</summary>
    /// <param name="reason">The text for the health check, in one line.</param>
    public void ReportWait(string reason)
    {
        _waitReason = reason;
        _needsOthers.TrySetResult();
    }

    /// <summary>Creates a connector that authenticates with the certificate of the node.</summary>
    public IRpcConnector CreateConnector() => Dependencies.Transport.CreateConnector(RpcTrust.Mutual(Credentials));

    /// <summary>Creates a connector whose calls for Raft, leases and sessions need no thread pool. Thread-safe.</summary>
    public IRpcConnector CreateVitalConnector() =>
        Dependencies.Transport.CreateVitalConnector(RpcTrust.Mutual(Credentials), Dependencies.Mailboxes);

    /// <summary>Gets the first certificate from one of the managers, and saves the new identity.</summary>
    /// <exception cref="SwarmException">The node cannot join. The message says why.</exception>
    public async Task<NodeCredentials> JoinAsync(IReadOnlyList<string> managers, JoinOptions join, CancellationToken cancellationToken)
    {
        int next = 0;
        string called = "";
        List<string> responding = [.. managers];
        join.CallFailed += _ => responding.Remove(called);
        NodeCredentials joined = await Enroller.JoinAsync(() => called = managers[next++ % managers.Count], join, cancellationToken);

        // A manager that has failed may be gone for ever. The first session would wait for it.
        Dependencies.Identity.SaveManagers([.. responding.Prepend(called).Distinct()]);
        Dependencies.Identity.Save(joined);
        HostingLog.Joined(Logger, joined.Organization, joined.Role, joined.NodeId);
        return joined;
    }

    /// <summary>Creates the options for the next start in a cluster.</summary>
    /// <param name="configure">Changes a copy of the current options.</param>
    /// <returns>The new options. Set <see cref="Options"/> to use them.</returns>
    /// <exception cref="SwarmException">An option is not valid.</exception>
    public SwarmNodeOptions CreateOptions(Action<SwarmNodeOptions> configure)
    {
        SwarmNodeOptions options = _options.Copy();
        configure(options);
        options.Validate();
        return options;
    }

    /// <summary>Saves the addresses with which the node enters a cluster, so that a restart does not change them.</summary>
    /// <exception cref="SwarmException">The addresses cannot be saved.</exception>
    public void SaveAddresses(SwarmNodeOptions options)
    {
        // A peer selects its addresses at each start, because its machine can get other ones.
        NodeAddressOptions addresses = AddressesOf(options);
        Dependencies.Identity.SaveAddresses(Peers is not null || addresses == AddressesOf(_configured) ? null : addresses);
    }

    /// <summary>Uses the addresses with which the node entered its cluster.</summary>
    public void RestoreAddresses()
    {
        if (Dependencies.Identity.LoadAddresses() is { } saved)
        {
            SwarmNodeOptions options = _options.Copy();
            options.Listen = saved.Listen;
            options.Advertise = saved.Advertise;
            options.DataPathAddress = saved.DataPath;
            _options = options;
        }
    }

    /// <summary>Uses the options of the program again, so that the node selects its addresses again. It also returns to its peers.</summary>
    public void ResetOptions()
    {
        _options = _configured;
        Peers ??= _credentials.Current is null && Dependencies.Peers is { } peers ? new PeerFormation(this, peers) : null;
    }

    /// <summary>Removes everything that this object knows about the cluster, after the node has left it.</summary>
    public void ForgetCluster()
    {
        _credentials = new NodeCredentialsSource();
        _waitReason = "";
        _options = _configured;
        ForcesNewCluster = false;

        JoinAddresses = [];
        JoinToken = "";
        UnlockKey = "";
        Peers = null;
    }

    // Peers with loopback addresses share one container, for example during development. No platform replaces one of them.
    private static bool DetectEphemeral(SwarmNodeDependencies dependencies) =>
        dependencies is { Peers.IsLocal: false, Identity: NodeStateDirectory directory } && ContainerStorage.IsTemporary(directory.Path);

    private static NodeAddressOptions AddressesOf(SwarmNodeOptions options) =>
        new(options.Listen, options.Advertise, options.DataPathAddress);
}
