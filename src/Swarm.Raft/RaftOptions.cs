// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Options for the Raft algorithm of one member. They are read once, when the <see cref="RawNode"/> is created.</summary>
public sealed class RaftOptions
{
    /// <summary>Gets or sets the id of this member. It is not 0, and no current or removed member of the group has ever used it.</summary>
    public ulong Id { get; set; }

    /// <summary>
    /// Gets or sets the minimum election timeout, in ticks. A follower starts an election if it gets no message from a leader for a random
    /// time between this value and twice this value (paper §5.2). 10 by default; more than <see cref="HeartbeatTicks"/>, up to 10,000.
    /// </summary>
    public int ElectionTicks { get; set; } = 10;

    /// <summary>Gets or sets the number of ticks between the heartbeats of a leader: 1 by default.</summary>
    public int HeartbeatTicks { get; set; } = 1;

    /// <summary>
    /// Gets or sets the minimum election timeout as a number of heartbeat intervals. The follower measures the interval of its leader. It
    /// always waits for at least this many intervals, and at least <see cref="ElectionTicks"/>. So a healthy leader with slower ticks stays
    /// the leader. Longer intervals count as <see cref="ElectionTicks"/>. 5 by default; 0 disables this rule; up to 100.
    /// </summary>
    public int MinHeartbeatIntervals { get; set; } = 5;

    /// <summary>
    /// Gets or sets whether a leader steps down if no quorum responds for <see cref="ElectionTicks"/>. With this option,
    /// voters that receive messages from a leader also reject votes for others (thesis §6.2). True by default.
    /// </summary>
    public bool CheckQuorum { get; set; } = true;

    /// <summary>
    /// Gets or sets whether a member asks if it could win, before it increases its term (thesis §9.6). True by default.
    /// </summary>
    public bool PreVote { get; set; } = true;

    /// <summary>
    /// Gets or sets the number of pre-vote rounds after which one normal election follows. Only consecutive rounds count in which a healthy
    /// member did not respond (<see cref="RawNode.ReportHealthy"/>). Very old members drop pre-votes. 3 by default; 0: never.
    /// </summary>
    public int MaxPreVoteRounds { get; set; } = 3;

    /// <summary>
    /// Gets or sets whether the group replaces a lost leader within about two election timeouts, even after a split vote. False by default,
    /// which gives the timing of the Raft paper. Members can have different values.
    /// </summary>
    /// <remarks>
    /// Election timeouts range up to 1.5 instead of 2 times <see cref="ElectionTicks"/>, unanswered pre-votes are resent, and the best
    /// candidate of a split vote retries after three ticks. A leader that stops hearing its quorum tells the followers that still hear it.
    /// Only timers change, so safety is unaffected. Use it if a round trip takes at most two ticks.
    /// </remarks>
    public bool FastElections { get; set; }

    /// <summary>Gets or sets the way in which reads are confirmed: <see cref="ReadMode.Quorum"/> by default.</summary>
    public ReadMode ReadMode { get; set; }

    /// <summary>
    /// Gets or sets the maximum size of the entries in one MsgApp, in bytes: 1 MiB by default. A message can always contain one entry. With
    /// 0, each message contains one entry.
    /// </summary>
    public long MaxMessageBytes { get; set; } = 1024 * 1024;

    /// <summary>
    /// Gets or sets the maximum size of the committed entries that the program gets at a time, in bytes: 4 MiB by default. It always gets
    /// at least one entry.
    /// </summary>
    public long MaxApplyBytes { get; set; } = 4 * 1024 * 1024;

    /// <summary>Gets or sets the maximum number of MsgApp messages in flight to one member: 256 by default, at least 1.</summary>
    public int MaxInflightMessages { get; set; } = 256;

    /// <summary>
    /// Gets or sets the maximum size of the entries in flight to one member, in bytes: 64 MiB by default. One message is always allowed.
    /// </summary>
    public long MaxInflightBytes { get; set; } = 64 * 1024 * 1024;

    /// <summary>
    /// Gets or sets the maximum size of the proposals that are not committed yet, in bytes: 256 MiB by default. One proposal is always
    /// allowed.
    /// </summary>
    public long MaxUncommittedBytes { get; set; } = 256 * 1024 * 1024;

    /// <summary>Gets or sets the maximum number of waiting reads: 100,000 by default. Further reads are rejected.</summary>
    public int MaxPendingReads { get; set; } = 100_000;

    /// <summary>
    /// Gets or sets whether a follower forwards proposals to its leader. True by default. Use false if the leader must
    /// prepare each entry before it is proposed.
    /// </summary>
    public bool ForwardProposals { get; set; } = true;

    /// <summary>
    /// Gets or sets the seed for the random election timeouts. Each member needs a different seed. The same seed and the same inputs give
    /// the same outputs. A <see cref="RawNode"/> that starts during a <see cref="HardState.Repair"/> needs a new seed for each start.
    /// </summary>
    public ulong Seed { get; set; }

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range. The message contains its name.</exception>
    internal void Validate()
    {
        Check(Id != 0, nameof(Id), "must not be 0");
        Check(Id != HardState.RepairVote, nameof(Id), "must be less than ulong.MaxValue");
        Check(HeartbeatTicks >= 1, nameof(HeartbeatTicks), "must be at least 1");
        Check(
            ElectionTicks > HeartbeatTicks && ElectionTicks <= 10_000,
            nameof(ElectionTicks),
            "must be more than HeartbeatTicks, up to 10000"
        );
        Check(MinHeartbeatIntervals is >= 0 and <= 100, nameof(MinHeartbeatIntervals), "must be from 0 to 100");
        Check(MaxPreVoteRounds >= 0, nameof(MaxPreVoteRounds), "must not be negative");
        Check(MaxMessageBytes >= 0, nameof(MaxMessageBytes), "must not be negative");
        Check(MaxApplyBytes >= 0, nameof(MaxApplyBytes), "must not be negative");
        Check(MaxInflightMessages >= 1, nameof(MaxInflightMessages), "must be at least 1");
        Check(MaxInflightBytes >= 1, nameof(MaxInflightBytes), "must be at least 1");
        Check(MaxUncommittedBytes >= 1, nameof(MaxUncommittedBytes), "must be at least 1");
        Check(MaxPendingReads >= 1, nameof(MaxPendingReads), "must be at least 1");
        Check(
            ReadMode == ReadMode.Quorum || (CheckQuorum && ElectionTicks >= 4),
            nameof(ReadMode),
            "can be Lease only with CheckQuorum and ElectionTicks of at least 4"
        );
    }

    private static void Check(bool fine, string name, string rule)
    {
        if (!fine)
        {
            throw new ArgumentException($"{nameof(RaftOptions)}.{name} {rule}.");
        }
    }
}
