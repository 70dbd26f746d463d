// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Agent.Internal;
using Swarm.Agent.Volumes;
using Swarm.Api;
using Swarm.Rpc;

namespace Swarm.Agent;

/// <summary>
/// Options for <see cref="SwarmAgent"/>. They are validated when the agent is created and must not be modified afterward.
/// </summary>
public sealed class SwarmAgentOptions
{
    /// <summary>The error reason reported when no manager address is known.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string NoManagerReason = "no-manager-known";

    /// <summary>Gets or sets the node ID, which must match the node's certificate.</summary>
    /// <value>This option is required.</value>
    public string NodeId { get; set; } = "";

    /// <summary>Gets or sets the host name shown in node listings.</summary>
    /// <value>The default is empty, which uses the name reported by an executor.</value>
    public string Hostname { get; set; } = "";

    /// <summary>
    /// Gets the engine labels for constraints such as <c>engine.labels.KEY</c>. They override labels reported by executors.
    /// </summary>
    /// <value>The default is empty.</value>
    public IDictionary<string, string> EngineLabels { get; } = new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>
    /// Gets or sets the machine's generic resources, such as GPUs. They replace executor-reported resources of the same kind.
    /// </summary>
    /// <value>The default is empty.</value>
    public IReadOnlyList<GenericResource> GenericResources { get; set; } = [];

    /// <summary>
    /// Gets or sets a function that returns the trust root and issuer of the node's certificate, which managers use to track root rotation.
    /// It is called in the agent's mailbox for each node description.
    /// </summary>
    /// <value>The default is null, which omits TLS information from the description.</value>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<NodeTLSInfo?>? TlsInfo { get; set; }

    /// <summary>Gets or sets the component that connects tasks to cluster networks. The caller must dispose it after the agent.</summary>
    /// <value>The default is null, in which case tasks that need cluster networks are rejected.</value>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public INodeNetworks? Networks { get; set; }

    /// <summary>
    /// Gets or sets a function that returns the components routing traffic to tasks, such as a gateway. It is called once, when a service
    /// first uses autoscaling.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<IEnumerable<Swarm.Core.Internal.ITrafficSource>> TrafficSources { get; set; } = static () => [];

    /// <summary>Gets or sets the application metrics available for autoscaling, by name. Each returns the total for a service.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyDictionary<string, Func<CancellationToken, Task<double>>> Metrics { get; set; } =
        new Dictionary<string, Func<CancellationToken, Task<double>>>();

    /// <summary>Gets or sets whether to report machine-wide CPU and memory usage alongside task usage. Supported only on Linux.</summary>
    /// <value>The default is false. <c>swarmd</c> enables it.</value>
    public bool ReportMachineUsage { get; set; }

    /// <summary>Gets the machine's storage plugins, or null without <see cref="UseVolumePlugins"/>.</summary>
    internal IVolumePlugins? VolumePlugins { get; private set; }

    /// <summary>Gets the function that finds a storage plugin by name.</summary>
    internal Func<string, NodeVolumePlugin?> FindVolumePlugin { get; private set; } = static _ => null;

    /// <summary>
    /// Gets or sets the directory under which cluster volumes are mounted. Every task's user must be able to traverse it, and nodes on the
    /// same machine must not share it.
    /// </summary>
    /// <value>
    /// The default is empty, in which case <c>AddSwarmNode</c> with <c>AddVolumePlugin</c> uses the state directory's path followed by
    /// <c>-volumes</c>, or else <c>volumes</c> inside it. The path must be absolute if you call <see cref="UseVolumePlugins"/>.
    /// </value>
    public string VolumeDirectory { get; set; } = "";

    /// <summary>The timeout after which a storage plugin call is retried.</summary>
    internal static readonly TimeSpan VolumeCallTimeout = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long a task waits for its cluster volumes before failing, as in SwarmKit. The timer starts once a session is open, because only
    /// managers know whether the volumes will become available.
    /// </summary>
    internal static readonly TimeSpan VolumeTimeout = TimeSpan.FromMinutes(5);

    /// <summary>The server name that a manager's certificate must contain.</summary>
    internal const string ManagerServerName = "swarm-manager";

    /// <summary>The maximum random retry delay after the first session failure.</summary>
    internal static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Gets or sets the maximum random retry delay after repeated session failures. The backoff is also capped at two heartbeat periods
    /// divided by the number of managers, or at <see cref="InitialBackoff"/> if that is greater.
    /// </summary>
    /// <value>The default is 8 seconds. The minimum is <see cref="InitialBackoff"/>.</value>
    internal TimeSpan MaxBackoff { get; set; } = TimeSpan.FromSeconds(8);

    /// <summary>
    /// The timeout for manager calls and a session's first message. Heartbeats are allowed at least three quarters of the heartbeat period.
    /// </summary>
    internal static readonly TimeSpan RpcTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How often the agent checks the node description. It reopens the session stream to send any changes.</summary>
    internal static readonly TimeSpan DescriptionInterval = TimeSpan.FromSeconds(20);

    /// <summary>Gets or sets the retry delay for transient task, status reporting and state store errors.</summary>
    /// <value>The default is 1 second.</value>
    internal TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The maximum number of threads that executors can block concurrently, for example while starting processes. All calls for a task
    /// count as one thread, and asynchronous waits do not occupy one.
    /// </summary>
    internal const int MaxExecutorThreads = 8;

    /// <summary>The maximum number of task statuses in one report.</summary>
    internal const int MaxStatusesPerReport = 1000;

    /// <summary>
    /// Gets or sets the maximum number of concurrent log subscriptions. Additional subscriptions receive a notice instead of task output.
    /// </summary>
    /// <value>The default is 256. The minimum is 1.</value>
    internal int MaxLogSubscriptions { get; set; } = 256;

    /// <summary>
    /// Gets or sets the number of buffered log lines per subscription at which reading pauses. Lines that are sent as a block count as one.
    /// Reading also pauses at twice <see cref="MaxLogBytesPerMessage"/>.
    /// </summary>
    /// <value>The default is 1024. The minimum is 1.</value>
    internal int MaxBufferedLogLines { get; set; } = 1024;

    /// <summary>Gets or sets the maximum bytes of log data per message to the manager. Longer lines are split across messages.</summary>
    /// <value>From 1 KiB to 1 MiB. The default is 64 KiB.</value>
    internal int MaxLogBytesPerMessage { get; set; } = 64 * 1024;

    /// <summary>
    /// Gets or sets the maximum number of concurrent exec sessions on this node. Zero disables exec. It also disables commands, file
    /// transfers and connections for service tasks, but not for runs or sandboxes.
    /// </summary>
    /// <value>From 0 to 10,000. The default is 64.</value>
    public int MaxExecs { get; set; } = 64;

    /// <summary>
    /// Gets or sets how long a drain may take before the remaining tasks are terminated. If an executor is unresponsive for 10 seconds, the
    /// agent stops without waiting for its tasks.
    /// </summary>
    /// <value>The default is 1 minute.</value>
    public TimeSpan DrainTimeout { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Gets or sets a function that determines whether a drain spares tasks that would not be replaced. It is called in the agent's
    /// mailbox. The default returns false.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<bool> ShouldKeepIrreplaceableTasks { get; set; } = static () => false;

    /// <summary>
    /// Gets or sets a function that returns true if the node may never restart, in which case a drain also removes runs and sandboxes. It
    /// is called in the agent's mailbox. The default returns false.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<bool> IsFinalShutdown { get; set; } = static () => false;

    /// <summary>Gets or sets whether the node exists only for one test, so that its final shutdown removes workspaces too.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsTestNode { get; set; }

    /// <summary>
    /// Gets or sets a function that returns true to pause heartbeats until it invokes the given callback. The default returns false.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<Action, bool> TrySleep { get; set; } = static _ => false;

    /// <summary>Gets or sets who may connect to this node's backends without a manager. The agent replaces it as the managers say.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Api.Ext.GatewayAccess GatewayAccess { get; set; } = new();

    /// <summary>Gets or sets a callback for each new <see cref="GatewayAccess"/>. It runs in the agent's mailbox, and must not block.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Action<Api.Ext.GatewayAccess> GatewayAccessChanged { get; set; } = static _ => { };

    /// <summary>Lets the node run tasks that use cluster volumes.</summary>
    /// <param name="plugins">The machine's storage plugins. Dispose them after the agent.</param>
    /// <exception cref="ArgumentNullException"><paramref name="plugins"/> is null.</exception>
    /// <remarks>For an agent that you create yourself. In a hosted node, call <c>AddVolumePlugin</c> instead.</remarks>
    public void UseVolumePlugins(IVolumePlugins plugins)
    {
        ArgumentNullException.ThrowIfNull(plugins);
        VolumePlugins = plugins;
        FindVolumePlugin = name =>
            plugins.Find(name) is { } invoker ? new NodeVolumePlugin(name, invoker, plugins.RequiresDirectories) : null;
    }

    /// <summary>Validates all options.</summary>
    /// <exception cref="ArgumentException">An option is missing or out of range. The message contains its name.</exception>
    internal void Validate()
    {
        Require(NodeId.Length > 0, nameof(NodeId), "must be set");
        Require(MaxBackoff >= InitialBackoff, nameof(MaxBackoff), $"must be at least {nameof(InitialBackoff)}");
        RequirePositive(RetryDelay, nameof(RetryDelay));
        RequirePositive(DrainTimeout, nameof(DrainTimeout));
        Require(
            VolumePlugins is null || Path.IsPathRooted(VolumeDirectory),
            nameof(VolumeDirectory),
            "must be an absolute path on a node with volume plugins"
        );
        Require(MaxLogSubscriptions >= 1, nameof(MaxLogSubscriptions), "must be at least 1");
        Require(MaxBufferedLogLines >= 1, nameof(MaxBufferedLogLines), "must be at least 1");
        Require(MaxExecs is >= 0 and <= 10_000, nameof(MaxExecs), "must be between 0 and 10000");
        Require(MaxLogBytesPerMessage is >= 1024 and <= 1024 * 1024, nameof(MaxLogBytesPerMessage), "must be between 1 KiB and 1 MiB");
    }

    private static void RequirePositive(TimeSpan value, string name) => Require(value > TimeSpan.Zero, name, "must be greater than zero");

    private static void Require(bool holds, string name, string rule)
    {
        if (!holds)
        {
            throw new ArgumentException($"SwarmAgentOptions.{name} {rule}");
        }
    }
}
