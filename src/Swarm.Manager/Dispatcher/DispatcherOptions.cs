// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Options for the dispatcher, which assigns tasks to nodes and receives their status.</summary>
public sealed class DispatcherOptions
{
    /// <summary>The random variation of each heartbeat period, as a fraction of the period. Range: 0 to 0.5. Default: 0.1.</summary>
    public double HeartbeatJitter { get; set; } = 0.1;

    /// <summary>
    /// The number of heartbeat periods without a heartbeat after which a node is DOWN. Above 2,500 nodes, the period grows in proportion to
    /// the number of nodes. Minimum: 2. Default: 3.
    /// </summary>
    public int HeartbeatGraceMultiplier { get; set; } = SwarmDefaults.HeartbeatGraceMultiplier;

    /// <summary>
    /// The same number after a change of leader, because the nodes of the former leader must find another manager.
    /// This extra time ends when nearly all nodes have connected:
    /// at most 1 % of the nodes and one more node are missing. Then the missing nodes have the time of
    /// <see cref="HeartbeatGraceMultiplier"/>, but at least two more periods. Minimum: <see cref="HeartbeatGraceMultiplier"/>. Default: 6.
    /// </summary>
    public int NewLeaderGraceMultiplier { get; set; } = 6;

    /// <summary>
    /// How long a node that announced a restart can be away before it is DOWN. If the time of the missing heartbeats is longer, that time
    /// applies. Minimum: 0. Default: 1 minute.
    /// </summary>
    public TimeSpan RestartTimeout { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The maximum number of sessions that one node can open within <see cref="RegistrationWindow"/>. Minimum: 1. Default: 3.
    /// </summary>
    public int MaxRegistrations { get; set; } = 3;

    /// <summary>The time window of <see cref="MaxRegistrations"/>. Must be greater than zero. Default: 8 s.</summary>
    public TimeSpan RegistrationWindow { get; set; } = TimeSpan.FromSeconds(8);

    /// <summary>
    /// The minimum time between two assignment messages to one node. A change is sent immediately if the last message is older.
    /// </summary>
    internal static readonly TimeSpan AssignmentBatchDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The number of changes that are sent without waiting for the 100 ms between two messages. Minimum: 1. Default: 100.
    /// </summary>
    public int AssignmentBatchChanges { get; set; } = 100;

    /// <summary>
    /// How many assignment messages this manager sends in each second while it is overloaded, to all its nodes together. Otherwise the rate
    /// grows up to 16 times this number. 50 changes count as one more message. After a quiet time, the messages of two seconds are sent at once.
    /// The changes of waiting nodes are combined, so a large deployment needs fewer messages, and delays heartbeats less. The default was
    /// measured with two CPUs. Minimum: 1. Default: 1,000.
    /// </summary>
    public int AssignmentMessagesPerSecond { get; set; } = 1_000;

    /// <summary>
    /// The maximum size of an assignment message in bytes. Range: 64 KiB to 4 MiB. Default: 3 MiB. The first message to a node can be
    /// larger, because it must contain all tasks of the node. Agents accept larger messages. Servers must allow them with
    /// <c>RpcServerOptions.MaxSendSize</c>.
    /// </summary>
    public int AssignmentMessageBytes { get; set; } = 3 * 1024 * 1024;

    /// <summary>The maximum time that a task status waits for more statuses while another write is in progress.</summary>
    internal static readonly TimeSpan StatusBatchDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The maximum number of task statuses that wait to be written. More statuses are rejected with
    /// <see cref="SwarmErrorCode.Unavailable"/>. A rejection costs more than a write, because the node repeats its report. Minimum: 1.
    /// Default: 200,000. Statuses are also rejected while the waiting ones have more than 512 MiB, together with their tasks.
    /// </summary>
    public int MaxStatusQueue { get; set; } = 200_000;

    /// <summary>The maximum number of objects in one write. Minimum: 1. Default: 500.</summary>
    public int MaxWriteItems { get; set; } = 500;

    /// <summary>The maximum size of the objects in one write, in bytes.</summary>
    internal const int MaxWriteBytes = 512 * 1024;

    /// <summary>The maximum number of task status writes in flight. Minimum: 1. Default: 32.</summary>
    public int MaxWritesInFlight { get; set; } = 32;

    /// <summary>
    /// If a node status cannot be written, the manager tries again every second until it is stored. This is the number of retries together
    /// with the statuses of other nodes. Later retries write the status alone, so that it cannot block the other nodes. Minimum: 0.
    /// Default: 10.
    /// </summary>
    public int NodeWriteRetries { get; set; } = 10;

    /// <summary>
    /// How long a new Docker Engine waits for the network keys and its tasks. In this time, the managers open the port for the introduction
    /// of workers, or close it on the machine of the engine (<see cref="WorkerIntroductionOptions"/>).
    /// </summary>
    internal static readonly TimeSpan GossipPortDelay = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Provides the data of secrets that have a driver. All managers need it, because each of them serves nodes. Default: null.
    /// Then tasks with such secrets are rejected. A node of Swarm.Hosting sets it.
    /// </summary>
    public ISecretDriver? SecretDriver { get; set; }

    /// <summary>The maximum time for one response of <see cref="SecretDriver"/>.</summary>
    internal static readonly TimeSpan SecretTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The maximum number of requests to <see cref="SecretDriver"/> in flight. More requests wait. Minimum: 1. Default: 16.
    /// </summary>
    public int MaxSecretRequests { get; set; } = 16;

    /// <summary>
    /// The delay before a new request for a task that runs or may run, after <see cref="SecretDriver"/> failed. Must be greater than zero.
    /// Default: 10 s.
    /// </summary>
    public TimeSpan SecretRetryDelay { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>The time after which the tasks of a DOWN node become ORPHANED.</summary>
    internal static readonly TimeSpan OrphanDelay = TimeSpan.FromHours(24);

    /// <summary>Checks the values.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    internal void Validate()
    {
        OptionCheck.Range(HeartbeatJitter, 0, 0.5, nameof(HeartbeatJitter));
        OptionCheck.AtLeast(HeartbeatGraceMultiplier, 2, nameof(HeartbeatGraceMultiplier));
        OptionCheck.AtLeast(NewLeaderGraceMultiplier, HeartbeatGraceMultiplier, nameof(NewLeaderGraceMultiplier));
        OptionCheck.NotNegative(RestartTimeout, nameof(RestartTimeout));
        OptionCheck.AtLeast(MaxRegistrations, 1, nameof(MaxRegistrations));
        OptionCheck.Positive(RegistrationWindow, nameof(RegistrationWindow));
        OptionCheck.AtLeast(AssignmentBatchChanges, 1, nameof(AssignmentBatchChanges));
        OptionCheck.AtLeast(AssignmentMessagesPerSecond, 1, nameof(AssignmentMessagesPerSecond));
        OptionCheck.Range(AssignmentMessageBytes, 64 * 1024, SwarmDefaults.MaxMessageSize, nameof(AssignmentMessageBytes));
        OptionCheck.AtLeast(MaxStatusQueue, 1, nameof(MaxStatusQueue));
        OptionCheck.AtLeast(MaxWriteItems, 1, nameof(MaxWriteItems));
        OptionCheck.AtLeast(MaxWritesInFlight, 1, nameof(MaxWritesInFlight));
        OptionCheck.AtLeast(NodeWriteRetries, 0, nameof(NodeWriteRetries));
        OptionCheck.AtLeast(MaxSecretRequests, 1, nameof(MaxSecretRequests));
        OptionCheck.Positive(SecretRetryDelay, nameof(SecretRetryDelay));
    }
}
