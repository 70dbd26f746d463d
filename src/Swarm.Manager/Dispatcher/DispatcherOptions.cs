// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Options for the dispatcher, which assigns tasks to nodes and receives their status.</summary>
public sealed class DispatcherOptions
{
    /// <summary>Gets or sets the jitter applied to each heartbeat period, as a fraction from 0 to 0.5. The default is 0.1.</summary>
    internal double HeartbeatJitter { get; set; } = 0.1;

    /// <summary>
    /// Gets or sets how many heartbeat periods a node can miss before it is marked DOWN. Above 2,500 nodes, the period scales with the node
    /// count. Must be at least 2. The default is 3.
    /// </summary>
    internal int HeartbeatGraceMultiplier { get; set; } = SwarmDefaults.HeartbeatGraceMultiplier;

    /// <summary>
    /// How many heartbeat periods a node can miss after a leader change, while it looks for another manager. Once at most 1% of the nodes
    /// plus one are missing, they revert to <see cref="HeartbeatGraceMultiplier"/>, with at least two more periods to connect.
    /// </summary>
    internal const int NewLeaderGraceMultiplier = 6;

    /// <summary>
    /// How long a node that announced a restart has to reconnect before it is marked DOWN. The heartbeat timeout applies instead if it is
    /// longer.
    /// </summary>
    internal static readonly TimeSpan RestartTimeout = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Gets or sets how many sessions a node can open within <see cref="RegistrationWindow"/>. Must be at least 1. The default is 3.
    /// </summary>
    internal int MaxRegistrations { get; set; } = 3;

    /// <summary>Gets or sets the time window for <see cref="MaxRegistrations"/>. Must be positive. The default is 8 seconds.</summary>
    internal TimeSpan RegistrationWindow { get; set; } = TimeSpan.FromSeconds(8);

    /// <summary>The minimum interval between assignment messages to a node. Once it has elapsed, changes are sent immediately.</summary>
    internal static readonly TimeSpan AssignmentBatchDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Gets or sets how many pending changes trigger a message without waiting for the 100 ms batch delay. Must be at least 1. The default
    /// is 100.
    /// </summary>
    public int AssignmentBatchChanges { get; set; } = 100;

    /// <summary>
    /// Gets or sets how many assignment messages per second this manager sends across all its nodes when overloaded. Otherwise, the rate
    /// can grow to 16 times this value. Must be at least 1. The default is 1,000, based on measurements with two CPUs.
    /// <para>Every 50 changes count as an extra message, and a two-second burst is allowed after an idle period. Throttled changes are
    /// coalesced, which reduces message volume and heartbeat delays during large deployments.</para>
    /// </summary>
    public int AssignmentMessagesPerSecond { get; set; } = 1_000;

    /// <summary>
    /// Gets or sets the maximum assignment message size in bytes, from 64 KiB to 4 MiB. The default is 3 MiB. A node's first message may be
    /// larger because it must list all of the node's tasks. Agents accept such messages.
    /// </summary>
    internal int AssignmentMessageBytes { get; set; } = 3 * 1024 * 1024;

    /// <summary>How long a task status can be held for batching while another write is in progress.</summary>
    internal static readonly TimeSpan StatusBatchDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Gets or sets how many task statuses can be queued for writing. Statuses are rejected with <see cref="SwarmErrorCode.Unavailable"/>
    /// beyond this limit, or while the queued statuses and their tasks exceed 512 MiB. A rejection costs more than a write because the node
    /// retries. Must be at least 1. The default is 200,000.
    /// </summary>
    internal int MaxStatusQueue { get; set; } = 200_000;

    /// <summary>Gets or sets the maximum number of objects per write. Must be at least 1. The default is 500.</summary>
    internal int MaxWriteItems { get; set; } = 500;

    /// <summary>The maximum size of the objects in one write, in bytes.</summary>
    internal const int MaxWriteBytes = 512 * 1024;

    /// <summary>Gets or sets the maximum number of task status writes in flight. Must be at least 1. The default is 32.</summary>
    internal int MaxWritesInFlight { get; set; } = 32;

    /// <summary>
    /// Gets or sets how many times a failed node status write is retried as part of a batch. After that, it is retried alone so that it
    /// cannot block other nodes. Retries run every second until the write succeeds. Must not be negative. The default is 10.
    /// </summary>
    internal int NodeWriteRetries { get; set; } = 10;

    /// <summary>
    /// How long network keys and tasks are withheld from a new Docker Engine, giving the managers time to open the worker introduction port
    /// or release it on the engine's machine (see <see cref="SwarmManagerOptions.IntroducesDockerWorkers"/>).
    /// </summary>
    internal static readonly TimeSpan GossipPortDelay = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Gets or sets the provider for driver-backed secrets. Every manager needs one, since they all serve nodes. If it is null (the
    /// default), tasks that use such secrets are rejected. Swarm.Hosting sets it automatically.
    /// </summary>
    public ISecretDriver? SecretDriver { get; set; }

    /// <summary>The timeout for a <see cref="SecretDriver"/> request.</summary>
    internal static readonly TimeSpan SecretTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The maximum number of concurrent <see cref="SecretDriver"/> requests. Additional requests are queued.</summary>
    internal const int MaxSecretRequests = 16;

    /// <summary>The delay before retrying a failed <see cref="SecretDriver"/> request for a task that may already be running.</summary>
    internal static readonly TimeSpan SecretRetryDelay = TimeSpan.FromSeconds(10);

    /// <summary>How long a node can be DOWN before its tasks are marked ORPHANED.</summary>
    internal static readonly TimeSpan OrphanDelay = TimeSpan.FromHours(24);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    internal void Validate()
    {
        OptionCheck.Range(HeartbeatJitter, 0, 0.5, nameof(HeartbeatJitter));
        OptionCheck.AtLeast(HeartbeatGraceMultiplier, 2, nameof(HeartbeatGraceMultiplier));
        OptionCheck.AtLeast(MaxRegistrations, 1, nameof(MaxRegistrations));
        OptionCheck.Positive(RegistrationWindow, nameof(RegistrationWindow));
        OptionCheck.AtLeast(AssignmentBatchChanges, 1, nameof(AssignmentBatchChanges));
        OptionCheck.AtLeast(AssignmentMessagesPerSecond, 1, nameof(AssignmentMessagesPerSecond));
        OptionCheck.Range(AssignmentMessageBytes, 64 * 1024, SwarmDefaults.MaxMessageSize, nameof(AssignmentMessageBytes));
        OptionCheck.AtLeast(MaxStatusQueue, 1, nameof(MaxStatusQueue));
        OptionCheck.AtLeast(MaxWriteItems, 1, nameof(MaxWriteItems));
        OptionCheck.AtLeast(MaxWritesInFlight, 1, nameof(MaxWritesInFlight));
        OptionCheck.AtLeast(NodeWriteRetries, 0, nameof(NodeWriteRetries));
    }
}
