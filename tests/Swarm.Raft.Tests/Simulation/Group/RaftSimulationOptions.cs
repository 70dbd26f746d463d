// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>Options for a <see cref="RaftSimulation"/>. The seed decides everything that is not set here.</summary>
public sealed class RaftSimulationOptions
{
    /// <summary>Gets or sets the seed for all random choices. Defaults to 0.</summary>
    public ulong Seed { get; set; }

    /// <summary>Gets or sets how long faults and clients run, in simulated time. Must be positive. Defaults to 60 s.</summary>
    public TimeSpan Duration { get; set; } = TimeSpan.FromSeconds(60);

    /// <summary>Gets or sets the initial number of members, from 1 to 7. The default, 0, lets the seed pick 3 to 5.</summary>
    public int Members { get; set; }

    /// <summary>
    /// Gets or sets how many members behave like SwarmKit managers. If any do, all members use a one-second tick interval. Defaults to 0.
    /// </summary>
    internal int SwarmKitMembers { get; set; }

    /// <summary>Gets or sets whether faults are injected. Defaults to true.</summary>
    public bool Faults { get; set; } = true;

    /// <summary>
    /// Gets or sets whether members lose their directories and return with empty ones, at most a minority at a time. If set, all members
    /// bootstrap as they do with <c>AddRaftGroup</c>. Defaults to false.
    /// </summary>
    public bool LostDirectories { get; set; }

    /// <summary>
    /// Gets or sets whether a majority lose their directories at the end, in which case the group must halt and report it. Requires
    /// <see cref="LostDirectories"/>. Defaults to false.
    /// </summary>
    internal bool LostMajority { get; set; }

    /// <summary>
    /// Gets or sets whether leaders also receive entries and checks that can wait for the next heartbeat. Defaults to false.
    /// </summary>
    internal bool DelayedRequests { get; set; }

    /// <summary>Gets or sets the average time between a client's operations.</summary>
    internal TimeSpan ThinkTime { get; set; } = TimeSpan.FromMilliseconds(400);

    /// <summary>Gets or sets an optional wrapper that injects bugs into the members, to verify that the simulation detects them.</summary>
    internal IRaftSimulationWrapper? Wrapper { get; set; }

    /// <summary>Gets or sets an optional callback that receives one trace line per event.</summary>
    public Action<string>? Trace { get; set; }

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range. The message names it.</exception>
    internal void Validate()
    {
        Check(Duration > TimeSpan.Zero, nameof(Duration), "must be more than zero");
        Check(Members is >= 0 and <= 7, nameof(Members), "must be from 0 to 7");
        Check(
            SwarmKitMembers >= 0 && SwarmKitMembers <= (Members == 0 ? 3 : Members),
            nameof(SwarmKitMembers),
            "must not be more than the number of members"
        );
        Check(!LostDirectories || SwarmKitMembers == 0, nameof(LostDirectories), "is not possible with SwarmKit members");
        Check(!LostMajority || LostDirectories, nameof(LostMajority), $"requires {nameof(LostDirectories)}");
    }

    private static void Check(bool fine, string name, string rule)
    {
        if (!fine)
        {
            throw new ArgumentException($"{nameof(RaftSimulationOptions)}.{name} {rule}.");
        }
    }
}
