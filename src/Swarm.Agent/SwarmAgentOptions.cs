// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Agent.Internal;
using Swarm.Api;
using Swarm.Rpc;

namespace Swarm.Agent;

/// <summary>Options for <see cref="SwarmAgent"/>. The agent validates them when it is created. Do not change them after that.</summary>
public sealed class SwarmAgentOptions
{
    /// <summary>The reason of the error that the agent reports while it knows no manager.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string NoManagerReason = "no-manager-known";

    /// <summary>The id of this node. It must match the certificate of the node.</summary>
    /// <value>No default. Required.</value>
    public string NodeId { get; set; } = "";

    /// <summary>The name of this machine. Lists of nodes show it.</summary>
    /// <value>Default: empty. The agent then uses the name that an executor reports.</value>
    public string Hostname { get; set; } = "";

    /// <summary>Engine labels, for constraints such as <c>engine.labels.KEY</c>. They override labels that executors report.</summary>
    /// <value>Default: none.</value>
    public IDictionary<string, string> EngineLabels { get; } = new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>
    /// Generic resources of this machine, for example its GPUs. They replace resources of the same kind that executors report.
    /// </summary>
    /// <value>Default: none.</value>
    public IReadOnlyList<GenericResource> GenericResources { get; set; } = [];

    /// <summary>
    /// Returns the trust root and the issuer of the node's current certificate. The agent calls this function in its mailbox each time it
    /// describes the node. The manager uses the result to follow a rotation of the root certificate.
    /// </summary>
    /// <value>Default: null. The description then contains no TLS information.</value>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<NodeTLSInfo?>? TlsInfo { get; set; }

    /// <summary>Connects tasks to the networks of the cluster. The caller owns it, and disposes it after the agent.</summary>
    /// <value>Default: null. Then the node rejects tasks that need networks of the cluster.</value>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public INodeNetworks? Networks { get; set; }

    /// <summary>Gets the parts of the application that send clients to tasks, such as a gateway. Called once, when the first service scales.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<IEnumerable<Swarm.Core.Internal.ITrafficSource>> TrafficSources { get; set; } = static () => [];

    /// <summary>The metrics of the application on which services can scale. Their names must differ.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyList<Swarm.Agent.Internal.ApplicationMetric> Metrics { get; set; } = [];

    /// <summary>True to report the CPU and memory use of the complete machine, in addition to the tasks. Works only on Linux.</summary>
    /// <value>Default: false. <c>swarmd</c> switches it on.</value>
    public bool MeasuresMachine { get; set; }

    /// <summary>The storage plugins of this machine. The caller owns them, and disposes them after the agent.</summary>
    /// <value>Default: null. Then the node gets no tasks with cluster volumes.</value>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IVolumePlugins? VolumePlugins { get; set; }

    /// <summary>
    /// The directory in which cluster volumes become available. The users of all tasks must be able to enter it. Two nodes on one machine
    /// need different directories.
    /// </summary>
    /// <value>
    /// Default: empty. <c>AddSwarmNode</c> then uses the folder <c>volumes</c> of the state directory. Must be an absolute path if there are
    /// <see cref="VolumePlugins"/>.
    /// </value>
    public string VolumeDirectory { get; set; } = "";

    /// <summary>The timeout for a call to a storage plugin. The agent repeats the call.</summary>
    internal static readonly TimeSpan VolumeCallTimeout = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The maximum time that a task waits for its cluster volumes. After this time, the task fails. The time starts with the session, because
    /// only managers know whether the volumes will be available.
    /// </summary>
    /// <value>Default: 5 min, as in SwarmKit.</value>
    public TimeSpan VolumeTimeout { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>The server name that a manager's certificate must contain.</summary>
    internal const string ManagerServerName = "swarm-manager";

    /// <summary>The maximum random delay after the first failed session.</summary>
    /// <value>Default: 100 ms.</value>
    public TimeSpan InitialBackoff { get; set; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The maximum random delay after repeated failures. The limit of the delay grows with each failure up to this value. It also
    /// stays within two heartbeat periods divided by the number of managers, unless that is less than <see cref="InitialBackoff"/>.
    /// </summary>
    /// <value>Default: 8 s. At least <see cref="InitialBackoff"/>.</value>
    public TimeSpan MaxBackoff { get; set; } = TimeSpan.FromSeconds(8);

    /// <summary>
    /// The timeout for a call to a manager, and for the first message of a session. A heartbeat has at least three quarters of its period.
    /// </summary>
    /// <value>Default: 5 s.</value>
    public TimeSpan RpcTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The interval at which the agent checks the description of the node. If the description changed, the agent opens the session again.
    /// </summary>
    /// <value>Default: 20 s.</value>
    public TimeSpan DescriptionInterval { get; set; } = TimeSpan.FromSeconds(20);

    /// <summary>The delay before a retry after a temporary error of a task, a status report or the state store.</summary>
    /// <value>Default: 1 s.</value>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The maximum number of threads that executors can block at the same time, for example while they start processes. All calls for one
    /// task use the same thread. Calls that wait asynchronously use no thread.
    /// </summary>
    /// <value>Default: 8. Range: 1 … 256.</value>
    public int MaxExecutorThreads { get; set; } = 8;

    /// <summary>The maximum number of task statuses in one report.</summary>
    internal const int MaxStatusesPerReport = 1000;

    /// <summary>
    /// The maximum number of log subscriptions at the same time. For each further subscription, the agent reports that it has no lines.
    /// </summary>
    /// <value>Default: 256. At least 1.</value>
    public int MaxLogSubscriptions { get; set; } = 256;

    /// <summary>The maximum number of buffered log lines for one subscription. Readers wait while the buffer is full.</summary>
    /// <value>Default: 1024. At least 1.</value>
    public int MaxBufferedLogLines { get; set; } = 1024;

    /// <summary>
    /// The maximum number of bytes of log data in one message to the manager. The agent splits longer lines into several messages.
    /// </summary>
    /// <value>Default: 64 KiB. Range: 1 KiB … 1 MiB.</value>
    public int MaxLogBytesPerMessage { get; set; } = 64 * 1024;

    /// <summary>
    /// The maximum number of concurrent exec sessions on this node. Zero disables exec, and also denies commands, file transfers and
    /// connections to service tasks. Runs and sandboxes keep those three.
    /// </summary>
    /// <value>Default: 64. Range: 0 … 10 000.</value>
    public int MaxExecs { get; set; } = 64;

    /// <summary>
    /// The maximum time to drain the node during a stop. After this time, the agent terminates the remaining tasks. If an executor does not
    /// respond for 10 s, the agent stops without the end of its tasks.
    /// </summary>
    /// <value>Default: 1 min.</value>
    public TimeSpan DrainTimeout { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>Gets whether a drain spares the tasks that nothing would replace. Called in the agent's mailbox. Default: false.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<bool> KeepsIrreplaceableTasks { get; set; } = static () => false;

    /// <summary>
    /// Gets whether the node may never return, so that a drain must also remove runs and sandboxes. Called in the agent's
    /// mailbox. Default: false.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<bool> IsFinalShutdown { get; set; } = static () => false;

    /// <summary>
    /// Gets or sets a function that returns true if heartbeats can stop until it invokes the given callback. Default: always false.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Func<Action, bool> TrySleep { get; set; } = static _ => false;

    /// <summary>Validates all options.</summary>
    /// <exception cref="ArgumentException">An option is missing or out of range. The message contains its name.</exception>
    internal void Validate()
    {
        Require(NodeId.Length > 0, nameof(NodeId), "must be set");
        RequirePositive(InitialBackoff, nameof(InitialBackoff));
        Require(MaxBackoff >= InitialBackoff, nameof(MaxBackoff), $"must be at least {nameof(InitialBackoff)}");
        RequirePositive(RpcTimeout, nameof(RpcTimeout));
        RequirePositive(DescriptionInterval, nameof(DescriptionInterval));
        RequirePositive(RetryDelay, nameof(RetryDelay));
        RequirePositive(DrainTimeout, nameof(DrainTimeout));
        RequirePositive(VolumeTimeout, nameof(VolumeTimeout));
        Require(
            VolumePlugins is null || Path.IsPathRooted(VolumeDirectory),
            nameof(VolumeDirectory),
            $"must be an absolute path if there are {nameof(VolumePlugins)}"
        );
        Require(MaxExecutorThreads is >= 1 and <= 256, nameof(MaxExecutorThreads), "must be 1 to 256");
        Require(MaxLogSubscriptions >= 1, nameof(MaxLogSubscriptions), "must be at least 1");
        Require(MaxBufferedLogLines >= 1, nameof(MaxBufferedLogLines), "must be at least 1");
        Require(MaxExecs is >= 0 and <= 10_000, nameof(MaxExecs), "must be 0 to 10000");
        Require(MaxLogBytesPerMessage is >= 1024 and <= 1024 * 1024, nameof(MaxLogBytesPerMessage), "must be 1 KiB to 1 MiB");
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
