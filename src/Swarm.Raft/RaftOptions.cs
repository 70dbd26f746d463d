// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Raft algorithm options for a member. They are read once, when the <see cref="RawNode"/> is created.</summary>
public sealed class RaftOptions
{
    /// <summary>Gets or sets this member's id. It must be nonzero and unique among the group's current and former members.</summary>
    public ulong Id { get; set; }

    /// <summary>
    /// Gets or sets the minimum election timeout, in ticks. A follower starts an election after a random one to two times this value
    /// without hearing from a leader (paper §5.2). Must be greater than <see cref="HeartbeatTicks"/> and at most 10,000. The default is 10.
    /// </summary>
    public int ElectionTicks { get; set; } = 10;

    /// <summary>Gets or sets the heartbeat interval, in ticks. The default is 1.</summary>
    public int HeartbeatTicks { get; set; } = 1;

    /// <summary>
    /// Gets or sets the minimum number of observed heartbeat intervals that a follower waits before starting an election, so that a healthy
    /// leader with slower ticks is not deposed. Observed intervals are capped at <see cref="ElectionTicks"/>, and the timeout never drops
    /// below <see cref="ElectionTicks"/>. The range is 0 (disabled) to 100. The default is 5.
    /// </summary>
    internal int MinHeartbeatIntervals { get; set; } = 5;

    /// <summary>
    /// Gets or sets whether a leader steps down after <see cref="ElectionTicks"/> without hearing from a quorum. When enabled, voters in
    /// contact with a leader also ignore vote requests (thesis §6.2). The default is true.
    /// </summary>
    public bool CheckQuorum { get; set; } = true;

    /// <summary>
    /// Gets or sets whether a member checks that it could win an election before incrementing its term (thesis §9.6). The default is true.
    /// </summary>
    public bool PreVote { get; set; } = true;

    /// <summary>
    /// Gets or sets how many consecutive pre-vote rounds a healthy member (<see cref="RawNode.ReportHealthy"/>) can leave unanswered before
    /// a regular election is held. This accommodates very old versions that drop pre-votes. The default is 3; 0 disables the fallback.
    /// </summary>
    internal int MaxPreVoteRounds { get; set; } = 3;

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

    /// <summary>Gets or sets how reads are confirmed. The default is <see cref="ReadMode.Quorum"/>.</summary>
    public ReadMode ReadMode { get; set; }

    /// <summary>
    /// Gets or sets the maximum total size of the entries in a MsgApp, in bytes. One entry is always allowed, so 0 disables batching. The
    /// default is 1 MiB.
    /// </summary>
    public long MaxMessageBytes { get; set; } = 1024 * 1024;

    /// <summary>
    /// Gets or sets the maximum size of a batch of committed entries to apply, in bytes. One entry is always allowed. The default is 4 MiB.
    /// </summary>
    internal long MaxApplyBytes { get; set; } = 4 * 1024 * 1024;

    /// <summary>Gets or sets the maximum number of in-flight MsgApp messages per member. Must be at least 1. The default is 256.</summary>
    internal int MaxInflightMessages { get; set; } = 256;

    /// <summary>
    /// Gets or sets the maximum size of in-flight entries per member, in bytes. One message is always allowed. The default is 64 MiB.
    /// </summary>
    public long MaxInflightBytes { get; set; } = 64 * 1024 * 1024;

    /// <summary>
    /// Gets or sets the maximum total size of uncommitted proposals, in bytes. One proposal is always allowed. The default is 256 MiB.
    /// </summary>
    public long MaxUncommittedBytes { get; set; } = 256 * 1024 * 1024;

    /// <summary>Gets or sets the maximum number of pending reads, beyond which reads are rejected. The default is 100,000.</summary>
    internal int MaxPendingReads { get; set; } = 100_000;

    /// <summary>
    /// Gets or sets whether followers forward proposals to the leader. Disable this if the leader must prepare each entry. The default is
    /// true.
    /// </summary>
    public bool ForwardProposals { get; set; } = true;

    /// <summary>
    /// Gets or sets the seed for randomized election timeouts, which makes runs reproducible. Use a different seed for each member. While a
    /// <see cref="RawNode"/> is in <see cref="HardState.Repair"/>, use a new seed on every restart.
    /// </summary>
    public ulong Seed { get; set; }

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    internal void Validate()
    {
        Check(Id != 0, nameof(Id), "must not be 0");
        Check(Id != HardState.RepairVote, nameof(Id), "must be less than ulong.MaxValue");
        Check(HeartbeatTicks >= 1, nameof(HeartbeatTicks), "must be at least 1");
        Check(
            ElectionTicks > HeartbeatTicks && ElectionTicks <= 10_000,
            nameof(ElectionTicks),
            "must be greater than HeartbeatTicks and at most 10000"
        );
        Check(MinHeartbeatIntervals is >= 0 and <= 100, nameof(MinHeartbeatIntervals), "must be between 0 and 100");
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
            "can be Lease only if CheckQuorum is enabled and ElectionTicks is at least 4"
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
